//! Keeps the user's home directory out of results. People hand results in and publish them, and
//! that path usually has their name.

use std::env;
use std::ffi::OsStr;
use std::path::{self, Component, Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use telegraft_types::shell_word;

static HOME: LazyLock<Home> =
    LazyLock::new(|| Home::new(sudo_caller_home().into_iter().chain(env::home_dir())));

/// Replaces the home directory in each path of a text by `~`.
pub fn hide(text: &str) -> String {
    HOME.hide(text)
}

/// Applies [`hide`] to each string of a JSON text, as it was before it was escaped.
pub(crate) fn hide_in_json(json: &str) -> String {
    HOME.hide_in_json(json)
}

/// Returns a path as text, with `~` for the home directory.
pub fn shown(path: &Path) -> String {
    hide(&path.to_string_lossy())
}

/// Returns a path as a word for a shell, with `~` for the home directory.
pub fn shown_for_shell(path: &Path) -> String {
    HOME.shown_for_shell(path)
}

/// Returns the path under which the files in `directory` refer to `file`: a relative one, or
/// `~/…` if that would pass through the home directory's name.
pub fn stored_path(file: &Path, directory: &Path) -> PathBuf {
    HOME.stored_path(file, directory)
}

/// Returns the absolute path for which a file in `directory` has the path `stored`.
///
/// # Errors
/// The working directory is unknown.
pub fn resolve(stored: &Path, directory: &Path) -> std::io::Result<PathBuf> {
    HOME.resolve(stored, directory)
}

/// Returns the home directory of the user who has called `sudo`, which sets `HOME` to that of root.
fn sudo_caller_home() -> Option<PathBuf> {
    // Only newer versions of `sudo` set this variable.
    let home = env::var_os("SUDO_HOME").map(PathBuf::from);
    home.or_else(|| home_of(&env::var_os("SUDO_USER")?))
}

/// Looks a user up with `getent`, because `/etc/passwd` lacks the accounts of a directory service.
fn home_of(user: &OsStr) -> Option<PathBuf> {
    let output = Command::new("getent").arg("passwd").arg(user).output();
    let entry = String::from_utf8(output.ok()?.stdout).ok()?;
    entry.split(':').nth(5).map(PathBuf::from)
}

/// The spellings of the user's home directories: as given, and without symbolic links.
struct Home(Vec<PathBuf>);

impl Home {
    fn new(directories: impl IntoIterator<Item = PathBuf>) -> Home {
        let mut spellings = Vec::new();
        for directory in directories {
            // Some services have `/` as their home directory.
            if directory.is_absolute() && directory.parent().is_some() {
                spellings.push(directory.components().collect());
                spellings.extend(directory.canonicalize());
            }
        }
        spellings.dedup();
        Home(spellings)
    }

    fn hide(&self, text: &str) -> String {
        let spellings = self.0.iter().filter_map(|home| home.to_str());
        spellings.fold(text.to_owned(), |text, home| abbreviate(&text, home))
    }

    fn hide_in_json(&self, json: &str) -> String {
        let mut hidden = String::new();
        let mut rest = json;
        while let Some(start) = rest.find('"') {
            let mut strings = serde_json::Deserializer::from_str(&rest[start..]).into_iter();
            let Some(Ok::<String, _>(text)) = strings.next() else {
                break;
            };
            hidden += &rest[..start];
            hidden += &serde_json::Value::from(self.hide(&text)).to_string();
            rest = &rest[start + strings.byte_offset()..];
        }
        hidden + rest
    }

    fn shown_for_shell(&self, path: &Path) -> String {
        // A shell expands only a `~` outside quotes.
        match self.0.iter().find_map(|home| path.strip_prefix(home).ok()) {
            Some(rest) => format!("~/{}", shell_word(rest)),
            None => shell_word(path),
        }
    }

    fn stored_path(&self, file: &Path, directory: &Path) -> PathBuf {
        // The system resolves `..` from where a directory really is, and not from a link to it.
        let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let directory = real(directory);
        let file = match (file.parent(), file.file_name()) {
            (Some(parent), Some(name)) => real(parent).join(name),
            _ => file.to_owned(),
        };
        for home in &self.0 {
            if let Ok(rest) = file.strip_prefix(home)
                && !directory.starts_with(home)
            {
                return Path::new("~").join(rest);
            }
        }
        let pairs = directory.components().zip(file.components());
        let common = pairs.take_while(|(one, other)| one == other).count();
        let up = directory.components().skip(common);
        let up = up.map(|_| Component::ParentDir);
        up.chain(file.components().skip(common)).collect()
    }

    fn resolve(&self, stored: &Path, directory: &Path) -> std::io::Result<PathBuf> {
        match (stored.strip_prefix("~"), self.0.first()) {
            (Ok(rest), Some(first)) => {
                // Under `sudo`, `~` stands for either of two home directories.
                let mut paths = self.0.iter().map(|home| home.join(rest));
                let existing = paths.find(|path| path.exists());
                Ok(existing.unwrap_or_else(|| first.join(rest)))
            }
            _ => path::absolute(directory.join(stored)),
        }
    }
}

/// Replaces `home` by `~` where it is a whole path, or the start of one.
fn abbreviate(text: &str, home: &str) -> String {
    let is_in_name = |c: char| c.is_alphanumeric() || "_-".contains(c);
    let mut abbreviated = String::new();
    let mut copied = 0;
    for (start, _) in text.match_indices(home) {
        let end = start + home.len();
        let before = &text[..start];
        // A program that logs in JSON has escaped its stack traces itself.
        let follows_escape = before.ends_with("\\n") || before.ends_with("\\t");
        let continues_path =
            before.ends_with(|c| is_in_name(c) || c == '.' || c == '~') && !follows_escape;
        // A full stop may end the sentence.
        let continues_name = text[end..].trim_prefix(".").starts_with(is_in_name);
        if !continues_path && !continues_name {
            abbreviated += &text[copied..start];
            abbreviated.push('~');
            copied = end;
        }
    }
    abbreviated + &text[copied..]
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_the_home_directory_is_hidden() {
        let home = Home::new(["/home/ada/".into()]);
        for (text, hidden) in [
            (
                "File \"/home/ada/a.py\", in /home/ada.",
                "File \"~/a.py\", in ~.",
            ),
            ("\\n/home/ada/a\\t/home/ada/b", "\\n~/a\\t~/b"),
            ("/home/adam /home/ada.old", "/home/adam /home/ada.old"),
            ("/backup/home/ada/a", "/backup/home/ada/a"),
        ] {
            assert_eq!(home.hide(text), hidden);
        }
        assert_eq!(Home::new(["/".into()]).hide("/a / b"), "/a / b");
        let word = home.shown_for_shell(Path::new("/home/ada/my raft/a.toml"));
        assert_eq!(word, "~/'my raft/a.toml'");
    }

    #[test]
    fn json_hides_the_home_directory_after_any_escaped_character() {
        let home = Home::new(["/home/a\"da".into()]);
        let json = |home: &str| {
            let texts = ["\t", "\r", "\0", "\"", "\\"].map(|start| format!("{start}{home}/a.go"));
            serde_json::to_string_pretty(&serde_json::json!({ home: texts, "rate": 0.1 })).unwrap()
        };
        let hidden = home.hide_in_json(&json("/home/a\"da"));
        let parse = |text: &str| text.parse::<serde_json::Value>().unwrap();
        assert_eq!(parse(&hidden), parse(&json("~")));
        assert_eq!(home.hide_in_json(&json("/srv")), json("/srv"));
    }

    #[test]
    fn under_sudo_both_home_directories_are_hidden_and_found_again() {
        let root = tempfile::tempdir().unwrap();
        let homes = ["ada", "root"].map(|name| root.path().join(name));
        let home = Home::new(homes.clone());
        for (directory, name) in homes.iter().zip(["a.csv", "b.csv"]) {
            let file = directory.join(name);
            fs::create_dir(directory).unwrap();
            fs::write(&file, "").unwrap();
            let stored = home.hide(file.to_str().unwrap());
            assert_eq!(stored, format!("~/{name}"));
            assert_eq!(home.resolve(stored.as_ref(), root.path()).unwrap(), file);
        }
        if telegraft_test_support::has_program("getent") {
            assert_eq!(home_of("root".as_ref()), Some("/root".into()));
        }
    }

    #[test]
    fn a_stored_path_finds_its_file_without_the_users_name() {
        let root = tempfile::tempdir().unwrap();
        let path = |name: &str| root.path().join(name);
        for directory in ["disk/ada/thesis/out", "scratch/out"] {
            fs::create_dir_all(path(directory)).unwrap();
        }
        symlink("disk/ada", path("ada")).unwrap();
        symlink("../../scratch", path("ada/link")).unwrap();
        let home = Home::new([path("ada")]);
        for (file, directory, stored) in [
            ("ada/thesis/a.csv", "ada/thesis/out", "../a.csv"),
            ("ada/thesis/a.csv", "scratch/out", "~/thesis/a.csv"),
            ("ada/thesis/a.csv", "ada/link/out", "~/thesis/a.csv"),
            (
                "scratch/b.csv",
                "ada/thesis/out",
                "../../../../scratch/b.csv",
            ),
        ] {
            fs::write(path(file), file).unwrap();
            let found = home.stored_path(&path(file), &path(directory));
            assert_eq!(found, Path::new(stored));
            let resolved = home.resolve(&found, &path(directory)).unwrap();
            assert_eq!(fs::read_to_string(resolved).unwrap(), file);
        }
    }
}
