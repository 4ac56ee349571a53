//! Hashes the sources of a build, so that results tell two uncommitted edits apart. `build.rs`
//! includes this file, and the binary only tests it.

use std::fs;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::Path;

/// Returns eight hexadecimal digits for the names and contents of these files and directories below
/// `root`. The algorithm may change with the compiler, which results name too.
pub(crate) fn source_hash(root: &Path, sources: &[&str]) -> String {
    let mut hasher = DefaultHasher::new();
    for source in sources {
        add(root, Path::new(source), &mut hasher);
    }
    format!("{:08x}", hasher.finish() >> 32)
}

fn add(root: &Path, source: &Path, hasher: &mut DefaultHasher) {
    let path = root.join(source);
    let Ok(entries) = fs::read_dir(&path) else {
        (source, fs::read(&path).ok()).hash(hasher);
        return;
    };
    let mut names: Vec<_> = entries.flatten().map(|entry| entry.file_name()).collect();
    // Editors keep their state in hidden files.
    names.retain(|name| !name.as_encoded_bytes().starts_with(b"."));
    names.sort();
    for name in names {
        add(root, &source.join(name), hasher);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash_of(files: &[(&str, &str)]) -> String {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("src/log")).unwrap();
        for (name, text) in files {
            fs::write(root.path().join(name), text).unwrap();
        }
        source_hash(root.path(), &["Cargo.toml", "src"])
    }

    /// Otherwise a build with an edit in that crate would report the revision without it.
    #[test]
    fn the_revision_covers_every_crate_of_the_program() {
        let build_script = include_str!("../build.rs");
        // Only the program's crates have a version after their path.
        let crates: Vec<&str> = include_str!("../Cargo.toml")
            .lines()
            .filter_map(|line| line.split_once("{ path = \"")?.1.split_once("\", version"))
            .map(|(path, _)| path)
            .collect();
        assert!(crates.contains(&"cluster"), "{crates:?}");
        for path in crates {
            for source in ["Cargo.toml", "src"] {
                let entry = format!("\"{path}/{source}\",");
                assert!(build_script.contains(&entry), "build.rs lacks {entry}");
            }
        }
    }

    #[test]
    fn only_an_edit_of_the_sources_changes_the_hash() {
        let log = ("src/log/mod.rs", "fsync");
        let original = hash_of(&[log]);
        assert_eq!(
            hash_of(&[log, ("src/.mod.rs.swp", ""), ("notes.md", "")]),
            original
        );
        for edited in [
            &[("src/log/mod.rs", "no fsync")][..],
            &[log, ("src/new.rs", "")],
            &[log, ("Cargo.toml", "[profile]")],
        ] {
            assert_ne!(hash_of(edited), original, "{edited:?}");
        }
    }
}
