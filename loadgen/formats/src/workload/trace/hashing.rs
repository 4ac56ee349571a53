//! Hashes a file while it is read.

use std::io::{self, Read};

use xxhash_rust::xxh3::Xxh3;

/// A reader that hashes the bytes that it passes on.
pub(super) struct HashingReader<R> {
    input: R,
    hash: Xxh3,
}

impl<R> HashingReader<R> {
    pub(super) fn new(input: R) -> Self {
        HashingReader {
            input,
            hash: Xxh3::new(),
        }
    }

    /// Returns the XXH3 hash of the bytes that were read.
    pub(super) fn digest(&self) -> u64 {
        self.hash.digest()
    }
}

impl<R: Read> Read for HashingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.input.read(buffer)?;
        self.hash.update(&buffer[..read]);
        Ok(read)
    }
}
