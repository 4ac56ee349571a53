//! A type for each kind of index into a loaded history, and a vector that accepts only one of them.
//!
//! A history has tens of millions of indexes, so each takes 32 bits. It is stored as its position
//! plus 1, so that an `Option` of it takes 32 bits too.

use std::marker::PhantomData;
use std::num::NonZeroU32;
use std::ops::{Index, IndexMut};
use std::slice;

/// Converts between an index and a position that counts from 0.
pub(crate) trait TypedIndex: Copy {
    fn from_position(position: usize) -> Self;
    fn position(self) -> usize;
}

macro_rules! typed_indexes {
    ($($(#[$doc:meta])+ $name:ident,)+) => {$(
        $(#[$doc])+
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub(crate) struct $name(NonZeroU32);

        impl TypedIndex for $name {
            #[inline]
            fn from_position(position: usize) -> Self {
                let number = u32::try_from(position + 1).ok().and_then(NonZeroU32::new);
                $name(number.expect("the size of a history is limited"))
            }

            #[inline]
            fn position(self) -> usize {
                self.0.get() as usize - 1
            }
        }
    )+};
}

typed_indexes! {
    /// A line of the file, which identifies an event. To order events by time, compare their [`Rank`].
    LineNumber,
    /// An event's position in the order of time.
    Rank,
    /// A message, in the order of first mention.
    MessageIndex,
    /// A room, in the order of first mention.
    RoomIndex,
    /// A user, in the order of first mention.
    UserIndex,
    /// A replica, in the order of first mention.
    ReplicaIndex,
    /// A send, whatever its outcome.
    SendIndex,
    /// An answered read of a room.
    RoomReadIndex,
    /// An answered read of an inbox.
    InboxIndex,
    /// The beginning or the end of a fault.
    FaultIndex,
    /// A digest of a replica's state.
    DigestIndex,
}

impl LineNumber {
    /// Returns the number that an editor shows, from 1.
    pub(crate) fn get(self) -> u32 {
        self.0.get()
    }
}

/// A vector that is indexed by `I`.
#[derive(Debug)]
pub(crate) struct IndexVec<I, T> {
    items: Vec<T>,
    index: PhantomData<I>,
}

impl<I: TypedIndex, T> IndexVec<I, T> {
    pub(crate) fn len(&self) -> usize {
        self.items.len()
    }

    /// Returns the index that the next pushed item gets.
    pub(crate) fn next_index(&self) -> I {
        I::from_position(self.len())
    }

    pub(crate) fn push(&mut self, item: T) {
        self.items.push(item);
    }

    pub(crate) fn iter(&self) -> slice::Iter<'_, T> {
        self.items.iter()
    }

    pub(crate) fn iter_mut(&mut self) -> slice::IterMut<'_, T> {
        self.items.iter_mut()
    }

    pub(crate) fn indexes(&self) -> impl Iterator<Item = I> {
        (0..self.len()).map(I::from_position)
    }

    pub(crate) fn enumerate(&self) -> impl Iterator<Item = (I, &T)> {
        self.indexes().zip(&self.items)
    }
}

impl<I, T> From<Vec<T>> for IndexVec<I, T> {
    fn from(items: Vec<T>) -> Self {
        IndexVec {
            items,
            index: PhantomData,
        }
    }
}

impl<I, T> Default for IndexVec<I, T> {
    fn default() -> Self {
        Vec::new().into()
    }
}

impl<I, T> FromIterator<T> for IndexVec<I, T> {
    fn from_iter<Items: IntoIterator<Item = T>>(items: Items) -> Self {
        items.into_iter().collect::<Vec<T>>().into()
    }
}

impl<I: TypedIndex, T> Index<I> for IndexVec<I, T> {
    type Output = T;

    fn index(&self, index: I) -> &T {
        &self.items[index.position()]
    }
}

impl<I: TypedIndex, T> IndexMut<I> for IndexVec<I, T> {
    fn index_mut(&mut self, index: I) -> &mut T {
        &mut self.items[index.position()]
    }
}

impl<'a, I, T> IntoIterator for &'a IndexVec<I, T> {
    type Item = &'a T;
    type IntoIter = slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.items.iter()
    }
}
