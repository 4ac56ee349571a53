//! Applies the settings in [`Added`] that concern the load: `--reads`, `--operations` and
//! `--http-client`.

use super::SuiteError;
use crate::settings::{Added, Setting};
use crate::workload::{Tls, Transport, Workload};

impl Added {
    /// Checks that the settings suit the workload, and applies `--reads` to the workload.
    pub(super) fn apply_to(&self, workload: &mut Workload, tls: Tls) -> Result<(), SuiteError> {
        let name = workload.name.clone();
        // 0 is the default and means no limit, but an explicit `--operations 0` is an error.
        let has_count = self.text(Setting::Operations).is_some();
        if has_count && self.is_default(Setting::Operations) {
            let why = "--operations: at least one is needed".to_owned();
            return Err(SuiteError::Override(why));
        }
        if self.operations().is_some() && !workload.faults.is_empty() {
            let why =
                format!("workload {name} has scheduled faults: use --duration, not --operations");
            return Err(SuiteError::Override(why));
        }
        if let Some(read_fraction) = self.reads() {
            workload.set_reads(read_fraction).map_err(|why| {
                SuiteError::Override(format!("--reads does not apply to workload {name}: {why}"))
            })?;
        }
        self.check_http_client(workload, tls)
    }

    /// Refuses what the run's HTTP client cannot do.
    pub fn check_http_client(&self, workload: &Workload, tls: Tls) -> Result<(), SuiteError> {
        let unsupported = match (tls, workload.transport) {
            (Tls::On, _) if self.uses_reqwest() => "TLS",
            (_, Transport::WebSocket) if self.uses_reqwest() => "WebSockets",
            _ => return Ok(()),
        };
        Err(SuiteError::Override(format!(
            "--http-client reqwest cannot use {unsupported}: measure without {unsupported}, or with hyper"
        )))
    }
}
