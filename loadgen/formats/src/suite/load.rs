//! Loading of suites and of single workloads.

use std::path::Path;
use std::time::Duration;

use telegraft_types::{Durability, Mailbox};

use super::built_in;
use super::document::{Invalid, Table};
use super::listed::{
    INLINE_KEY, from_command_line, listed_workloads, read_inline_workloads, replicas, systems,
    trials,
};
use super::source::{SUITES, Source, WORKLOADS};
use super::{
    Conditions, JobOptions, Overrides, Short, Stress, Suite, SuiteError, Sweep, conditions,
    descriptions, overrides, own_program, parts, places, read, short, stages, stress, sweep,
    system_file,
};
use crate::settings::{Setting, Topic};
use crate::systems::System;
use crate::workload::bounds::{MAX_DURATION, MAX_SEED, MIN_DURATION};
use crate::workload::names::check_plain;
use crate::workload::{Arrival, FaultAction, Tls, Workload, counted};

/// The keys of a suite's file that are neither tables nor in the table of settings.
const KEYS: [&str; 18] = [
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
    "built_in",
    "network",
];
/// The tables of a suite's file.
const TABLES: [&str; 4] = [INLINE_KEY, parts::KEY, short::KEY, stress::KEY];
/// The settings whose single values are fields of a [`Suite`].
const FIELD_SETTINGS: [Setting; 4] = [
    Setting::Durability,
    Setting::Mailbox,
    Setting::SyncTime,
    Setting::ClientRtt,
];

/// The default time before measuring begins.
const DEFAULT_WARMUP: Duration = Duration::from_secs(1);
/// The default measured time of each run.
const DEFAULT_DURATION: Duration = Duration::from_secs(10);
/// The smallest cluster that tolerates the failure of one replica.
const DEFAULT_REPLICAS: usize = 3;
/// A cluster needs this many replicas to keep a majority while a fault stops one.
const MIN_REPLICAS_WITH_FAULTS: usize = 3;

/// A suite with the overrides applied, together with its job options and notes for the user.
#[derive(Debug)]
pub struct OpenedSuite {
    /// The suite.
    pub suite: Suite,
    /// The file's options for the whole job.
    pub options: JobOptions,
    /// Which parts of the file the overrides change or leave out.
    pub notes: Vec<String>,
    /// Whether the user has given the warm-up, in an option or a file. A built-in suite only
    /// suggests one.
    pub has_warmup: bool,
    /// Whether the user has given the duration, in an option or a file.
    pub has_duration: bool,
}

/// Reads a suite with its workloads, and applies the overrides. `name` is a file or a built-in
/// name, also that of a workload.
///
/// # Errors
/// The error with its file and line.
pub fn open(name: &str, overrides: &Overrides) -> Result<OpenedSuite, SuiteError> {
    overrides::check(overrides)?;
    let source = Source::find("suite", name, None, &[&SUITES, &WORKLOADS])?;
    let document = source.parse()?;
    let table = Table::root(&document);
    system_file::reject(&source, &table)?;
    let SuiteFile {
        mut suite,
        mut job_options,
        offsets,
        parts_left_out,
    } = if is_workload(&table) {
        workload_as_suite(&source, &table, overrides)?
    } else {
        read_suite(&source, &table, overrides)?
    };
    // A file with a nonce is the `suite.toml` of earlier results, which keeps its identity.
    if table.get("nonce").is_none() && job_options.built_in.is_none() {
        job_options.built_in = built_in::corrected_identity(&suite.name, &source.text);
    }
    let is_built_in = source.directory.is_none();
    let mut notes: Vec<String> = Vec::new();
    // Drop a built-in suite's `cpus` parts: an open loop has no throughput to compare, and a
    // baseline binary uses the whole machine.
    let is_given = |setting| overrides.sweep.has(setting);
    let conflicts_with_cpus =
        overrides.rate.is_some() || is_given(Setting::Cpus) || is_given(Setting::Build);
    if is_built_in && conflicts_with_cpus {
        let why = "their CPU limits conflict with --rate, --cpus or --baseline-bin";
        notes.extend(suite.leave_out_parts(|setting| setting == Setting::Cpus, why));
    }
    if let Some(file) = &overrides.trace {
        suite.workloads = vec![overrides::replay_workload(file)?];
    }
    // Scale down only built-in suites, and only if the user has not chosen the workloads.
    let may_adapt = overrides.has_own_program() && is_built_in;
    if may_adapt && is_suite(&table) && overrides.workloads.is_none() {
        notes.extend(own_program::scale_down(&mut suite));
    }
    overrides::apply(&mut suite, overrides)?;
    descriptions::update(&mut suite, is_workload(&table), overrides);
    if may_adapt {
        notes.extend(own_program::replace_inboxes(&mut suite));
    }
    let is_in_file = |key| !is_built_in && table.get(key).is_some();
    let has_duration = overrides.duration.is_some() || is_in_file("duration");
    if !has_duration {
        stages::lengthen(&mut suite)?;
    }
    if suite.sweep.has(Setting::Operations) {
        // A fixed number of operations replaces short trials.
        suite.short = None;
    }
    check_faults(&source, &suite, &offsets, overrides)?;
    let options = overrides.reshaping_options().join(", ");
    let drops_stress = !options.is_empty() && suite.stress.is_some();
    if drops_stress {
        suite.stress = None;
    }
    if let Some(note) = left_out_note(&options, parts_left_out, drops_stress) {
        notes.insert(0, note);
    }
    notes.extend(leave_out_incompatible_parts(&mut suite, overrides));
    Ok(OpenedSuite {
        notes,
        suite,
        options: job_options,
        has_warmup: overrides.warmup.is_some() || is_in_file("warmup") || is_in_file(short::KEY),
        has_duration,
    })
}

/// Says what the command line's `options` have removed from the suite, if anything.
fn left_out_note(options: &str, parts_left_out: usize, drops_stress: bool) -> Option<String> {
    let parts = counted(parts_left_out, "part");
    let tables = format!("the [[also]] tables of the suite ({parts})");
    match (parts_left_out, drops_stress) {
        (0, false) => None,
        (0, true) => Some(format!(
            "because of {options}, the stress run of the suite is left out"
        )),
        (_, false) => Some(format!("because of {options}, {tables} are left out")),
        (_, true) => Some(format!(
            "because of {options}, {tables} and its stress run are left out"
        )),
    }
}

/// Removes the parts that cannot run with these overrides, and returns notes. An error instead
/// would break existing command lines whenever a built-in suite gains a part.
fn leave_out_incompatible_parts(suite: &mut Suite, overrides: &Overrides) -> Vec<String> {
    let mut notes = Vec::new();
    if overrides.has_own_program() {
        notes = own_program::leave_out_parts(suite);
    }
    if overrides.sweep.has(Setting::Build) {
        let needs_recent_binary =
            |setting: Setting| matches!(setting.definition().topic, Topic::Places | Topic::Tuning);
        notes.extend(
            suite.leave_out_parts(needs_recent_binary, "the baseline may lack their options"),
        );
    }
    if overrides.conditions.rtt.is_some() {
        let may_conflict =
            |setting: Setting| setting.is_place() || setting == Setting::ElectionTimeout;
        notes.extend(suite.leave_out_parts(
            may_conflict,
            "--rtt may conflict with their placements or timeouts",
        ));
    }
    notes
}

impl Suite {
    /// Removes the parts with a setting that `is_unwanted` accepts, unless the suite itself has
    /// such a setting. Returns a note that names the removed parts.
    pub fn leave_out_parts(
        &mut self,
        is_unwanted: impl Fn(Setting) -> bool,
        why: &str,
    ) -> Option<String> {
        let has_unwanted = |sweep: &Sweep| sweep.lists().any(|(setting, _)| is_unwanted(setting));
        if has_unwanted(&self.sweep) {
            return None;
        }
        let parts = self.also.extract_if(.., |part| has_unwanted(&part.sweep));
        let names: Vec<String> = parts.map(|part| part.name).collect();
        if names.is_empty() {
            return None;
        }
        Some(parts::left_out_note(&names, why))
    }
}

/// Loads a single workload and applies the overrides that concern workloads.
///
/// `name` is a workload, or a suite of one workload: a file or a built-in name. It is ignored when
/// the overrides name a recording, which is a workload by itself.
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
        Some(file) => overrides::replay_workload(file)?,
        None => only_workload(name)?,
    };
    overrides::apply_to_workloads(std::slice::from_mut(&mut workload), overrides)?;
    overrides
        .sweep
        .extra_settings()
        .apply_to(&mut workload, Tls::Off)?;
    Ok(workload)
}

/// Does the same as [`load_workload`], and returns a suite with one run of this workload.
///
/// # Errors
/// As for [`load_workload`].
pub fn load_alone(name: &str, overrides: &Overrides) -> Result<Suite, SuiteError> {
    let mut suite = single_workload_suite(load_workload(name, overrides)?);
    overrides::apply_run_settings(&mut suite, overrides);
    let systems = overrides.systems.as_deref().unwrap_or_default();
    conditions::check(&suite.conditions, &suite.sweep.extra_settings(), systems)?;
    if overrides.duration.is_none() {
        stages::lengthen(&mut suite)?;
    }
    Ok(suite)
}

/// Reads only the workloads that a suite's file defines. Unlike [`open`], this needs no system
/// file.
pub fn inline_workloads(path: &str) -> Result<Vec<Workload>, SuiteError> {
    let source = Source::find("suite", path, None, &[])?;
    source.located(read_inline_workloads(
        &source,
        &Table::root(&source.parse()?),
    ))
}

/// Reads a workload, or the only workload of a suite.
fn only_workload(name: &str) -> Result<Workload, SuiteError> {
    let source = Source::find("workload", name, None, &[&WORKLOADS, &SUITES])?;
    let document = source.parse()?;
    let table = Table::root(&document);
    system_file::reject(&source, &table)?;
    if !is_suite(&table) {
        return read_workload_file(&source, &table);
    }
    let mut suite = read_suite(&source, &table, &Overrides::default())?.suite;
    if suite.workloads.len() > 1 {
        let names = suite
            .workloads
            .iter()
            .map(|workload| workload.name.as_str());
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

/// Counts the top-level keys that only a suite can have.
fn count_suite_keys(table: &Table<'_>) -> usize {
    let is_suite_only = |key: &str| {
        let is_suite_key = KEYS.contains(&key) || FIELD_SETTINGS.map(Setting::key).contains(&key);
        TABLES.contains(&key) || (is_suite_key && !read::KEYS.contains(&key))
    };
    table.keys().filter(|(key, _)| is_suite_only(key)).count()
}

/// Counts the top-level keys that only a workload can have.
fn count_workload_keys(table: &Table<'_>) -> usize {
    let is_workload_only = |key: &str| {
        let is_swept = table.get("workloads").is_some()
            && sweep::settings_with_keys(&FIELD_SETTINGS).any(|setting| setting.key() == key);
        let is_workload_key = read::KEYS.contains(&key) && !KEYS.contains(&key);
        // A workload's reader has a helpful error for a misplaced `clients`.
        !is_swept && (is_workload_key || key == "clients")
    };
    table
        .keys()
        .filter(|(key, _)| is_workload_only(key))
        .count()
}

fn is_workload(table: &Table<'_>) -> bool {
    count_workload_keys(table) > count_suite_keys(table)
}

pub(super) fn is_suite(table: &Table<'_>) -> bool {
    count_suite_keys(table) > count_workload_keys(table)
}

/// Reads the file of a workload.
pub(super) fn read_workload_file(
    source: &Source,
    table: &Table<'_>,
) -> Result<Workload, SuiteError> {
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

/// The byte offsets at which a suite's file names its workloads. They are empty for workloads that
/// the overrides name.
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
    let workload = read_workload_file(source, table)?;
    if overrides.workloads.is_some() {
        return Err(SuiteError::Override(format!(
            "{} is a workload already: use --workload with a suite, or leave one of them out",
            workload.name
        )));
    }
    let faults_offset = table.get("faults").map_or(0, |item| item.offset);
    Ok(SuiteFile {
        suite: single_workload_suite(workload),
        job_options: JobOptions::default(),
        offsets: Offsets {
            workloads: vec![faults_offset],
            parts: Vec::new(),
        },
        parts_left_out: 0,
    })
}

/// Returns the suite of one workload, with the default settings.
fn single_workload_suite(workload: Workload) -> Suite {
    Suite {
        name: workload.name.clone(),
        description: workload.description.clone(),
        systems: vec![System::default()],
        replicas: vec![DEFAULT_REPLICAS],
        workloads: vec![workload],
        warmup: DEFAULT_WARMUP,
        duration: DEFAULT_DURATION,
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
fn read_suite(
    source: &Source,
    table: &Table<'_>,
    overrides: &Overrides,
) -> Result<SuiteFile, SuiteError> {
    let mut suite = source.located(read_settings(source, table, overrides))?;
    let job_options = source.located(JobOptions::read(table))?;
    source.located(places::check(table, &suite.sweep, &suite.replicas))?;
    let inline = source.located(read_inline_workloads(source, table))?;
    let list = source.located(table.required("workloads", "workloads = [\"write-heavy\"]"))?;
    let mut offsets = Offsets::default();
    if let Some(names) = &overrides.workloads {
        suite.workloads = from_command_line(names, &inline)?;
    } else {
        (suite.workloads, offsets.workloads) = listed_workloads(source, &list, &inline)?;
    }
    let mut parts_left_out = 0;
    if overrides.reshaping_options().is_empty() {
        offsets.parts = parts::read(source, table, &mut suite, &inline, overrides)?;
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
fn read_settings(
    source: &Source,
    table: &Table<'_>,
    overrides: &Overrides,
) -> Result<Suite, Invalid> {
    let setting_keys = sweep::settings_with_keys(&FIELD_SETTINGS).map(Setting::key);
    let known: Vec<&str> = KEYS.into_iter().chain(setting_keys).chain(TABLES).collect();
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
    let (sweep, unswept) = Sweep::read(table, &Sweep::default(), &FIELD_SETTINGS)?;
    Ok(Suite {
        name: name.to_owned(),
        description: description.unwrap_or_default().to_owned(),
        systems: systems(table, overrides)?.unwrap_or(vec![System::default()]),
        replicas: table
            .read("replicas", replicas)?
            .unwrap_or(vec![DEFAULT_REPLICAS]),
        workloads: Vec::new(),
        warmup: warmup.unwrap_or(DEFAULT_WARMUP),
        duration: duration.unwrap_or(DEFAULT_DURATION),
        trials: table.read("trials", trials)?.unwrap_or(1),
        seed: seed.unwrap_or(1),
        durability: unswept.durability.unwrap_or_default(),
        mailbox: unswept.mailbox.unwrap_or_default(),
        conditions: conditions::read(table, &unswept, Conditions::default())?,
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
    let overridden = overrides.duration.is_some() || !overrides.reshaping_options().is_empty();
    // A recording may still set the duration. The job checks the times once it has read it.
    let mut workloads = suite.all_workloads();
    let has_recording = workloads.any(|workload| matches!(workload.arrival, Arrival::Trace { .. }));
    let duration = if has_recording && overrides.duration.is_none() {
        Duration::MAX
    } else {
        suite.duration
    };
    let check = |workload, systems: &[System], replicas: &[usize], offset: Option<&usize>| {
        let checked = check_workload_faults(workload, systems, replicas, duration);
        checked.map_err(|error| match offset {
            Some(offset) if !overridden => source.error_at(*offset, error.to_string()),
            _ => error,
        })
    };
    for (index, workload) in suite.workloads.iter().enumerate() {
        let offset = offsets.workloads.get(index);
        check(workload, &suite.systems, &suite.replicas, offset)?;
    }
    for (part, offsets) in suite.also.iter().zip(&offsets.parts) {
        for (workload, offset) in part.workloads.iter().zip(offsets) {
            check(workload, &part.systems, &part.replicas, Some(offset))?;
        }
    }
    Ok(())
}

impl Workload {
    /// Checks that every fault begins within a measured time of `duration`.
    ///
    /// # Errors
    /// A fault begins too late.
    pub fn check_fault_times(&self, duration: Duration) -> Result<(), SuiteError> {
        match self.faults.iter().map(|fault| fault.at).max() {
            Some(last) if last >= duration => Err(SuiteError::Override(format!(
                "workload {} has a fault at {last:?}, but its run measures only {duration:?}",
                self.name
            ))),
            _ => Ok(()),
        }
    }
}

fn check_workload_faults(
    workload: &Workload,
    systems: &[System],
    replicas: &[usize],
    duration: Duration,
) -> Result<(), SuiteError> {
    let name = &workload.name;
    if workload.faults.is_empty() {
        return Ok(());
    }
    workload.check_fault_times(duration)?;
    let runs_workload = systems
        .iter()
        .any(|system| system.promises().missing_for(workload).is_none());
    let has_too_few_replicas = replicas
        .iter()
        .any(|count| *count < MIN_REPLICAS_WITH_FAULTS);
    if !runs_workload || !has_too_few_replicas {
        return Ok(());
    }
    let mut faults = workload.faults.iter();
    let message = if faults.all(|fault| fault.action == FaultAction::Add) {
        format!(
            "workload {name} adds a replica, which counts as a fault: Telegraft injects faults only into clusters of at least {MIN_REPLICAS_WITH_FAULTS} replicas"
        )
    } else {
        format!(
            "workload {name} stops a replica: a cluster needs at least {MIN_REPLICAS_WITH_FAULTS} replicas to keep a majority"
        )
    };
    Err(SuiteError::Override(message))
}
