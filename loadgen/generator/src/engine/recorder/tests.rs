use super::*;

fn open_recorder(window: Window) -> Recorder {
    let backlog = Backlog::new(window.from, window, None);
    Recorder::new(window, Stop::default(), Some(backlog))
}

fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn closed_recorder(start: Instant, from_ms: u64, to_ms: u64) -> Recorder {
    let window = Window {
        from: start + millis(from_ms),
        to: start + millis(to_ms),
    };
    Recorder::new(window, Stop::default(), None)
}

fn times(due: Instant, done: Instant) -> Times {
    Times {
        due,
        taken: due,
        done,
    }
}

fn finished_seconds(recorder: &mut Recorder) -> Vec<Second> {
    std::iter::from_fn(|| recorder.pop_finished()).collect()
}

fn total(seconds: &[Second]) -> ByKind {
    let mut total = ByKind::default();
    for second in seconds {
        add(&mut total, &second.counts);
    }
    total
}

#[test]
fn an_operation_counts_when_it_was_due_in_the_window() {
    let from = Instant::now();
    let window = Window {
        from,
        to: from + millis(1_500),
    };
    let mut recorder = Recorder::new(window, Stop::default(), None);
    let one_attempt = Tries {
        attempts: 1,
        troubles: Vec::new(),
    };
    let three_attempts = Tries {
        attempts: 3,
        troubles: vec![Trouble::Refused, Trouble::Status(503)],
    };
    let mut record = |kind, due, done_ms, outcome, tries: &Tries| {
        recorder.record(kind, times(due, from + millis(done_ms)), outcome, tries);
    };
    record(Kind::Send, from - millis(5), 10, Ending::Ok, &one_attempt);
    record(Kind::Send, from, 20, Ending::Ok, &one_attempt);
    record(Kind::Send, from, 1_100, Ending::Ok, &three_attempts);
    let late = from + millis(1_499);
    record(Kind::Send, late, 1_499, Ending::Unknown, &one_attempt);
    record(Kind::Read, window.to, 1_600, Ending::Ok, &one_attempt);
    record(Kind::Read, late, 9_000, Ending::Ok, &one_attempt);
    recorder.unfinished(Kind::Inbox, late, from + millis(9_000), &three_attempts);
    recorder.finish();
    let seconds = finished_seconds(&mut recorder);

    assert_eq!(seconds.len(), 2);
    let send = &seconds[0].counts[Kind::Send.index()];
    assert_eq!((send.ok, send.attempts), (1, 1));
    let [send, read, inbox, ..] = total(&seconds);
    assert_eq!((send.ok, send.unknown, send.due()), (2, 1, 3));
    assert_eq!((send.attempts, send.retries), (5, 2));
    let error_counts: Vec<(Trouble, u64)> = send.troubles.into_iter().collect();
    assert_eq!(
        error_counts,
        [(Trouble::Refused, 1), (Trouble::Status(503), 1)]
    );
    assert_eq!(read.ok, 1);
    assert!(read.response.max() >= 7_500_000, "a stall is not cut off");
    assert_eq!(
        (inbox.unfinished, inbox.retries, inbox.response.len()),
        (1, 2, 0)
    );
}

/// Records one client of a closed loop, whose window is from 100 to 450 ms. Its operations take 10
/// ms, except for the `stalls`, each given as its start and its length in ms. Returns the number of
/// successes, and the response times of the slow ones.
fn simulate_closed_loop(stalls: &[(u64, u64)]) -> (u64, Vec<u64>) {
    let start = Instant::now();
    let mut recorder = closed_recorder(start, 100, 450);
    let mut held_back = None;
    let mut at = 5;
    while at < 450 {
        let stall = stalls.iter().find(|(begin, _)| *begin == at);
        let done = at + stall.map_or(10, |(_, length)| *length);
        let times = times(start + millis(at), start + millis(done));
        recorder.record_closed_loop(
            &mut held_back,
            Kind::Send,
            times,
            Ending::Ok,
            &Tries::default(),
        );
        at = done;
    }
    if let Some(held_back) = held_back {
        recorder.count_warmup_operation(&held_back);
    }
    recorder.finish();
    let [send, ..] = total(&finished_seconds(&mut recorder));
    assert_eq!(send.response.len(), send.ok);
    let all_ms = send
        .response
        .iter_recorded()
        .map(|bucket| bucket.value_iterated_to() / 1_000);
    (send.ok, all_ms.filter(|ms| *ms > 10).collect())
}

#[test]
fn a_closed_loop_counts_stalls_at_both_ends_and_keeps_its_rate() {
    assert_eq!(simulate_closed_loop(&[]), (35, vec![]));
    assert_eq!(
        simulate_closed_loop(&[(5, 80)]),
        (35, vec![]),
        "it ends in the warm-up"
    );
    assert_eq!(simulate_closed_loop(&[(55, 250)]), (15, vec![250]));
    assert_eq!(simulate_closed_loop(&[(405, 900)]), (31, vec![900]));
    assert_eq!(
        simulate_closed_loop(&[(55, 250), (405, 900)]),
        (11, vec![250, 900])
    );
    assert_eq!(
        simulate_closed_loop(&[(55, 1_000)]),
        (1, vec![1_000]),
        "it spans the window"
    );
}

#[test]
fn closed_loop_throughput_counts_fractions_at_the_edges_but_tenths_count_whole_operations() {
    let start = Instant::now();
    let mut recorder = closed_recorder(start, 200, 1_200);
    let mut held_back = None;
    for due in (0..1_200).step_by(230) {
        let times = times(start + millis(due), start + millis(due + 230));
        recorder.record_closed_loop(
            &mut held_back,
            Kind::Send,
            times,
            Ending::Ok,
            &Tries::default(),
        );
    }
    recorder.finish();
    let [send, ..] = total(&finished_seconds(&mut recorder));
    assert!((send.completed - 1.0 / 0.23).abs() < 1e-9, "{send:?}");
    assert_eq!(send.ok, 5);
    assert_eq!(send.ok_per_100ms.0, [1, 0, 1, 0, 1, 0, 0, 1, 0, 1]);
}

#[test]
fn a_slow_send_from_the_warm_up_does_not_replace_a_fast_read() {
    let start = Instant::now();
    let mut recorder = closed_recorder(start, 100, 450);
    let mut held_back = None;
    for (kind, due, done) in [
        (Kind::Send, 80, 120),
        (Kind::Read, 120, 121),
        (Kind::Send, 121, 161),
    ] {
        let times = times(start + millis(due), start + millis(done));
        recorder.record_closed_loop(&mut held_back, kind, times, Ending::Ok, &Tries::default());
    }
    recorder.finish();
    let counts = total(&finished_seconds(&mut recorder));
    assert_eq!(
        [Kind::Send, Kind::Read].map(|kind| counts[kind.index()].ok),
        [1, 1]
    );
    assert!(held_back.is_none());
}

#[test]
fn a_closed_loop_counts_warm_up_operations_that_fail_after_the_warm_up() {
    let due = Instant::now();
    let mut recorder = closed_recorder(due, 100, 450);
    let late = due + millis(9_000);
    let tries = Tries::default();
    for done in [due + millis(50), late] {
        recorder.record_closed_loop(
            &mut None,
            Kind::Send,
            times(due, done),
            Ending::Unknown,
            &tries,
        );
    }
    recorder.unfinished(Kind::Send, due, late, &tries);
    recorder.finish();
    let [send, ..] = total(&finished_seconds(&mut recorder));
    assert_eq!((send.ok, send.unknown, send.unfinished), (0, 1, 1));
}

#[test]
fn response_times_count_from_the_due_time_and_service_times_from_the_start() {
    let from = Instant::now();
    let to = from + millis(1_000);
    let mut recorder = open_recorder(Window { from, to });
    let due = from + millis(10);
    let taken = from + millis(700);
    let done = from + millis(702);
    recorder.taken(due, from + millis(699), taken, 0);
    let times = Times { due, taken, done };
    recorder.record(Kind::Send, times, Ending::Ok, &Tries::default());
    recorder.finish();
    let seconds = finished_seconds(&mut recorder);
    let send = &seconds[0].counts[Kind::Send.index()];
    let assert_max = |histogram: &Histogram<u64>, us: u64| {
        assert!(histogram.equivalent(histogram.max(), us), "{us}");
    };
    assert_max(&send.response, 692_000);
    assert_max(send.service(), 2_000);
    assert_max(&recorder.timing.lag, 1_000);
    assert_max(&recorder.timing.queue, 689_000);
}

#[test]
fn seconds_are_passed_on_and_a_stop_ends_the_window() {
    let from = Instant::now();
    let window = Window {
        from,
        to: from + millis(9_000),
    };
    let tries = Tries::default();
    let stop = Stop::default();
    let mut recorder = Recorder::new(window, stop.clone(), None);
    recorder.record(
        Kind::Read,
        times(from, from + millis(500)),
        Ending::Ok,
        &tries,
    );
    recorder.pass(from + millis(999), 7);
    assert!(finished_seconds(&mut recorder).is_empty());
    recorder.record(
        Kind::Read,
        times(from, from + millis(2_500)),
        Ending::Ok,
        &tries,
    );
    recorder.pass(from + millis(3_000), 7);
    let finished = finished_seconds(&mut recorder);
    let ok: Vec<(usize, u64)> = finished
        .iter()
        .map(|second| (second.second, second.counts[Kind::Read.index()].ok))
        .collect();
    assert_eq!(ok, [(0, 1), (1, 0), (2, 1)]);
    assert_eq!(finished[2].queued, 7);
    // The stop ends the window almost at its start. Later operations count in the last second.
    stop.stop();
    recorder.record(
        Kind::Read,
        times(from, from + millis(8_500)),
        Ending::Ok,
        &tries,
    );
    recorder.finish();
    let rest = finished_seconds(&mut recorder);
    let ok: Vec<(usize, u64)> = rest
        .iter()
        .map(|second| (second.second, second.counts[Kind::Read.index()].ok))
        .collect();
    assert_eq!(
        ok,
        [(3, 1)],
        "nothing is lost, although second 0 was passed on"
    );
}

#[test]
fn counts_per_100ms_show_an_outage_that_counts_per_second_hide() {
    let from = Instant::now();
    let to = from + millis(2_000);
    let mut recorder = open_recorder(Window { from, to });
    // An operation is due every 10 ms. The responses from 110 to 950 ms all come at 950 ms.
    for due in (0..2_000).step_by(10) {
        let done = if (110..950).contains(&due) { 950 } else { due };
        let times = times(from + millis(due), from + millis(done));
        recorder.record(Kind::Send, times, Ending::Ok, &Tries::default());
    }
    let late = times(from + millis(1_990), from + millis(2_300));
    recorder.record(Kind::Send, late, Ending::Ok, &Tries::default());
    recorder.finish();
    let seconds = finished_seconds(&mut recorder);
    let send = |second: usize| &seconds[second].counts[Kind::Send.index()];
    assert_eq!((send(0).ok, send(1).ok), (100, 101));
    assert_eq!(send(0).ok_per_100ms.0, [10, 1, 0, 0, 0, 0, 0, 0, 0, 89]);
    assert_eq!(
        send(1).ok_per_100ms.0,
        [10; 10],
        "a success while the run drains is in no tenth"
    );
}
