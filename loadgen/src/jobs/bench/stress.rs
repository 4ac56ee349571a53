//! The stress run of a suite.

use std::path::PathBuf;

use telegraft_formats::results::BuildInfo;
use telegraft_formats::results::stress::Judgement;
use telegraft_formats::suite::{HostList, Suite, SuiteError};
use telegraft_formats::systems::System;
use tokio::runtime::Builder;

use super::SuiteTotals;
use crate::hosts::blocking;
use crate::jobs::stress::StressError;
use crate::jobs::{JobError, Workplace, stress};

/// The clients and the rooms, which are the defaults of `telegraft stress`.
const CLIENTS: usize = 30;
const ROOMS: usize = 8;

/// Plans the suite's stress run, if it has one.
pub(super) fn plan(
    suite: &Suite,
    hosts: Option<&HostList>,
    quiet: bool,
) -> Result<Option<stress::StressRun>, SuiteError> {
    let Some(wanted) = &suite.stress else {
        return Ok(None);
    };
    let job = stress::Job {
        system: System::Telegraft,
        replicas: wanted.replicas,
        duration: wanted.duration,
        seed: Some(suite.seed),
        faults: wanted.faults.clone(),
        clients: CLIENTS,
        rooms: ROOMS,
        mailbox: suite.mailbox,
        added: suite.sweep.for_stress(),
        retain_messages: None,
        namespaces: false,
        out: None,
        // The suite has prepared the machines, and has recorded the build.
        binary: PathBuf::new(),
        build: BuildInfo::of_version(""),
        hosts: hosts.cloned(),
        quiet,
    };
    let work = stress::StressRun::of(job);
    let wrong = |error| SuiteError::Override(format!("[stress] of the suite: {error}"));
    work.map(Some).map_err(wrong)
}

/// Makes the run, and adds it to the outcome.
pub(super) async fn carry_out(
    work: stress::StressRun,
    place: &Workplace,
    outcome: &mut SuiteTotals,
) -> Result<(), JobError> {
    let id = work.run_id.clone();
    let own = Workplace {
        data_dir: place.data_dir.join(&id),
        ..place.clone()
    };
    // The proxies of the links must go on while the faults block a thread.
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let done = blocking(move || {
        let mut runtime = Builder::new_multi_thread();
        let runtime = runtime.worker_threads(threads.max(2)).enable_all().build();
        runtime.map(|runtime| runtime.block_on(work.carry_out(&own)))
    });
    let done = done
        .await
        .map_err(|error| JobError::in_run(&id)(error.to_string()))?;
    place.hand_over()?;
    outcome.interrupted |= place.stop.is_stopped();
    match done {
        Ok(done) => {
            outcome.runs += 1;
            match done.verdict.judgement {
                Judgement::Consistent | Judgement::Interrupted => return Ok(()),
                Judgement::Violated => outcome.violated += 1,
                Judgement::Failed | Judgement::Inconclusive => outcome.failed += 1,
            }
            outcome.notes.push(format!("{id}:\n{}", done.summary));
        }
        Err(StressError::Interrupted | StressError::Unchecked(_)) => {}
        Err(error) => {
            outcome.failed += 1;
            outcome.notes.push(format!("{id}: {error}"));
        }
    }
    Ok(())
}
