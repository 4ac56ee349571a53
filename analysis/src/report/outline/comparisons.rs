//! Decides which other directories an experiment is compared with. The order of the directories has
//! no say.

use std::cmp::Reverse;

use super::systems::Systems;
use super::{Entry, Outline};
use crate::lists::grouped_by;

impl Outline {
    /// Gives each directory without an entry to one experiment. In two, its macros and keys would be
    /// ambiguous.
    pub(super) fn attach_remaining_directories(&mut self, systems: &Systems<'_>) {
        let parts = || self.entries.iter().map(|entry| &entry.part);
        let mut own: Vec<Vec<usize>> = parts().map(|part| part.directories.clone()).collect();
        let mut compared = vec![Vec::new(); own.len()];
        let divided = own.concat();
        let preferred = self.preferred_experiments();
        for directory in (0..self.whole.sources.len()).filter(|at| !divided.contains(at)) {
            if self.whole.has_benchmarks(directory) {
                let subject = systems.subject(&[directory]);
                let mut others = preferred.clone();
                others.retain(|at| self.entries[*at].subject() != subject);
                let partner = self.closest(systems, &[directory], &others);
                compared[partner.unwrap_or(preferred[0])].push(directory);
            } else {
                // Stress runs lack an entry only beside a single experiment.
                own[preferred[0]].push(directory);
                own[preferred[0]].sort_unstable();
            }
        }
        if let [only] = &mut own[..] {
            only.sort_unstable();
        }
        for (at, (own, compared)) in own.into_iter().zip(compared).enumerate() {
            // The first directory decides the answers, so other systems come last.
            let directories = [own, compared].concat();
            let entry = &self.entries[at];
            if directories != entry.part.directories {
                self.entries[at].data = self.select_about(&directories, entry.subject());
            }
        }
    }

    /// Compares each experiment of a user's program with the closest one of each other system. Of two
    /// programs, only one has the comparison. An experiment that the user has named stands apart.
    pub(super) fn compare_programs(&mut self, systems: &Systems<'_>) {
        let mut unnamed = self.preferred_experiments();
        unnamed.retain(|at| self.entries[*at].part.name.is_none());
        for at in 0..self.entries.len() {
            let entry = &self.entries[at];
            if !entry.subject().is_program() {
                continue;
            }
            let is_rival = |at: &usize| {
                let other = &self.entries[*at];
                systems.rank(other.subject()) > systems.rank(entry.subject())
                    && !entry.has_runs_of(other.subject())
                    && !other.has_runs_of(entry.subject())
            };
            let rivals = unnamed.iter().copied().filter(is_rival);
            let mut directories = self.directories_of(entry);
            for same_subject in grouped_by(rivals, |at| self.entries[*at].subject().name()) {
                if let Some(closest) = self.closest(systems, &entry.part.directories, &same_subject)
                {
                    directories.extend(self.directories_of(&self.entries[closest]));
                }
            }
            if directories.len() > entry.data.sources.len() {
                self.entries[at].comparison =
                    Some(self.select_about(&directories, entry.subject()));
            }
        }
    }

    /// Returns the indexes of the entries that are experiments: the main one, and then the others by name.
    fn preferred_experiments(&self) -> Vec<usize> {
        let main = self.main_experiment().map(|entry| &entry.name.id);
        let mut experiments: Vec<usize> = (0..self.entries.len()).collect();
        experiments.retain(|at| self.entries[*at].part.is_experiment());
        experiments.sort_by_key(|at| {
            let id = &self.entries[*at].name.id;
            (main != Some(id), id)
        });
        experiments
    }

    /// Returns the first of the `entries` that shares the most configurations with the directories, if
    /// any shares one.
    fn closest(
        &self,
        systems: &Systems<'_>,
        directories: &[usize],
        entries: &[usize],
    ) -> Option<usize> {
        let shared = |at: &usize| {
            (
                *at,
                systems.shared(directories, &self.entries[*at].part.directories),
            )
        };
        let sharing = entries.iter().map(shared).filter(|(_, count)| *count > 0);
        let (closest, _) = sharing.min_by_key(|(_, count)| Reverse(*count))?;
        Some(closest)
    }

    /// Returns the sources of the whole that are in an entry's data.
    fn directories_of(&self, entry: &Entry) -> Vec<usize> {
        let sources = entry.data.sources.iter();
        let index = |position| {
            self.whole
                .sources
                .iter()
                .position(|source| source.position == position)
        };
        sources
            .filter_map(|source| index(source.position))
            .collect()
    }
}
