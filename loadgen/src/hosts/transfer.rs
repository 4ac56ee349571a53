//! Copies input files to the generator's host, and result files back to the user's machine.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Component, Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde::{Deserialize, Serialize};
use telegraft_formats::results::{Row as _, RunRow};

use super::channel::ChannelError;
use super::protocol::Request;
use super::{HostError, HostIndex, Hosts, Routing};
use crate::threads::lock;

/// The size of a piece, in bytes. No heartbeat can pass during a piece, so even a slow link must
/// carry one within a few seconds.
const PIECE_BYTES: u64 = 256 << 10;

/// A piece of a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Piece {
    /// The file's path, relative to the receiver's directory.
    path: PathBuf,
    base64: String,
    is_first: bool,
    is_last: bool,
}

impl Piece {
    /// Writes the piece below `directory`. The rows of a CSV table are appended to the existing
    /// file.
    pub(super) fn store(&self, directory: &Path) -> Result<(), String> {
        let path = join_inside(directory, &self.path)?;
        let write = || {
            let bytes = BASE64_STANDARD
                .decode(&self.base64)
                .map_err(io::Error::other)?;
            fs::create_dir_all(path.parent().unwrap_or(directory))?;
            let mut file = File::options().create(true).append(true).open(&path)?;
            let mut bytes = bytes.as_slice();
            if self.is_first && !is_table(&self.path) {
                file.set_len(0)?;
            } else if self.is_first && file.metadata()?.len() > 0 {
                // The existing table has a header already, so skip this one.
                bytes = bytes
                    .splitn(2, |byte| *byte == b'\n')
                    .nth(1)
                    .unwrap_or_default();
            }
            file.write_all(bytes)?;
            if self.is_last {
                file.sync_all()?;
            }
            io::Result::Ok(())
        };
        write().map_err(|error| format!("cannot write {}: {error}", path.display()))
    }
}

/// Joins a path that another machine has sent to `directory`. ⚠ That machine must not write
/// anywhere else.
pub(super) fn join_inside(directory: &Path, path: &Path) -> Result<PathBuf, String> {
    let mut parts = path.components();
    if parts.all(|part| matches!(part, Component::Normal(_))) {
        Ok(directory.join(path))
    } else {
        Err(format!("{} is not below the directory", path.display()))
    }
}

/// Whether a path in a result directory is that of a table, whose first line names its columns.
fn is_table(path: &Path) -> bool {
    path.components().count() == 1 && path.extension().is_some_and(|extension| extension == "csv")
}

/// Passes the pieces of `file` to `store`. The receiver writes them to `path`.
fn send(
    file: &Path,
    path: &Path,
    store: impl Fn(Request) -> Result<(), String>,
) -> Result<(), String> {
    let unreadable = |error| format!("cannot read {}: {error}", file.display());
    let mut input = File::open(file).map_err(unreadable)?;
    let mut is_first = true;
    loop {
        let mut bytes = Vec::new();
        let length = (&mut input)
            .take(PIECE_BYTES)
            .read_to_end(&mut bytes)
            .map_err(unreadable)?;
        let is_last = (length as u64) < PIECE_BYTES;
        store(Request::Store(Piece {
            path: path.to_owned(),
            base64: BASE64_STANDARD.encode(bytes),
            is_first,
            is_last,
        }))?;
        if is_last {
            return Ok(());
        }
        is_first = false;
    }
}

/// Lists the files below `directory/subdirectory`, by their paths from `directory`.
fn list_files(directory: &Path, subdirectory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory.join(subdirectory))? {
        let entry = entry?;
        let path = subdirectory.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            list_files(directory, &path, files)?;
        } else {
            files.push(path);
        }
    }
    Ok(())
}

impl Hosts {
    /// Copies a file to `path` in an agent's directory.
    pub(crate) fn upload(
        &self,
        host: HostIndex,
        file: &Path,
        path: &Path,
    ) -> Result<(), HostError> {
        let store = |request| self.ask(host, request).map_err(|error| error.to_string());
        send(file, path, store).map_err(|why| self.failed(host, why))
    }

    /// Sets the directory in which the files from the generator's host are stored.
    pub(crate) fn set_download_dir(&self, directory: &Path) {
        *lock(&self.download_dir) = Some(directory.to_owned());
    }

    /// Moves the files in `directory` to the user's machine, if this is the generator's host.
    pub(crate) fn send_results(&self, directory: &Path) -> Result<(), String> {
        let Routing::Relayed(command) = &self.routing else {
            return Ok(());
        };
        let store = |request| match command.ask(request) {
            Ok(_) => Ok(()),
            Err(ChannelError::Refused(why) | ChannelError::Ended(why)) => Err(why),
        };
        let mut files = Vec::new();
        list_files(directory, Path::new(""), &mut files).map_err(|error| error.to_string())?;
        // ⚠ A run counts as finished once its rows are in `runs.csv`, so send that file last.
        files.sort_by_key(|path| path == Path::new(RunRow::FILE));
        for path in files {
            let file = directory.join(&path);
            send(&file, &path, store)?;
            fs::remove_file(file).map_err(|error| error.to_string())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn copy(text: &str, path: &str, to: &Path) -> Result<(), String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, text).unwrap();
        send(file.path(), Path::new(path), |request| match request {
            Request::Store(piece) => piece.store(to),
            other => panic!("{other:?}"),
        })
    }

    #[test]
    fn rows_are_added_and_other_files_are_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let long = "2\n".repeat(usize::try_from(PIECE_BYTES).unwrap());
        for rows in ["1\n", &long] {
            for path in ["runs.csv", "below/runs.csv"] {
                copy(&format!("head\n{rows}"), path, directory.path()).unwrap();
            }
        }
        let read = |path| fs::read_to_string(directory.path().join(path)).unwrap();
        assert_eq!(read("runs.csv"), format!("head\n1\n{long}"));
        assert_eq!(read("below/runs.csv"), format!("head\n{long}"));
    }

    #[test]
    fn a_host_cannot_write_outside_the_directory() {
        let directory = tempfile::tempdir().unwrap();
        let outside = directory.path().join("outside");
        for path in ["../outside", outside.to_str().unwrap()] {
            assert!(copy("text", path, &directory.path().join("results")).is_err());
        }
        assert!(!outside.exists());
    }
}
