//! Chooses the answer, the figures and the tables of each question of the paper.

use telegraft_formats::places::Places;

use super::{conclusions, latency, replicas, speed};
use crate::groups::group::Group;
use crate::input::data::Data;
use crate::input::system::Subject;
use crate::lists::{listed, present, text_if};
use crate::report::document::{Block, Cell, Document, Figure, Table, Text};
use crate::report::sections::answers::Question;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::results::{
    self, consistency, failover, floor, stress, systems, transports,
};
use crate::report::sections::summary::{self, Summary};
use crate::report::sections::{own_program, sweep_figures, workload_figure};
use crate::report::wording::context::Context;
use crate::report::wording::reader::Reader;
use crate::report::wording::{caveats, english, phrases, site};

const NO_STRESS: &str = "These results do not answer this question, because an audit after the load says nothing about the time \
    before it.";

const ONE_ORDER: &str = "The checker found one order of the messages that explains every answer.";

const NO_CONDITIONS: &str = "These results have no slower network or disk.";

/// What the paper says on a question.
#[derive(Default)]
pub(super) struct Part {
    /// The beginning of the names of its files.
    pub(super) name: &'static str,
    /// The paragraphs of the answer; none if the results have no answer.
    pub(super) answer: Vec<Text>,
    /// Says what the results lack for a whole answer.
    pub(super) lack: Option<&'static str>,
    /// The findings that follow the answer as a list.
    pub(super) details: Vec<Text>,
    pub(super) figures: Vec<Figure>,
    pub(super) tables: Vec<Table>,
    /// The macro that tells `main.tex` that there is an answer. The five main questions are there in any case.
    pub(super) switch: Option<&'static str>,
}

impl Part {
    /// Returns the command that measures the answer. None measures the actors of another system than Telegraft.
    pub(super) fn command(&self, subject: &Subject) -> Option<&'static str> {
        match subject {
            Subject::Telegraft => Some("telegraft bench exam"),
            _ if self.name == "actors" => None,
            Subject::Program(_) => Some("telegraft bench exam --system-file FILE"),
            Subject::Peer(_) => None,
        }
    }
}

/// Returns the answers and the findings of a section of the report.
fn answers_of(document: &Document, anchor: &str) -> Vec<Text> {
    let sections = document.sections.iter().filter(|it| it.anchor == anchor);
    let texts = sections.flat_map(|it| &it.blocks).map(|block| match block {
        Block::Answer(text) => std::slice::from_ref(text),
        Block::List(texts) => texts.as_slice(),
        _ => &[],
    });
    texts.flatten().cloned().collect()
}

/// Returns the parts in their order. `all` also has the results of other systems than the subject.
pub(super) fn parts(
    context: &Context<'_>,
    summary: &Summary,
    document: &Document,
    all: &Context<'_>,
    versions: Option<&Versions<'_, '_>>,
) -> [Part; 9] {
    // Each takes the first of several names that the report has.
    let figure = |names: &[&str]| {
        let named = |name: &&str| {
            document
                .figures()
                .into_iter()
                .find(|it| it.name.starts_with(name))
        };
        Vec::from_iter(names.iter().find_map(named).cloned())
    };
    let for_paper = |mut table: Table| {
        // The method has the workloads and the machine.
        table.conditions.clear();
        name_transports(&mut table);
        table.caption = table.caption.typeset();
        table.notes = table.notes.iter().map(Text::typeset).collect();
        table
    };
    let table = |names: &[&str]| {
        let found = names.iter().find_map(|name| document.table(name));
        found.map(Table::brief).map(for_paper)
    };
    let own = |table: Table| (!table.is_empty()).then(|| for_paper(table));
    let answers = |questions: &[Question]| {
        let texts = questions.iter().flat_map(|it| summary.answers_to(*it));
        joined(texts.map(Text::plain))
    };
    // The first sentence is a part of the summary's verdict.
    let stressed = stress::main_findings(context).into_iter().skip(1);
    let outage = stress::longest_outage(&context.data.stress);
    let outage = outage.map(|it| Text::plain(format!("Writes stopped for up to {it}.")));
    let order =
        (summary.consistent == Some(true) && outage.is_some()).then(|| Text::plain(ONE_ORDER));
    let kinds = listed(stress::effective_faults(&context.data.stress), "and");
    let kinds =
        (!kinds.is_empty()).then(|| Text::plain(format!("The kinds of faults were {kinds}.")));
    let plain = |texts: Vec<String>| texts.into_iter().map(Text::plain);
    let of_section = |name, switch| Part {
        name,
        answer: answers_of(document, name),
        figures: figure(&[name]),
        tables: table(&[name]).into_iter().collect(),
        switch,
        ..Part::default()
    };
    let mut actors = of_section("actors", None);
    if !actors.answer.is_empty() {
        let findings = actors.answer.split_off(1);
        let evidence = results::actors::evidence(context);
        if evidence.is_empty() {
            actors.details = findings;
        } else {
            actors.answer = joined(evidence);
            actors.details = results::actors::details(context);
        }
        actors.answer.extend(overload(context));
        actors.tables = vec![for_paper(results::actors::paper_table(context))];
    }
    let mut placed = of_section("places", Some("HasPlaces"));
    for table in &mut placed.tables {
        name_places(context, table);
    }
    let mut elections = of_section("elections", Some("HasElections"));
    let explained = present([
        results::elections::answer(context),
        results::elections::split_votes(context),
        results::elections::beside_outage(context),
    ]);
    elections.answer = joined(plain(explained));
    elections.tables = elections
        .tables
        .into_iter()
        .map(without_p99_of_few)
        .collect();
    let loads = latency::loads(context);
    let workload = loads.first().map_or("", |it| &it.any().workload);
    let percentiles = format!("percentiles-{workload}");
    let mut times = Vec::from_iter(loads.iter().filter_map(|it| latency::sentence(context, it)));
    times.extend(present([
        own_program::delayed_ack(all, Reader::Examiner),
        results::latency::waits(context),
        results::latency::deliveries(context),
        results::growth::answer(context),
    ]));
    let intervals =
        table(&["latency-typical"]).filter(|_| floor::by_round_trip(context).is_empty());
    // A list has the findings, so that the table fits the page.
    let without_findings = |it: Table| it.without_columns(|column, _| column.key == "finding");
    let lags = table(&["consistency"]).filter(|it| it.position("lag_max_entries").is_some());
    let is_slowed = |it: &Group<'_>| !it.has_elections() && site::is_simulated(it.runs[0]);
    let mut compared = present([systems::answer(all), failover::comparison(all)]);
    let is_version = |it: &Group<'_>| {
        versions.is_some_and(|own| own.names().contains(&it.any().system.as_str()))
    };
    if all
        .groups
        .iter()
        .all(|it| all.is_subject(it) || it.is_baseline() || is_version(it))
    {
        // The section "Before and after" has these rates.
        compared = present([failover::comparison(all)]);
    }
    if versions.is_none() {
        compared.extend(checks(all, None));
    }
    let (mut overview, in_overview) = match table(&["transports"]) {
        Some(table) => (Some(table), transports::with_ceilings(context)),
        None => {
            // The section on consistency has the gaps, and that on latency the hints.
            let facts = summary::facts(context, &summary.rows).into_iter();
            let facts = facts
                .filter(|it| !matches!(it.label, summary::Label::Gaps | summary::Label::Hints));
            let caption = Text::plain(Vec::from_iter(facts.map(|it| it.sentence())).join(" "));
            let rows = table(&["summary"]).map(|it| for_paper(Table { caption, ..it }));
            (rows, summary::groups(context))
        }
    };
    let mut throughput = speed::table(context, &in_overview).map(for_paper);
    if let (Some(repeated), Some(next)) = (throughput.take_if(|it| it.is_empty()), &mut overview) {
        next.caveats.extend(repeated.caveats);
    }
    let before_and_after = versions.map(|it| Part {
        answer: [
            joined(plain(it.sentences())),
            joined(plain(checks(all, Some(it)))),
        ]
        .concat(),
        figures: vec![it.figure()],
        tables: vec![for_paper(it.table())],
        ..Part::default()
    });
    // These tables compare rates, which the wait may limit.
    let with_wait = |mut tables: Vec<Table>| {
        if let Some(first) = tables.first_mut() {
            first.caveats.extend(caveats::delayed_ack(&context.all()));
        }
        tables
    };
    let parts = [
        actors,
        Part {
            name: "consistency",
            answer: [
                joined([Text::plain(&summary.verdict)].into_iter().chain(order)),
                joined(
                    stressed
                        .chain(stress::on_unknown_sends(&context.data.stress))
                        .chain(kinds)
                        .chain(outage)
                        .chain(consistency::findings(context)),
                ),
                joined(stress::gaps_in_sentences(context).map(Text::plain)),
            ]
            .concat(),
            lack: (!conclusions::has_faults(context) && summary.consistent != Some(false))
                .then_some(NO_STRESS),
            details: results::situations::findings(context),
            figures: figure(&["stress-"]),
            tables: present([
                table(&["situations"])
                    .map(without_findings)
                    .map(without_only_name),
                table(&["stress-staleness", "stress-runs"])
                    // The text has the figures of a single run.
                    .filter(|it| it.rows.len() > 1)
                    .map(without_only_name)
                    .or(lags),
            ]),
            ..Part::default()
        },
        Part {
            name: "speed",
            answer: [
                joined(plain(present([
                    speed::answer(context),
                    speed::peak(context),
                ]))),
                joined(speed::by_clients(context).map(Text::plain)),
                joined(plain(transports::ceilings(context)).chain(answers(&[
                    Question::Workload,
                    Question::Disk,
                    Question::Limit,
                ]))),
            ]
            .concat(),
            figures: present([
                workload_figure::figure(context),
                sweep_figures::saturation(context),
            ]),
            tables: with_wait(present([throughput, overview])),
            ..Part::default()
        },
        Part {
            name: "latency",
            lack: (floor::short_table(context).is_empty() && !context.groups.iter().any(is_slowed))
                .then_some(NO_CONDITIONS),
            answer: [
                joined(plain(times)),
                joined(plain(own_program::hints(context))),
                joined(plain(present([
                    floor::answer(context),
                    failover::answer(context),
                ]))),
            ]
            .concat(),
            figures: [
                figure(&["floor", &percentiles]),
                Vec::from_iter(floor::round_trip_figure(context)),
            ]
            .concat(),
            tables: present([
                own(latency::table(context)),
                own(floor::short_table(context)).or(intervals),
                table(&["failover"]),
            ]),
            ..Part::default()
        },
        placed,
        elections,
        Part {
            name: "replicas",
            answer: joined(
                answers(&[Question::Replicas])
                    .into_iter()
                    .chain(results::replicas::explanation(context).map(Text::plain))
                    .chain(replicas::unseen_steps(context).map(Text::plain))
                    .chain(plain(replicas::by_load(context))),
            ),
            figures: ["cost-replicas", "throughput-replicas", "latency-replicas"]
                .map(|name| figure(&[name]))
                .concat(),
            tables: with_wait(present([
                own(replicas::table(context)).or_else(|| table(&["replicas"]))
            ])),
            ..Part::default()
        },
        Part {
            name: "versions",
            switch: Some("HasVersions"),
            ..before_and_after.unwrap_or_default()
        },
        Part {
            name: "systems",
            answer: joined(plain(compared)),
            switch: Some("HasSystems"),
            ..Part::default()
        },
    ];
    parts.map(|part| match part.answer.as_slice() {
        [] => Part {
            figures: Vec::new(),
            tables: Vec::new(),
            ..part
        },
        _ => part,
    })
}

/// Gives the verdict on each version but the subject, because a faster version may be a wrong one. A program that fails in every
/// trial has no comparison, so without `versions` this names the other programs that failed.
fn checks(all: &Context<'_>, versions: Option<&Versions<'_, '_>>) -> Vec<String> {
    let check = |data: Data| {
        let context = Context::new(&data);
        let (name, summary) = (data.subject.name(), Summary::new(&context));
        let is_wanted = versions.map_or(summary.consistent == Some(false), |it| {
            it.names().contains(&name)
        });
        let is_tested = conclusions::has_faults(&context);
        let lack = text_if(!is_tested, " No stress run has tested it.");
        let verdict = summary.verdict;
        is_wanted.then(|| format!("The program {name} has its own verdict. {verdict}{lack}"))
    };
    let others = all.data.of_others().filter(|it| it.subject.is_program());
    others.filter_map(check).collect()
}

/// Returns sentences as one paragraph, or none without sentences.
fn joined(texts: impl IntoIterator<Item = Text>) -> Vec<Text> {
    let all = texts
        .into_iter()
        .reduce(|text, more| text.then(Text::plain(" ")).then(more));
    all.into_iter().collect()
}

/// Names the transport of the overload.
fn overload(context: &Context<'_>) -> Option<Text> {
    let group = context.groups.iter().find(|it| context.is_overload(it))?;
    let rest = format!(", {}.", phrases::over_transport(group));
    let name = Text::code(&group.any().workload);
    Some(
        Text::plain("All these runs use the workload ")
            .then(name)
            .then(Text::plain(rest)),
    )
}

/// Gives the sites in a table their capitals. A report has them as the suite does, because they are keys for write-ups.
fn name_places(context: &Context<'_>, table: &mut Table) {
    let places = context.groups.iter().filter_map(|it| it.any().places());
    let sites = |it: Places| -> Vec<String> {
        it.pairs()
            .flat_map(|pair| pair.0)
            .map(String::from)
            .collect()
    };
    let sites: Vec<String> = places.flat_map(sites).collect();
    let named = |word: &str| match sites.iter().find(|it| *it == word.trim_end_matches(',')) {
        Some(site) => english::place(site) + &word[site.len()..],
        None => word.to_owned(),
    };
    for cell in table.rows.iter_mut().flatten() {
        if let Cell::Text(text) = cell {
            *text = text.split(' ').map(named).collect::<Vec<_>>().join(" ");
        }
    }
}

/// Gives the transports in a table their capitals.
fn name_transports(table: &mut Table) {
    let Some(at) = table.position("transport") else {
        return;
    };
    for row in &mut table.rows {
        for name in ["HTTP", "WebSocket"] {
            if row[at] == Cell::text(name.to_lowercase()) {
                row[at] = Cell::text(name);
            }
        }
    }
}

/// Drops the p99 if it is the maximum in every row, as it is with fewer than 100 elections.
fn without_p99_of_few(table: Table) -> Table {
    let columns = table.position("p99_ms").zip(table.position("max_ms"));
    let is_max =
        columns.is_some_and(|(p99, max)| table.rows.iter().all(|row| row[p99] == row[max]));
    table.without_columns(|column, _| is_max && column.key == "p99_ms")
}

/// Drops the column with the names of the runs or systems if they are all the same.
fn without_only_name(table: Table) -> Table {
    table.without_columns(|column, cells| {
        ["run", "system"].contains(&column.key) && cells.iter().all(|it| *it == cells[0])
    })
}
