//! Collects the violations that the judges find.

use std::collections::{BTreeMap, HashSet};

use crate::rule::Rule;
use crate::store::{NONE, Store};

/// The number of violations of each rule that are kept, to choose the first ones from. All are
/// counted.
const KEPT: u64 = 1000;

/// A violation that is not explained yet.
#[derive(Debug)]
pub(crate) struct Raw {
    pub(crate) rule: Rule,
    pub(crate) why: String,
    /// The lines of the operations that contradict each other.
    pub(crate) lines: Vec<u32>,
}

#[derive(Debug, Default)]
pub(crate) struct Found {
    pub(crate) counts: BTreeMap<Rule, u64>,
    kept: Vec<Raw>,
    added_once: HashSet<(Rule, u32)>,
    /// Reads that are known to be wrong. What follows from such a read is not reported as well.
    pub(crate) wrong_reads: HashSet<u32>,
}

impl Found {
    /// Adds a violation. `lines` are those of the operations involved; [`NONE`] among them is
    /// ignored.
    pub(crate) fn add(&mut self, rule: Rule, lines: &[u32], why: impl FnOnce() -> String) {
        let count = self.counts.entry(rule).or_default();
        *count += 1;
        if *count <= KEPT {
            self.kept.push(Raw {
                rule,
                why: why(),
                lines: lines.iter().copied().filter(|&line| line != NONE).collect(),
            });
        }
    }

    /// Adds a violation unless this rule has one for this message already.
    pub(crate) fn add_once(
        &mut self,
        rule: Rule,
        message: u32,
        lines: &[u32],
        why: impl FnOnce() -> String,
    ) {
        if self.added_once.insert((rule, message)) {
            self.add(rule, lines, why);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    /// Returns the `many` violations that show first, each with all lines of its operations in
    /// order. The first of each rule goes before later ones of other rules: it may explain them.
    pub(crate) fn first(self, many: usize, store: &Store) -> Vec<Raw> {
        let mut kept = self.kept;
        for raw in &mut kept {
            let mut lines: Vec<u32> = raw
                .lines
                .iter()
                .flat_map(|&line| store.lines_of(line))
                .collect();
            lines.sort_by_key(|&line| store.clock.rank(line));
            lines.dedup();
            raw.lines = lines;
        }
        // The sort is stable: of violations that show with the same line, the rule that was judged
        // first explains the most.
        kept.sort_by_key(|raw| raw.lines.last().map(|&line| store.clock.rank(line)));
        let mut others = many.saturating_sub(self.counts.len());
        let mut rules = HashSet::new();
        kept.retain(|raw| {
            let is_first = rules.insert(raw.rule);
            let is_kept = is_first || others > 0;
            others = others.saturating_sub(usize::from(!is_first));
            is_kept
        });
        kept.truncate(many);
        kept
    }
}
