//! `[arrival]`: when operations are scheduled.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use strum::VariantArray as _;

use crate::home;
use crate::suite::document::{Invalid, Item, Table};
use crate::workload::bounds::{
    BUSIEST, CONNECTIONS, MAX_DURATION, MAX_RATE, MAX_STAGES, MIN_DURATION, MIN_RATE, SPEED,
};
use crate::workload::trace::{Columns, Meaning, Selection};
use crate::workload::{AS_NEEDED, Arrival, ArrivalModel, Stage, Think};

/// Returns the keys of a model, apart from `model` itself.
fn keys(model: ArrivalModel) -> &'static [&'static str] {
    match model {
        ArrivalModel::Closed => &["clients", "think"],
        ArrivalModel::Open => &["connections", "rate", "stages", "spacing"],
        ArrivalModel::Trace => &[
            "file",
            "speed",
            "connections",
            "columns",
            "date_order",
            "busiest",
        ],
    }
}

/// Reads the table. The path of a recording is relative to `directory`.
pub(super) fn arrival(item: &Item<'_>, directory: &Path) -> Result<(Arrival, Selection), Invalid> {
    let table =
        item.table("a table, such as [arrival] with model = \"closed\" and clients = 64")?;
    let Some(model) = table.get("model") else {
        // Check for unknown keys first: if `model` is only misspelt, that error is more helpful.
        let mut known: Vec<&str> = vec!["model"];
        for key in ArrivalModel::VARIANTS.iter().flat_map(|model| keys(*model)) {
            if !known.contains(key) {
                known.push(key);
            }
        }
        table.allow_only(&known)?;
        return Err(table.invalid(
            "missing `model` in [arrival]: \"closed\" (a fixed number of clients), \
             \"open\" (an arrival rate) or \"trace\" (a recording)",
        ));
    };
    let model = model.name("arrival model")?;
    check_keys(&table, model)?;
    let arrival = match model {
        ArrivalModel::Closed => read_closed_loop(&table),
        ArrivalModel::Open => read_open_loop(&table),
        ArrivalModel::Trace => read_trace(&table, directory),
    }?;
    let columns = Columns {
        names: table.read("columns", column_names)?.unwrap_or_default(),
        date_order: table.read("date_order", |item| item.name("date order"))?,
    };
    let busiest = table.read("busiest", |item| item.duration(BUSIEST))?;
    Ok((
        arrival,
        Selection {
            columns,
            busiest,
            ..Selection::default()
        },
    ))
}

/// Refuses keys that are unknown or belong to another model.
fn check_keys(table: &Table<'_>, model: ArrivalModel) -> Result<(), Invalid> {
    let model_keys = keys(model);
    for (key, offset) in table.keys().filter(|(key, _)| !model_keys.contains(key)) {
        let has_key = |other: &&ArrivalModel| keys(**other).contains(&key);
        if let Some(owner) = ArrivalModel::VARIANTS.iter().find(has_key) {
            let known = model_keys.join(", ");
            let message = format!(
                "`{key}` belongs to model = \"{owner}\", but the model is \"{model}\", which takes {known}"
            );
            return Err(Invalid { offset, message });
        }
    }
    table.allow_only(&[&["model"], model_keys].concat())
}

fn read_closed_loop(table: &Table<'_>) -> Result<Arrival, Invalid> {
    let clients = table.required("clients", "clients = 64")?;
    Ok(Arrival::Closed {
        clients: clients.count(CONNECTIONS, " clients")?,
        think: table.read("think", think)?.unwrap_or_default(),
    })
}

fn think(item: &Item<'_>) -> Result<Think, Invalid> {
    const FORMS: &str = "\"100ms\", { exponential = \"100ms\" } or { uniform = [\"1s\", \"3s\"] }";
    let times = MIN_DURATION..=MAX_DURATION;
    if item.as_text().is_some() {
        return Ok(Think::Fixed(item.duration(times)?));
    }
    match item.choice(&["exponential", "uniform"], FORMS)? {
        ("exponential", mean) => Ok(Think::Exponential(mean.duration(times)?)),
        (_, range) => {
            let [min, max] = range.pair("two durations, such as [\"1s\", \"3s\"]")?;
            let from = min.duration(Duration::ZERO..=MAX_DURATION)?;
            let to = max.duration(times)?;
            if from > to {
                return Err(max.invalid("the shorter time comes first, such as [\"1s\", \"3s\"]"));
            }
            Ok(Think::Uniform(from, to))
        }
    }
}

fn connections(table: &Table<'_>) -> Result<usize, Invalid> {
    let connections = table.read("connections", |item| {
        item.count(CONNECTIONS, " connections")
    })?;
    Ok(connections.unwrap_or(AS_NEEDED))
}

fn read_open_loop(table: &Table<'_>) -> Result<Arrival, Invalid> {
    let stages = match (table.get("rate"), table.get("stages")) {
        (Some(rate), None) => vec![Stage {
            rate: self::rate(&rate)?,
            to: None,
            length: None,
        }],
        (None, Some(item)) => self::stages(&item)?,
        (Some(_), Some(stages)) => {
            return Err(stages.invalid(
                "an open loop has a rate or stages, not both: a single rate is a stage \
                 without an end",
            ));
        }
        (None, None) => {
            return Err(table.invalid(
                "an open loop needs a rate, such as rate = 2000, or [[arrival.stages]] with a \
                 rate and `for` each",
            ));
        }
    };
    let spacing = table.read("spacing", |item| item.name("spacing"))?;
    Ok(Arrival::Open {
        connections: connections(table)?,
        spacing: spacing.unwrap_or_default(),
        stages,
    })
}

fn rate(item: &Item<'_>) -> Result<f64, Invalid> {
    let rate = item.number(0.0..=MAX_RATE, " ops/s")?;
    if rate > 0.0 && rate < MIN_RATE {
        return Err(item.invalid(format!(
            "a rate of {rate} ops/s is too low: use 0, or at least {MIN_RATE}"
        )));
    }
    // Adding zero turns -0.0 into 0.0.
    Ok(rate + 0.0)
}

fn stages(item: &Item<'_>) -> Result<Vec<Stage>, Invalid> {
    const EXAMPLE: &str = "[[arrival.stages]] with rate = 500 and for = \"5s\"";
    let items = item.list(MAX_STAGES, EXAMPLE)?;
    let last = items.len() - 1;
    let mut stages = Vec::new();
    for (index, item) in items.iter().enumerate() {
        let table = item.table(&format!("tables, such as {EXAMPLE}"))?;
        table.allow_only(&["rate", "to", "for"])?;
        let stage = Stage {
            rate: rate(&table.required("rate", "rate = 500")?)?,
            to: table.read("to", rate)?,
            length: table.read("for", |item| item.duration(MIN_DURATION..=MAX_DURATION))?,
        };
        if stage.length.is_none() && index != last {
            return Err(table.invalid(
                "missing `for` in [[arrival.stages]], such as for = \"5s\": only the last stage may \
                 have no end",
            ));
        }
        if stage.length.is_none()
            && let Some(to) = table.get("to")
        {
            return Err(to.invalid("a stage with `to` needs a length, such as for = \"5s\""));
        }
        stages.push(stage);
    }
    Ok(stages)
}

fn read_trace(table: &Table<'_>, directory: &Path) -> Result<Arrival, Invalid> {
    let file = table.required("file", "file = \"day.csv\", relative to this file")?;
    let text = file.text("a path, such as \"day.csv\"")?;
    if text.is_empty() {
        return Err(file.invalid("name the recording, such as file = \"day.csv\""));
    }
    let path = home::resolve(Path::new(text), directory)
        .map_err(|error| file.invalid(format!("cannot resolve the path {text:?}: {error}")))?;
    if path.to_str().is_none() {
        let message = "the directory's name is not UTF-8: the recording's path cannot be written to suite.toml";
        return Err(file.invalid(message));
    }
    let speed = table.read("speed", |item| {
        item.number(SPEED, ": 2 is twice as fast as recorded")
    })?;
    Ok(Arrival::Trace {
        file: path,
        speed: speed.unwrap_or(1.0),
        connections: connections(table)?,
    })
}

fn column_names(item: &Item<'_>) -> Result<BTreeMap<Meaning, String>, Invalid> {
    let table = item.table("a table, such as { time = \"created\", room = \"room_id\" }")?;
    table.allow_only(<Meaning as strum::VariantNames>::VARIANTS)?;
    let names = table.items().map(|(meaning, name)| {
        let meaning = meaning.parse().expect("the key is one of the meanings");
        let name = name.text("a column's name, such as \"created\"")?;
        Ok((meaning, name.to_owned()))
    });
    names.collect()
}
