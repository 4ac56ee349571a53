//! Carries out one plan.

use std::collections::{BTreeMap, HashMap};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use telegraft_cluster::env::Disk as _;
use telegraft_cluster::http::Backend as _;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::burst;
use crate::client::Client;
use crate::data_dir::log_dir;
use crate::inject;
use crate::judge::{Judge, Violation};
use crate::liveness::{self, Writer};
use crate::lost_ends;
use crate::mistakes::emptied;
use crate::operation::{Call, MessageId, Reply, Write};
use crate::operator;
use crate::overload;
use crate::panics;
use crate::plan::Plan;
use crate::quiescence;
use crate::rule::{Broken, Rule};
use crate::siege;
use crate::sometimes::Situation;
use crate::story::Story;
use crate::subscriber;
use crate::trickle;
use crate::world::World;

/// Clients that have not finished their operations by then have failed.
const MAX_LENGTH: Duration = Duration::from_secs(150);
/// The interval at which the end of the run is checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The result of a run.
#[derive(Clone, Debug)]
pub struct Report {
    /// The seed.
    pub seed: u64,
    /// The number of nodes.
    pub nodes: u64,
    /// A hash of everything that happened: the network, the effects, and the clients' calls.
    pub hash: u64,
    /// The number of operations that clients finished; retries do not count separately.
    pub operations: u64,
    /// The number of calls from clients to nodes.
    pub calls: u64,
    /// The virtual time that passed.
    pub length: Duration,
    /// The number of planned faults.
    pub planned: u64,
    /// How often each kind of fault had an effect.
    pub faults: BTreeMap<&'static str, u64>,
    /// How often each situation occurred that some runs must reach; see [`Situation`].
    pub seen: BTreeMap<&'static str, u64>,
    /// The violation, if a rule was broken.
    pub violation: Option<Violation>,
    /// The story, if it was requested; otherwise empty.
    pub story: Vec<String>,
}

/// Runs a plan. The report has a story if `with_story` is set.
pub fn run(plan: &Plan, with_story: bool) -> Report {
    panics::catch();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .expect("a runtime without I/O needs nothing of the system");
    let mut report = None;
    let ended = catch_unwind(AssertUnwindSafe(|| {
        report = Some(runtime.block_on(live(plan, with_story)));
        drop(runtime);
    }));
    let panics = panics::release();
    let mut report = report.unwrap_or_else(|| Report {
        seed: plan.seed,
        nodes: plan.nodes,
        hash: 0,
        operations: 0,
        calls: 0,
        length: Duration::ZERO,
        planned: 0,
        faults: BTreeMap::new(),
        seen: BTreeMap::new(),
        violation: None,
        story: Vec::new(),
    });
    if report.violation.is_none() && (ended.is_err() || !panics.is_empty()) {
        report.violation = Some(Violation {
            broken: Rule::NoPanic.broken(panics.first().cloned().unwrap_or_default()),
            at: report.length,
        });
    }
    report
}

async fn live(plan: &Plan, with_story: bool) -> Report {
    let story = if with_story {
        Story::recorded()
    } else {
        Story::off()
    };
    let judge = Judge::new(plan, story);
    let world = World::new(plan, judge.clone());
    for id in 1..=plan.nodes {
        world.start(id).await;
    }
    let over = Arc::new(AtomicBool::new(false));
    let mut clients = JoinSet::new();
    for client in &plan.clients {
        let client = Client::new(client.clone(), world.clone(), Arc::clone(&over));
        clients.spawn(client.run());
    }
    let mut subscribers = JoinSet::new();
    for seed in &plan.subscribers {
        subscribers.spawn(subscriber::work(world.clone(), *seed));
    }
    let mut faults = JoinSet::new();
    let mut operators = JoinSet::new();
    if let Some(seed) = plan.operator {
        operators.spawn(operator::work(world.clone(), seed, Arc::clone(&over)));
    }
    for (number, due) in plan.faults.iter().enumerate() {
        let all = (1..=plan.nodes).collect();
        faults.spawn(inject::carry_out(world.clone(), number, due.clone(), all));
    }
    let enough = loop {
        sleep(CHECK_INTERVAL).await;
        if let Some(panic) = panics::first() {
            judge.fail(Rule::NoPanic.broken(panic));
        }
        while faults.try_join_next().is_some() {}
        let now = judge.now();
        let enough = judge.operations() >= plan.operations || all_finished(&mut clients);
        let over = now >= plan.length && enough || now > MAX_LENGTH;
        if judge.violation().is_some() || faults.is_empty() && over {
            break enough;
        }
    };
    operators.shutdown().await;
    if judge.violation().is_none()
        && let Err(broken) = heal(&world).await
    {
        judge.fail(broken);
    }
    over.store(true, Ordering::Relaxed);
    subscribers.shutdown().await;
    if judge.violation().is_none() {
        quiescence::come_to_rest(&world, clients).await;
        look_back(&world);
    }
    if plan.loses_log_ends && judge.violation().is_none() {
        let survived = lost_ends::survive(&world).await;
        // A panic is the cause, if there is one.
        if let (Err(broken), None) = (survived, panics::first()) {
            judge.fail(broken);
        }
    }
    // A client without answers after the end of all faults has been reported already.
    if !enough && judge.violation().is_none() {
        let (done, asked) = (judge.operations(), plan.operations);
        let text = format!("clients have done {done} operations of {asked} in {MAX_LENGTH:?}");
        judge.fail(Rule::EnoughOperations.broken(text));
    }
    if let Some(panic) = panics::first() {
        judge.fail(Rule::NoPanic.broken(panic));
    }
    let hash = judge.end() ^ world.network().trace_hash();
    Report {
        seed: plan.seed,
        nodes: plan.nodes,
        hash,
        operations: judge.operations(),
        calls: judge.calls(|calls| calls.len() as u64),
        length: judge.now(),
        planned: plan.faults.len() as u64,
        faults: judge.faults(),
        seen: judge.seen(),
        violation: judge.violation(),
        story: judge.story(),
    }
}

/// Ends all faults, and waits until the cluster serves its clients again. Does the same after the siege, if the plan has one.
async fn heal(world: &World) -> Result<(), Broken> {
    let judge = world.judge();
    let received = || judge.facts(|facts| facts.nodes.values().map(|node| node.received).max());
    world.heal();
    emptied::all_stop(world).await?;
    let writer = Writer::new();
    let checks = async {
        let before = received();
        if !world.plan().siege.is_empty() {
            liveness::all_serve(world, &writer).await?;
            siege::withstand(world, &writer).await?;
            world.heal();
            emptied::all_stop(world).await?;
        }
        judge.log(|| "all faults are over".to_owned());
        judge.calm();
        liveness::all_serve(world, &writer).await?;
        if received() > before {
            judge.saw(Situation::CaughtUpUnderLoad);
        }
        world.set_must_serve(world.members());
        if world.plan().has_burst {
            burst::send(world).await;
        }
        if let Some(bytes_per_ms) = world.plan().thin_links {
            burst::fill_thin_links(world, bytes_per_ms).await?;
        }
        if let Some(plan) = world.plan().overload {
            overload::withstand(world, &writer, plan).await?;
        }
        if let Some(bytes_per_ms) = world.plan().trickle {
            trickle::withstand(world, &writer, bytes_per_ms).await?;
        }
        Ok(())
    };
    writer.during(world, checks).await
}

/// Whether all clients have done their last operation. This happens only in plans that were made
/// smaller.
fn all_finished(clients: &mut JoinSet<()>) -> bool {
    while clients.try_join_next().is_some() {}
    clients.is_empty()
}

/// Looks for the situations that can be recognized only at the end.
fn look_back(world: &World) {
    let judge = world.judge();
    let counts = world.network().counts();
    if counts.duplicated > 0 {
        judge.saw(Situation::FrameDuplicated);
    }
    if counts.reordered > 0 {
        judge.saw(Situation::FrameReordered);
    }
    let mut running = world.all_up().into_iter();
    if running.any(|(id, up)| world.is_left_behind(id) && up.node.leads()) {
        judge.saw(Situation::OldSideLed);
    }
    for id in 1..=world.plan().nodes {
        let segments = world.disk(id).list(&log_dir());
        let mut segments = segments.unwrap_or_default();
        segments.retain(|name| name.ends_with(".log"));
        if segments.len() > 1 {
            judge.saw(Situation::SegmentSealed);
        }
        if segments
            .first()
            .is_some_and(|name| name != "0000000001.log")
        {
            judge.saw(Situation::SegmentRemoved);
        }
    }
    // For each message that was sent, whether its sender got no answer.
    let unknown = judge.calls(|calls| {
        let mut unknown: HashMap<MessageId, bool> = HashMap::new();
        for call in calls {
            if let (
                Call::Write {
                    write: Write::Send { id, .. },
                    ..
                },
                Some(reply),
            ) = (&call.call, &call.reply)
            {
                let open = unknown.entry(*id).or_insert(true);
                *open &= !matches!(reply, Reply::Done(_));
            }
        }
        unknown
    });
    let (did, did_not) = judge.facts(|facts| {
        let open = unknown.iter().filter(|(_, open)| **open);
        let (did, did_not): (Vec<_>, Vec<_>) =
            open.partition(|(id, _)| facts.model.sends.contains_key(id));
        (did.len(), did_not.len())
    });
    if did > 0 {
        judge.saw(Situation::UnknownDidHappen);
    }
    if did_not > 0 {
        judge.saw(Situation::UnknownDidNotHappen);
    }
}
