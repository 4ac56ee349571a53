//! Decides which part of the paper shows each experiment. The order of the experiments has no say.

use std::borrow::Cow;

use super::author::{AuthorFiles, Role};
use super::conclusions;
use crate::input::data::Data;
use crate::input::precedence;
use crate::report::context::Context;
use crate::report::outline::{Entry, Outline, Part};
use crate::report::sections::results::sweep;
use crate::report::sections::results::versions::Versions;

/// Returns the experiment that answers the paper's questions, if one does.
pub(super) fn answering(outline: &Outline) -> Option<&Entry> {
    let experiments: Vec<&Entry> = outline.experiments().collect();
    let [only] = experiments[..] else {
        return outline.main_experiment();
    };
    let has_answers = || {
        let data = &only.part.all_systems;
        let of_subject = data.of_system(&data.subject);
        let context = Context::of_experiment(data).part(&of_subject);
        sweep::groups(&context).len() == 1 || conclusions::has_any(&context)
    };
    let answers = only.part.has_exam() || !only.part.has_own_question() && has_answers();
    answers.then_some(only)
}

/// Returns all results, with the paper's main system as their subject.
pub(super) fn whole<'o>(outline: &'o Outline, answering: Option<&Entry>) -> Cow<'o, Data> {
    let mut whole = Cow::Borrowed(&*outline.whole);
    if let Some(entry) = answering
        && *entry.subject() != whole.subject
    {
        whole.to_mut().set_subject(entry.subject().clone());
    }
    whole
}

/// Returns what the sections on the questions show: the `answering` experiment, and the stress runs.
pub(super) fn questions(outline: &Outline, answering: Option<&Entry>, whole: &Data) -> Part {
    let directories = match answering {
        _ if outline.experiments().count() == usize::from(answering.is_some()) => {
            (0..whole.sources.len()).collect()
        }
        Some(entry) => [
            entry.part.directories.clone(),
            outline.consistency_tests(&whole.subject),
        ]
        .concat(),
        None => outline.consistency_tests(&whole.subject),
    };
    outline.part(directories).of_system(&whole.subject)
}

/// The comparison in the section "Before and after".
pub(super) struct BeforeAndAfter<'c> {
    entry: &'c Entry,
    pub(super) versions: Versions<'c, 'c>,
}

impl<'c> BeforeAndAfter<'c> {
    /// Takes the newest finished comparison. There is a context for each entry.
    pub(super) fn find(outline: &'c Outline, contexts: &'c [Context<'c>]) -> Option<Self> {
        let all = outline.entries.iter().zip(contexts);
        let all = all.filter_map(|(entry, context)| {
            let mut versions = Versions::find(context)?;
            versions.is_separate = outline.whole.sources.len() > 1;
            Some(BeforeAndAfter { entry, versions })
        });
        all.min_by_key(|BeforeAndAfter { entry, .. }| {
            let rank = precedence::rank(&entry.data.sources, &entry.data.runs);
            (rank, &entry.name.id)
        })
    }

    /// Whether this section takes the place of an experiment's subsection. It must have all its
    /// results, and the author must not have asked for the subsection.
    pub(super) fn replaces(&self, entry: &Entry, author: &AuthorFiles) -> bool {
        let id = &entry.name.id;
        let is_wanted = entry.part.name.is_some()
            || author.has(Role::Subsection, id)
            || author.has(Role::Discussion, id);
        *id == self.entry.name.id && self.versions.has_all_results() && !is_wanted
    }
}
