//! The spellings of our options that users know from wrk, oha and hyperfine.

use std::ffi::OsString;

use clap::Command;

/// Gives the options of a subcommand their other names.
pub(crate) fn add(command: Command) -> Command {
    command.mut_args(|arg| match arg.get_long() {
        Some("clients") => arg.short('c'),
        Some("duration") => arg.short('d'),
        Some("replicas") => arg.visible_alias("nodes"),
        Some("trials") => arg.visible_alias("runs"),
        _ => arg,
    })
}

/// Replaces `--json` by `--format=json`, if the subcommand has that option. An alias of clap cannot
/// carry a value.
pub(crate) fn expand_json(program: &Command, arguments: &mut [OsString]) {
    let Some(command) = arguments
        .get(1)
        .and_then(|name| program.find_subcommand(name))
    else {
        return;
    };
    if !command
        .get_arguments()
        .any(|arg| arg.get_long() == Some("format"))
    {
        return;
    }
    for argument in arguments
        .iter_mut()
        .take_while(|argument| *argument != "--")
    {
        if argument == "--json" {
            *argument = "--format=json".into();
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::cli::Cli;

    fn parsed(line: &str) -> String {
        let words = ["telegraft"].into_iter().chain(line.split(' '));
        format!(
            "{:?}",
            Cli::read(words.map(Into::into).collect()).expect(line)
        )
    }

    #[test]
    fn an_alias_means_the_same_as_its_option() {
        for (alias, option) in [
            ("bench -c 1,8 -d 3s", "bench --clients 1,8 --duration 3s"),
            (
                "bench --nodes 3,5 --runs 2",
                "bench --replicas 3,5 --trials 2",
            ),
            ("stress -c 4 --nodes 3", "stress --clients 4 --replicas 3"),
            ("bench --json chat", "bench --format json chat"),
            ("table a --json", "table a --format json"),
        ] {
            assert_eq!(parsed(alias), parsed(option));
        }
        assert!(parsed("report -- --json").contains("\"--json\""));
    }
}
