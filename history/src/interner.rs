//! Maps the ids in a history to dense indexes.

use std::collections::HashMap;
use std::hash::Hasher;

use crate::typed_index::TypedIndex;

/// Assigns dense indexes to the ids of rooms, users or replicas, in the order of their first mention.
#[derive(Debug)]
pub(crate) struct Interner<I>(HashMap<u64, I>);

impl<I> Default for Interner<I> {
    fn default() -> Self {
        Interner(HashMap::new())
    }
}

impl<I: TypedIndex + Eq> Interner<I> {
    /// Returns the index of the id `name`, and whether the id is new.
    pub(crate) fn intern(&mut self, name: u64) -> (I, bool) {
        let next = I::from_position(self.0.len());
        let index = *self.0.entry(name).or_insert(next);
        (index, index == next)
    }
}

/// A hasher that returns ids unchanged: they are hashes already.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct IdHash(u64);

impl Hasher for IdHash {
    fn finish(&self) -> u64 {
        self.0
    }
    fn write(&mut self, _: &[u8]) {
        unreachable!("ids are numbers");
    }
    fn write_u128(&mut self, id: u128) {
        self.0 = id as u64;
    }
}
