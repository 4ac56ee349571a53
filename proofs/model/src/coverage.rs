//! Coverage goals: events that a search must meet. A search in which nothing happens proves nothing.

use crate::bounds::Bounds;

macro_rules! coverage_goals {
    ($($variant:ident $name:literal if $expected:expr;)*) => {
        /// An event that a search can meet.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum CoverageGoal {
            $(#[doc = concat!("Seen: ", $name, ".")] $variant,)*
        }

        impl CoverageGoal {
            /// All events.
            pub const ALL: &[CoverageGoal] = &[$(CoverageGoal::$variant,)*];

            /// Describes the event.
            pub fn name(self) -> &'static str {
                match self { $(CoverageGoal::$variant => $name,)* }
            }

            /// Whether an exhaustive search within these bounds must meet it.
            fn is_expected(self, bounds: &Bounds) -> bool {
                match self { $(CoverageGoal::$variant => $expected(bounds),)* }
            }
        }
    };
}

fn always(_: &Bounds) -> bool {
    true
}

fn several(bounds: &Bounds) -> bool {
    bounds.nodes > 1
}

/// Whether a second leader can be elected.
fn successors(bounds: &Bounds) -> bool {
    several(bounds) && bounds.terms > 1
}

/// Whether the others can elect a leader while the old one still leads. Of two replicas, the new one would
/// need the vote of the old one.
fn rivals(bounds: &Bounds) -> bool {
    bounds.nodes > 2 && bounds.terms > 1
}

/// Whether a replica can get the checkpoint of another one.
fn installs(bounds: &Bounds) -> bool {
    several(bounds) && bounds.checkpoints > 0
}

coverage_goals! {
    // Each kind of step.
    Arrived "a message arrived" if several;
    StaysOnItsWay "a message arrived, and may again"
        if |bounds: &Bounds| several(bounds) && bounds.duplicates != Some(0);
    Overtaken "a message arrived after one that its sender sent later" if several;
    LossTold "a sender was told of a loss"
        if |bounds: &Bounds| several(bounds) && bounds.losses > 0;
    Durable "a write became durable" if always;
    Campaigned "a replica campaigned" if always;
    Deserted "a leader was deserted" if successors;
    Beat "a heartbeat" if |bounds: &Bounds| several(bounds) && bounds.heartbeats > 0;
    Proposed "a command was proposed" if |bounds: &Bounds| bounds.commands > 0;
    Crashed "a crash and a restart" if |bounds: &Bounds| bounds.crashes > 0;
    Learned "a later term was learned of by a refusal"
        if |bounds: &Bounds| several(bounds) && !bounds.every_message;
    ReadAsked "a read asked for" if |bounds: &Bounds| bounds.reads > 0;
    HandOverAsked "a hand-over asked for"
        if |bounds: &Bounds| several(bounds) && bounds.transfers > 0;
    ChangeAsked "a change of members asked for" if |bounds: &Bounds| bounds.changes > 0;

    // Their consequences.
    MembersChanged "a change of members completed" if |bounds: &Bounds| bounds.changes > 0;
    WritesLost "writes lost in a crash" if |bounds: &Bounds| bounds.crashes > 0;
    WritesSurvived "writes that survived a crash, and nobody knew"
        if |bounds: &Bounds| bounds.crashes > 0;
    LeaderCrashed "a leader crashed" if |bounds: &Bounds| bounds.crashes > 0;
    TwoLeaders "two leaders at once" if rivals;
    LaterCommit "a commit in a later term" if successors;
    EarlierTermsCarried "entries of an earlier term committed with a later one" if successors;
    Refused "entries refused for want of those before them" if rivals;
    Superseded "entries superseded" if |bounds: &Bounds| rivals(bounds) && bounds.changes == 0;
    ReadAnswered "a read answered" if |bounds: &Bounds| bounds.reads > 0;
    FollowerRead "a read answered by a follower"
        if |bounds: &Bounds| several(bounds) && bounds.reads > 0;
    HandedOver "a replica campaigned because its leader asked it to"
        if |bounds: &Bounds| successors(bounds) && bounds.transfers > 0;

    // Checkpoints.
    Dropped "entries dropped" if |bounds: &Bounds| bounds.checkpoints > 0;
    Installed "a restart with another replica's checkpoint" if installs;
    LateCheckpoint "a checkpoint arrived after its entries" if installs;
    LogBegunAnew "a checkpoint replaced a log" if |bounds: &Bounds| installs(bounds) && bounds.nodes > 2;
    CheckpointNeeded "a leader noticed that a follower needs a checkpoint"
        if |bounds: &Bounds| installs(bounds) && rivals(bounds);
}

impl CoverageGoal {
    /// The events that an exhaustive search within these bounds must meet.
    pub fn expected(bounds: &Bounds) -> Vec<CoverageGoal> {
        let all = CoverageGoal::ALL.iter().copied();
        all.filter(|goal| goal.is_expected(bounds)).collect()
    }

    /// The bit of this event in a set of events.
    pub(crate) fn bit(self) -> u32 {
        1 << self as u32
    }
}

const _: () = assert!(
    CoverageGoal::ALL.len() <= 32,
    "a set of events fits into 32 bits"
);
