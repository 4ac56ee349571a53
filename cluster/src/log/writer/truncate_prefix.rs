//! Moves the start of the log forward: to a later segment, or to the entry after a checkpoint.

use std::io::ErrorKind;

use super::Log;
use crate::log::LogError;
use crate::log::contents::Contents;
use crate::log::create::header;
use crate::log::files::remove_if_there;
use crate::log::index::{Beginning, Index, Stage};
use crate::log::sealed;
use crate::log::segment::file_name;
use crate::raft::{LogIndex, Members, Restored, Term};

impl Log {
    /// Drops all entries, and goes on after the entry `base`, given by index and term. `members` are the members at `base`, by
    /// default the log's first ones. The term and the vote stay. After a crash the log is as before or as after this call.
    ///
    /// # Errors
    /// The disk is full, or the system reported another error.
    pub fn begin_after(
        &mut self,
        base: (LogIndex, Term),
        members: Option<Members>,
    ) -> Result<Restored, LogError> {
        let members = members.unwrap_or_else(|| self.contents.members[0].1.clone());
        let contents = Contents::new(base, self.contents.hard_state, members);
        let sequence = self.segment.id.sequence + 1;
        let seed = self.options.seed;
        let header = header(sequence, sequence, self.next_batch, &contents, seed);
        let made = match self.make_usual(&header, 0)? {
            None => self.make_short(&header, 0)?,
            usual => usual,
        };
        self.segment = made.ok_or_else(|| {
            LogError::io("cannot allocate a segment in", &self.dir)(ErrorKind::StorageFull.into())
        })?;
        self.stage = Stage::new(self.segment.id, base.0);
        self.whole = contents.last;
        self.contents = contents;
        *self.shared.index_mut() = Index::new(base.0);
        self.unread_through = 0;
        self.oldest = sequence;
        self.remove_old_segments();
        Ok(self.contents.restored(Vec::new(), true))
    }

    /// Makes a later segment the log's first. The older files are removed only when the next segment begins, because
    /// that segment's header tells recovery that they are no longer needed.
    pub fn begin_with(&mut self, beginning: Beginning) {
        if beginning.sequence > self.oldest {
            self.oldest = beginning.sequence;
            self.contents.forget_through(beginning.base);
            self.shared.index_mut().begin_with(beginning);
        }
    }

    /// Removes the files of segments that no longer belong to the log. If that fails, the next start tries again.
    pub(super) fn remove_old_segments(&mut self) {
        for sequence in self.oldest_file..self.oldest {
            for path in [
                self.dir.join(file_name(sequence)),
                sealed::path(&self.dir, sequence),
            ] {
                if let Err(error) = remove_if_there(self.disk.as_ref(), &path) {
                    tracing::warn!("cannot remove {}: {error}", path.display());
                }
            }
        }
        self.oldest_file = self.oldest;
        self.shared.close_before(self.oldest);
    }
}
