//! The ids and titles of tables.

use super::table::Table;

macro_rules! tables {
    ($($id:ident: $title:literal,)*) => {
        /// A table that a report can have. ⚠ The variant's name gives the file name, the JSON key,
        /// the LaTeX label and the key in write-ups, so it never changes. The title may.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, strum::EnumString, strum::IntoStaticStr)]
        #[strum(serialize_all = "kebab-case")]
        pub(crate) enum TableId { $($id),* }

        impl TableId {
            pub(crate) fn title(self) -> &'static str {
                match self { $(TableId::$id => $title),* }
            }
        }
    };
}

tables! {
    Actors: "The consensus actor under overload",
    Aggregate: "Requests by configuration",
    Capacity: "Highest rate that meets the SLO",
    Columns: "How the columns were read",
    Configurations: "Configurations",
    Consistency: "Replication lag",
    Delivery: "End-to-end delivery latency",
    Directories: "Result directories",
    Effects: "Effects",
    Efficiency: "Resource use per operation",
    Elections: "Election time after a leader crash",
    Environment: "Machine and build",
    EveryRun: "All runs",
    Failover: "Write outage after a fault",
    Faults: "Outage and recovery by fault",
    FindMax: "Search for the highest rate",
    Floor: "Send latency and its lower bound",
    Generators: "Load by generator",
    Growth: "Cost of maintenance",
    Hosts: "Hosts",
    Latency: "Response time",
    LatencyTypical: "Response time with confidence intervals",
    Maintenance: "Duration of maintenance tasks",
    NotCounted: "Invalid runs",
    OpenLoop: "Open loops",
    Original: "Comparison with the original of 2023",
    OtherMetrics: "Other metrics",
    Parts: "Microbenchmarks",
    Phases: "Throughput and latency by phase",
    Places: "Latency by placement",
    Pooled: "Pooled requests",
    ReadModes: "Read consistency modes",
    Recovery: "Outage and recovery by configuration",
    ReplicaCosts: "Cost of replication",
    Replicas: "Effect of the number of replicas",
    ReplicasLatency: "Latency of a typical chat by number of replicas",
    Results: "Results",
    Saturation: "Saturation",
    ServiceTime: "Service time",
    Settings: "Effect of each setting",
    Shards: "Runs with several generators",
    Situations: "Scripted fault scenarios (situations)",
    Slos: "SLOs",
    Stages: "Stages of a write in the leader",
    StressFaults: "Faults",
    StressOperations: "Operations under faults",
    StressRuns: "Stress runs",
    StressStaleness: "Staleness of local reads",
    StressViolations: "Violated guarantees",
    Summary: "Summary of results",
    Sweep: "Results by setting",
    Systems: "Comparison of systems",
    Throughput: "Throughput",
    Transports: "Throughput and ceiling by transport",
    Validity: "Validity checks per run",
    Versions: "Before and after",
}

impl From<TableId> for String {
    fn from(id: TableId) -> String {
        <&str>::from(id).to_owned()
    }
}

/// The prefix of the table name for a criterion benchmark group.
pub(crate) const MICROBENCH_PREFIX: &str = "part-";

/// The key of the column that names the experiment of each row, in a report of several.
pub(crate) const EXPERIMENT_COLUMN: &str = "experiment";

/// No table and no experiment has this in its name.
const BEFORE_EXPERIMENT: &str = "--";

/// Returns the name of one experiment's table, plot or section.
pub(crate) fn qualified(name: &str, experiment: &str) -> String {
    format!("{name}{BEFORE_EXPERIMENT}{experiment}")
}

/// Returns the parts of a [`qualified`] name.
pub(crate) fn split_qualified(name: &str) -> Option<(&str, &str)> {
    name.rsplit_once(BEFORE_EXPERIMENT)
}

impl TableId {
    /// The name may be [`qualified`].
    pub(crate) fn of_name(name: &str) -> Option<TableId> {
        name.split(BEFORE_EXPERIMENT).next()?.parse().ok()
    }
}

impl Table {
    /// Returns the table's title. Tables that are in no report have none.
    pub(crate) fn title(&self) -> &str {
        let known = self.id().map(TableId::title);
        self.own_title.as_deref().or(known).unwrap_or("")
    }

    /// Returns `None` if the table's name comes from the input.
    pub(crate) fn id(&self) -> Option<TableId> {
        TableId::of_name(&self.name)
    }
}
