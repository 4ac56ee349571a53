//! The column `steadiness` of `runs.csv`. The column `steady` has the same verdict as a sentence.

use super::{Measurement, Measures};

/// The load generator's verdict on a run's steady state, with its code in the file. Among shards,
/// the highest code wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Steadiness {
    /// The run passed the test.
    Steady = 0,
    /// The run was not tested.
    NotJudged = 1,
    /// Throughput or response time changed during the run.
    Changed = 2,
    /// The run or its warm-up was too short, or another version gave another reason.
    OtherFailure = 3,
}

impl Steadiness {
    /// Reads the column. Returns `None` for results of version 0.1.1 or an earlier one.
    pub fn from_measures(measures: &Measures) -> Option<Steadiness> {
        let code = measures.value(Measurement::Steadiness)?;
        let known = [
            Steadiness::Steady,
            Steadiness::NotJudged,
            Steadiness::Changed,
        ];
        let found = known.into_iter().find(|verdict| verdict.code() == code);
        Some(found.unwrap_or(Steadiness::OtherFailure))
    }

    /// Sets the column.
    pub fn record_in(self, measures: &mut Measures) {
        measures.record(Measurement::Steadiness, Some(self.code()));
    }

    fn code(self) -> f64 {
        f64::from(self as u8)
    }
}
