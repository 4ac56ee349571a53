//! Draws rooms with temporal locality: a recently used room is likely to be used again.

use super::{Draws, Weighted, zipf_weights};

/// Rooms in the order of their last use. Each draw takes the room at a Zipf-distributed rank and
/// moves it to the front.
///
/// At any time, a few rooms have most of the traffic. This hot set changes, as in a chat. In the
/// long run every room is used equally often.
///
/// This is the LRU stack model. The rank is the stack distance of Mattson, Gecsei, Slutz and
/// Traiger ("Evaluation techniques for storage hierarchies", IBM Systems Journal 9(2), 1970), drawn
/// independently. YCSB's "latest" distribution (Cooper et al., "Benchmarking cloud serving systems
/// with YCSB", SoCC 2010, §3) is similar, but moves new records to the front instead of used ones.
///
/// A draw moves 4 bytes for each rank above the drawn one. With an exponent of 0.99 it takes 0.5 µs
/// for 100,000 rooms, and less than 0.1 µs for 10,000.
#[derive(Clone, Debug)]
pub struct Recency {
    /// The room that was used last comes first.
    rooms: Vec<u32>,
    ranks: Weighted,
}

impl Recency {
    /// Returns `n` rooms in the order of their numbers.
    pub fn new(n: usize, exponent: f64) -> Self {
        Recency {
            rooms: (0..).take(n).collect(),
            ranks: Weighted::new(&zipf_weights(n, exponent)),
        }
    }

    /// Draws a room and moves it to the front.
    pub fn room(&mut self, draws: &mut Draws) -> usize {
        let rank = self.ranks.pick(draws);
        self.rooms[..=rank].rotate_right(1);
        self.rooms[0] as usize
    }
}
