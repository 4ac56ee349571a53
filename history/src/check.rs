//! Checks a history: loads it, runs each group of checks, and explains the violations they find.

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read, Seek};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::mpsc::sync_channel;
use std::thread;

use crate::block_reader::{Batch, End, MAX_BATCHES, read_blocks};
use crate::error::{HistoryError, LineError};
use crate::explain::explain;
use crate::in_memory::History;
use crate::input_file;
use crate::limits::MAX_HISTORY_BYTES;
use crate::loader::{COUNTERS, Loader};
use crate::op::Kind;
use crate::options::CheckOptions;
use crate::seq_table::SeqTable;
use crate::store::{SendOutcome, Store};
use crate::verdict::{Operations, Verdict};
use crate::violations::Violations;
use crate::{diagnosis, inboxes, log_order, real_time, retention, room_reads, unknown_indexes};

/// Checks the history in a file.
pub fn check_file(path: &Path, options: &CheckOptions<'_>) -> Result<Verdict, HistoryError> {
    let mut file = input_file::open(path, MAX_HISTORY_BYTES, "a history")?;
    // Another thread parses the lines, while this thread assembles the operations.
    let (to, batches) = sync_channel(MAX_BATCHES);
    let loaded = thread::scope(|scope| {
        let mut loading = Loading::new(path, options);
        scope.spawn(|| read_blocks(&mut file, options.stop, move |batch| to.send(batch).is_ok()));
        for batch in batches {
            loading.take(batch)?;
        }
        Ok(loading.loader)
    })?;
    judge(loaded.finish(), &mut file, path, options)
}

/// Checks the lines of a history.
pub fn check_bytes(lines: &[u8], options: &CheckOptions<'_>) -> Result<Verdict, HistoryError> {
    let path = Path::new("history");
    let mut loading = Loading::new(path, options);
    let mut done = Ok(());
    read_blocks(lines, options.stop, |batch| {
        done = loading.take(batch);
        done.is_ok()
    });
    done?;
    judge(
        loading.loader.finish(),
        &mut Cursor::new(lines),
        path,
        options,
    )
}

/// Checks a history in memory.
///
/// # Panics
///
/// If the recorder made a mistake, such as a process with two operations at once or an id that was
/// sent twice. [`check_bytes`] returns an error instead.
pub fn check(history: &History) -> Verdict {
    match check_bytes(history.as_bytes(), &CheckOptions::default()) {
        Ok(verdict) => verdict,
        Err(error) => panic!("the recorder of this history is wrong: {error}"),
    }
}

/// A history that is being loaded.
struct Loading<'a> {
    loader: Loader,
    path: &'a Path,
    options: &'a CheckOptions<'a>,
}

impl<'a> Loading<'a> {
    fn new(path: &'a Path, options: &'a CheckOptions<'a>) -> Self {
        Loading {
            loader: Loader::default(),
            path,
            options,
        }
    }

    fn take(&mut self, batch: Batch) -> Result<(), HistoryError> {
        if let Some(progress) = self.options.progress {
            progress(batch.offset);
        }
        self.loader.block_at(batch.offset);
        let mut values = batch.values.as_slice();
        for entry in batch.entries {
            let line = self.loader.next_line();
            self.loader
                .take(entry, &mut values)
                .map_err(|cause| self.malformed(line, cause))?;
        }
        let line = self.loader.next_line();
        match batch.end {
            None | Some(End::Whole) => Ok(()),
            Some(End::Torn) => {
                self.loader.note(format!(
                    "The last line, {line}, is truncated and was skipped. Operations still in flight have an \
                     unknown outcome."
                ));
                Ok(())
            }
            Some(End::Malformed(cause)) => Err(self.malformed(line, cause)),
            Some(End::TooLong) => Err(HistoryError::LineTooLong {
                path: self.path.to_owned(),
                line,
            }),
            Some(End::Unreadable(error)) => Err(HistoryError::Read {
                path: self.path.to_owned(),
                error,
            }),
            Some(End::Stopped) => Err(HistoryError::Interrupted),
        }
    }

    fn malformed(&self, line: usize, cause: LineError) -> HistoryError {
        HistoryError::Malformed {
            path: PathBuf::from(self.path),
            line,
            cause,
        }
    }
}

fn judge(
    mut store: Store,
    source: &mut (impl Read + Seek),
    path: &Path,
    options: &CheckOptions<'_>,
) -> Result<Verdict, HistoryError> {
    let go_on = || match options.stop {
        Some(stop) if stop.load(Ordering::Relaxed) => Err(HistoryError::Interrupted),
        _ => Ok(()),
    };
    let mut found = Violations::default();
    let mut seq_table = SeqTable::of_acknowledged(&store, &mut found);
    room_reads::record_seqs(&store, &mut seq_table, &mut found);
    inboxes::record_seqs(&store, &mut seq_table, &mut found);
    seq_table.settle(&store, &mut found);
    go_on()?;
    retention::judge(&mut store, &seq_table, &mut found);
    room_reads::judge(&store, &seq_table, &mut found);
    go_on()?;
    let timing = real_time::judge(&store, &seq_table, &mut found);
    go_on()?;
    log_order::judge(&store, &seq_table, &mut found);
    inboxes::judge(&store, &seq_table, &mut found);
    let unknown_implied = unknown_indexes::judge(&store, &seq_table, &timing, &mut found);
    let digests_compared = log_order::digests(&store, &mut found);

    let violated = found
        .counts
        .iter()
        .map(|(rule, &count)| (rule.name().to_owned(), count))
        .collect();
    let first = found.first(options.max_explained, &store);
    let mistakes = diagnosis::guess(&store, &seq_table, &first);
    let violations =
        explain(&store, source, first.into_iter().zip(mistakes)).map_err(|error: io::Error| {
            HistoryError::Read {
                path: path.to_owned(),
                error,
            }
        })?;
    let appeared = |send: &&crate::store::Send| {
        send.ending == SendOutcome::Unknown && seq_table.seen[send.message]
    };
    let operations = COUNTERS.iter().zip(store.outcomes);
    let operations = operations.map(|(&(kind, consistency), outcomes)| Operations {
        kind,
        consistency,
        ok: outcomes.ok,
        failed: outcomes.failed,
        unknown: outcomes.unknown,
    });
    let operations: Vec<Operations> = operations
        .filter(|all| all.kind == Kind::Send || all.ok + all.failed + all.unknown > 0)
        .collect();
    let mut faults = BTreeMap::new();
    let begun = store.faults.iter();
    for (_, fault) in begun.filter(|(_, fault)| !fault.is_end()) {
        *faults.entry(fault.f.clone()).or_insert(0) += 1;
    }
    Ok(Verdict {
        violations,
        violated,
        lines: store.clock.lines().len() as u64,
        span_ns: store.clock.end_ns() - store.clock.start_ns(),
        operations,
        rooms: store.rooms.len() as u64,
        acknowledged: store.outcomes[0].ok,
        unknown_sends: store.outcomes[0].unknown,
        unknown_appeared: store.sends.iter().filter(appeared).count() as u64,
        unknown_implied,
        values_read: (store.values.len() + store.inbox_values.len()) as u64,
        staleness: timing.staleness,
        longest_outage_ns: timing.longest_outage_ns,
        faults,
        digests_compared,
        notes: store.notes,
    })
}
