//! The part of the past that the rules need, and the rules that compare all replicas.

use crate::bounds::{MAX_COMMANDS, MAX_READS, MAX_TERMS};
use crate::coverage::CoverageGoal;
use crate::names::mix;
use crate::rules::Rule;
use crate::view::{Brief, View};

/// One no-op per term, the commands, and a change of members, which each leader may have to end.
const MAX_ENTRIES: usize = MAX_TERMS + MAX_COMMANDS + 1 + MAX_TERMS;

/// An entry that some replica has committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Committed {
    entry: Brief,
    /// The term of the leader that committed it first.
    in_term: u8,
}

/// The past of a world.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct History {
    /// The first voters, as bits from replica 1 on.
    voters: u8,
    /// The elected leader of each term, or 0.
    leaders: [u8; MAX_TERMS + 1],
    /// All entries that were ever committed, from index 1 on.
    committed: [Committed; MAX_ENTRIES],
    committed_len: u8,
    /// For each open read, 1 + the number of committed entries when it was asked. 0 if the read is not open.
    reads: [u8; MAX_READS],
}

/// A broken rule, and a text that says how it was broken.
pub(crate) type Broken = (Rule, String);

impl History {
    pub(crate) fn new(voters: usize) -> Self {
        let none = Brief {
            term: 0,
            command: 0,
        };
        History {
            voters: (1 << voters) - 1,
            leaders: [0; _],
            committed: [Committed {
                entry: none,
                in_term: 0,
            }; _],
            committed_len: 0,
            reads: [0; _],
        }
    }

    fn committed(&self) -> &[Committed] {
        &self.committed[..usize::from(self.committed_len)]
    }

    /// The term in which the entry at `index` was committed.
    pub(crate) fn committed_in(&self, index: usize) -> u8 {
        self.committed()[index - 1].in_term
    }

    /// A hash of everything except the leaders.
    pub(crate) fn fingerprint(&self) -> u64 {
        let mut fingerprint = 0;
        for committed in self.committed() {
            let Committed { entry, in_term } = committed;
            let bytes = [1, entry.term, entry.command, *in_term];
            fingerprint = mix(fingerprint ^ u64::from(u32::from_le_bytes(bytes)));
        }
        for open in self.reads {
            fingerprint = mix(fingerprint ^ u64::from(open));
        }
        fingerprint
    }

    /// The terms that had a leader, with its id.
    pub(crate) fn leaders(&self) -> impl Iterator<Item = (usize, u64)> {
        let leaders = self.leaders.iter().copied().map(u64::from).enumerate();
        leaders.filter(|(_, leader)| *leader != 0)
    }

    /// Records that a client asks for a linearizable read.
    pub(crate) fn ask(&mut self, read: u8) {
        self.reads[usize::from(read)] = 1 + self.committed_len;
    }

    /// Checks the answer to a read: an index, or `None` for a refusal.
    pub(crate) fn answer(&mut self, read: u8, index: Option<u8>) -> Result<(), Broken> {
        let asked = std::mem::take(&mut self.reads[usize::from(read)]);
        match index {
            Some(index) if asked == 0 => {
                let text = format!("read {read} is answered again, at index {index}");
                Err((Rule::FreshRead, text))
            }
            Some(index) if index + 1 < asked => {
                let text = format!(
                    "read {read} is answered at index {index}, and up to {} was committed before \
                     it was asked",
                    asked - 1
                );
                Err((Rule::FreshRead, text))
            }
            _ => Ok(()),
        }
    }

    /// Checks the rules after replica `at` has changed from `before` to `views[at]`. Reports events to `see`.
    pub(crate) fn judge(
        &mut self,
        before: &View,
        at: usize,
        views: &[&View],
        mut see: impl FnMut(CoverageGoal),
    ) -> Result<(), Broken> {
        let after = views[at];
        if before.log != after.log || before.disk != after.disk {
            logs_match(at, views)?;
        }
        // A single voter leads at once. Nobody can notice this before its term is durable, and after a crash it may vote for
        // another candidate.
        let leads = |view: &View| view.leads() && view.durable_term == view.term;
        if leads(after) && !(leads(before) && before.term == after.term) {
            self.elected(at, after)?;
            let others = views.iter().enumerate().filter(|(other, _)| *other != at);
            if others.into_iter().any(|(_, view)| view.leads()) {
                see(CoverageGoal::TwoLeaders);
            }
        }
        let grew = self.committed_len;
        if after.commit > before.commit {
            self.commit(after, views)?;
        }
        if self.committed_len > grew {
            let mut new = self.committed()[usize::from(grew)..].iter();
            if new.any(|committed| committed.entry.ends_change()) {
                see(CoverageGoal::MembersChanged);
            }
            if after.term > 1 {
                see(CoverageGoal::LaterCommit);
            }
            if self.committed[usize::from(grew)].entry.term < after.term {
                see(CoverageGoal::EarlierTermsCarried);
            }
        }
        if self.committed_len > grew || before.disk != after.disk {
            self.is_durable(views)?;
        }
        Ok(())
    }

    fn elected(&mut self, at: usize, view: &View) -> Result<(), Broken> {
        let leader = &mut self.leaders[usize::from(view.term)];
        let id = u8::try_from(at + 1).expect("replicas are few");
        if *leader != 0 && *leader != id {
            let text = format!("{leader} and {id} were both elected in term {}", view.term);
            return Err((Rule::ElectionSafety, text));
        }
        *leader = id;
        self.is_complete(view)
    }

    /// Checks that a leader's log has all entries that were committed in earlier terms.
    fn is_complete(&self, leader: &View) -> Result<(), Broken> {
        for (place, committed) in self.committed().iter().enumerate() {
            let held = leader.log.get(place);
            if committed.in_term < leader.term && held != Some(&committed.entry) {
                let text = format!(
                    "{:?} was committed at index {} in term {}, and the leader of term {} has {:?} \
                     there",
                    committed.entry,
                    place + 1,
                    committed.in_term,
                    leader.term,
                    held
                );
                return Err((Rule::LeaderCompleteness, text));
            }
        }
        Ok(())
    }

    /// Checks and records the entries that a replica has committed.
    fn commit(&mut self, view: &View, views: &[&View]) -> Result<(), Broken> {
        for (place, entry) in view.log[..view.commit].iter().enumerate() {
            if let Some(committed) = self.committed().get(place) {
                if committed.entry != *entry {
                    let text = format!(
                        "at index {}, {:?} was committed, and now {entry:?} is",
                        place + 1,
                        committed.entry
                    );
                    return Err((Rule::StateMachineSafety, text));
                }
            } else if view.leads() {
                self.committed[place] = Committed {
                    entry: *entry,
                    in_term: view.term,
                };
                self.committed_len += 1;
            } else {
                let text = format!(
                    "no leader has committed index {}, and a follower takes it for committed",
                    place + 1
                );
                return Err((Rule::StateMachineSafety, text));
            }
        }
        let leaders = views.iter().filter(|view| view.leads());
        leaders
            .into_iter()
            .try_for_each(|leader| self.is_complete(leader))
    }

    fn is_durable(&self, views: &[&View]) -> Result<(), Broken> {
        let committed = self.committed();
        let holds = |view: &&&View| {
            view.disk.len() >= committed.len()
                && view
                    .disk
                    .iter()
                    .zip(committed)
                    .all(|(entry, committed)| *entry == committed.entry)
        };
        let changes = committed.iter().rev();
        let voters = changes
            .into_iter()
            .find_map(|committed| committed.entry.voters());
        let voters = voters.unwrap_or(self.voters);
        let votes = |place: &usize| voters & 1 << place != 0;
        let voting = (0..views.len()).filter(votes).map(|place| &views[place]);
        let (all, holders) = (voting.clone().count(), voting.filter(holds).count());
        if holders < all / 2 + 1 {
            let text = format!(
                "up to index {} is committed, and durable on {holders} of {all} voters",
                committed.len()
            );
            return Err((Rule::DurableCommit, text));
        }
        Ok(())
    }
}

/// Checks that the logs of replica `at` match those of all replicas.
fn logs_match(at: usize, views: &[&View]) -> Result<(), Broken> {
    let own = [&views[at].log, &views[at].disk];
    let all = views.iter().flat_map(|view| [&view.log, &view.disk]);
    for other in all {
        for log in own {
            let ends = log.iter().zip(other).rposition(|(a, b)| a.term == b.term);
            let end = ends.map_or(0, |place| place + 1);
            if log[..end] != other[..end] {
                let text = format!("{log:?} and {other:?} have the same term at index {end}");
                return Err((Rule::LogMatching, text));
            }
        }
    }
    Ok(())
}
