//! Recognises output that `compare` does not read, so that messages can name it.

/// Pairs of a text that identifies an unsupported format, and that format's name for messages.
const SIGNATURES: [(&str, &str); 14] = [
    ("Transfer/sec:", "the output of wrk"),
    ("http_req_duration", "the output of k6"),
    ("iteration_duration", "the output of k6"),
    ("[total, rate", "the output of vegeta"),
    ("\"latencies\":", "the output of vegeta"),
    ("summary = ", "the output of JMeter"),
    ("timeStamp,elapsed,", "the output of JMeter"),
    ("<testResults", "the output of JMeter"),
    ("Label,# Samples,", "the output of JMeter"),
    ("- Takes(s):", "the output of go-ycsb"),
    ("\"RunTime(ms)\"", "YCSB's JSON"),
    ("\"successRate\"", "oha's JSON"),
    ("request-start,DNS", "oha's CSV"),
    ("response-time,DNS", "hey's CSV"),
];

/// Returns the name of the unsupported output in `text`, if it has any.
pub(super) fn find(text: &str) -> Option<&'static str> {
    let found = SIGNATURES
        .iter()
        .find(|(signature, _)| text.contains(signature));
    found.map(|(_, name)| *name)
}
