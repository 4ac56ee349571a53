//! The notes that explain the table of a summary.

use telegraft_formats::results::{LatencyUs, LogStorage, SettingValue};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::counted;

use super::rows::{Row, groups};
use crate::groups::group::Group;
use crate::input::op::ALL;
use crate::input::system::has_system_file;
use crate::lists::{distinct, grouped_by, listed};
use crate::report::sections::results::latency::generator_delay;
use crate::report::sections::results::replicas;
use crate::report::sections::results::speed::share_of_ceiling;
use crate::report::sections::results::systems::synced;
use crate::report::sections::{disturbed, left_out, warnings};
use crate::report::wording::context::Context;
use crate::report::wording::{phrases, trials};
use crate::stats::MIN_TRIALS;

pub(crate) const CEILING: &str = "Ceiling: the same HTTP server without consensus and log.";

const SHARED: &str = "Shares of the ceiling come from paired trials only.";

const SEEN: &str = "Seen: from a send until a member has the message. The other times are those of single requests.";

const WHOLE_MACHINE: &str = "The rows of the first table use the whole machine.";

const SYNCED: &str = "Synced before the answer";

/// Explains the table, and names the settings that it has no columns for.
pub(super) fn notes(context: &Context<'_>, rows: &[Row]) -> Vec<String> {
    let mut notes = Vec::new();
    if rows.iter().any(|row| row.of_ceiling.is_some()) {
        notes.push(CEILING.to_owned());
    }
    if rows.iter().any(|row| row.seen_p50 != LatencyUs::None) {
        notes.push(SEEN.to_owned());
    }
    let groups = groups(context);
    let mut shares = groups
        .iter()
        .filter_map(|it| share_of_ceiling(it, phrases::main_op(it), context));
    if shares.any(|it| it.has_own_figures) {
        notes.push(SHARED.to_owned());
    }
    if replicas::curves(context).len() > 1 && groups.iter().all(|it| it.any().cpus().is_none()) {
        notes.push(WHOLE_MACHINE.to_owned());
    }
    notes.extend(intervals(&groups));
    let settings = rows.first().into_iter().flat_map(|row| &row.settings);
    let columns: Vec<Setting> = settings.map(|it| it.setting).collect();
    notes.extend(defaults(context, &groups, &columns));
    notes.extend(syncs(&groups));
    notes.extend(exceptions(context, &groups, &columns));
    notes.extend(first_limit(&groups));
    notes.extend(generator_delay(&groups));
    notes.extend(disturbed::note(context));
    notes.extend(left_out::notes(context, &groups));
    notes.extend(warnings::left_out(context));
    notes
}

fn intervals(groups: &[&Group<'_>]) -> Option<String> {
    let extent = trials::extent_by_workload(groups)?;
    Some(if groups.iter().any(|it| it.counted.len() >= MIN_TRIALS) {
        format!("Intervals: 95 %, from {extent}.")
    } else {
        format!("From {extent}; intervals need {MIN_TRIALS} trials.")
    })
}

/// Says which limit ended the runs that have a count of operations.
fn first_limit(groups: &[&Group<'_>]) -> Option<String> {
    let (mut by_count, mut by_time, mut which) = (0, 0, "");
    for run in groups.iter().flat_map(|group| &group.counted) {
        match Setting::Operations.of(run.any()).zip(run.row(ALL)) {
            Some((SettingValue::Number(count), all)) if all.due() < count => by_time += 1,
            Some(_) => by_count += 1,
            None => which = " that had one",
        }
    }
    if by_time > 0 {
        let runs = counted(by_time, "run");
        return Some(format!(
            "The time ended {runs} before the count was reached."
        ));
    }
    (by_count > 0).then(|| format!("The count ended each run{which}."))
}

/// For example `64 clients, 128-byte messages, synced by a majority.`
fn defaults(context: &Context<'_>, groups: &[&Group<'_>], columns: &[Setting]) -> Option<String> {
    let text = |setting: Setting, group: &Group<'_>| {
        let row = group.any();
        match setting {
            Setting::Clients if group.is_open() => None,
            // Telegraft cannot make a user's own program sync. `syncs` reports what the program was seen to do.
            Setting::Durability if groups.iter().any(|it| has_system_file(it.any())) => None,
            Setting::Durability => match row.durability.known()? {
                LogStorage::Fsync => Some("synced by a majority".to_owned()),
                LogStorage::Tmpfs => Some("kept in memory".to_owned()),
                LogStorage::NotSynced | LogStorage::Unknown | LogStorage::NoLog => None,
            },
            _ => setting.of(row).map(|_| setting.phrase(row)),
        }
    };
    let settings = [Setting::Clients, Setting::MessageBytes, Setting::Durability];
    let parts = settings.into_iter().filter(|it| !columns.contains(it));
    let parts = parts.map(|setting| {
        let usual = groups
            .iter()
            .filter(|it| !context.named(it).contains(&setting));
        listed(&distinct(usual.filter_map(|it| text(setting, it))), "or")
    });
    let parts: Vec<String> = parts.filter(|part| !part.is_empty()).collect();
    (!parts.is_empty()).then(|| phrases::capitalised(&format!("{}.", parts.join(", "))))
}

/// For example `Synced before the answer: telegraft yes, mine no.` Returns `None` without a system file.
fn syncs(groups: &[&Group<'_>]) -> Option<String> {
    let stores = groups.iter().filter(|group| !group.is_baseline());
    let systems = grouped_by(stores, |group| &group.any().system);
    let each = Vec::from_iter(systems.iter().map(|own| {
        let found = distinct(own.iter().map(|group| synced(group)));
        let rows = if found.len() > 1 {
            " (by configuration)"
        } else {
            ""
        };
        format!("{} {}{rows}", own[0].any().system, found.join(" or "))
    }));
    let has_file = groups.iter().any(|group| has_system_file(group.any()));
    has_file.then(|| format!("{SYNCED}: {}.", each.join(", ")))
}

/// Names the settings that differ from the default: `The workload chat has 90-byte messages.`
fn exceptions(context: &Context<'_>, groups: &[&Group<'_>], columns: &[Setting]) -> Vec<String> {
    // The rate of an open loop is in its row.
    let said = [columns, &[Setting::Rate]].concat();
    let of = |group: &Group<'_>| phrases::settings(context, group, &said);
    let workload = |at: &usize| groups[*at].any().workload.clone();
    let all = groups.len();
    let with =
        |phrase: &String| Vec::from_iter((0..all).filter(|at| of(groups[*at]).contains(phrase)));
    let phrases = distinct(groups.iter().flat_map(|group| of(group)));
    let sentences = distinct(phrases.iter().map(with)).into_iter().map(|rows| {
        let mut own = phrases.clone();
        own.retain(|phrase| with(phrase) == rows);
        let workloads = distinct(rows.iter().map(workload));
        let similar = (0..all).filter(|at| workloads.contains(&workload(at)));
        let subject = match workloads.as_slice() {
            _ if rows.len() == all => "All rows have".to_owned(),
            _ if rows.len() < similar.count() => match rows.len() {
                1 => format!("One row of {} has", workloads[0]),
                some => format!("{some} rows of {} have", listed(&workloads, "and")),
            },
            [one] => format!("The workload {one} has"),
            several => format!("The workloads {} have", listed(several, "and")),
        };
        format!("{subject} {}.", listed(&own, "and"))
    });
    sentences.collect()
}
