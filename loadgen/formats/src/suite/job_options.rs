//! The keys of a suite that concern the whole job.

use std::time::Duration;

use toml::de::DeTable;

use super::document::{Invalid, Item, Table};
use crate::results::Percentile;
use crate::workload::bounds::{MAX_DURATION, MIN_DURATION};

/// The options of a whole job. They are not settings of a run, so they cannot be swept and do not
/// appear in configuration names.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct JobOptions {
    /// Whether each run writes its operations to `samples/`.
    pub samples: bool,
    /// The percentiles that the report shows instead of the default ones.
    pub percentiles: Vec<Percentile>,
    /// The target half-width of the confidence intervals, as a fraction. `bench` adds trials until
    /// they are this narrow.
    pub precision: Option<f64>,
    /// Whether reports call the results a draft.
    pub draft: bool,
    /// How long a cluster of a user's program is loaded before it serves several runs. Without it,
    /// each run has its own cluster.
    pub preheat: Option<Duration>,
    /// How long a user's program needed to reach its steady state in a pilot run, if the user's
    /// warm-up is shorter.
    pub needed_warmup: Option<Duration>,
    /// Which built-in suite this is, or `none`. It is set only if the suite's name would mislead a
    /// report, as that of a user's own `exam.toml` would.
    pub built_in: Option<String>,
}

impl JobOptions {
    pub(super) fn read(table: &Table<'_>) -> Result<JobOptions, Invalid> {
        let read_duration =
            |key| table.read(key, |item| item.duration(MIN_DURATION..=MAX_DURATION));
        Ok(JobOptions {
            percentiles: percentiles(table)?,
            samples: table.read("samples", |item| item.flag())? == Some(true),
            precision: table.read("precision", |item| item.share())?,
            draft: table.read("draft", |item| item.flag())? == Some(true),
            preheat: read_duration("preheat")?,
            needed_warmup: read_duration("needed_warmup")?,
            built_in: table.read("built_in", |item| {
                Ok(item.text("a built-in suite, or \"none\"")?.to_owned())
            })?,
        })
    }

    /// Returns the options in the `suite.toml` of a result directory, unless they cannot be read.
    pub fn stored_in(suite: &str) -> Option<JobOptions> {
        JobOptions::read(&Table::root(&DeTable::parse(suite).ok()?)).ok()
    }

    /// Replaces the options of a file by those of the command line.
    pub fn apply(&mut self, overrides: &JobOptions) {
        self.samples |= overrides.samples;
        self.draft |= overrides.draft;
        if !overrides.percentiles.is_empty() {
            self.percentiles.clone_from(&overrides.percentiles);
        }
        self.precision = overrides.precision.or(self.precision);
    }
}

fn percentiles(table: &Table<'_>) -> Result<Vec<Percentile>, Invalid> {
    let items = table.read("percentiles", |item| {
        item.list(usize::MAX, "[50, 95, 99.9]")
    })?;
    let read_percentile = |item: &Item<'_>| {
        let text = item.number(1.0..=100.0, "")?.to_string();
        text.parse::<Percentile>()
            .map_err(|why| item.invalid_value(why))
    };
    items.iter().flatten().map(read_percentile).collect()
}

/// Returns the percentiles that the `suite.toml` of a result directory asks for.
pub fn percentiles_of(suite: &str) -> Option<Vec<Percentile>> {
    let found = percentiles(&Table::root(&DeTable::parse(suite).ok()?));
    match found {
        Ok(list) if !list.is_empty() => Some(list),
        _ => None,
    }
}
