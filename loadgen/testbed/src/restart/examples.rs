//! Tests the decision in states that `model.rs` lacks, such as corrupt logs and unfinished changes.

use std::assert_matches;

use telegraft_cluster::log::Identity;
use telegraft_cluster::raft::{Configuration, LogIndex, Members, NodeId, Term};

use super::decision::{Listing, Refusal, decide};
use super::directory::{Directories, Directory, LogEnd, Unusable, hash_term_ends};
use super::remedy;

const OLD: &str = "c";
const RECOVERED: &str = "c.recovered-1";

/// A cluster of three founders.
fn known(joined: &[NodeId], removed: &[NodeId]) -> Listing {
    let ids = [1, 2, 3].iter().chain(joined).copied();
    Listing {
        is_recorded: true,
        founders: 3,
        listed: ids.filter(|id| !removed.contains(id)).collect(),
        removed: removed.iter().copied().collect(),
        running_elsewhere: [].into(),
    }
}

/// The directory of a replica that has met the founders. [`named`] sets its replica.
fn directory(cluster_id: &str, last_index: LogIndex, voters: &[NodeId]) -> Directory {
    let members = Members::from(Configuration {
        voters: voters.iter().map(|id| (*id, String::new())).collect(),
        ..Configuration::default()
    });
    Directory {
        identity: Some(Identity {
            cluster_id: cluster_id.to_owned(),
            node_id: 0,
            directory_id: String::new(),
        }),
        log: Ok(LogEnd {
            last: (1, last_index),
            earlier: vec![(0, 0)],
            current_term: 1,
            members,
            record: None,
            hashes: [].into(),
        }),
        met: [1, 2, 3].map(|id| (id, String::new())).into(),
    }
}

/// The same, while the voters change from `old` to `new`.
fn changing(last_index: LogIndex, old: &[NodeId], new: &[NodeId]) -> Directory {
    let mut directory = directory(OLD, last_index, new);
    let members = &mut directory.log.as_mut().unwrap().members;
    members.outgoing = old.iter().map(|id| (*id, String::new())).collect();
    directory
}

/// The directory of a founder that has bootstrapped again, and has met only `peer` since.
fn bootstrapped(peer: NodeId) -> Directory {
    let mut directory = directory(OLD, 10, &[1, 2, 3]);
    directory.identity.as_mut().unwrap().directory_id = "new".to_owned();
    directory.met = [(peer, "new".to_owned())].into();
    directory
}

/// Gives each directory to the replica that its name says.
fn named<const N: usize>(directories: [(NodeId, Directory); N]) -> Directories {
    let mut directories = Directories::from(directories);
    for (id, directory) in &mut directories {
        directory.identity.as_mut().unwrap().node_id = *id;
    }
    directories
}

/// The replicas that start; none if the start is refused.
fn started<const N: usize>(
    listing: &Listing,
    directories: [(NodeId, Directory); N],
) -> Option<Vec<NodeId>> {
    let plan = decide(listing, &named(directories)).ok()?;
    Some(plan.started.into_iter().collect())
}

#[test]
fn a_replica_that_has_missed_its_removal_does_not_start() {
    for removed in [&[3][..], &[]] {
        let directories = [
            (1, directory(OLD, 20, &[1, 2, 4])),
            (2, directory(OLD, 20, &[1, 2, 4])),
            (3, directory(OLD, 10, &[1, 2, 3])),
        ];
        let known = known(&[4], removed);
        assert_eq!(started(&known, directories), Some(vec![1, 2, 4]));
    }
}

#[test]
fn old_replicas_with_newer_logs_do_not_start_beside_a_recovered_one() {
    for removed in [&[1, 2][..], &[]] {
        let directories = [
            (1, directory(OLD, 20, &[1, 2, 3])),
            (2, directory(OLD, 20, &[1, 2, 3])),
            (3, directory(RECOVERED, 10, &[3])),
        ];
        assert_eq!(started(&known(&[], removed), directories), Some(vec![3]));
    }
}

#[test]
fn old_replicas_do_not_return_beside_a_recovered_one_whose_log_is_corrupt() {
    let corrupt = Directory {
        log: Err(Unusable::Other(String::new())),
        ..directory(RECOVERED, 10, &[3])
    };
    let old = directory(OLD, 20, &[1, 2, 3]);
    let directories = [(1, old.clone()), (2, old), (3, corrupt)];
    assert_eq!(started(&known(&[], &[1, 2]), directories), None);
}

#[test]
fn old_replicas_do_not_return_beside_a_recovered_one_that_is_listed_as_removed() {
    let directories = [
        (1, directory(OLD, 20, &[1, 2, 3])),
        (2, directory(OLD, 20, &[1, 2, 3])),
        (4, directory(RECOVERED, 10, &[2, 4])),
    ];
    assert_eq!(started(&known(&[], &[1, 3, 4]), directories), None);
}

#[test]
fn a_leader_starts_if_only_its_own_log_has_its_removal() {
    let directories = [
        (1, directory(OLD, 21, &[2])),
        (2, changing(20, &[1, 2], &[2])),
    ];
    assert_eq!(started(&known(&[], &[3]), directories), Some(vec![1, 2]));
}

#[test]
fn a_replica_starts_until_a_majority_has_its_removal() {
    let started_with = |removal_is_on: &[NodeId]| {
        let directories = [1, 2, 3, 4].map(|id| {
            if removal_is_on.contains(&id) {
                (id, directory(OLD, 21, &[1, 2, 4]))
            } else {
                (id, changing(20, &[1, 2, 3, 4], &[1, 2, 4]))
            }
        });
        started(&known(&[4], &[]), directories)
    };
    assert_eq!(started_with(&[1]), Some(vec![1, 2, 3, 4]));
    assert_eq!(started_with(&[1, 2]), Some(vec![1, 2, 4]));
}

#[test]
fn an_old_member_is_refused_only_if_its_own_cluster_could_serve() {
    let started_with = |old_voters: &[NodeId]| {
        let directories = [
            (2, directory(OLD, 10, old_voters)),
            (4, directory(RECOVERED, 20, &[2, 4, 5])),
            (5, directory(RECOVERED, 20, &[2, 4, 5])),
        ];
        started(&known(&[4, 5], &[1, 3]), directories)
    };
    assert_eq!(started_with(&[1, 2, 3]), Some(vec![4, 5]));
    assert_eq!(started_with(&[2]), None);
}

#[test]
fn a_removed_replica_does_not_return_beside_founders_that_have_bootstrapped_again() {
    for last_index in [5, 20] {
        let directories = [
            (1, bootstrapped(2)),
            (2, bootstrapped(1)),
            (3, directory(OLD, last_index, &[1, 2, 3])),
        ];
        assert_eq!(started(&known(&[], &[3]), directories), Some(vec![1, 2]));
    }
}

#[test]
fn a_log_does_not_retire_a_replica_that_it_has_never_met() {
    let directories = [
        (1, directory(OLD, 20, &[1, 2, 3])),
        (2, directory(OLD, 20, &[1, 2, 3])),
        (4, changing(10, &[1, 2, 3], &[1, 2, 3, 4])),
    ];
    let all = Some(vec![1, 2, 3, 4]);
    assert_eq!(started(&known(&[4], &[]), directories), all);
}

#[test]
fn founders_that_have_bootstrapped_again_do_not_serve_beside_a_listed_original() {
    let original = directory(OLD, 5, &[1, 2, 3]);
    let corrupt = Directory {
        log: Err(Unusable::Other(String::new())),
        met: [].into(),
        ..original.clone()
    };
    for third in [original, corrupt] {
        let directories = [(1, bootstrapped(2)), (2, bootstrapped(1)), (3, third)];
        assert_eq!(started(&known(&[], &[]), directories), None);
    }
}

#[test]
fn a_majority_does_not_bootstrap_beside_a_log_whose_record_of_peers_is_gone() {
    let survivor = Directory {
        met: [].into(),
        ..directory(OLD, 5, &[1, 2, 3])
    };
    assert_eq!(started(&known(&[], &[]), [(3, survivor)]), None);
}

#[test]
fn members_with_another_launcher_may_be_needed_for_the_majority() {
    let directories = [(1, directory(OLD, 20, &[1, 4, 5]))];
    let plan = decide(&known(&[], &[2, 3]), &named(directories)).unwrap();
    assert_eq!((plan.started, plan.awaited), ([1].into(), [4, 5].into()));
}

#[test]
fn an_unlisted_member_starts_only_if_the_majority_needs_it() {
    let mut member = directory(OLD, 20, &[1, 2, 4]);
    member.met.insert(4, String::new());
    let all = [1, 2, 4].map(|id| (id, member.clone()));
    assert_eq!(started(&known(&[], &[3]), all), Some(vec![1, 2]));
    let needed = [1, 4].map(|id| (id, member.clone()));
    assert_eq!(started(&known(&[], &[3]), needed), Some(vec![1, 2, 4]));
}

#[test]
fn the_advice_recovers_from_the_newest_log_that_recover_accepts() {
    let voters = [1, 2, 3, 4, 5];
    let directories = named([
        (1, directory(OLD, 20, &voters)),
        (2, directory(OLD, 10, &voters)),
    ]);
    for (recoverable, survivor) in [(&[1, 2][..], Some(1)), (&[2], Some(2)), (&[], None)] {
        let remedies = remedy::find_all(&known(&[4, 5], &[]), &directories, recoverable);
        let recovered = remedies.first().and_then(|remedy| remedy.recovered);
        assert_eq!(recovered, survivor);
    }
}

#[test]
fn older_logs_wait_until_they_are_needed() {
    let older = directory(OLD, 20, &[1, 2, 3]);
    let directories = named([
        (1, older.clone()),
        (2, older),
        (3, directory(OLD, 21, &[1, 2, 3])),
    ]);
    let order = decide(&known(&[], &[]), &directories).unwrap().order;
    assert_eq!(order.deferred(), [2].into());
    assert_eq!(order.deferred_without(&[1].into()), Some([].into()));
    assert_eq!(order.deferred_without(&[3].into()), None);

    // A leader with a full disk passes its log on.
    let mut order = order;
    assert!(!order.advance(1, (1, 20)));
    assert!(order.advance(1, (2, 22)));
    assert_eq!(order.deferred_without(&[3].into()), Some([].into()));
}

/// The directory of a founder whose log has this base, and then terms that end with these entries.
fn with_terms(ends: &[(Term, LogIndex)]) -> Directory {
    let mut directory = directory(OLD, 0, &[1, 2, 3]);
    let log = directory.log.as_mut().unwrap();
    let (last, earlier) = ends.split_last().unwrap();
    (log.last, log.earlier, log.current_term) = (*last, earlier.to_vec(), 9);
    directory
}

#[test]
fn only_a_conflict_with_an_entry_that_may_be_committed_is_refused() {
    let is_refused = |logs: [&[(Term, LogIndex)]; 3]| {
        let directories = named([1, 2, 3].map(|id| (id, with_terms(logs[id as usize - 1]))));
        let refusal = decide(&known(&[], &[]), &directories).err();
        assert_matches!(refusal, None | Some(Refusal::Conflict));
        refusal.is_some()
    };
    let newest = &[(0, 0), (1, 10), (5, 11)];
    let prefix = &[(0, 0), (1, 10)];
    let longer = &[(0, 0), (1, 11)];
    assert!(!is_refused([prefix, prefix, newest]));
    assert!(!is_refused([prefix, longer, newest]));
    assert!(is_refused([longer, longer, newest]));
    // The two logs conflict with each other too, after the entry that they share, or at once.
    assert!(is_refused([
        &[(0, 0), (1, 11), (2, 12)],
        &[(0, 0), (1, 12), (3, 13)],
        newest
    ]));
    assert!(!is_refused([&[(0, 0), (1, 10), (2, 12)], longer, newest]));

    // A log drops only committed entries, and its dropped ones count for no other log's majority.
    assert!(is_refused([&[(1, 30), (1, 40)], prefix, newest]));
    let dropped = &[(5, 30), (5, 40)];
    assert!(!is_refused([longer, dropped, &[(0, 0), (1, 10), (5, 41)]]));
    assert!(!is_refused([prefix, prefix, dropped]));
}

#[test]
fn a_directory_that_the_user_may_not_read_is_not_taken_for_a_corrupt_one() {
    let refusal = |unusable: Unusable, first: NodeId| {
        let mut directories = named([1, 2, 3].map(|id| (id, directory(OLD, 20, &[1, 2, 3]))));
        for (_, directory) in directories.range_mut(first..) {
            directory.log = Err(unusable.clone());
        }
        decide(&known(&[], &[]), &directories).err()
    };
    assert_eq!(refusal(Unusable::Other(String::new()), 3), None);
    for first in 1..=3 {
        assert_eq!(refusal(Unusable::Denied, first), Some(Refusal::Denied));
    }
}

fn recording(entry: (Term, LogIndex), mut directory: Directory) -> Directory {
    directory.log.as_mut().unwrap().record = Some(entry);
    directory
}

#[test]
fn a_record_protects_a_minority_only_if_its_own_log_holds_it() {
    let refusal = |record, others: &[(Term, LogIndex)]| {
        let whole = recording(record, with_terms(&[(0, 0), (1, 10), (2, 40)]));
        let directories = named([(1, whole), (2, with_terms(others)), (3, with_terms(others))]);
        decide(&known(&[], &[]), &directories).err()
    };
    let later_term = &[(0, 0), (1, 10), (2, 11), (3, 12)];
    assert_eq!(refusal((2, 12), later_term), Some(Refusal::LostCommit));
    // The later entries are an old leader's uncommitted ones.
    assert_eq!(refusal((2, 11), later_term), None);
    assert_eq!(refusal((2, 41), later_term), None);
    assert_eq!(refusal((1, 12), later_term), None);
    // The others are a prefix, or have dropped the entry.
    assert_eq!(refusal((2, 40), &[(0, 0), (1, 10)]), None);
    assert_eq!(refusal((2, 40), &[(3, 50), (3, 60)]), None);
}

#[test]
fn older_copies_do_not_elect_a_leader_without_a_recorded_entry() {
    let refusal = |id, newest: &Directory, record| {
        let older = directory(OLD, 10, &[1, 2, 3]);
        let newest = recording(record, newest.clone());
        let directories = named([(1, older.clone()), (2, older), (id, newest)]);
        decide(&known(&[4], &[]), &directories).err()
    };
    // A learner cannot lead, and the other log needs the votes of both copies.
    let learner = directory(OLD, 21, &[1, 2, 3]);
    for (id, newest) in [(4, learner), (3, changing(21, &[1, 2, 3], &[1, 2]))] {
        assert_eq!(refusal(id, &newest, (1, 10)), None);
        assert_eq!(refusal(id, &newest, (1, 20)), Some(Refusal::LostCommit));
    }
}

#[test]
fn a_fork_in_an_earlier_term_divides_the_logs_into_two_sides() {
    // All logs agree on the entry of term 3. Replica 5 is from before the fork, and replica 4 lags behind on its side.
    let whole: &[_] = &[(0, 0), (1, 10), (2, 20), (3, 21)];
    let logs = [
        whole,
        whole,
        whole,
        &[(0, 0), (1, 10), (2, 15)],
        &whole[..2],
    ];
    let mut directories = named([1, 2, 3, 4, 5].map(|id| (id, with_terms(logs[id as usize - 1]))));
    let listing = known(&[4, 5], &[]);
    hash_term_ends(&mut directories, |_, (_, index)| Some(index));
    assert_matches!(decide(&listing, &directories), Ok(_));

    hash_term_ends(&mut directories, |number, (term, _)| {
        Some(u64::from(term == 2 && [3, 4].contains(&number)))
    });
    assert_eq!(decide(&listing, &directories), Err(Refusal::Fork));
    let remedies = remedy::find_all(&listing, &directories, &[1, 2, 3, 4, 5]);
    let choices: Vec<_> = remedies
        .into_iter()
        .map(|remedy| (remedy.moved_away, remedy.recovered))
        .collect();
    assert_eq!(
        choices,
        [([3, 4].into(), None), ([1, 2, 4, 5].into(), Some(3))]
    );
}

#[test]
fn a_log_that_needs_the_whole_older_majority_starts_unless_that_has_forgotten_its_term() {
    let started_with = |current_term| {
        let mut newest = changing(21, &[1, 2, 3], &[1, 2]);
        let mut older = directory(OLD, 20, &[1, 2, 3]);
        let log = newest.log.as_mut().unwrap();
        (log.last, log.current_term) = ((2, 21), 2);
        log.earlier.push((1, 20));
        older.log.as_mut().unwrap().current_term = current_term;
        let directories = named([(1, older.clone()), (2, older), (3, newest)]);
        decide(&known(&[], &[]), &directories).map(|plan| plan.order.deferred())
    };
    assert_eq!(started_with(2), Ok([].into()));
    assert_eq!(started_with(1), Err(Refusal::OutdatedMajority));
}

#[test]
fn a_majority_may_lack_the_beginning_of_a_change_but_not_its_end() {
    let started_with = |newest: Directory| {
        let older = directory(OLD, 20, &[1, 2, 3]);
        let directories = [(1, older.clone()), (2, older), (4, newest)];
        started(&known(&[4], &[]), directories)
    };
    let begun = changing(21, &[1, 2, 3], &[1, 2, 3, 4]);
    assert_eq!(started_with(begun), Some(vec![1, 2, 3, 4]));
    assert_eq!(started_with(directory(OLD, 22, &[1, 2, 3, 4])), None);
}

#[test]
fn removed_replicas_with_longer_logs_do_not_displace_a_restored_cluster_that_has_run() {
    let restored = directory(OLD, 10, &[1, 2, 3]);
    let original = directory(OLD, 30, &[3, 4, 5]);
    let directories = named([
        (1, restored.clone()),
        (2, restored),
        (4, original.clone()),
        (5, original),
    ]);
    let plan = decide(&known(&[], &[4, 5]), &directories).unwrap();
    assert_eq!(plan.started, [1, 2, 3].into());
    assert_eq!(&plan.unused - &plan.superseded, [4, 5].into());
}

#[test]
fn without_the_file_only_a_running_member_is_awaited() {
    let directories = named([(1, directory(OLD, 10, &[1, 2]))]);
    let mut listing = Listing::new(None, 1);
    assert_eq!(decide(&listing, &directories), Err(Refusal::NoMajority));
    listing.running_elsewhere.insert(2);
    let plan = decide(&listing, &directories).unwrap();
    assert_eq!((plan.started, plan.awaited), ([1].into(), [2].into()));
    assert!(!plan.removed.contains(&2));
}

#[test]
fn a_refusal_has_its_reason() {
    let old = directory(OLD, 20, &[1, 2, 3]);
    let corrupt = Directory {
        log: Err(Unusable::Other(String::new())),
        met: [].into(),
        ..old.clone()
    };
    let mut misnamed = named([(1, old.clone()), (2, old.clone())]);
    let second = misnamed.remove(&2).unwrap();
    misnamed.insert(3, second);
    let recovered = |name: &str, id| (id, directory(name, 20, &[id]));
    let emptied_majority = |third| named([(1, bootstrapped(2)), (2, bootstrapped(1)), (3, third)]);
    let after_change = directory(OLD, 22, &[1, 2, 3, 4]);
    for (directories, reason) in [
        (named([(1, old.clone())]), Refusal::NoMajority),
        (named([]), Refusal::NoDirectory),
        (misnamed, Refusal::Misnamed),
        (
            named([recovered(RECOVERED, 1), recovered("c.recovered-2", 2)]),
            Refusal::SeparateClusters,
        ),
        (emptied_majority(old.clone()), Refusal::SeparateClusters),
        (emptied_majority(corrupt), Refusal::Stranger),
        (
            named([(1, old.clone()), (2, old), (3, after_change)]),
            Refusal::OutdatedMajority,
        ),
    ] {
        assert_eq!(decide(&known(&[], &[]), &directories), Err(reason));
    }
}

#[test]
fn only_the_directory_of_a_member_is_left_for_the_user_to_start() {
    let member = directory(OLD, 20, &[1, 2, 4]);
    let started_by_user = |id, directory| {
        let directories = named([(1, member.clone()), (2, member.clone()), (id, directory)]);
        let plan = decide(&known(&[], &[3]), &directories).unwrap();
        assert_eq!(plan.unused, [id].into());
        !plan.started_by_user.is_empty()
    };
    assert!(started_by_user(4, member.clone()));
    assert!(!started_by_user(5, member.clone()));
    assert!(!started_by_user(4, directory("other", 20, &[4])));
}
