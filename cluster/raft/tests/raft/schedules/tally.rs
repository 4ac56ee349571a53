//! Counts interesting events. Schedules that never meet them prove nothing.

use std::collections::BTreeMap;
use std::fmt;

/// An event that a share of the schedules must meet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sight {
    /// A term had another leader than the one before.
    LeaderChange,
    /// A term had two candidates.
    SplitVote,
    /// A pre-vote was refused.
    PreVoteRefused,
    /// A follower refused entries because it lacked the one before them.
    Conflict,
    /// A node's entries were superseded.
    SupersededSuffix,
    /// A write completed after its last entry was superseded.
    LateCompletion,
    /// After a restart the log was shorter or had other entries.
    LostSuffix,
    /// An entry of an earlier term was committed together with one of the leader's term.
    OldTermCommitted,
    /// A lease read was served at once.
    LeaseRead,
    /// A lease read waited for a round.
    LeaseFellBack,
    /// A client asked a leader after a later term had another one.
    StaleLeaderAsked,
    /// A read was refused.
    ReadRefused,
    /// A follower served a read.
    FollowerRead,
    /// A node refused a proposal because it does not lead, or is transferring its leadership.
    ProposalRefused,
    /// A leader refused a proposal because too many were open.
    Overloaded,
    /// The state machine had to read committed entries from the log.
    HandOutWithGap,
    /// A leader read entries from its log for a follower far behind.
    Fetch,
    /// A leader could not read such entries.
    FetchFailed,
    /// The node that the last leader asked to campaign became leader.
    TransferCompleted,
    /// A term or vote became durable while entries waited for space.
    DiskFull,
    /// A candidate asked a node for its vote while that node was bound to its leader.
    RefusedUnderPromise,
    /// A leader committed an entry before it was durable on its own disk.
    OwnDiskBehindCommit,
    /// The first entry of a change of voters was committed.
    ChangeBegun,
    /// The new members decide alone.
    ChangeDone,
    /// A change of members was refused.
    ChangeRefused,
    /// A node became leader while the voters changed.
    ElectedDuringChange,
    /// A node forgot old entries.
    Forgot,
    /// A node got a checkpoint, because its leader had forgotten its next entry.
    Installed,
}

/// The share of schedules that must meet each event, in percent.
pub(crate) const MIN_PERCENT: &[(Sight, u32)] = &[
    (Sight::LeaderChange, 60),
    (Sight::SplitVote, 20),
    (Sight::PreVoteRefused, 60),
    (Sight::Conflict, 60),
    (Sight::SupersededSuffix, 40),
    (Sight::LateCompletion, 5),
    (Sight::LostSuffix, 25),
    (Sight::OldTermCommitted, 50),
    (Sight::LeaseRead, 60),
    (Sight::LeaseFellBack, 50),
    (Sight::StaleLeaderAsked, 20),
    (Sight::ReadRefused, 60),
    (Sight::FollowerRead, 60),
    (Sight::ProposalRefused, 60),
    (Sight::Overloaded, 20),
    (Sight::HandOutWithGap, 50),
    (Sight::Fetch, 40),
    (Sight::FetchFailed, 20),
    (Sight::TransferCompleted, 10),
    (Sight::DiskFull, 25),
    (Sight::RefusedUnderPromise, 40),
    (Sight::OwnDiskBehindCommit, 20),
    (Sight::ChangeBegun, 25),
    (Sight::ChangeDone, 25),
    (Sight::ChangeRefused, 25),
    (Sight::ElectedDuringChange, 10),
    (Sight::Forgot, 25),
    (Sight::Installed, 15),
];

/// How often the schedules have met each event.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tally {
    /// The number of schedules with the event, and how often it happened in all of them.
    met: BTreeMap<Sight, (u32, u64)>,
    schedules: u32,
}

impl Tally {
    /// Records an event of one schedule.
    pub(crate) fn saw(&mut self, sight: Sight) {
        let (schedules, times) = self.met.entry(sight).or_default();
        *schedules = 1;
        *times += 1;
    }

    /// Adds the tally of one schedule.
    pub(crate) fn add(&mut self, one: &Tally) {
        self.schedules += 1;
        for (sight, (schedules, times)) in &one.met {
            let sum = self.met.entry(*sight).or_default();
            sum.0 += schedules;
            sum.1 += times;
        }
    }

    /// The events that too few schedules have met.
    pub(crate) fn missing(&self) -> Vec<Sight> {
        MIN_PERCENT
            .iter()
            .filter(|(sight, percent)| {
                let (schedules, _) = self.met.get(sight).copied().unwrap_or_default();
                schedules * 100 < percent * self.schedules
            })
            .map(|(sight, _)| *sight)
            .collect()
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "of {} schedules, met in (times in all):", self.schedules)?;
        for (sight, percent) in MIN_PERCENT {
            let (schedules, times) = self.met.get(sight).copied().unwrap_or_default();
            writeln!(
                f,
                "  {:<20} {schedules:>5} ({times}), at least {percent} %",
                format!("{sight:?}")
            )?;
        }
        Ok(())
    }
}
