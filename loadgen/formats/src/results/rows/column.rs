//! The columns of `runs.csv` that follow those of [`RunRow`](super::RunRow).

use super::Measurement;
use crate::settings::Setting;

/// What a column holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Column {
    Setting(Setting),
    Measured(Measurement),
}

/// The columns in the order of the file. ⚠ A new one goes to the end, because other programs may
/// read the columns by position.
pub(super) const EXTRA_COLUMNS: &[Column] = &[
    Column::Setting(Setting::Build),
    Column::Setting(Setting::Ids),
    Column::Setting(Setting::Batch),
    Column::Setting(Setting::MailboxSize),
    Column::Setting(Setting::ElectionTimeout),
    Column::Setting(Setting::Heartbeat),
    Column::Setting(Setting::Elections),
    Column::Setting(Setting::RoundTrips),
    Column::Setting(Setting::Placement),
    Column::Setting(Setting::LeaderSite),
    Column::Setting(Setting::ClientSite),
    Column::Setting(Setting::SlowSyncTime),
    Column::Setting(Setting::SlowReplica),
    Column::Measured(Measurement::ConnectionsUsed),
    Column::Measured(Measurement::ConnectionsLacking),
    Column::Measured(Measurement::MachineOthers),
    Column::Measured(Measurement::PausedMs),
    Column::Measured(Measurement::ListenOverflows),
    Column::Measured(Measurement::ConnectionsAllowed),
    Column::Measured(Measurement::Overloaded),
    Column::Setting(Setting::Cpus),
    Column::Measured(Measurement::CpusExceeded),
    Column::Setting(Setting::Reads),
    Column::Setting(Setting::Operations),
    Column::Setting(Setting::HttpClient),
    Column::Measured(Measurement::Leader),
    Column::Measured(Measurement::PreheatS),
    Column::Measured(Measurement::ClusterTurn),
    Column::Measured(Measurement::StatusUs),
    Column::Measured(Measurement::DelayedAck),
    Column::Measured(Measurement::FlushesPerOp),
    Column::Measured(Measurement::GapBeforeFaultMs),
    Column::Measured(Measurement::NewLeaderMs),
    Column::Setting(Setting::Loss),
    Column::Measured(Measurement::TraceUsers),
    Column::Measured(Measurement::TraceRooms),
    Column::Measured(Measurement::AcknowledgedBytes),
    Column::Measured(Measurement::Steadiness),
    Column::Measured(Measurement::LowFileLimit),
    Column::Measured(Measurement::AcknowledgedMessages),
    Column::Measured(Measurement::DroppedMessages),
    Column::Measured(Measurement::ProgramHash),
    Column::Measured(Measurement::DiskWrittenBytes),
    Column::Measured(Measurement::DiskOthersBytes),
    Column::Measured(Measurement::DiskFlushes),
    Column::Measured(Measurement::FlushUs),
    Column::Measured(Measurement::FlushBeforeUs),
];

impl Column {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Column::Setting(setting) => setting.key(),
            Column::Measured(measure) => measure.column(),
        }
    }
}

#[cfg(test)]
mod tests {
    use strum::VariantArray as _;

    use super::*;
    use crate::settings::Added;

    #[test]
    fn each_added_setting_and_each_measure_has_one_column() {
        let measures = Measurement::VARIANTS.iter().copied().map(Column::Measured);
        for column in Added::settings().map(Column::Setting).chain(measures) {
            let count = EXTRA_COLUMNS
                .iter()
                .filter(|listed| **listed == column)
                .count();
            assert_eq!(count, 1, "{column:?}");
        }
    }
}
