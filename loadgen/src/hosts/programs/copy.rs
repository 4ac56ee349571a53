//! Splits the files of a program into batches, and writes these on a host.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read, Seek as _, SeekFrom};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;

use rustix::fs::{Mode, OFlags};
use serde::{Deserialize, Serialize};

use super::selection::{Entry, MAX_BYTES, Selection, SelectionError, printable_path};
use crate::hosts::transfer::join_inside;

/// The most bytes of files in a request. All hosts share the user's uplink, and an agent gives up
/// after 10 s without a whole request.
const BATCH_BYTES: u64 = 64 << 10;
/// The most items of a request, which bounds the bytes of their paths.
const MAX_ITEMS: usize = 200;

/// The content of one request. Batches can be written in any order.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Batch {
    items: Vec<Item>,
    length: u64,
    /// The content of all pieces, `length` bytes in all. The channel sends it after the JSON.
    #[serde(skip)]
    pub(in crate::hosts) bytes: Vec<u8>,
}

/// A directory, or a piece of a file. Paths are `OsString`s, because a `PathBuf` can be serialised
/// only if it is UTF-8.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Item {
    Directory(OsString),
    Piece {
        path: OsString,
        is_executable: bool,
        offset: u64,
        length: usize,
    },
}

impl Batch {
    pub(in crate::hosts) fn read_bytes(&mut self, input: &mut impl Read) -> io::Result<()> {
        self.bytes = vec![0; self.length.min(BATCH_BYTES) as usize];
        input.read_exact(&mut self.bytes)
    }

    /// Writes the items below `directory`, which was empty before the first batch.
    pub(super) fn write(&self, directory: &Path) -> Result<(), String> {
        let mut bytes = &self.bytes[..];
        self.items
            .iter()
            .try_for_each(|item| item.write(directory, &mut bytes))
    }
}

impl Item {
    /// A piece takes its content from the front of `bytes`.
    fn write(&self, directory: &Path, bytes: &mut &[u8]) -> Result<(), String> {
        let (Item::Directory(path) | Item::Piece { path, .. }) = self;
        let path = join_inside(directory, Path::new(path))?;
        let mut write = || match self {
            Item::Directory(_) => fs::create_dir_all(&path),
            Item::Piece {
                is_executable,
                offset,
                length,
                ..
            } => {
                fs::create_dir_all(path.parent().unwrap_or(directory))?;
                let mode = if *is_executable { 0o700 } else { 0o600 };
                let mut options = File::options();
                let file = options.create(true).write(true).mode(mode).open(&path)?;
                let piece = bytes.split_off(..*length);
                file.write_all_at(piece.ok_or(io::ErrorKind::UnexpectedEof)?, *offset)
            }
        };
        write().map_err(|error| format!("cannot write {}: {error}", printable_path(&path)))
    }
}

/// Returns the batches, in which small files share a request. Each file is read to its end, because
/// the interface check has run the program since the files were chosen, and a log may have grown.
pub(super) fn batches(
    root: &Path,
    selection: &Selection,
) -> impl Iterator<Item = Result<Batch, String>> {
    let mut entries = selection.entries.iter().peekable();
    let mut offset = 0;
    let mut total_bytes = 0;
    let mut next_batch = move || {
        let mut batch = Batch::default();
        while let Some(&(path, &entry)) = entries.peek()
            && batch.length < BATCH_BYTES
            && batch.items.len() < MAX_ITEMS
        {
            let Entry::File { is_executable } = entry else {
                batch.items.push(Item::Directory(path.into()));
                entries.next();
                continue;
            };
            let piece = read(&root.join(path), offset, BATCH_BYTES - batch.length);
            let piece =
                piece.map_err(|error| format!("cannot read {}: {error}", printable_path(path)))?;
            total_bytes += piece.len() as u64;
            if total_bytes > MAX_BYTES {
                return Err(SelectionError::TooLarge(printable_path(path)).to_string());
            }
            batch.items.push(Item::Piece {
                path: path.into(),
                is_executable,
                offset,
                length: piece.len(),
            });
            offset += piece.len() as u64;
            batch.length += piece.len() as u64;
            batch.bytes.extend(piece);
            if batch.length < BATCH_BYTES {
                // A short read means the end of the file.
                offset = 0;
                entries.next();
            }
        }
        if batch.items.is_empty() {
            Ok(None)
        } else {
            Ok(Some(batch))
        }
    };
    std::iter::from_fn(move || next_batch().transpose())
}

/// Reads at most `length` bytes of a file. It may have been replaced since it was chosen, also by a
/// link or a pipe.
fn read(path: &Path, offset: u64, length: u64) -> io::Result<Vec<u8>> {
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let mut file = File::from(rustix::fs::open(path, flags, Mode::empty())?);
    file.seek(SeekFrom::Start(offset))?;
    let mut piece = Vec::new();
    file.take(length).read_to_end(&mut piece)?;
    Ok(piece)
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt as _;
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use super::super::selection::tests::select;
    use super::*;

    #[test]
    fn files_arrive_whole_with_their_names_and_executable_bits() {
        let from = tempfile::tempdir().unwrap();
        let to = tempfile::tempdir().unwrap();
        let long: Vec<u8> = (0..=250).cycle().take(2 << 16).collect();
        let files: [(&[u8], &[u8], u32); 4] = [
            (b"chat", &long, 0o700),
            (b"-a 'b'\n$(c)\xff", b"odd", 0o600),
            (b"empty", b"", 0o600),
            (b"table.csv", b"head\nrow\n", 0o600),
        ];
        for (name, content, mode) in files {
            let path = from.path().join(OsStr::from_bytes(name));
            fs::write(&path, content).unwrap();
            fs::set_permissions(path, fs::Permissions::from_mode(mode | 0o044)).unwrap();
        }
        fs::create_dir(from.path().join("logs")).unwrap();
        let grows = from.path().join("table.csv");
        fs::write(&grows, "head\n").unwrap();
        let selection = select(from.path(), "./chat", "'.'").unwrap();
        let (_, grown_content, _) = files[3];
        fs::write(grows, grown_content).unwrap();
        let sent: Result<Vec<Batch>, _> = batches(from.path(), &selection).collect();
        for batch in sent.unwrap().iter().rev() {
            let line = serde_json::to_string(batch).unwrap();
            let mut received: Batch = serde_json::from_str(&line).unwrap();
            received.read_bytes(&mut &batch.bytes[..]).unwrap();
            received.write(to.path()).unwrap();
        }
        for (name, content, mode) in files {
            let path = to.path().join(OsStr::from_bytes(name));
            assert!(fs::read(&path).unwrap() == content, "{path:?}");
            assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, mode);
        }
        assert!(to.path().join("logs").is_dir());

        fs::remove_file(from.path().join("empty")).unwrap();
        symlink("chat", from.path().join("empty")).unwrap();
        let failure = batches(from.path(), &selection).find_map(Result::err);
        assert!(failure.unwrap().contains("cannot read empty"));
    }

    #[test]
    fn no_item_leaves_the_directory() {
        let dir = tempfile::tempdir().unwrap();
        let outside = dir.path().join("outside");
        for path in [Path::new("../outside"), &outside] {
            let item = Item::Directory(path.into());
            assert!(
                item.write(&dir.path().join("program"), &mut &[][..])
                    .is_err()
            );
        }
        assert!(!outside.exists());
    }
}
