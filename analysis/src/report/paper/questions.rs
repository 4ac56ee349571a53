//! Chooses the answer, the figures and the tables of each question of the paper.

use telegraft_formats::settings::Setting;

use super::experiments::PartReport;
use super::experiments::subsection::Experiment;
use super::floats::{Floats, named, numbered_figures};
use super::latex::{self, list};
use super::{Results, conclusions, conditions, latency, replicas, saturation, speed, typical_chat};
use crate::groups::group::Group;
use crate::input::data::Data;
use crate::input::run::Run;
use crate::input::system::Subject;
use crate::lists::present;
use crate::prose::{capitalized, join_non_empty, listed, text_if};
use crate::report::context::Context;
use crate::report::document::{Document, Figure, ShortNote, Table, TableId, Text};
use crate::report::sections::answers::Question;
use crate::report::sections::finding::Form;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::results::{
    self, actors, consistency, elections, failover, faults, floor, places, stress, systems,
    transports,
};
use crate::report::sections::summary::{self, Fact, Label, Summary};
use crate::report::sections::{over_time, own_program, sweep_figures, topics};
use crate::report::wording::audience::Audience;
use crate::report::wording::{caveats, english, phrases, site};

const NO_STRESS: &str =
    "These results do not answer this question, because an audit checks only the final state.";

const ONLY_AUDITS: &str = "No stress run was made, and an audit checks only the final state.";

const NO_ANSWER: &str = "*These results do not answer this question.*";

const NO_EXPERIMENT: &str = "No experiment of this report addresses this question.";

/// Stands in a section that stays only for the author's text.
pub(super) const NO_RESULTS: &str =
    "*The current results include no measurements for this section.*";

const TOTAL_ORDER: &str =
    "The checker found a total order of the messages that is consistent with every response.";

const NO_ADDED_DELAYS: &str = "These results include no run with a slower network or disk.";

/// The paper's section on one research question.
pub(super) struct PaperSection {
    /// The prefix of its file names.
    pub(super) name: &'static str,
    /// The paragraphs of the answer; none if the section has no results of its own.
    pub(super) answer: Vec<Text>,
    /// Says what the results lack for a whole answer.
    missing_evidence: Option<&'static str>,
    /// The findings that follow the answer as a list.
    details: Vec<Text>,
    pub(super) floats: Floats,
    /// The macro that tells `main.tex` that the results bear on the question.
    pub(super) switch: Option<&'static str>,
    /// Whether an experiment with a subsection of its own bears on the question.
    is_related: fn(&Context<'_>) -> bool,
    /// Whether only the author's text keeps it in the paper.
    pub(super) is_kept: bool,
}

impl PaperSection {
    fn new(
        name: &'static str,
        answer: Vec<Text>,
        figures: Vec<Figure>,
        tables: Vec<Table>,
    ) -> Self {
        PaperSection {
            name,
            answer,
            missing_evidence: None,
            details: Vec::new(),
            floats: Floats::new(numbered_figures(name, figures), tables),
            switch: None,
            is_related: |_| false,
            is_kept: false,
        }
    }

    /// Returns the macro that tells `main.tex` that the section has an answer.
    pub(super) fn answer_switch(&self) -> String {
        format!("Answers{}", capitalized(self.name))
    }

    pub(super) fn is_shown_by(&self, switches: &[String]) -> bool {
        let is_own = |name: &String| Some(&**name) == self.switch || *name == self.answer_switch();
        switches.iter().any(is_own)
    }

    /// Returns the experiments that the section refers to if it has no answer.
    pub(super) fn referred<'e, 'r>(&self, all: &'e [Experiment<'r>]) -> Vec<&'e Experiment<'r>> {
        let mut related = self.related(all);
        // Any experiment bears on speed and latency, but not any can stand in for their answers.
        if self.is_kept && self.switch.is_none() {
            related.retain(|experiment| experiment.answered.contains(&self.name));
        }
        related
    }

    pub(super) fn related<'e, 'r>(
        &self,
        experiments: &'e [Experiment<'r>],
    ) -> Vec<&'e Experiment<'r>> {
        let all = experiments.iter();
        all.filter(|experiment| (self.is_related)(experiment.context()))
            .collect()
    }

    /// Whether this is one of the five main questions, and the exam would add its answer.
    pub(super) fn lacks_results(&self, subject: &Subject, experiments: &[Experiment<'_>]) -> bool {
        if self.switch.is_some() || self.command(subject).is_none() {
            return false;
        }
        if self.name == "consistency" {
            return self.missing_evidence.is_some();
        }
        let related = self.related(experiments).into_iter();
        let mut groups = related.flat_map(|experiment| &experiment.context().groups);
        self.answer.is_empty() && groups.all(|group| group.included_runs.is_empty())
    }

    /// Returns the command that measures the answer. Returns `None` if no command does so for
    /// this subject.
    fn command(&self, subject: &Subject) -> Option<&'static str> {
        match subject {
            Subject::Telegraft => Some("telegraft bench exam"),
            _ if self.name == "actors" => None,
            Subject::Program(_) => Some("telegraft bench exam --system-file FILE"),
            Subject::Peer(_) => None,
        }
    }

    /// Returns the answer, or else refers to the experiments that bear on the question.
    pub(super) fn answer_latex(&self, data: &Data, experiments: &[Experiment<'_>]) -> String {
        // An author with experiments of their own did not mean to run the exam.
        let command = self.command(&data.subject);
        let command = command.filter(|_| experiments.is_empty());
        if self.answer.is_empty() {
            let related = self.referred(experiments).into_iter();
            let references: Vec<String> = related.map(Experiment::reference).collect();
            return match named("Section", &references) {
                Some(sections) => format!("The results on this question are in {sections}.\n\n"),
                None if self.is_kept => with_advice(NO_RESULTS, None, data),
                None if experiments.is_empty() => with_advice(NO_ANSWER, command, data),
                None => with_advice(NO_EXPERIMENT, command, data),
            };
        }
        let text: String = self.answer.iter().map(latex::paragraph).collect();
        let missing = self.missing_evidence;
        format!(
            "{}{}{}\n\n{}{}",
            missing.map_or_default(|text| with_advice(text, command, data)),
            text.trim_end(),
            self.floats.references(),
            list(&self.details),
            self.floats.caveats()
        )
    }
}

fn with_advice(missing_evidence: &str, command: Option<&str>, data: &Data) -> String {
    latex::paragraph(&Text::parse(&match command {
        Some(_) if data.has_failed_runs() => format!(
            "{missing_evidence} The experiment was either not planned, or is among the failed runs (see the threats to validity)."
        ),
        Some(command) => format!("{missing_evidence} `{command}` measures this."),
        None => missing_evidence.to_owned(),
    }))
}

/// Returns the sections in their order. One without an answer has no floats.
pub(super) fn sections(results: &Results<'_>, experiments: &[Experiment<'_>]) -> Vec<PaperSection> {
    let versions = results.versions.as_ref();
    let mut sections = on_measurements(results.questions, !experiments.is_empty());
    sections.insert(1, consistency_section(results, experiments));
    sections.push(versions_section(results.all_systems, versions));
    sections.push(systems_section(results));
    for section in &mut sections {
        if section.answer.is_empty() {
            section.floats = Floats::default();
        }
    }
    sections
}

/// Returns the sections that only the measurements of `report` decide. With `has_experiments`, they
/// do not say what the paper lacks, because an experiment may have it.
pub(super) fn on_measurements(report: &PartReport<'_>, has_experiments: bool) -> Vec<PaperSection> {
    let PartReport {
        context,
        summary,
        document,
        ..
    } = report;
    let mut sections = vec![
        actors_section(context, document),
        throughput_section(report, has_experiments),
        latency_section(report, has_experiments),
        placement_section(context),
        elections_section(context, document),
        replicas_section(context, summary, document),
    ];
    for section in &mut sections {
        section.floats.match_report(report);
    }
    sections
}

pub(super) fn is_on_actors(context: &Context<'_>) -> bool {
    let settings = [Setting::Batch, Setting::Mailbox, Setting::MailboxSize];
    let mut varied = context.varied.iter();
    varied.any(|varied| settings.contains(&varied.setting))
}

pub(super) fn is_on_replicas(context: &Context<'_>) -> bool {
    !context.curves_of(Setting::Replicas).is_empty()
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
    let figures = present([figure(document, "actors")]);
    PaperSection {
        is_related: is_on_actors,
        ..PaperSection::new("actors", answer, figures, vec![table])
    }
}

/// Covers all that the paper presents.
fn consistency_section(results: &Results<'_>, experiments: &[Experiment<'_>]) -> PaperSection {
    let context = results.presented.context.subject_only();
    let PartReport {
        summary, document, ..
    } = results.presented;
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
    let lags = lags_table(results, experiments);
    let lags = lags.filter(|table| table.position("lag_max_entries").is_some());
    let is_unanswered = !conclusions::has_faults(context) && summary.consistent != Some(false);
    let verdict = paragraph(present([
        Some(results.on_main_system(&summary.verdict)),
        order,
    ]));
    let audit_caveat = if experiments.is_empty() {
        NO_STRESS
    } else {
        ONLY_AUDITS
    };
    let gaps = paragraph(stress::gaps_in_sentences(context));
    let answer = [verdict, joined(evidence), joined(secondary_findings), gaps].concat();
    let figures = present([figure(document, "stress-")]);
    let tables = present([situations, stress_table.or(lags)]);
    PaperSection {
        missing_evidence: is_unanswered.then_some(audit_caveat),
        details: results::situations::findings(context),
        ..PaperSection::new("consistency", answer, figures, tables)
    }
}

/// Returns the audits and the lags. Of several parts, each has one row for each of its systems.
fn lags_table(results: &Results<'_>, experiments: &[Experiment<'_>]) -> Option<Table> {
    let presented = results.presented;
    let has_questions = !results.questions.directories.is_empty();
    if experiments.len() + usize::from(has_questions) < 2 {
        return table(&presented.document, TableId::Consistency);
    }
    // A directory that two experiments share counts for the first.
    let name_of_part = |group: &Group<'_>| {
        let source = presented.context.source(group);
        let has_source = |report: &PartReport<'_>| {
            let mut sources = report.context.data.sources.iter();
            sources.any(|other| other.path == source.path)
        };
        match experiments.iter().find(|one| has_source(one.report)) {
            Some(experiment) => experiment.subject(Form::Short, experiments),
            None if has_source(results.questions) => "the questions".to_owned(),
            None => "the two versions".to_owned(),
        }
    };
    Some(consistency::table_by_experiment(&presented.context, name_of_part).brief())
}

/// Returns the table of the summary, with the facts that are about its rows.
/// `shorten` removes from the load what the text before the table states.
pub(super) fn summary_table(
    report: &PartReport<'_>,
    shorten: impl Fn(&str) -> String,
) -> Option<Table> {
    // Gaps appear in the consistency section, and hints in the latency section. Notes advise the user.
    let mut facts = summary::facts(&report.context, &report.summary.rows);
    facts.retain(|fact| !matches!(fact.label, Label::Gaps | Label::Hints | Label::Notes));
    let table = table(&report.document, TableId::Summary)?;
    let mut printed = table.caption.short_notes().unwrap_or_default().to_vec();
    for fact in facts.iter_mut().filter(|fact| fact.label == Label::Load) {
        let rest = shorten(&fact.text);
        if rest != fact.text {
            printed.retain(|note| !matches!(note, ShortNote::SetUp(_)));
            printed.push(ShortNote::set_up(&rest));
        }
        fact.text = rest;
    }
    facts.retain(|fact| !fact.text.is_empty());
    let (shortened, definitions): (Vec<Fact>, Vec<Fact>) = facts
        .into_iter()
        .partition(|fact| fact.label.has_short_note());
    let sentences = |facts: &[Fact]| join_non_empty(facts.iter().map(Fact::sentence), " ");
    let caption = Text::plain(sentences(&shortened))
        .printed_as(printed)
        .then(Text::plain(format!(" {}", sentences(&definitions))));
    Some(Table { caption, ..table })
}

fn throughput_section(report: &PartReport<'_>, has_experiments: bool) -> PaperSection {
    let PartReport {
        context,
        summary,
        document,
        ..
    } = report;
    let (mut overview, in_overview) = match table(document, TableId::Transports) {
        Some(table) => (Some(table), transports::with_ceilings(context)),
        None => (
            summary_table(report, str::to_owned),
            summary::groups(context),
        ),
    };
    let mut throughput = speed::table(context, &in_overview);
    // An empty table would only have repeated the overview, which takes over its caveats.
    if let Some(empty) = throughput.take_if(|table| table.is_empty())
        && let Some(overview) = &mut overview
    {
        overview.caveats.extend(empty.caveats);
    }
    let mut secondary_findings = transports::ceilings(context);
    secondary_findings.extend(conclusions::below_ceiling(context));
    for question in [Question::Workload, Question::Disk, Question::Limit] {
        secondary_findings.extend(summary.answers_to(question).map(str::to_owned));
    }
    let rates = speed::answer(context);
    let is_untested = has_experiments && sweep_figures::client_curves(context).is_empty();
    let saturation = if rates.is_empty() || is_untested {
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
    let answer = [rates, saturation, secondary_findings].map(paragraph);
    let tables = with_ack_caveat(context, present([capacity, throughput, overview, grid]));
    PaperSection {
        is_related: |_| true,
        ..PaperSection::new("speed", answer.concat(), figures, tables)
    }
}

fn latency_section(report: &PartReport<'_>, has_experiments: bool) -> PaperSection {
    let PartReport {
        context,
        document,
        all_systems,
        ..
    } = report;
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
    times.extend(latency::answer_notes(&quoted_groups));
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
    tables.extend(faults::for_paper(context));
    tables.push(results::growth::durations::table(context).brief());
    let answer = [times, hints, delays, outage].map(paragraph).concat();
    let figures = present([plot, floor::round_trip_figure(context)]);
    let mut section = PaperSection {
        missing_evidence: (!has_delays && !has_experiments).then_some(NO_ADDED_DELAYS),
        is_related: |_| true,
        ..PaperSection::new("latency", answer, figures, tables)
    };
    // Timelines have names of their own, so that they shift no other figure's number.
    let timelines = numbered_figures("timeline", over_time::main_fault_timelines(context));
    section.floats.figures.extend(timelines);
    section
}

fn placement_section(context: &Context<'_>) -> PaperSection {
    let mut answers = places::answers(context);
    if !answers.is_empty() {
        let groups = places::groups(context);
        answers.extend(latency::answer_notes(&groups));
    }
    let answer = answers.into_iter().map(Text::plain).collect();
    let table = places::table_with(context, english::site_name).brief();
    PaperSection {
        switch: Some("HasPlaces"),
        is_related: |context| !places::table(context).is_empty(),
        ..PaperSection::new("places", answer, Vec::new(), vec![table])
    }
}

fn elections_section(context: &Context<'_>, document: &Document) -> PaperSection {
    let answer = paragraph(present([
        elections::answer(context),
        elections::term_counts(context),
        elections::contrast_with_failover(context),
    ]));
    let figures = present([figure(document, "elections")]);
    let tables = present([elections_table(document)]);
    PaperSection {
        switch: Some("HasElections"),
        is_related: |context| context.groups.iter().any(Group::has_elections),
        ..PaperSection::new("elections", answer, figures, tables)
    }
}

pub(super) fn elections_table(document: &Document) -> Option<Table> {
    table(document, TableId::Elections).map(without_redundant_p99)
}

fn replicas_section(context: &Context<'_>, summary: &Summary, document: &Document) -> PaperSection {
    let answers = summary.answers_to(Question::Replicas);
    let plots = [
        "cost-replicas",
        "throughput-replicas",
        "latency-replicas",
        "failover-replicas",
    ];
    let steps = non_empty(replicas::table(context));
    let steps = steps.or_else(|| table(document, TableId::Replicas));
    let mut answer = paragraph(answers.map(str::to_owned));
    let mut tables = Vec::new();
    // The answer then compares a metric that the steps lack, such as the outage.
    if topics::are_replicas_a_setting(context) {
        tables.extend(table(document, TableId::Effects));
    }
    tables.extend(steps);
    if let Some(sizes) = typical_chat::sizes(context) {
        answer.extend(paragraph(typical_chat::answer(context, &sizes)));
        tables.push(typical_chat::table(context, &sizes));
    }
    let figures = present(plots.map(|name| figure(document, name)));
    PaperSection {
        is_related: is_on_replicas,
        ..PaperSection::new(
            "replicas",
            answer,
            figures,
            with_ack_caveat(context, tables),
        )
    }
}

fn versions_section(
    all_systems: &Context<'_>,
    versions: Option<&Versions<'_, '_>>,
) -> PaperSection {
    let paragraphs = versions.map(|compared| {
        let mut sentences = compared.sentences();
        sentences.extend(latency::answer_notes(&compared.groups()));
        let is_version = |name: &str| compared.names().contains(&name);
        [sentences, separate_verdicts(all_systems, is_version)]
    });
    let answer = paragraphs.unwrap_or_default().map(paragraph).concat();
    let figures = present([versions.map(Versions::figure)]);
    let tables = present([versions.map(Versions::table)]);
    PaperSection {
        switch: Some("HasVersions"),
        ..PaperSection::new("versions", answer, figures, tables)
    }
}

/// Compares the systems that no subsection compares.
fn systems_section(results: &Results<'_>) -> PaperSection {
    let versions = results.versions.as_ref();
    let is_version = |name: &str| versions.is_some_and(|versions| versions.names().contains(&name));
    let mut sentences = Vec::new();
    let mut tables = Vec::new();
    for context in &results.comparisons {
        // The section "Before and after" has the throughput of the versions.
        let others = context.select(|group| {
            !context.is_subject(group)
                && !group.is_null_system()
                && !is_version(group.config().system.as_str())
        });
        let rates = systems::answer(context).filter(|_| !others.is_empty());
        let outages = failover::comparison(context);
        if outages.is_some() {
            let mut table = faults::shortened(&faults::faults_table(context));
            table.own_title = Some("Outage and recovery by system".to_owned());
            tables.push(table);
        }
        if rates.is_some() || outages.is_some() {
            sentences.extend(present([
                rates,
                outages,
                systems::versions_sentence(&others),
            ]));
        }
    }
    sentences.extend(separate_verdicts(results.all_systems, |name| {
        !is_version(name)
    }));
    PaperSection {
        switch: Some("HasSystems"),
        is_related: |context| context.data.of_others().next().is_some(),
        ..PaperSection::new("systems", paragraph(sentences), Vec::new(), tables)
    }
}

/// Adds the caveat on delayed ACKs to tables that compare throughput, which the delay may limit.
fn with_ack_caveat(context: &Context<'_>, mut tables: Vec<Table>) -> Vec<Table> {
    if let Some(first) = tables.first_mut() {
        first.caveats.extend(caveats::value_notes(&context.all()));
    }
    tables
}

/// Gives the verdict on each wanted program, because a faster version may be a wrong one, and a
/// repair must be seen to pass. Another system gets one if a directory has only its stress runs.
fn separate_verdicts(all_systems: &Context<'_>, is_wanted: impl Fn(&str) -> bool) -> Vec<String> {
    let all = all_systems.data;
    let has_own_test = |data: &Data| {
        let stress = data.stress.iter().map(|run| run.source);
        let mut tested = stress.chain(data.situations.iter().map(|situation| situation.source));
        tested.any(|at| data.runs_in(at).all(Run::is_stress))
    };
    let mut checked: Vec<Data> = all.of_others().collect();
    checked.retain(|other| other.subject.is_program() || has_own_test(other));
    checked.sort_by(|one, other| one.subject.name().cmp(other.subject.name()));
    // The section on consistency has this verdict too, but may not name the program.
    if all.subject.is_program() && checked.iter().any(|other| other.subject.is_program()) {
        checked.insert(0, all.of_system(&all.subject));
    }
    checked.retain(|data| is_wanted(data.subject.name()));
    let verdict = |data: &Data| {
        let context = Context::new(data);
        let kind = if data.subject.is_program() {
            "program"
        } else {
            "system"
        };
        let is_tested = conclusions::has_faults(&context);
        format!(
            "The {kind} {} was checked separately. {}{}",
            data.subject.name(),
            summary::verdict(&context).headline.content(),
            text_if(!is_tested, " No stress run has tested it.")
        )
    };
    checked.iter().map(verdict).collect()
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
