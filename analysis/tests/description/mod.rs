//! The summary, a table, a plot, the report and the paper all say what was run.

mod own_words;
mod plots;
mod timelines;
mod truth;

use std::fs;
use std::path::{Path, PathBuf};

use strum::VariantArray as _;
use telegraft_analysis::report;
use telegraft_analysis::report::query::{PlotLayout, Query, TableFormat, TableLayout};
use telegraft_formats::settings::Setting;
use telegraft_test_support::{ensure_column, set_cells};
use tempfile::TempDir;

use crate::fixtures::{Variant, steady_sweep};
use crate::query::{filtered, query, texts};

const WORLD: (&str, &str) = ("round_trips", "world");

/// Result directories with one trial each of two configurations.
struct Experiment {
    dir: TempDir,
    paths: Vec<PathBuf>,
    /// The setting in which the two differ.
    swept: &'static str,
}

impl Experiment {
    /// Has 3 and 5 replicas, with these `cells` in each row of `runs.csv`.
    fn by_replicas(cells: &[(&str, &str)]) -> Self {
        let variants = [3, 5].map(|replicas| -> Variant {
            Box::new(move |row| {
                row.replicas = replicas;
                row.audited_replicas = Some(replicas);
            })
        });
        Experiment::new("replicas", &variants, cells)
    }

    /// Has 8 and 16 clients of three replicas.
    fn by_clients(cells: &[(&str, &str)]) -> Self {
        let variants = [8, 16].map(|clients| -> Variant {
            Box::new(move |row| {
                row.clients = clients;
                row.connections = clients;
            })
        });
        Experiment::new("clients", &variants, cells)
    }

    fn new(swept: &'static str, variants: &[Variant], cells: &[(&str, &str)]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("results");
        steady_sweep(&path, 1, variants);
        let runs = path.join("runs.csv");
        for (column, value) in [("suite", "mine")].iter().chain(cells) {
            ensure_column(&runs, column);
            set_cells(&runs, column, value, |line, _| line > 1);
        }
        let paths = vec![path];
        Experiment { dir, paths, swept }
    }

    fn edit_suite(self, edit: impl Fn(String) -> String) -> Self {
        let file = self.paths[0].join("suite.toml");
        fs::write(&file, edit(fs::read_to_string(&file).unwrap())).unwrap();
        self
    }

    /// Adds a fault to the workload for each time.
    fn with_pauses(self, times: &[&str]) -> Self {
        let pause = |at| {
            format!(
                "[[workload.write-heavy.faults]]\n\
                 at = \"{at}\"\naction = \"pause\"\nto = \"follower\"\nfor = \"23ms\"\n"
            )
        };
        self.edit_suite(|suite| suite + &times.iter().map(pause).collect::<String>())
    }

    fn query(&self) -> Query {
        Query {
            paths: self.paths.clone(),
            ..query(&self.paths[0])
        }
    }

    fn plot_layout(&self) -> PlotLayout {
        PlotLayout {
            x: self.swept.to_owned(),
            y: vec!["p50".to_owned()],
            ..PlotLayout::default()
        }
    }

    /// Returns the words of each output, with its name.
    fn outputs(&self) -> [(&'static str, String); 5] {
        let summary = crate::default_draft(&self.paths)
            .unwrap()
            .styled_summary("");
        let report = report::write_all(&self.paths, &self.dir.path().join("report")).unwrap();
        let paper = self.dir.path().join("paper");
        crate::write_default_paper(&self.paths, &paper).unwrap();
        [
            (
                "summary",
                anstream::adapter::strip_str(&summary).to_string(),
            ),
            ("table", table(&self.query(), self.swept)),
            ("plot", texts(&self.query(), &self.plot_layout()).join(" ")),
            ("report", report.markdown),
            ("paper", latex_words(&paper.join("generated"))),
        ]
        .map(|(name, text)| (name, text.split_whitespace().collect::<Vec<_>>().join(" ")))
    }

    fn assert_each_output_has(&self, phrases: &[&str]) {
        for (name, text) in self.outputs() {
            for phrase in phrases {
                assert!(text.contains(phrase), "the {name} lacks {phrase:?}: {text}");
            }
        }
    }
}

fn table(query: &Query, rows: &str) -> String {
    let layout = TableLayout {
        rows: vec![rows.to_owned()],
        metrics: vec!["p50".to_owned()],
        format: TableFormat::Markdown,
        ..TableLayout::default()
    };
    String::from_utf8(query.table(&layout).unwrap().bytes).unwrap()
}

/// Returns the list that follows `Set-up:` in a table.
fn set_up(table: &str) -> &str {
    let list = table.lines().find_map(|line| line.strip_prefix("Set-up: "));
    list.unwrap_or_else(|| panic!("{table}"))
}

fn latex_words(directory: &Path) -> String {
    let mut text = String::new();
    for (path, _) in crate::files(directory) {
        if path.extension().is_some_and(|ending| ending == "tex") && !path.ends_with("values.tex") {
            text += &fs::read_to_string(path).unwrap();
        }
    }
    let signs = [
        ("\\allowbreak{}", ""),
        ("~", " "),
        ("\\,", " "),
        ("\\%", "%"),
        ("--", "–"),
        ("$\\times$", "×"),
    ];
    signs
        .iter()
        .fold(text, |text, (latex, sign)| text.replace(latex, sign))
}

/// Returns an experiment in which a setting does not have its default, and the words for its value.
fn case(setting: Setting) -> Option<(Experiment, &'static str)> {
    let with = |cells: &[(&str, &str)], phrase| Some((Experiment::by_replicas(cells), phrase));
    match setting {
        // It pairs repeated configurations in `compare`, and is no setting of a configuration.
        Setting::Part => None,
        Setting::System => with(&[("system", "etcd")], "etcd"),
        Setting::Replicas => {
            let seven = [("replicas", "7"), ("audited_replicas", "7")];
            Some((Experiment::by_clients(&seven), "7 replicas"))
        }
        Setting::Clients => with(&[("clients", "13"), ("connections", "13")], "13 clients"),
        Setting::Rate => with(
            &[("arrival", "open"), ("target_rate_per_s", "317")],
            "317 ops/s offered",
        ),
        Setting::MessageBytes => with(&[("message_bytes", "777")], "777-byte messages"),
        Setting::Rtt => with(&[("rtt_us", "17000")], "17 ms RTT"),
        Setting::Jitter => with(&[("jitter_us", "3000")], "3 ms jitter"),
        Setting::Bandwidth => with(&[("bandwidth_bytes_per_s", "23000000")], "23 MB/s links"),
        Setting::SyncTime => with(&[("sync_time_us", "11000")], "11 ms fsync latency"),
        Setting::ClientRtt => with(&[("client_rtt_us", "19000")], "19 ms client RTT"),
        Setting::Consistency => with(&[("consistency", "lease")], "lease reads"),
        Setting::Targets => with(&[("targets", "any")], "requests to any replica"),
        Setting::Durability => with(&[("durability", "none")], "no fsync"),
        Setting::Mailbox => with(&[("mailbox", "fifo")], "a FIFO mailbox"),
        Setting::Transport => with(&[("transport", "websocket")], "WebSocket"),
        Setting::Tls => with(&[("tls", "on")], "; TLS"),
        Setting::Build => with(&[("build", "baseline")], "the baseline build"),
        Setting::Ids => with(&[("system", "nats"), ("ids", "off")], "no message IDs"),
        Setting::Batch => with(&[("batch", "19")], "batches of up to 19"),
        Setting::MailboxSize => with(&[("mailbox_size", "99")], "a mailbox size of 99"),
        Setting::ElectionTimeout => with(
            &[("election_timeout", "150ms-300ms")],
            "an election timeout of 150–300 ms",
        ),
        Setting::Heartbeat => with(&[("heartbeat", "33ms")], "heartbeats every 33 ms"),
        Setting::Elections => with(&[("elections", "21")], "21 elections per trial"),
        Setting::RoundTrips => with(&[("round_trips", "lab-attic-37ms")], "37 ms"),
        Setting::Placement => {
            let placed = [WORLD, ("placement", "ohio-tokyo-oregon")];
            let phrase = "replicas in Ohio, Tokyo and Oregon";
            Some((Experiment::by_clients(&placed), phrase))
        }
        Setting::LeaderSite => with(&[WORLD, ("leader_site", "tokyo")], "the leader in Tokyo"),
        Setting::ClientSite => with(&[WORLD, ("client_site", "oregon")], "clients in Oregon"),
        Setting::SlowSyncTime => with(&[("slow_sync_time", "41ms")], "41 ms fsync latency"),
        Setting::SlowReplica => with(
            &[("slow_sync_time", "41ms"), ("slow_replica", "1")],
            "slow replica 1 is the leader",
        ),
        Setting::Cpus => with(&[("cpus", "0.15")], "0.15 CPU per replica"),
        Setting::Reads => with(&[("reads", "0.37")], "37 % reads"),
        Setting::Operations => with(&[("operation_count", "777")], "a limit of 777 operations"),
        Setting::HttpClient => with(&[("http_client", "reqwest")], "reqwest"),
        Setting::Loss => with(&[("loss", "0.03")], "3 % message loss"),
        Setting::Fault => {
            let paused = Experiment::by_replicas(&[]).with_pauses(&["100ms"]);
            Some((paused, "pause follower at 100ms for 23ms"))
        }
        Setting::Variant => {
            let mut experiment = Experiment::by_replicas(&[]);
            let other = Experiment::by_replicas(&[("config_hash", "other")])
                .edit_suite(|suite| suite.replace("users = 64", "users = 77"));
            let path = experiment.dir.path().join("other");
            fs::rename(&other.paths[0], &path).unwrap();
            experiment.paths.push(path);
            Some((experiment, "77"))
        }
    }
}

#[test]
fn every_output_states_every_setting() {
    for setting in Setting::VARIANTS {
        if let Some((experiment, phrase)) = case(*setting) {
            println!("{setting:?}");
            experiment.assert_each_output_has(&[phrase]);
        }
    }
}

#[test]
fn every_output_has_the_workload_and_the_load_in_the_same_words() {
    let experiment = Experiment::by_replicas(&[("clients", "64"), ("connections", "64")]);
    experiment.assert_each_output_has(&["write-heavy workload; 64 clients"]);
}

#[test]
fn every_output_has_each_default_placement_and_the_rtts() {
    Experiment::by_replicas(&[WORLD]).assert_each_output_has(&[
        "RTTs of 11 to 244 ms",
        "the leader in Virginia",
        "3 replicas: placed in Virginia, Frankfurt and Tokyo",
        "5 replicas: placed in Virginia, Frankfurt, Tokyo, Ohio and Oregon",
    ]);
}

#[test]
fn no_hash_stands_for_a_network_or_a_schedule() {
    let experiment = Experiment::by_clients(&[("round_trips", "home-attic-37ms")])
        .with_pauses(&["50ms", "150ms", "250ms"]);
    let table = table(&experiment.query(), "clients");
    let pauses = ["50ms", "150ms", "250ms"].map(|at| format!("pause follower at {at} for 23ms"));
    assert_eq!(
        set_up(&table),
        format!(
            "write-heavy workload; 3 replicas; RTT Home–Attic 37 ms; \
             replicas in Home, Attic and Home; the leader in Home; the faults “{}”.",
            pauses.join(" + ")
        )
    );
    assert!(
        !table.contains("own-") && !table.contains("schedule"),
        "{table}"
    );
}

#[test]
fn a_description_omits_what_is_shown_or_does_not_apply() {
    let lease = Experiment::by_clients(&[("consistency", "lease")]);
    let with_reads = table(&lease.query(), "clients");
    assert_eq!(
        set_up(&with_reads),
        "write-heavy workload; 3 replicas; lease reads."
    );
    let without_reads = lease.edit_suite(|suite| suite.replace(", read = { weight = 10 }", ""));
    let without_reads = table(&without_reads.query(), "clients");
    assert_eq!(set_up(&without_reads), "write-heavy workload; 3 replicas.");
}

#[test]
fn a_swept_setting_is_stated_at_its_default_too() {
    let variants = [0, 5_000].map(|us| -> Variant { Box::new(move |row| row.rtt_us = Some(us)) });
    let experiment = Experiment::new("rtt", &variants, &[]);
    let table = table(&filtered(&experiment.paths[0], "rtt=0ms"), "replicas");
    assert!(set_up(&table).ends_with("; no added RTT."), "{table}");
}

#[test]
fn no_name_of_an_open_loop_also_fits_a_closed_loop() {
    let dir = tempfile::tempdir().unwrap();
    report::write_all(&[crate::measured("exam")], dir.path()).unwrap();
    // Six of the eight configurations of `send-only` are closed loops.
    let runs = fs::read_to_string(dir.path().join("tables/every-run.md")).unwrap();
    assert!(!set_up(&runs).contains("send-only: open loop"), "{runs}");
}

#[test]
fn a_sweep_of_a_slow_disk_says_once_which_replica_is_slow() {
    let experiment = Experiment::by_clients(&[("slow_sync_time", "41ms")]);
    let runs = experiment.paths[0].join("runs.csv");
    set_cells(&runs, "slow_sync_time", "", |_, row| {
        row.iter().any(|cell| cell == "variant-0-t1")
    });
    let table = table(&experiment.query(), "slow-sync-time");
    assert!(
        set_up(&table).ends_with("; slow replica 2 is a follower where applicable."),
        "{table}"
    );
}

#[test]
fn the_paper_of_a_sweep_of_sites_lists_them() {
    let experiment = Experiment::by_clients(&[
        WORLD,
        ("clients", "8"),
        ("connections", "8"),
        ("leader_site", "tokyo"),
    ]);
    let runs = experiment.paths[0].join("runs.csv");
    set_cells(&runs, "leader_site", "virginia", |_, row| {
        row.iter().any(|cell| cell == "variant-0-t1")
    });
    let paper = experiment.dir.path().join("paper");
    crate::write_default_paper(&experiment.paths, &paper).unwrap();
    let words = latex_words(&paper.join("generated"));
    assert!(
        words.contains("varies the leader site (Virginia and Tokyo)"),
        "{words}"
    );
}

#[test]
fn the_sites_of_a_few_rows_do_not_stand_for_all() {
    let table = table(&query(&crate::measured("exam")), "workload");
    let mut entries = set_up(&table).split([';', '(']);
    let on_network = entries.find(|entry| entry.contains("the network “world”"));
    assert_eq!(
        on_network.map(str::trim),
        Some("one-sender and one-reader: the network “world” with RTTs of 11 to 155 ms")
    );
}

#[test]
fn the_table_of_elections_describes_what_its_labels_lack() {
    let dir = tempfile::tempdir().unwrap();
    report::write_all(&[crate::measured("elections")], dir.path()).unwrap();
    let table = fs::read_to_string(dir.path().join("tables/elections.md")).unwrap();
    let exceptions = set_up(&table).split([';', '(']);
    let for_150_ms: String = exceptions
        .filter(|one| one.contains("150–300 ms"))
        .collect();
    for phrase in ["1 ms RTT", "7 ms fsync latency", "heartbeats every 75 ms"] {
        assert!(for_150_ms.contains(phrase), "{phrase}: {table}");
    }
    assert!(for_150_ms.contains("and 600–1,200 ms: 1 ms RTT"), "{table}");
}

#[test]
fn every_output_states_a_missing_fsync_only_if_it_was_measured() {
    const MISSING: &str = "no fsync before the response";
    let with_flushes =
        |count| Experiment::by_clients(&[("system", "etcd"), ("flushes_per_write", count)]);
    with_flushes("0.01").assert_each_output_has(&[MISSING]);
    for count in ["", "0.7", "1"] {
        for (name, text) in with_flushes(count).outputs() {
            assert!(!text.contains(MISSING), "{count} flushes, {name}: {text}");
        }
    }
}

#[test]
fn every_output_says_that_the_replicas_ran_on_hosts() {
    Experiment::by_clients(&[("hosts", "a b c")])
        .assert_each_output_has(&["replicas on other hosts"]);
}

#[test]
fn equal_faults_are_counted_for_readers_and_keep_their_stored_names() {
    const SHOWN: &str = "3 × pause follower at 50ms for 23ms";
    let mut experiment = Experiment::by_replicas(&[]).with_pauses(&["50ms"; 3]);
    experiment.assert_each_output_has(&[SHOWN]);
    let two = Experiment::by_replicas(&[("config_hash", "two")]).with_pauses(&["50ms"; 2]);
    experiment.paths.push(experiment.dir.path().join("two"));
    fs::rename(&two.paths[0], &experiment.paths[1]).unwrap();

    let shown = table(&experiment.query(), "fault");
    assert!(shown.contains(&format!("| {SHOWN} |")), "{shown}");
    assert!(
        shown.contains("| 2 × pause follower at 50ms for 23ms |"),
        "{shown}"
    );
    assert!(
        !shown.contains("schedule") && !shown.contains(" + "),
        "{shown}"
    );

    let rows = crate::query::table(&experiment.query(), "fault", "", "p50");
    let stored = rows[0]["fault"].as_str().unwrap();
    assert!(
        stored.starts_with("3 × pause follower (schedule "),
        "{stored}"
    );
    assert_eq!(
        rows[2]["fault"],
        "pause follower at 50ms for 23ms + pause follower at 50ms for 23ms"
    );
    let csv = TableLayout {
        format: TableFormat::Csv,
        ..TableLayout::default()
    };
    let notes = experiment.query().table(&csv).unwrap().messages.concat();
    assert!(
        notes.contains(&format!("“{stored}”: the fault “{SHOWN}”")),
        "{notes}"
    );
    for name in [stored, SHOWN] {
        let selection = Query {
            filters: vec![format!("fault={name}").parse().unwrap()],
            ..experiment.query()
        };
        assert_eq!(
            crate::query::table(&selection, "replicas", "", "p50").len(),
            2
        );
        assert_eq!(
            set_up(&table(&selection, "replicas"))
                .matches(SHOWN)
                .count(),
            1
        );
    }
}

#[test]
fn a_table_by_role_says_why_another_system_has_no_cpu() {
    let layout = TableLayout {
        rows: vec!["system".to_owned()],
        cols: vec!["role".to_owned()],
        metrics: vec!["cpu".to_owned()],
        format: TableFormat::Markdown,
        ..TableLayout::default()
    };
    let table = query(&crate::measured("peers")).table(&layout).unwrap();
    let table = String::from_utf8(table.bytes).unwrap();
    assert!(
        table.contains("The metric cpu is unknown for etcd"),
        "{table}"
    );
}

#[test]
fn a_reports_plot_files_have_the_description_of_their_captions() {
    let experiment = Experiment::by_replicas(&[("rtt_us", "17000")]);
    report::write(&experiment.paths[0]).unwrap();
    let plot = fs::read_to_string(experiment.paths[0].join("plots/throughput-replicas.svg"));
    assert!(plot.unwrap().contains("17 ms RTT"));
}
