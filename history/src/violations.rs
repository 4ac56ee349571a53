//! Collects the violations that the judges find.

use std::collections::{BTreeMap, HashSet};

use crate::rule::Rule;
use crate::store::Store;
use crate::typed_index::{LineNumber, MessageIndex, RoomReadIndex};

/// The most violations of one rule that are kept as candidates for an explanation. Further ones are only counted.
const KEPT: u64 = 1000;

/// A violation that is not explained yet.
#[derive(Debug)]
pub(crate) struct Finding {
    pub(crate) rule: Rule,
    pub(crate) why: String,
    /// The lines of the operations that contradict each other.
    pub(crate) lines: Vec<LineNumber>,
}

#[derive(Debug, Default)]
pub(crate) struct Violations {
    pub(crate) counts: BTreeMap<Rule, u64>,
    kept: Vec<Finding>,
    added_once: HashSet<(Rule, MessageIndex)>,
    /// Reads that are already reported as wrong. Further violations that follow from such a read are not reported.
    pub(crate) wrong_reads: HashSet<RoomReadIndex>,
}

impl Violations {
    /// Adds a violation. `lines` are those of the operations involved; a `None` among them is ignored.
    pub(crate) fn add(
        &mut self,
        rule: Rule,
        lines: &[impl Copy + Into<Option<LineNumber>>],
        why: impl FnOnce() -> String,
    ) {
        let count = self.counts.entry(rule).or_default();
        *count += 1;
        if *count <= KEPT {
            self.kept.push(Finding {
                rule,
                why: why(),
                lines: lines.iter().filter_map(|&line| line.into()).collect(),
            });
        }
    }

    /// Adds a violation unless this rule has one for this message already.
    pub(crate) fn add_once(
        &mut self,
        rule: Rule,
        message: MessageIndex,
        lines: &[impl Copy + Into<Option<LineNumber>>],
        why: impl FnOnce() -> String,
    ) {
        if self.added_once.insert((rule, message)) {
            self.add(rule, lines, why);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    /// Returns the `many` earliest violations, each with all lines of its operations in order. The first violation of
    /// each rule takes priority over repeated violations of other rules, because it may explain them.
    pub(crate) fn first(self, many: usize, store: &Store) -> Vec<Finding> {
        let mut kept = self.kept;
        for raw in &mut kept {
            let mut lines: Vec<LineNumber> = raw
                .lines
                .iter()
                .flat_map(|&line| store.lines_of(line))
                .collect();
            lines.sort_by_key(|&line| store.clock.rank(line));
            lines.dedup();
            raw.lines = lines;
        }
        // The sort is stable: among violations that end at the same line, the one whose rule was checked first stays
        // first, because it explains the most.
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
