//! Loading of suites and of single workloads.

use std::path::Path;
use std::time::Duration;

use telegraft_cluster::log::Durability;
use telegraft_cluster::node::Mailbox;

use super::document::{Invalid, Table};
use super::listed::{INLINE, from_command_line, inline, listed, replicas, systems, trials};
use super::source::{SUITES, Source, WORKLOADS};
use super::{
    Conditions, JobOptions, Overrides, Short, Stress, Suite, SuiteError, Sweep, conditions,
    overrides, own_program, parts, places, read, short, stages, stress, sweep,
};
use crate::settings::{Setting, Topic};
use crate::systems::System;
use crate::workload::bounds::{MAX_DURATION, MAX_SEED, MIN_DURATION};
use crate::workload::names::check_plain;
use crate::workload::{Tls, Workload, counted};

/// The keys of a suite's file that are neither tables nor in the table of settings.
const KEYS: [&str; 17] = [
    "name",
    "description",
    "nonce",
    "systems",
    "replicas",
    "workloads",
    "warmup",
    "duration",
    "trials",
    "precision",
    "seed",
    "samples",
    "percentiles",
    "draft",
    "preheat",
    "needed_warmup",
    "network",
];
/// The tables of a suite's file.
const TABLES: [&str; 4] = [INLINE, parts::KEY, short::KEY, stress::KEY];
/// The settings whose single values are fields of a [`Suite`].
const OWN: [Setting; 4] = [
    Setting::Durability,
    Setting::Mailbox,
    Setting::SyncTime,
    Setting::ClientRtt,
];

/// The default time before measuring begins.
const WARMUP: Duration = Duration::from_secs(1);
/// The default measured time of each run.
const DURATION: Duration = Duration::from_secs(10);
/// The default number of replicas: the fewest that keep working without one of them.
const THREE: usize = 3;

/// A suite with the overrides applied, and what else its file says.
#[doc(hidden)]
#[derive(Debug)]
pub struct OpenedSuite {
    /// The suite.
    pub suite: Suite,
    /// The file's options for the whole job.
    pub options: JobOptions,
    /// Which parts of the file the overrides change or leave out.
    pub notes: Vec<String>,
    /// Whether the user has given the warm-up, in an option or a file. A built-in suite only suggests one.
    pub has_warmup: bool,
    /// The same for the duration.
    pub has_duration: bool,
}

/// Reads a suite with its workloads, and applies the overrides. `name` is a file or a built-in name, also that of a workload.
///
/// # Errors
/// The error with its file and line.
#[doc(hidden)]
pub fn open(name: &str, overrides: &Overrides) -> Result<OpenedSuite, SuiteError> {
    overrides::check(overrides)?;
    let source = Source::find("suite", name, None, &[&SUITES, &WORKLOADS])?;
    let document = source.parse()?;
    let table = Table::root(&document);
    let SuiteFile {
        mut suite,
        job_options,
        offsets,
        parts_left_out,
    } = if is_workload(&table) {
        workload_as_suite(&source, &table, overrides)?
    } else {
        suite(&source, &table, overrides)?
    };
    // Drop a built-in suite's `cpus` parts: an open loop has no throughput to compare, and a baseline uses the whole machine.
    let is_given = |it| overrides.sweep.has(it);
    let has_no_use =
        overrides.rate.is_some() || is_given(Setting::Cpus) || is_given(Setting::Build);
    let why = "their CPU limits conflict with --rate, --cpus or --baseline-bin";
    let without_shares = (has_no_use && source.directory.is_none())
        .then(|| suite.leave_out_parts(|it| it == Setting::Cpus, why));
    // A workload that the user has named keeps its load, and so does a suite in a file.
    let may_adapt = overrides.has_own_program() && source.directory.is_none();
    let may_ease = may_adapt && is_suite(&table) && overrides.workloads.is_none();
    let eased = may_ease.then(|| own_program::ease(&mut suite));
    overrides::apply(&mut suite, overrides)?;
    if is_given(Setting::Reads) && is_workload(&table) {
        // The description is that of the old mix.
        suite.description.clear();
    }
    let without_inboxes = may_adapt.then(|| own_program::replace_inboxes(&mut suite));
    let is_in_file = |key| source.directory.is_some() && table.get(key).is_some();
    let has_duration = overrides.duration.is_some() || is_in_file("duration");
    if !has_duration {
        stages::lengthen(&mut suite)?;
    }
    // A count takes the place of short trials.
    suite
        .short
        .take_if(|_| suite.sweep.has(Setting::Operations));
    check_faults(&source, &suite, &offsets, overrides)?;
    let options = overrides.product_options().join(", ");
    let has_lost_stress = suite.stress.take_if(|_| !options.is_empty()).is_some();
    let parts = counted(parts_left_out, "part");
    let tables = format!("the [[also]] tables of the suite ({parts})");
    let note = match (parts_left_out, has_lost_stress) {
        (0, false) => None,
        (0, true) => Some(format!(
            "because of {options}, the stress run of the suite is left out"
        )),
        (_, false) => Some(format!("because of {options}, {tables} are left out")),
        (_, true) => Some(format!(
            "because of {options}, {tables} and its stress run are left out"
        )),
    };
    let notes = note
        .into_iter()
        .chain(
            [without_shares, eased, without_inboxes]
                .into_iter()
                .flatten()
                .flatten(),
        )
        .chain(leave_out_unfit_parts(&mut suite, overrides));
    Ok(OpenedSuite {
        notes: notes.collect(),
        suite,
        options: job_options,
        has_warmup: overrides.warmup.is_some() || is_in_file("warmup") || is_in_file(short::KEY),
        has_duration,
    })
}

/// Removes the parts that cannot run with these overrides, and returns notes. So options keep working if a suite gains a part.
fn leave_out_unfit_parts(suite: &mut Suite, overrides: &Overrides) -> Vec<String> {
    let mut notes = Vec::new();
    if overrides.has_own_program() {
        notes = own_program::leave_out_parts(suite);
    }
    if overrides.sweep.lists().any(|(it, _)| it == Setting::Build) {
        let is_new = |it: Setting| matches!(it.definition().topic, Topic::Places | Topic::Tuning);
        notes.extend(suite.leave_out_parts(is_new, "the baseline may lack their options"));
    }
    if overrides.conditions.rtt.is_some() {
        let has_own = |it: Setting| it.is_place() || it == Setting::ElectionTimeout;
        notes.extend(suite.leave_out_parts(
            has_own,
            "--rtt may conflict with their placements or timeouts",
        ));
    }
    notes
}

impl Suite {
    /// Removes the parts with a setting that `is_such` accepts, unless the suite has one too. Returns a note with their names.
    #[doc(hidden)]
    pub fn leave_out_parts(
        &mut self,
        is_such: impl Fn(Setting) -> bool,
        why: &str,
    ) -> Option<String> {
        let has_such = |sweep: &Sweep| sweep.lists().any(|(setting, _)| is_such(setting));
        if has_such(&self.sweep) {
            return None;
        }
        let parts = self.also.extract_if(.., |part| has_such(&part.sweep));
        let names: Vec<String> = parts.map(|part| part.name).collect();
        (!names.is_empty()).then(|| parts::left_out(&names, why))
    }
}

/// Loads a single workload and applies the overrides that concern workloads.
///
/// `name` is a workload, or a suite of one workload: a file or a built-in name. It is ignored when the
/// overrides name a recording, which is a workload by itself.
///
/// The caller must check that the faults happen during the run, and that the cluster has enough
/// replicas for them.
///
/// # Errors
/// The error with its file and line. For a suite of several workloads it lists them.
pub fn load_workload(name: &str, overrides: &Overrides) -> Result<Workload, SuiteError> {
    overrides::check(overrides)?;
    let mut lists = overrides.sweep.lists();
    if lists.any(|(setting, list)| list.len() > 1 || !setting.is_added()) {
        let message = "this command takes one value for each setting: only `telegraft bench` can sweep a setting";
        return Err(SuiteError::Override(message.to_owned()));
    }
    let mut workload = match &overrides.trace {
        Some(file) => overrides::trace(file)?,
        None => only_workload(name)?,
    };
    overrides::apply_to_workloads(std::slice::from_mut(&mut workload), overrides)?;
    overrides.sweep.added().apply_to(&mut workload, Tls::Off)?;
    Ok(workload)
}

/// Does the same as [`load_workload`], and returns a suite with one run of this workload.
///
/// # Errors
/// As for [`load_workload`].
pub fn load_alone(name: &str, overrides: &Overrides) -> Result<Suite, SuiteError> {
    let mut suite = suite_of(load_workload(name, overrides)?);
    suite.warmup = overrides.warmup.unwrap_or(suite.warmup);
    suite.duration = overrides.duration.unwrap_or(suite.duration);
    suite.seed = overrides.seed.unwrap_or(suite.seed);
    suite.durability = overrides.durability.unwrap_or(suite.durability);
    suite.mailbox = overrides.mailbox.unwrap_or(suite.mailbox);
    suite.conditions = overrides.conditions.applied_to(suite.conditions);
    suite.sweep.apply(overrides);
    let systems = overrides.systems.as_deref().unwrap_or_default();
    conditions::check(&suite.conditions, &suite.sweep.added(), systems)?;
    if overrides.duration.is_none() {
        stages::lengthen(&mut suite)?;
    }
    Ok(suite)
}

/// Reads only the workloads that a suite's file defines. Unlike [`open`], this needs no system file.
#[doc(hidden)]
pub fn inline_workloads(path: &str) -> Result<Vec<Workload>, SuiteError> {
    let source = Source::find("suite", path, None, &[])?;
    source.located(inline(&source, &Table::root(&source.parse()?)))
}

/// Reads a workload, or the only workload of a suite.
fn only_workload(name: &str) -> Result<Workload, SuiteError> {
    let source = Source::find("workload", name, None, &[&WORKLOADS, &SUITES])?;
    let document = source.parse()?;
    let table = Table::root(&document);
    if !is_suite(&table) {
        return workload(&source, &table);
    }
    let mut suite = suite(&source, &table, &Overrides::default())?.suite;
    if suite.workloads.len() > 1 {
        let names = suite.workloads.iter().map(|each| each.name.as_str());
        let offset = table.get("workloads").map_or(0, |item| item.offset);
        let message = format!(
            "this is a suite of {} workloads, but only one can be used here: {}",
            suite.workloads.len(),
            names.collect::<Vec<_>>().join(", ")
        );
        return Err(source.error_at(offset, message));
    }
    Ok(suite.workloads.remove(0))
}

/// Counts the top-level keys that only a suite can have, and those that only a workload can have.
fn distinctive_keys(table: &Table<'_>) -> (usize, usize) {
    let of_suite = |key: &str| {
        let is_own = KEYS.contains(&key) || OWN.map(Setting::key).contains(&key);
        TABLES.contains(&key) || is_own && !read::KEYS.contains(&key)
    };
    let is_swept = |key: &str| {
        table.get("workloads").is_some() && sweep::with_keys(&OWN).any(|it| it.key() == key)
    };
    let of_workload = |key: &str| {
        !is_swept(key) && (key == "clients" || read::KEYS.contains(&key) && !KEYS.contains(&key))
    };
    let count = |has: &dyn Fn(&str) -> bool| table.keys().filter(|(key, _)| has(key)).count();
    (count(&of_suite), count(&of_workload))
}

fn is_workload(table: &Table<'_>) -> bool {
    let (of_suite, of_workload) = distinctive_keys(table);
    of_workload > of_suite
}

pub(super) fn is_suite(table: &Table<'_>) -> bool {
    let (of_suite, of_workload) = distinctive_keys(table);
    of_suite > of_workload
}

/// Reads the file of a workload.
pub(super) fn workload(source: &Source, table: &Table<'_>) -> Result<Workload, SuiteError> {
    check_plain("workload", &source.name).map_err(|error| source.error_at(0, error.to_string()))?;
    let directory = source.directory.as_deref().unwrap_or(Path::new(""));
    source.located(read::workload(table, &source.name, directory))
}

/// A suite as its file describes it.
struct SuiteFile {
    suite: Suite,
    job_options: JobOptions,
    offsets: Offsets,
    /// The number of parts that the overrides leave out.
    parts_left_out: usize,
}

/// The byte offsets at which a suite's file names its workloads. They are empty for workloads that the
/// overrides name.
#[derive(Default)]
struct Offsets {
    workloads: Vec<usize>,
    /// For each part, the byte offsets of its workloads.
    parts: Vec<Vec<usize>>,
}

/// Reads the file of a workload as a suite of this workload alone.
fn workload_as_suite(
    source: &Source,
    table: &Table<'_>,
    overrides: &Overrides,
) -> Result<SuiteFile, SuiteError> {
    let workload = workload(source, table)?;
    if overrides.workloads.is_some() {
        return Err(SuiteError::Override(format!(
            "{} is a workload already: use --workload with a suite, or leave one of them out",
            workload.name
        )));
    }
    let faults = table.get("faults").map_or(0, |item| item.offset);
    Ok(SuiteFile {
        suite: suite_of(workload),
        job_options: JobOptions::default(),
        offsets: Offsets {
            workloads: vec![faults],
            parts: Vec::new(),
        },
        parts_left_out: 0,
    })
}

/// Returns the suite of one workload, with the default settings.
fn suite_of(workload: Workload) -> Suite {
    Suite {
        name: workload.name.clone(),
        description: workload.description.clone(),
        systems: vec![System::default()],
        replicas: vec![THREE],
        workloads: vec![workload],
        warmup: WARMUP,
        duration: DURATION,
        trials: 1,
        seed: 1,
        durability: Durability::default(),
        mailbox: Mailbox::default(),
        conditions: Conditions::default(),
        sweep: Sweep::default(),
        short: None,
        stress: None,
        also: Vec::new(),
    }
}

/// Reads the file of a suite.
fn suite(
    source: &Source,
    table: &Table<'_>,
    overrides: &Overrides,
) -> Result<SuiteFile, SuiteError> {
    let mut suite = source.located(settings(source, table, overrides))?;
    let job_options = source.located(JobOptions::read(table))?;
    source.located(places::check(table, &suite.sweep, &suite.replicas))?;
    let inline = source.located(inline(source, table))?;
    let list = source.located(table.required("workloads", "workloads = [\"write-heavy\"]"))?;
    let mut offsets = Offsets::default();
    if let Some(names) = &overrides.workloads {
        suite.workloads = from_command_line(names, &inline)?;
    } else {
        (suite.workloads, offsets.workloads) = listed(source, &list, &inline)?;
    }
    let mut parts_left_out = 0;
    if overrides.product_options().is_empty() {
        (suite.also, offsets.parts) = parts::parts(source, table, &suite, &inline, overrides)?
            .into_iter()
            .unzip();
    } else {
        parts_left_out = parts::count(table);
    }
    Ok(SuiteFile {
        suite,
        job_options,
        offsets,
        parts_left_out,
    })
}

/// Reads all of a suite's file except its workloads and parts.
fn settings(source: &Source, table: &Table<'_>, overrides: &Overrides) -> Result<Suite, Invalid> {
    let of_settings = sweep::with_keys(&OWN).map(Setting::key);
    let known: Vec<&str> = KEYS.into_iter().chain(of_settings).chain(TABLES).collect();
    table.allow_only(&known)?;
    let name = match table.get("name") {
        Some(item) => {
            let name = item.text("a string, such as \"nightly\"")?;
            check_plain("suite", name).map_err(|error| item.invalid(error.to_string()))?;
            name
        }
        None => {
            check_plain("suite", &source.name).map_err(|error| {
                table.invalid(format!("{error} (or set name = \"…\" in the file)"))
            })?;
            &source.name
        }
    };
    // The nonce of an earlier run is only checked. Every run gets a new one.
    table.read("nonce", |item| {
        item.text("a string (Telegraft writes this key itself)")
    })?;
    let description = table.read("description", |item| {
        item.text("a string, such as \"What it is for\"")
    })?;
    let warmup = table.read("warmup", |item| {
        item.duration(Duration::ZERO..=MAX_DURATION)
    })?;
    let duration = table.read("duration", |item| {
        item.duration(MIN_DURATION..=MAX_DURATION)
    })?;
    let seed = table.read("seed", |item| item.count(0..=MAX_SEED, ""))?;
    let (sweep, singles) = Sweep::read(table, &Sweep::default(), &OWN)?;
    Ok(Suite {
        name: name.to_owned(),
        description: description.unwrap_or_default().to_owned(),
        systems: systems(table, overrides)?.unwrap_or(vec![System::default()]),
        replicas: table.read("replicas", replicas)?.unwrap_or(vec![THREE]),
        workloads: Vec::new(),
        warmup: warmup.unwrap_or(WARMUP),
        duration: duration.unwrap_or(DURATION),
        trials: table.read("trials", trials)?.unwrap_or(1),
        seed: seed.unwrap_or(1),
        durability: singles.durability.unwrap_or_default(),
        mailbox: singles.mailbox.unwrap_or_default(),
        conditions: conditions::read(table, &singles, Conditions::default())?,
        sweep,
        short: table.read(short::KEY, Short::read)?,
        stress: table.read(stress::KEY, Stress::read)?,
        also: Vec::new(),
    })
}

/// Checks that the faults of every workload happen during its runs, on clusters that survive them.
fn check_faults(
    source: &Source,
    suite: &Suite,
    offsets: &Offsets,
    overrides: &Overrides,
) -> Result<(), SuiteError> {
    // An error that the overrides may have caused is not blamed on the file.
    let overridden = overrides.duration.is_some() || !overrides.product_options().is_empty();
    let check = |workload, systems: &[System], replicas: &[usize], offset: Option<&usize>| {
        let checked = check_workload_faults(workload, systems, replicas, suite.duration);
        checked.map_err(|error| match offset.filter(|_| !overridden) {
            Some(offset) => source.error_at(*offset, error.to_string()),
            None => error,
        })
    };
    for (nth, workload) in suite.workloads.iter().enumerate() {
        let offset = offsets.workloads.get(nth);
        check(workload, &suite.systems, &suite.replicas, offset)?;
    }
    for (part, offsets) in suite.also.iter().zip(&offsets.parts) {
        for (workload, offset) in part.workloads.iter().zip(offsets) {
            check(workload, &part.systems, &part.replicas, Some(offset))?;
        }
    }
    Ok(())
}

fn check_workload_faults(
    workload: &Workload,
    systems: &[System],
    replicas: &[usize],
    duration: Duration,
) -> Result<(), SuiteError> {
    let name = &workload.name;
    let Some(last) = workload.faults.iter().map(|fault| fault.at).max() else {
        return Ok(());
    };
    if last >= duration {
        return Err(SuiteError::Override(format!(
            "workload {name} has a fault at {last:?}, but its run measures only {duration:?}"
        )));
    }
    let has_cluster = systems
        .iter()
        .any(|system| system.promises().missing_for(workload).is_none());
    if has_cluster && replicas.iter().any(|replicas| *replicas < THREE) {
        return Err(SuiteError::Override(format!(
            "workload {name} stops a replica: a cluster needs at least {THREE} replicas to keep a majority"
        )));
    }
    Ok(())
}
