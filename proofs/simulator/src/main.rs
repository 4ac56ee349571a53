//! `telegraft-simulator`: runs seeds, and prints the stories of failures.

mod progress;

use std::io;
use std::ops::{ControlFlow, Range};
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use clap::{Parser, ValueEnum};
use progress::Progress;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;
use telegraft_simulator::plan::Plan;
use telegraft_simulator::report::Totals;
use telegraft_simulator::run::run;
use telegraft_simulator::seed_runner::{self, Options};
use telegraft_simulator::shrink::shrink;

/// The most failing seeds that are made smaller and printed.
const STORIES: usize = 3;
/// The most runs for making one seed smaller.
const SHRINK_TRIES: u32 = 150;
/// The number of lines printed from the end of a story.
const STORY_LINES: usize = 150;
/// The exit code after a signal, the same as that of `telegraft`.
const INTERRUPTED: u8 = 105;

/// Runs whole clusters on virtual time, network and disk, one seed after another. SIGINT and SIGTERM
/// end it early, with the totals so far. Exits with 1 if a rule is broken or a required situation
/// was too rare, with 2 on a wrong command line, and with 105 after a signal.
#[derive(Debug, Parser)]
#[command(
    version,
    about,
    after_help = "Example: scripts/simulate --seeds 0..20000 --nodes 5"
)]
struct Arguments {
    /// The seeds to run
    #[arg(long, value_parser = range, default_value = "0..1000")]
    seeds: Range<u64>,
    /// Replicas of the cluster. Some seeds use fewer
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=9))]
    nodes: u64,
    /// Run only the seeds in which the members change, about four in ten
    #[arg(long, conflicts_with_all = ["seed", "until_caught"])]
    changing_members: bool,
    /// Threads [default: one for each core]
    #[arg(long)]
    threads: Option<usize>,
    /// Run each seed twice and compare what happened
    #[arg(long)]
    twice: bool,
    /// Run this seed alone
    #[arg(long, conflicts_with = "seeds")]
    seed: Option<u64>,
    /// With --seed: tell all that happened
    #[arg(long, requires = "seed")]
    story: bool,
    /// Stop at the first seed that breaks a rule, and print one line: how many seeds that took, the
    /// rule and the seed. Exits with 0 if there is one
    #[arg(long, conflicts_with_all = ["seed", "twice", "format"])]
    until_caught: bool,
    /// Do not make failing seeds smaller
    #[arg(long)]
    no_shrink: bool,
    /// The output
    #[arg(long, value_enum, default_value = "text")]
    format: Format,
    /// No progress
    #[arg(long)]
    quiet: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Format {
    Text,
    Json,
}

fn range(text: &str) -> Result<Range<u64>, String> {
    let (start, end) = text
        .split_once("..")
        .ok_or("a range of seeds is written 0..1000")?;
    let number = |digits: &str| digits.parse::<u64>().map_err(|error| error.to_string());
    let (start, end) = (number(start)?, number(end)?);
    if start < end {
        Ok(start..end)
    } else {
        Err("there is no seed in that range".to_owned())
    }
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let interrupted = match watch_signals() {
        Ok(interrupted) => interrupted,
        Err(error) => {
            eprintln!("cannot take signals: {error}");
            return ExitCode::FAILURE;
        }
    };
    let threads = arguments
        .threads
        .unwrap_or_else(|| std::thread::available_parallelism().map_or(1, std::num::NonZero::get));
    let seeds = match arguments.seed {
        Some(seed) => seed..seed + 1,
        None => arguments.seeds.clone(),
    };
    if let (Some(seed), true) = (arguments.seed, arguments.story) {
        let report = run(&Plan::draw(seed, arguments.nodes), true);
        for line in &report.story {
            println!("{line}");
        }
    }
    let options = Options {
        threads: threads.min(usize::try_from(seeds.end - seeds.start).unwrap_or(threads)),
        seeds,
        nodes: arguments.nodes,
        twice: arguments.twice,
    };
    let selects =
        |seed| !arguments.changing_members || Plan::draw(seed, options.nodes).operator.is_some();
    let selected = if arguments.changing_members {
        let seeds = options.seeds.clone();
        let seeds = seeds.take_while(|_| !interrupted.load(Ordering::Relaxed));
        seeds.filter(|seed| selects(*seed)).count() as u64
    } else {
        options.seeds.end - options.seeds.start
    };
    if selected == 0 {
        eprintln!(
            "the members change in none of these seeds: give more seeds, and at least 3 nodes"
        );
        return ExitCode::from(2);
    }
    let begun = Instant::now();
    let mut progress = Progress::new(selected, arguments.quiet);
    let mut totals = Totals::new();
    seed_runner::run_selected(&options, selects, |report| {
        totals.add(&report);
        progress.ran(&report);
        let caught = arguments.until_caught && report.violation.is_some();
        if caught || interrupted.load(Ordering::Relaxed) {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    });
    progress.finish();
    let interrupted = interrupted.load(Ordering::Relaxed);
    if arguments.until_caught {
        let caught = print_caught(&totals, options.seeds.start);
        return exit(caught, interrupted && !caught);
    }
    let took = begun.elapsed();
    match arguments.format {
        Format::Text => print!("{}", totals.text(took, options.threads)),
        Format::Json => {
            let json = serde_json::json!({
                "took_s": took.as_secs_f64(),
                "threads": options.threads,
                "nodes": options.nodes,
                "interrupted": interrupted,
                "too_rare": totals.too_rare(),
                "totals": totals,
            });
            println!("{json}");
        }
    }
    if interrupted {
        eprintln!("interrupted after {} seeds", totals.seeds);
    } else if !arguments.no_shrink {
        for failure in totals.failures.iter().take(STORIES) {
            print_smaller(failure.seed, &options);
        }
    }
    exit(totals.is_good(), interrupted)
}

/// Returns a flag that the first SIGINT or SIGTERM sets. The second one ends the process at once.
fn watch_signals() -> io::Result<Arc<AtomicBool>> {
    let interrupted = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        flag::register_conditional_shutdown(signal, INTERRUPTED.into(), Arc::clone(&interrupted))?;
        flag::register(signal, Arc::clone(&interrupted))?;
    }
    Ok(interrupted)
}

fn exit(well: bool, interrupted: bool) -> ExitCode {
    match (well, interrupted) {
        (_, true) => ExitCode::from(INTERRUPTED),
        (true, false) => ExitCode::SUCCESS,
        (false, false) => ExitCode::FAILURE,
    }
}

/// Prints how many seeds it took until one broke a rule. Returns false if none did.
fn print_caught(totals: &Totals, first_seed: u64) -> bool {
    // Seeds start in order, and all that have started have ended.
    let first = totals.failures.iter().min_by_key(|failure| failure.seed);
    match first {
        Some(failure) => {
            let (seed, rule) = (failure.seed, &failure.rule);
            println!("caught\t{}\t{rule}\t{seed}", seed - first_seed + 1);
        }
        None => println!("not caught\t{}", totals.seeds),
    }
    first.is_some()
}

/// Makes a failing seed smaller and prints its story.
fn print_smaller(seed: u64, options: &Options) {
    let plan = Plan::draw(seed, options.nodes);
    let Some(violation) = run(&plan, false).violation else {
        return;
    };
    let small = shrink(&plan, &violation, SHRINK_TRIES, |plan| {
        run(plan, false).violation
    });
    let plan = &small.plan;
    println!(
        "\nSeed {seed}, made smaller in {} tries: {} nodes, {} clients, {} faults, {:.1} s",
        small.tries,
        plan.nodes,
        plan.clients.len(),
        plan.faults.len(),
        plan.length.as_secs_f64()
    );
    let story = run(plan, true).story;
    let skipped = story.len().saturating_sub(STORY_LINES);
    if skipped > 0 {
        println!("({skipped} lines before)");
    }
    for line in &story[skipped..] {
        println!("{line}");
    }
}
