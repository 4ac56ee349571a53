//! Names the experiments. ⚠ The author's `discussion-NAME.tex` and `experiment-NAME.tex` belong to one
//! name, so a name must not depend on the order of the directories, and must never pass to another
//! experiment.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use super::Part;
use crate::AnalysisError;
use crate::input::arguments::NamedPaths;
use crate::input::data::{Data, Source};
use crate::lists::distinct;
use crate::prose::join_non_empty;
use crate::report::output::values::camel_case;
use crate::report::wording::cells::numbered;

/// A name is cut after this many characters, so that it fits a line and a file name.
const MAX_CHARS: usize = 40;

/// The names for which the author of a paper has a file. An experiment keeps such a name.
#[derive(Default)]
pub(crate) struct Written {
    pub(crate) subsections: Vec<String>,
    pub(crate) discussions: Vec<String>,
}

/// What an experiment is called.
#[derive(Debug)]
pub(crate) struct Name {
    /// The NAME in its files and labels.
    pub(crate) id: String,
    /// The name as the user spelled it, or that of a directory.
    pub(crate) readable: String,
    /// The names of the discussions that its subsection inputs. An experiment has at least one.
    pub(crate) discussed: Vec<String>,
    /// The names that it would have after one of its directories.
    pub(crate) candidates: Vec<String>,
}

impl Name {
    /// Returns the readable name, or the id if that needs a start time to tell namesakes apart.
    pub(crate) fn unique_readable(&self) -> &str {
        if id(&self.readable) == self.id {
            &self.readable
        } else {
            &self.id
        }
    }

    /// For example `ExperimentLinkDelay`.
    pub(crate) fn macro_prefix(&self) -> String {
        macro_prefix(&self.id)
    }
}

pub(crate) fn macro_prefix(id: &str) -> String {
    format!("Experiment{}", camel_case(id))
}

/// Checks that different names of the user give different macros, and so different files. Returns
/// their number.
pub(super) fn check(named: &[NamedPaths]) -> Result<usize, AnalysisError> {
    let mut known = HashMap::new();
    for NamedPaths { name, .. } in named {
        let earlier = known.entry(camel_case(&id(name))).or_insert(name);
        if *earlier != name {
            return Err(AnalysisError::SimilarNames {
                one: earlier.clone(),
                other: name.clone(),
            });
        }
    }
    Ok(known.len())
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
    /// Returns the candidates of an experiment, the oldest first. A directory without runs gives no name to others.
    fn of_part(data: &'d Data, part: &Part) -> Vec<Self> {
        let sources = part.directories.iter().map(|at| &data.sources[*at]);
        let has_runs = sources.clone().any(|source| source.runs > 0);
        let sources = sources.filter(|source| source.runs > 0 || !has_runs);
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
pub(crate) fn names(data: &Data, experiments: &[Part], written: &Written) -> Vec<Name> {
    let naming = Naming {
        candidates: experiments
            .iter()
            .map(|part| Candidate::of_part(data, part))
            .collect(),
        written,
    };
    let mut chosen: Vec<Option<(String, String)>> = experiments
        .iter()
        .map(|part| part.name.as_ref().map(|name| (id(name), name.clone())))
        .collect();
    // Names that give the same prefix of macros count as equal.
    let ids = chosen.iter().flatten().map(|(id, _)| camel_case(id));
    let mut taken: HashSet<String> = ids.collect();
    let mut by_age: Vec<usize> = (0..experiments.len()).collect();
    by_age.sort_by_key(|at| naming.candidates[*at][0].age);
    for &at in &by_age {
        if chosen[at].is_none() {
            chosen[at] = naming.kept(at).find(|(id, _)| taken.insert(camel_case(id)));
        }
    }
    by_age.retain(|at| chosen[*at].is_none());
    let plain_names = by_age.iter().map(|at| &naming.candidates[*at][0].plain);
    let plain_names: Vec<String> = plain_names.map(|name| camel_case(name)).collect();
    for (&at, plain_name) in by_age.iter().zip(&plain_names) {
        let oldest = &naming.candidates[at][0];
        // Namesakes all get their start time, so that none inherits the discussion of another.
        let namesakes = plain_names.iter().filter(|other| *other == plain_name);
        let is_written = written.subsections.contains(&oldest.plain)
            || written.discussions.contains(&oldest.plain);
        let plain = (namesakes.count() == 1 && !is_written).then(|| oldest.plain.clone());
        let dated = (0..).map(|nth| numbered(&oldest.dated, nth));
        let mut ids = plain.into_iter().chain(dated);
        let id = ids.find(|id| taken.insert(camel_case(id)));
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
    written: &'a Written,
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
        for written in [&self.written.subsections, &self.written.discussions] {
            for candidate in &self.candidates[at] {
                let ids = candidate.ids().into_iter();
                let ids = ids.filter(|id| written.contains(id) && self.is_uncontested(id));
                kept.extend(ids.map(|id| (id.clone(), candidate.readable.clone())));
            }
        }
        kept.into_iter()
    }

    fn name(&self, at: usize, chosen: &[(String, String)]) -> Name {
        let (id, mut readable) = chosen[at].clone();
        let namesakes = chosen.iter().filter(|(_, other)| *other == readable);
        if namesakes.count() > 1 {
            readable.clone_from(&id);
        }
        let is_inherited = |other: &String| {
            self.is_uncontested(other) && chosen.iter().all(|(taken, _)| taken != other)
        };
        let mut discussed = distinct([&id].into_iter().chain(self.ids(at)).cloned());
        discussed.retain(|other| {
            self.written.discussions.contains(other) && (*other == id || is_inherited(other))
        });
        if discussed.is_empty() {
            discussed.push(id.clone());
        }
        Name {
            discussed,
            candidates: self.ids(at).cloned().collect(),
            id,
            readable,
        }
    }
}

pub(crate) fn directory_name(path: &Path) -> String {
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

/// Returns the slug of a name, whose letters outside ASCII are transliterated.
fn id(name: &str) -> String {
    match slug(&deunicode::deunicode(name)) {
        slug if slug.is_empty() => "unnamed".to_owned(),
        slug => slug,
    }
}

/// Keeps the ASCII letters and digits of a text, in lower case, with hyphens between its words. Such
/// a name is safe in LaTeX and on any file system.
pub(crate) fn slug(text: &str) -> String {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric());
    let mut slug = join_non_empty(words.map(str::to_ascii_lowercase), "-");
    slug.truncate(MAX_CHARS);
    slug.trim_end_matches('-').to_owned()
}
