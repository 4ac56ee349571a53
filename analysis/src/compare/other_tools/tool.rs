//! The tools whose output can be compared.

/// A tool whose output can be compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub(super) enum Tool {
    #[strum(to_string = "YCSB")]
    Ycsb,
    #[strum(to_string = "etcd benchmark")]
    EtcdBenchmark,
    #[strum(to_string = "hey")]
    Hey,
    #[strum(to_string = "oha")]
    Oha,
}
