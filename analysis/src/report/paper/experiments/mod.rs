//! Gives each experiment of the outline a subsection.
//!
//! | file | contents |
//! |---|---|
//! | `description.rs` | its heading, and what it varied |
//! | `pieces.rs` | its figures and tables |
//! | `repetitions.rs` | what its floats leave to its text |
//! | `subsection.rs` | its files, which use the LaTeX commands of `pieces.tex` |

pub(super) mod description;
mod pieces;
mod repetitions;
pub(super) mod subsection;

use super::latex::GENERATED;
use crate::input::data::Data;
use crate::input::system::Subject;
use crate::lists::distinct;
use crate::report::outline::{Entry, Outline};
pub(super) use crate::report::outline::{Part, PartReport};

/// Defines the LaTeX commands of the experiments' subsections.
pub(super) const COMMANDS: &str = include_str!("pieces.tex");

/// Returns the line that defines these commands. A thesis may have the paper in a subdirectory.
pub(super) fn input_commands() -> String {
    format!(
        "\\providecommand{{\\TelegraftDirectory}}{{}}\\input{{\\TelegraftDirectory {GENERATED}/pieces}}\n"
    )
}

/// Returns what the method, the threats and the verdict on consistency cover, unless that is one part.
pub(super) fn union(
    outline: &Outline,
    with_subsection: &[&Entry],
    main_system: &Subject,
) -> Option<Part> {
    // The stress runs of any other system get only their verdict.
    let is_presented = |entry: &&Entry| {
        entry.subject() == main_system
            || outline
                .experiments()
                .any(|one| one.subject() == entry.subject())
    };
    let entries = outline.entries.iter().filter(is_presented);
    let parts: Vec<&Part> = entries.map(|entry| &entry.part).collect();
    if parts.len() < 2 {
        return None;
    }
    let mut directories = distinct(parts.iter().flat_map(|part| part.directories.clone()));
    directories.sort_unstable();
    let mut union = outline.part_about(directories, main_system);
    let shows_other_systems = |Entry { part, .. }: &&Entry| {
        part.shown().subject != *main_system || part.shown().of_others().next().is_some()
    };
    if !with_subsection.iter().any(shows_other_systems) {
        union = union.of_system(main_system);
    }
    Some(union.edited(|shown| keep_apart(shown, &parts)))
}

/// Two experiments may have measured the same configuration, but no table pools their trials. Their
/// trial lengths may differ, and make no variants of a workload.
fn keep_apart(Data { sources, runs, .. }: &mut Data, parts: &[&Part]) {
    let owners = sources.iter().map(|source| {
        let owner = parts.iter().position(|part| part.has(source));
        owner.expect("the union has only the directories of its parts")
    });
    let owners: Vec<usize> = owners.collect();
    for run in runs {
        run.forget_trial_length();
        run.experiment = owners[run.source];
    }
}
