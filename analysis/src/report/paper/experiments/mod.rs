//! Gives each experiment of the outline a subsection.
//!
//! | file | contents |
//! |---|---|
//! | `description.rs` | its heading, and what it varied |
//! | `pieces.rs` | its figures and tables |
//! | `subsection.rs` | its files, which use the LaTeX commands of `pieces.tex` |

pub(super) mod description;
mod pieces;
pub(super) mod subsection;

use std::sync::Arc;

use crate::input::data::Data;
use crate::report::outline::{Outline, directories_of};
pub(super) use crate::report::outline::{Part, PartReport};

/// Defines the LaTeX commands of the experiments' subsections.
pub(super) const COMMANDS: &str = include_str!("pieces.tex");

/// Returns what the method, the threats and the verdict on consistency cover, unless that is one part.
pub(super) fn union(outline: &Outline) -> Option<Part> {
    let Outline {
        whole, experiments, ..
    } = outline;
    let parts = outline.parts();
    if parts.len() < 2 {
        return None;
    }
    let directories = directories_of(parts);
    let all_systems = if directories.len() == whole.sources.len() {
        Arc::clone(whole)
    } else {
        Arc::new(whole.of_directories(&directories))
    };
    let mut union = Part::new(whole, all_systems, directories);
    let shows_other_systems = |part: &Part| {
        part.shown().subject != whole.subject || part.shown().of_others().next().is_some()
    };
    if !experiments.iter().any(shows_other_systems) {
        union = union.of_main_system(whole);
    }
    Some(union.edited(|shown| keep_apart(shown, experiments)))
}

/// Two experiments may have measured the same configuration, but no table pools their trials. Their
/// trial lengths may differ, and make no variants of a workload.
fn keep_apart(Data { sources, runs, .. }: &mut Data, experiments: &[Part]) {
    let owners = sources
        .iter()
        .map(|source| experiments.iter().position(|part| part.has(source)));
    let owners: Vec<Option<usize>> = owners.collect();
    for run in runs {
        run.forget_trial_length();
        if let Some(nth) = owners[run.source] {
            for row in &mut run.rows {
                row.config_hash += &format!("-{nth}");
            }
        }
    }
}
