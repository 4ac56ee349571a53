//! The set-up file beside a recording: the users, rooms and messages that existed before its load.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::fs::{self, File};
use std::io::{self, BufReader, ErrorKind, Read as _, Write as _};
use std::marker::PhantomData;
use std::path::{Path, PathBuf};

use serde::de::{self, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use super::hashing::HashingReader;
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
    #[serde(deserialize_with = "read_users")]
    pub users: Vec<String>,
    /// The rooms.
    #[serde(deserialize_with = "read_rooms")]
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
    #[serde(deserialize_with = "read_members")]
    pub members: Vec<u32>,
}

fn read_users<'de, D: Deserializer<'de>>(list: D) -> Result<Vec<String>, D::Error> {
    list.deserialize_seq(BoundedList("users", PhantomData))
}

fn read_rooms<'de, D: Deserializer<'de>>(list: D) -> Result<Vec<SetUpRoom>, D::Error> {
    list.deserialize_seq(BoundedList("rooms", PhantomData))
}

fn read_members<'de, D: Deserializer<'de>>(list: D) -> Result<Vec<u32>, D::Error> {
    list.deserialize_seq(BoundedList("members in a room", PhantomData))
}

/// Reads a list of at most [`MAX_NAMES`] items. It stops at the next one, because short items take
/// many times more memory than their text. The first field names the items in messages.
struct BoundedList<T>(&'static str, PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for BoundedList<T> {
    type Value = Vec<T>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "a list of {}", self.0)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Vec<T>, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = list.next_element()? {
            if items.len() == MAX_NAMES {
                return Err(de::Error::custom(Damage::TooMany(self.0)));
            }
            items.push(item);
        }
        Ok(items)
    }
}

/// Why a set-up file cannot be used.
#[derive(Debug, thiserror::Error)]
enum Damage {
    #[error("it is not a regular file of at most {} MiB", MAX_FILE_BYTES >> 20)]
    NoSmallFile,
    #[error(transparent)]
    Json(serde_json::Error),
    #[error("prefill is above {}", PREFILL.end())]
    Prefill,
    #[error("prefill_bytes is not from {} to {}", MESSAGE_BYTES.start(), MESSAGE_BYTES.end())]
    PrefillBytes,
    #[error("it has more than {MAX_NAMES} {0}")]
    TooMany(&'static str),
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
        let mut file = HashingReader::new(File::open(path)?.take(MAX_FILE_BYTES));
        let mut set_up: SetUp = match serde_json::from_reader(BufReader::new(&mut file)) {
            Ok(set_up) => set_up,
            Err(error) if error.is_io() => return Err(error.into()),
            Err(error) => return Err(Damage::Json(error).into()),
        };
        set_up.check()?;
        set_up.hash = file.digest();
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

    fn room_names(&self) -> impl Iterator<Item = &String> {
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
    mut names: impl Iterator<Item = &'a String>,
) -> Result<(), Damage> {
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

#[cfg(test)]
mod tests {
    use xxhash_rust::xxh3::xxh3_64;

    use super::*;

    fn read(text: &str) -> io::Result<SetUp> {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, text).unwrap();
        SetUp::read(file.path())
    }

    #[test]
    fn the_hash_covers_the_whole_file() {
        let json = r#"{"prefill": 0, "prefill_bytes": 32, "users": [], "rooms": []}"#;
        let text = json.to_owned() + &"\n".repeat(20_000);
        assert_eq!(read(&text).unwrap().hash, xxh3_64(text.as_bytes()));
    }

    #[test]
    fn a_long_list_is_refused_before_its_end_is_read() {
        for (start, item, what) in [
            (r#"{"users": ["#, r#""ada","#, "users"),
            (r#"{"rooms": ["#, r#"{"name": "", "members": []},"#, "rooms"),
            (r#"{"rooms": [{"members": ["#, "0,", "members in a room"),
        ] {
            let error_with = |count| {
                let unfinished = start.to_owned() + &item.repeat(count);
                read(&unfinished).unwrap_err().to_string()
            };
            let error = error_with(100_000);
            assert!(error.contains("EOF while parsing"), "{error}");
            let error = error_with(100_001);
            assert!(
                error.contains(&format!("more than 100000 {what}")),
                "{error}"
            );
        }
    }
}
