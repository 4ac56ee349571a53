//! The set-up file beside a recording: the users, rooms and messages that existed before its load.

use std::collections::{HashMap, HashSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::record::replace_file;
use super::{MAX_NAMES, RecordError, Trace, TraceError};
use crate::csv_reader::truncated;
use crate::workload::bounds::{MESSAGE_BYTES, PREFILL};
use crate::workload::{NO_ROOM, counted};

/// The largest file. It has room for the most users and rooms, with the longest names.
const MAX_FILE_BYTES: u64 = 512 << 20;

/// The state in which a recorded load began.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetUp {
    /// The number of messages in each room.
    pub prefill: usize,
    /// The size of each of these messages.
    pub prefill_bytes: usize,
    /// The names of the users.
    pub users: Vec<String>,
    /// The rooms.
    pub rooms: Vec<SetUpRoom>,
    /// The XXH3 hash of the file that it was read from.
    #[serde(skip)]
    pub hash: u64,
}

/// A room of a [`SetUp`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetUpRoom {
    /// The room's name.
    pub name: String,
    /// The members, as indexes in [`SetUp::users`].
    pub members: Vec<u32>,
}

/// Why a set-up file cannot be used.
#[derive(Debug, thiserror::Error)]
enum Damage {
    #[error("it is not a regular file of at most {} MiB", MAX_FILE_BYTES >> 20)]
    NoSmallFile,
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    #[error("prefill is above {}", PREFILL.end())]
    Prefill,
    #[error("prefill_bytes is not from {} to {}", MESSAGE_BYTES.start(), MESSAGE_BYTES.end())]
    PrefillBytes,
    #[error("it has more than {MAX_NAMES} {0}s")]
    TooManyNames(&'static str),
    #[error("it lists the {0} {1:?} twice")]
    SameName(&'static str, String),
    #[error("member {1} of the room {0:?} is not an index in users")]
    UnknownMember(String, u32),
}

impl From<Damage> for io::Error {
    fn from(damage: Damage) -> io::Error {
        let message = format!(
            "the set-up is damaged: {damage}. Record again, or delete this file to replay with empty rooms"
        );
        io::Error::new(ErrorKind::InvalidData, message)
    }
}

impl SetUp {
    /// What a set-up file adds to the name of its recording.
    pub const EXTENSION: &str = "setup.json";

    /// Returns the path of a recording's set-up file. It is beside the target of a symbolic link.
    pub fn path_for(recording: &Path) -> PathBuf {
        let target = fs::canonicalize(recording).unwrap_or_else(|_| recording.to_owned());
        target.with_added_extension(SetUp::EXTENSION)
    }

    /// Reads the set-up of a recording, if it has one.
    ///
    /// # Errors
    /// The file cannot be read, or is damaged.
    pub fn read_for(recording: &Path) -> Result<Option<SetUp>, TraceError> {
        let path = SetUp::path_for(recording);
        match SetUp::read(&path) {
            Ok(set_up) => Ok(Some(set_up)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            // The recording's name leaves no room for the extension.
            Err(error) if error.kind() == ErrorKind::InvalidFilename => Ok(None),
            Err(source) => Err(TraceError::Io { path, source }),
        }
    }

    fn read(path: &Path) -> io::Result<SetUp> {
        let metadata = fs::metadata(path)?;
        if !metadata.is_file() || metadata.len() > MAX_FILE_BYTES {
            return Err(Damage::NoSmallFile.into());
        }
        let mut bytes = Vec::new();
        File::open(path)?
            .take(MAX_FILE_BYTES)
            .read_to_end(&mut bytes)?;
        let mut set_up: SetUp = serde_json::from_slice(&bytes).map_err(Damage::from)?;
        set_up.check()?;
        set_up.hash = xxh3_64(&bytes);
        Ok(set_up)
    }

    fn check(&self) -> Result<(), Damage> {
        if !PREFILL.contains(&self.prefill) {
            return Err(Damage::Prefill);
        }
        if !MESSAGE_BYTES.contains(&self.prefill_bytes) {
            return Err(Damage::PrefillBytes);
        }
        check_names("user", self.users.iter())?;
        check_names("room", self.room_names())?;
        for SetUpRoom { name, members } in &self.rooms {
            let is_unknown = |member: &&u32| **member as usize >= self.users.len();
            if let Some(member) = members.iter().find(is_unknown) {
                return Err(Damage::UnknownMember(truncated(name), *member));
            }
        }
        Ok(())
    }

    fn room_names(&self) -> impl ExactSizeIterator<Item = &String> {
        self.rooms.iter().map(|room| &room.name)
    }

    /// Replaces the set-up file of a recording, completely or not at all.
    ///
    /// # Errors
    /// Writing failed.
    pub fn write_for(&self, recording: &Path) -> Result<(), RecordError> {
        let mut json = serde_json::to_vec(self).expect("names and numbers have a JSON form");
        json.push(b'\n');
        replace_file(&SetUp::path_for(recording), |mut file, path| {
            file.write_all(&json)
                .map_err(RecordError::io("write", path))
        })
    }

    /// Adds the set-up's users and rooms to `trace`, and gives them the numbers that they have
    /// here. Names that only the trace has get the numbers after these.
    pub fn add_names_to(&self, trace: &mut Trace) {
        let user_numbers = prepend(self.users.iter(), &mut trace.users);
        let room_numbers = prepend(self.room_names(), &mut trace.rooms);
        for step in &mut trace.steps {
            step.user = user_numbers[step.user as usize];
            if step.room != NO_ROOM {
                step.room = room_numbers[step.room as usize];
            }
        }
    }

    /// Describes the set-up in a sentence.
    pub(super) fn describe(&self) -> String {
        format!(
            "Its set-up file adds the members of {} among {}, and {} in each room.",
            counted(self.rooms.len(), "room"),
            counted(self.users.len(), "user"),
            counted(self.prefill, "message"),
        )
    }
}

fn check_names<'a>(
    what: &'static str,
    mut names: impl ExactSizeIterator<Item = &'a String>,
) -> Result<(), Damage> {
    if names.len() > MAX_NAMES {
        return Err(Damage::TooManyNames(what));
    }
    let mut seen = HashSet::new();
    match names.find(|name| !seen.insert(*name)) {
        Some(name) => Err(Damage::SameName(what, truncated(name))),
        None => Ok(()),
    }
}

/// Puts the distinct names `first` before the other `names`. Returns the new number for each old
/// one.
fn prepend<'a>(first: impl Iterator<Item = &'a String>, names: &mut Vec<String>) -> Vec<u32> {
    let old_names = std::mem::take(names);
    let mut indexes = HashMap::new();
    for name in first {
        indexes.insert(name, names.len());
        names.push(name.clone());
    }
    let mut numbers = Vec::new();
    for name in old_names {
        let index = indexes.get(&name).copied().unwrap_or(names.len());
        if index == names.len() {
            names.push(name);
        }
        numbers.push(u32::try_from(index).expect("names are bounded"));
    }
    numbers
}
