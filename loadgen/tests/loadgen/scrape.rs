//! The scraper with scripted replicas, on virtual time.

use std::fmt::Write as _;
use std::slice::from_ref;
use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::http::{LeaderInfo, MemberStatus, NodeStatus};
use telegraft_formats::results::{ClusterRow, ReplicaRole, ResultDir};
use telegraft_generator::engine::recorder::Window;
use telegraft_loadgen::scrape::{Scraped, Scraper};
use tokio::sync::{Semaphore, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, advance};

use crate::support::{ReceivedRequest, Reply, ScriptedServer};

const SECOND: Duration = Duration::from_secs(1);
/// How long a replica may take to respond.
const TIMEOUT: Duration = Duration::from_millis(800);

fn status(id: u64, role: &str, term: u64, leader: Option<u64>, last_index: u64) -> NodeStatus {
    NodeStatus {
        id,
        cluster_id: "test".to_owned(),
        role: role.to_owned(),
        term,
        leader: leader.map(|id| LeaderInfo { id, url: None }),
        commit_index: last_index - 1,
        applied_index: last_index - 2,
        last_index,
        first_index: 1,
        members: Vec::new(),
        peers: Vec::new(),
        ..NodeStatus::default()
    }
}

/// The counters of a process.
#[derive(Clone, Copy, Debug)]
struct Counters {
    cpu_s: f64,
    log_bytes: u64,
    syncs: u64,
    /// For every stage, the number of entries that took up to 1 ms.
    fast: u64,
    /// For every stage, the number of entries that took 1 to 2 ms.
    slow: u64,
}

impl Counters {
    /// Returns the counters after this many seconds.
    fn after(seconds: u64) -> Counters {
        Counters {
            cpu_s: 10.0 + 0.25 * seconds as f64,
            log_bytes: 1_000_000 + 1500 * seconds,
            syncs: 4000 + 20 * seconds,
            fast: 100_000 + 90 * seconds,
            slow: 50 + 10 * seconds,
        }
    }

    fn text(self) -> String {
        let Counters {
            cpu_s,
            log_bytes,
            syncs,
            fast,
            slow,
        } = self;
        let mut text = format!(
            "# TYPE process_cpu_seconds counter\nprocess_cpu_seconds_total {cpu_s}\n\
             process_resident_anonymous_bytes 4096000\n\
             telegraft_log_written_bytes_total {log_bytes}\ntelegraft_log_syncs_total {syncs}\n"
        );
        for stage in ["queue", "log_write", "replication", "apply"] {
            for (le, count) in [
                ("0.001", fast),
                ("2e-3", fast + slow),
                ("+Inf", fast + slow),
            ] {
                writeln!(
                    text,
                    "telegraft_stage_seconds_bucket{{le=\"{le}\",stage=\"{stage}\"}} {count}"
                )
                .unwrap();
            }
            let sum = fast as f64 * 0.0004 + slow as f64 * 0.0012;
            writeln!(
                text,
                "telegraft_stage_seconds_sum{{stage=\"{stage}\"}} {sum}"
            )
            .unwrap();
        }
        text + "# EOF\n"
    }
}

/// A replica's status and metrics in one scrape. None closes the connection.
type Responses = Option<(NodeStatus, String)>;

/// Starts a replica that answers the nth scrape with the result of `respond`.
async fn replica(respond: impl Fn(u64) -> Responses + Send + 'static) -> ScriptedServer {
    let mut rounds = 0;
    ScriptedServer::start(move |request: &ReceivedRequest| {
        let round = rounds;
        let is_metrics = request.path == "/metrics";
        let responses = respond(round);
        if is_metrics || responses.is_none() {
            rounds += 1;
        }
        match responses {
            None => Reply::Reset,
            Some((_, text)) if is_metrics => Reply::Response(200, text),
            Some((status, _)) => Reply::Response(200, serde_json::to_string(&status).unwrap()),
        }
    })
    .await
}

fn window(from: Instant, length: Duration) -> Window {
    let to = from + length;
    Window { from, to }
}

/// A running scraper. Only the test advances the time: a blocking task keeps the runtime from
/// advancing it while it waits for a socket.
struct RunningScraper {
    leader: watch::Receiver<Option<u64>>,
    stop: oneshot::Sender<()>,
    task: JoinHandle<Scraped>,
    _clock_guard: std::sync::mpsc::Sender<()>,
}

impl RunningScraper {
    fn start(urls: &[String]) -> RunningScraper {
        RunningScraper::start_for(urls, 1000 * SECOND)
    }

    fn start_for(urls: &[String], duration: Duration) -> RunningScraper {
        RunningScraper::run(Scraper::new("run-t1".to_owned(), urls).unwrap(), duration)
    }

    fn run(scraper: Scraper, duration: Duration) -> RunningScraper {
        let (clock_guard, released) = std::sync::mpsc::channel();
        drop(tokio::task::spawn_blocking(move || released.recv()));
        let leader = scraper.leader();
        let (stop, stopped) = oneshot::channel();
        let until = async {
            let _ = stopped.await;
        };
        RunningScraper {
            leader,
            stop,
            task: tokio::spawn(scraper.run(window(Instant::now(), duration), until)),
            _clock_guard: clock_guard,
        }
    }

    /// Waits for the next scrape, and returns its leader.
    async fn next_scrape(&mut self) -> Option<u64> {
        self.leader.changed().await.unwrap();
        *self.leader.borrow_and_update()
    }

    /// Waits for the first scrape and for one more in each of these seconds. Returns their leaders.
    async fn run_for_seconds(&mut self, count: usize) -> Vec<Option<u64>> {
        let mut leaders = vec![self.next_scrape().await];
        for _ in 0..count {
            advance(SECOND).await;
            leaders.push(self.next_scrape().await);
        }
        leaders
    }

    async fn finish(self) -> Scraped {
        // The scraper may have reached the end of its window; ignore the error.
        let _ = self.stop.send(());
        self.task.await.unwrap()
    }

    async fn rows(self) -> Vec<ClusterRow> {
        self.finish().await.cluster
    }
}

/// Returns the rates of a row: cores, bytes and syncs.
fn rates(row: &ClusterRow) -> [Option<f64>; 3] {
    [row.cpu_cores, row.log_bytes_per_s, row.fdatasyncs_per_s]
}

/// Returns all percentiles of a row.
fn percentiles(row: &ClusterRow) -> [Option<u64>; 8] {
    [
        row.queue_p50_us,
        row.queue_p99_us,
        row.log_write_p50_us,
        row.log_write_p99_us,
        row.commit_p50_us,
        row.commit_p99_us,
        row.apply_p50_us,
        row.apply_p99_us,
    ]
}

const NO_RATES: [Option<f64>; 3] = [None; 3];
/// The rates in a second of [`Counters::after`].
const RATES: [Option<f64>; 3] = [Some(0.25), Some(1500.0), Some(20.0)];

#[tokio::test(start_paused = true)]
async fn each_replica_has_a_row_for_each_second() {
    // Nothing enters the leader's queue in the second second.
    let first = replica(|round| {
        let counters = Counters::after(round);
        let quiet = Counters {
            fast: Counters::after(1).fast,
            slow: Counters::after(1).slow,
            ..counters
        };
        let text = if round < 2 {
            counters.text()
        } else {
            quiet.text()
        };
        Some((status(1, "leader", 3, Some(1), 100 + 10 * round), text))
    });
    let second = replica(|round| {
        let counters = Counters::after(2 * round);
        Some((
            status(2, "follower", 3, Some(1), 90 + 15 * round),
            counters.text(),
        ))
    });
    let first = first.await;
    let second = second.await;
    let mut running = RunningScraper::start(&[first.url.clone(), format!("{}/", second.url)]);
    assert_eq!(running.run_for_seconds(2).await, [Some(1); 3]);
    let rows = running.rows().await;

    let expected = ClusterRow {
        schema_version: 1,
        run_id: "run-t1".to_owned(),
        second: 0,
        replica: 1,
        role: ReplicaRole::Leader.into(),
        term: Some(3),
        commit_index: Some(109),
        applied_index: Some(108),
        last_index: Some(110),
        lag_entries: Some(0),
        cpu_cores: Some(0.25),
        anon_bytes: Some(4_096_000),
        log_bytes_per_s: Some(1500.0),
        fdatasyncs_per_s: Some(20.0),
        // 90 of 100 entries are between 0 and 1 ms, and 10 between 1 and 2 ms.
        queue_p50_us: Some(556),
        queue_p99_us: Some(1900),
        log_write_p50_us: Some(556),
        log_write_p99_us: Some(1900),
        commit_p50_us: Some(556),
        commit_p99_us: Some(1900),
        apply_p50_us: Some(556),
        apply_p99_us: Some(1900),
        elapsed_s: Some(1.0),
        ..ClusterRow::default()
    };
    assert_eq!(rows.len(), 4);
    assert_eq!(rows[0], expected);
    let log_position =
        |row: &ClusterRow| (row.second, row.replica, row.last_index, row.lag_entries);
    let positions: Vec<_> = rows.iter().map(log_position).collect();
    assert_eq!(
        positions,
        [
            (0, 1, Some(110), Some(0)),
            (0, 2, Some(105), Some(5)),
            (1, 1, Some(120), Some(0)),
            (1, 2, Some(120), Some(0)),
        ]
    );
    assert_eq!((rates(&rows[2]), percentiles(&rows[2])), (RATES, [None; 8]));
    assert_eq!(
        rates(&rows[3]),
        RATES.map(|rate| rate.map(|rate| 2.0 * rate))
    );
    assert_eq!(rows[3].role, ReplicaRole::Follower);
    for replica in [&first, &second] {
        // The second request may come before the first connection is free again.
        assert!(replica.connections() <= 2, "they are kept alive");
        assert_eq!(replica.requests().len(), 6);
    }

    let root = tempfile::tempdir().unwrap();
    let dir = ResultDir::create_at(&root.path().join("results")).unwrap();
    dir.append_cluster(&rows[..2]).unwrap();
    dir.append_cluster(&rows[2..]).unwrap();
    let read = dir.read_rows::<ClusterRow>().unwrap();
    assert_eq!(read.problems, []);
    let read: Vec<ClusterRow> = read.rows.into_iter().map(|(_, row)| row).collect();
    assert_eq!(read, rows);
}

#[tokio::test(start_paused = true)]
async fn the_first_second_after_a_restart_or_an_outage_has_no_rates() {
    // The ids differ from the replicas' positions.
    let flaky = replica(|round| {
        let responses = (
            status(7, "leader", 2, Some(7), 50),
            Counters::after(round).text(),
        );
        if round == 2 { None } else { Some(responses) }
    });
    // After the restart, the counter of bytes is higher than before.
    let restarted = replica(|round| {
        let mut counters = Counters::after(round);
        if round >= 3 {
            counters.cpu_s -= 10.0;
        }
        let term = if round == 2 { 3 } else { 2 };
        let leader = if round == 2 { None } else { Some(7) };
        Some((status(8, "follower", term, leader, 40), counters.text()))
    });
    let flaky = flaky.await;
    let restarted = restarted.await;
    let unreachable_url = ScriptedServer::start(|_| Reply::Reset).await.url.clone();
    let urls = [flaky.url.clone(), restarted.url.clone(), unreachable_url];
    let mut running = RunningScraper::start(&urls);
    let leaders = running.run_for_seconds(5).await;
    assert_eq!(leaders, [Some(7), Some(7), None, Some(7), Some(7), Some(7)]);
    let rows = running.rows().await;

    let rows_of = |id: u64| rows.iter().filter(move |row| row.replica == id);
    let roles: Vec<&str> = rows_of(7).map(|row| row.role.as_str()).collect();
    assert_eq!(
        roles,
        ["leader", "unreachable", "leader", "leader", "leader"]
    );
    let seen: Vec<_> = rows_of(7).map(rates).collect();
    assert_eq!(seen, [RATES, NO_RATES, NO_RATES, RATES, RATES]);
    let row = rows_of(7).nth(1).unwrap();
    assert_eq!(
        (row.term, row.last_index, row.lag_entries),
        (None, None, None)
    );
    assert_eq!((row.anon_bytes, percentiles(row)), (None, [None; 8]));
    let row = rows_of(7).nth(2).unwrap();
    assert_eq!((row.term, row.lag_entries), (Some(2), Some(0)));
    assert_eq!(row.anon_bytes, Some(4_096_000));
    assert_eq!(percentiles(row), [None; 8]);

    let seen: Vec<_> = rows_of(8).map(rates).collect();
    assert_eq!(seen, [RATES, RATES, NO_RATES, RATES, RATES]);
    let lags: Vec<_> = rows_of(8).map(|row| row.lag_entries.unwrap()).collect();
    assert_eq!(lags, [10, 0, 10, 10, 10], "the other is not seen at first");
    let row = rows_of(8).nth(2).unwrap();
    assert_eq!((percentiles(row), row.term), ([None; 8], Some(2)));

    // This replica never answered, so its position is its id.
    assert_eq!(rows_of(3).count(), 5);
    assert!(rows_of(3).all(|row| row.role == ReplicaRole::Unreachable));
}

/// The values of a row in `stages.csv`.
#[derive(Debug, PartialEq)]
struct Stage<'a> {
    replica: u64,
    stage: &'a str,
    count: u64,
    mean_us: Option<f64>,
    /// p50, p90 and p99, in microseconds.
    percentiles: [Option<u64>; 3],
}

fn stages(scraped: &Scraped) -> Vec<Stage<'_>> {
    let rows = scraped.stages.iter();
    rows.map(|row| {
        assert_eq!((row.schema_version, row.run_id.as_str()), (1, "run-t1"));
        Stage {
            replica: row.replica,
            stage: row.stage.as_str(),
            count: row.count,
            mean_us: row.mean_us,
            percentiles: [row.p50_us, row.p90_us, row.p99_us],
        }
    })
    .collect()
}

#[tokio::test(start_paused = true)]
async fn stages_are_counted_from_the_first_scrape_to_the_last() {
    // Each second has 90 fast and 10 slow entries.
    let steady = replica(|round| {
        let text = Counters::after(round).text();
        Some((status(1, "leader", 3, Some(1), 100), text))
    });
    // This replica misses the first and the third scrape. It also has a metric for fsyncs.
    let late = replica(|round| {
        let mut text = Counters::after(round).text();
        let count = 5 * round;
        writeln!(
            text,
            "telegraft_log_sync_seconds_bucket{{le=\"0.01\"}} {count}\n\
             telegraft_log_sync_seconds_bucket{{le=\"+Inf\"}} {count}\n\
             telegraft_log_sync_seconds_sum 0.{round}"
        )
        .unwrap();
        let responses = (status(5, "follower", 3, Some(1), 90), text);
        if round == 0 || round == 2 {
            None
        } else {
            Some(responses)
        }
    });
    // A new process answers from the third scrape on. By the fourth it has the counts of one
    // second.
    let restarted = replica(|round| {
        let mut counters = Counters::after(round);
        if round >= 2 {
            counters.cpu_s = 0.01;
            counters.fast = 90 * (round - 2);
            counters.slow = 10 * (round - 2);
        }
        Some((status(6, "follower", 3, Some(1), 90), counters.text()))
    });
    let steady = steady.await;
    let late = late.await;
    let restarted = restarted.await;
    let unreachable_url = ScriptedServer::start(|_| Reply::Reset).await.url.clone();
    let urls = [&steady, &late, &restarted].map(|server| server.url.clone());
    let mut running = RunningScraper::start(&[urls.as_slice(), &[unreachable_url]].concat());
    running.run_for_seconds(3).await;
    let scraped = running.finish().await;

    // (90 × 0.4 ms + 10 × 1.2 ms) / 100, equal in each second.
    let mean_us = Some(480.0);
    let percentiles = [Some(556), Some(1000), Some(1900)];
    let mut expected: Vec<Stage<'_>> = Vec::new();
    for (replica, count) in [(1, 300), (5, 200), (6, 100 + 100)] {
        for stage in ["queue", "log_write", "commit", "apply"] {
            expected.push(Stage {
                replica,
                stage,
                count,
                mean_us,
                percentiles,
            });
        }
        if replica == 5 {
            // 10 more entries in 0.3 s − 0.1 s.
            let percentiles = [Some(5000), Some(9000), Some(9900)];
            expected.push(Stage {
                replica,
                stage: "log_sync",
                count: 10,
                mean_us: Some(20_000.0),
                percentiles,
            });
        }
    }
    assert_eq!(stages(&scraped), expected);
}

#[tokio::test(start_paused = true)]
async fn the_first_sight_of_a_leader_is_an_election_only_if_its_term_has_risen() {
    for (failed_scrapes, term_before_load, elections) in [
        (2, Some(3), 0),
        (2, None, 0),
        (2, Some(2), 1),
        // The election was in the warm-up.
        (0, Some(2), 0),
    ] {
        let server = replica(move |round| {
            let response = (
                status(1, "leader", 3, Some(1), 9),
                Counters::after(round).text(),
            );
            (round >= failed_scrapes).then_some(response)
        })
        .await;
        let scraper = Scraper::new("run-t1".to_owned(), from_ref(&server.url)).unwrap();
        let scraper = scraper.with_term_before_load(term_before_load);
        let mut running = RunningScraper::run(scraper, 1000 * SECOND);
        assert_eq!(running.run_for_seconds(3).await[3], Some(1));
        let events = running.finish().await.events;
        let found = events.iter().filter(|row| row.event.as_str() == "leader");
        assert_eq!(found.count(), elections, "{term_before_load:?}: {events:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_of_leader_is_one_event_with_the_time_of_its_scrape() {
    // The term and the leader in each scrape. The second replica learns them three seconds later.
    let responses = [
        (2, Some(1)),
        (3, None),
        (4, Some(2)),
        (4, Some(2)),
        (5, Some(2)),
        (5, Some(2)),
    ];
    let first = replica(move |round| {
        let (term, leader) = responses[usize::try_from(round).unwrap()];
        let text = Counters::after(round).text();
        // Replica 1 misses one scrape, in which replica 2 still names the old leader.
        if round == 3 {
            return None;
        }
        Some((status(1, "follower", term, leader, 9), text))
    });
    let second = replica(move |round| {
        let (term, leader) = responses[usize::try_from(round.saturating_sub(3)).unwrap()];
        let text = Counters::after(round).text();
        Some((status(2, "follower", term, leader, 9), text))
    });
    let first = first.await;
    let second = second.await;
    let mut running = RunningScraper::start(&[first.url.clone(), second.url.clone()]);
    running.run_for_seconds(5).await;
    let events = running.finish().await.events;
    let seen: Vec<_> = events
        .iter()
        .map(|row| {
            (
                row.at_s,
                row.event.as_str(),
                row.replica,
                row.detail.as_str(),
            )
        })
        .collect();
    assert_eq!(
        seen,
        [(2.0, "leader", 2, "term 4"), (4.0, "leader", 2, "term 5")]
    );
    assert!(
        events
            .iter()
            .all(|row| row.run_id == "run-t1" && row.schema_version == 1)
    );
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_hangs_is_given_up_before_the_next_second() {
    let hangs = Arc::new(Semaphore::new(0));
    let asked = Arc::clone(&hangs);
    let mut requests = 0;
    let server = ScriptedServer::start(move |request| {
        requests += 1;
        if requests == 4 {
            asked.add_permits(1);
            return Reply::Hang;
        }
        Reply::Response(
            200,
            match request.path.as_str() {
                "/metrics" => Counters::after(0).text(),
                _ => serde_json::to_string(&status(1, "leader", 1, Some(1), 9)).unwrap(),
            },
        )
    })
    .await;
    let mut running = RunningScraper::start(from_ref(&server.url));
    assert_eq!(running.next_scrape().await, Some(1));
    advance(SECOND).await;
    // The replica answers the status request but not the metrics request.
    hangs.acquire().await.unwrap().forget();
    advance(TIMEOUT).await;
    assert_eq!(running.next_scrape().await, None);
    advance(SECOND - TIMEOUT).await;
    assert_eq!(running.next_scrape().await, Some(1));
    advance(SECOND).await;
    assert_eq!(running.next_scrape().await, Some(1));
    let rows = running.rows().await;
    let roles: Vec<&str> = rows.iter().map(|row| row.role.as_str()).collect();
    assert_eq!(roles, ["unreachable", "leader", "leader"]);
    assert_eq!(rows[1].cpu_cores, None);
    assert_eq!(rows[2].cpu_cores, Some(0.0));
}

#[tokio::test(start_paused = true)]
async fn seconds_without_a_scrape_at_their_end_have_no_row() {
    // The scrapes are at 0, 1, 3.5 and 4 seconds.
    let counter_seconds = [0, 1, 6, 7];
    let server = replica(move |round| {
        let counters = Counters::after(counter_seconds[usize::try_from(round).unwrap()]);
        Some((status(1, "leader", 1, Some(1), 9), counters.text()))
    })
    .await;
    let mut running = RunningScraper::start(from_ref(&server.url));
    running.run_for_seconds(1).await;
    advance(SECOND * 5 / 2).await;
    running.next_scrape().await;
    advance(SECOND / 2).await;
    running.next_scrape().await;
    let rows = running.rows().await;
    let seconds: Vec<_> = rows.iter().map(|row| (row.second, rates(row))).collect();
    // The last two scrapes are half a second apart.
    let twice = RATES.map(|rate| rate.map(|rate| 2.0 * rate));
    assert_eq!(seconds, [(0, RATES), (2, NO_RATES), (3, twice)]);
}

/// Starts a leader whose counters grow by one step from scrape to scrape.
async fn steady_leader() -> ScriptedServer {
    replica(|round| {
        let status = status(1, "leader", 1, Some(1), 9);
        Some((status, Counters::after(round).text()))
    })
    .await
}

#[tokio::test(start_paused = true)]
async fn the_last_part_of_a_second_has_counters_and_no_lag() {
    // The first load ends as planned, and the second one early.
    for planned in [SECOND * 3 / 2, SECOND * 60] {
        let server = steady_leader().await;
        let mut running = RunningScraper::start_for(from_ref(&server.url), planned);
        running.run_for_seconds(1).await;
        advance(SECOND / 2).await;
        let lines = running.finish().await.cluster;
        let seen: Vec<_> = lines
            .iter()
            .map(|line| {
                (
                    line.second,
                    line.elapsed_s,
                    line.fdatasyncs_per_s,
                    line.lag_entries,
                )
            })
            .collect();
        let expected = [
            (0, Some(1.0), Some(20.0), Some(0)),
            (1, Some(0.5), Some(40.0), None),
        ];
        assert_eq!(seen, expected, "{planned:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_of_whole_seconds_has_no_lag_at_its_end() {
    let server = steady_leader().await;
    let mut running = RunningScraper::start_for(from_ref(&server.url), SECOND * 2);
    running.run_for_seconds(2).await;
    advance(SECOND / 100).await;
    let rows = running.rows().await;
    let seen: Vec<_> = rows
        .iter()
        .map(|row| (rates(row), row.lag_entries))
        .collect();
    assert_eq!(seen, [(RATES, Some(0)), (RATES, None)]);
}

#[tokio::test(start_paused = true)]
async fn a_load_that_ends_before_its_window_has_no_rows() {
    let server = steady_leader().await;
    let (stop, stopped) = oneshot::channel::<()>();
    drop(stop);
    let scraper = Scraper::new("run-t1".to_owned(), from_ref(&server.url)).unwrap();
    let from = Instant::now() + SECOND;
    let scraped = scraper
        .run(window(from, SECOND), async { drop(stopped.await) })
        .await;
    assert_eq!(scraped, Scraped::default());
}

/// Returns the row of a replica that always gives these responses, each a status code and a body.
async fn scrape_fixed_responses(
    case: &str,
    status: (u16, &str),
    metrics: (u16, &str),
) -> ClusterRow {
    let to_owned = |(code, body): (u16, &str)| (code, body.to_owned());
    let status = to_owned(status);
    let metrics = to_owned(metrics);
    let server = ScriptedServer::start(move |request| {
        let (code, body) = match request.path.as_str() {
            "/metrics" => metrics.clone(),
            _ => status.clone(),
        };
        Reply::Response(code, body)
    })
    .await;
    let mut running = RunningScraper::start(from_ref(&server.url));
    running.run_for_seconds(1).await;
    let mut rows = running.rows().await;
    assert_eq!(rows.len(), 1, "{case}");
    rows.remove(0)
}

#[tokio::test(start_paused = true)]
async fn a_replica_with_bad_responses_counts_as_unreachable() {
    let status_json = serde_json::to_string(&status(1, "leader", 1, Some(1), 9)).unwrap();
    let invalid_role = status_json.replace("leader\"", "../boss\"");
    let metrics = Counters::after(0).text();
    let huge = "#\n".repeat(1 << 20);
    let status = (200, status_json.as_str());
    let metrics = (200, metrics.as_str());
    for (case, status, metrics) in [
        ("an error", (503, status_json.as_str()), metrics),
        ("no JSON", (200, "<html>"), metrics),
        ("another JSON", (200, "{\"id\":1}"), metrics),
        ("no role", (200, invalid_role.as_str()), metrics),
        ("no metrics", status, (404, "")),
        ("too long a status", (200, huge.as_str()), metrics),
        ("too many metrics", status, (200, huge.as_str())),
    ] {
        let row = scrape_fixed_responses(case, status, metrics).await;
        assert_eq!(row.role, ReplicaRole::Unreachable, "{case}");
        assert_eq!((row.replica, row.term), (1, None), "{case}");
    }
    // A bad metric affects only its own field.
    for text in [
        "",
        "\u{0}{{{\n= 1\n",
        "process_cpu_seconds_total NaN\nprocess_resident_anonymous_bytes -5\n\
         telegraft_log_written_bytes_total +Inf\ntelegraft_log_syncs_total -1\n\
         telegraft_stage_seconds_bucket{stage=\"queue\",le=\"x\"} 1\n\
         telegraft_stage_seconds_bucket{stage=\"apply\",le=\"+Inf\"} NaN\n",
    ] {
        let row = scrape_fixed_responses(text, status, (200, text)).await;
        assert_eq!((row.role.as_str(), row.term), ("leader", Some(1)), "{text}");
        assert_eq!((rates(&row), row.anon_bytes), (NO_RATES, None), "{text}");
        assert_eq!(percentiles(&row), [None; 8], "{text}");
    }
    let row = scrape_fixed_responses("all is well", status, metrics).await;
    assert_eq!((rates(&row), row.lag_entries), ([Some(0.0); 3], Some(0)));

    assert!(Scraper::new("run-t1".to_owned(), &[]).is_err());
    assert!(Scraper::new("run-t1".to_owned(), &["nonsense".to_owned()]).is_err());
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_joins_gets_rows_with_its_lag() {
    let responses = |status, round| Some((status, Counters::after(round).text()));
    let new = replica(move |round| responses(status(4, "learner", 1, Some(1), 300), round)).await;
    let new_url = new.url.clone();
    let leader = replica(move |round| {
        let member = |id, url| MemberStatus {
            id,
            peer: format!("127.0.0.1:{id}"),
            voter: id == 1,
            url,
        };
        let mut status = status(1, "leader", 1, Some(1), 1000);
        status.members.push(member(1, None));
        if round >= 1 {
            status.members.push(member(4, Some(new_url.clone())));
        }
        responses(status, round)
    })
    .await;
    let mut running = RunningScraper::start(from_ref(&leader.url));
    running.run_for_seconds(3).await;
    let rows = running.rows().await;
    let lags: Vec<_> = rows
        .iter()
        .map(|row| (row.second, row.replica, row.lag_entries))
        .collect();
    let no_lag = Some(0);
    let behind = Some(700);
    let expected = [
        (0, 1, no_lag),
        (1, 1, no_lag),
        (1, 4, behind),
        (2, 1, no_lag),
        (2, 4, behind),
    ];
    assert_eq!(lags, expected);
}

#[tokio::test(start_paused = true)]
async fn refusals_are_counted_by_their_reason() {
    let server = replica(|round| {
        let text = format!(
            "telegraft_mailbox_depth_bucket{{le=\"1\"}} {round}\n\
             telegraft_mailbox_depth_bucket{{le=\"+Inf\"}} {round}\n\
             telegraft_overloaded_total{{reason=\"mailbox\"}} {}\n\
             telegraft_overloaded_total{{reason=\"apply\"}} 7\n\
             telegraft_overloaded_total{{reason=\"../odd\"}} {round}\n",
            100 + 30 * round
        );
        Some((status(4, "leader", 1, Some(4), 9), text))
    })
    .await;
    let mut running = RunningScraper::start(from_ref(&server.url));
    running.run_for_seconds(2).await;
    let scraped = running.finish().await;
    let rows = scraped.refusals.iter();
    let found: Vec<_> = rows
        .map(|row| (row.replica, row.reason.as_str(), row.requests))
        .collect();
    assert_eq!(found, [(4, "mailbox", 60), (4, "other", 2)]);
    assert_eq!(scraped.cluster[0].refusals_per_s, Some(31.0));
}
