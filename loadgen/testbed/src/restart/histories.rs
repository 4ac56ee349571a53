//! Tests the decision after all short histories of a data directory, against the truth of
//! `model.rs`.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use telegraft_cluster::raft::NodeId;

use super::decision::{Loss, Plan, Refusal, decide};
use super::model::{Change, End, Ids, Stored, World, fingerprint};
use super::remedy;

#[derive(Clone, Copy, Debug)]
enum Step {
    /// Starts the cluster, sends a message, and stops it cleanly.
    Run(Option<Change>),
    /// The same without a change, but all replicas are killed.
    RunAndCrash,
    BackUp(NodeId),
    /// Starts the backup elsewhere, as a user does to check it.
    StartBackup,
    /// The same with a message, in a term that the original has used too.
    WriteToBackup {
        is_longer: bool,
    },
    Lose(NodeId),
    LoseAll,
    LoseListing,
    /// Removes everything but the entries that do not count.
    StartAfresh {
        /// Whether the next chat gets the id of the first one.
        reuses_id: bool,
    },
    /// Puts the backup into the data directory under another name.
    Misplace,
    /// Puts the backup in the place of this replica's directory.
    RestoreAs(NodeId),
    Recover(NodeId),
}

fn steps(world: &World) -> Vec<Step> {
    let mut steps = vec![
        Step::Run(None),
        Step::RunAndCrash,
        Step::Run(Some(Change::Add)),
        Step::LoseAll,
        Step::LoseListing,
        Step::StartAfresh { reuses_id: false },
    ];
    // Only one size has this step, to keep the other searches short.
    if world.listing.founders == 3 {
        steps.push(Step::StartAfresh { reuses_id: true });
    }
    for &old in &world.listing.listed {
        let changes = [true, false].map(|is_told| Change::Replace { old, is_told });
        steps.extend(changes.map(|change| Step::Run(Some(change))));
    }
    for &number in world.directories.keys() {
        steps.extend([Step::BackUp, Step::Lose, Step::Recover].map(|step| step(number)));
    }
    if let Some(backup) = &world.backup {
        let mut ids = &world.listing.listed | &world.listing.removed;
        ids.insert(backup.replica);
        ids.insert(ids.last().unwrap() + 1);
        steps.extend(ids.into_iter().map(Step::RestoreAs));
        steps.extend([Step::Misplace, Step::StartBackup]);
        steps.extend([true, false].map(|is_longer| Step::WriteToBackup { is_longer }));
    }
    steps
}

/// Returns none if the step is not possible. A run follows the `plan`, which is that of `world`.
fn after(world: &World, plan: Option<&Plan>, step: Step) -> Option<World> {
    let mut world = world.clone();
    match step {
        Step::Run(change) => world.run(plan?, change, End::CleanStop)?,
        Step::RunAndCrash => world.run(plan?, None, End::Crash)?,
        Step::BackUp(number) => {
            world.backup = Some(Stored {
                is_users_choice: true,
                ..world.directories[&number].clone()
            });
        }
        Step::StartBackup => world.start_backup()?,
        Step::WriteToBackup { is_longer } => world.write_to_backup(is_longer)?,
        Step::Lose(number) => world.directories.retain(|other, _| *other != number),
        Step::LoseAll => world.directories.clear(),
        Step::LoseListing => world.lose_listing(),
        Step::StartAfresh { reuses_id } => {
            world.reuses_id = reuses_id;
            world.directories.clear();
            world.lose_listing();
            world.other_entries = [".DS_Store", "lost+found"].into();
        }
        Step::Misplace => world.other_entries.extend(["node-1.bak"]),
        Step::RestoreAs(number) => world.directories.extend([(number, world.backup.clone()?)]),
        Step::Recover(number) => world.recover(number)?,
    }
    Some(world)
}

fn plan(world: &World) -> Option<Plan> {
    world
        .new_chat()
        .or_else(|| decide(&world.listing, &world.files()).ok())
}

fn require(holds: bool, rule: &'static str) -> Result<(), &'static str> {
    holds.then_some(()).ok_or(rule)
}

/// The results of the checks that have passed, by the fingerprint of their input. Many histories differ only in what
/// a check does not read, so it runs once for all of them.
#[derive(Default)]
struct Passed {
    crashes: HashSet<u64>,
    restores: HashSet<u64>,
    failures: HashSet<u64>,
    decisions: HashMap<u64, Outcome>,
    /// The messages that are served after the user has followed an advice.
    repairs: HashMap<u64, BTreeSet<u64>>,
}

/// What the order of a start depends on: the voters of each started replica, and how the ends of their logs compare.
fn election_fingerprint(world: &World, plan: &Plan) -> u64 {
    let started = world.started(plan);
    let logs = started.iter().map(|up| {
        let ranks = started.iter().map(|other| up.end().cmp(&other.end()));
        (up.replica, &up.voters, ranks.collect::<Vec<_>>())
    });
    fingerprint(&(&plan.started, logs.collect::<Vec<_>>()))
}

/// Checks which directories a start uses.
fn check_choice(world: &World, plan: &Plan) -> Result<(), &'static str> {
    let started = world.started(plan);
    require(
        !started.is_empty(),
        "only an empty directory gets a new chat",
    )?;
    let has_id = started.iter().all(|up| up.cluster_id == plan.cluster_id);
    require(has_id, "the chat keeps its id")?;
    let is_one = started.iter().all(|up| up.cluster == started[0].cluster);
    require(is_one, "it starts one cluster")?;
    for (number, stored) in &world.directories {
        if plan.started.contains(number) {
            require(stored.replica == *number, "it starts the right replica")?;
        } else {
            require(plan.unused.contains(number), "it names what it leaves")?;
        }
    }
    let has_run = world.directories.values().any(|stored| stored.last > 0);
    let is_new = started.iter().all(|stored| stored.last == 0);
    require(!(is_new && has_run), "it begins no cluster beside data")
}

fn is_on_half(replicas: &[&Stored], voters: &Ids, message: u64) -> bool {
    let holders = replicas
        .iter()
        .filter(|up| voters.contains(&up.replica) && up.messages.contains(&message));
    holders.count() * 2 >= voters.len()
}

/// Lets each replica, and each pair of them, fail at its start, if all have a directory and some have older logs.
fn check_failures(world: &World, plan: &Plan, passed: &mut Passed) -> Result<(), &'static str> {
    let mut voters = world.started(plan);
    voters.retain(|up| up.voters.contains(&up.replica));
    let newest_without = |absent: &Ids| {
        let present = voters.iter().filter(|up| !absent.contains(&up.replica));
        present.map(|up| up.end()).max()
    };
    let newest = newest_without(&Ids::new());
    if voters.iter().all(|up| Some(up.end()) == newest) || !plan.bootstrapped.is_empty() {
        return Ok(());
    }
    if !passed.failures.insert(election_fingerprint(world, plan)) {
        return Ok(());
    }
    let deferred = plan.order.deferred();
    for &one in &plan.started {
        for &other in plan.started.range(one..) {
            let failed = Ids::from([one, other]);
            let still_wait = plan.order.deferred_without(&failed);
            let has_newest = newest_without(&failed) == newest;
            require(
                still_wait.is_some() || !has_newest,
                "a failure stops no start that has the newest log",
            )?;
            let waiting = &deferred & still_wait.as_ref().unwrap_or(&deferred);
            let leader = world.elect_without(plan, &(&failed | &waiting));
            let has_majority = world.elect_without(plan, &failed).is_some();
            require(
                leader.is_some() || still_wait.is_none() || !has_majority,
                "a start that goes on after a failure elects a leader",
            )?;
            require(
                leader.is_none_or(|leader| Some(leader.end()) >= newest),
                "no failure lets an older log win",
            )?;
        }
        let (mut order, corrupt) = (plan.order.clone(), Ids::from([one]));
        order.forget(one);
        let still_wait = order.deferred_without(&corrupt);
        let waiting = &deferred & &still_wait.ok_or("a corrupt log stops no start")?;
        let leader = world.elect_without(plan, &(&corrupt | &waiting));
        require(
            leader.is_some() == world.elect_without(plan, &corrupt).is_some(),
            "a majority serves without a corrupt log",
        )?;
    }
    Ok(())
}

/// Checks a start, and returns the log that it serves.
fn check_start(world: &World, plan: &Plan) -> Result<Stored, &'static str> {
    check_choice(world, plan)?;
    let started = world.started(plan);
    let mut prepared = world.clone();
    prepared.prepare(plan);
    let served = prepared.elect(plan).ok_or("its replicas elect a leader")?;
    require(
        !world.has_recorded_beyond(&served),
        "it serves each message that is recorded as committed",
    )?;
    require(
        !world.has_fork(served.cluster),
        "it starts no side of a fork",
    )?;
    // Beside a later term, the unrecorded messages of a minority look like the unacknowledged ones of a crash.
    let mut copies = started.iter().copied().chain(&world.backup);
    let is_fork = copies.any(|copy| copy.has_run_elsewhere);
    let has_all = started.iter().all(|up| {
        let mut missing = up.messages.difference(&served.messages);
        missing.all(|message| is_fork && !is_on_half(&started, &up.voters, *message))
    });
    require(has_all, "it serves the messages of all its replicas")?;
    for number in &plan.superseded {
        let is_served = served
            .messages
            .is_superset(&world.directories[number].messages);
        require(is_served, "it warns of each directory with other messages")?;
    }
    let last_run = &world.last_run;
    let is_users_choice = started.iter().any(|stored| stored.is_users_choice);
    let has_last_run = |stored: &Stored| stored.messages.is_superset(&last_run.messages);
    let has_trace = world.listing.is_recorded || world.directories.values().any(has_last_run);
    let is_complete = served.messages.is_superset(&last_run.messages);
    require(
        is_complete || is_users_choice || !has_trace || plan.loss.is_some(),
        "it warns of missing messages",
    )?;

    prepared
        .run(plan, None, End::CleanStop)
        .ok_or("it acknowledges a write")?;
    let again = self::plan(&prepared).ok_or("it starts a second time")?;
    let is_same = prepared
        .elect(&again)
        .is_some_and(|leader| leader.messages == prepared.last_run.messages);
    require(is_same, "the second start has the first one's messages")?;
    require(again.loss.is_none(), "the second start warns of no loss")?;
    Ok(served)
}

/// Whether a majority of the last run is untouched, and no listed replica belongs to another
/// cluster that `recover` has made, or from which it has made this one.
fn must_continue(world: &World) -> bool {
    let last_run = &world.last_run;
    let mut intact = last_run.directories.clone();
    intact.retain(|id, stored| {
        world.directories.get(id).is_some_and(|now| {
            (now.replica, now.cluster, now.last) == (*id, stored.cluster, stored.last)
        })
    });
    let Some(ours) = intact.values().next() else {
        return false;
    };
    let is_contested = world.directories.iter().any(|(number, other)| {
        world.listing.listed.contains(number)
            && other.replica == *number
            && other.cluster != ours.cluster
            && (world.listing.is_recorded
                || !ours.origins.contains(&other.cluster)
                || last_run.voters.contains(number))
            && !(other.origins.is_empty() && ours.origins.is_empty() && world.listing.is_recorded)
    });
    // Without `cluster.json`, old founders have precedence over the replicas that joined.
    let is_outranked = !world.listing.is_recorded
        && intact.keys().all(|id| *id > world.listing.founders)
        && world
            .directories
            .values()
            .any(|other| other.cluster != ours.cluster);
    intact.len() * 2 > last_run.voters.len() && !is_contested && !is_outranked
}

/// Checks the start after the user has followed an advice, and returns the messages that it serves.
fn check_repair(repaired: &World) -> Result<BTreeSet<u64>, &'static str> {
    let mut repaired = repaired.clone();
    let mut start = plan(&repaired).ok_or("the advice leads to a start")?;
    if !start.awaited.is_empty() {
        // A lost member that no file lists looks like one with another launcher. The start's warning advises `recover`.
        check_choice(&repaired, &start)?;
        require(
            repaired.elect(&start).is_none(),
            "it waits only without a majority",
        )?;
        let started = repaired.started(&start).into_iter();
        let newest = started.max_by_key(|up| up.end()).map(|up| up.replica);
        repaired.prepare(&start);
        newest
            .and_then(|id| repaired.recover(id))
            .ok_or("`recover` accepts the survivor")?;
        start = plan(&repaired).ok_or("the warning leads to a start")?;
    }
    let served = check_start(&repaired, &start)?;
    require(served.last > 0, "the advice leads to no empty log")?;
    Ok(served.messages)
}

/// Follows each advice of a refusal, and checks that the advice leaves out no messages.
fn check_refusal(world: &World, passed: &mut Passed) -> Result<(), &'static str> {
    let recoverable: Vec<NodeId> = world.directories.keys().copied().collect();
    let mut offered = Vec::new();
    for remedy in remedy::find_all(&world.listing, &world.files(), &recoverable) {
        let mut repaired = world.clone();
        repaired.follow(&remedy);
        // The user has chosen what to lose.
        repaired.last_run = Default::default();
        offered.push(match passed.repairs.entry(repaired.start_fingerprint()) {
            Entry::Occupied(known) => known.get().clone(),
            Entry::Vacant(new) => new.insert(check_repair(&repaired)?).clone(),
        });
    }
    for stored in world.directories.values() {
        let is_offered = offered.iter().any(|all| all.is_superset(&stored.messages));
        let is_member = stored.voters.contains(&stored.replica);
        require(
            is_offered || !is_member || stored.messages.is_empty(),
            "an advice serves each member's messages",
        )?;
    }
    Ok(())
}

/// If only a record has caused the refusal, checks that it prevents a loss. Also checks the start without any record.
fn check_stop_by_record(world: &World, passed: &mut Passed) -> Result<(), &'static str> {
    let mut unrecorded = world.without_records();
    let Some(plan) = plan(&unrecorded) else {
        return Ok(());
    };
    if world
        .directories
        .values()
        .any(|stored| stored.has_run_elsewhere)
    {
        // A backup that was started has recorded an entry of its own, even if it has no message of its own.
        return check_decision(&unrecorded, passed).map(drop);
    }
    unrecorded.prepare(&plan);
    let served = unrecorded.elect(&plan);
    require(
        served.is_some_and(|served| world.has_recorded_beyond(&served)),
        "a record stops only a start that would lose a message",
    )
}

/// Follows the advice on a backup, which must work after any history.
fn check_restore(world: &World, backup: &Stored) -> Result<(), &'static str> {
    let mut restored = world.clone();
    restored.directories = [(backup.replica, backup.clone())].into();
    if restored.recover(backup.replica).is_none() {
        return Ok(());
    }
    let plan = plan(&restored).ok_or("a restored backup starts")?;
    let served = restored.elect(&plan).map(|leader| leader.messages);
    require(
        served.as_ref() == Some(&backup.messages),
        "a restored backup is served",
    )
}

/// Checks the start after a run, if only one of its replicas keeps its latest directory.
fn check_older_copies(world: &World, passed: &mut Passed) -> Result<(), &'static str> {
    for kept in world.last_run.directories.keys() {
        for (copies, may_be_crash) in [(0, false), (1, true)] {
            let mut world = world.clone();
            world.rewind(copies, *kept);
            let Some(plan) = plan(&world) else {
                require(!may_be_crash, "a crash causes no refusal")?;
                check_stop_by_record(&world, passed)?;
                check_refusal(&world, passed)?;
                continue;
            };
            check_failures(&world, &plan, passed)?;
            let served = world.elect(&plan).map(|leader| leader.messages);
            require(
                served == Some(world.last_run.messages.clone()),
                "the newest log wins",
            )?;
        }
    }
    Ok(())
}

/// Checks the start after two leaders in a row have crashed, each with an entry that only it has stored.
fn check_crashed_leaders(world: &World) -> Result<(), &'static str> {
    let voters: Ids = world.last_run.directories.keys().copied().collect();
    for &first in &voters {
        // The second leader needs a majority without the first one, whose log is longer.
        let has_majority = (voters.len() - 1) * 2 > world.last_run.voters.len();
        for &second in voters.iter().filter(|id| **id != first && has_majority) {
            let mut world = world.clone();
            world.crash_leaders(first, second);
            let plan = plan(&world).ok_or("a crash causes no refusal")?;
            let served = world.elect(&plan).map(|leader| leader.messages);
            require(
                served == Some(world.last_run.messages.clone()),
                "a crash loses no message",
            )?;
        }
    }
    Ok(())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    NewChat,
    Continued,
    Started,
    WarnedOfLoss,
    Waiting,
    Refused(Refusal),
}

fn check(world: &World, may_crash: bool, passed: &mut Passed) -> Result<Outcome, &'static str> {
    if let Some(backup) = &world.backup
        && passed
            .restores
            .insert(fingerprint(&(&world.listing, backup)))
    {
        check_restore(world, backup)?;
    }
    let key = world.start_fingerprint();
    if may_crash && passed.crashes.insert(key) {
        check_crashed_leaders(world)?;
        check_older_copies(world, passed)?;
    }
    let outcome = match passed.decisions.get(&key) {
        Some(outcome) => *outcome,
        None => check_decision(world, passed)?,
    };
    passed.decisions.insert(key, outcome);
    require(
        world.backup.is_some()
            || !matches!(
                outcome,
                Outcome::Refused(Refusal::Fork | Refusal::LostCommit)
            ),
        "only a backup leads to a fork, or to a lost commit",
    )?;
    Ok(outcome)
}

/// Checks the start, or the refusal, that the directories lead to.
fn check_decision(world: &World, passed: &mut Passed) -> Result<Outcome, &'static str> {
    if world.new_chat().is_some() {
        let has_traces = ["node-1.log", "node-1.bak"]
            .iter()
            .any(|name| world.other_entries.contains(name));
        return require(!has_traces, "no new chat begins beside an old one")
            .map(|()| Outcome::NewChat);
    }
    let plan = match decide(&world.listing, &world.files()) {
        Ok(plan) => plan,
        Err(refusal) => {
            let mut last_run = world.last_run.directories.values();
            let has_rival = world.directories.values().any(|it| it.has_run_elsewhere)
                || last_run
                    .any(|log| world.has_recorded_beyond(log) || world.has_fork(log.cluster));
            require(
                has_rival || !must_continue(world),
                "an intact majority starts",
            )?;
            if refusal == Refusal::LostCommit {
                check_stop_by_record(world, passed)?;
            }
            return check_refusal(world, passed).map(|()| Outcome::Refused(refusal));
        }
    };
    if !plan.awaited.is_empty() {
        // A lost member that no file lists looks like one with another launcher. Nothing is served.
        check_choice(world, &plan)?;
        let is_stuck = world.elect(&plan).is_none() && !must_continue(world);
        return require(is_stuck, "it waits only without a majority").map(|()| Outcome::Waiting);
    }
    let served = check_start(world, &plan)?;
    check_failures(world, &plan, passed)?;
    if must_continue(world) {
        let is_calm = matches!(plan.loss, None | Some(Loss::Recovered(_)));
        let is_whole = served.messages == world.last_run.messages && is_calm;
        return require(is_whole, "an intact majority is served").map(|()| Outcome::Continued);
    }
    Ok(match plan.loss {
        Some(_) => Outcome::WarnedOfLoss,
        None => Outcome::Started,
    })
}

/// Checks each state that up to `length` steps reach, the shortest histories first. After a run among the first
/// `crash_length` steps, it also tries each crash of leaders and each mix of older copies, which takes most of the time.
/// Returns how often each outcome occurs.
fn check_histories(first: World, length: usize, crash_length: usize) -> BTreeMap<Outcome, usize> {
    let mut passed = Passed::default();
    let mut seen = HashSet::new();
    let mut outcomes = BTreeMap::<Outcome, usize>::new();
    let mut frontier = vec![(first, Vec::new())];
    for depth in 1..=length {
        for (world, history) in std::mem::take(&mut frontier) {
            let start = plan(&world);
            for step in steps(&world) {
                let next = after(&world, start.as_ref(), step)
                    .filter(|next| seen.insert(fingerprint(next)));
                let Some(next) = next else {
                    continue;
                };
                let history = [&history[..], &[step]].concat();
                let may_crash =
                    matches!(step, Step::Run(_) | Step::RunAndCrash) && depth <= crash_length;
                let outcome = check(&next, may_crash, &mut passed).unwrap_or_else(|rule| {
                    panic!("broken: {rule}\n{history:?}\n{:?}\n{next:?}", plan(&next))
                });
                *outcomes.entry(outcome).or_default() += 1;
                if depth < length {
                    frontier.push((next, history));
                }
            }
        }
    }
    println!("up to {length} steps: {outcomes:?}");
    for outcome in [
        Outcome::NewChat,
        Outcome::Continued,
        Outcome::Started,
        Outcome::Refused(Refusal::NoDirectory),
    ] {
        assert!(
            outcomes.contains_key(&outcome),
            "{outcome:?} occurs: {outcomes:?}"
        );
    }
    outcomes
}

#[track_caller]
fn assert_both_proofs_refuse(outcomes: &BTreeMap<Outcome, usize>) {
    for refusal in [Refusal::Fork, Refusal::LostCommit] {
        assert!(
            outcomes.contains_key(&Outcome::Refused(refusal)),
            "{refusal:?} occurs: {outcomes:?}"
        );
    }
}

fn after_all(world: World, steps: &[Step]) -> World {
    steps.iter().fold(world, |world, step| {
        after(&world, plan(&world).as_ref(), *step).unwrap()
    })
}

fn after_first_run(founders: NodeId) -> World {
    let steps = [Step::StartAfresh { reuses_id: true }, Step::Run(None)];
    after_all(World::half_started(founders, 0), &steps)
}

#[test]
fn all_histories_of_one_founder_obey_the_rules() {
    assert_both_proofs_refuse(&check_histories(after_first_run(1), 5, 4));
}

#[test]
#[ignore = "slow: CI runs it"]
fn all_histories_of_three_founders_obey_the_rules() {
    assert_both_proofs_refuse(&check_histories(after_first_run(3), 4, 3));
}

#[test]
fn all_histories_of_five_founders_obey_the_rules() {
    check_histories(after_first_run(5), 3, 2);
}

/// A restore that loses messages takes many steps, so these histories begin after the first of them.
#[test]
fn all_histories_with_a_backup_that_has_run_obey_the_rules() {
    let uses = [
        Step::StartBackup,
        Step::WriteToBackup { is_longer: false },
        Step::WriteToBackup { is_longer: true },
    ];
    for run in [Step::Run(None), Step::RunAndCrash] {
        for usage in uses {
            let steps = [Step::BackUp(3), run, usage];
            check_histories(after_all(after_first_run(3), &steps), 2, 1);
        }
    }
}

#[test]
#[ignore = "takes minutes"]
fn manual_longer_histories_obey_the_rules() {
    check_histories(after_first_run(1), 6, 6);
    check_histories(after_first_run(3), 4, 4);
    check_histories(after_first_run(5), 3, 3);
    for created in 1..=3 {
        check_histories(World::half_started(3, created), 3, 3);
    }
}

#[test]
fn a_backup_that_was_started_is_refused_with_a_choice_for_each_side() {
    let steps = [
        Step::BackUp(3),
        Step::Run(None),
        Step::StartBackup,
        Step::RestoreAs(3),
    ];
    let world = after_all(after_first_run(3), &steps);
    let ids = [1, 2, 3];
    assert_eq!(
        decide(&world.listing, &world.files()),
        Err(Refusal::Conflict)
    );
    let remedies = remedy::find_all(&world.listing, &world.files(), &ids);
    let choices: Vec<_> = remedies
        .into_iter()
        .map(|remedy| (remedy.moved_away, remedy.recovered))
        .collect();
    assert_eq!(choices, [([3].into(), None), ([1, 2].into(), Some(3))]);
}

#[test]
fn a_first_start_that_was_killed_continues_with_all_founders() {
    assert!(plan(&World::half_started(3, 0)).is_none());
    for created in 1..=3 {
        let world = World::half_started(3, created);
        let plan = plan(&world).unwrap();
        assert_eq!(plan.started, Ids::from([1, 2, 3]));
        assert_eq!(plan.bootstrapped, (created + 1..=3).collect());
        check_histories(world, 3, 2);
    }
}
