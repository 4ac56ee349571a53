//! Reads `situations.json` of a result directory, and of the directories in it: a suite has one for
//! each program.

use std::path::Path;

use serde::Deserialize;
use telegraft_formats::results::Problem;

use super::verdicts::json;
use crate::input::locate::{SITUATIONS, exists, has_only_situations, subdirectories};
use crate::input::situations::Situation;

#[derive(Default, Deserialize)]
struct SituationsFile {
    system: String,
    ended_at: Option<String>,
    interrupted: bool,
    situations: Vec<Situation>,
}

/// Returns the situations. An interrupted or unreadable file adds one entry with an unknown result,
/// in place of the missing ones.
pub(super) fn read(directory: &Path, problems: &mut Vec<Problem>) -> Vec<Situation> {
    let mut children = subdirectories(directory).unwrap_or_default();
    children.retain(|path| has_only_situations(path));
    let nested_files = children
        .iter()
        .filter_map(|path| path.file_name())
        .map(|name| format!("{}/{SITUATIONS}", name.display()));
    let mut file_names = Vec::new();
    if exists(directory, SITUATIONS) {
        file_names.push(SITUATIONS.to_owned());
    }
    file_names.extend(nested_files);
    let mut situations = Vec::new();
    for name in file_names {
        let (mut file, why_incomplete) = match json::<SituationsFile>(directory, &name) {
            Ok(file) if file.interrupted => (file, Some("the run was interrupted")),
            Ok(file) => (file, None),
            Err(problem) => {
                problems.push(problem);
                (SituationsFile::default(), Some("the file cannot be read"))
            }
        };
        if let Some(reason) = why_incomplete {
            file.situations.push(Situation {
                name: "the rest".to_owned(),
                reason: Some(reason.to_owned()),
                ..Situation::default()
            });
        }
        for mut situation in file.situations {
            situation.system.clone_from(&file.system);
            situation.ended_at = file.ended_at.clone().filter(|_| !file.interrupted);
            situations.push(situation);
        }
    }
    situations
}
