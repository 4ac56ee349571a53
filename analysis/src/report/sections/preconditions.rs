//! Which runs may be interpreted.
//!
//! A measured value is true of any run. A cause, a verdict on a hypothesis or a conclusion is true
//! only of the experiment that it was written for. So each claim lists the load and the settings
//! that it allows. Any other setting, including a new one, must have its default.

use telegraft_formats::settings::Setting::{self, *};

use crate::groups::faults;
use crate::groups::group::Group;
use crate::report::context::{Context, Design};

/// What the clients send, and how. Every claim allows these settings.
const REQUESTS: &[Setting] = &[
    Clients,
    Rate,
    MessageBytes,
    Reads,
    Operations,
    Consistency,
    Targets,
    Transport,
    Tls,
    HttpClient,
];
const DELAYS: &[Setting] = &[Rtt, ClientRtt, SyncTime];
const PLACES: &[Setting] = &[
    RoundTrips,
    Placement,
    LeaderSite,
    ClientSite,
    SlowReplica,
    SlowSyncTime,
];
const TIMERS: &[Setting] = &[ElectionTimeout, Heartbeat];
const ACTOR: &[Setting] = &[Batch, MailboxSize, Mailbox];

/// `bench` accepts a limit of 0.1 CPU for this many replicas even on a single CPU.
const MAX_LIMITED_REPLICAS: usize = 9;

/// An interpretation that a report or a paper can give.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Claim {
    /// Consensus, or a larger cluster, costs this much throughput.
    ReplicationCost,
    /// Throughput does or does not saturate as the clients grow.
    Saturation,
    /// CPU time explains a part of the replication cost.
    CpuCost,
    /// `--cpus 0.1` would end the competition for CPUs.
    CpuLimitHelps,
    /// A hypothesis on the consensus actor is supported or contradicted.
    ActorDesign,
    /// The outage is about one election timeout, or longer.
    FailoverTime,
    /// A slower network or disk raises latency.
    DelayCost,
    /// The sites of replicas and clients, or one slow disk, change latency by this much.
    PlacementCost,
}

impl Claim {
    /// Whether the runs of `group` meet the precondition. A user's own sweep meets none, because
    /// its question is unknown.
    pub(crate) fn is_allowed(self, context: &Context<'_>, group: &Group<'_>) -> bool {
        let allowed = self.allowed_settings();
        let mut changed = Setting::except_system_and_replicas()
            .filter(|setting| setting.differs_from_default(group.config()));
        !matches!(context.design, Design::Sweep | Design::Workloads)
            && !group.is_stress()
            && self.allows_load(context, group)
            && changed.all(|setting| allowed.contains(&setting))
    }

    fn allowed_settings(self) -> Vec<Setting> {
        match self {
            Claim::ReplicationCost | Claim::Saturation | Claim::DelayCost => {
                [REQUESTS, TIMERS, DELAYS, &[Durability, Cpus]].concat()
            }
            Claim::CpuCost => [REQUESTS, TIMERS, &[Durability, Cpus]].concat(),
            Claim::CpuLimitHelps => [REQUESTS, &[Durability]].concat(),
            Claim::ActorDesign => [REQUESTS, TIMERS, DELAYS, ACTOR, &[Durability]].concat(),
            Claim::FailoverTime => [REQUESTS, TIMERS, DELAYS, &[Durability, Fault]].concat(),
            Claim::PlacementCost => {
                [REQUESTS, TIMERS, DELAYS, PLACES, &[Durability, Cpus]].concat()
            }
        }
    }

    fn allows_load(self, context: &Context<'_>, group: &Group<'_>) -> bool {
        let is_closed = !group.is_open();
        let is_overload = context.is_overload(group);
        match self {
            Claim::FailoverTime => {
                let mut runs = group.included_runs.iter().copied();
                !is_overload
                    && !group.is_overloaded()
                    && !group.included_runs.is_empty()
                    && runs.all(faults::is_one_failover)
            }
            _ if group.has_faults() => false,
            Claim::ReplicationCost | Claim::Saturation | Claim::CpuCost => {
                !is_overload && is_closed
            }
            Claim::CpuLimitHelps => !is_overload && group.config().replicas <= MAX_LIMITED_REPLICAS,
            Claim::ActorDesign => is_overload && is_closed,
            Claim::DelayCost | Claim::PlacementCost => !is_overload,
        }
    }
}
