//! Opens a log.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;

use super::Log;
use crate::env::Disk;
use crate::log::allocate::Allocator;
use crate::log::check::Check;
use crate::log::create::create;
use crate::log::reader::Shared;
use crate::log::recovery::{self, Access};
use crate::log::sealed::SealedFiles;
use crate::log::segment::{BatchBuffer, MAX_SEGMENT_BYTES};
use crate::log::writer::Written;
use crate::log::zeros::Zeros;
use crate::log::{Durability, LogError, LogOptions, LogReader, Recovered};
use crate::raft::{Configuration, Restored};

impl Log {
    /// Opens and recovers the log in `dir`. If the directory is empty, it makes a new log with the
    /// configuration `bootstrap`.
    ///
    /// # Errors
    /// [`LogError::Missing`] if there is neither a log nor `bootstrap`; [`LogError::Corrupt`] if
    /// durable bytes have changed since they were written; [`LogError::CutShort`] if the last file lacks its
    /// end; [`LogError::Later`] if a later version wrote the log; or an error of the system.
    pub fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
        bootstrap: Option<&Configuration>,
        options: LogOptions,
    ) -> Result<(Log, Recovered), LogError> {
        let options = LogOptions {
            segment_bytes: options.segment_bytes.min(MAX_SEGMENT_BYTES),
            ..options
        };
        disk.create_dir_all(dir)
            .map_err(LogError::io("cannot create", dir))?;
        let mut allocator = Allocator::new(
            Arc::clone(&disk),
            dir,
            options.segment_bytes,
            options.durability == Durability::Fsync,
            options.background_allocation,
        );
        allocator.discard()?;
        let found = recovery::recover(disk.as_ref(), dir, &options, Access::Repair)?;
        let restarted = found.is_some();
        let found = match (found, bootstrap) {
            (Some(found), _) => found,
            (None, Some(configuration)) => {
                create(&disk, dir, configuration, &options, &mut allocator)?
            }
            (None, None) => return Err(LogError::Missing(dir.to_owned())),
        };
        let tail_first = found.index.newest(options.tail_bytes as u64);
        let zeros = Zeros::new(
            Arc::clone(&disk),
            options.background_allocation && options.durability == Durability::Fsync,
        );
        let mut sealed_files = SealedFiles::new(
            Arc::clone(&disk),
            dir,
            options.background_allocation,
            options.durability == Durability::Fsync,
        );
        sealed_files.write(found.newly_read);
        let mut log = Log {
            sealed_files,
            unread_through: found.unread_through,
            shared: Arc::new(Shared::new(Arc::clone(&disk), dir, found.index)),
            disk,
            dir: dir.to_owned(),
            options,
            allocator,
            ballast: None,
            drops_messages: None,
            is_short: false,
            zeros,
            segment: found.segment,
            oldest: found.oldest,
            oldest_file: found.oldest_file,
            next_batch: found.next_batch,
            whole: found.contents.last,
            contents: found.contents,
            stage: found.stage,
            buffer: BatchBuffer::default(),
            waiting: VecDeque::new(),
            waiting_hard_state: None,
            accepted: 0,
            out_of_space: false,
            written: Written::default(),
            batch_entries: usize::MAX,
            poisoned: None,
        };
        log.remove_old_segments();
        let last_index = log.contents.last.1;
        let mut tail = Vec::new();
        let mut next = tail_first.unwrap_or(last_index + 1);
        while next <= last_index {
            let entries = log
                .reader()
                .read(next, last_index, log.options.tail_bytes)?;
            next += entries.len() as u64;
            tail.extend(entries);
        }
        let restored = log.contents.restored(tail, restarted);
        let torn = found.torn;
        Ok((log, Recovered { restored, torn }))
    }

    /// Reads and checks the whole log in `dir`, and writes nothing. The result has no entries in memory.
    ///
    /// # Errors
    /// As for [`Log::open`].
    pub(crate) fn inspect(
        disk: Arc<dyn Disk>,
        dir: &Path,
        options: &LogOptions,
    ) -> Result<Restored, LogError> {
        let found = recovery::recover(disk.as_ref(), dir, options, Access::Read)?;
        let found = found.ok_or_else(|| LogError::Missing(dir.to_owned()))?;
        let shared = Arc::new(Shared::new(disk, dir, found.index));
        let (reader, understands) = (LogReader { shared }, options.understands);
        let mut check = Check::new(reader, found.oldest, found.unread_through, understands);
        while check.check_next()? {}
        Ok(found.contents.restored(Vec::new(), true))
    }

    /// Reads the state at the end of the log in `dir`, as a start would, and writes nothing. It
    /// checks neither the commands nor the sealed segments. Also returns a reader of the entries.
    pub fn read_state(disk: Arc<dyn Disk>, dir: &Path) -> Result<(Restored, LogReader), LogError> {
        let options = LogOptions {
            durability: Durability::None,
            segment_bytes: MAX_SEGMENT_BYTES,
            tail_bytes: 0,
            seed: 0,
            understands: |_| Ok(()),
            background_allocation: false,
        };
        let found = recovery::recover(disk.as_ref(), dir, &options, Access::Read)?;
        let found = found.ok_or_else(|| LogError::Missing(dir.to_owned()))?;
        let shared = Arc::new(Shared::new(disk, dir, found.index));
        Ok((
            found.contents.restored(Vec::new(), true),
            LogReader { shared },
        ))
    }

    /// A check of the sealed segments that recovery has not read.
    pub fn check(&self) -> Check {
        let understands = self.options.understands;
        Check::new(self.reader(), self.oldest, self.unread_through, understands)
    }
}
