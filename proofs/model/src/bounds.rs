//! Bounds on what may happen, which keep the number of states finite.

use std::fmt;

/// The most replicas.
pub const MAX_NODES: usize = 3;
/// The most terms.
pub const MAX_TERMS: usize = 5;
/// The most commands.
pub const MAX_COMMANDS: usize = 5;
/// The most changes of members.
pub const MAX_CHANGES: u8 = 1;
/// The most checkpoints.
pub const MAX_CHECKPOINTS: usize = 2;
/// The most reads.
pub const MAX_READS: usize = 2;

/// The most open writes of one replica. Only a core that writes the same thing again and again can have more
/// within the bounds.
pub(crate) const MAX_WRITES: u8 = 12;

/// How much may happen in one exploration. All numbers are totals over all replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The number of replicas, 1 to [`MAX_NODES`]. All are voters, unless the members may change.
    pub nodes: usize,
    /// The number of terms. In the last one no timeout expires: no replica campaigns, and no leader steps
    /// down for want of a majority.
    pub terms: u64,
    /// Commands that clients propose. The no-op that begins each leadership does not count.
    pub commands: u8,
    /// Crashes. The replica restarts at once, because a replica that is down is like one that gets no
    /// messages.
    pub crashes: u8,
    /// Heartbeats. Those that follow an election or a read do not count.
    pub heartbeats: u8,
    /// How many messages arrive a second time. With `None`, every message may arrive any number of times.
    /// In either case messages may be late, lost and out of order.
    pub duplicates: Option<u8>,
    /// Messages that are lost with a notice to their sender.
    pub losses: u8,
    /// Linearizable reads.
    pub reads: u8,
    /// Transfers of leadership.
    pub transfers: u8,
    /// Changes of the members, 0 or 1. With one, the last replica has no vote at first.
    pub changes: u8,
    /// How often a replica drops entries for a checkpoint. Checkpoints may be installed equally often.
    pub checkpoints: u8,
    /// Whether to explore refusals and pre-votes message by message. Otherwise the search assumes the most
    /// that they can do ([what it assumes](crate#what-is-left-out-and-why-nothing-is-lost-by-it)).
    pub every_message: bool,
    /// Whether an AppendEntries carries a single entry. Otherwise it carries all that the follower lacks.
    pub single_entries: bool,
}

impl Bounds {
    /// Bounds that allow only elections: no command, crash or read.
    pub const fn new(nodes: usize, terms: u64) -> Self {
        Bounds {
            nodes,
            terms,
            commands: 0,
            crashes: 0,
            heartbeats: 0,
            duplicates: None,
            losses: 0,
            reads: 0,
            transfers: 0,
            changes: 0,
            checkpoints: 0,
            every_message: false,
            single_entries: false,
        }
    }

    /// The number of voters at first.
    pub(crate) fn first_voters(&self) -> usize {
        self.nodes - usize::from(self.changes)
    }

    /// Checks that an exploration supports these bounds.
    ///
    /// # Errors
    /// It does not.
    pub fn check(&self) -> Result<(), BoundsError> {
        let limits = [
            ("nodes", self.nodes, 1, MAX_NODES),
            (
                "terms",
                usize::try_from(self.terms).unwrap_or(usize::MAX),
                1,
                MAX_TERMS,
            ),
            ("entries", usize::from(self.commands), 0, MAX_COMMANDS),
            ("reads", usize::from(self.reads), 0, MAX_READS),
            (
                "checkpoints",
                usize::from(self.checkpoints),
                0,
                MAX_CHECKPOINTS,
            ),
            (
                "changes",
                usize::from(self.changes),
                0,
                // A replica alone cannot change its members.
                usize::from(MAX_CHANGES).min(self.nodes - usize::from(self.nodes > 0)),
            ),
        ];
        for (name, value, least, most) in limits {
            if !(least..=most).contains(&value) {
                return Err(BoundsError::OutOfRange {
                    name,
                    value,
                    least,
                    most,
                });
            }
        }
        if self.reads > 0 && self.heartbeats > 0 {
            return Err(BoundsError::HeartbeatsWithReads);
        }
        if self.reads > 0 && self.duplicates.is_none() {
            return Err(BoundsError::UnboundedDuplicatesWithReads);
        }
        Ok(())
    }
}

/// Why an exploration does not support some bounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BoundsError {
    /// A bound is too small or too large.
    #[error("{name}: {value} is not in {least} to {most}")]
    OutOfRange {
        /// The command line's name of the bound.
        name: &'static str,
        /// Its value.
        value: usize,
        /// The smallest supported value.
        least: usize,
        /// The largest supported value.
        most: usize,
    },
    /// Each read sends heartbeats, so a bound on heartbeats cannot be kept.
    #[error("reads send heartbeats of their own: allow no others with them")]
    HeartbeatsWithReads,
    /// Each time a follower's question arrives, the leader begins another read.
    #[error("a question that arrives again is another read: bound the duplicates")]
    UnboundedDuplicatesWithReads,
}

impl fmt::Display for Bounds {
    /// Describes the bounds in words.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Bounds {
            nodes,
            terms,
            commands,
            crashes,
            heartbeats,
            duplicates,
            losses,
            reads,
            transfers,
            changes,
            checkpoints,
            every_message,
            single_entries,
        } = self;
        write!(f, "{}", count(*nodes, "replica"))?;
        write!(f, ", {}", count(*terms, "term"))?;
        let counts = [
            (commands, "command"),
            (crashes, "crash"),
            (heartbeats, "heartbeat"),
            (reads, "read"),
            (transfers, "hand-over"),
            (changes, "change of members"),
            (checkpoints, "checkpoint"),
            (losses, "told loss"),
        ];
        for (number, what) in counts.into_iter().filter(|(number, _)| **number > 0) {
            write!(f, ", {}", count(*number, what))?;
        }
        match duplicates {
            Some(0) => f.write_str(", no duplicates")?,
            Some(most) => write!(f, ", {}", count(*most, "duplicate"))?,
            None => {}
        }
        if *every_message {
            f.write_str(", every message")?;
        }
        if *single_entries {
            f.write_str(", entries one by one")?;
        }
        Ok(())
    }
}

fn count(number: impl fmt::Display, what: &str) -> String {
    let number = number.to_string();
    let plural = match what {
        _ if number == "1" => "",
        "crash" | "told loss" => "es",
        _ => "s",
    };
    format!("{number} {what}{plural}")
}

/// How much of the bounds is used up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Used {
    pub(crate) commands: u8,
    pub(crate) crashes: u8,
    pub(crate) heartbeats: u8,
    pub(crate) duplicates: u8,
    pub(crate) losses: u8,
    pub(crate) reads: u8,
    pub(crate) transfers: u8,
    pub(crate) changes: u8,
    pub(crate) checkpoints: u8,
    pub(crate) installs: u8,
}

impl Used {
    /// Encodes all fields in one number.
    pub(crate) fn fingerprint(&self) -> u64 {
        let Used {
            commands,
            crashes,
            heartbeats,
            duplicates,
            losses,
            reads,
            transfers,
            changes,
            checkpoints,
            installs,
        } = *self;
        // Each of these is below 4.
        let rare = changes | checkpoints << 2 | installs << 4;
        u64::from_le_bytes([
            commands, crashes, heartbeats, duplicates, losses, reads, transfers, rare,
        ])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_are_described_in_words() {
        let all = Bounds {
            commands: 2,
            crashes: 2,
            heartbeats: 1,
            duplicates: Some(0),
            losses: 2,
            reads: 1,
            every_message: true,
            ..Bounds::new(3, 1)
        };
        assert_eq!(
            all.to_string(),
            "3 replicas, 1 term, 2 commands, 2 crashes, 1 heartbeat, 1 read, 2 told losses, \
             no duplicates, every message"
        );
        let single = Bounds {
            single_entries: true,
            ..Bounds::new(2, 2)
        };
        assert_eq!(
            single.to_string(),
            "2 replicas, 2 terms, entries one by one"
        );
    }
}
