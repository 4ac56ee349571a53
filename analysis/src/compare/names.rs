//! Short names of directories and files for sentences.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

/// The most characters of a side's name. Longer names are shortened in the middle.
const MAX_CHARS: usize = 40;

/// Returns a short name for each side, which is a list of paths. A name has the last parts of the
/// paths, as many as it needs to differ from all others. Returns `None` if no names differ, because
/// a side was given twice.
pub(super) fn short_names(sides: &[&[PathBuf]]) -> Option<Vec<String>> {
    let sides: Vec<Vec<Vec<String>>> = sides
        .iter()
        .map(|paths| paths.iter().map(|path| parts(path)).collect())
        .collect();
    let deepest = sides.iter().flatten().map(Vec::len).max()?;
    for depth in 1..=deepest {
        let names: Vec<String> = sides.iter().map(|paths| side_name(paths, depth)).collect();
        let distinct_names = names.iter().collect::<BTreeSet<_>>().len();
        if distinct_names == names.len() {
            return Some(names);
        }
    }
    None
}

/// Names a side by the last `depth` components of each of its paths.
fn side_name(paths: &[Vec<String>], depth: usize) -> String {
    let names: Vec<String> = paths
        .iter()
        .map(|parts| parts[parts.len().saturating_sub(depth)..].join("/"))
        .collect();
    shortened(&names.join(","))
}

/// Returns the components of a path. A path that ends without a name, such as `..`, is resolved
/// first.
fn parts(path: &Path) -> Vec<String> {
    let resolved = match path.file_name() {
        Some(_) => None,
        None => path.canonicalize().ok(),
    };
    let path = resolved.as_deref().unwrap_or(path);
    let names = path.components().filter_map(|part| match part {
        Component::Normal(name) => Some(name.to_string_lossy().into_owned()),
        _ => None,
    });
    let names: Vec<String> = names.collect();
    if names.is_empty() {
        vec![path.display().to_string()]
    } else {
        names
    }
}

fn shortened(name: &str) -> String {
    let count = name.chars().count();
    if count <= MAX_CHARS {
        return name.to_owned();
    }
    let half = MAX_CHARS / 2;
    let start: String = name.chars().take(half - 1).collect();
    let end: String = name.chars().skip(count - half).collect();
    format!("{start}…{end}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(sides: &[&[&str]]) -> Option<Vec<String>> {
        let paths = |side: &&[&str]| side.iter().map(PathBuf::from).collect();
        let sides: Vec<Vec<PathBuf>> = sides.iter().map(paths).collect();
        let sides: Vec<&[PathBuf]> = sides.iter().map(Vec::as_slice).collect();
        short_names(&sides)
    }

    #[test]
    fn names_use_the_fewest_path_components_that_differ() {
        for (sides, expected) in [
            (
                [["results/before"], ["results/after/"]],
                ["before", "after"],
            ),
            ([["old/run"], ["/new/run"]], ["old/run", "new/run"]),
            ([["run"], ["new/run"]], ["run", "new/run"]),
        ] {
            let sides: Vec<&[&str]> = sides.iter().map(<[&str; 1]>::as_slice).collect();
            assert_eq!(names(&sides).unwrap(), expected);
        }
        assert_eq!(names(&[&["a"], &["a"]]), None);
    }

    #[test]
    fn long_names_lose_their_middle() {
        let days = ["results/monday-1", "results/monday-2"];
        let found = names(&[&days, &["x/tuesday"]]).unwrap();
        assert_eq!(found, ["monday-1,monday-2", "tuesday"]);
        let long = "very-".repeat(20) + "long";
        let found = names(&[&[&long], &["b"]]).unwrap();
        assert_eq!(found[0].chars().count(), MAX_CHARS);
        assert!(found[0].starts_with("very-") && found[0].ends_with("-long"));
        // Names that differ only in the middle become equal when they are shortened.
        let same_ends = long.replacen("very-very-very-very-very-", "very-very-very-very-quite", 1);
        assert_eq!(names(&[&[&long], &[&same_ends]]), None);
    }
}
