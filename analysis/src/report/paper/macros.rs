//! The macros that tell `main.tex` its subject, its sections and its hypotheses.
//!
//! ⚠ Authors keep their `main.tex`, so each macro that the last release's template reads must stay.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use telegraft_formats::settings::Setting;

use super::conclusions;
use super::conditionals::Switches;
use super::experiments::subsection::Experiment;
use super::questions::{PaperSection, is_on_actors, is_on_replicas};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::data::Data;
use crate::input::system::Subject;
use crate::prose::join_non_empty;
use crate::report::context::Context;
use crate::report::output::table::latex::escape::escape;
use crate::report::sections::results::{actors, places};
use crate::report::sections::sweep_figures;
use crate::report::wording::site;

/// The switches for Telegraft, a user's program and any other system. A paper has one of them.
pub(super) const MAIN_SYSTEMS: [&str; 3] = ["IsTelegraft", "IsOwnProgram", "IsOtherSystem"];

fn define(name: &str, text: &str) -> String {
    format!("\\newcommand{{\\{name}}}{{{}}}\n", escape(text))
}

pub(super) fn define_switches(switches: &Switches) -> String {
    switches.iter().map(|name| define(name, "")).collect()
}

/// Returns the switches that a file defines. Returns `None` if it names no main system.
pub(super) fn read_switches(file: &Path) -> Option<Switches> {
    let text = fs::read_to_string(file).ok()?;
    let lines = text.lines();
    let names = lines.filter_map(|line| line.strip_circumfix("\\newcommand{\\", "}{}"));
    let switches: Switches = names.map(str::to_owned).collect();
    let has_system = MAIN_SYSTEMS.iter().any(|name| switches.contains(*name));
    has_system.then_some(switches)
}

fn switches<const N: usize>(conditions: [(&str, bool); N]) -> Switches {
    let set = conditions.into_iter().filter(|(_, is_set)| *is_set);
    set.map(|(name, _)| name.to_owned()).collect()
}

/// Names the main system, whose results are `data`, and each version of Telegraft that measured them.
pub(super) fn subject(data: &Data) -> String {
    let builds = data.environments().map(|environment| {
        let revision = environment.git_revision.as_deref().unwrap_or("unknown");
        format!("{}, revision {revision:.12}", environment.version)
    });
    let builds: BTreeSet<String> = builds.collect();
    let version = match builds.len() {
        0 => "unknown".to_owned(),
        _ => join_non_empty(builds, "; "),
    };
    define("TelegraftVersion", &version) + &define("SubjectName", data.subject.name())
}

/// Returns the switch for the kind of the main system.
pub(super) fn main_system(subject: &Subject) -> String {
    let [telegraft, program, peer] = MAIN_SYSTEMS.map(str::to_owned);
    match subject {
        Subject::Telegraft => telegraft,
        Subject::Program(_) => program,
        Subject::Peer(_) => peer,
    }
}

/// Says which questions have an answer in their own section, and which have one anywhere.
pub(super) fn sections(sections: &[PaperSection], experiments: &[Experiment<'_>]) -> Switches {
    let mut macros = switches([("HasExperiments", !experiments.is_empty())]);
    for section in sections {
        let is_answered = !section.answer.is_empty();
        if let Some(name) = section.switch
            && (is_answered || !section.related(experiments).is_empty())
        {
            macros.insert(name.to_owned());
        }
        if is_answered {
            macros.insert(section.answer_switch());
        }
    }
    macros
}

/// Says which hypotheses the results bear on. `questions` has the results that the sections on the
/// questions show.
pub(super) fn hypotheses(questions: &Context<'_>, experiments: &[Experiment<'_>]) -> Switches {
    let mut parts: Vec<&Context<'_>> = experiments.iter().map(Experiment::context).collect();
    parts.push(questions);
    let has_verdicts = parts.iter().any(|part| !actors::verdicts(part).is_empty());
    let varies_batch =
        |part: &&Context<'_>| is_on_actors(part) && !part.curves_of(Setting::Batch).is_empty();
    let has_faults = |part: &&Context<'_>| {
        conclusions::has_faults(part) || part.groups.iter().any(Group::has_faults)
    };
    let mut runs = questions.data.runs.iter();
    let mut groups = questions.groups.iter();
    switches([
        ("HasSites", parts.iter().copied().any(places::has_sites)),
        ("HasActorControls", has_verdicts),
        ("TestsBatching", parts.iter().any(varies_batch)),
        ("TestsReplicas", parts.iter().copied().any(is_on_replicas)),
        ("TestsFaults", parts.iter().any(has_faults)),
        (
            "TestsSaturation",
            !sweep_figures::client_curves(questions).is_empty(),
        ),
        ("TestsDelays", runs.any(site::is_simulated)),
        (
            "TestsFailover",
            groups.any(|group| !group.is_stress() && group.has(Metric::Outage)),
        ),
    ])
}
