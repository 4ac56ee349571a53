//! `/metrics`: the server's counters, and the two text formats that Prometheus reads.

use std::fmt::{Display, Write as _};
use std::sync::atomic::{AtomicU64, Ordering};

use hyper::StatusCode;
use hyper::header::{ACCEPT, HeaderMap, HeaderValue};

use super::reply::{self, Reply};
use crate::tls::ReplicaCerts;
use crate::usage::{anonymous_memory_bytes, cpu_seconds};

/// The server's counters.
#[derive(Debug, Default)]
pub(super) struct Counters {
    /// Answers since the start, by the first digit of their status.
    pub(super) answers: [AtomicU64; 6],
    /// Open connections.
    pub(super) open: AtomicU64,
    /// Connections accepted since the start.
    pub(super) accepted: AtomicU64,
    /// Connections turned away because there were too many.
    pub(super) refused: AtomicU64,
    /// Connections closed because of a timeout.
    pub(super) timed_out: AtomicU64,
    /// Open WebSockets.
    pub(super) sockets: AtomicU64,
    /// Subscriptions on all WebSockets.
    pub(super) subscriptions: AtomicU64,
}

/// Adds 1 to a gauge until it is dropped.
pub(super) struct GaugeGuard<'a>(&'a AtomicU64);

impl<'a> GaugeGuard<'a> {
    pub(super) fn new(gauge: &'a AtomicU64) -> Self {
        gauge.fetch_add(1, Ordering::Relaxed);
        GaugeGuard(gauge)
    }
}

impl Drop for GaugeGuard<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Counters {
    pub(super) fn answered(&self, status: StatusCode) {
        let class = usize::from(status.as_u16() / 100);
        self.answers[class].fetch_add(1, Ordering::Relaxed);
    }

    fn write(&self, text: &mut String) {
        let answers = "telegraft_http_answers";
        describe(text, answers, "counter", "Answers, by status.");
        for (class, count) in self.answers.iter().enumerate().skip(2) {
            let count = count.load(Ordering::Relaxed);
            let _ = writeln!(text, "{answers}_total{{status=\"{class}xx\"}} {count}");
        }
        for (name, kind, help, value) in [
            (
                "telegraft_http_connections",
                "gauge",
                "Open connections.",
                &self.open,
            ),
            (
                "telegraft_http_connections_refused",
                "counter",
                "Connections turned away because there were too many.",
                &self.refused,
            ),
            (
                "telegraft_http_connections_timed_out",
                "counter",
                "Connections closed because no request came.",
                &self.timed_out,
            ),
            (
                "telegraft_http_sockets",
                "gauge",
                "Open WebSockets.",
                &self.sockets,
            ),
            (
                "telegraft_http_subscriptions",
                "gauge",
                "Subscriptions on all WebSockets.",
                &self.subscriptions,
            ),
        ] {
            write_metric(text, name, kind, help, value.load(Ordering::Relaxed));
        }
    }
}

fn describe(text: &mut String, name: &str, kind: &str, help: &str) {
    let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} {kind}");
}

/// Writes a metric that has one sample without labels.
fn write_metric(text: &mut String, name: &str, kind: &str, help: &str, value: impl Display) {
    describe(text, name, kind, help);
    let suffix = if kind == "counter" { "_total" } else { "" };
    let _ = writeln!(text, "{name}{suffix} {value}");
}

/// Writes the processor time and memory of this process, or nothing on a system without `/proc`. Does not wait for a
/// disk. A metric has the name that Prometheus's client libraries give it, if they have that metric.
fn write_process(text: &mut String) {
    let own = std::process::id();
    if let Ok(seconds) = cpu_seconds(own) {
        let help = "Processor time used, user and system, in seconds.";
        write_metric(text, "process_cpu_seconds", "counter", help, seconds);
    }
    if let Ok(bytes) = anonymous_memory_bytes(own) {
        let name = "process_resident_anonymous_bytes";
        let help = "Resident anonymous memory, in bytes.";
        write_metric(text, name, "gauge", help, bytes);
    }
}

/// Answers with all metrics, in the format that the client accepts. `backend` holds the backend's metrics
/// as OpenMetrics.
pub(super) fn answer(
    mut backend: String,
    server: &Counters,
    certs: Option<&ReplicaCerts>,
    request: &HeaderMap,
) -> Reply {
    const END: &str = "# EOF\n";
    if backend.ends_with(END) {
        backend.truncate(backend.len() - END.len());
    }
    let mut text = backend;
    server.write(&mut text);
    if let Some(certs) = certs {
        let name = "telegraft_certificate_expiry_timestamp_seconds";
        let help = "When the certificate expires, or one that has signed it.";
        write_metric(&mut text, name, "gauge", help, certs.expiry_unix_s());
    }
    write_process(&mut text);
    let content_type = if accepts_open_metrics(request) {
        text.push_str(END);
        "application/openmetrics-text; version=1.0.0; charset=utf-8"
    } else {
        text = to_prometheus_text(&text);
        "text/plain; version=0.0.4; charset=utf-8"
    };
    reply::with_body(
        200,
        HeaderValue::from_static(content_type),
        text.into_bytes(),
    )
}

fn accepts_open_metrics(request: &HeaderMap) -> bool {
    request
        .get_all(ACCEPT)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .any(|value| value.contains("application/openmetrics-text"))
}

/// Converts OpenMetrics to Prometheus's older text format. There the description of a counter has the
/// same name as its samples, with `_total`, and units have no line.
fn to_prometheus_text(open_metrics: &str) -> String {
    let mut text = String::with_capacity(open_metrics.len() + 1024);
    let mut help = None;
    for line in open_metrics.lines() {
        if let Some(described) = line.strip_prefix("# HELP ") {
            help = described.split_once(' ');
        } else if let Some(typed) = line.strip_prefix("# TYPE ") {
            let (name, kind) = typed.split_once(' ').unwrap_or((typed, "untyped"));
            let suffix = if kind == "counter" { "_total" } else { "" };
            if let Some((_, help)) = help.take() {
                let _ = writeln!(text, "# HELP {name}{suffix} {help}");
            }
            let _ = writeln!(text, "# TYPE {name}{suffix} {kind}");
        } else if !line.starts_with('#') {
            text.push_str(line);
            text.push('\n');
        }
    }
    text
}
