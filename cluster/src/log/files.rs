//! Helpers that read files piece by piece, and replace small files whole.

use std::path::Path;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::{LogError, USE_LATER};
use crate::env::{Disk, DiskFile};

/// A read buffer over a part of a file. It is refilled when a caller asks for bytes outside of it.
#[derive(Debug)]
pub(super) struct Window<'a> {
    file: &'a dyn DiskFile,
    path: &'a Path,
    /// The window reads nothing at or after this offset.
    end: u64,
    /// How many bytes to read at once, at least.
    unit: usize,
    start: u64,
    bytes: Bytes,
}

impl<'a> Window<'a> {
    pub(super) fn new(file: &'a dyn DiskFile, path: &'a Path, end: u64, unit: usize) -> Self {
        Window {
            file,
            path,
            end,
            unit,
            start: 0,
            bytes: Bytes::new(),
        }
    }

    /// The number of bytes from `offset` to the end.
    pub(super) fn left(&self, offset: u64) -> u64 {
        self.end.saturating_sub(offset)
    }

    /// Returns `length` bytes at `offset`; none if they do not all lie before the end.
    pub(super) fn get(&mut self, offset: u64, length: usize) -> Result<Option<Bytes>, LogError> {
        let inside = self.fill(offset, length)?;
        Ok(inside.map(|inside| self.bytes.slice(inside..inside + length)))
    }

    /// Like [`get`](Self::get), but borrows the bytes, which avoids updating a reference count.
    pub(super) fn peek(&mut self, offset: u64, length: usize) -> Result<Option<&[u8]>, LogError> {
        let inside = self.fill(offset, length)?;
        Ok(inside.map(|inside| &self.bytes[inside..inside + length]))
    }

    /// Moves the window so that it covers these bytes, and returns their position in it.
    fn fill(&mut self, offset: u64, length: usize) -> Result<Option<usize>, LogError> {
        if self.left(offset) < length as u64 {
            return Ok(None);
        }
        let inside = offset
            .checked_sub(self.start)
            .and_then(|inside| usize::try_from(inside).ok())
            .filter(|inside| inside.saturating_add(length) <= self.bytes.len());
        if inside.is_some() {
            return Ok(inside);
        }
        let left = usize::try_from(self.left(offset)).unwrap_or(usize::MAX);
        let mut buffer = vec![0; length.max(self.unit).min(left)];
        self.file
            .read_at(offset, &mut buffer)
            .map_err(LogError::io("cannot read", self.path))?;
        self.start = offset;
        self.bytes = buffer.into();
        Ok(Some(0))
    }
}

/// Reads a small file; none if it does not exist.
pub(super) fn read_whole(disk: &dyn Disk, path: &Path) -> std::io::Result<Option<Vec<u8>>> {
    let file = match disk.open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let length = usize::try_from(file.len()?).map_err(std::io::Error::other)?;
    let mut bytes = vec![0; length];
    file.read_at(0, &mut bytes)?;
    Ok(Some(bytes))
}

/// Replaces the content of a file. After a crash the file has the old or the new content. Once this
/// function returns, the new content is durable.
pub(super) fn replace(
    disk: &dyn Disk,
    directory: &Path,
    name: &str,
    bytes: &[u8],
) -> std::io::Result<()> {
    let temporary = directory.join(format!("{name}.tmp"));
    remove_if_there(disk, &temporary)?;
    let file = disk.create(&temporary)?;
    file.write_at(0, bytes)?;
    file.sync_data()?;
    disk.rename(&temporary, &directory.join(name))?;
    disk.sync_dir(directory)
}

/// The field of a small file's JSON object that holds the checksum of the other fields.
const CHECKSUM: &str = "crc32c";

/// Encodes an object as JSON, with a checksum of its fields.
pub(super) fn encode_fields(content: &impl Serialize) -> Vec<u8> {
    let content = serde_json::to_value(content).expect("strings and numbers are JSON");
    let Value::Object(mut fields) = content else {
        panic!("a small file is an object");
    };
    fields.insert(CHECKSUM.to_owned(), checksum(&fields).into());
    serde_json::to_vec_pretty(&fields).expect("a value is JSON")
}

/// Why a small file cannot be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum FieldsError {
    #[error("the file is damaged ({0})")]
    Damaged(String),
    /// The checksum is right, so the file is as it was written.
    #[error("a later telegraft wrote this ({0}). {USE_LATER}")]
    Later(serde_json::Error),
    /// The file has no checksum, so an early version wrote it, or a person edited it.
    #[error("{0}. Was it edited, or did a later telegraft write it?")]
    Unexpected(serde_json::Error),
}

/// Decodes what [`encode_fields`] has written. Files of early versions have no checksum.
pub(super) fn decode_fields<T: DeserializeOwned>(text: &[u8]) -> Result<T, FieldsError> {
    let mut fields: Map<String, Value> =
        serde_json::from_slice(text).map_err(|error| FieldsError::Damaged(error.to_string()))?;
    let expected = fields.remove(CHECKSUM);
    if let Some(expected) = &expected
        && *expected != checksum(&fields)
    {
        return Err(FieldsError::Damaged("its checksum is wrong".to_owned()));
    }
    serde_json::from_value(Value::Object(fields)).map_err(match expected {
        Some(_) => FieldsError::Later,
        None => FieldsError::Unexpected,
    })
}

/// The checksum of the fields, sorted by name, in hexadecimal.
fn checksum(fields: &Map<String, Value>) -> String {
    let mut sorted: Vec<_> = fields.iter().collect();
    sorted.sort_unstable_by_key(|(name, _)| *name);
    let crc = sorted.into_iter().fold(0, |crc, (name, value)| {
        let field = format!("{name}={value}\n");
        crc32c::crc32c_append(crc, field.as_bytes())
    });
    format!("{crc:08x}")
}

pub(super) fn remove_if_there(disk: &dyn Disk, path: &Path) -> std::io::Result<()> {
    match disk.remove(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}
