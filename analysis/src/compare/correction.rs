//! Corrects tests for the number of rows.
//!
//! The rows of a configuration mostly repeat one test: in a closed loop, the rates of sends and reads and
//! the median all follow from the total rate. One correction for all rows would hide real changes. So the
//! few main rows get half of the significance level, and all others share the other half. Holm's method
//! applies within each family, and Bonferroni's between them.

use super::pairs::Subject;
use super::rows::MetricRow;
use crate::stats::holm;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Family {
    Main,
    Others,
    /// The main rows of `null`. They answer another question, whether the machine changed, and so have a
    /// significance level of their own.
    Control,
}

impl Family {
    fn of(row: &MetricRow) -> Family {
        match (row.is_main, row.subject) {
            (false, _) => Family::Others,
            (true, Subject::Null) => Family::Control,
            (true, Subject::Product | Subject::Mixed) => Family::Main,
        }
    }
}

/// Returns the corrected p-value of each row. A row is not tested if `p` has no value for it.
pub(super) fn corrected(
    rows: &[MetricRow],
    p: impl Fn(&MetricRow) -> Option<f64>,
) -> Vec<Option<f64>> {
    let tested = |family| -> (Vec<usize>, Vec<f64>) {
        let members = rows.iter().enumerate();
        let members = members.filter(|(_, row)| Family::of(row) == family);
        members.filter_map(|(at, row)| Some((at, p(row)?))).unzip()
    };
    let [main, others, control] = [Family::Main, Family::Others, Family::Control].map(tested);
    let families = if main.0.is_empty() || others.0.is_empty() {
        1.0
    } else {
        2.0
    };
    let mut corrected = vec![None; rows.len()];
    for ((places, values), factor) in [(main, families), (others, families), (control, 1.0)] {
        for (at, p) in places.into_iter().zip(holm(&values)) {
            corrected[at] = Some((p * factor).min(1.0));
        }
    }
    corrected
}
