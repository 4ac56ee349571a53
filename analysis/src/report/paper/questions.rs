//! Chooses the answer, the figure and the table of each question of the paper.

use telegraft_loadgen::settings::Setting;

use crate::groups::differences::differing;
use crate::groups::group::{Group, ceiling};
use crate::groups::settings::Aspect;
use crate::plots::Colour;
use crate::plots::sweep::{self, Point, Quantity};
use crate::report::cells::heading;
use crate::report::context::{Context, USUAL_REPLICAS};
use crate::report::document::{Document, Figure};
use crate::report::lists::listed;
use crate::report::results::speed::share_of_ceiling;
use crate::report::results::{actors, consistency, stress};
use crate::report::summary::{Question, Summary, percent};
use crate::report::table::{MARK, Table};
use crate::report::text::Text;
use crate::report::{phrases, sweep_figures, trials};

/// What the paper says on a question.
pub(super) struct Part {
    /// The beginning of the names of its files.
    pub(super) name: &'static str,
    /// The paragraphs of the answer; none if the results have no answer.
    pub(super) answer: Vec<Text>,
    pub(super) figure: Option<Figure>,
    pub(super) table: Option<Table>,
}

pub(super) fn parts(context: &Context<'_>, summary: &Summary, document: &Document) -> [Part; 5] {
    // Each takes the first of several names that the report has.
    let figure = |names: &[&str]| {
        let named = |name: &&str| {
            document
                .figures()
                .into_iter()
                .find(|it| it.name.starts_with(name))
        };
        names.iter().find_map(named).cloned()
    };
    let table = |names: &[&str]| {
        let named = |name: &&str| document.tables().into_iter().find(|it| it.name == *name);
        let mut table = names.iter().find_map(named).cloned()?;
        // That note is on all runs, and the threats to validity have it.
        let left_out = context.left_out();
        table
            .notes
            .retain(|note| !left_out.contains(note) || note.terminal().contains(MARK));
        Some(table)
    };
    let answers = |questions: &[Question]| {
        let texts = questions.iter().flat_map(|it| summary.answers_to(*it));
        joined(texts.map(Text::plain))
    };
    let mut stressed = stress::short(context).into_iter();
    let mut fast = answers(&[Question::Speed]);
    fast.extend(ceilings(context));
    fast.extend(answers(&[
        Question::Workload,
        Question::Disk,
        Question::Limit,
    ]));
    let parts = [
        Part {
            name: "actors",
            answer: actors::answer(context)
                .map(Text::plain)
                .into_iter()
                .collect(),
            figure: figure(&["actors"]),
            table: table(&["actors"]),
        },
        Part {
            name: "consistency",
            answer: [
                stressed.next().into_iter().collect(),
                joined(stressed.chain(consistency::findings(context))),
            ]
            .concat(),
            figure: figure(&["stress-", "lag-"]),
            table: table(&["stress-staleness", "stress-runs", "consistency"]),
        },
        Part {
            name: "speed",
            answer: joined(fast),
            figure: by_workload(context),
            table: table(&["summary"]),
        },
        Part {
            name: "latency",
            answer: answers(&[Question::Latency, Question::Conditions, Question::Failover]),
            figure: figure(&["floor", "percentiles-"]),
            table: table(&["floor", "latency-typical"]).map(|it| only(it, "clients", "1")),
        },
        Part {
            name: "replicas",
            answer: answers(&[Question::Replicas]),
            figure: figure(&["throughput-replicas", "latency-replicas"]),
            table: table(&["replicas"]).map(|it| only(it, "op", "all")),
        },
    ];
    parts.map(|part| match part.answer.as_slice() {
        [] => Part {
            figure: None,
            table: None,
            ..part
        },
        _ => part,
    })
}

/// Says how close the usual cluster comes to a server without consensus.
fn ceilings(context: &Context<'_>) -> Option<Text> {
    let mut usual = context.usual_groups();
    usual.retain(|group| group.any().replicas == USUAL_REPLICAS);
    let shares = usual.iter().filter_map(|group| {
        let share = share_of_ceiling(group, phrases::whole(group), context)?;
        Some(format!("{} % ({})", percent(share), group.any().workload))
    });
    let shares: Vec<String> = shares.collect();
    (!shares.is_empty()).then(|| {
        Text::plain(format!(
            "They reach {} of what the same server handles without consensus.",
            listed(&shares, "and")
        ))
    })
}

/// Returns sentences as one paragraph, or none without sentences.
fn joined(texts: impl IntoIterator<Item = Text>) -> Vec<Text> {
    let all = texts
        .into_iter()
        .reduce(|text, more| text.then(Text::plain(" ")).then(more));
    all.into_iter().collect()
}

/// Keeps the rows that have this value in a column, if there are several.
fn only(mut table: Table, key: &str, value: &str) -> Table {
    if let Some(at) = table.position(key)
        && table
            .rows
            .iter()
            .filter(|row| row[at].shown() == value)
            .count()
            > 1
    {
        table.rows.retain(|row| row[at].shown() == value);
        if key == "op" {
            table.remove_column(at);
        }
        // They name the settings of the other rows too. The method has the machine.
        table.conditions.clear();
    }
    table
}

/// Plots the throughput of each workload beside its ceiling, and beside that of a cluster that does not sync.
fn by_workload(context: &Context<'_>) -> Option<Figure> {
    let mut usual = context.usual_groups();
    usual.retain(|group| !group.is_open());
    if usual
        .iter()
        .any(|group| ceiling(group, &context.groups).is_some())
    {
        usual.retain(|group| ceiling(group, &context.groups).is_some());
    }
    let not_synced = |usual: &Group<'_>| {
        context.groups.iter().find(|group| {
            let changed = differing(group, usual).unwrap_or_default();
            matches!(changed.as_slice(), [(Aspect::Of(Setting::Durability), own, _)] if own == "none")
        })
    };
    let lines: [(_, _, Vec<Option<&Group<'_>>>); 3] = [
        (
            phrases::replicas(context, usual.first()?),
            Colour::Hue(0),
            usual.iter().copied().map(Some).collect(),
        ),
        (
            "without syncs".to_owned(),
            Colour::Hue(1),
            usual.iter().map(|it| not_synced(it)).collect(),
        ),
        (
            "without consensus".to_owned(),
            Colour::Baseline,
            usual
                .iter()
                .map(|it| ceiling(it, &context.groups))
                .collect(),
        ),
    ];
    let (mut series, mut points) = (Vec::new(), Vec::new());
    for (label, colour, groups) in lines
        .into_iter()
        .filter(|line| line.2.iter().any(Option::is_some))
    {
        let point = |(place, group): (usize, Option<&Group<'_>>)| {
            Some(Point {
                place,
                ..sweep_figures::throughput(group?)
            })
        };
        series.push((label, colour));
        points.push(groups.into_iter().enumerate().filter_map(point).collect());
    }
    let plot = sweep::draw(&sweep::Sweep {
        heading: heading("throughput-workload", "Throughput by workload"),
        what: "Operations per second by workload".to_owned(),
        axis: "workload".to_owned(),
        places: usual
            .iter()
            .map(|group| group.any().workload.clone())
            .collect(),
        bars: true,
        series,
        quantities: vec![Quantity {
            axis: "successful operations/s".to_owned(),
            points,
            ..Quantity::default()
        }],
    });
    let mut figure = Figure::from_plot(plot, "Successful operations of all kinds.");
    figure.caption = figure.caption.then(trials::in_caption(&usual));
    Some(figure)
}
