//! A fast hash for the maps in which each row of a request log is looked up. The standard hash
//! resists attacks, which a user's own file does not need.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};

/// 2^64 divided by the golden ratio, as in Fibonacci hashing.
const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

pub(super) type FastMap<K, V> = HashMap<K, V, BuildHasherDefault<KeyHasher>>;

#[derive(Default)]
pub(super) struct KeyHasher(u64);

impl Hasher for KeyHasher {
    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(size_of::<u64>()) {
            let mut word = 0;
            for byte in chunk {
                word = (word << 8) | u64::from(*byte);
            }
            self.write_u64(word);
        }
    }

    fn write_usize(&mut self, number: usize) {
        self.write_u64(number as u64);
    }

    fn write_u64(&mut self, number: u64) {
        // A product mixes its high bits best, and the map uses the low ones.
        self.0 = (self.0 ^ number).wrapping_mul(MULTIPLIER).rotate_left(26);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
