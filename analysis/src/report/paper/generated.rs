//! Replaces the files below `generated/`. It overwrites and removes only files that it wrote.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use telegraft_formats::results::replace_file;

use crate::input::head::head;
use crate::report::document::Figure;
use crate::report::output::own_files;
use crate::{AnalysisError, io_failure};

/// The first line of each generated text.
const HEADER: &str = "% Written by `telegraft report --paper`, which replaces this file.\n";

pub(super) struct GeneratedFile {
    /// The path below `generated/`.
    pub(super) name: String,
    pub(super) content: Vec<u8>,
}

impl GeneratedFile {
    pub(super) fn tex(stem: &str, text: &str) -> GeneratedFile {
        GeneratedFile {
            name: format!("{stem}.tex"),
            content: format!("{HEADER}{text}").into_bytes(),
        }
    }

    pub(super) fn plot(stem: &str, figure: &Figure) -> GeneratedFile {
        GeneratedFile {
            name: format!("{stem}.pdf"),
            content: figure.plot().pdf(),
        }
    }
}

/// Writes the files into `directory`. Fails before writing if it would replace one of the author's.
pub(super) fn replace(directory: &Path, files: &[GeneratedFile]) -> Result<(), AnalysisError> {
    let paths: Vec<PathBuf> = files
        .iter()
        .map(|file| directory.join(&file.name))
        .collect();
    if let Some(path) = paths.iter().find(|path| is_foreign(path)) {
        return Err(AnalysisError::Foreign { path: path.clone() });
    }
    for (path, file) in paths.iter().zip(files) {
        let parent = path.parent().unwrap_or(directory);
        fs::create_dir_all(parent).map_err(io_failure("make", parent))?;
        replace_file(path, |new| new.write_all(&file.content))
            .map_err(io_failure("write", path))?;
    }
    remove_outdated(directory, &paths)
}

/// Removes the generated files that are not `current`, so that no paper shows their numbers.
fn remove_outdated(directory: &Path, current: &[PathBuf]) -> Result<(), AnalysisError> {
    let mut outdated = Vec::new();
    let mut experiments = Vec::new();
    for path in entries(directory) {
        if !path.is_symlink() && has_header(&path.join("description.tex")) {
            outdated.extend(entries(&path));
            experiments.push(path);
        } else {
            outdated.push(path);
        }
    }
    outdated.retain(|path| !current.contains(path) && is_generated(path));
    for path in outdated {
        fs::remove_file(&path).map_err(io_failure("remove", &path))?;
    }
    for path in experiments.iter().filter(|path| entries(path).is_empty()) {
        fs::remove_dir(path).map_err(io_failure("remove", path))?;
    }
    Ok(())
}

pub(super) fn entries(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).collect()
}

/// Whether a file exists, and is the author's.
pub(super) fn is_foreign(path: &Path) -> bool {
    !is_generated(path) && fs::symlink_metadata(path).is_ok()
}

fn is_generated(path: &Path) -> bool {
    has_header(path) || own_files::is_plot(path)
}

fn has_header(path: &Path) -> bool {
    head(path).is_some_and(|head| head.starts_with(HEADER.trim_end()))
}
