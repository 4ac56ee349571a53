//! What the command tells the author: where each directory is in the paper, and what to do next.

use std::collections::HashSet;
use std::path::Path;

use telegraft_types::shell_word;

use super::Results;
use super::author::{AuthorFiles, Manuscript, Role};
use super::experiments::subsection::Experiment;
use super::latex::GENERATED;
use super::passages::{Kept, Passage};
use super::questions::PaperSection;
use crate::input::arguments::Arguments;
use crate::input::data::Data;
use crate::input::system::Subject;
use crate::lists::{distinct, present};
use crate::prose::{listed, text_if};
use crate::report::context::{Context, Design};
use crate::report::outline::names::{Name, directory_name, macro_prefix};
use crate::report::outline::{Entry, Outline, PartReport};
use crate::report::sections::left_out::Hidden;
use crate::report::sections::results::systems;
use crate::report::sections::summary;

/// Lists directories as the user gave them. The searches of one `find-max` count as one.
fn paths(data: &Data, directories: &[usize]) -> String {
    let sources = directories.iter().map(|at| &data.sources[*at]);
    let paths = distinct(sources.map(|source| source.search_directory().unwrap_or(&source.path)));
    listed(paths.iter().map(|path| path.display()), "and")
}

/// Returns a line for each experiment, and one for the results beside them that answer the questions.
pub(super) fn contents(
    data: &Data,
    answering: Option<&Entry>,
    questions: &PartReport<'_>,
    experiments: &[Experiment<'_>],
    author: &AuthorFiles,
) -> Vec<String> {
    let mut lines = Vec::new();
    if !experiments.is_empty() && !questions.directories.is_empty() {
        let name = answering.map_or_default(|entry| format!(" (experiment {})", entry.name.id));
        lines.push(format!(
            "The paper's questions{name}: {}",
            paths(data, questions.directories)
        ));
    }
    for Experiment { name, report, .. } in experiments {
        let copy = text_if(
            author.has(Role::Subsection, &name.id),
            format!(
                " (your {} replaces its subsection)",
                Role::Subsection.file(&name.id)
            ),
        );
        lines.push(format!(
            "Experiment {}: {}{copy}",
            name.id,
            paths(data, report.directories)
        ));
    }
    lines
}

/// Says so if the user put criterion's directory into an experiment.
pub(super) fn on_named_criterion(arguments: &Arguments, criterion: Option<&Path>) -> Vec<String> {
    let notes = arguments.named.iter().filter_map(|named| {
        let path = criterion.filter(|path| named.paths.iter().any(|other| other == path))?;
        Some(named.ignored(path))
    });
    notes.collect()
}

/// Says which results are not used. A repetition that the user has named is shown.
pub(super) fn unused(outline: &Outline) -> Vec<String> {
    let entries = outline.entries.iter();
    distinct(entries.flat_map(|entry| entry.data.unused.clone()))
}

/// Names the main system of several, and what keeps them from being compared. Gives the verdict on
/// all, if it is worse than that on the main one.
pub(super) fn on_other_systems(results: &Results<'_>) -> Vec<String> {
    if results.all_systems.data.of_others().next().is_none() {
        return Vec::new();
    }
    let subject = &results.main_system.subject;
    let reason = match subject {
        _ if results.questions.context.design != Design::Stress => {
            ", whose experiment answers the questions"
        }
        Subject::Program(_) => ", the program that you ran last",
        Subject::Telegraft | Subject::Peer(_) => "",
    };
    let main_system = format!("The paper's main system is {}{reason}.", subject.name());
    let overall = summary::verdict(results.all_systems);
    let text = overall.headline.content();
    let main_verdict = summary::verdict(&Context::new(results.main_system))
        .headline
        .content();
    let is_worse = overall.consistent == Some(false) && text != main_verdict;
    present([
        Some(main_system),
        systems::tls_note(results.all_systems.data),
        is_worse.then(|| format!("The verdict on all systems: {text}")),
    ])
}

pub(super) fn on_labels(ambiguous: &[String]) -> Vec<String> {
    let note = |label| {
        format!("Two experiments have a label like {label}. Rename one of them with NAME=DIR.")
    };
    ambiguous.iter().map(note).collect()
}

/// Names each directory whose results the paper does not show, with the reason and the remedy.
pub(super) fn left_out(outline: &Outline, questions: &PartReport<'_>) -> Vec<String> {
    let mut notes = Vec::new();
    let data = &*outline.whole;
    let parts = outline.entries.iter().map(|entry| entry.part.shown());
    let shown = parts.chain([questions.context.data]);
    let shown: HashSet<usize> = shown
        .flat_map(|data| {
            data.runs
                .iter()
                .map(|run| data.sources[run.source].position)
        })
        .collect();
    for (at, source) in data.sources.iter().enumerate() {
        if shown.contains(&source.position) || data.runs_in(at).next().is_none() {
            continue;
        }
        let path = source.search_directory().unwrap_or(&source.path);
        let subject = outline.subject_of(at);
        let subject = subject.name();
        let reason = if outline.is_only_compared(at) {
            format!("has runs of {subject}, which the paper uses only in comparisons and macros")
        } else {
            format!(
                "repeats configurations of {subject} that another directory has, so the paper leaves it out"
            )
        };
        let argument = shell_word(format!(
            "{}={}",
            directory_name(path).replace('=', "-"),
            path.display()
        ));
        notes.push(format!(
            "{} {reason}. To give it a subsection, write {argument}",
            path.display()
        ));
    }
    notes.extend(hidden_configurations(questions));
    distinct(notes)
}

/// A configuration of a later directory may fit into no table of the questions.
fn hidden_configurations(questions: &PartReport<'_>) -> Option<String> {
    let context = &questions.context;
    let hidden = Hidden::find(context).filter(|_| context.data.sources.len() > 1)?;
    let shown = summary::groups(context);
    let groups = context.select(|group| !group.is_stress() && !group.is_null_system());
    let later = groups
        .into_iter()
        .filter(|group| group.directory() > 0 && !shown.contains(group));
    let directories = distinct(later.map(|group| group.directory()));
    let origin = text_if(
        !directories.is_empty(),
        format!(", from {}", paths(context.data, &directories)),
    );
    Some(format!(
        "The paper may leave out {hidden}{origin}. NAME=DIR gives a directory a subsection, and the report has all configurations."
    ))
}

/// Names each section that only the author's text keeps in the paper, and the text that it cannot show.
pub(super) fn on_passages(
    kept: &Kept,
    sections: &[PaperSection],
    experiments: &[Experiment<'_>],
) -> Vec<String> {
    let line = |passage: &Passage| {
        let mut sections = sections.iter();
        let section = sections.find(|one| one.is_shown_by(&passage.overruled));
        let state = match section.filter(|section| section.is_kept) {
            Some(section) => match &section.referred(experiments)[..] {
                [] => " has no measurements".to_owned(),
                referred => {
                    let names = listed(referred.iter().map(|one| &one.name.id), "and");
                    format!(" refers to the results of {names}")
                }
            },
            None => String::new(),
        };
        format!("\n  {}{state}", passage.place)
    };
    let mut notes = Vec::new();
    if !kept.passages.is_empty() {
        let lines: String = kept.passages.iter().map(line).collect();
        notes.push(format!(
            "These parts stay in the paper only because you wrote in them. Check that your text and its \\refs still fit:{lines}"
        ));
    }
    if !kept.unshown.is_empty() {
        notes.push(format!(
            "The PDF lacks your text in {}, because that part is for another main system.",
            listed(kept.unshown.iter().map(|passage| &passage.place), "and")
        ));
    }
    notes
}

/// Says where the section of an exam that answers the questions appears.
pub(super) fn on_named_exam(name: &Name) -> String {
    format!(
        "main.tex shows {} in its questions. Only a document without these, such as your thesis, has its section and {}.",
        name.id,
        listed(name.discussions(), "and")
    )
}

/// Names the discussions that the subsections of `main.tex` lack.
pub(super) fn on_discussions(
    author: &AuthorFiles,
    experiments: &[Experiment<'_>],
) -> Option<String> {
    let names = experiments.iter().map(|experiment| experiment.name);
    let generated = names.filter(|name| !author.has(Role::Subsection, &name.id));
    let wanted = generated.flat_map(|name| &name.discussed);
    let missing = wanted.filter(|id| !author.has(Role::Discussion, id));
    let missing = listed(missing.map(|id| Role::Discussion.file(id)), "and");
    (!missing.is_empty())
        .then(|| format!("Discuss each experiment in a file beside main.tex: {missing}."))
}

/// Names the author's files that no experiment uses.
pub(super) fn on_author_files(author: &AuthorFiles, names: &[&Name]) -> Vec<String> {
    let mut notes = Vec::new();
    let mut unclaimed = Vec::new();
    for (role, id) in &author.files {
        let file = role.file(id);
        if names.iter().any(|name| name.id == *id) {
            continue;
        }
        if let Some(heir) = names.iter().find(|name| name.discussions().contains(&file)) {
            if author.uses_own_name(*role, id) {
                notes.push(format!(
                    "{file} is now in the experiment {}, so its labels and macros have changed: {}.",
                    heir.id,
                    renaming(id, heir)
                ));
            }
            continue;
        }
        let claimants = names.iter().filter(|name| name.candidates.contains(id));
        if claimants.clone().next().is_none() {
            unclaimed.push(file);
        }
        notes.extend(claimants.map(|name| how_to_move(author, *role, id, name)));
    }
    if !unclaimed.is_empty() {
        notes.push(format!(
            "No experiment inputs {}. Check the spelling, and give all result directories of the paper. NAME=DIR gives an experiment its former name.",
            listed(unclaimed, "or")
        ));
    }
    notes
}

/// Says what the author's copies of subsections keep out of the paper.
pub(super) fn on_copies(
    author: &AuthorFiles,
    manuscript: &Manuscript<'_>,
    names: &[&Name],
) -> Vec<String> {
    let mut notes = Vec::new();
    for name in names {
        let copy = Role::Subsection.file(&name.id);
        for file in &name.discussions() {
            if author.directory.join(file).exists() && !manuscript.has_input(file) {
                notes.push(format!(
                    "Your {copy} does not input {file}. To show that discussion there, add \\input{{{file}}}."
                ));
            }
        }
    }
    notes
}

/// Names the subsections that the author's text inputs, although their experiments are gone.
pub(super) fn on_former_experiments(former: &[&str]) -> Vec<String> {
    let note = |id: &&str| {
        format!(
            "Your text inputs {GENERATED}/{}, but no experiment is called {id}, so the paper has a box there. \
             Remove that line, or name the experiment's directories with {id}=DIR,DIR.",
            Role::Subsection.file(id)
        )
    };
    former.iter().map(note).collect()
}

/// Says what to edit in a file whose experiment had the name `id`.
fn renaming(id: &str, name: &Name) -> String {
    format!(
        "replace {id} by {} in it, and \\{} by \\{}",
        name.id,
        macro_prefix(id),
        name.macro_prefix()
    )
}

/// Says how the author gives an unused file to an experiment that could claim it.
fn how_to_move(author: &AuthorFiles, role: Role, id: &str, claimant: &Name) -> String {
    let new_id = &claimant.id;
    let [from, to] = [id, new_id].map(|id| shell_word(author.directory.join(role.file(id))));
    let step = match role {
        _ if author.has(role, new_id) => format!("move its text into {to}"),
        Role::Subsection => format!("{}, and run: mv {from} {to}", renaming(id, claimant)),
        Role::Discussion => format!("run: mv {from} {to}"),
    };
    format!(
        "No experiment inputs {}. If it is about {new_id}, {step}",
        role.file(id)
    )
}
