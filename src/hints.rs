//! Improves clap's errors for an unknown command, an option of another command, and a list where
//! one value belongs.

use std::ffi::OsStr;

use clap::error::{ContextKind, ContextValue};
use clap::{Command, CommandFactory as _};
use telegraft_formats::suite::{BuiltIn, built_in_suites, built_in_workloads};

use crate::cli::Cli;

/// For a word that users try as a command, returns the real command line and what that does.
fn tip(word: &str) -> Option<String> {
    let is_among = |all: &[BuiltIn]| all.iter().any(|built_in| built_in.name == word);
    let bench = format!("bench {word}");
    let (arguments, effect) = match word {
        "paper" => (
            "report results/my-exam --paper paper",
            "writes a paper from the results of `bench exam`",
        ),
        "page" | "demo" => ("cluster --page", "shows a running cluster in a browser"),
        "status" => ("admin status", "shows the replicas of a running cluster"),
        "run" => ("bench", "runs a benchmark"),
        _ if is_among(&built_in_suites()) => (bench.as_str(), "runs this suite"),
        _ if is_among(&built_in_workloads()) => (bench.as_str(), "runs this workload"),
        _ => return None,
    };
    Some(format!("`telegraft {arguments}` {effect}"))
}

/// For an option that `command` lacks, says where the user finds it.
fn tips_for_option(command: &str, option: &str) -> Option<Vec<String>> {
    let slo_tips = |percentile: &str| {
        vec![
            format!(
                "`telegraft find-max write-heavy --slo-{percentile} 20ms` finds the highest rate that meets this SLO"
            ),
            format!(
                "{command} checks the SLOs in a workload file: put `response_{percentile} = \"20ms\"` under `[slo.all]`"
            ),
        ]
    };
    match (command, option) {
        ("bench", "--target") => Some(vec![
            "`telegraft load write-heavy --target 127.0.0.1:8351` loads a running cluster; bench starts its own".to_owned(),
        ]),
        ("bench" | "load", "--slo-p95") => Some(slo_tips("p95")),
        ("bench" | "load", "--slo-p99") => Some(slo_tips("p99")),
        _ => tips_for_foreign_option(command, option),
    }
}

/// For an option of another tool, names our counterparts that `command` has.
fn tips_for_foreign_option(command: &str, option: &str) -> Option<Vec<String>> {
    // Each counterpart is an option's name, and an example value followed by its effect.
    const RTT: (&str, &str) = ("rtt", "10ms adds a round trip between replicas");
    const CLIENT_RTT: (&str, &str) = ("client-rtt", "10ms adds a round trip for clients");
    let counterparts: &[(&str, &str)] = match option {
        "--vus" | "--users" | "--connections" | "--concurrency" | "--threads" => {
            &[("clients", "64 sets the number of concurrent clients")]
        }
        "--requests" | "--iterations" => &[("operations", "10000 measures that many operations")],
        "--rps" | "--qps" | "-R" => &[("rate", "1000 offers that many operations per second")],
        "--delay" => &[RTT, CLIENT_RTT],
        "--latency" => &[
            RTT,
            CLIENT_RTT,
            ("percentiles", "50,99 chooses the latencies to show"),
        ],
        "--loss" | "--drop" | "--packet-loss" => &[
            ("loss", "5% drops that share of Raft's messages"),
            ("faults", "loss injects only message loss"),
        ],
        "--partition" => &[
            (
                "fault",
                "at=2s,action=partition,to=leader,for=3s isolates the leader",
            ),
            ("faults", "partition injects only network partitions"),
        ],
        "--kill" | "--crash" => &[
            (
                "fault",
                "at=2s,action=kill,to=leader,for=3s crashes the leader",
            ),
            ("faults", "kill injects only crashes"),
        ],
        "--ramp" | "--stage" | "--stages" => &[
            (
                "rate",
                "1000 offers a constant rate; for a ramp, put `rate`, `to` and `for` under `[[arrival.stages]]` in a workload file",
            ),
            (
                "start-rate",
                "1000 sets the rate at which the search begins",
            ),
        ],
        _ => return None,
    };
    let program = Cli::command();
    let command = program.find_subcommand(command)?;
    let tips: Vec<String> = counterparts
        .iter()
        .filter(|(name, _)| {
            command
                .get_arguments()
                .any(|arg| arg.get_long() == Some(name))
        })
        .map(|(name, usage)| format!("--{name} {usage}"))
        .collect();
    if tips.is_empty() { None } else { Some(tips) }
}

/// Whether every comma could be a decimal mark or a thousands separator, as in `1,5ms` or
/// `1,000,000`.
fn has_only_numeric_commas(value: &str) -> bool {
    let is_digits = |text: &str| text.parse::<u64>().is_ok();
    let numbers = value.split(|c| !matches!(c, '0'..='9' | ',' | '.'));
    let mut with_comma = numbers.filter_map(|number| number.split_once(','));
    with_comma.all(|(first, rest)| {
        let whole = rest.split_once('.').map_or(rest, |(whole, _)| whole);
        let could_be_decimal = is_digits(rest);
        let could_be_thousands = whole.split(',').all(|group| group.len() == 3);
        is_digits(first) && (could_be_decimal || could_be_thousands)
    })
}

/// Says that an option takes no list, if it has rejected what looks like one.
fn explain_list(error: &mut clap::Error) {
    let context = [ContextKind::InvalidArg, ContextKind::InvalidValue].map(|kind| error.get(kind));
    let [
        Some(ContextValue::String(usage)),
        Some(ContextValue::String(value)),
    ] = context
    else {
        return;
    };
    // `--columns <MEANING=NAME,…>` and `--where <SETTING=VALUE>` split their own lists. A flag
    // takes no value at all.
    let takes_one = usage.contains(['<', '[']) && !usage.contains(['…', '=']);
    if !takes_one || !value.trim_matches(',').contains(',') {
        return;
    }
    let option = usage.split(' ').next().unwrap_or(usage);
    let rule = format!("{option} takes one value, not a list");
    // The parser's advice about decimal marks would mislead a user who meant a list.
    if error.to_string().contains("decimal mark") && !has_only_numeric_commas(value) {
        let message = format!("invalid value '{value}' for '{usage}': {rule}\n");
        *error = clap::Error::raw(error.kind(), message).with_cmd(&Cli::command());
    } else {
        // The error still helps: it gives the syntax or the possible values, or `8,64` was meant as
        // one number.
        let tips = ContextValue::StyledStrs(vec![rule.into()]);
        error.insert(ContextKind::Suggested, tips);
    }
}

/// Adds the hints to an error. A hidden command is never suggested.
pub(crate) fn add(error: &mut clap::Error, first_argument: Option<&OsStr>) {
    explain_list(error);
    if let Some(ContextValue::String(option)) = error.get(ContextKind::InvalidArg)
        && let Some(tips) =
            first_argument.and_then(|command| tips_for_option(command.to_str()?, option))
    {
        // The usage would show the option with the most similar name.
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::Usage);
        let tips = tips.into_iter().map(Into::into).collect();
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    }
    let word = match error.get(ContextKind::InvalidSubcommand) {
        Some(ContextValue::String(word)) if first_argument == Some(OsStr::new(word)) => {
            word.clone()
        }
        _ => return,
    };
    let similar = error.remove(ContextKind::SuggestedSubcommand);
    if let Some(tip) = tip(&word) {
        error.insert(
            ContextKind::Suggested,
            ContextValue::StyledStrs(vec![tip.into()]),
        );
    } else if let Some(ContextValue::Strings(mut names)) = similar {
        let program = Cli::command();
        names.retain(|name| {
            !program
                .find_subcommand(name)
                .is_some_and(Command::is_hide_set)
        });
        if !names.is_empty() {
            error.insert(
                ContextKind::SuggestedSubcommand,
                ContextValue::Strings(names),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;

    fn refusal(arguments: &[&str]) -> String {
        let mut error = Cli::try_parse_from([&["telegraft"], arguments].concat()).unwrap_err();
        add(&mut error, Some(OsStr::new(arguments[0])));
        error.to_string()
    }

    #[test]
    fn a_word_that_is_no_command_gets_a_valid_one() {
        for (word, expected) in [
            ("exam", "telegraft bench exam"),
            ("chat", "telegraft bench chat"),
            ("paper", "telegraft report results/my-exam --paper paper"),
            ("page", "telegraft cluster --page"),
            ("demo", "telegraft cluster --page"),
            ("status", "telegraft admin status"),
            ("run", "telegraft bench"),
        ] {
            let text = refusal(&[word]);
            assert!(text.contains(&format!("tip: `{expected}`")), "{text}");
            assert!(
                Cli::try_parse_from(expected.split(' ')).is_ok(),
                "{expected}"
            );
        }
        assert!(!refusal(&["admin", "run"]).contains("bench"));
    }

    #[test]
    fn an_option_of_another_command_leads_to_that_command() {
        for (option, command) in [("--target", "load"), ("--slo-p95=5ms", "find-max")] {
            let text = refusal(&["bench", "chat", option]);
            let line = text.split('`').nth(1).expect(&text);
            assert!(line.starts_with(&format!("telegraft {command} ")), "{text}");
            assert!(Cli::try_parse_from(line.split(' ')).is_ok(), "{text}");
            assert!(!text.contains("similar"), "{text}");
        }
        assert!(refusal(&["bench", "--slo-p95", "5ms"]).contains("response_p95 = "));
        assert!(!refusal(&["report", "--target"]).contains("telegraft load"));
    }

    #[test]
    fn an_option_of_another_tool_leads_to_a_valid_one_of_ours() {
        for [command, foreign, ours] in [
            ["bench", "--vus", "--clients"],
            ["bench", "--delay", "--rtt"],
            ["bench", "--latency", "--rtt"],
            ["bench", "--partition", "--fault"],
            ["bench", "--ramp", "--rate"],
            ["stress", "--partition", "--faults"],
            ["stress", "--loss", "--faults"],
        ] {
            let text = refusal(&[command, foreign]);
            let (_, tip) = text.split_once("tip: ").expect(&text);
            assert!(tip.starts_with(&format!("{ours} ")), "{text}");
            let line = ["telegraft", command]
                .into_iter()
                .chain(tip.split(' ').take(2));
            assert!(Cli::try_parse_from(line).is_ok(), "{text}");
        }
        assert!(!refusal(&["load", "--delay"]).contains(" --rtt"));
    }

    #[test]
    fn a_single_valued_option_rejects_a_list() {
        for [command, option, value] in [
            ["bench", "--jitter", "1ms,5ms"],
            ["bench", "--duration", "1s, 2s"],
            ["bench", "--bandwidth", "1MB,10MB"],
            ["bench", "--targets", "leader,any"],
            ["load", "--clients", "1,8,64"],
            ["load", "--rate", "0.5,1.5"],
            ["cluster", "--rtt", "1ms,5ms"],
            ["stress", "--replicas", "3,5"],
        ] {
            let text = refusal(&[command, option, value]);
            let rule = format!("{option} takes one value, not a list");
            assert!(text.contains(&rule) && !text.contains("1500"), "{text}");
        }
    }

    #[test]
    fn a_comma_inside_a_number_keeps_its_hint() {
        for value in ["1,5ms", "1,500us", "1,000,000ns", "1,000.5us"] {
            let text = refusal(&["bench", "--jitter", value]);
            assert!(text.contains("write 1.5 or 1500"), "{text}");
        }
    }

    #[test]
    fn a_comma_as_the_wrong_separator_keeps_the_syntax_hint() {
        for [command, option, syntax] in [
            ["cluster", "--election-timeout=1s,2s", "150ms-300ms"],
            ["plot", "--size=8cm,6cm", "WIDTHxHEIGHT"],
            ["bench", "--date-order=d,m,y", "dmy"],
        ] {
            let text = refusal(&[command, option]);
            assert!(text.contains(syntax), "{text}");
        }
    }

    #[test]
    fn other_errors_with_commas_do_not_blame_a_list() {
        for arguments in [
            ["bench", "--rtt=1ms,soon"],
            ["bench", "--columns=time,room"],
            ["bench", "--quick=a,b"],
            ["table", "--where=a,b"],
            ["report", "--decimal=,"],
        ] {
            let text = refusal(&arguments);
            assert!(!text.contains("not a list"), "{text}");
        }
    }

    #[test]
    fn only_visible_commands_are_suggested() {
        assert!(refusal(&["clustr"]).contains("'cluster'"));
        for (typed, hidden) in [("page", "'agent'"), ("agen", "'agent'"), ("nul", "'null'")] {
            assert!(!refusal(&[typed]).contains(hidden), "{typed}");
        }
    }
}
