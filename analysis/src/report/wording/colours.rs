//! Assigns the colours of plots. A system or operation keeps its colour throughout the
//! report, unless two lines of one plot would then look the same. Plots by setting come from the
//! query code, which colours its lines in the report's order.

use std::collections::BTreeSet;

use telegraft_formats::results::{Operation, OrOther};
use telegraft_formats::workload::Kind;

use crate::groups::group::Group;
use crate::input::op::Op;
use crate::lists::distinct;
use crate::plots::Colour;
use crate::report::context::Context;

/// Returns the colour of a group's system: a shade for its number of replicas, or grey for `null`.
pub(crate) fn of_system(context: &Context<'_>, group: &Group<'_>) -> Colour {
    if group.is_null_system() {
        return Colour::Null;
    }
    let systems = context
        .groups
        .iter()
        .filter(|other| !other.is_null_system());
    let replicas: BTreeSet<usize> = systems.map(|other| other.config().replicas).collect();
    Colour::Shade(replicas.range(..group.config().replicas).count())
}

/// Gives each line of a panel its own hue if two lines would share a colour. Does so too if the
/// plot `is_split` into panels, because the shades within a panel may then look alike. The first
/// baseline stays grey. The other lines take the first hues, which differ most.
pub(crate) fn tell_apart<'a>(colours: impl Iterator<Item = &'a mut Colour>, is_split: bool) {
    let mut colours: Vec<&mut Colour> = colours.collect();
    if !is_split && distinct(&colours).len() == colours.len() {
        return;
    }
    if let Some(baseline) = colours.iter().position(|colour| **colour == Colour::Null) {
        colours.remove(baseline);
    }
    for (nth, colour) in colours.into_iter().enumerate() {
        *colour = Colour::Hue(nth);
    }
}

/// Returns the colour of an operation.
pub(crate) fn of_operation(op: &Op) -> Colour {
    Colour::Hue(match op {
        OrOther::Known(Operation::Kind(kind)) => kind.index(),
        _ => Kind::ALL.len(),
    })
}

/// Returns the colour of a replica with this id. Ids begin with 1.
pub(crate) fn of_replica(id: u64) -> Colour {
    Colour::Hue(usize::try_from(id.saturating_sub(1)).unwrap_or(usize::MAX))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::Path;

    use crate::input::data::Data;
    use crate::plots::Colour::{Hue, Null};
    use crate::report::context::Context;
    use crate::report::document::Document;
    use crate::report::sections::compose::{Plots, compose};
    use crate::report::sections::summary::Summary;

    fn document(data: &Data) -> Document {
        let context = Context::new(data);
        compose(&context, &Summary::new(&context), Plots::Drawn)
    }

    /// Returns the class of the legend's symbol before `label`, or before its p50 line.
    fn class<'a>(svg: &'a str, label: &str) -> Option<&'a str> {
        let (before, _) = svg
            .split_once(&format!(">{label}</text>"))
            .or_else(|| svg.split_once(&format!(">{label}, p50</text>")))?;
        let (_, symbol) = before.rsplit('\n').nth(1)?.split_once("class=\"")?;
        symbol
            .split('"')
            .next()?
            .split_once('-')
            .map(|(_, class)| class)
    }

    #[test]
    fn a_colour_has_one_meaning_in_all_plots() {
        let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/well");
        let data = Data::read(&[data]).expect("the data can be read");
        let document = document(&data);
        for (kind, labels) in [
            ("replicas", &["write-heavy", "read-only"][..]),
            ("percentiles", &["null"]),
            ("timeline", &["send", "read"]),
        ] {
            let mut classes: BTreeMap<&str, String> = BTreeMap::new();
            let mut found = 0;
            let figures = document.figures().into_iter();
            for figure in figures.filter(|figure| figure.name.contains(kind)) {
                let svg = figure.svg();
                for label in labels {
                    let Some(class) = class(&svg, label) else {
                        continue;
                    };
                    found += 1;
                    let known = classes.entry(label).or_insert_with(|| class.to_owned());
                    assert_eq!(known, class, "{label} in {}", figure.name);
                }
            }
            assert_eq!(classes.len(), labels.len(), "{kind}: {classes:?}");
            assert!(found > labels.len(), "{kind}: only one plot has {labels:?}");
            let mut different: Vec<String> = classes.into_values().collect();
            different.sort_unstable();
            different.dedup();
            assert_eq!(different.len(), labels.len(), "{kind}: {different:?}");
        }
    }

    #[test]
    fn a_second_baseline_gets_the_next_unused_hue() {
        let mut colours = [Hue(0), Hue(1), Null, Null];
        super::tell_apart(colours.iter_mut(), false);
        assert_eq!(colours, [Hue(0), Hue(1), Null, Hue(2)]);
    }

    #[test]
    fn lines_with_equally_many_replicas_have_different_colours() {
        let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/well");
        let document = document(&Data::read(&[data]).expect("the data can be read"));
        let mut figures = document.figures().into_iter();
        let figure = figures
            .find(|figure| figure.name == "percentiles-write-heavy")
            .expect("it is drawn");
        let labels = ["telegraft ×1", "telegraft ×3", "telegraft ×3, fifo", "null"];
        let svg = figure.svg();
        let classes = labels.map(|label| class(&svg, label).expect("it is in the legend"));
        assert_eq!(super::distinct(classes), classes);
    }
}
