//! `[population]`: the users and rooms that exist before the load begins.

use crate::suite::document::{Invalid, Item};
use crate::workload::bounds::{EXPONENT, MAX_MEMBERSHIPS, POPULATION, PREFILL};
use crate::workload::{Popularity, Population};

/// The exponent of `"latest"`.
const LATEST_EXPONENT: f64 = 1.0;

/// The population of a trace until its recording is read.
pub(in crate::suite) const PLACEHOLDER: Population = Population {
    users: 1,
    rooms: 1,
    rooms_per_user: 1,
    room_sizes: Popularity::Uniform,
    popularity: Popularity::Uniform,
    prefill: 0,
};

pub(super) fn population(item: &Item<'_>) -> Result<Population, Invalid> {
    let table = item.table("a table, such as [population] with users, rooms and rooms_per_user")?;
    table.allow_only(&[
        "users",
        "rooms",
        "rooms_per_user",
        "room_sizes",
        "popularity",
        "prefill",
    ])?;
    let users = table
        .required("users", "users = 100")?
        .count(POPULATION, "")?;
    let rooms = table
        .required("rooms", "rooms = 20")?
        .count(POPULATION, "")?;
    let per_user_item = table.required("rooms_per_user", "rooms_per_user = 3")?;
    let rooms_per_user = per_user_item.count(POPULATION, "")?;
    if rooms_per_user > rooms {
        return Err(per_user_item.invalid(format!(
            "a user cannot be a member of {rooms_per_user} rooms when there are {rooms}"
        )));
    }
    let memberships = users.saturating_mul(rooms_per_user);
    if memberships < rooms {
        return Err(per_user_item.invalid(format!(
            "{users} users in {rooms_per_user} rooms each leave some of {rooms} rooms empty"
        )));
    }
    if memberships > MAX_MEMBERSHIPS {
        return Err(per_user_item.invalid(format!(
            "{users} users in {rooms_per_user} rooms each are {memberships} memberships: at most \
             {MAX_MEMBERSHIPS}, because each takes a write before the load begins"
        )));
    }
    let prefill = table.read("prefill", |item| {
        item.count(PREFILL, " messages in each room")
    })?;
    Ok(Population {
        users,
        rooms,
        rooms_per_user,
        room_sizes: table
            .read("room_sizes", |item| room_sizes(item, rooms))?
            .unwrap_or_default(),
        popularity: table
            .read("popularity", |item| popularity(item, rooms))?
            .unwrap_or_default(),
        prefill: prefill.unwrap_or(0),
    })
}

fn room_sizes(item: &Item<'_>, rooms: usize) -> Result<Popularity, Invalid> {
    match popularity(item, rooms)? {
        Popularity::Latest(_) => Err(item.invalid(
            "room_sizes cannot be `latest`, because members are assigned before the first send: use \"uniform\", { zipf = 1.0 } or { hot = { rooms = 1, share = 0.9 } }",
        )),
        sizes => Ok(sizes),
    }
}

fn popularity(item: &Item<'_>, rooms: usize) -> Result<Popularity, Invalid> {
    const FORMS: &str = "\"uniform\", { zipf = 1.0 }, { hot = { rooms = 1, share = 0.9 } }, \
                         \"latest\" or { latest = 1.0 }";
    const NAMES: [&str; 4] = [
        "uniform",
        "latest",
        "{ zipf = 1.0 }",
        "{ hot = { rooms = 1, share = 0.9 } }",
    ];
    match item.as_text().map(str::to_ascii_lowercase).as_deref() {
        Some("uniform") => return Ok(Popularity::Uniform),
        Some("latest") => return Ok(Popularity::Latest(LATEST_EXPONENT)),
        // `zipf` and `hot` are valid names, but need a table with a number. Other texts get a
        // suggestion.
        Some("zipf" | "hot") | None => {}
        Some(_) => {
            item.name_among("popularity", &NAMES)?;
        }
    }
    match item.choice(&["zipf", "hot", "latest"], FORMS)? {
        ("zipf", exponent) => Ok(Popularity::Zipf(exponent.number(EXPONENT, "")?)),
        ("latest", exponent) => Ok(Popularity::Latest(exponent.number(EXPONENT, "")?)),
        (_, hot) => {
            let table = hot.table("{ rooms = 1, share = 0.9 }")?;
            table.allow_only(&["rooms", "share"])?;
            let hot = table.required("rooms", "rooms = 1")?;
            Ok(Popularity::Hot {
                rooms: hot.count(1..=rooms, ": that is the number of rooms")?,
                share: table.required("share", "share = 0.9")?.share()?,
            })
        }
    }
}
