//! Names the experiments. ⚠ The author's `discussion-NAME.tex` and `experiment-NAME.tex` belong to one
//! name, so a name must not depend on the order of the directories, and must never pass to another
//! experiment.

use std::path::Path;

use super::Part;
use crate::input::arguments::NamedPaths;
use crate::input::data::{Data, Source};
use crate::lists::{distinct, join_non_empty};
use crate::report::output::values::camel_case;
use crate::report::paper::author::{AuthorFiles, Role};
use crate::report::wording::cells::numbered;

/// A name is cut after this many characters, so that it fits a line and a file name.
const MAX_CHARS: usize = 40;

/// What an experiment is called.
pub(in crate::report::paper) struct Name {
    /// The NAME in its files and labels.
    pub(in crate::report::paper) id: String,
    /// The name as the user spelled it, or that of a directory.
    pub(in crate::report::paper) readable: String,
    /// The files that its subsection inputs as discussions. There is at least one.
    pub(in crate::report::paper) discussions: Vec<String>,
    /// The names that it would have after one of its directories.
    pub(in crate::report::paper) candidates: Vec<String>,
}

impl Name {
    /// Returns the name of the generated subsection, without its extension.
    pub(in crate::report::paper) fn subsection(&self) -> String {
        format!("{}{}", Role::Subsection.prefix(), self.id)
    }

    /// For example `ExperimentLinkDelay`.
    pub(in crate::report::paper) fn macro_prefix(&self) -> String {
        macro_prefix(&self.id)
    }
}

pub(in crate::report::paper) fn macro_prefix(id: &str) -> String {
    format!("Experiment{}", camel_case(id))
}

/// Names that give the same prefix of macros count as equal.
fn are_equal(one: &str, other: &str) -> bool {
    camel_case(one) == camel_case(other)
}

/// Gives equal names the spelling of the first, so that their directories are one experiment.
pub(in crate::report::paper) fn unify(named: &[NamedPaths]) -> Vec<NamedPaths> {
    let unified = named.iter().map(|later| {
        let first = named
            .iter()
            .find(|other| are_equal(&id(&other.name), &id(&later.name)));
        NamedPaths {
            name: first.unwrap_or(later).name.clone(),
            paths: later.paths.clone(),
        }
    });
    unified.collect()
}

/// The names that one directory offers.
struct Candidate<'d> {
    readable: String,
    plain: String,
    /// With the start time, for a directory whose name another has too.
    dated: String,
    age: (&'d str, &'d Path),
}

impl<'d> Candidate<'d> {
    /// Returns the candidates of an experiment, the oldest first.
    fn of_part(data: &'d Data, part: &Part) -> Vec<Self> {
        let sources = part.directories.iter().map(|at| &data.sources[*at]);
        let mut all: Vec<Self> = sources
            .map(|source| Candidate::new(data, part, source))
            .collect();
        all.sort_by_key(|candidate| candidate.age);
        all
    }

    /// The directories of one `find-max` have the name of their parent, if the user gave that.
    fn new(data: &Data, part: &Part, source: &'d Source) -> Self {
        let has_only_this = |parent: &&Path| {
            let sources = data.sources.iter();
            let children = sources.filter(|other| other.path.parent() == Some(parent));
            children.count() <= part.directories.len()
        };
        let parent = source.search_directory().filter(has_only_this);
        let readable = directory_name(parent.unwrap_or(&source.path));
        let plain = id(&readable);
        let environment = source.environment.as_ref();
        let started_at = environment.map_or("", |environment| &environment.started_at);
        Candidate {
            dated: join_non_empty([slug(&plain), slug(started_at)], "-"),
            readable,
            plain,
            age: (started_at, &source.path),
        }
    }

    fn ids(&self) -> [&String; 2] {
        [&self.plain, &self.dated]
    }
}

/// Returns a different name for each experiment.
pub(in crate::report::paper) fn names(
    data: &Data,
    experiments: &[Part],
    author: &AuthorFiles,
) -> Vec<Name> {
    let naming = Naming {
        candidates: experiments
            .iter()
            .map(|part| Candidate::of_part(data, part))
            .collect(),
        author,
    };
    let mut chosen: Vec<Option<(String, String)>> = experiments
        .iter()
        .map(|part| part.name.as_ref().map(|name| (id(name), name.clone())))
        .collect();
    let is_free = |chosen: &[Option<(String, String)>], id: &str| {
        chosen
            .iter()
            .flatten()
            .all(|(other, _)| !are_equal(other, id))
    };
    let mut by_age: Vec<usize> = (0..experiments.len()).collect();
    by_age.sort_by_key(|at| naming.candidates[*at][0].age);
    for &at in &by_age {
        if chosen[at].is_none() {
            chosen[at] = naming.kept(at).find(|(id, _)| is_free(&chosen, id));
        }
    }
    by_age.retain(|at| chosen[*at].is_none());
    for &at in &by_age {
        let oldest = &naming.candidates[at][0];
        // Namesakes all get their start time, so that none inherits the discussion of another.
        let namesakes = by_age
            .iter()
            .filter(|other| are_equal(&naming.candidates[**other][0].plain, &oldest.plain));
        let is_shared = namesakes.count() > 1 || author.has_any(&oldest.plain);
        let plain = (!is_shared).then(|| oldest.plain.clone());
        let dated = (0..).map(|nth| numbered(&oldest.dated, nth));
        let id = plain
            .into_iter()
            .chain(dated)
            .find(|id| is_free(&chosen, id));
        chosen[at] = id.map(|id| (id, oldest.readable.clone()));
    }
    let chosen: Vec<(String, String)> = chosen.into_iter().flatten().collect();
    (0..chosen.len())
        .map(|at| naming.name(at, &chosen))
        .collect()
}

struct Naming<'a> {
    /// Those of each experiment.
    candidates: Vec<Vec<Candidate<'a>>>,
    author: &'a AuthorFiles,
}

impl Naming<'_> {
    fn ids(&self, at: usize) -> impl Iterator<Item = &String> {
        self.candidates[at].iter().flat_map(Candidate::ids)
    }

    /// Whether only one experiment could claim the author's files with this name.
    fn is_uncontested(&self, id: &str) -> bool {
        let experiments = 0..self.candidates.len();
        experiments
            .filter(|at| self.ids(*at).any(|other| other == id))
            .count()
            == 1
    }

    /// Returns the ids and readable names for which the author has a file. A subsection counts first.
    fn kept(&self, at: usize) -> impl Iterator<Item = (String, String)> {
        let mut kept = Vec::new();
        for role in [Role::Subsection, Role::Discussion] {
            for candidate in &self.candidates[at] {
                let ids = candidate.ids().into_iter();
                let written = ids.filter(|id| self.author.has(role, id) && self.is_uncontested(id));
                kept.extend(written.map(|id| (id.clone(), candidate.readable.clone())));
            }
        }
        kept.into_iter()
    }

    fn name(&self, at: usize, chosen: &[(String, String)]) -> Name {
        let (id, readable) = chosen[at].clone();
        let inherited = self.ids(at).filter(|other| {
            self.is_uncontested(other) && chosen.iter().all(|(taken, _)| taken != *other)
        });
        let mut discussed = distinct([&id].into_iter().chain(inherited));
        discussed.retain(|id| self.author.has(Role::Discussion, id));
        if discussed.is_empty() {
            discussed.push(&id);
        }
        Name {
            discussions: discussed
                .iter()
                .map(|id| Role::Discussion.file(id))
                .collect(),
            candidates: self.ids(at).cloned().collect(),
            id,
            readable,
        }
    }
}

pub(in crate::report::paper) fn directory_name(path: &Path) -> String {
    // `.` has no name.
    let path = match path.file_name() {
        Some(_) => path.to_owned(),
        None => path.canonicalize().unwrap_or_default(),
    };
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

/// Returns the slug of a name. A checksum stands for its letters outside ASCII.
fn id(name: &str) -> String {
    let slug = slug(name);
    if name.is_ascii() && !slug.is_empty() {
        return slug;
    }
    let mut checksum = flate2::Crc::new();
    checksum.update(name.as_bytes());
    join_non_empty([slug, format!("{:08x}", checksum.sum())], "-")
}

/// Keeps the ASCII letters and digits of a text, in lower case, with hyphens between its words. Such
/// a name is safe in LaTeX and on any file system.
pub(super) fn slug(text: &str) -> String {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric());
    let mut slug = join_non_empty(words.map(str::to_ascii_lowercase), "-");
    slug.truncate(MAX_CHARS);
    slug.trim_end_matches('-').to_owned()
}
