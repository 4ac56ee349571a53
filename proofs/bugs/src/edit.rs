//! Edits of source files, each in exactly one place.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::Error;

/// Replaces a text that occurs once in a file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Edit {
    /// The path in the project.
    file: PathBuf,
    find: String,
    replace: String,
}

/// The edits of one TOML file.
pub(crate) struct EditFile<'a> {
    /// The path in the project.
    pub(crate) path: PathBuf,
    pub(crate) edits: &'a [Edit],
}

/// An edit whose text does not occur exactly once in its file.
#[derive(Debug)]
pub struct Misfit {
    /// The TOML file with the edit.
    pub path: PathBuf,
    /// The place of the edit in this file, counted from 1.
    pub number: usize,
    /// The source file that the edit is for.
    pub file: PathBuf,
    /// How often its text occurs there.
    pub times: usize,
    /// The text.
    pub find: String,
}

impl fmt::Display for Misfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{}, edit {}: its `find` occurs {} times in {}, not once:",
            self.path.display(),
            self.number,
            self.times,
            self.file.display()
        )?;
        for line in self.find.lines() {
            writeln!(f, "    | {line}")?;
        }
        Ok(())
    }
}

/// All edits that do not fit the sources. The message says how to mend them.
#[derive(Debug)]
pub struct Misfits(pub Vec<Misfit>);

impl fmt::Display for Misfits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for misfit in &self.0 {
            writeln!(f, "{misfit}")?;
        }
        f.write_str(
            "The known bugs are edits of the sources (proofs/bugs/src/lib.rs), and these sources have \
             changed. In each file above,\nset `find` to the present text, and let `replace` keep the new \
             code and add the bug behind its switch. If the text\noccurs several times, add the line before \
             or after it. Then run proofs/bugs/check again.",
        )
    }
}

impl std::error::Error for Misfits {}

/// Applies the edits one after another, and returns the new text of each file that they change.
pub(crate) fn apply_all(
    root: &Path,
    edit_files: &[EditFile<'_>],
) -> Result<BTreeMap<PathBuf, String>, Error> {
    let mut texts = BTreeMap::new();
    let mut misfits = Vec::new();
    for EditFile { path, edits } in edit_files {
        for (edit, number) in edits.iter().zip(1..) {
            let text = text_of(root, &edit.file, &mut texts)?;
            let times = text.matches(&edit.find).count();
            if times == 1 {
                *text = text.replacen(&edit.find, &edit.replace, 1);
            } else {
                misfits.push(Misfit {
                    path: path.clone(),
                    number,
                    file: edit.file.clone(),
                    times,
                    find: edit.find.clone(),
                });
            }
        }
    }
    if misfits.is_empty() {
        Ok(texts)
    } else {
        Err(Misfits(misfits).into())
    }
}

/// The text of a file with the edits so far. The first call for a file reads it.
pub(crate) fn text_of<'a>(
    root: &Path,
    file: &Path,
    texts: &'a mut BTreeMap<PathBuf, String>,
) -> Result<&'a mut String, Error> {
    Ok(match texts.entry(file.to_owned()) {
        Entry::Occupied(text) => text.into_mut(),
        Entry::Vacant(place) => {
            let path = root.join(file);
            place.insert(fs::read_to_string(&path).map_err(Error::io(&path))?)
        }
    })
}
