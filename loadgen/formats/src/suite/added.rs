//! Applies the settings in [`Added`] that concern the load: `--reads`, `--operations` and
//! `--http-client`.

use super::SuiteError;
use crate::settings::{Added, Setting};
use crate::workload::{Tls, Transport, Workload};

impl Added {
    /// Checks that the settings suit the workload, and gives it its share of reads.
    pub(super) fn apply_to(&self, workload: &mut Workload, tls: Tls) -> Result<(), SuiteError> {
        let name = workload.name.clone();
        // The default is 0 too, but the user may not ask for it.
        let has_count = self.text(Setting::Operations).is_some();
        let why = if has_count && self.is_default(Setting::Operations) {
            "--operations: at least one is needed".to_owned()
        } else if self.operations().is_some() && !workload.faults.is_empty() {
            format!("workload {name} has scheduled faults: use --duration, not --operations")
        } else if let Some(share) = self.reads()
            && let Err(why) = workload.set_reads(share)
        {
            format!("--reads does not apply to workload {name}: {why}")
        } else {
            return self.check_http_client(workload, tls);
        };
        Err(SuiteError::Override(why))
    }

    /// Refuses what the run's HTTP client cannot do.
    #[doc(hidden)]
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
