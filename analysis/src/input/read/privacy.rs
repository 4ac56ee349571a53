//! Removes from a directory's contents what tells of its user: paths, SSH logins, and for a paper
//! the names of hosts. Results of 0.2.0 and earlier have all of these.

use std::collections::BTreeMap;
use std::path::Path;

use telegraft_formats::home;
use telegraft_formats::results::logins::host_names;
use telegraft_formats::results::{OrOther, Testbed};
use telegraft_types::shell_word;

use crate::input::read::Directory;
use crate::lists::distinct;

/// New names of hosts, by their old ones.
type NewNames = BTreeMap<String, String>;

/// Removes paths and logins.
pub(in crate::input) fn remove_paths_and_logins(directory: &mut Directory) {
    if let Some(suite) = &mut directory.source.suite {
        *suite = suite.split_inclusive('\n').map(with_file_name).collect();
    }
    let verdicts = directory.stress.iter_mut();
    for verdict in verdicts.filter_map(|stress| stress.verdict.as_mut()) {
        verdict.command = portable_command(&verdict.command);
    }
    for text in free_texts(directory) {
        *text = home::hide(text);
    }
    let old_names = hosts(directory);
    let new_names = host_names(old_names.iter().map(String::as_str));
    rename_hosts(directory, &old_names.into_iter().zip(new_names).collect());
}

/// Calls the hosts of all directories `host-1`, `host-2` and so on.
pub(in crate::input) fn number_hosts(directories: &mut [Directory]) {
    let old_names = distinct(directories.iter().flat_map(hosts));
    let new_names = (1..).map(|number| format!("host-{number}"));
    let names = old_names.into_iter().zip(new_names).collect();
    for directory in directories {
        rename_hosts(directory, &names);
    }
}

/// Shortens the path in a line of `suite.toml` to its file name.
fn with_file_name(line: &str) -> String {
    for (key, prefix) in [("file", ""), ("description", "Replay of ")] {
        if line.starts_with(key)
            && let Ok(table) = line.parse::<toml::Table>()
            && let Some(text) = table.get(key).and_then(toml::Value::as_str)
            && let Some(path) = text.strip_prefix(prefix)
        {
            let value = toml::Value::from(format!("{prefix}{}", file_name(path)));
            return format!("{key} = {value}\n");
        }
    }
    home::hide(line)
}

fn file_name(path: &str) -> &str {
    let name = Path::new(path).file_name();
    name.and_then(|name| name.to_str()).unwrap_or(path)
}

/// Returns the command of a stress run with the file name of its system file, and a placeholder
/// for its hosts.
fn portable_command(command: &str) -> String {
    let Some(mut words) = shlex::split(command) else {
        return command.to_owned();
    };
    let mut is_changed = false;
    for index in 1..words.len() {
        words[index] = match words[index - 1].as_str() {
            "--system-file" => file_name(&words[index]).to_owned(),
            "--hosts" => "HOSTS".to_owned(),
            _ => continue,
        };
        is_changed = true;
    }
    if !is_changed {
        return command.to_owned();
    }
    Vec::from_iter(words.iter().map(shell_word)).join(" ")
}

/// Returns the messages that may quote a program's output, or name a file or a host.
fn free_texts(directory: &mut Directory) -> Vec<&mut String> {
    fn other<W>(word: &mut OrOther<W>) -> Option<&mut String> {
        match word {
            OrOther::Known(_) => None,
            OrOther::Other(text) => Some(text),
        }
    }
    let mut texts = Vec::new();
    let source = &mut directory.source;
    let failures = source.failed.iter_mut().chain(&mut source.repeated);
    texts.extend(failures.map(|row| &mut row.reason));
    let audits = directory.failed_audits.iter_mut();
    texts.extend(audits.filter_map(|row| other(&mut row.audit)));
    for run in &mut directory.runs {
        texts.extend(run.rows.iter_mut().filter_map(|row| other(&mut row.audit)));
        texts.extend(run.events.iter_mut().map(|event| &mut event.detail));
    }
    let verdicts = directory.stress.iter_mut();
    for verdict in verdicts.filter_map(|stress| stress.verdict.as_mut()) {
        texts.extend(&mut verdict.reasons);
        texts.extend(&mut verdict.deaths);
        texts.extend(&mut verdict.failures);
        texts.extend(&mut verdict.passed_over);
    }
    for situation in &mut directory.situations {
        texts.extend(&mut situation.reason);
        texts.extend(&mut situation.violations);
    }
    texts
}

/// Returns the names of all hosts, with those of the replicas first.
fn hosts(directory: &Directory) -> Vec<String> {
    let source = &directory.source;
    let mut names = Vec::new();
    for testbed in source.testbed.iter().chain(&source.later_testbeds) {
        names.extend(testbed.hosts.iter().map(|host| host.name.as_str()));
        names.extend(testbed.generator.as_deref());
        names.extend(
            testbed
                .further_generators
                .iter()
                .map(|host| host.name.as_str()),
        );
    }
    // A file of runs may have come without `hosts.json`.
    for run in &directory.runs {
        names.extend(crate::input::hosts::names(run.config()));
        names.extend(run.config().busiest_host.as_deref());
        names.extend(run.generators.iter().map(|row| row.generator.as_str()));
    }
    distinct(names).into_iter().map(str::to_owned).collect()
}

fn rename_hosts(directory: &mut Directory, names: &NewNames) {
    if names.iter().all(|(old, new)| old == new) {
        return;
    }
    let source = &mut directory.source;
    for testbed in source.testbed.iter_mut().chain(&mut source.later_testbeds) {
        rename_in_testbed(testbed, names);
    }
    for run in &mut directory.runs {
        for row in &mut run.rows {
            let row = &mut **row;
            for list in row.hosts.iter_mut().chain(&mut row.busiest_host) {
                let hosts = list.split_whitespace().map(|host| renamed(host, names));
                *list = hosts.collect::<Vec<_>>().join(" ");
            }
        }
        for row in &mut run.generators {
            row.generator = renamed(&row.generator, names);
        }
    }
    for text in free_texts(directory) {
        let words = text.split_inclusive(' ');
        *text = words.map(|word| rename_in_word(word, names)).collect();
    }
}

fn rename_in_testbed(testbed: &mut Testbed, names: &NewNames) {
    let rename = |name: &mut String| *name = renamed(name, names);
    let rename_keys = |times: &mut BTreeMap<String, f64>| {
        *times = times
            .iter()
            .map(|(to, us)| (renamed(to, names), *us))
            .collect();
    };
    testbed.generator.iter_mut().for_each(rename);
    rename_keys(&mut testbed.round_trips_us);
    for host in &mut testbed.hosts {
        rename(&mut host.name);
        rename_keys(&mut host.round_trips_us);
    }
    for host in &mut testbed.further_generators {
        rename(&mut host.name);
        rename_keys(&mut host.round_trips_us);
    }
}

fn renamed(host: &str, names: &NewNames) -> String {
    names.get(host).map_or(host, String::as_str).to_owned()
}

/// Renames a host in a word of a message. A name like `a` or `3` may be an ordinary word, so it
/// counts only before a colon.
fn rename_in_word(word: &str, names: &NewNames) -> String {
    let name = word.trim_matches(|c: char| !c.is_alphanumeric());
    let is_ordinary =
        name.chars().all(char::is_alphabetic) || name.chars().all(|c| c.is_ascii_digit());
    match names.get(name) {
        Some(new) if !is_ordinary || word.trim_end().ends_with(':') => word.replacen(name, new, 1),
        _ => word.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_keeps_neither_a_directory_nor_a_login() {
        let command = "telegraft stress --faults kill,pause --system-file '/u/ada/my raft.toml' --hosts ada@h1,ada@h2 --insecure";
        assert_eq!(
            portable_command(command),
            "telegraft stress --faults kill,pause --system-file 'my raft.toml' --hosts HOSTS --insecure"
        );
    }

    #[test]
    fn a_message_names_hosts_by_their_new_names() {
        let names = [("ada@h1", "h1"), ("a", "host-2")];
        let names = names
            .map(|(old, new)| (old.to_owned(), new.to_owned()))
            .into();
        let words = "a: a replica on ada@h1, (ada@h1)".split_inclusive(' ');
        let text: String = words.map(|word| rename_in_word(word, &names)).collect();
        assert_eq!(text, "host-2: a replica on h1, (h1)");
    }
}
