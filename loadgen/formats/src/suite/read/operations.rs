//! `[operations]`, `[polling]` and `[listening]`: what clients do.

use telegraft_types::MAX_LIMIT;

use crate::suite::document::{Invalid, Item, Table};
use crate::workload::bounds::{
    CONNECTIONS, MAX_DURATION, MAX_RATE, MAX_SEQUENCE, MAX_WEIGHT, MIN_DURATION,
};
use crate::workload::{
    Arrival, DEFAULT_LIMIT, Inbox, Kind, Listening, Operations, Polling, Population, Read,
    ReadPage, Weight,
};

pub(super) fn operations(item: &Item<'_>) -> Result<Operations, Invalid> {
    let table = item.table("tables of operations, such as [operations.send]")?;
    let mut known = vec!["sequence"];
    known.extend(Kind::ALL.map(Kind::name));
    table.allow_only(&known)?;
    let mut operations = Operations {
        sequence: table
            .read("sequence", |item| sequence(item, &table))?
            .unwrap_or_default(),
        ..Operations::default()
    };
    for kind in Kind::ALL {
        let item = table.get(kind.name());
        let settings = item
            .map(|item| item.table("a table, such as [operations.send]"))
            .transpose()?;
        if settings.is_some() || operations.sequence.contains(&kind) {
            add_operation(&mut operations, kind, settings.as_ref())?;
        }
    }
    Ok(operations)
}

/// Reads the operations that are done one after the other, and checks that every operation with a
/// table is one of them.
fn sequence(item: &Item<'_>, table: &Table<'_>) -> Result<Vec<Kind>, Invalid> {
    let items = item.list(MAX_SEQUENCE, "[\"read\", \"send\"]")?;
    let sequence: Result<Vec<Kind>, Invalid> =
        items.iter().map(|item| item.name("operation")).collect();
    let sequence = sequence?;
    for kind in Kind::ALL {
        let Some(item) = table.get(kind.name()) else {
            continue;
        };
        if !sequence.contains(&kind) {
            return Err(item.invalid(format!(
                "[operations.{kind}] is not in the sequence, so it would never run"
            )));
        }
    }
    Ok(sequence)
}

/// Adds an operation with the settings of its table. Without a table it gets the defaults.
fn add_operation(
    operations: &mut Operations,
    kind: Kind,
    table: Option<&Table<'_>>,
) -> Result<(), Invalid> {
    let keys: &[&str] = match kind {
        Kind::Send | Kind::Join | Kind::CreateRoom => &["weight"],
        Kind::Read => &["weight", "page", "limit"],
        Kind::Inbox => &["weight", "limit"],
    };
    if let Some(table) = table {
        table.allow_only(keys)?;
    }
    let get = |key| table.and_then(|table| table.get(key));
    let weight = match get("weight") {
        Some(item) if !operations.sequence.is_empty() => {
            return Err(item.invalid(
                "operations have weights or a sequence, not both: name one twice in the \
                 sequence to run it twice as often",
            ));
        }
        Some(item) => item.count(
            1..=MAX_WEIGHT,
            ": to disable an operation, remove its table",
        )?,
        None => 1,
    };
    let limit = match get("limit") {
        Some(item) => limit(&item)?,
        None => DEFAULT_LIMIT,
    };
    match kind {
        Kind::Send => operations.send = Some(Weight { weight }),
        Kind::Join => operations.join = Some(Weight { weight }),
        Kind::CreateRoom => operations.create_room = Some(Weight { weight }),
        Kind::Inbox => operations.inbox = Some(Inbox { weight, limit }),
        Kind::Read => {
            let page = match get("page") {
                Some(item) => item.name("page")?,
                None => ReadPage::SinceLastSeen,
            };
            operations.read = Some(Read {
                weight,
                page,
                limit,
            });
        }
    }
    Ok(())
}

fn limit(item: &Item<'_>) -> Result<usize, Invalid> {
    item.count(1..=MAX_LIMIT, " messages per page")
}

pub(super) fn polling(
    item: &Item<'_>,
    arrival: &Arrival,
    population: &Population,
) -> Result<Polling, Invalid> {
    let table = item.table("a table, such as [polling] with every = \"5s\"")?;
    table.allow_only(&["every", "users", "limit", "catch_up", "seen"])?;
    if !matches!(arrival, Arrival::Open { .. }) {
        return Err(table.invalid(
            "polling needs model = \"open\" in [arrival]: a closed loop has no schedule (for \
             polls alone, rate = 0)",
        ));
    }
    let every = table.required("every", "every = \"5s\"")?;
    let polling = Polling {
        every: every.duration(MIN_DURATION..=MAX_DURATION)?,
        users: table.read("users", |item| {
            item.count(1..=population.users, ": that is the number of users")
        })?,
        limit: table.read("limit", limit)?.unwrap_or(DEFAULT_LIMIT),
        catch_up: table.read("catch_up", Item::flag)?.unwrap_or(false),
        seen: table.read("seen", Item::flag)?.unwrap_or(false),
    };
    let rate = polling.rate(population);
    if rate > MAX_RATE {
        return Err(every.invalid(format!(
            "that would be {rate:.0} polls/s: {MAX_RATE} at most"
        )));
    }
    Ok(polling)
}

pub(super) fn listening(item: &Item<'_>, population: &Population) -> Result<Listening, Invalid> {
    let table = item.table("a table, such as [listening] with on = \"followers\"")?;
    table.allow_only(&["users", "on", "slow"])?;
    let users = table.read("users", |item| {
        item.count(1..=population.users, ": that is the number of users")
    })?;
    let on = table.read("on", |item| item.name("on"))?;
    let listening = Listening {
        users: users.unwrap_or(population.users),
        on: on.unwrap_or_default(),
        slow: table.read("slow", Item::share)?.unwrap_or(0.0),
    };
    if listening.users > *CONNECTIONS.end() {
        return Err(table.invalid(format!(
            "{} users would subscribe, each on its own socket: set `users` to {} at most",
            listening.users,
            CONNECTIONS.end()
        )));
    }
    if listening.readers() == 0 {
        return Err(table.invalid("no subscriber would read: lower `slow`"));
    }
    Ok(listening)
}
