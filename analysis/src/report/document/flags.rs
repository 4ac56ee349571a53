//! The reasons for the marks of cells, and their symbols.

use std::borrow::Cow;

use super::doubts::BASELINE;
use super::{Cell, ColumnKind, Table};
use crate::groups::distortion::Distortion;
use crate::groups::search::SearchCaveat;
use crate::lists::distinct;

/// A caveat on a value. ⚠ Its text is a value in the column `flags`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, strum::Display)]
pub(crate) enum Flag {
    #[strum(to_string = "beyond the timeout")]
    BeyondTimeout,
    #[strum(to_string = "lower bound")]
    LowerBound,
    #[strum(to_string = "too few samples")]
    FewSamples,
    #[strum(to_string = "invalid runs left out")]
    InvalidRuns,
    #[strum(to_string = "the baseline leaves out invalid runs")]
    InvalidReferenceRuns,
    #[strum(to_string = "invalid runs with errors included")]
    RunsWithErrors,
    #[strum(to_string = "{0}")]
    Distorted(Distortion),
    #[strum(to_string = "{0} (baseline)")]
    DistortedReference(Distortion),
    #[strum(to_string = "writes resumed only after the run's end lifted a fault")]
    LiftedFault,
    #[strum(to_string = "an audit failed")]
    FailedAudit,
    #[strum(to_string = "not audited")]
    NotAudited,
    #[strum(to_string = "the search found no rate")]
    NoRate,
    #[strum(to_string = "the mean omits failed operations")]
    FailedOperations,
    #[strum(to_string = "histograms missing")]
    MissingHistograms,
    #[strum(to_string = "unstable search")]
    Unstable,
    #[strum(to_string = "no ratio to a baseline")]
    NoRatio,
    #[strum(to_string = "the baseline differs in other conditions too")]
    NotComparable,
    #[strum(to_string = "interrupted run")]
    Interrupted,
    #[strum(to_string = "invalid run")]
    InvalidRun,
    #[strum(to_string = "the lower bound is unreliable, because many operations were faster")]
    UnreliableBound,
    #[strum(to_string = "violated or inconclusive")]
    NotConsistent,
    #[strum(to_string = "had no effect in some runs")]
    NoEffect,
    #[strum(to_string = "debug build")]
    DebugBuild,
    #[strum(to_string = "one side is marked in the table of results")]
    MarkedSide,
    /// The cell's own text or its doubts give the reason, so the flag has no symbol.
    Explained,
}

impl From<SearchCaveat> for Flag {
    fn from(caveat: SearchCaveat) -> Flag {
        match caveat {
            SearchCaveat::NoRate => Flag::NoRate,
            SearchCaveat::LowerBound(_) => Flag::LowerBound,
            SearchCaveat::Unstable => Flag::Unstable,
            SearchCaveat::Distorted(distortion) => Flag::Distorted(distortion),
        }
    }
}

impl Flag {
    /// Returns the distortion of the value, or of its ratio's reference.
    pub(crate) fn distortion(self) -> Option<Distortion> {
        match self {
            Flag::Distorted(distortion) | Flag::DistortedReference(distortion) => Some(distortion),
            _ => None,
        }
    }

    /// Whether the flag makes its value a bound, which has a sign of its own.
    pub(crate) fn is_bound(self) -> bool {
        matches!(self, Flag::BeyondTimeout | Flag::LowerBound)
    }

    /// Returns the flag's symbol in LaTeX tables. ⚠ It depends on no other flag of the table, because
    /// authors explain the symbols in their own words, and then measure again.
    pub(crate) fn symbol(self) -> Option<char> {
        Some(match self {
            Flag::Distorted(distortion) | Flag::DistortedReference(distortion) => {
                distortion_symbol(distortion)
            }
            Flag::BeyondTimeout => 't',
            Flag::LowerBound => 'l',
            Flag::FewSamples => '#',
            Flag::InvalidRuns => 'x',
            Flag::InvalidReferenceRuns => 'y',
            Flag::RunsWithErrors => 'e',
            Flag::LiftedFault => 'k',
            Flag::FailedAudit => 'z',
            Flag::NotAudited => 'a',
            Flag::NoRate => 'n',
            Flag::FailedOperations => 'm',
            Flag::MissingHistograms => 'h',
            Flag::Unstable => 'u',
            Flag::NoRatio => 'q',
            Flag::NotComparable => 'd',
            Flag::Interrupted => 'i',
            Flag::InvalidRun => 'f',
            Flag::UnreliableBound => 'b',
            Flag::NotConsistent => 'c',
            Flag::NoEffect => 'w',
            Flag::DebugBuild => 'g',
            Flag::MarkedSide => 'p',
            Flag::Explained => return None,
        })
    }
}

/// The distortions of users' tables reuse the letters of flags that only Telegraft's results have.
fn distortion_symbol(distortion: Distortion) -> char {
    match distortion {
        Distortion::Disturbance(_) => '†',
        Distortion::ScheduleLag => '‡',
        Distortion::Overload => '§',
        Distortion::LostQuorum => '¶',
        Distortion::OverloadedTrials => 'o',
        Distortion::NotAudited => 'a',
        Distortion::FewProbeSamples => '#',
        Distortion::Errors(_) => 'e',
        Distortion::LeftOutRuns => 'x',
        Distortion::AllRunsFailed => 'n',
        Distortion::FailedRuns => 'f',
        Distortion::CutOff => 'c',
        Distortion::WideSpread => 'w',
        Distortion::HiddenTail => 'h',
        Distortion::IncludesGaps => 'g',
        Distortion::FewRequests => 'r',
        Distortion::RoundedTimes => 'k',
        Distortion::UnclearTimeUnit => 'u',
        Distortion::StartsOrEnds => 'v',
    }
}

impl Cell {
    /// Whether the cell is of a kind that has flags or doubts.
    fn has_any_mark(&self) -> bool {
        matches!(
            self,
            Cell::Sparse(_) | Cell::PartlyMarked { .. } | Cell::Marked(..) | Cell::Doubted(..)
        )
    }

    /// Returns the reasons for the cell's mark that have a symbol.
    pub(crate) fn flags(&self) -> Vec<Flag> {
        let flags = match self {
            Cell::Sparse(_) => vec![Flag::FewSamples],
            Cell::PartlyMarked { flag, .. } => vec![*flag],
            Cell::Marked(cell, flags) => [cell.flags(), flags.clone()].concat(),
            Cell::Doubted(cell, doubts) => {
                let doubts = doubts.iter().map(|doubt| match &*doubt.subject {
                    BASELINE => Flag::DistortedReference(doubt.distortion),
                    _ => Flag::Distorted(doubt.distortion),
                });
                doubts.chain(cell.flags()).collect()
            }
            _ => return Vec::new(),
        };
        distinct(flags.into_iter().filter(|flag| flag.symbol().is_some()))
    }

    /// Returns the symbols of the cell's flags: the signs, and then the letters.
    pub(crate) fn symbols(&self) -> Vec<char> {
        if !self.has_any_mark() {
            return Vec::new();
        }
        let mut symbols = distinct(self.flags().into_iter().filter_map(Flag::symbol));
        symbols.sort_by_key(|symbol| symbol_rank(*symbol));
        symbols
    }

    /// Returns the cell with exactly these flags.
    fn with_flags(&self, flags: Vec<Flag>) -> Cell {
        let value = match self.unmarked() {
            Cell::Sparse(number) => Cell::Number(number),
            value => value,
        };
        value.with_marks(flags)
    }
}

/// Orders the symbols as printers do.
pub(super) fn symbol_rank(symbol: char) -> (usize, char) {
    ("†‡§¶#".find(symbol).unwrap_or(usize::MAX), symbol)
}

impl Table {
    /// Returns the number of leading columns with a row's labels, which may be numbers.
    pub(super) fn label_columns(&self) -> usize {
        let columns = self.columns.iter();
        let labels = columns.take_while(|one| one.is_setting || one.kind == ColumnKind::Text);
        labels.count()
    }

    /// Moves each flag that all values of a row have to the row's last label.
    pub(crate) fn with_row_marks(&self) -> Cow<'_, Table> {
        let labels = self.label_columns();
        let mut table = Cow::Borrowed(self);
        for (nth, row) in self.rows.iter().enumerate() {
            let is_known = |at: &usize| row[*at] != Cell::Unknown;
            let is_value = |at: &usize| self.columns[*at].kind == ColumnKind::Number;
            let values = (labels..row.len()).filter(is_value).filter(is_known);
            if !values.clone().all(|at| row[at].has_any_mark()) {
                continue;
            }
            let values: Vec<usize> = values.collect();
            let (Some(label), [first, _, ..]) = ((0..labels).rfind(is_known), &values[..]) else {
                continue;
            };
            let mut shared = row[*first].flags();
            shared.retain(|flag| values.iter().all(|at| row[*at].flags().contains(flag)));
            if shared.is_empty() {
                continue;
            }
            let row = &mut table.to_mut().rows[nth];
            for at in values {
                let mut own = row[at].flags();
                own.retain(|flag| !shared.contains(flag));
                row[at] = row[at].with_flags(own);
            }
            row[label] = row[label].with_flags([row[label].flags(), shared].concat());
        }
        table
    }
}
