//! The load generator's verdict on a run's steady state.

use telegraft_formats::results::{Steadiness, SteadyResult, Word as _};

use super::Run;
use crate::input::shards::split_shard_texts;

impl Run {
    /// Whether the run, or one of its shards, failed the test for a steady state.
    pub(crate) fn is_unsteady(&self) -> bool {
        matches!(
            self.steadiness(),
            Steadiness::Changed | Steadiness::OtherFailure
        )
    }

    pub(crate) fn steadiness(&self) -> Steadiness {
        let line = self.config();
        if let Some(steadiness) = Steadiness::from_measures(&line.measures) {
            return steadiness;
        }
        let texts = split_shard_texts(line.steady.as_str());
        let verdicts = texts.into_iter().map(parse_old_text);
        verdicts.max().unwrap_or(Steadiness::NotJudged)
    }
}

/// Only for old files: version 0.1.1 and earlier ones lack the column `steadiness`, so the words in
/// their column `steady` must decide.
fn parse_old_text(text: &str) -> Steadiness {
    if text == SteadyResult::Steady.name() {
        Steadiness::Steady
    } else if text == SteadyResult::NotChecked.name() || text.starts_with("not judged") {
        Steadiness::NotJudged
    } else if text.starts_with("throughput ") || text.starts_with("the median response time ") {
        Steadiness::Changed
    } else {
        Steadiness::OtherFailure
    }
}

#[cfg(test)]
mod tests {
    use telegraft_formats::results::RunLine;

    use super::*;

    #[test]
    fn the_text_decides_only_without_the_column() {
        let mut run = Run::new(vec![RunLine::default()]);
        run.rows[0].steady = "throughput rose from 1 to 2 ops/s".into();
        assert_eq!(run.steadiness(), Steadiness::Changed);
        for steadiness in [
            Steadiness::Steady,
            Steadiness::NotJudged,
            Steadiness::Changed,
            Steadiness::OtherFailure,
        ] {
            steadiness.record_in(&mut run.rows[0].measures);
            assert_eq!(run.steadiness(), steadiness);
        }
    }
}
