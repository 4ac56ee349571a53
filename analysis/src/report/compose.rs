//! Composes the sections of a report.

use telegraft_loadgen::settings::Setting;

use super::cells::warning;
use super::conditions::conditions;
use super::context::Context;
use super::document::{Block, Document, Figure, Section};
use super::results::{
    actors, consistency, delivery, efficiency, elections, failover, find_max, floor, growth,
    latency, places, replicas, settings, slos, speed, stages, stress, systems, transports,
};
use super::summary::{Question, Summary};
use super::text::Text;
use super::varied::Varied;
use super::{
    design, figures, hosts, not_counted, original, over_time, reproduce, runs, sweep_figures,
    threats,
};
use crate::input::data::Data;
use crate::input::run::Run;
use crate::input::system::has_proxies;

/// Returns the main results as sentences.
pub(super) fn findings(context: &Context<'_>, summary: &Summary) -> Vec<Text> {
    let mut found = stress::short(context);
    found.extend(threats::warnings(context));
    found.extend(threats::left_out(context).map(Text::plain));
    let swept = summary.answers_to(Question::Systems);
    found.extend(
        swept
            .chain(summary.answers_to(Question::Sweep))
            .map(Text::plain),
    );
    found.extend(consistency::findings(context));
    found.extend(speed::findings(context));
    found.extend(latency::open_findings(context));
    found.extend(slos::findings(context));
    found.extend(replicas::findings(context));
    found.extend(floor::answer(context).map(Text::plain));
    found.extend(places::findings(context));
    found.extend(settings::findings(context));
    found.extend(failover::findings(context));
    found.extend(elections::answer(context).map(Text::plain));
    found.extend(actors::answer(context).map(Text::plain));
    found
}

/// Returns the title, with suites and time.
fn title(data: &Data) -> String {
    let environment = data.sources.iter().find_map(|s| s.environment.as_ref());
    let started_at = match (environment, data.runs.first()) {
        (Some(environment), _) => Some(&environment.started_at),
        (None, Some(run)) => Some(&run.any().started_at),
        (None, None) => None,
    };
    let mut title = "Telegraft".to_owned();
    let mut suites: Vec<&str> = Vec::new();
    // A suite may end with a stress run.
    let is_named = |run: &&Run| {
        !run.is_stress()
            || data
                .runs
                .iter()
                .all(|it| it.source != run.source || it.is_stress())
    };
    for run in data.runs.iter().filter(is_named) {
        if !suites.contains(&run.any().suite.as_str()) {
            suites.push(&run.any().suite);
        }
    }
    match suites.as_slice() {
        [] => {}
        [one] => title += &format!(": suite {one}"),
        several => title += &format!(": suites {}", several.join(", ")),
    }
    if let Some(started_at) = started_at {
        title += &format!(", {started_at}");
    }
    if data.sources.len() > 1 {
        title += &format!(", {} directories", data.sources.len());
    }
    title
}

/// The method of `telegraft bench`.
const FRESH: &str = "\
Each run starts a fresh cluster of real processes, creates the users and rooms of its workload, and puts \
load on it: first for the warm-up, then for the measured time. An audit then compares what the replicas \
hold with what was acknowledged.";

/// The method of `telegraft load`.
const STANDING: &str = "\
These runs put load on a cluster that was already running: first for the warm-up, then for the measured \
time. An audit then compared what the replicas hold with what was acknowledged, as far as it could reach \
them. The result files do not say where the cluster ran and how it kept its logs.";

/// How systems that are compared get their delays.
const PROXIES: &str = "\
In runs with an added round trip, proxies between the replicas hold the bytes back. They are the same for every \
system, and they use the same processors as the replicas.";

/// The method of `telegraft stress`.
const STRESSED: &str = "\
Each stress run starts a fresh cluster of real processes. The replicas talk to each other through links \
that can be made faulty. Each client has one operation open at a time; the clients write and read at all \
replicas and record what they asked and what was answered. Meanwhile faults happen on a schedule that \
follows from the seed: each requested kind, with quiet times between. While a fault begins, all clients \
write, so a restart, which takes a while to begin, shows as a peak. At the end all faults are healed, \
every room is read again, and the record is checked. Rates and latencies of these runs are \
those of a cluster under faults.";

/// How the numbers are computed.
const METHOD: [&str; 3] = [
    "*Response time* counts from the moment when an operation was due, *service time* from the moment when \
     a connection took it up. In a closed loop, a client's next operation is due as soon as its last one is \
     answered, so the two are equal. In an open loop, operations are due at their own times, however long \
     others take, so a stall shows in all operations that were due meanwhile.",
    "Each figure comes from all trials together. A throughput is all operations divided by all measured time, and a \
     percentile is that of all response times. A trial counts with what it achieved, however slow it was. The 95 % \
     intervals come from the differences between the trials, and need three of them (the delta method for rates, \
     Woodruff's for percentiles). Numbers are rounded to the precision of their interval, or to three digits without one.",
    "A ratio uses the trials that both rows have. Trials with the same number ran close together, so its interval comes \
     from these pairs, in which a slow moment of the machine cancels out. Without pairs, the interval is Welch's. One stall \
     can move the percentile of all trials far, so from three trials on, percentiles are compared by those of a *typical* \
     trial: their geometric mean, from six trials on without the highest and the lowest fifth (Yuen's test). A ratio that is not the \
     quotient of its rows names its own two figures. *Not measurably* means that the trials show no difference: the test \
     allows for three metrics (throughput, p50, p99), so it asks for a little more than an interval without “no difference”.",
];

/// Follows the name of the baseline.
const BASELINE: &str = "is the same HTTP server without consensus and log. It parses the same requests and sends answers \
     of the same size, so its throughput is the ceiling that the transport and the load generator set on this \
     machine.";

/// Composes the whole report: the summary, a section for each question, and how all was measured.
pub(super) fn compose(context: &Context<'_>, summary: &Summary) -> Document {
    let data = context.data;
    let main = context.swept().next();
    let plots = main.map(|varied| sweep_figures::figures(context, varied));
    let mut lead = summary.blocks(plots.unwrap_or_default());
    let conditions = conditions(data, &data.runs.iter().collect::<Vec<_>>());
    if !conditions.is_empty() {
        lead.push(Block::Paragraph(Text::plain(format!(
            "Conditions: {conditions}."
        ))));
    }
    let mut document = Document {
        title: title(data),
        lead,
        sections: Vec::new(),
    };
    document.section(consistent(context));
    for section in questions(context, summary) {
        document.section(section);
    }
    document.section(experiments(context));

    let mut threats = Section::new("threats", "Threats to validity");
    threats.warnings(threats::warnings(context));
    threats.list(threats::limits(context));
    let mut missing = Section::new("missing", "What is missing");
    let problems = data.problems.iter();
    missing.warnings(problems.map(|p| warning(p.to_string())).collect());
    threats.section(missing);
    let mut validity = Section::new("validity", "Which runs count");
    validity.table(not_counted::table(context));
    validity.table(runs::validity(context));
    validity.table(runs::runs(context));
    threats.section(validity);
    document.section(threats);

    document.section(reproduce::section(context));
    document
}

/// Returns the section on consistency. Stress runs answer the question if there are any, and the audits follow.
fn consistent(context: &Context<'_>) -> Section {
    let mut stressed = stress::section(context);
    let title = if stressed.is_empty() {
        "Are all replicas consistent?"
    } else {
        "Audits and lag"
    };
    let mut audited = Section::new("consistency", title);
    audited.list(consistency::findings(context));
    audited.table(consistency::table(context));
    let lags = over_time::lags(context).into_iter().map(Block::Figure);
    audited.folded("Lag over time, run by run", lags.collect());
    if stressed.is_empty() {
        return audited;
    }
    stressed.section(audited);
    stressed
}

/// Returns a section for each further question. It starts with the answer.
fn questions(context: &Context<'_>, summary: &Summary) -> Vec<Section> {
    let answer = |question| summary.answers_to(question);
    // The plots of the main setting are at the top of the report.
    let main = context.swept().next().map(|varied| varied.setting);
    let plots_of = |wanted: &dyn Fn(&Varied) -> bool| -> Vec<Figure> {
        let varied = context
            .varied
            .iter()
            .filter(|it| Some(it.setting) != main && wanted(it));
        varied
            .flat_map(|it| sweep_figures::figures(context, it))
            .collect()
    };
    let figures = |figures: Vec<Figure>| figures.into_iter().map(Block::Figure).collect();

    let mut speed = Section::new("speed", "How fast is the cluster?");
    speed.answer(answer(Question::Speed).chain(answer(Question::Limit)));
    speed.list(speed::findings(context));
    speed.table(transports::table(context));
    speed.table(speed::throughput(context));
    speed.table(efficiency::table(context));
    speed.table(find_max::table(context));
    speed.folded(
        "Throughput over time, run by run",
        figures(over_time::timelines(context)),
    );

    let mut latency = Section::new("latency", "How long does an operation take?");
    latency.answer(answer(Question::Latency));
    latency.table(delivery::table(context));
    let mut findings = latency::findings(context);
    findings.extend(threats::stalling_disk(context));
    latency.list(findings);
    latency.figures(figures::offered(context));
    latency.table(latency::response(context));
    latency.folded(
        "Response time by percentile",
        figures(figures::percentiles(context)),
    );
    latency.table(latency::intervals(context));
    latency.table(latency::open(context));
    latency.table(latency::service(context));
    latency.table(stages::table(context));
    latency.folded(
        "Stages of a write, as a plot",
        figures(figures::stage_means(context)),
    );
    latency.list(slos::findings(context));
    latency.table(runs::slos(context));

    let mut replicas = Section::new("replicas", "What do more replicas change?");
    replicas.answer(answer(Question::Replicas));
    replicas.figures(plots_of(&|it| it.setting == Setting::Replicas));
    replicas.list(replicas::findings(context));
    replicas.table(replicas::table(context));

    let mut settings = Section::new("settings", "What do the workload and the settings change?");
    settings.answer(answer(Question::Sweep));
    settings.answer(answer(Question::Workload));
    settings.answer(answer(Question::Disk));
    settings.answer(answer(Question::Conditions));
    settings.figures(plots_of(&|it| {
        it.is_swept && Setting::further().any(|further| further == it.setting)
    }));
    settings.figures(floor::figures(context));
    settings.table(floor::table(context));
    settings.list(settings::findings(context));
    settings.table(settings::table(context));
    settings.table(settings::read_modes(context));

    let mut failover = Section::new("failover", "How long do writes fail after a fault?");
    failover.answer(failover::answer(context).as_deref());
    failover.list(failover::findings(context));
    failover.figures(failover::figure(context).into_iter().collect());
    failover.table(failover::table(context));

    let mut elections = Section::new("elections", "How long does an election take?");
    elections.answer(elections::answer(context).as_deref());
    elections.figures(elections::figure(context).into_iter().collect());
    elections.table(elections::table(context));

    let mut actors = Section::new("actors", "How does the actor model serve Raft?");
    actors.answer(actors::answer(context).as_deref());
    actors.list(actors::findings(context));
    actors.figures(actors::figure(context).into_iter().collect());
    actors.table(actors::table(context));

    let mut growth = Section::new("growth", "What does a large log cost?");
    growth.answer(growth::answer(context).as_deref());
    growth.list(growth::findings(context));
    growth.table(growth::table(context));

    let mut systems = Section::new("systems", "How do other systems compare?");
    systems.answer(answer(Question::Systems));
    systems.figures(plots_of(&|it| it.setting == Setting::System));
    systems.table(systems::table(context));

    let mut original = Section::new("original", "How does it compare with the original?");
    original.table(original::table(context));

    vec![
        speed,
        latency,
        replicas,
        settings,
        places::section(context),
        failover,
        elections,
        actors,
        growth,
        systems,
        original,
    ]
}

/// Describes what was measured, where and how.
fn experiments(context: &Context<'_>) -> Section {
    let mut section = Section::new("design", "How was it measured?");
    section
        .blocks
        .extend(design::extent(context).map(Block::Paragraph));
    let standing = |run: &&Run| run.standing();
    let runs = &context.data.runs;
    if runs.iter().any(|run| !standing(&run) && !run.is_stress()) {
        section.paragraph(Text::parse(FRESH));
    }
    if runs.iter().any(|run| standing(&run)) {
        section.paragraph(Text::parse(STANDING));
    }
    let stressed = runs.iter().any(Run::is_stress);
    if stressed || !context.data.stress.is_empty() {
        section.paragraph(Text::parse(STRESSED));
    }
    for text in METHOD {
        section.paragraph(Text::parse(text));
    }
    if let Some(baseline) = context.groups.iter().find(|group| group.is_baseline()) {
        let name = &baseline.any().system;
        section.paragraph(Text::parse(&format!("The system `{name}` {BASELINE}")));
    }
    if runs.iter().any(|run| has_proxies(run.any())) {
        section.paragraph(Text::plain(PROXIES));
    }
    section.table(design::configurations(context));
    section.table(runs::directories(context.data));
    section.table(runs::shards(context.data));
    section.table(hosts::table(context.data));
    section.table(design::environment(context.data));
    section
}
