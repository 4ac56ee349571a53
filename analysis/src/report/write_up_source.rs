//! The reports in which a write-up looks its markers up.

use rayon::prelude::*;
use telegraft_formats::results::Percentile;

use super::document::Document;
use super::keys::Configurations;
use super::outline::{Entry, Outline};
use super::single_experiment::OwnReport;
use super::{Arguments, combined};
use crate::AnalysisError;
use crate::report::context::Context;

/// A report, and those of its experiments.
pub(crate) struct Quotable {
    pub(crate) document: Document,
    /// The NAME of its experiment, if it has only one.
    pub(crate) name: Option<String>,
    /// Whether a key that fits several rows means the main configuration.
    pub(crate) is_built_in_suite: bool,
    pub(crate) configurations: Configurations,
    /// Each as if no other had been given. There are none, or several.
    pub(crate) experiments: Vec<Quotable>,
}

impl Quotable {
    pub(crate) fn new(document: Document) -> Quotable {
        Quotable {
            document,
            name: None,
            is_built_in_suite: false,
            configurations: Configurations::default(),
            experiments: Vec::new(),
        }
    }

    /// # Errors
    /// If the results cannot be read.
    pub(crate) fn read(
        arguments: &Arguments,
        percentiles: &[Percentile],
    ) -> Result<Quotable, AnalysisError> {
        let Outline { whole, entries, .. } = Outline::read(arguments, percentiles)?;
        whole.check_readable()?;
        let report_on = |entry: &Entry| OwnReport::new(entry, &entry.context());
        let reports: Vec<OwnReport> = entries.par_iter().map(report_on).collect();
        let combined = (reports.len() > 1).then(|| {
            let context = Context::new(&whole);
            let summary = combined::summary(&context, &reports);
            Quotable {
                configurations: Configurations::new(&context),
                ..Quotable::new(combined::document(&whole, &summary, &entries, &reports))
            }
        });
        let experiments = reports.into_iter().map(|own| Quotable {
            name: Some(own.id),
            is_built_in_suite: own.is_built_in_suite,
            configurations: own.configurations,
            ..Quotable::new(own.document)
        });
        let mut experiments: Vec<Quotable> = experiments.collect();
        Ok(match combined {
            Some(combined) => Quotable {
                experiments,
                ..combined
            },
            None => experiments.remove(0),
        })
    }
}
