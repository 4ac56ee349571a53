//! Reads request logs on several threads, with the results and errors of one pass.
//!
//! Each thread cuts the next part off the files, and collects its rows into a batch. The batches are merged one at a time, in the order
//! of the parts. So whatever depends on the order of the rows belongs into the merge, and the first error wins.

use std::sync::Mutex;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use telegraft_formats::csv_reader::{Part, Parts};
use telegraft_formats::progress::Progress;

use crate::error::Refusal;
use crate::files::{Line, Source};
use crate::rows::{Row, Skip, Skipped};

/// The size of a part. It fits into a core's cache, together with its batch.
pub(crate) const PART_BYTES: usize = 256 << 10;

/// What a pass does with each row, on any thread.
pub(crate) trait Collector: Sync {
    /// What a thread has collected from its current part. A thread keeps its batch, which may so remember its earlier parts.
    type Batch;

    fn new_batch(&self) -> Self::Batch;

    fn skip(&self, source: &Source<'_>) -> Skip;

    fn add(&self, batch: &mut Self::Batch, row: &Row<'_>, line: &Line) -> Result<(), Refusal>;
}

/// The parts of all files that no thread has taken yet.
struct Queue<'s, S> {
    sources: &'s [Source<'s>],
    progress: &'s Progress,
    /// The parts of the first of the `sources`, once it is open.
    parts: Option<Parts>,
    /// It gets the state when the newest part is merged.
    turn: Receiver<S>,
}

/// The right to merge a part, once the previous one is merged. After an error or a panic, it is dropped and not passed on.
struct Turn<S> {
    previous: Receiver<S>,
    next: SyncSender<S>,
}

/// The state that the merge of each part passes on.
struct Merged<M> {
    merge: M,
    skipped: Skipped,
    file_has_rows: bool,
}

/// Reads all files. `merge` gets each batch and whether it ends its file. If a row is bad, it gets the rows before that one.
pub(crate) fn read<C: Collector>(
    sources: &[Source<'_>],
    progress: &Progress,
    collector: &C,
    merge: impl FnMut(&mut C::Batch, &Source<'_>, bool) -> Result<(), Refusal> + Send,
) -> Result<Skipped, Refusal> {
    let (first, turn) = sync_channel(1);
    let merged = Merged {
        merge,
        skipped: Skipped::default(),
        file_has_rows: false,
    };
    first.send(merged).expect("the receiver is here");
    let queue = Mutex::new(Queue {
        sources,
        progress,
        parts: None,
        turn,
    });
    rayon::broadcast(|_| work(&queue, collector))
        .into_iter()
        .collect::<Result<(), Refusal>>()?;
    let queue = queue.into_inner().expect("no thread has panicked");
    Ok(queue.turn.recv().expect("all parts are merged").skipped)
}

/// Reads parts until none is left, or one has an error. Only the thread with the first error returns it.
fn work<C: Collector, M>(queue: &Mutex<Queue<'_, Merged<M>>>, collector: &C) -> Result<(), Refusal>
where
    M: FnMut(&mut C::Batch, &Source<'_>, bool) -> Result<(), Refusal>,
{
    let mut part = Part::default();
    let mut batch = collector.new_batch();
    loop {
        let mut locked = queue.lock().expect("no thread has panicked");
        let Some((source, cut, turn)) = locked.take(&mut part) else {
            return Ok(());
        };
        drop(locked);
        let mut skipped = Skipped::default();
        let has_rows = cut.and_then(|()| {
            let rows = source.layout.rows_of(&part);
            let add = |row: &Row<'_>, line: &Line| collector.add(&mut batch, row, line);
            source.read_rows(rows, collector.skip(source), &mut skipped, add)
        });
        let Ok(mut merged) = turn.previous.recv() else {
            return Ok(());
        };
        merged.skipped.append(skipped)?;
        (merged.merge)(&mut batch, source, part.is_last)?;
        merged.file_has_rows |= has_rows?;
        if part.is_last {
            source.check_has_rows(std::mem::take(&mut merged.file_has_rows))?;
        }
        // The thread of the next part keeps its receiver, unless it has panicked.
        turn.next.send(merged).ok();
    }
}

impl<'s, S> Queue<'s, S> {
    /// Cuts the next part into `part`. Returns its file, whether that could be read, and its turn.
    fn take(&mut self, part: &mut Part) -> Option<(&'s Source<'s>, Result<(), Refusal>, Turn<S>)> {
        let source = self.sources.first()?;
        let cut = self.cut(source, part);
        if cut.is_ok() && part.is_last {
            self.sources = &self.sources[1..];
            self.parts = None;
        }
        let (next, turn) = sync_channel(1);
        let previous = std::mem::replace(&mut self.turn, turn);
        Some((source, cut, Turn { previous, next }))
    }

    fn cut(&mut self, source: &Source<'_>, part: &mut Part) -> Result<(), Refusal> {
        let unreadable = |error| source.unreadable(error);
        let parts = match &mut self.parts {
            Some(parts) => parts,
            None => self.parts.insert(
                source
                    .layout
                    .parts(self.progress.count(source.open()?))
                    .map_err(unreadable)?,
            ),
        };
        parts.cut(part, source.part_bytes).map_err(unreadable)
    }
}
