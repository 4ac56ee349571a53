//! Says which sound results the table of a summary does not show. `Data::warnings` tells of those that cannot be read.

use crate::groups::group::Group;
use crate::lists::{distinct, listed};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::counted;

/// How the note on configurations without a row begins.
const WITHOUT_ROW: &str = "The summary's table leaves out";

/// How that note ends.
const ELSEWHERE: &str = "The other tables of report.md have them all.";

/// The most configurations that the note names.
const MOST_NAMED: usize = 3;

/// Returns the notes for a table that has a row for each of the `shown` groups.
pub(super) fn notes(context: &Context<'_>, shown: &[&Group<'_>]) -> Vec<String> {
    let mut hidden = context.all();
    // The verdict, the ceiling and the answers use the others.
    hidden.retain(|it| !it.is_stress() && !it.is_baseline());
    hidden.retain(|it| it.directory() > 0 || !context.has_own_section(it));
    hidden.retain(|it| !shown.iter().any(|row| std::ptr::eq(*row, *it)));
    let mut notes = context.data.unused.clone();
    if !hidden.is_empty() {
        let name = |it: &&Group<'_>| format!("{} on {}", it.any().workload, it.system());
        let names = match hidden.len() {
            ..=MOST_NAMED => format!(" ({})", Vec::from_iter(hidden.iter().map(name)).join("; ")),
            _ => String::new(),
        };
        let reasons = distinct(hidden.iter().flat_map(|it| differences(it, shown)));
        notes.push(format!(
            "{WITHOUT_ROW} {}{names}, because of differences in {}. {ELSEWHERE}",
            counted(hidden.len(), "configuration"),
            listed(&reasons, "and")
        ));
    }
    notes
}

/// Words the note on configurations without a row for the author of a paper. Returns `None` for any other note.
pub(crate) fn for_paper(note: &str) -> Option<String> {
    let which = note.strip_prefix(WITHOUT_ROW)?.strip_suffix(ELSEWHERE)?;
    Some(format!(
        "The paper may leave out{which}The report, without --paper, has them all."
    ))
}

/// Names what tells a group from the most similar row, besides the number of replicas.
fn differences(group: &Group<'_>, shown: &[&Group<'_>]) -> Vec<String> {
    let from = |row: &&Group<'_>| {
        let settings = group.settings.iter().zip(&row.settings);
        let changed =
            settings.filter(|(own, other)| own != other && !own.0.is_implied(group.any()));
        let mut names = Vec::from_iter(changed.map(|(own, _)| own.0.to_string()));
        if group.any().system != row.any().system {
            names = vec!["system".to_owned()];
        } else if group.runs[0].pool() != row.runs[0].pool() {
            names.push("directory (the machine or the code may differ)".to_owned());
        }
        names
    };
    let similar = shown
        .iter()
        .filter(|it| it.any().workload == group.any().workload);
    let fewest = similar
        .map(from)
        .filter(|it| !it.is_empty())
        .min_by_key(|it| (it[0] == "system", it.len()));
    fewest.unwrap_or_else(|| vec!["workload".to_owned()])
}
