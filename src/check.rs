//! `telegraft check`: checks a recorded history for consistency violations.

use std::fs;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::json;
use telegraft_formats::progress::Progress;
use telegraft_formats::results::is_mac_companion;
use telegraft_history::export::elle_file;
use telegraft_history::{
    CheckOptions, DEFAULT_EXPLAINED, HistoryError, Verdict, check_file, timeline_svg,
};
use telegraft_types::say;

use crate::exit::{Exit, Failure};
use crate::help::heading;
use crate::{output, runtime};

const EXAMPLES: &str = "\
Examples:
  Record a history, and check it again:
    telegraft stress --duration 30s --out results/faults
    telegraft check results/faults

  Draw each violation as an SVG file:
    telegraft check results/faults --timeline pictures

  Read the verdict with another program:
    telegraft check results/faults --format json | jq .consistent

  Check it with other checkers, such as elle-cli or adya:
    telegraft check results/faults --export elle > elle.json

A history may have 8 GiB. The check takes about half as much memory.

An export grows quadratically with the history, because each read repeats its
whole room. Its reads may take 4 GiB, which is about three minutes of a stress
run, and its history 1 GiB.

Exit codes:
  0    no violation found
  1    a history cannot be read, or has no successful operation
  2    invalid arguments
  3    a guarantee was violated
  105  interrupted";

/// Check a recorded history for consistency violations.
///
/// `telegraft stress` records every client operation. The check finds acknowledged messages that are lost, duplicated or
/// reordered, and reads that returned wrong messages. An operation without a response may or may not have taken effect; the
/// check allows both.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// History file, or a result directory with histories.
    #[arg(value_name = "HISTORY")]
    history: PathBuf,
    /// Output format.
    #[arg(long, help_heading = heading::OUTPUT, value_enum, default_value_t = Format::Text)]
    format: Format,
    /// Draw each explained violation into this directory (SVG).
    #[arg(long, help_heading = heading::OUTPUT, value_name = "DIR")]
    timeline: Option<PathBuf>,
    /// Explain at most this many violations per history.
    ///
    /// All violations are counted.
    #[arg(long, help_heading = heading::OUTPUT, value_name = "N", default_value_t = DEFAULT_EXPLAINED)]
    explain: usize,
    /// Print the history in the format of another checker, without checking it.
    ///
    /// A note on stderr names what the format cannot express.
    #[arg(long, help_heading = heading::OUTPUT, value_enum, value_name = "FORMAT")]
    #[arg(conflicts_with_all = ["format", "timeline", "explain"])]
    export: Option<ExportFormat>,
    /// Print nothing; the exit code gives the verdict.
    #[arg(long, help_heading = heading::OUTPUT)]
    pub(crate) quiet: bool,
}

/// How the verdict is printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Format {
    /// Human-readable text.
    Text,
    /// One document with the verdict of each history.
    Json,
}

/// What other checkers read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum ExportFormat {
    /// For elle-cli and adya: list-append transactions, as a JSON array.
    Elle,
}

pub(crate) fn run(args: Args) -> Result<Exit, Failure> {
    let histories = histories(&args.history)?;
    if let Some(ExportFormat::Elle) = args.export {
        return export(&args, &histories);
    }
    let runtime = runtime::launcher()?;
    let stop = Arc::new(AtomicBool::new(false));
    let interrupt = {
        let _runtime_guard = runtime.enter();
        runtime::interrupt()?
    };
    let stop_on_signal = Arc::clone(&stop);
    runtime.spawn(async move {
        interrupt.await;
        stop_on_signal.store(true, Ordering::Relaxed);
    });

    let mut verdicts: Vec<(&Path, Verdict)> = Vec::new();
    let mut unreadable = Vec::new();
    for path in &histories {
        match check_one(&args, path, &stop) {
            Ok(verdict) => verdicts.push((path, verdict)),
            Err(HistoryError::Interrupted) => return Ok(Exit::Interrupted),
            Err(error) => unreadable.push(error.to_string()),
        }
    }
    let all_verdicts =
        |predicate: fn(&Verdict) -> bool| verdicts.iter().all(|(_, verdict)| predicate(verdict));
    let exit = if !all_verdicts(Verdict::is_consistent) {
        Exit::Inconsistent
    } else if !all_verdicts(Verdict::has_checked) {
        Exit::Failed
    } else {
        Exit::Done
    };
    let mut output = print_verdicts(&args, &verdicts);
    if let Some(directory) = &args.timeline {
        output = output.and(write_timelines(directory, &verdicts));
    }
    if !unreadable.is_empty() {
        output = output.and(Err(Failure::failed(unreadable.join("\ntelegraft: "))));
    }
    exit.with_output(output)
}

/// Lists the files to check: the given file, or all histories in a result directory or in a plain
/// directory.
fn histories(path: &Path) -> Result<Vec<PathBuf>, Failure> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    for directory in [path.join("history"), path.to_owned()] {
        let files = history_files(&directory)
            .map_err(Failure::io(format!("read {}", directory.display())))?;
        if !files.is_empty() {
            return Ok(files);
        }
    }
    Err(Failure::failed(format!(
        "there is no history (*.jsonl) in {0} or {0}/history: `telegraft stress` records one",
        path.display()
    )))
}

/// Lists the histories in a directory by name, or none if the directory does not exist.
fn history_files(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut files = Vec::new();
    for entry in entries {
        let file = entry?.path();
        let is_history = file
            .extension()
            .is_some_and(|extension| extension == "jsonl");
        if is_history && !file.file_name().is_some_and(is_mac_companion) {
            files.push(file);
        }
    }
    files.sort();
    Ok(files)
}

/// Prints a history in the format of other checkers.
fn export(args: &Args, histories: &[PathBuf]) -> Result<Exit, Failure> {
    let [path] = histories else {
        return Err(Failure::failed(format!(
            "{} has {} histories: export one of them",
            args.history.display(),
            histories.len()
        )));
    };
    let mut out = BufWriter::new(io::stdout().lock());
    let exported = elle_file(path, &mut out)?;
    out.flush().map_err(Failure::io("print the export"))?;
    if exported.appends + exported.reads == 0 {
        return Err(Failure::failed(format!(
            "{} has nothing to export: {exported}",
            path.display()
        )));
    }
    if !args.quiet {
        say!("{exported}");
    }
    Ok(Exit::Done)
}

fn check_one(args: &Args, path: &Path, stop: &AtomicBool) -> Result<Verdict, HistoryError> {
    let bytes = fs::metadata(path).map_or(0, |metadata| metadata.len());
    let file_name = path.file_name().unwrap_or_default();
    let bar = Progress::new(&file_name.to_string_lossy(), bytes);
    let progress = |read| bar.set(read);
    let options = CheckOptions {
        max_explained: args.explain,
        progress: Some(&progress),
        stop: Some(stop),
    };
    check_file(path, &options)
}

fn print_verdicts(args: &Args, verdicts: &[(&Path, Verdict)]) -> Result<(), Failure> {
    if args.quiet {
        return Ok(());
    }
    let text = match args.format {
        Format::Text => {
            let texts = verdicts.iter().map(|(path, verdict)| {
                if verdicts.len() > 1 {
                    format!("{}:\n{verdict}\n\n", path.display())
                } else {
                    format!("{verdict}\n")
                }
            });
            texts.collect()
        }
        Format::Json => {
            let consistent = verdicts
                .iter()
                .all(|(_, verdict)| verdict.is_consistent() && verdict.has_checked());
            let histories = verdicts
                .iter()
                .map(|(path, verdict)| json!({ "history": path.display().to_string(), "verdict": verdict }));
            let document =
                json!({ "consistent": consistent, "histories": histories.collect::<Vec<_>>() });
            format!("{document:#}\n")
        }
    };
    output::print(&text)
}

/// Writes a timeline for each violation that is explained.
fn write_timelines(directory: &Path, verdicts: &[(&Path, Verdict)]) -> Result<(), Failure> {
    let cannot_write = |path: &Path| Failure::io(format!("write {}", path.display()));
    fs::create_dir_all(directory).map_err(cannot_write(directory))?;
    for (path, verdict) in verdicts {
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        for (number, violation) in (1..).zip(&verdict.violations) {
            let file = directory.join(format!("{stem}-{number:02}-{}.svg", violation.rule));
            fs::write(&file, timeline_svg(violation)).map_err(cannot_write(&file))?;
        }
    }
    Ok(())
}
