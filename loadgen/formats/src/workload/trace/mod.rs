//! Recordings of chat traffic and exports of other chats, which can be replayed.
//!
//! Both are CSV files; `docs/reference/replay.md` has their format. A [`Recording`] writes these columns
//! while a load runs:
//!
//! ```text
//! offset,user,operation,room,size
//! 0.000000,alice,send,lobby,120
//! 0.004210,bob,read,lobby,50
//! 0.250000,bob,inbox,,50
//! ```
//!
//! [`Trace::read`] also reads any table that has a time and a user for each message:
//!
//! | file | step |
//! |---|---|
//! | `other_format.rs` | recognizes files that are not CSV |
//! | `header.rs` | finds the line with the column names |
//! | `layout.rs` | finds the meaning of each column, from its name or the user's [`Selection`] |
//! | `row.rs`, `time.rs`, `local_time.rs` | read the values of a row |
//! | `date_order.rs` | finds the order of day, month and year over the whole file |
//! | `unused.rs`, `two_clocks.rs` | refuse a file whose values contradict the choice of columns |
//! | `parse.rs` | turns rows into steps in order of time, and names into numbers |
//! | `busiest.rs` | keeps the busiest window |
//! | `spread.rs` | spreads operations that share a whole second or minute |
//! | `set_up.rs` | adds the users, rooms and messages that existed before a recorded load |
//! | `understood.rs` | tells the user how the file was read |
//!
//! `start_times.rs` reads the times of a request log with the same parser.

mod busiest;
mod columns;
mod date_order;
mod error;
mod hashing;
mod header;
mod layout;
mod local_time;
mod merge;
pub mod other_format;
mod parse;
mod record;
mod row;
mod selection;
mod set_up;
mod spool;
mod spread;
pub mod start_times;
mod time;
mod two_clocks;
mod understood;
mod unused;

use std::collections::{BTreeMap, HashSet};
use std::fs::File;
use std::path::Path;

pub use date_order::DateOrder;
pub use error::{RecordError, TraceError};
pub use header::is_recording;
pub use record::{Recording, RecordingPart, RecordingSummary};
pub use selection::{Columns, ColumnsError, Meaning, Selection};
pub use set_up::{SetUp, SetUpRoom};
pub use understood::Understood;

use crate::progress::Progress;
use crate::workload::{Kind, Step};

/// The largest number of lines in a recording. Each takes 24 bytes of memory, so these take 1.2 GB.
pub const MAX_LINES: u64 = 50_000_000;
/// The largest number of users, and of rooms. Each costs a write before the load begins.
pub const MAX_NAMES: usize = 100_000;
/// The longest name of a user or a room, in bytes. Longer ones come from a quotation mark that is
/// not closed.
pub(crate) const MAX_NAME_BYTES: usize = 1024;
/// The largest offset, in seconds: a year. Larger numbers are Unix times, such as 1772368205.
pub(crate) const MAX_OFFSET_S: u64 = 366 * 24 * 3600;
/// The largest message, in bytes. A request, which may have 64 KiB, must hold it and the JSON
/// around it.
pub(crate) const MAX_SEND_BYTES: u32 = 60 << 10;
/// The size of a send without a size, in bytes.
pub(crate) const DEFAULT_SEND_BYTES: u32 = 128;
/// The page limit, in messages, for a read or an inbox whose row has no size.
pub(crate) const DEFAULT_PAGE: u32 = 50;

/// The contents of a recording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trace {
    /// The operations in order of time. Those with the same time are in the order of the file.
    pub steps: Vec<Step>,
    /// The names of the users, in the order of their first lines.
    pub users: Vec<String>,
    /// The names of the rooms, in the order of their first lines. Rooms that appear only in
    /// `create-room` lines are not included.
    pub rooms: Vec<String>,
    /// The number of sends that were padded to
    /// [`MIN_BODY_BYTES`](crate::workload::bounds::MIN_BODY_BYTES), because a message must hold its
    /// id.
    pub raised: u64,
    /// The XXH3 hash of the file.
    pub hash: u64,
}

impl Trace {
    /// Reads a whole recording, or an export whose columns have default names. If an export has
    /// only whole seconds or minutes, operations that share a time are spread over that interval.
    ///
    /// # Errors
    /// The file cannot be read, a line is wrong, or there are no lines or too many.
    pub fn read(path: &Path) -> Result<Trace, TraceError> {
        let (trace, _) = read_selected(path, &Selection::default(), DEFAULT_SEND_BYTES)?;
        Ok(trace)
    }

    /// Returns the rooms that each user sends to or reads, in ascending order. The user must be a
    /// member of them before the load begins. Rooms that a user only joins are not included.
    pub fn memberships(&self) -> Vec<Vec<u32>> {
        let mut rooms = vec![Vec::new(); self.users.len()];
        let mut seen = HashSet::new();
        for step in &self.steps {
            if matches!(step.kind, Kind::Send | Kind::Read) && seen.insert((step.user, step.room)) {
                rooms[step.user as usize].push(step.room);
            }
        }
        for rooms in &mut rooms {
            rooms.sort_unstable();
        }
        rooms
    }
}

/// Reads the selected columns and window of a file. Sends without a size get `send_bytes`.
pub fn read_selected(
    path: &Path,
    selection: &Selection,
    send_bytes: u32,
) -> Result<(Trace, Understood), TraceError> {
    let file = File::open(path).map_err(|source| TraceError::Io {
        path: path.to_owned(),
        source,
    })?;
    let bytes = file.metadata().map_or(0, |metadata| metadata.len());
    let progress = Progress::new("the recording", bytes);
    parse::parse(progress.count(file), selection, send_bytes, MAX_LINES)
        .map_err(|error| error.in_file(path))
}

/// Returns the median size of the sends in bytes; none without sends.
pub fn median_send_bytes(trace: &Trace) -> Option<usize> {
    let mut counts = BTreeMap::<u32, u64>::new();
    for send in trace.steps.iter().filter(|step| step.kind == Kind::Send) {
        *counts.entry(send.size).or_default() += 1;
    }
    let half = counts.values().sum::<u64>().div_ceil(2);
    let mut cumulative = 0;
    for (size, count) in counts {
        cumulative += count;
        if cumulative >= half {
            return Some(size as usize);
        }
    }
    None
}
