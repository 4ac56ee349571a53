//! The contents of one simulated file, and what a crash leaves of them.

use std::collections::BTreeMap;
use std::sync::Arc;

use rand::RngExt;
use rand::rngs::StdRng;

/// The size in bytes of the unit that a disk writes as a whole or not at all.
pub(super) const SECTOR_BYTES: usize = 512;

pub(super) type Sector = Arc<[u8; SECTOR_BYTES]>;
/// Sectors by number. Missing sectors read as zeros.
pub(super) type Sectors = BTreeMap<u64, Sector>;

#[derive(Clone, Debug, Default)]
pub(super) struct Contents {
    pub(super) current: Sectors,
    pub(super) durable: Sectors,
    /// The versions of each sector written since its last sync, oldest first.
    pub(super) unsynced: BTreeMap<u64, Vec<Sector>>,
    pub(super) len: u64,
    pub(super) durable_len: u64,
}

/// How much of the unsynced data survives a crash.
#[derive(Clone, Copy)]
pub(super) enum Survivors {
    None,
    Some,
    All,
}

impl Survivors {
    /// Draws "all" and "none" with probability 1/4 each: as independent choices they would almost
    /// never occur.
    pub(super) fn draw(rng: &mut StdRng) -> Survivors {
        match rng.random_range(0..4) {
            0 => Survivors::None,
            1 => Survivors::All,
            _ => Survivors::Some,
        }
    }
}

impl Contents {
    pub(super) fn crash(&mut self, rng: &mut StdRng) {
        let survivors = Survivors::draw(rng);
        for (number, versions) in std::mem::take(&mut self.unsynced) {
            // 0 keeps the durable version; higher numbers keep that version of the unsynced ones.
            let chosen = match survivors {
                Survivors::None => 0,
                Survivors::Some => rng.random_range(0..=versions.len()),
                Survivors::All => versions.len(),
            };
            if let Some(index) = chosen.checked_sub(1) {
                self.durable.insert(number, Arc::clone(&versions[index]));
            }
        }
        let longer = match survivors {
            Survivors::None => false,
            Survivors::Some => rng.random(),
            Survivors::All => true,
        };
        if longer {
            self.durable_len = self.len;
        }
        self.drop_unsynced();
    }

    /// Drops everything that is not durable.
    pub(super) fn drop_unsynced(&mut self) {
        self.len = self.durable_len;
        let beyond = self.len.div_ceil(SECTOR_BYTES as u64);
        self.durable.retain(|number, _| *number < beyond);
        self.current = self.durable.clone();
    }

    pub(super) fn read(&self, offset: u64, buffer: &mut [u8]) {
        for (number, inside, range) in pieces(offset, buffer.len()) {
            let piece = &mut buffer[range];
            match self.current.get(&number) {
                Some(sector) => piece.copy_from_slice(&sector[inside..inside + piece.len()]),
                None => piece.fill(0),
            }
        }
    }

    pub(super) fn write(&mut self, offset: u64, bytes: &[u8]) {
        for (number, inside, range) in pieces(offset, bytes.len()) {
            let piece = &bytes[range];
            let before = self.current.get(&number);
            let mut sector = before.map_or([0; SECTOR_BYTES], |it| **it);
            sector[inside..inside + piece.len()].copy_from_slice(piece);
            let sector = Arc::new(sector);
            self.current.insert(number, Arc::clone(&sector));
            self.unsynced.entry(number).or_default().push(sector);
        }
        self.len = self.len.max(offset + bytes.len() as u64);
    }

    pub(super) fn sync(&mut self) {
        for (number, versions) in std::mem::take(&mut self.unsynced) {
            let newest = versions.into_iter().next_back();
            self.durable
                .insert(number, newest.expect("a version was written"));
        }
        self.durable_len = self.len;
    }
}

/// Splits a range of a file at sector borders. Each item holds the sector's number, the offset
/// within the sector, and the matching range of the buffer.
pub(super) fn pieces(
    offset: u64,
    length: usize,
) -> impl Iterator<Item = (u64, usize, std::ops::Range<usize>)> {
    let mut done = 0;
    std::iter::from_fn(move || {
        if done == length {
            return None;
        }
        let at = offset + done as u64;
        let number = at / SECTOR_BYTES as u64;
        let inside = usize::try_from(at % SECTOR_BYTES as u64).expect("it is below a sector");
        let start = done;
        done += (SECTOR_BYTES - inside).min(length - start);
        Some((number, inside, start..done))
    })
}
