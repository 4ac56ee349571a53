//! Warnings about a tool's output that could be read.

use crate::number::{all_digits, sig3};
use crate::stats::NOISE;

/// Something that the reader of a comparison should know about a run or a file.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub(super) enum Warning {
    #[error(
        "{} % of the operations ({op}) failed; they are excluded from throughput, and rank slowest in \
         percentiles",
        sig3(ratio * 100.0)
    )]
    Failures { op: String, ratio: f64 },
    #[error(
        "hey's percentiles and statuses cover only the first million of {} responses; the others \
         are assumed to be alike",
        all_digits(.0.round())
    )]
    FirstMillion(f64),
    #[error("its {0} runs are treated as trials, which assumes that they had the same options")]
    SeveralRuns(usize),
    #[error("load phases are compared only if each run has its own, so they are left out")]
    LoadsLeftOut,
    #[error("it also seems to hold {0}, which is left out")]
    Unsupported(&'static str),
    #[error("it has no counts of operations, so all are assumed to have succeeded")]
    NoCounts,
    #[error(
        "it lists {} operations, but its throughput covers only {}; some may be parts of others",
        all_digits(*listed), all_digits(stated.round())
    )]
    Surplus { stated: f64, listed: f64 },
    #[error(transparent)]
    Gap(#[from] Gap),
}

/// A result that is missing. A check for regressions cannot pass without it.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub(super) enum Gap {
    #[error("it has no throughput")]
    Throughput,
    #[error("it has no p99 of `{op}`{hint}")]
    P99 { op: String, hint: &'static str },
    #[error("it has no `{0}` operations, which other trials have")]
    Operation(String),
    #[error("it lists only {} of its {} operations", all_digits(*listed), all_digits(stated.round()))]
    Unlisted { stated: f64, listed: f64 },
    #[error("line {0} has a metric outside any readable run")]
    StrayResult(u64),
    #[error("the run that begins in line {0} has no result: it crashed, or the file is truncated")]
    Unfinished(u64),
}

impl Warning {
    /// Compares the number of operations that a run states with the number that it lists.
    pub(super) fn for_counts(stated: f64, listed: f64) -> Option<Warning> {
        if counts_agree(stated, listed) {
            None
        } else if listed < stated {
            Some(Gap::Unlisted { stated, listed }.into())
        } else {
            Some(Warning::Surplus { stated, listed })
        }
    }
}

/// Whether two counts of the same operations agree. A deviation within the default noise threshold
/// cannot cause a difference between the sides.
pub(super) fn counts_agree(stated: f64, listed: f64) -> bool {
    (stated - listed).abs() <= NOISE * stated.max(listed)
}
