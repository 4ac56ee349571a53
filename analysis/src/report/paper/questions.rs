//! Chooses the answer, the figures and the tables of each question of the paper.

use super::{conclusions, conditions, latency, replicas, saturation, speed, typical_chat};
use crate::groups::group::Group;
use crate::input::data::Data;
use crate::input::system::Subject;
use crate::lists::{join_non_empty, listed, present, text_if};
use crate::report::document::{Document, Figure, Table, TableId, Text};
use crate::report::sections::answers::Question;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::results::{
    self, actors, consistency, elections, failover, faults, floor, places, stress, systems,
    transports,
};
use crate::report::sections::summary::{self, Fact, Label, Summary};
use crate::report::sections::{over_time, own_program, sweep_figures, topics};
use crate::report::wording::audience::Audience;
use crate::report::wording::context::Context;
use crate::report::wording::{caveats, english, phrases, site};

const NO_STRESS: &str =
    "These results do not answer this question, because an audit checks only the final state.";

const ONLY_AUDITS: &str = "No stress run was made, and an audit checks only the final state.";

const TOTAL_ORDER: &str =
    "The checker found a total order of the messages that is consistent with every response.";

const NO_ADDED_DELAYS: &str = "These results include no run with a slower network or disk.";

/// The paper's section on one research question.
#[derive(Default)]
pub(super) struct PaperSection {
    /// The prefix of its file names.
    pub(super) name: &'static str,
    /// The paragraphs of the answer; none if the results have no answer.
    pub(super) answer: Vec<Text>,
    /// Says what the results lack for a whole answer.
    pub(super) missing_evidence: Option<&'static str>,
    /// The findings that follow the answer as a list.
    pub(super) details: Vec<Text>,
    pub(super) figures: Vec<Figure>,
    /// A run with faults over time, for each system. They follow the other figures.
    pub(super) timelines: Vec<Figure>,
    pub(super) tables: Vec<Table>,
    /// The names of omitted tables. Their labels refer to the first table.
    pub(super) replaced_tables: Vec<String>,
    /// The names of tables without a value. Their labels refer to the last table.
    pub(super) blank_tables: Vec<String>,
    /// The macro that tells `main.tex` that there is an answer. The five main questions are there
    /// in any case.
    pub(super) switch: Option<&'static str>,
}

impl PaperSection {
    /// Typesets the tables. Drops the blank ones, and the floats of a section without an answer.
    pub(super) fn finish(&mut self) {
        if self.answer.is_empty() {
            self.figures.clear();
            self.timelines.clear();
            self.tables.clear();
        }
        self.tables.retain(|table| !table.is_empty());
        self.tables.iter_mut().for_each(typeset);
        let blank = self.tables.extract_if(.., |table| table.is_blank());
        self.blank_tables.extend(blank.map(|table| table.name));
    }

    /// Returns the command that measures the answer. Returns `None` if no command does so for
    /// this subject.
    pub(super) fn command(&self, subject: &Subject) -> Option<&'static str> {
        match subject {
            Subject::Telegraft => Some("telegraft bench exam"),
            _ if self.name == "actors" => None,
            Subject::Program(_) => Some("telegraft bench exam --system-file FILE"),
            Subject::Peer(_) => None,
        }
    }
}

/// Returns the sections in their order. `all_systems` has the results of every system, and
/// `context` only the subject's.
pub(super) fn sections(
    context: &Context<'_>,
    summary: &Summary,
    document: &Document,
    all_systems: &Context<'_>,
    versions: Option<&Versions<'_, '_>>,
) -> [PaperSection; 9] {
    [
        actors_section(context, document),
        consistency_section(context, summary, document),
        throughput_section(context, summary, document),
        latency_section(context, document, all_systems),
        placement_section(context),
        elections_section(context, document),
        replicas_section(context, summary, document),
        versions_section(all_systems, versions),
        systems_section(context, all_systems, versions),
    ]
}

pub(super) fn typeset(table: &mut Table) {
    // The method has the workloads and the machine.
    table.conditions.clear();
    table.caption = table.caption.typeset();
    table.notes = table.notes.iter().map(Text::typeset).collect();
    if let Some(at) = table.position("transport") {
        table.columns[at] = table.columns[at]
            .clone()
            .labelled(&[("http", "HTTP"), ("websocket", "WebSocket")]);
    }
    *table = table.for_readers();
}

/// Returns the report's first plot whose name begins with `name`.
fn figure(document: &Document, name: &str) -> Option<Figure> {
    let mut figures = document.figures().into_iter();
    figures.find(|plot| plot.name.starts_with(name)).cloned()
}

fn table(document: &Document, id: TableId) -> Option<Table> {
    document.table(id).map(Table::brief)
}

fn non_empty(table: Table) -> Option<Table> {
    if table.is_empty() { None } else { Some(table) }
}

fn actors_section(context: &Context<'_>, document: &Document) -> PaperSection {
    let table = actors::paper_table(context);
    let mut answer = actors::evidence(context);
    if !table.is_empty() {
        answer.extend(overload_sentence(context));
    }
    PaperSection {
        name: "actors",
        answer,
        figures: present([figure(document, "actors")]),
        tables: vec![table],
        ..PaperSection::default()
    }
}

fn consistency_section(
    context: &Context<'_>,
    summary: &Summary,
    document: &Document,
) -> PaperSection {
    let runs = &context.data.stress;
    let outage = stress::longest_outage(runs)
        .map(|time| format!("Writes were unavailable for up to {time}."));
    let is_ordered = summary.consistent == Some(true) && outage.is_some();
    let order = if is_ordered {
        Some(TOTAL_ORDER.to_owned())
    } else {
        None
    };
    let kinds = listed(stress::effective_faults(runs), "and");
    let kinds = if kinds.is_empty() {
        None
    } else {
        Some(format!("The fault types were {kinds}."))
    };
    // The first sentence is a part of the summary's verdict.
    let evidence = (stress::main_findings(context).into_iter().skip(1))
        .chain(stress::unknown_sends_finding(runs));
    let secondary_findings = [
        paragraph(present([kinds, outage])),
        consistency::findings(context),
    ]
    .concat();
    // A list has the findings, so that the table fits the page.
    let situations = table(document, TableId::Situations)
        .map(|table| table.without_columns(|column, _| column.key == "finding"));
    // The text has the values of a single run.
    let stress_table = table(document, TableId::StressStaleness)
        .or_else(|| table(document, TableId::StressRuns))
        .filter(|table| table.rows.len() > 1);
    let [situations, stress_table] =
        [situations, stress_table].map(|table| table.map(without_constant_names));
    let lags = table(document, TableId::Consistency)
        .filter(|table| table.position("lag_max_entries").is_some());
    let is_unanswered = !conclusions::has_faults(context) && summary.consistent != Some(false);
    let verdict = paragraph(present([Some(summary.verdict.clone()), order]));
    let audit_caveat = if context.is_users_experiment() {
        ONLY_AUDITS
    } else {
        NO_STRESS
    };
    let gaps = paragraph(stress::gaps_in_sentences(context));
    PaperSection {
        name: "consistency",
        answer: [verdict, joined(evidence), joined(secondary_findings), gaps].concat(),
        missing_evidence: if is_unanswered {
            Some(audit_caveat)
        } else {
            None
        },
        details: results::situations::findings(context),
        figures: present([figure(document, "stress-")]),
        tables: present([situations, stress_table.or(lags)]),
        ..PaperSection::default()
    }
}

fn throughput_section(
    context: &Context<'_>,
    summary: &Summary,
    document: &Document,
) -> PaperSection {
    let (mut overview, in_overview) = match table(document, TableId::Transports) {
        Some(table) => (Some(table), transports::with_ceilings(context)),
        None => {
            // Gaps appear in the consistency section, and hints in the latency section. Notes advise the user.
            let mut facts = summary::facts(context, &summary.rows);
            facts.retain(|fact| !matches!(fact.label, Label::Gaps | Label::Hints | Label::Notes));
            let caption = Text::plain(join_non_empty(facts.iter().map(Fact::sentence), " "));
            let rows = table(document, TableId::Summary).map(|table| Table { caption, ..table });
            (rows, summary::groups(context))
        }
    };
    let mut throughput = speed::table(context, &in_overview);
    // An empty table would only have repeated the overview, which takes over its caveats.
    if let Some(empty) = throughput.take_if(|table| table.is_empty())
        && let Some(overview) = &mut overview
    {
        overview.caveats.extend(empty.caveats);
    }
    let mut secondary_findings = transports::ceilings(context);
    for question in [Question::Workload, Question::Disk, Question::Limit] {
        secondary_findings.extend(summary.answers_to(question).map(str::to_owned));
    }
    let rates = speed::answer(context);
    let saturation = if rates.is_empty() {
        Vec::new()
    } else {
        saturation::answer(context)
    };
    let swept = context
        .swept()
        .find(|varied| varied.is_general_setting() && context.is_sweep());
    let plot = |metric| figure(document, &format!("{metric}-{}", swept?.setting.name()));
    let mut figures = sweep_figures::workloads(context);
    figures.extend(sweep_figures::saturation(context));
    figures.extend(plot("throughput").or_else(|| plot("latency")));
    figures.extend(figure(document, "capacity"));
    let capacity = table(document, TableId::Capacity);
    let grid = table(document, TableId::Sweep);
    PaperSection {
        name: "speed",
        answer: [rates, saturation, secondary_findings]
            .map(paragraph)
            .concat(),
        figures,
        tables: with_ack_caveat(context, present([capacity, throughput, overview, grid])),
        ..PaperSection::default()
    }
}

fn latency_section(
    context: &Context<'_>,
    document: &Document,
    all_systems: &Context<'_>,
) -> PaperSection {
    let loads = latency::main_groups(context);
    let sentence = |group: &&Group<'_>| latency::sentence(context, group);
    let mut times = present([results::latency::deliveries(context)]);
    let deliveries = if times.is_empty() {
        None
    } else {
        table(document, TableId::Delivery)
    };
    times.extend(loads.iter().filter_map(sentence));
    let quoted_groups = [latency::delivery_groups(context), loads.clone()].concat();
    times.extend(latency::cpu_limit_note(&quoted_groups));
    times.extend(present([
        own_program::delayed_ack(all_systems, Audience::Examiner),
        results::latency::pool_wait_caveat(context),
        results::growth::answer(context),
    ]));
    let hints = own_program::hints(context);
    let delays = conditions::delay_findings(context);
    let outage = present([failover::answer(context)]);
    let workload = loads.first().map_or("", |group| &group.config().workload);
    let plot = figure(document, "floor").or(figure(document, &format!("percentiles-{workload}")));
    let lower_bounds = non_empty(floor::short_table(context));
    let intervals = if floor::by_round_trip(context).is_empty() {
        table(document, TableId::LatencyTypical)
    } else {
        None
    };
    let is_slowed = |group: &Group<'_>| !group.has_elections() && site::is_simulated(group.runs[0]);
    let has_delays = lower_bounds.is_some() || context.groups.iter().any(is_slowed);
    let mut tables = present([
        deliveries,
        Some(latency::table(context)),
        lower_bounds.or(intervals),
    ]);
    let experiment = if context.is_part_of_sweep {
        all_systems
    } else {
        context
    };
    tables.extend(faults::for_paper(experiment));
    tables.push(results::growth::durations::table(experiment).brief());
    PaperSection {
        name: "latency",
        missing_evidence: if has_delays {
            None
        } else {
            Some(NO_ADDED_DELAYS)
        },
        answer: [times, hints, delays, outage].map(paragraph).concat(),
        figures: present([plot, floor::round_trip_figure(context)]),
        timelines: over_time::main_fault_timelines(experiment),
        tables,
        ..PaperSection::default()
    }
}

fn placement_section(context: &Context<'_>) -> PaperSection {
    let mut answers = places::answers(context);
    if !answers.is_empty() {
        let groups = places::groups(context);
        answers.extend(latency::cpu_limit_note(&groups));
    }
    PaperSection {
        name: "places",
        answer: answers.into_iter().map(Text::plain).collect(),
        tables: vec![places::table_with(context, english::site_name).brief()],
        switch: Some("HasPlaces"),
        ..PaperSection::default()
    }
}

fn elections_section(context: &Context<'_>, document: &Document) -> PaperSection {
    PaperSection {
        name: "elections",
        answer: paragraph(present([
            elections::answer(context),
            elections::term_counts(context),
            elections::contrast_with_failover(context),
        ])),
        figures: present([figure(document, "elections")]),
        tables: present([table(document, TableId::Elections).map(without_redundant_p99)]),
        switch: Some("HasElections"),
        ..PaperSection::default()
    }
}

fn replicas_section(context: &Context<'_>, summary: &Summary, document: &Document) -> PaperSection {
    let answers = summary.answers_to(Question::Replicas);
    let mut sentences: Vec<String> = answers.map(str::to_owned).collect();
    // The answer compares latencies in an open loop, and throughput otherwise.
    let main_curve = results::replicas::curves(context).pop().unwrap_or_default();
    if !sentences.is_empty() && main_curve.iter().any(|group| group.is_open()) {
        sentences.extend(latency::cpu_limit_note(&main_curve));
    }
    let plots = [
        "cost-replicas",
        "throughput-replicas",
        "latency-replicas",
        "failover-replicas",
    ];
    let steps = non_empty(replicas::table(context));
    let steps = steps.or_else(|| table(document, TableId::Replicas));
    let mut answer = paragraph(sentences);
    let mut tables = Vec::new();
    // The answer then compares a metric that the steps lack, such as the outage. A sweep has its
    // effects in the conclusions.
    if topics::are_replicas_a_setting(context) && !context.is_sweep() {
        tables.extend(table(document, TableId::Effects));
    }
    tables.extend(steps);
    if let Some(sizes) = typical_chat::sizes(context) {
        answer.extend(paragraph(typical_chat::answer(context, &sizes)));
        tables.push(typical_chat::table(context, &sizes));
    }
    PaperSection {
        name: "replicas",
        answer,
        figures: present(plots.map(|name| figure(document, name))),
        tables: with_ack_caveat(context, tables),
        ..PaperSection::default()
    }
}

fn versions_section(
    all_systems: &Context<'_>,
    versions: Option<&Versions<'_, '_>>,
) -> PaperSection {
    let paragraphs = versions.map(|compared| {
        let mut sentences = compared.sentences();
        sentences.extend(latency::cpu_limit_note(&compared.groups()));
        [sentences, other_program_verdicts(all_systems, versions)]
    });
    PaperSection {
        name: "versions",
        answer: paragraphs.unwrap_or_default().map(paragraph).concat(),
        figures: present([versions.map(Versions::figure)]),
        tables: present([versions.map(Versions::table)]),
        switch: Some("HasVersions"),
        ..PaperSection::default()
    }
}

fn systems_section(
    context: &Context<'_>,
    all_systems: &Context<'_>,
    versions: Option<&Versions<'_, '_>>,
) -> PaperSection {
    // The section "Before and after" has the throughput of the versions.
    let is_other_system = |group: &Group<'_>| {
        let name = group.config().system.as_str();
        let is_version = versions.is_some_and(|versions| versions.names().contains(&name));
        !all_systems.is_subject(group) && !group.is_null_system() && !is_version
    };
    let rates = if all_systems.groups.iter().any(is_other_system) {
        systems::answer(all_systems)
    } else {
        None
    };
    let outages = failover::comparison(all_systems);
    let mut tables = Vec::new();
    // In a sweep of systems, the section on latency has this table.
    if outages.is_some() && !context.is_part_of_sweep {
        let mut table = faults::shortened(&faults::faults_table(all_systems));
        table.own_title = Some("Outage and recovery by system".to_owned());
        tables.push(table);
    }
    let mut sentences = present([rates, outages]);
    // In a sweep of systems, the method names the versions.
    if !sentences.is_empty() && !context.is_part_of_sweep {
        sentences.extend(systems::versions_sentence(
            &all_systems.select(is_other_system),
        ));
    }
    if versions.is_none() {
        sentences.extend(other_program_verdicts(all_systems, None));
    }
    PaperSection {
        name: "systems",
        answer: paragraph(sentences),
        tables,
        switch: Some("HasSystems"),
        ..PaperSection::default()
    }
}

/// Adds the caveat on delayed ACKs to tables that compare throughput, which the delay may limit.
fn with_ack_caveat(context: &Context<'_>, mut tables: Vec<Table>) -> Vec<Table> {
    if let Some(first) = tables.first_mut() {
        first.caveats.extend(caveats::delayed_ack(&context.all()));
    }
    tables
}

/// Gives the verdict on each version but the subject, because a faster version may be a wrong one.
/// A program that fails in every trial has no comparison, so without `versions` this names the
/// other programs that failed.
fn other_program_verdicts(
    all_systems: &Context<'_>,
    versions: Option<&Versions<'_, '_>>,
) -> Vec<String> {
    let program_verdict = |data: Data| {
        let context = Context::new(&data);
        let name = data.subject.name();
        let summary = Summary::new(&context);
        let is_wanted = match versions {
            Some(versions) => versions.names().contains(&name),
            None => summary.consistent == Some(false),
        };
        let is_tested = conclusions::has_faults(&context);
        let missing_evidence = text_if(!is_tested, " No stress run has tested it.");
        let verdict = summary.verdict;
        if !is_wanted {
            return None;
        }
        Some(format!(
            "The program {name} was checked separately. {verdict}{missing_evidence}"
        ))
    };
    let others = all_systems
        .data
        .of_others()
        .filter(|other| other.subject.is_program());
    others.filter_map(program_verdict).collect()
}

/// Returns sentences as one paragraph, or none without sentences.
fn joined(texts: impl IntoIterator<Item = Text>) -> Vec<Text> {
    let joined = texts
        .into_iter()
        .reduce(|text, more| text.then(Text::plain(" ")).then(more));
    joined.into_iter().collect()
}

fn paragraph(sentences: impl IntoIterator<Item = String>) -> Vec<Text> {
    joined(sentences.into_iter().map(Text::plain))
}

/// Names the transport of the overload.
fn overload_sentence(context: &Context<'_>) -> Option<Text> {
    let group = context
        .groups
        .iter()
        .find(|group| context.is_overload(group))?;
    let rest = format!(", {}.", phrases::over_transport(group));
    let name = Text::code(&group.config().workload);
    Some(
        Text::plain("The overload comes from the workload ")
            .then(name)
            .then(Text::plain(rest)),
    )
}

/// Drops the p99 if it is the maximum in every row, as it is with fewer than 100 elections.
fn without_redundant_p99(table: Table) -> Table {
    let columns = table.position("p99_ms").zip(table.position("max_ms"));
    let is_max =
        columns.is_some_and(|(p99, max)| table.rows.iter().all(|row| row[p99] == row[max]));
    table.without_columns(|column, _| is_max && column.key == "p99_ms")
}

/// Drops the column with the names of the runs or systems if they are all the same, and have no
/// mark for a distortion.
fn without_constant_names(table: Table) -> Table {
    table.without_columns(|column, cells| {
        ["run", "system"].contains(&column.key.as_ref())
            && cells
                .iter()
                .all(|cell| *cell == cells[0] && !cell.is_doubted())
    })
}
