//! Distributes the curves of a plot over panels, so that no panel has too many lines.

use telegraft_formats::settings::Setting;

use super::colours;
use super::context::Context;
use crate::groups::group::Group;
use crate::input::system::is_default;
use crate::lists::{distinct, join_filled};
use crate::plots::{Colour, MOST_LINES};

/// The most lines in a panel if they differ in several settings. Such a legend takes longer to read.
const MOST_MIXED_LINES: usize = 4;

/// Something in which curves can differ.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Facet {
    Workload,
    Of(Setting),
}

impl Facet {
    fn text(self, group: &Group<'_>) -> String {
        match self {
            Facet::Workload => group.config().workload.clone(),
            Facet::Of(setting) => setting.phrase(group.config()),
        }
    }

    /// Whether a label must name the group's value, because readers would not assume it.
    fn needs_words(self, context: &Context<'_>, group: &Group<'_>) -> bool {
        match self {
            Facet::Workload | Facet::Of(Setting::Replicas) => true,
            Facet::Of(Setting::System) => !is_default(group.config()),
            Facet::Of(setting) => context.named(group).contains(&setting),
        }
    }
}

/// Sorts the properties of a plot's curves into three sets: those that choose the panel, those that choose the line, and those
/// that all curves share.
pub(crate) struct Facets<'c, 'a> {
    context: &'c Context<'a>,
    of_panels: Vec<Facet>,
    of_lines: Vec<Facet>,
    common: Vec<Facet>,
}

impl<'c, 'a> Facets<'c, 'a> {
    /// `curves` has one group of each curve along the setting `swept`.
    pub(crate) fn new(context: &'c Context<'a>, swept: Setting, curves: &[&Group<'_>]) -> Self {
        let settings = Setting::ALL.into_iter().filter(|it| *it != swept);
        let all = std::iter::once(Facet::Workload).chain(settings.map(Facet::Of));
        let kinds = |facets: &[Facet]| {
            let texts = |group: &&Group<'_>| facets.iter().map(|it| it.text(group)).collect();
            distinct::<Vec<String>>(curves.iter().map(texts)).len()
        };
        // A default value does not count as varied only because another system lacks the setting.
        let varies = |facet: &Facet| match facet {
            Facet::Of(setting) if !curves.iter().any(|it| facet.needs_words(context, it)) => {
                setting.varies(curves.iter().map(|group| group.config()))
            }
            _ => kinds(&[*facet]) > 1,
        };
        let (mut of_lines, common): (Vec<Facet>, _) = all.partition(varies);
        // If a setting of the load differs only between workloads, the workload's name already implies it.
        let workloads = kinds(&[Facet::Workload]);
        of_lines.retain(|facet| {
            let is_load = matches!(facet, Facet::Of(setting) if setting.is_load());
            !is_load || kinds(&[Facet::Workload, *facet]) > workloads
        });
        let mut of_panels = Vec::new();
        let most = |facets: &[Facet]| match facets {
            [] | [_] => MOST_LINES,
            _ => MOST_MIXED_LINES,
        };
        while kinds(&of_lines) > most(&of_lines) {
            of_panels.push(of_lines.remove(0));
        }
        Facets {
            context,
            of_panels,
            of_lines,
            common,
        }
    }

    /// Returns the title of the panel of a group's curve; empty if there is only one panel.
    pub(crate) fn panel(&self, group: &Group<'_>) -> String {
        self.distinguishing(&self.of_panels, group)
    }

    /// Returns the label of a group's curve.
    pub(crate) fn line(&self, group: &Group<'_>) -> String {
        if self.of_lines.is_empty() && self.of_panels.is_empty() {
            return Facet::Workload.text(group);
        }
        self.distinguishing(&self.of_lines, group)
    }

    /// Names the panel and the line of a group together, followed by `detail`.
    pub(crate) fn title(&self, group: &Group<'_>, detail: String) -> String {
        join_filled([self.panel(group), self.line(group), detail], ", ")
    }

    /// Returns the label of the baseline's line.
    pub(crate) fn ceiling(&self, baseline: &Group<'_>) -> String {
        let mut facets = self.of_lines.clone();
        facets.retain(|facet| match facet {
            Facet::Workload => true,
            Facet::Of(setting) => setting.is_load() || *setting == Setting::ClientRtt,
        });
        match self.needed(&facets, baseline).as_str() {
            "" => "ceiling".to_owned(),
            words => format!("ceiling, {words}"),
        }
    }

    /// Names what all curves share: `write-heavy, 3 replicas, added rtt 20 ms`.
    pub(crate) fn common(&self, group: &Group<'_>) -> String {
        self.needed(&self.common, group)
    }

    /// Returns the colour of a group's curve, which has the `nth` label.
    pub(crate) fn colour(&self, group: &Group<'_>, nth: usize) -> Colour {
        match self.of_lines[..] {
            [] | [Facet::Workload] => colours::of_workload(self.context, &group.config().workload),
            _ => Colour::Hue(nth),
        }
    }

    fn distinguishing(&self, facets: &[Facet], group: &Group<'_>) -> String {
        // A curve with only default settings is labelled by its load, even if it is the only curve of its workload.
        let is_load = |facet: &&Facet| matches!(facet, Facet::Of(setting) if setting.is_load());
        let labels = [
            self.needed(facets, group),
            joined(facets.iter().filter(is_load), group),
        ];
        let label = labels.into_iter().find(|label| !label.is_empty());
        label.unwrap_or_else(|| joined(facets.iter(), group))
    }

    fn needed(&self, facets: &[Facet], group: &Group<'_>) -> String {
        let needed = |facet: &&Facet| facet.needs_words(self.context, group);
        joined(facets.iter().filter(needed), group)
    }
}

fn joined<'f>(facets: impl Iterator<Item = &'f Facet>, group: &Group<'_>) -> String {
    join_filled(facets.map(|facet| facet.text(group)), ", ")
}
