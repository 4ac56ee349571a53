//! The guarantees and capabilities of a system, called promises. A run, the audit, the faults and
//! the report decide by them, and never by a system's name.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use strum::{EnumString, IntoStaticStr, VariantArray};
use telegraft_types::Consistency;

use crate::workload::{Arrival, Kind, Workload};

/// A guarantee or capability of a system, given the way in which its driver uses it.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumString, IntoStaticStr, VariantArray,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Promise {
    /// The replicas keep every acknowledged message. So the system can be audited, and faults can
    /// be injected.
    Stores,
    /// The system gives the messages of a room one order, which does not come from the clients.
    Order,
    /// The system numbers the messages of a room from 1, without gaps.
    Numbers,
    /// A message that is sent again after an error is stored only once.
    Once,
    /// A read sees every acknowledged message, unless it asks for a weaker consistency.
    FreshReads,
    /// A leader can answer fresh reads by a lease.
    Lease,
    /// Users, rooms and memberships are created before they are used.
    Accounts,
    /// The system has Telegraft's status and metrics.
    Metrics,
    /// Replicas can be added and replaced.
    Members,
    /// The replicas can simulate a slower network and disk.
    Conditions,
    /// The mailbox of its replicas can be chosen.
    Mailbox,
    /// Users have inboxes.
    Inbox,
    /// A replica answers from its own state if a read asks for local consistency.
    LocalReads,
    /// Followers take sends and fresh reads, too.
    AnyReplica,
    /// Replicas have a digest of their state.
    Digest,
    /// The system takes sends and reads on a WebSocket.
    Socket,
    /// The system delivers new messages to subscribers.
    Subscriptions,
}

/// A set of promises. Files have it as words with spaces between them: `stores order once`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Promises(u32);

impl Promises {
    /// Returns the set of these promises.
    pub fn of(promises: &[Promise]) -> Self {
        promises.iter().copied().collect()
    }

    /// Whether the set has this promise.
    pub fn has(self, promise: Promise) -> bool {
        self.0 & (1 << promise as u32) != 0
    }

    /// Returns the set without this promise.
    pub fn without(self, promise: Promise) -> Self {
        Promises(self.0 & !(1 << promise as u32))
    }

    /// Returns a promise that a workload needs and that is not in the set.
    pub fn missing_for(self, workload: &Workload) -> Option<Promise> {
        let is_send_or_read = |kind: &Kind| matches!(kind, Kind::Send | Kind::Read);
        let is_replay = matches!(workload.arrival, Arrival::Trace { .. });
        let changes_members = workload
            .faults
            .iter()
            .any(|fault| fault.action.changes_members());
        let needs = [
            (Promise::Subscriptions, workload.measures_delivery()),
            (
                Promise::Accounts,
                is_replay || !workload.kinds().iter().all(is_send_or_read),
            ),
            (
                Promise::Inbox,
                is_replay || workload.kinds().contains(&Kind::Inbox),
            ),
            (Promise::Stores, !workload.faults.is_empty()),
            (Promise::Members, changes_members),
        ];
        for (promise, is_needed) in needs {
            if is_needed && !self.has(promise) {
                return Some(promise);
            }
        }
        None
    }

    /// Returns the consistency that reads get if they ask for `wanted`.
    pub fn consistency(self, wanted: Consistency) -> Consistency {
        match wanted {
            // A system that stores nothing cannot return stale data, so every consistency holds.
            _ if !self.has(Promise::Stores) => wanted,
            _ if !self.has(Promise::FreshReads) => Consistency::Local,
            Consistency::Lease if !self.has(Promise::Lease) => Consistency::Linearizable,
            _ => wanted,
        }
    }
}

impl FromIterator<Promise> for Promises {
    fn from_iter<I: IntoIterator<Item = Promise>>(promises: I) -> Self {
        let bits = promises.into_iter().map(|promise| 1 << promise as u32);
        Promises(bits.fold(0, |all, bit| all | bit))
    }
}

impl fmt::Display for Promises {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let present = Promise::VARIANTS
            .iter()
            .filter(|promise| self.has(**promise));
        let words: Vec<&str> = present.map(<&str>::from).collect();
        f.write_str(&words.join(" "))
    }
}

impl Serialize for Promises {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Leaves out unknown words, so that files of later versions stay readable.
impl<'de> Deserialize<'de> for Promises {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let words = text.split_whitespace();
        Ok(words
            .filter_map(|word| word.parse::<Promise>().ok())
            .collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn promises_are_serialized_as_words() {
        let promises = Promises::of(&[Promise::FreshReads, Promise::Stores]);
        assert_eq!(promises.to_string(), "stores fresh-reads");
        let read: Promises = serde_json::from_str("\"fresh-reads later stores\"").unwrap();
        assert_eq!(read, promises);
    }

    #[test]
    fn reads_get_the_consistency_that_the_system_has() {
        let stale = Promises::of(&[Promise::Stores]);
        let fresh = Promises::of(&[Promise::Stores, Promise::FreshReads]);
        for (promises, wanted, got) in [
            (stale, Consistency::Linearizable, Consistency::Local),
            (fresh, Consistency::Lease, Consistency::Linearizable),
            (fresh, Consistency::Local, Consistency::Local),
        ] {
            assert_eq!(promises.consistency(wanted), got);
        }
    }
}
