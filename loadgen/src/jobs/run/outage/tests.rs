use telegraft_formats::workload::FaultAction::{Kill, Partition, Pause};
use telegraft_formats::workload::FaultTarget::{self, Follower, Leader};
use telegraft_formats::workload::{Fault, Kind};
use telegraft_generator::driver::Tries;
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::client::Ending;
use telegraft_generator::engine::recorder::{Recorder, Times, Window};

use super::*;

const RUN_MS: u64 = 8_000;
/// The end of a stall that outlasts the client's patience.
const NEVER: u64 = 20_000;

/// One client, which sends from the start of the warm-up to the end of the run.
struct Script<'a> {
    warmup_ms: u64,
    send_ms: u64,
    /// A send that would succeed within one of these times succeeds at its end instead.
    stalls: &'a [(u64, u64)],
    /// The action, the role, the start and the end.
    faults: &'a [(FaultAction, FaultTarget, u64, Option<u64>)],
}

const FAST: Script<'_> = Script {
    warmup_ms: 0,
    send_ms: 7,
    stalls: &[],
    faults: &[],
};

impl Script<'_> {
    fn run(&self) -> (Outage, Vec<FaultRow>) {
        let ms = Duration::from_millis;
        let load_start = Instant::now();
        let from = load_start + ms(self.warmup_ms);
        let to = from + ms(RUN_MS);
        let mut recorder = Recorder::new(Window { from, to }, Stop::default(), None);
        let mut due = load_start;
        while due < to {
            let mut done = due + ms(self.send_ms);
            for &(start, end) in self.stalls {
                if (from + ms(start)..from + ms(end)).contains(&done) {
                    done = from + ms(end);
                }
            }
            let outcome = if done == from + ms(NEVER) {
                Ending::Unknown
            } else {
                Ending::Ok
            };
            let taken = due;
            let times = Times { due, taken, done };
            recorder.record(Kind::Send, times, outcome, &Tries::default());
            due = done;
        }
        let begun = |&(action, to, start, end): &(_, _, u64, Option<u64>)| BegunFault {
            planned: Fault {
                at: ms(start),
                action,
                to,
                lasts: end.map(|end| ms(end - start)),
            },
            replica: 1,
            start: from + ms(start),
            end: end.map(|end| from + ms(end)),
            election: None,
        };
        let faults: Vec<BegunFault> = self.faults.iter().map(begun).collect();
        let load = FaultedLoad {
            writes: &recorder.writes,
            faults: &faults,
            from,
            to,
        };
        (load.outage().unwrap(), load.rows("run", 3))
    }

    /// Returns each fault's gap, and whether writes resumed.
    fn gaps(&self) -> Vec<Option<(u64, bool)>> {
        let (_, rows) = self.run();
        rows.iter().map(|row| row.gap_ms.zip(row.resumed)).collect()
    }
}

#[test]
fn the_send_in_flight_at_a_fault_is_not_charged_to_the_fault_before() {
    for send_ms in [7, 300] {
        let script = Script {
            send_ms,
            stalls: &[(4_000, 4_900)],
            faults: &[(Kill, Follower, 2_000, None), (Kill, Leader, 4_000, None)],
            ..FAST
        };
        assert_eq!(script.gaps(), [Some((send_ms, true)), Some((900, true))]);
        let (_, rows) = script.run();
        assert_eq!(rows[1].gap_start_ms, Some(4_000));
        assert_eq!(rows[1].first_write_ms, Some(900));
    }
}

#[test]
fn simultaneous_faults_share_their_gap() {
    let script = Script {
        stalls: &[(2_000, 2_800)],
        faults: &[(Kill, Follower, 2_000, None), (Kill, Leader, 2_000, None)],
        ..FAST
    };
    assert_eq!(script.gaps(), [Some((800, true)); 2]);
}

#[test]
fn an_outage_hides_the_faults_that_begin_during_it() {
    let faults = &[
        (Pause, Leader, 2_000, Some(5_000)),
        (Kill, Follower, 3_000, None),
    ];
    for (stalls, second_gap) in [
        (&[(2_000, 5_000)][..], None),
        (&[(2_000, 5_000), (5_001, 5_600)], Some((600, true))),
    ] {
        let script = Script {
            stalls,
            faults,
            ..FAST
        };
        assert_eq!(script.gaps(), [Some((3_000, true)), second_gap]);
    }
}

#[test]
fn writes_have_not_resumed_if_they_needed_the_end_of_the_run() {
    for (fault, stall_end, (stall_ms, must_resume)) in [
        ((Kill, Leader, 7_500, None), 8_300, (800, true)),
        ((Kill, Leader, 7_500, None), NEVER, (500, false)),
        ((Pause, Leader, 7_500, Some(RUN_MS)), 8_010, (510, false)),
        ((Pause, Follower, 7_500, Some(RUN_MS)), 8_300, (800, true)),
        ((Pause, Leader, 2_000, Some(RUN_MS)), 8_300, (800, true)),
        ((Partition, Follower, 7_500, Some(RUN_MS)), 0, (7, true)),
    ] {
        let script = Script {
            stalls: &[(7_500, stall_end)],
            faults: &[fault],
            ..FAST
        };
        let [Some((gap_ms, has_resumed))] = script.gaps()[..] else {
            panic!("{fault:?} has one gap");
        };
        // The gap begins with the last send before the stall, unless the fault is later.
        assert!(
            (stall_ms..stall_ms + FAST.send_ms).contains(&gap_ms),
            "{fault:?}"
        );
        assert_eq!(has_resumed, must_resume, "{fault:?}");
    }
    let without_quorum = Script {
        stalls: &[(7_500, 8_300)],
        faults: &[
            (Kill, Follower, 7_500, None),
            (Pause, Follower, 7_500, Some(RUN_MS)),
        ],
        ..FAST
    };
    assert_eq!(without_quorum.gaps(), [Some((800, false)); 2]);
}

#[test]
fn the_warmup_gives_the_ordinary_gap_of_an_early_fault() {
    for (warmup_ms, fault_ms, ordinary_ms) in [
        (1_000, 0, Some(300)),
        (30_000, 0, Some(300)),
        (0, 2_000, Some(300)),
        (0, 0, None),
        (400, 0, None),
    ] {
        let script = Script {
            warmup_ms,
            send_ms: 300,
            stalls: &[],
            faults: &[(Kill, Follower, fault_ms, None)],
        };
        let (outage, _) = script.run();
        assert_eq!(outage.before_fault_ms, ordinary_ms, "{warmup_ms}");
    }
}

#[test]
fn the_final_pause_is_an_outage_if_longest_or_begun_by_the_last_fault() {
    assert!(is_permanent(1_010..3_000, 1_990, 1_000));
    assert!(is_permanent(2_500..3_000, 900, 2_500), "a second fault");
    assert!(!is_permanent(2_950..3_000, 900, 1_000), "a low rate");
    let late_write = Range {
        start: 4_500,
        end: 3_000,
    };
    assert!(!is_permanent(late_write, 3_500, 1_000));
}
