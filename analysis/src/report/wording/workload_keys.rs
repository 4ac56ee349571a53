//! Words for the keys of a workload that are not at their defaults, and that no setting has.
//!
//! The structs are taken apart field by field, so that a new key does not compile without its words.

use std::time::Duration;

use telegraft_formats::settings::Setting;
use telegraft_formats::workload::{
    Arrival, DEFAULT_LIMIT, ListenOn, Listening, Operations, Polling, Popularity, Population, Read,
    ReadPage, Sizes, Spacing, Stage, Think, Workload, counted,
};

use crate::groups::group::Group;
use crate::lists::present;
use crate::number::{all_digits, count};
use crate::prose::{listed, text_if};
use crate::report::context::Context;

/// Returns a phrase for each such key. There is none if the workload's definition is missing.
pub(crate) fn phrases(context: &Context<'_>, group: &Group<'_>) -> Vec<String> {
    let Some(workload) = context.workload(group) else {
        return Vec::new();
    };
    let Workload {
        message_bytes,
        overload,
        population,
        arrival,
        operations,
        polling,
        listening,
        max_errors: _,
        // These only name the workload, or judge its results.
        name: _,
        description: _,
        slo: _,
        // Settings and the description of a replay have these.
        consistency: _,
        targets: _,
        transport: _,
        faults: _,
        selection: _,
    } = workload;
    let mut phrases = Vec::new();
    // A replay takes all of these from its recording.
    if !matches!(arrival, Arrival::Trace { .. }) {
        // A sweep of sizes replaces the distribution.
        if message_bytes.typical() == group.config().message_bytes {
            phrases.extend(sizes(message_bytes));
        }
        phrases.extend(arrivals(arrival, group));
        phrases.extend(rooms(population));
        phrases.extend(reads_and_order(operations));
    }
    phrases.extend(polling.map(|polling| polls(polling, population)));
    phrases.extend(listening.map(listeners));
    phrases.extend(overload.then(|| "an intended overload".to_owned()));
    phrases.extend(error_limit(workload));
    phrases
}

fn sizes(sizes: &Sizes) -> Option<String> {
    let bytes = |size: &usize| count(*size as u64);
    Some(match sizes {
        Sizes::Fixed(_) => return None,
        Sizes::Uniform(from, to) => {
            format!("uniform sizes of {}–{} bytes", bytes(from), bytes(to))
        }
        Sizes::LogNormal { sigma, max, .. } => format!(
            "log-normal sizes (sigma {}) of up to {} bytes",
            all_digits(*sigma),
            bytes(max)
        ),
        Sizes::Table(rows) => {
            let sizes = listed(rows.iter().map(|(size, _)| bytes(size)), "or");
            let weights: Vec<String> = rows.iter().map(|(_, weight)| all_digits(*weight)).collect();
            format!("sizes of {sizes} bytes (weights {})", weights.join(":"))
        }
    })
}

/// The description has the clients, the connections, and the means of the rate and of the think time.
fn arrivals(arrival: &Arrival, group: &Group<'_>) -> Vec<String> {
    match arrival {
        // A sweep of rates opens a closed loop.
        Arrival::Closed { think, clients: _ } if !group.is_open() => present([match think {
            Think::None | Think::Fixed(_) => None,
            Think::Exponential(_) => Some("exponential think times".to_owned()),
            Think::Uniform(from, to) => Some(format!(
                "uniform think times from {} to {}",
                seconds(*from),
                seconds(*to)
            )),
        }]),
        Arrival::Open {
            spacing,
            stages,
            connections: _,
        } => {
            let spacing = match spacing {
                Spacing::Poisson => None,
                Spacing::Bursts => Some("arrivals in bursts".to_owned()),
                Spacing::Constant => Some("evenly spaced arrivals".to_owned()),
            };
            let has_stages =
                arrival.has_varying_rate() && Setting::Rate.of(group.config()).is_none();
            let stages: Vec<String> = stages.iter().map(stage).collect();
            present([spacing, has_stages.then(|| stages.join(" then "))])
        }
        Arrival::Closed { .. } | Arrival::Trace { .. } => Vec::new(),
    }
}

/// For example `200 to 4,000 ops/s for 1 s`.
fn stage(&Stage { rate, to, length }: &Stage) -> String {
    let to = to.map_or_default(|to| format!(" to {}", all_digits(to)));
    let length = length.map_or_default(|length| format!(" for {}", seconds(length)));
    format!("{}{to} ops/s{length}", all_digits(rate))
}

fn rooms(population: &Population) -> Vec<String> {
    let Population {
        room_sizes,
        popularity,
        prefill,
        // These are required, so they have no default.
        users: _,
        rooms: _,
        rooms_per_user: _,
    } = *population;
    let prefilled = format!("{} prefilled per room", counted(prefill, "message"));
    present([
        skew(room_sizes).map(|skew| format!("room sizes {skew}")),
        skew(popularity).map(|skew| format!("room popularity {skew}")),
        (prefill > 0).then_some(prefilled),
    ])
}

fn skew(distribution: Popularity) -> Option<String> {
    Some(match distribution {
        Popularity::Uniform => return None,
        Popularity::Zipf(exponent) => format!("Zipf({})", all_digits(exponent)),
        Popularity::Latest(exponent) => format!("Zipf({}) by recency", all_digits(exponent)),
        Popularity::Hot { rooms, share } => {
            format!("{} in {}", percent(share), counted(rooms, "hot room"))
        }
    })
}

/// The weights are the mix of operations, which outputs give as it was measured.
fn reads_and_order(operations: &Operations) -> Vec<String> {
    let Operations {
        sequence,
        read,
        inbox,
        send: _,
        join: _,
        create_room: _,
    } = operations;
    let order: Vec<String> = sequence.iter().map(ToString::to_string).collect();
    let order = (!order.is_empty()).then(|| format!("the fixed order {}", order.join(" → ")));
    let read = read.and_then(|Read { page, limit, .. }| match page {
        ReadPage::Latest => Some(format!("reads of the latest {}", counted(limit, "message"))),
        ReadPage::SinceLastSeen => Some(format!("reads of {}", own_limit(limit)?)),
    });
    let inbox = inbox.and_then(|inbox| Some(format!("inbox reads of {}", own_limit(inbox.limit)?)));
    present([order, read, inbox])
}

fn own_limit(limit: usize) -> Option<String> {
    (limit != DEFAULT_LIMIT).then(|| format!("up to {}", counted(limit, "message")))
}

fn polls(polling: Polling, population: &Population) -> String {
    let Polling {
        every,
        limit,
        catch_up,
        users: _,
        // This only adds a measurement.
        seen: _,
    } = polling;
    format!(
        "polls by {} every {}{}{}",
        counted(polling.online(population), "user"),
        seconds(every),
        own_limit(limit).map_or_default(|limit| format!(" for {limit}")),
        text_if(catch_up, " until caught up")
    )
}

fn listeners(Listening { users, on, slow }: Listening) -> String {
    let place = match on {
        ListenOn::Any => "",
        ListenOn::Leader => " on the leader",
        ListenOn::Followers => " on followers",
    };
    let slow = text_if(slow > 0.0, format!(" ({} never read)", percent(slow)));
    format!("{}{place}{slow}", counted(users, "listener"))
}

fn error_limit(workload: &Workload) -> Option<String> {
    let without_limit = Workload {
        max_errors: None,
        ..workload.clone()
    };
    let limit = workload.error_limit();
    (limit != without_limit.error_limit())
        .then(|| format!("up to {} errors allowed", percent(limit)))
}

fn percent(fraction: f64) -> String {
    format!("{} %", all_digits(fraction * 100.0))
}

fn seconds(duration: Duration) -> String {
    format!("{} s", all_digits(duration.as_secs_f64()))
}
