//! The shards of which a merged run consists.

/// The shards of a merged run.
#[derive(Clone, Debug)]
pub(crate) struct Shards {
    /// The number of generators; 0 if it is unknown.
    pub(crate) expected_count: u32,
    /// The merged shards by number, each with its directory.
    pub(crate) found: Vec<(u32, String)>,
    /// The shards that are missing or could not be used.
    pub(crate) problems: Vec<String>,
    /// How far apart the generators' start times were; none if the difference was small.
    pub(crate) start_skew: Option<StartSkew>,
    /// How much shorter than the longest shard the shortest one ran, in seconds; none if the
    /// difference was small.
    pub(crate) uneven_s: Option<f64>,
}

/// The time between the first and the last start of a run's shards.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct StartSkew {
    pub(crate) seconds: f64,
    /// Whether it was measured on the cluster's clock. Otherwise it may be just clock skew between
    /// the generators.
    pub(crate) is_certain: bool,
}

impl Shards {
    /// Whether there is exactly one of each shard.
    pub(crate) fn complete(&self) -> bool {
        self.problems.is_empty()
    }

    /// Returns a text like `4 of 4`.
    pub(crate) fn count(&self) -> String {
        match self.expected_count {
            0 => format!("{} of ?", self.found.len()),
            expected => format!("{} of {expected}", self.found.len()),
        }
    }

    /// Lists the shards that are missing or could not be used.
    pub(crate) fn problem_text(&self) -> String {
        self.problems.join("; ")
    }
}
