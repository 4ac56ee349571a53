//! The conclusions of the paper. Each is a lesson that the data select, and the figures behind it.

use telegraft_formats::results::LatencyUs;

use super::{latency, replicas, speed};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::pairing::{Difference, difference};
use crate::number::{Number, sig3};
use crate::report::cells::{count_f64, ms, rounded};
use crate::report::context::{Context, USUAL_REPLICAS};
use crate::report::document::Document;
use crate::report::lists::listed;
use crate::report::phrases::{self, number, several, verb_ending, whole};
use crate::report::results::speed::{own_figures, share_of_ceiling};
use crate::report::results::{actors, floor, stress, transports};
use crate::report::summary::{Summary, percent};
use crate::report::sweep_figures;
use crate::report::table::{Cell, Table};
use crate::stats;

/// People do not notice a shorter wait.
const IMMEDIATE_MS: f64 = 100.0;

/// A time is much longer than another from this factor on.
const MUCH: f64 = 1.5;

/// Up to this factor, a time is hardly longer than another.
const LITTLE: f64 = 1.1;

/// Each election takes a term, so below this mean more than half of them take no other.
const SPLIT_TERMS: f64 = 1.5;

/// What the results teach on a topic.
pub(super) struct Conclusion {
    /// A sentence without measured numbers, but for the interval of a difference that is not seen.
    pub(super) lesson: String,
    /// The measurement that supports it.
    pub(super) evidence: String,
}

/// What the trials show about a figure after a change.
#[derive(Clone, Copy, PartialEq)]
enum Effect {
    Lower,
    Higher,
    /// The difference may be chance.
    NotShown,
    /// The trials are too few for a test.
    Untested,
}

impl Effect {
    fn of(found: Option<Difference>) -> Self {
        match found.filter(Difference::is_tested) {
            None => Effect::Untested,
            Some(found) if !found.is_seen() => Effect::NotShown,
            Some(found) if found.ratio.value < 1.0 => Effect::Lower,
            Some(_) => Effect::Higher,
        }
    }
}

fn conclusion(lesson: &str, evidence: String) -> Option<Conclusion> {
    let lesson = lesson.to_owned();
    Some(Conclusion { lesson, evidence })
}

/// Returns the conclusions that the results allow, in the order of the questions.
pub(super) fn conclusions(
    context: &Context<'_>,
    summary: &Summary,
    document: &Document,
) -> Vec<Conclusion> {
    let table = |name| document.tables().into_iter().find(|it| it.name == name);
    let all = [
        on_actors(context),
        consistency(context, summary),
        clients(context),
        cost(context),
        on_latency(context),
        conditions(&floor::short_table(context)),
        outage(context),
        table("places").and_then(places),
        table("elections").and_then(elections),
        on_replicas(context),
    ];
    all.into_iter().flatten().collect()
}

pub(super) fn on_actors(context: &Context<'_>) -> Option<Conclusion> {
    let [lesson, evidence] = actors::lesson(context)?;
    Some(Conclusion { lesson, evidence })
}

fn consistency(context: &Context<'_>, summary: &Summary) -> Option<Conclusion> {
    let values = stress::values(context);
    let value = |wanted: &str| match values.iter().find(|(name, _)| *name == wanted)? {
        (_, Cell::Number(number)) => Some(*number),
        _ => None,
    };
    let lesson = match (summary.consistent, value("Acknowledged")) {
        (None, _) => "These runs do not show whether the replicas are consistent.",
        (Some(false), _) => "The cluster does not keep its promises.",
        (Some(true), None) => {
            "The replicas agree after a load, but no stress run has checked them during one."
        }
        (Some(true), Some(messages)) => {
            let kept =
                format!("Under faults, the cluster lost none of {messages} acknowledged messages");
            return match value("BehindMax").filter(|it| it.value > 0.0) {
                Some(ms) => conclusion(
                    "The replicas agree on one order, but they are not equal at every moment.",
                    format!("{kept}, while a local read was up to {ms} ms behind."),
                ),
                None => conclusion("The replicas agree on one order.", format!("{kept}.")),
            };
        }
    };
    conclusion(lesson, summary.verdict.clone())
}

fn effect(of: &Group<'_>, to: &Group<'_>, metric: Metric) -> Effect {
    Effect::of(difference(of, to, whole(to), metric))
}

/// Returns the interval of a change in throughput that is not seen: ` (−9 to +10 %)`.
fn range(of: &Group<'_>, to: &Group<'_>) -> String {
    phrases::range(difference(of, to, whole(to), Metric::OkPerS))
}

fn clients(context: &Context<'_>) -> Option<Conclusion> {
    let [few, many] = sweep_figures::fewest_and_most_clients(context)?;
    let lesson = match [Metric::OkPerS, Metric::P50].map(|it| effect(many, few, it)) {
        [Effect::Higher, Effect::Higher] => {
            "More clients raise the throughput, but each of them waits longer."
        }
        [Effect::Higher, _] => "More clients raise the throughput.",
        [Effect::Lower, _] => "Too many clients lower the throughput.",
        [Effect::NotShown, _] => &format!(
            "The trials show no clear gain in throughput from more clients{}.",
            range(many, few)
        ),
        [Effect::Untested, _] => "The trials are too few to say what more clients change.",
    };
    let (of_few, of_many) = (speed::rate(few)?, speed::rate(many)?);
    let evidence = format!(
        "The cluster handles {of_many} operations a second with {}, and {of_few} with {}.",
        speed::clients(many),
        number(few.any().clients)
    );
    conclusion(lesson, evidence)
}

/// Says how much of the ceiling consensus takes, for each transport of the first workload.
fn cost(context: &Context<'_>) -> Option<Conclusion> {
    let mut groups = transports::with_ceilings(context);
    let first = *groups.first()?;
    groups.retain(|it| it.any().workload == first.any().workload);
    let shares = groups
        .iter()
        .map(|it| share_of_ceiling(it, whole(it), context));
    let shares: Vec<_> = shares.collect::<Option<_>>()?;
    let is_cost = shares
        .iter()
        .all(|it| Effect::of(Some(*it)) == Effect::Lower);
    let lesson = match shares.iter().map(|it| it.ratio.value).fold(0.0, f64::max) {
        _ if !is_cost => &format!(
            "The trials do not show that consensus and its log always cost throughput{}.",
            phrases::range(shares.iter().copied().find(|it| !it.is_seen()))
        ),
        ..0.4 => "Consensus and its log take most of a server's throughput.",
        ..0.55 => "Consensus and its log take about half of a server's throughput, or more.",
        _ => "Consensus and its log take a part of a server's throughput.",
    };
    let kept = groups.iter().zip(shares).map(|(group, share)| {
        let (way, own) = (transports::phrase(group), own_figures(share));
        format!("{} % {way}{own}", percent(share.ratio))
    });
    let evidence = format!(
        "Of what the same server handles without them ({}, {}), the cluster keeps {}.",
        first.any().workload,
        speed::clients(first),
        listed(&kept.collect::<Vec<_>>(), "and")
    );
    conclusion(lesson, evidence)
}

pub(super) fn on_latency(context: &Context<'_>) -> Option<Conclusion> {
    let mut loads = latency::loads(context).into_iter();
    let group = loads.find(|it| !it.counted.is_empty())?;
    let op = whole(group);
    let (what, p99) = (several(op), group.latencies(op, "")?.at(990));
    let answered = match p99 {
        LatencyUs::Known(us) => format!("99 % of the {what} take at most {} ms", sig3(ms(us))),
        LatencyUs::BeyondTimeout => format!("more than 1 % of the {what} get no answer"),
        LatencyUs::None => return None,
    };
    let lesson = match p99 {
        LatencyUs::Known(us) if ms(us) <= IMMEDIATE_MS => {
            "Users would hardly notice the wait for an answer."
        }
        _ => "Users would notice the slowest answers.",
    };
    let load = if group.is_open() {
        format!("At {} operations a second", speed::rate(group)?)
    } else {
        format!("With {}", speed::clients(group))
    };
    conclusion(lesson, format!("{load}, {answered}."))
}

/// Returns the rows of a table that have numbers in these columns, with these numbers. They ascend by the first.
fn numbers<'t, const N: usize>(
    table: &'t Table,
    keys: [&str; N],
) -> Vec<([Number; N], &'t [Cell])> {
    let of_row = |row: &'t Vec<Cell>| {
        let numbers = keys.iter().map(|key| match row[table.position(key)?] {
            Cell::Number(number) => Some(number),
            _ => None,
        });
        let numbers: Vec<Number> = numbers.collect::<Option<_>>()?;
        Some((<[Number; N]>::try_from(numbers).ok()?, row.as_slice()))
    };
    let mut rows: Vec<_> = table.rows.iter().filter_map(of_row).collect();
    rows.sort_by(|one, other| one.0[0].value.total_cmp(&other.0[0].value));
    rows
}

/// Judges by the slowest network or disk.
fn conditions(table: &Table) -> Option<Conclusion> {
    let ([floor, p50], _) = numbers(table, ["floor_ms", "p50_ms"]).pop()?;
    let lesson = if p50.value < floor.value * MUCH {
        "Once network and disk are slow, they matter more than the software."
    } else {
        "Network and disk alone do not explain how long a send takes."
    };
    let evidence =
        format!("Where network and disk need {floor} ms, the median send takes {p50} ms.");
    conclusion(lesson, evidence)
}

/// Compares the quickest and the slowest placement of the table's first operation.
fn places(table: &Table) -> Option<Conclusion> {
    let at = table.position("op")?;
    let op = &table.rows.first()?[at];
    let mut rows = numbers(table, ["p50_ms", "floor_ms"]);
    rows.retain(|(_, row)| row[at] == *op);
    let [([best, near], _), .., ([worst, far], _)] = rows[..] else {
        return None;
    };
    let lesson = if worst.value <= best.value * LITTLE {
        "The placements that were tried make little difference."
    } else if (far.value - near.value) * MUCH > worst.value - best.value {
        "The way to the leader and to its nearest majority decides how long a client waits."
    } else {
        "The placement changes how long a client waits, by more than the distances explain."
    };
    let evidence = format!(
        "The median {} takes {best} ms in the best placement, and {worst} ms in the worst.",
        op.shown()
    );
    conclusion(lesson, evidence)
}

/// Judges by the timeout whose elections went worst.
fn elections(table: &Table) -> Option<Conclusion> {
    let at = table.position("election_timeout")?;
    let worst = |key| {
        let ([most], row) = numbers(table, [key]).pop()?;
        Some((most, format!("With a timeout of {}", row[at].shown())))
    };
    if let Some((unended, with)) = worst("unended").filter(|it| it.0.value > 0.0) {
        let evidence = format!("{with}, {unended} had none within the limit.");
        return conclusion(
            "An election does not always find a winner in time.",
            evidence,
        );
    }
    let (terms, with) = worst("terms")?;
    let lesson = if terms.value < SPLIT_TERMS {
        "Most elections find a winner at the first attempt."
    } else if numbers(table, ["terms"])[0].0[0].value < SPLIT_TERMS {
        "A badly chosen election timeout makes the candidates split the votes."
    } else {
        "The candidates split the votes with every timeout that was tried."
    };
    conclusion(
        lesson,
        format!("{with}, an election takes {terms} terms on average."),
    )
}

fn outage(context: &Context<'_>) -> Option<Conclusion> {
    let outages = |group: &Group<'_>| group.per_trial(|run| run.outage());
    let groups = context.groups.iter();
    let groups = groups.filter(|it| !it.is_stress() && !outages(it).is_empty());
    let group = groups.min_by_key(|it| (it.directory(), it.any().replicas != USUAL_REPLICAS))?;
    let trials: Vec<_> = outages(group).iter().map(|it| (it.ms, 1.0)).collect();
    let mean = stats::rate(&trials)?;
    let timeout = [group.any().election_min_ms?, group.any().election_max_ms?];
    let is_unended = outages(group).iter().any(|it| it.is_unended);
    let [least, most] = timeout.map(Number::count);
    let evidence = format!(
        "With a timeout of {least}–{most} ms, they stop for {}{} ms.",
        if is_unended { "more than " } else { "" },
        rounded(mean)
    );
    conclusion(
        outage_lesson(mean.value, is_unended, timeout.map(count_f64)),
        evidence,
    )
}

fn outage_lesson(mean_ms: f64, is_unended: bool, [least_ms, most_ms]: [f64; 2]) -> &'static str {
    if is_unended {
        "After a fault, writes did not always resume before the trial ended."
    } else if mean_ms > most_ms * MUCH {
        "After a fault, writes stop for much longer than an election timeout."
    } else if mean_ms * MUCH < least_ms {
        "After a fault, writes resume well before an election timeout ends."
    } else {
        "After a fault, writes stop for about one election timeout."
    }
}

/// Compares the largest cluster with the smallest, under the first closed loop.
pub(super) fn on_replicas(context: &Context<'_>) -> Option<Conclusion> {
    let [small, .., large] = replicas::sizes(context)[..] else {
        return None;
    };
    let [fewer, more] = [small, large].map(|it| it.any().replicas);
    let [loses_fewer, loses_more] = [fewer, more].map(|it| it.saturating_sub(1) / 2);
    let lesson = match effect(large, small, Metric::OkPerS) {
        Effect::Lower if loses_more > loses_fewer => {
            "More replicas survive more failures, but they are slower."
        }
        Effect::Lower => "More replicas are slower.",
        Effect::Higher => "More replicas are faster here.",
        Effect::NotShown => &format!(
            "The trials show no clear loss of throughput from more replicas{}.",
            range(large, small)
        ),
        Effect::Untested => "The trials are too few to say what more replicas cost.",
    };
    let evidence = format!(
        "With {}, {} handle {} operations a second, and {} handle{} {}.",
        speed::clients(large),
        phrases::replicas(context, large),
        speed::rate(large)?,
        number(fewer),
        verb_ending(small),
        speed::rate(small)?
    );
    conclusion(lesson, evidence)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::table::Column;
    use crate::report::text::Text;

    /// Returns what `judge` concludes from a table with a text and two numbers in each row.
    fn concluded(
        judge: fn(&Table) -> Option<Conclusion>,
        [text, one, other]: [&'static str; 3],
        rows: &[(&str, f64, f64)],
    ) -> String {
        let columns = [
            Column::text(text, ""),
            Column::number(one, "", ""),
            Column::number(other, "", ""),
        ];
        let mut table = Table::new("", Text::default(), &columns);
        for &(text, one, other) in rows {
            table.row(vec![
                Cell::text(text),
                Cell::number(Some(one)),
                Cell::number(Some(other)),
            ]);
        }
        judge(&table).map_or(String::new(), |it| format!("{} {}", it.lesson, it.evidence))
    }

    #[test]
    fn the_floors_select_the_lessons_on_conditions_and_places() {
        let of = |judge, rows| concluded(judge, ["op", "floor_ms", "p50_ms"], rows);
        let near_floor = [("send", 80.0, 82.0), ("send", 1.0, 3.0), ("read", 0.0, 0.1)];
        let far_above = [("send", 2.0, 9.0), ("send", 1.0, 8.0)];
        assert!(of(conditions, &near_floor).contains("they matter more than the software"));
        assert!(of(conditions, &far_above).starts_with("Network and disk alone do not explain"));
        let expected = "a client waits. The median send takes 3.00 ms in the best placement, and 82.0 ms in the worst.";
        assert!(of(places, &near_floor).ends_with(expected));
        let alike = [("send", 11.0, 12.8), ("send", 11.0, 12.4)];
        let expected = "little difference. The median send takes 12.4 ms in the best";
        assert!(of(places, &alike).contains(expected));
        let far = [("send", 163.0, 165.0), ("send", 230.0, 232.0)];
        assert!(of(places, &far).starts_with("The way to the leader"));
        let slow_minority = [("send", 11.0, 12.0), ("send", 11.0, 90.0)];
        assert!(of(places, &slow_minority).contains("more than the distances explain"));
        assert_eq!(of(places, &near_floor[1..]), "");
    }

    #[test]
    fn the_worst_timeout_selects_the_lesson_on_elections() {
        let of = |rows| concluded(elections, ["election_timeout", "terms", "unended"], rows);
        let rows = [
            ("wide", 1.05, 0.0),
            ("narrow", 2.2, 0.0),
            ("fixed", 1.0, 3.0),
        ];
        assert!(of(&rows[..1]).starts_with("Most elections find a winner"));
        assert!(of(&rows[..2]).contains("split the votes. With a timeout of narrow"));
        assert!(of(&rows[1..2]).contains("with every timeout"));
        assert!(of(&rows).contains("a winner in time. With a timeout of fixed"));
    }

    #[test]
    fn an_outage_is_compared_with_the_election_timeout() {
        for (mean_ms, is_unended, expected) in [
            (1_020.0, false, "about one"),
            (6_000.0, false, "much longer"),
            (20.0, false, "well before"),
            (1_020.0, true, "did not always resume"),
        ] {
            let lesson = outage_lesson(mean_ms, is_unended, [600.0, 1_200.0]);
            assert!(lesson.contains(expected), "{lesson}");
        }
    }
}
