//! One pass over the files, as a pipeline on several threads.
//!
//! A thread splits the next block off the files, and takes it through all stages. It locks a stage before it leaves the previous one,
//! so no block overtakes another. Each stage therefore sees all rows in order, and no result depends on the threads.

use std::io::Read;
use std::slice::from_ref;
use std::sync::{Mutex, MutexGuard};

use telegraft_formats::csv_reader::{Block, Splitter};

use crate::error::Refusal;
use crate::text::files::Source;
use crate::text::rows::{Rows, Sieve, Skip, Skipped};

/// The size of a block, in bytes. With smaller ones, the threads wait for each other more often.
pub(crate) const BLOCK_BYTES: usize = 1 << 20;

/// A step for each block. It may leave notes of the type `N` for the later stages.
///
/// ⚠ If a later stage can fail too, a stage that refuses a row must remove it and the rows after it. The later stages still see the
/// rows before it, and their errors win. So the error is that of the first bad row.
pub(crate) type Stage<'a, N> =
    Box<dyn FnMut(&mut Rows<'_>, &mut N) -> Result<(), Refusal> + Send + 'a>;

/// The text that no thread has taken yet.
struct Input<'s> {
    sources: &'s [Source<'s>],
    /// The text of the first of the `sources`, once it is open.
    open: Option<(Box<dyn Read + Send>, Splitter)>,
}

/// Takes the rows of all files through the `stages`, and adds the other lines to `skipped`.
pub(crate) fn read<N: Default>(
    sources: &[Source<'_>],
    skip: impl Fn(&Source<'_>) -> Skip + Sync,
    skipped: &mut Skipped,
    stages: Vec<Stage<'_, N>>,
) -> Result<(), Refusal> {
    let input = Mutex::new(Input {
        sources,
        open: None,
    });
    let sieve = Mutex::new(Sieve {
        skipped,
        has_rows: false,
    });
    let stages: Vec<_> = stages.into_iter().map(Mutex::new).collect();
    let outcome = Mutex::new(Ok(()));
    rayon::broadcast(|_| {
        let (mut block, mut notes) = (Block::default(), N::default());
        while lock(&outcome).is_ok() {
            let mut input = lock(&input);
            let Some(source) = input.sources.first() else {
                return;
            };
            let mut result = input.split(source, &mut block);
            let mut rows = Rows {
                source,
                block: &mut block,
            };
            let mut sieve = pass_on(input, &sieve);
            result = sieve.sift(&mut rows, skip(source)).and(result);
            let mut stage = pass_on(sieve, &stages[0]);
            result = stage(&mut rows, &mut notes).and(result);
            for next in &stages[1..] {
                stage = pass_on(stage, next);
                result = stage(&mut rows, &mut notes).and(result);
            }
            let mut outcome = pass_on(stage, &outcome);
            if outcome.is_ok() {
                *outcome = result;
            }
        }
    });
    outcome.into_inner().expect("no stage has panicked")
}

/// Takes only the first block with rows through a `stage`.
pub(crate) fn peek(
    source: &Source<'_>,
    skip: Skip,
    stage: impl FnOnce(&mut Rows<'_>) -> Result<(), Refusal>,
) -> Result<(), Refusal> {
    let mut input = Input {
        sources: from_ref(source),
        open: None,
    };
    let mut sieve = Sieve {
        skipped: &mut Skipped::default(),
        has_rows: false,
    };
    let mut rows = Rows {
        source,
        block: &mut Block::default(),
    };
    while !sieve.has_rows && !rows.block.is_last {
        input.split(source, rows.block)?;
        sieve.sift(&mut rows, skip)?;
    }
    stage(&mut rows)
}

fn lock<T>(stage: &Mutex<T>) -> MutexGuard<'_, T> {
    stage.lock().expect("no stage has panicked")
}

/// Locks the `next` stage, and only then leaves the previous one.
fn pass_on<'m, P, T>(_previous: MutexGuard<'_, P>, next: &'m Mutex<T>) -> MutexGuard<'m, T> {
    lock(next)
}

impl Input<'_> {
    fn split(&mut self, source: &Source<'_>, block: &mut Block) -> Result<(), Refusal> {
        // After an error, the block must be empty and end no file.
        block.truncate(0);
        block.is_last = false;
        let (text, splitter) = match &mut self.open {
            Some(open) => open,
            None => self
                .open
                .insert((source.open()?, Splitter::new(source.header.separator))),
        };
        let read = splitter.read(text, block, source.block_bytes);
        if block.is_last {
            self.sources = &self.sources[1..];
            self.open = None;
        }
        read.map_err(|error| source.unreadable(error))
    }
}
