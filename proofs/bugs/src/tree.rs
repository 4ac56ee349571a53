//! A copy of the project's files, of which some are edited and some are added.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use crate::Error;

/// Directories of the project that the copy does not need. The copy has a `target` of its own.
const LEFT_OUT: [&str; 3] = [".git", "results", "target"];

/// Makes `copy` a copy of `root` with the edited texts and the files of `added`. Returns how many files
/// changed.
pub(crate) fn copy(
    root: &Path,
    added: &Path,
    edited: &BTreeMap<PathBuf, String>,
    copy: &Path,
) -> Result<usize, Error> {
    let mut changed = 0;
    let mut expected = BTreeSet::new();
    for from in [root, added] {
        for file in files(from)? {
            let text = edited.get(&file).filter(|_| from == root);
            let content = match text {
                Some(text) => text.clone().into_bytes(),
                None => {
                    let path = from.join(&file);
                    fs::read(&path).map_err(Error::io(&path))?
                }
            };
            changed += usize::from(write_if_changed(&copy.join(&file), &content)?);
            expected.insert(file);
        }
    }
    for file in files(copy)? {
        if !expected.contains(&file) {
            let path = copy.join(file);
            fs::remove_file(&path).map_err(Error::io(&path))?;
            changed += 1;
        }
    }
    Ok(changed)
}

/// Returns whether the file had another content, or did not exist.
fn write_if_changed(path: &Path, content: &[u8]) -> Result<bool, Error> {
    if fs::read(path).is_ok_and(|old| old == content) {
        return Ok(false);
    }
    if let Some(directory) = path.parent() {
        fs::create_dir_all(directory).map_err(Error::io(directory))?;
    }
    fs::write(path, content).map_err(Error::io(path))?;
    Ok(true)
}

/// The paths of all files in `root`, relative to it, without those in `LEFT_OUT`.
fn files(root: &Path) -> Result<Vec<PathBuf>, Error> {
    let mut files = Vec::new();
    let mut directories = vec![PathBuf::new()];
    while let Some(directory) = directories.pop() {
        let path = root.join(&directory);
        for entry in fs::read_dir(&path).map_err(Error::io(&path))? {
            let entry = entry.map_err(Error::io(&path))?;
            let name = entry.file_name();
            let is_top = directory.is_empty();
            if is_top && LEFT_OUT.iter().any(|left_out| name == *left_out) {
                continue;
            }
            let file = directory.join(&name);
            // The copy has a directory in place of a link to one.
            if root.join(&file).is_dir() {
                directories.push(file);
            } else {
                files.push(file);
            }
        }
    }
    Ok(files)
}
