//! Tests the promise that a follower gives to a leader with a longer election timeout than its own.

use std::time::Duration;

use telegraft_raft::time::Time;
use telegraft_raft::{Body, Completion, Config, Configuration, Message, Raft, Restored};

const OWN_TIMEOUT_MS: u64 = 100;

fn at(ms: u64) -> Time {
    Time::ZERO + Duration::from_millis(ms)
}

/// Returns replica 1 of 3, which has got a heartbeat from replica 2 at time zero.
fn follower(promise_ms: u64) -> Raft {
    let config = Config {
        id: 1,
        election_timeout: Duration::from_millis(OWN_TIMEOUT_MS),
        heartbeat_interval: Duration::from_millis(10),
        max_append_bytes: 64,
        max_inflight_appends: 2,
        max_open_bytes: 1 << 10,
        tail_bytes: 128,
        max_pending_reads: 4,
    };
    let restored = Restored {
        configuration: Configuration {
            voters: (1..=3).map(|id| (id, id.to_string())).collect(),
            ..Configuration::default()
        },
        ..Restored::default()
    };
    let mut core = Raft::new(config, restored, 1, at(0));
    let body = Body::AppendEntries {
        prev_index: 0,
        prev_term: 0,
        entries: Vec::new(),
        commit: 0,
        round: 1,
    };
    let promise = Duration::from_millis(promise_ms);
    core.dispatch(at(0), 2, Message { term: 1, body }, promise)
        .unwrap();
    sent(&mut core, at(0));
    core
}

/// Makes the core's writes durable, and returns its messages.
fn sent(core: &mut Raft, now: Time) -> Vec<Body> {
    let mut effects = core.take_effects(now);
    if let Some(append) = effects.append {
        let completion = Completion {
            entries_through: append.batch,
            hard_state_through: append.batch,
            last: (0, 0),
        };
        core.log_completed(now, completion);
        effects.messages.extend(core.take_effects(now).messages);
    }
    let envelopes = effects.messages.into_iter();
    envelopes.map(|envelope| envelope.message.body).collect()
}

#[test]
fn a_follower_grants_no_vote_for_the_longer_of_the_promise_and_its_timeout() {
    for (promise_ms, end_ms) in [(600, 600), (20, OWN_TIMEOUT_MS)] {
        for pre_vote in [true, false] {
            let grants_at = |ms| {
                let mut core = follower(promise_ms);
                let body = Body::RequestVote {
                    pre_vote,
                    transfer: false,
                    last_index: 0,
                    last_term: 0,
                };
                core.step(at(ms), 3, Message { term: 2, body });
                let granted = true;
                sent(&mut core, at(ms)).contains(&Body::Vote { pre_vote, granted })
            };
            assert!(!grants_at(end_ms - 1), "a promise of {promise_ms} ms");
            assert!(grants_at(end_ms), "a promise of {promise_ms} ms");
        }
    }
}

#[test]
fn a_follower_campaigns_only_after_its_promise() {
    let campaigns_at = |ms| {
        let mut core = follower(600);
        core.handle_timeout(at(ms));
        let messages = sent(&mut core, at(ms));
        messages
            .iter()
            .any(|body| matches!(body, Body::RequestVote { .. }))
    };
    assert!(!campaigns_at(599));
    assert!(campaigns_at(600 + OWN_TIMEOUT_MS));
}
