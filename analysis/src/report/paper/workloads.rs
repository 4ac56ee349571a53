//! The table of workloads in the paper's method section.

use telegraft_formats::results::{ArrivalModel, Measurement, RunLine};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::{Sizes, Workload};

use crate::groups::group::Group;
use crate::input::op::ALL;
use crate::lists::{distinct, grouped_by};
use crate::number::all_digits;
use crate::prose::{join_non_empty, listed, span};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Role, Table, Text};
use crate::report::wording::load::replay;
use crate::report::wording::phrases::{self, plural, share_of, share_of_sends, transport};
use crate::report::wording::{english, workload_keys};

const CAPTION: &str = "\
The load is a number of clients (closed loop) or an arrival rate (open loop). A *send* posts a message, a *read* fetches the \
messages of a room, and an *inbox read* fetches messages from all of a user's rooms. Reads are linearizable unless stated otherwise. “About” \
marks a median size. The mix of a stress run counts only successful operations.";

/// A load with a smaller share of sends has many more reads than writes.
const MOSTLY_READS: f64 = 0.25;

const COLUMNS: [Column; 8] = [
    Column::text("workload", "workload"),
    Column::text("load", "load").with_role(Role::Value),
    Column::text("transport", "transport"),
    Column::text("operations", "operations"),
    Column::text("message", "message"),
    Column::text("warmup_s", "warm-up"),
    // These are aligned right, so a number in the next column would seem to continue them.
    Column::number("users", "users", ""),
    Column::number("rooms", "rooms", ""),
];

/// Whether a load is like that of a chat: it has writes, and many more reads.
pub(super) fn is_like_chat(context: &Context<'_>, group: &Group<'_>) -> bool {
    (f64::MIN_POSITIVE..MOSTLY_READS).contains(&share_of_sends(context, group))
}

/// Puts the loads of a chat first.
pub(super) fn chat_first<'c, 'a>(
    context: &Context<'_>,
    mut groups: Vec<&'c Group<'a>>,
) -> Vec<&'c Group<'a>> {
    groups.sort_by_key(|group| !is_like_chat(context, group));
    groups
}

/// Has a row for each variant of each workload.
pub(super) fn table(context: &Context<'_>) -> Table {
    let groups = context.all();
    let mut table = Table::new("workloads", Text::parse(CAPTION), &COLUMNS);
    let variants = grouped_by(groups, |group| {
        let row = group.config();
        (&row.workload, Setting::Variant.amount(row))
    });
    for same_workload in &variants {
        let row = same_workload[0].config();
        let workload = context.workload(same_workload[0]);
        let [users, rooms] =
            users_and_rooms(row, workload).map(|count| count.map_or(Cell::Unknown, Cell::count));
        let transports = distinct(same_workload.iter().map(|group| transport(group)));
        let loops = grouped_by(same_workload.iter().copied(), |group| group.is_open());
        let has_several_mixes =
            Setting::Reads.varies(same_workload.iter().map(|group| group.config()));
        let size_prefix = match workload.map(|workload| &workload.message_bytes) {
            _ if row.arrival == ArrivalModel::Trace => "about ",
            Some(Sizes::Fixed(_)) | None if !same_workload[0].is_stress() => "",
            _ => "about ",
        };
        let sizes = same_workload
            .iter()
            .map(|group| group.config().message_bytes as f64);
        let name = join_non_empty([row.workload.clone(), Setting::Variant.amount(row)], ", ");
        table.row(vec![
            Cell::text(&name),
            Cell::with_numbers(listed(
                loops.iter().map(|groups| load(context, groups)),
                "or",
            )),
            Cell::text(transports.join(", ")),
            match same_workload.iter().find_map(|group| mix(context, group)) {
                Some(_) if has_several_mixes => Cell::text("several read ratios"),
                mix => mix.map_or(Cell::Unknown, Cell::with_numbers),
            },
            span(sizes, all_digits).map_or(Cell::Unknown, |bytes| {
                Cell::with_numbers(format!("{size_prefix}{bytes} bytes"))
            }),
            warmup_s(same_workload)
                .map_or(Cell::Unknown, |seconds| Cell::with_numbers(seconds + " s")),
            users,
            rooms,
        ]);
        table.notes.extend(keys_note(context, &name, same_workload));
        table.notes.extend(faults_note(&name, same_workload));
        for reads in phrases::weaker_reads(context, same_workload) {
            let note = format!("The workload {} has {reads}.", row.workload);
            table.notes.push(Text::plain(note));
        }
    }
    table
}

/// A replay has the population of its recording, which earlier versions did not store.
fn users_and_rooms(row: &RunLine, workload: Option<&Workload>) -> [Option<u64>; 2] {
    match workload {
        Some(Workload { population, .. }) if row.arrival != ArrivalModel::Trace => {
            [population.users, population.rooms].map(|count| Some(count as u64))
        }
        _ => [Measurement::TraceUsers, Measurement::TraceRooms]
            .map(|column| Some(row.measures.value(column)? as u64)),
    }
}

/// Names the keys of a workload that have no column.
fn keys_note(context: &Context<'_>, workload: &str, groups: &[&Group<'_>]) -> Option<Text> {
    let phrases = groups
        .iter()
        .flat_map(|group| workload_keys::phrases(context, group));
    let phrases = distinct(phrases).join(", ");
    (!phrases.is_empty()).then(|| Text::plain(format!("In {workload}: {phrases}.")))
}

/// Few workloads have faults, and a column for them would crowd the table.
fn faults_note(workload: &str, groups: &[&Group<'_>]) -> Option<Text> {
    let faults = distinct(groups.iter().map(|group| fault(group)));
    if faults.iter().all(Option::is_none) {
        return None;
    }
    let names = faults.iter().map(|name| name.as_deref().unwrap_or("none"));
    let names = listed(names, "or");
    Some(Text::plain(format!("Faults in {workload}: {names}.")))
}

fn fault(group: &Group<'_>) -> Option<String> {
    let row = group.config();
    if group.is_stress() {
        Some("a seeded schedule".to_owned())
    } else if Setting::Fault.differs_from_default(row) {
        Some(english::amount(Setting::Fault, row))
    } else if group.has_elections() {
        Some("leader kills after the load".to_owned())
    } else {
        None
    }
}

/// For example `0.25 to 2`. A stress run has no warm-up.
pub(super) fn warmup_s(groups: &[&Group<'_>]) -> Option<String> {
    let loads = groups.iter().filter(|group| !group.is_stress());
    span(loads.map(|group| group.config().warmup_s), all_digits)
}

/// Describes a mix of operations, if possible without a number.
pub(super) fn mostly(context: &Context<'_>, group: &Group<'_>) -> String {
    match share_of_sends(context, group) {
        f64::MIN_POSITIVE..MOSTLY_READS => "mostly reads".to_owned(),
        0.75..1.0 => "mostly writes".to_owned(),
        _ => phrases::mix(context, group),
    }
}

/// For example `64 or 256 clients`, or `400 ops/s`.
fn load(context: &Context<'_>, groups: &[&Group<'_>]) -> String {
    if groups[0].config().arrival == ArrivalModel::Trace {
        let replays = groups.iter().filter_map(|group| replay(context, group));
        return listed(distinct(replays), "or");
    }
    let amount = |group: &&Group<'_>| {
        let row = group.config();
        row.target_rate_per_s.unwrap_or(row.clients as f64)
    };
    let mut amounts = distinct(groups.iter().map(amount));
    amounts.sort_by(f64::total_cmp);
    let is_one = amounts == [1.0];
    let amounts = match amounts[..] {
        [min, _, .., max] => format!("{} to {}", all_digits(min), all_digits(max)),
        _ => listed(amounts.into_iter().map(all_digits), "or"),
    };
    if !groups[0].is_open() {
        let noun = if is_one { "client" } else { "clients" };
        format!("{amounts} {noun}")
    } else if Setting::Rate.of(groups[0].config()).is_none() {
        "a variable rate".to_owned()
    } else {
        format!("{amounts} ops/s")
    }
}

/// Returns the share of each operation: `90 % sends, 10 % reads`.
fn mix(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    let operations = group.operations();
    if let [only] = operations.as_slice() {
        return Some(plural(only));
    }
    let has_successes = group.ok_per_s(ALL)? > 0.0;
    if !has_successes {
        return None;
    }
    let shares = operations.into_iter().filter(|op| *op != ALL).map(|op| {
        match share_of(context, group, op) * 100.0 {
            ..1.0 => format!("a few {}", plural(op)),
            share => format!("{share:.0} % {}", plural(op)),
        }
    });
    Some(shares.collect::<Vec<_>>().join(", "))
}
