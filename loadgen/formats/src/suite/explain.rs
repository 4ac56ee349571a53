//! A description of a workload in sentences, for its author to read before a run.

use std::fmt::{Display, Write as _};
use std::path::Path;
use std::time::Duration;

use telegraft_types::Consistency;

use super::forecast::{RoomSizes, arrivals, operation_mix, room_sizes, spans};
use crate::workload::text::with_decimals;
use crate::workload::units::duration_text;
use crate::workload::{
    AS_NEEDED, Arrival, Fault, FaultAction, FaultTarget, Popularity, Population, ReadPage, Sizes,
    Slo, Spacing, Think, Transport, Workload, counted, printable,
};

/// Describes the population, the operations and their rates, the SLOs and the faults of a workload,
/// for a run that is measured for `duration` after a warm-up of `warmup`.
pub fn explain(workload: &Workload, warmup: Duration, duration: Duration) -> String {
    let mut out = Explanation(String::new());
    out.line(&workload.name);
    if !workload.description.is_empty() {
        let description = printable(workload.description.trim_end());
        out.line(format_args!("  {}.", description.trim_end_matches('.')));
    }
    // The users and rooms of a replay are described with its recording.
    if !matches!(workload.arrival, Arrival::Trace { .. }) {
        out.population(&workload.population);
        out.messages(&workload.message_bytes);
    }
    out.arrival(workload, warmup, duration);
    out.operations(workload, duration);
    out.reads(workload);
    out.thresholds(workload);
    out.faults(&workload.faults, duration);
    out.0
}

/// Formats a number: an integer in full, any other with about three significant digits.
pub(super) fn number(value: f64) -> String {
    let decimals = match value.abs() {
        _ if value.fract() == 0.0 => 0,
        size if size >= 100.0 => 0,
        size if size >= 10.0 => 1,
        size if size >= 1.0 => 2,
        _ => 3,
    };
    with_decimals(value, decimals)
}

fn percent(share: f64) -> String {
    format!("{} %", number(share * 100.0))
}

fn seconds(seconds: f64) -> String {
    format!("{}s", number(seconds))
}

/// The text so far.
struct Explanation(String);

impl Explanation {
    fn line(&mut self, line: impl Display) {
        writeln!(self.0, "{line}").expect("writing to a string cannot fail");
    }

    fn heading(&mut self, heading: &str) {
        self.line(format_args!("\n{heading}"));
    }

    /// Writes a table. The first column is aligned to the left, the others to the right.
    fn table(&mut self, rows: &[Vec<String>]) {
        let columns = rows.first().map_or(0, Vec::len);
        let width = |column: usize| {
            let cells = rows.iter().map(|row| row[column].chars().count());
            cells.max().unwrap_or(0)
        };
        let widths: Vec<usize> = (0..columns).map(width).collect();
        for row in rows {
            let mut line = format!("  {:<1$}", row[0], widths[0]);
            for (cell, width) in row.iter().zip(&widths).skip(1) {
                write!(line, "  {cell:>width$}").expect("writing to a string cannot fail");
            }
            self.line(line.trim_end());
        }
    }

    fn population(&mut self, population: &Population) {
        self.heading("Population");
        let Population {
            users,
            rooms,
            rooms_per_user,
            prefill,
            ..
        } = *population;
        self.line(format_args!(
            "  {}, {}. Every user is a member of {}.",
            counted(users, "user"),
            counted(rooms, "room"),
            counted(rooms_per_user, "room"),
        ));
        let RoomSizes {
            min,
            median,
            max,
            is_exact,
        } = room_sizes(population);
        let about = if is_exact { "" } else { "about " };
        if min == max {
            let members = counted(min, "member");
            self.line(format_args!("  Every room has {members}."));
        } else {
            self.line(format_args!(
                "  Rooms have {about}{min} to {max} members (median {median})."
            ));
        }
        if prefill > 0 {
            self.line(format_args!(
                "  Every room holds {} before the load begins.",
                counted(prefill, "message")
            ));
        }
        match population.popularity {
            _ if rooms == 1 => {}
            Popularity::Uniform => self.line("  All rooms are equally busy."),
            Popularity::Zipf(exponent) => {
                let total: f64 = (1..=rooms).map(|rank| (rank as f64).powf(-exponent)).sum();
                self.line(format_args!(
                    "  Some rooms are busier: {} of all operations go to the first (Zipf, exponent {}).",
                    percent(1.0 / total),
                    number(exponent)
                ));
            }
            Popularity::Hot { rooms, share } => self.line(format_args!(
                "  {} of all operations go to {}.",
                percent(share),
                if rooms == 1 {
                    "one room".to_owned()
                } else {
                    format!("the first {rooms} rooms")
                }
            )),
            Popularity::Latest(exponent) => self.line(format_args!(
                "  Recently used rooms are busier (Zipf by order of last use, \
                 exponent {}).",
                number(exponent)
            )),
        }
    }

    fn messages(&mut self, sizes: &Sizes) {
        self.heading("Messages");
        if let Sizes::Fixed(bytes) = sizes {
            return self.line(format_args!("  {bytes} bytes each."));
        }
        let (min, max) = sizes.range();
        self.line(format_args!(
            "  {min} to {max} bytes: mean {}, p50 {}, p99 {}.",
            number(sizes.mean().round()),
            sizes.typical(),
            sizes.p99()
        ));
    }

    fn arrival(&mut self, workload: &Workload, warmup: Duration, duration: Duration) {
        self.heading("Arrivals");
        let measured_s = duration.as_secs_f64();
        match &workload.arrival {
            Arrival::Closed { clients, think } => {
                self.line(format_args!(
                    "  Closed loop: {}, {}.",
                    counted(*clients, "client"),
                    match think {
                        Think::None => "no think time".to_owned(),
                        Think::Fixed(time) => format!("think time {}", duration_text(*time)),
                        Think::Uniform(from, to) => format!(
                            "think time {} to {}",
                            duration_text(*from),
                            duration_text(*to)
                        ),
                        Think::Exponential(mean) =>
                            format!("mean think time {}", duration_text(*mean)),
                    }
                ));
            }
            Arrival::Open {
                connections,
                spacing,
                stages,
            } => {
                let spacing = match spacing {
                    Spacing::Poisson => "Poisson",
                    Spacing::Bursts => "random, bursty",
                    Spacing::Constant => "evenly spaced",
                };
                self.line(format_args!(
                    "  Open loop: {spacing} arrivals; {}.",
                    connections_text(*connections)
                ));
                let heading = ["from", "to", "ops/s", "scheduled"];
                let mut rows = vec![heading.map(str::to_owned).to_vec()];
                for span in spans(stages, measured_s) {
                    let rate = if span.start_rate == span.end_rate {
                        number(span.start_rate)
                    } else {
                        format!("{} to {}", number(span.start_rate), number(span.end_rate))
                    };
                    rows.push(vec![
                        seconds(span.from),
                        seconds(span.to),
                        rate,
                        number(span.arrivals().round()),
                    ]);
                }
                self.table(&rows);
                let lengths = stages.iter().filter_map(|stage| stage.length);
                let total_length: Duration = lengths.sum();
                if total_length > duration {
                    self.line(format_args!(
                        "  The stages take {}: the run ends before the last one does.",
                        duration_text(total_length)
                    ));
                }
            }
            Arrival::Trace {
                file,
                speed,
                connections,
            } => self.line(format_args!(
                "  {}; {}.",
                replay_text(file, *speed),
                connections_text(*connections)
            )),
        }
        if let Some(polling) = &workload.polling {
            let online = match polling.users {
                Some(users) if users < workload.population.users => {
                    format!("{} are online and poll", counted(users, "user"))
                }
                _ => "All users are online and poll".to_owned(),
            };
            let every = duration_text(polling.every);
            self.line(format_args!("  {online} their inbox every {every}."));
            if polling.catch_up {
                self.line("  Each user keeps reading until a page is not full.");
            }
        }
        if let Some(listening) = workload.listening {
            self.line(format_args!(
                "  {} subscribe to their inbox (on: {}); {} of them read.",
                counted(listening.users, "user"),
                listening.on,
                listening.readers()
            ));
        }
        if !warmup.is_zero() {
            let at_rate = match &workload.arrival {
                Arrival::Open { stages, .. } => format!(" at {} ops/s", number(stages[0].rate)),
                _ => String::new(),
            };
            self.line(format_args!(
                "  Warm-up: {}{at_rate}, not measured.",
                duration_text(warmup)
            ));
        }
    }

    fn operations(&mut self, workload: &Workload, duration: Duration) {
        let shares = operation_mix(&workload.operations);
        let measured_s = duration.as_secs_f64();
        let stages = match &workload.arrival {
            Arrival::Trace { .. } => return,
            Arrival::Open { stages, .. } => Some(stages),
            Arrival::Closed { .. } => None,
        };
        self.heading("Operations");
        if !workload.operations.sequence.is_empty() {
            let names = workload.operations.sequence.iter().map(|kind| kind.name());
            let names = names.collect::<Vec<_>>().join(", ");
            self.line(format_args!("  Sequence: {names}."));
        }
        let Some(stages) = stages else {
            let rows = shares.iter().map(|(kind, share)| {
                let name = kind.name().to_owned();
                vec![name, percent(*share)]
            });
            self.table(&rows.collect::<Vec<_>>());
            return self.closed_loop_rate(workload, duration);
        };
        let arrivals = arrivals(stages, measured_s);
        let polls = workload
            .polling
            .map(|polling| polling.rate(&workload.population) * measured_s);
        let total = arrivals + polls.unwrap_or(0.0);
        let heading = ["", "share", "ops/s", "expected"];
        let mut rows = vec![heading.map(str::to_owned).to_vec()];
        let mut add_row = |name: &str, scheduled: f64| {
            rows.push(vec![
                name.to_owned(),
                // In a very short run, nothing may be scheduled at all.
                percent(if total > 0.0 { scheduled / total } else { 0.0 }),
                number(scheduled / measured_s),
                number(scheduled.round()),
            ]);
        };
        for (kind, share) in &shares {
            add_row(kind.name(), share * arrivals);
        }
        if let Some(polls) = polls {
            add_row("inbox (polls)", polls);
        }
        add_row("all", total);
        self.table(&rows);
    }

    /// Writes what is known in advance about the rate of a closed loop.
    fn closed_loop_rate(&mut self, workload: &Workload, duration: Duration) {
        let Arrival::Closed { clients, think } = &workload.arrival else {
            return;
        };
        let mean_think_time = think.mean();
        if mean_think_time.is_zero() {
            return self.line("  The rate is not limited.");
        }
        let max_rate = *clients as f64 / mean_think_time.as_secs_f64();
        self.line(format_args!(
            "  Think time keeps throughput below {} ops/s, or {} operations in total.",
            number(max_rate),
            number((max_rate * duration.as_secs_f64()).round())
        ));
    }

    fn reads(&mut self, workload: &Workload) {
        if let Some(read) = workload.operations.read {
            let page = match read.page {
                ReadPage::Latest => "the latest messages of a room",
                ReadPage::SinceLastSeen => "a room's messages since the user's last read",
            };
            let limit = read.limit;
            self.line(format_args!("  A read returns {page}, {limit} at most."));
        }
        let inbox = workload.operations.inbox.map(|inbox| inbox.limit);
        if let Some(limit) = inbox.or(workload.polling.map(|polling| polling.limit)) {
            self.line(format_args!(
                "  An inbox read returns the new messages in all of a user's rooms, {limit} at most."
            ));
        }
        let consistency = match workload.consistency {
            Consistency::Linearizable => "linearizable",
            Consistency::Lease => "linearizable (leader lease)",
            Consistency::Local => "local, and may be stale",
        };
        let targets = workload.targets;
        self.line(format_args!(
            "  Reads are {consistency}; targets: {targets}."
        ));
        if workload.transport == Transport::WebSocket {
            self.line(
                "  Sends and reads share one WebSocket for each thread, replica and 1,024 clients.",
            );
        }
    }

    fn thresholds(&mut self, workload: &Workload) {
        self.heading("Thresholds");
        match workload.max_errors {
            Some(share) => self.line(format_args!(
                "  The run is invalid if the error rate exceeds {}.",
                percent(share)
            )),
            None => self.line("  No limit on the error rate."),
        }
        if workload.overload {
            self.line("  Overload is intended, so the load generator may fall behind schedule.");
        }
        for (operation, slo) in &workload.slo {
            let limits = goals(slo).join(", ");
            self.line(format_args!("  SLO of {operation}: {limits}."));
        }
        if workload.slo.is_empty() {
            self.line("  No SLO.");
        }
    }

    fn faults(&mut self, faults: &[Fault], duration: Duration) {
        if faults.is_empty() {
            return;
        }
        self.heading("Faults");
        for fault in faults {
            let target = match fault.to {
                _ if fault.action == FaultAction::Add => "a new replica",
                FaultTarget::Leader => "the leader",
                FaultTarget::Follower => "a follower",
            };
            let action = fault.action.effect_text();
            let recovery_clause = match (fault.action.recovery_text(), fault.lasts) {
                (None, _) => String::new(),
                (Some(recovery), Some(lasts)) if fault.at + lasts < duration => {
                    format!("; it {recovery} {} later", duration_text(lasts))
                }
                (Some(recovery), _) => format!("; it {recovery} after the load ends"),
            };
            let too_late_note = if fault.at < duration {
                ""
            } else {
                " (after the end of this run)"
            };
            let at = duration_text(fault.at);
            self.line(format_args!(
                "  After {at}{too_late_note} {target} {action}{recovery_clause}."
            ));
        }
    }
}

/// Describes each limit of an SLO. These words must not change: they name rows of the capacity
/// table.
pub fn goals(slo: &Slo) -> Vec<String> {
    let mut goals = Vec::new();
    for (name, limit) in slo.responses() {
        if let Some(limit) = limit {
            let name = name.replace("response_", "");
            goals.push(format!("response {name} at most {}", duration_text(limit)));
        }
    }
    if let Some(failed) = slo.failed {
        goals.push(format!("at most {} fail", percent(failed)));
    }
    if let Some(rate) = slo.ok_per_s {
        goals.push(format!("at least {} succeed a second", number(rate)));
    }
    goals
}

/// For example `Replay of day.csv, 2 times as fast`.
pub(super) fn replay_text(file: &Path, speed: f64) -> String {
    let mut text = format!("Replay of {}", printable(&file.to_string_lossy()));
    if speed != 1.0 {
        text += &format!(", {} times as fast", number(speed));
    }
    text
}

fn connections_text(connections: usize) -> String {
    match connections {
        AS_NEEDED => "connections are opened as needed".to_owned(),
        max => format!("at most {max} operations in flight"),
    }
}
