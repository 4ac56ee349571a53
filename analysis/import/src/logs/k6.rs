//! The fixed meanings of the columns in a log of k6.

use telegraft_formats::csv_reader::normal_name;

use crate::columns::column::Column;
use crate::columns::outcome_cells::Outcome;

const TIME: &str = "timestamp";
const METRIC: &str = "metric_name";
const VALUE: &str = "metric_value";
const STATUS: &str = "status";

const GRPC_PREFIX: &str = "grpc_";
/// A higher status is no gRPC code. A script may tag a metric of its own with an HTTP status.
const MAX_GRPC_CODE: u32 = 16;
/// The metrics with the status of a WebSocket handshake. A script's own metric has no status, even
/// if its name begins with `ws_`.
const HANDSHAKE_METRICS: [&str; 3] = ["ws_connecting", "ws_sessions", "ws_session_duration"];

/// The positions of the columns of a log of k6.
pub(crate) struct Layout {
    pub(crate) metric: usize,
    pub(crate) value: usize,
    pub(crate) time: Option<usize>,
    status: Option<usize>,
}

impl Layout {
    /// Returns `None` unless the columns are those of k6.
    pub(crate) fn find(columns: &[Column]) -> Option<Layout> {
        let position = |name: &str| {
            let mut all = columns.iter();
            all.position(|column| normal_name(&column.name) == name)
        };
        Some(Layout {
            metric: position(METRIC)?,
            value: position(VALUE)?,
            time: position(TIME),
            status: position(STATUS),
        })
    }

    /// Whether the column at `position` has the statuses of gRPC calls or WebSocket handshakes. A
    /// column without any status says nothing about them.
    pub(crate) fn has_protocol_statuses(&self, columns: &[Column], position: usize) -> bool {
        let has_protocol = |metric: &String| {
            metric.starts_with(GRPC_PREFIX) || HANDSHAKE_METRICS.contains(&metric.as_str())
        };
        self.status == Some(position)
            && columns[self.metric].texts.iter().any(has_protocol)
            && columns[position].texts.iter().any(|text| !text.is_empty())
    }
}

/// Reads a status that is no HTTP status. k6 leaves `error` empty in these rows, also on failure.
pub(crate) fn protocol_outcome(metric: &str, status: &str) -> Option<Outcome> {
    if metric.starts_with(GRPC_PREFIX) {
        // pandas writes 14.0 beside an empty cell.
        match status.trim_end_matches(".0").parse::<u32>().ok()? {
            0 => Some(Outcome::Succeeded),
            1..=MAX_GRPC_CODE => Some(Outcome::Failed),
            _ => None,
        }
    } else if HANDSHAKE_METRICS.contains(&metric) && status.is_empty() {
        // The handshake got no response.
        Some(Outcome::Failed)
    } else {
        None
    }
}
