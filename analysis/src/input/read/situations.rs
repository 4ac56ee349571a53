//! Reads `situations.json` of a result directory, and of the directories in it: a suite has one for
//! each program.

use std::path::Path;

use serde::Deserialize;
use telegraft_formats::results::Problem;

use super::verdicts::json;
use crate::input::locate::{SITUATIONS, exists, has_only_situations, subdirectories};
use crate::input::situations::Situation;

#[derive(Default, Deserialize)]
struct File {
    system: String,
    interrupted: bool,
    situations: Vec<Situation>,
}

/// Returns the situations. An interrupted or unreadable file adds one entry with an unknown result,
/// in place of the missing ones.
pub(super) fn read(directory: &Path, problems: &mut Vec<Problem>) -> Vec<Situation> {
    let mut inside = subdirectories(directory).unwrap_or_default();
    inside.retain(|path| has_only_situations(path));
    let inside = inside.iter().filter_map(|path| path.file_name());
    let inside = inside.map(|name| format!("{}/{SITUATIONS}", name.display()));
    let own = exists(directory, SITUATIONS).then(|| SITUATIONS.to_owned());
    let mut found = Vec::new();
    for name in own.into_iter().chain(inside) {
        let read = json::<File>(directory, &name).map_err(|problem| problems.push(problem));
        let why_incomplete = match &read {
            Ok(file) => file.interrupted.then_some("the run was interrupted"),
            Err(()) => Some("the file cannot be read"),
        };
        let mut file = read.unwrap_or_default();
        file.situations
            .extend(why_incomplete.map(|reason| Situation {
                name: "the rest".to_owned(),
                reason: Some(reason.to_owned()),
                ..Situation::default()
            }));
        for mut situation in file.situations {
            situation.system.clone_from(&file.system);
            found.push(situation);
        }
    }
    found
}
