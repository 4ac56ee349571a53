//! Names the experiments. ⚠ An author's `discussion-NAME.tex` belongs to one name, so a name must
//! not depend on the order of the directories, and must never pass to another experiment.

use std::path::Path;

use super::{Input, Part};
use crate::input::data::Source;
use crate::lists::join_non_empty;
use crate::report::wording::cells::numbered;

/// A name is cut after this many characters, so that it fits a line and a file name.
const MAX_CHARS: usize = 40;

/// Returns a different name for each experiment: that of its oldest directory.
pub(super) fn names(input: Input<'_>, experiments: &[Part]) -> Vec<String> {
    let oldest: Vec<&Source> = experiments.iter().map(oldest_source).collect();
    let plain: Vec<String> = std::iter::zip(experiments, &oldest)
        .map(|(part, source)| plain_name(input, part, source))
        .collect();
    let mut names = plain.clone();
    let mut by_age: Vec<usize> = (0..names.len()).collect();
    by_age.sort_by_key(|at| age(oldest[*at]));
    let mut taken = Vec::new();
    for at in by_age {
        // Namesakes all get their start time, so that none inherits the discussion of another.
        let has_namesake = plain.iter().filter(|name| **name == plain[at]).count() > 1;
        let (started_at, _) = age(oldest[at]);
        let stem = if has_namesake {
            slug(&plain[at]) + "-" + &slug(started_at)
        } else {
            plain[at].clone()
        };
        let stem = stem.trim_end_matches('-');
        let mut candidates = (0..).map(|nth| numbered(stem, nth));
        names[at] = candidates
            .find(|name| !taken.contains(name))
            .expect("only finitely many names are taken");
        taken.push(names[at].clone());
    }
    names
}

fn age(source: &Source) -> (&str, &Path) {
    let environment = source.environment.as_ref();
    let started_at = environment.map_or("", |environment| &environment.started_at);
    (started_at, &source.path)
}

fn oldest_source(part: &Part) -> &Source {
    let oldest = part.sources().iter().min_by_key(|source| age(source));
    oldest.expect("an experiment has a directory")
}

/// The directories of one `find-max` have the name of their parent, if the user gave that.
fn plain_name(input: Input<'_>, part: &Part, source: &Source) -> String {
    let has_only_this = |parent: &&Path| {
        let sources = input.data.sources.iter();
        let children = sources.filter(|other| other.path.parent() == Some(parent));
        children.count() <= part.directories.len()
    };
    let mut given = input.data.sources.iter();
    let given = given.find(|other| other.path == source.path);
    let parent = given
        .and_then(Source::search_directory)
        .filter(has_only_this);
    let path = parent.unwrap_or(&source.path);
    // `.` has no name.
    let path = match path.file_name() {
        Some(_) => path.to_owned(),
        None => path.canonicalize().unwrap_or_default(),
    };
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let slug = slug(&name);
    if name.is_ascii() && !slug.is_empty() {
        return slug;
    }
    // A checksum stands for the other letters.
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
