//! The names of JMeter's standard columns.

/// The response time. JMeter's `Latency` is only the time to the first byte.
pub(crate) const ELAPSED: &str = "elapsed";
const TIME_STAMP: &str = "timeStamp";
pub(crate) const LABEL: &str = "label";
pub(crate) const SUCCESS: &str = "success";
pub(crate) const ALL_THREADS: &str = "allThreads";

/// The columns by which a log is recognized.
pub(crate) const REQUIRED: [&str; 4] = [TIME_STAMP, ELAPSED, LABEL, SUCCESS];

/// With one of these columns, a header needs no exact `timeStamp`.
pub(crate) const DISTINCTIVE: [&str; 3] = ["responseCode", "threadName", ALL_THREADS];

/// Further columns that no table of runs has.
pub(crate) const PER_REQUEST: [&str; 6] = [
    "responseMessage",
    "dataType",
    "sentBytes",
    "grpThreads",
    "IdleTime",
    "Connect",
];

/// The columns that describe how a request ended.
pub(crate) const OUTCOME_DETAILS: [&str; 4] = [
    "responseCode",
    "responseMessage",
    "failureMessage",
    "ErrorCount",
];

/// The remaining standard columns. They split nothing.
const UNUSED: [&str; 13] = [
    "threadName",
    "dataType",
    "bytes",
    "sentBytes",
    "grpThreads",
    "URL",
    "Filename",
    "Latency",
    "Encoding",
    "SampleCount",
    "Hostname",
    "IdleTime",
    "Connect",
];

/// Users' own scripts write `timestamp`, `elapsed` and `thread_name` too, and not always in ms.
pub(crate) fn is_distinctive(name: &str) -> bool {
    name == TIME_STAMP
        || DISTINCTIVE
            .iter()
            .any(|standard| name.eq_ignore_ascii_case(standard))
}

/// Whether a column has a time. A line without any time is no request.
pub(crate) fn is_time(name: &str) -> bool {
    is_among(name, &[TIME_STAMP, ELAPSED])
}

pub(crate) fn is_start(name: &str) -> bool {
    is_among(name, &[TIME_STAMP])
}

pub(crate) fn is_elapsed(name: &str) -> bool {
    is_among(name, &[ELAPSED])
}

pub(crate) fn is_sampler(name: &str) -> bool {
    is_among(name, &[LABEL])
}

pub(crate) fn is_thread_count(name: &str) -> bool {
    is_among(name, &[ALL_THREADS])
}

pub(crate) fn is_unused(name: &str) -> bool {
    is_among(name, &UNUSED)
}

pub(crate) fn is_among(name: &str, standard_names: &[&str]) -> bool {
    let name = name.replace([' ', '_', '-'], "");
    standard_names
        .iter()
        .any(|standard| standard.eq_ignore_ascii_case(&name))
}

/// Whether a standard column may name a setting, so that readers must know if it is pooled.
pub(crate) fn may_be_setting(name: &str) -> bool {
    is_among(name, &[LABEL, ALL_THREADS])
}

pub(crate) fn is_standard(name: &str) -> bool {
    [&REQUIRED[..], &OUTCOME_DETAILS, &UNUSED, &[ALL_THREADS]]
        .iter()
        .any(|names| is_among(name, names))
}
