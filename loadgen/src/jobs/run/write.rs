//! The last step: writes the histograms and the rows of a run.

use std::time::Duration;

use telegraft_formats::results::ResultsError;
use telegraft_generator::engine::collect;

use super::derive::Derived;
use super::{Audited, Run};

pub(super) fn write(run: &Run, audited: &Audited, derived: &Derived) -> Result<(), ResultsError> {
    let results = &run.results;
    let Audited {
        measured, facts, ..
    } = audited;
    let total = &measured.collected.total;
    let length = measured.window.length();
    let mut log = results.create_total_hlog(&run.planned.id, measured.began)?;
    for &kind in run.scenario.kinds() {
        collect::write(&mut log, kind, Duration::ZERO, length, &total[kind.index()])?;
    }
    for (op, counts) in &derived.extra_operations {
        log.write(op, Duration::ZERO, length, &counts.response)?;
    }
    log.finish()?;
    results.append_if_any(&facts.elections)?;
    results.append_if_any(&derived.generators)?;
    results.append_intervals(&measured.collected.rows)?;
    results.append_cluster(&facts.scraped.cluster)?;
    results.append_stages(&facts.scraped.stages)?;
    results.append_if_any(&facts.scraped.refusals)?;
    if let Some(injected) = &facts.injected {
        results.append_if_any(&injected.positions)?;
    }
    results.append_if_any(&derived.faults)?;
    results.append_events(&derived.events)?;
    // `runs.csv` comes last: if a run has its lines there, it has all other results too.
    results.append_run(&derived.lines)
}
