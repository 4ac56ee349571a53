//! The highest rates that `find-max` found, side by side.

use telegraft_formats::results::SettingValue;

use super::sweep::command_paths;
use crate::groups::key::Key;
use crate::groups::search::{Capacity, SearchCaveat, capacities};
use crate::lists::{distinct, grouped_by, present};
use crate::number::{Number, all_digits};
use crate::prose::{capitalized, join_non_empty, listed, some_of, text_if};
use crate::report::context::Context;
use crate::report::document::{
    Cell, Column, Doubt, Figure, Flag, ShortNote, Table, TableId, Text, doubts,
};
use crate::report::query::{MAX_RATE, PlotLayout, Results, TableLayout, View};
use crate::report::sections::sweep_figures;
use crate::report::wording::cells::{doubts_on, heading};
use crate::report::wording::effects::change::Form;
use crate::report::wording::load::{reads_note, search_note};
use crate::report::wording::machine;
use crate::report::wording::searches;

const CAPTION: &str = "The highest rate that meets the SLO, as the median of the estimates. The lowest failing rate is that of the median estimate; a lower bound has none.";

const COLUMNS: [Column; 5] = [
    Column::text("configuration", "configuration"),
    Column::number("max_rate_per_s", "highest rate", "ops/s"),
    Column::interval("searches_per_s", "range", "ops/s"),
    Column::number("searches", "estimates", ""),
    Column::number("lowest_failing_per_s", "lowest failing rate", "ops/s"),
];

/// Returns each capacity, named by the settings that distinguish it. A single one has no name.
pub(super) fn named_capacities<'a>(context: &Context<'a>) -> Vec<(String, Capacity<'a>)> {
    let mut all = capacities(context.data);
    if let Some(key) = first_varying_key(&all) {
        all.sort_by(|one, other| numeric_value(key, one).total_cmp(&numeric_value(key, other)));
    }
    let names = searches::names(&all.iter().collect::<Vec<_>>());
    names.into_iter().zip(all).collect()
}

fn first_varying_key(all: &[Capacity<'_>]) -> Option<Key> {
    searches::varying_keys(&all.iter().collect::<Vec<_>>())
        .first()
        .copied()
}

/// Returns a sentence with the SLO, if all searches have the same.
fn slo_sentence(context: &Context<'_>) -> Option<String> {
    match &distinct(capacities(context.data).iter().map(Capacity::slo))[..] {
        [slo] if !slo.is_empty() => Some(format!("SLO: {slo}.")),
        _ => None,
    }
}

/// Returns 0 if the key's value is not a number.
fn numeric_value(key: Key, capacity: &Capacity<'_>) -> f64 {
    match capacity.first_probe().and_then(|group| key.value(&group)) {
        Some(SettingValue::Number(number)) => number,
        Some(SettingValue::Word(_)) | None => 0.0,
    }
}

/// With `is_short`, the other estimates are named only if they are far apart.
fn sentence(name: &str, capacity: &Capacity<'_>, is_short: bool) -> String {
    let met = |rate| format!("{} ops/s meet the SLO", all_digits(rate));
    let mut text = match (capacity.rate_per_s(), capacity.cap()) {
        _ if capacity.searches.is_empty() => {
            "the search stopped before it found a rate.".to_owned()
        }
        (None, _) => "the search was inconclusive.".to_owned(),
        (Some(0.0), _) => "no rate meets the SLO.".to_owned(),
        (Some(rate), None) => format!("up to {}.", met(rate)),
        (Some(rate), Some(cap)) => format!("at least {}; {cap}.", met(rate)),
    };
    // With several configurations, the table gives the range.
    let has_precision = name.is_empty() && !is_short;
    if capacity.searches.len() > 1 && (has_precision || capacity.is_unstable()) {
        text += &format!(
            " This is the median of {} estimates, which are {}{}.",
            capacity.searches.len(),
            listed(capacity.rates_per_s().into_iter().map(all_digits), "and"),
            text_if(capacity.is_unstable(), ", so it is unstable")
        );
    }
    if has_precision && let Some(failing) = capacity.lowest_failing_per_s() {
        let estimate = if capacity.searches.len() == 1 {
            "only"
        } else {
            "median"
        };
        text += &format!(
            " In the {estimate} estimate, the lowest failing rate was {} ops/s.",
            all_digits(failing)
        );
    }
    let probes = capacity.probes_at_result();
    let missed = probes.iter().filter(|probe| !probe.meets).count();
    if missed > 0 {
        text += &format!(
            " At {} ops/s, {} missed the SLO.",
            all_digits(probes[0].rate_per_s),
            some_of(missed, probes.len(), "valid probe")
        );
    }
    if let Some(few) = capacity.few_samples() {
        text += &format!(
            " This rate rests on too few samples, and needs a longer duration: its probe had {few}."
        );
    }
    match name {
        "" => capitalized(&text),
        name => format!("For {name}, {text}"),
    }
}

/// Gives the highest rate of each configuration, the SLO, and what may have distorted a rate.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let mut sentences = vec![rates(context, Form::Full)?];
    sentences.extend(definitions(context));
    for same in grouped_by(disturbances(context), |doubt| doubt.subject.clone()) {
        for reason in doubts::reasons(&same) {
            sentences.push(match same[0].subject.as_str() {
                "" => format!("This result {reason}."),
                name => format!("The result for {name} {reason}."),
            });
        }
    }
    Some(sentences.join(" "))
}

/// Returns the disturbances of each highest rate.
pub(crate) fn disturbances(context: &Context<'_>) -> Vec<Doubt> {
    let all = named_capacities(context).into_iter();
    all.flat_map(|(name, capacity)| doubts_on(&name, capacity.disturbances()))
        .collect()
}

/// Gives the highest rates. A short form lacks the precision of a stable result.
pub(crate) fn rates(context: &Context<'_>, form: Form) -> Option<String> {
    let configurations = named_capacities(context);
    let sentences = configurations
        .iter()
        .map(|(name, capacity)| sentence(name, capacity, form != Form::Full));
    (!configurations.is_empty()).then(|| join_non_empty(sentences, " "))
}

/// Returns the sentences that define the rates: their SLO, and whether they count polls.
pub(crate) fn definitions(context: &Context<'_>) -> Vec<String> {
    present([slo_sentence(context), search_note(context, &context.all())])
}

/// Returns a probed rate with all its digits.
fn exact(rate_per_s: Option<f64>) -> Cell {
    rate_per_s
        .map(Number::setting)
        .map_or(Cell::Unknown, Cell::Number)
}

/// The highest rates, if there are several.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let configurations = named_capacities(context);
    let groups = context.select(|group| context.source(group).is_search());
    let mut table = context.table(TableId::Capacity, "", &groups, &COLUMNS);
    // The probes above the highest rate are meant to be overloaded.
    let polls = present([reads_note(context, &groups), search_note(context, &groups)]);
    table.notes = polls.into_iter().map(Text::plain).collect();
    table.caveats.clear();
    let slo = slo_sentence(context);
    let runs: Vec<_> = groups.iter().flat_map(|group| group.runs.clone()).collect();
    table.caption = Text::plain(CAPTION)
        .then(
            Text::plain(slo.as_ref().map_or_default(|slo| format!(" {slo}")))
                .printed_as(slo.map(ShortNote::Caveat)),
        )
        .then(machine::caveats(context.data, &runs));
    if configurations.len() < 2 {
        return table.without_empty_columns();
    }
    let layout = TableLayout {
        metrics: vec![MAX_RATE.to_owned()],
        ..TableLayout::default()
    };
    table.command =
        View::new(&Results::new(context), command_paths(context)).table_command(&layout);
    let mut named_caveats = Vec::new();
    for (name, capacity) in &configurations {
        let rates = capacity.rates_per_s();
        let mut caveats = capacity.caveats();
        // The cell of the rate carries these.
        caveats.retain(|caveat| !matches!(caveat, SearchCaveat::Distorted(_)));
        let flags = caveats.iter().copied().map(Flag::from).collect();
        named_caveats.extend(caveats.into_iter().map(|caveat| (name, caveat)));
        let range = match rates[..] {
            [low, .., high] => Cell::Interval(Number::setting(low), Number::setting(high)),
            _ => Cell::Unknown,
        };
        table.row(vec![
            Cell::text(name).with_marks(flags),
            exact(capacity.rate_per_s()).with_doubts(doubts_on(name, capacity.distortions())),
            range,
            Cell::count(rates.len() as u64),
            exact(capacity.lowest_failing_per_s()),
        ]);
    }
    for same_caveat in grouped_by(named_caveats, |(_, caveat)| *caveat) {
        let (_, caveat) = &same_caveat[0];
        let names = listed(same_caveat.iter().map(|(name, _)| name), "and");
        table
            .notes
            .push(Text::warning(format!("{names}: {caveat}.")).on_marks());
    }
    table.without_empty_columns()
}

/// Plots the highest rates, if there are several.
pub(crate) fn figures(context: &Context<'_>) -> Vec<Figure> {
    let all = capacities(context.data);
    if all.len() < 2 {
        return Vec::new();
    }
    let axis = match first_varying_key(&all) {
        Some(key) => key.name(),
        None if distinct(all.iter().map(Capacity::slo)).len() > 1 => "slo",
        None => "directory",
    };
    let layout = PlotLayout {
        x: axis.to_owned(),
        y: vec![MAX_RATE.to_owned()],
        ..PlotLayout::default()
    };
    let results = Results::new(context);
    sweep_figures::draw(
        &View::new(&results, command_paths(context)),
        &layout,
        &heading("capacity", TableId::Capacity.title()),
    )
}
