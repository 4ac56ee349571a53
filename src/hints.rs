//! Improves clap's errors for an unknown command, an option of another command or tool, and a
//! misplaced list.

use std::error::Error as _;
use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, CommandFactory as _};
use telegraft_formats::settings::Refusal;
use telegraft_formats::suite::{BuiltIn, built_in_suites, built_in_workloads};
use telegraft_formats::workload::units::ValueError;

use crate::cli::Cli;
use crate::retention::AmountError;

/// The options whose parsers split a value into lists or pairs themselves.
const COMPOUND_OPTIONS: [&str; 6] = [
    "--columns",
    "--fault",
    "--op",
    "--relative-to",
    "--rtt-to",
    "--where",
];

/// For a word that users try as a command, returns the real command line and what that does.
fn tip_for_command(word: &str) -> Option<String> {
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

/// One of our options that does what another tool's option does.
struct Counterpart {
    option: &'static str,
    example: &'static str,
    effect: &'static str,
}

/// For an option of another tool, names our counterparts that `command` has.
fn tips_for_foreign_option(command: &str, option: &str) -> Option<Vec<String>> {
    const RTT: Counterpart = Counterpart {
        option: "rtt",
        example: "10ms",
        effect: "adds a round trip between replicas",
    };
    const CLIENT_RTT: Counterpart = Counterpart {
        option: "client-rtt",
        example: "10ms",
        effect: "adds a round trip for clients",
    };
    let counterparts: &[Counterpart] = match option {
        "--vus" | "--users" | "--connections" | "--concurrency" => &[Counterpart {
            option: "clients",
            example: "64",
            effect: "sets the number of concurrent clients",
        }],
        "--requests" | "--iterations" => &[Counterpart {
            option: "operations",
            example: "10000",
            effect: "measures that many operations",
        }],
        "--rps" | "--qps" | "-R" => &[Counterpart {
            option: "rate",
            example: "1000",
            effect: "offers that many operations per second",
        }],
        "-o" | "--output" => &[Counterpart {
            option: "out",
            example: "PATH",
            effect: "names the output, which is a directory for a benchmark or a report",
        }],
        "--export-json" | "--output-format" => &[Counterpart {
            option: "format",
            example: "json",
            effect: "prints the results as JSON",
        }],
        "--delay" => &[RTT, CLIENT_RTT],
        "--latency" => &[
            RTT,
            CLIENT_RTT,
            Counterpart {
                option: "percentiles",
                example: "50,99",
                effect: "chooses the latencies to show",
            },
        ],
        "--loss" | "--drop" | "--packet-loss" => &[
            Counterpart {
                option: "loss",
                example: "5%",
                effect: "drops that share of Raft's messages",
            },
            Counterpart {
                option: "faults",
                example: "loss",
                effect: "injects only message loss",
            },
        ],
        "--partition" => &[
            Counterpart {
                option: "fault",
                example: "at=2s,action=partition,to=leader,for=3s",
                effect: "isolates the leader",
            },
            Counterpart {
                option: "faults",
                example: "partition",
                effect: "injects only network partitions",
            },
        ],
        "--kill" | "--crash" => &[
            Counterpart {
                option: "fault",
                example: "at=2s,action=kill,to=leader,for=3s",
                effect: "crashes the leader",
            },
            Counterpart {
                option: "faults",
                example: "kill",
                effect: "injects only crashes",
            },
        ],
        "--ramp" | "--stage" | "--stages" => &[
            Counterpart {
                option: "rate",
                example: "1000",
                effect: "offers a constant rate; for a ramp, put `rate`, `to` and `for` under `[[arrival.stages]]` in a workload file",
            },
            Counterpart {
                option: "start-rate",
                example: "1000",
                effect: "sets the rate at which the search begins",
            },
        ],
        _ => return None,
    };
    let program = Cli::command();
    let command = program.find_subcommand(command)?;
    let mut tips = Vec::new();
    for &Counterpart {
        option,
        example,
        effect,
    } in counterparts
    {
        if command
            .get_arguments()
            .any(|arg| arg.get_long() == Some(option))
        {
            tips.push(format!("--{option} {example} {effect}"));
        }
    }
    if tips.is_empty() { None } else { Some(tips) }
}

/// Whether the user may have abbreviated or misspelled `ours`. clap also suggests far less similar
/// names, such as `--no-audit` for `--no-tui`.
fn is_misspelling(typed: &str, ours: &str) -> bool {
    const MIN_SIMILARITY: f64 = 0.75;
    let [typed, ours] = [typed, ours].map(|option| option.trim_start_matches('-'));
    ours.contains(typed) || strsim::normalized_damerau_levenshtein(typed, ours) >= MIN_SIMILARITY
}

/// If `unexpected` is among several numbers after an option that takes a list, joins them with
/// commas.
fn tip_for_spaced_list(command: &Command, words: &[String], unexpected: &str) -> Option<String> {
    let takes_list = |word: &str| {
        let name = word.strip_prefix("--");
        command.get_arguments().any(|arg| {
            let mut names = arg.get_long_and_visible_aliases().into_iter().flatten();
            let is_long = names.any(|long| Some(long) == name);
            let is_short = arg
                .get_short()
                .is_some_and(|short| word == format!("-{short}"));
            // The help marks every list in this way.
            let is_list = arg
                .get_value_names()
                .is_some_and(|names| names[0].ends_with(",…"));
            (is_long || is_short) && is_list
        })
    };
    for (at, option) in words.iter().enumerate() {
        let numbers: Vec<&str> = words[at + 1..]
            .iter()
            .map(String::as_str)
            .take_while(|word| word.starts_with(|first: char| first.is_ascii_digit()))
            .collect();
        if takes_list(option) && numbers.iter().skip(1).any(|number| *number == unexpected) {
            let list = numbers.join(",").replace(",,", ",");
            return Some(format!("separate the values with commas: {option} {list}"));
        }
    }
    None
}

/// If `list` has several built-in workloads between commas, names the option that runs them.
pub(crate) fn tip_for_workloads(list: &str) -> Option<String> {
    let names: Vec<&str> = list_items(list).collect();
    if names.len() < 2 || !has_only_workloads(list) {
        return None;
    }
    Some(format!(
        "`telegraft bench --workload {}` runs several workloads",
        names.join(",")
    ))
}

fn list_items(list: &str) -> impl Iterator<Item = &str> {
    let items = list.split(',').map(str::trim);
    items.filter(|item| !item.is_empty())
}

fn has_only_workloads(list: &str) -> bool {
    let workloads = built_in_workloads();
    list_items(list).all(|name| workloads.iter().any(|workload| workload.name == name))
}

/// Like [`tip_for_workloads`], if `unexpected` is among several workloads with spaces between them.
fn tip_for_spaced_workloads(
    command: &Command,
    words: &[String],
    unexpected: &str,
) -> Option<String> {
    if command.get_name() != "bench" {
        return None;
    }
    words
        .split(|word| !has_only_workloads(word))
        .filter(|neighbours| neighbours.iter().any(|word| word == unexpected))
        .find_map(|neighbours| tip_for_workloads(&neighbours.join(",")))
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

/// Whether the parser of durations, sizes and counts has rejected the value.
fn is_quantity_error(error: &clap::Error) -> bool {
    let Some(source) = error.source() else {
        return false;
    };
    source.is::<ValueError>()
        || matches!(source.downcast_ref::<Refusal>(), Some(Refusal::Text(_)))
        || matches!(
            source.downcast_ref::<AmountError>(),
            Some(AmountError::Value(_))
        )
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
    // clap identifies the option only by its usage, as in `--rtt <TIME>`.
    let option = usage.split(' ').next().unwrap_or(usage);
    let is_flag = error.kind() == ErrorKind::TooManyValues;
    let is_list = value.trim_matches(',').contains(',');
    if is_flag || !is_list || COMPOUND_OPTIONS.contains(&option) {
        return;
    }
    let rule = format!("{option} takes one value, not a list");
    // The parser's advice about decimal marks would mislead a user who meant a list.
    if is_quantity_error(error) && !has_only_numeric_commas(value) {
        let message = format!("invalid value '{value}' for '{usage}': {rule}\n");
        *error = clap::Error::raw(error.kind(), message).with_cmd(&Cli::command());
    } else {
        // The error still helps: it gives the syntax or the possible values, or `8,64` was meant as
        // one number.
        let tips = ContextValue::StyledStrs(vec![rule.into()]);
        error.insert(ContextKind::Suggested, tips);
    }
}

/// Replaces clap's tips for an argument that `command` does not expect.
fn explain_unknown_argument(error: &mut clap::Error, command: &Command, words: &[String]) {
    let Some(ContextValue::String(unexpected)) = error.get(ContextKind::InvalidArg) else {
        return;
    };
    let list_tip = tip_for_spaced_list(command, words, unexpected)
        .or_else(|| tip_for_spaced_workloads(command, words, unexpected));
    let tips = match list_tip {
        Some(tip) => Some(vec![tip]),
        None => tips_for_option(command.get_name(), unexpected),
    };
    let is_misspelled = matches!(
        error.get(ContextKind::SuggestedArg),
        Some(ContextValue::String(ours)) if is_misspelling(unexpected, ours)
    );
    if tips.is_some() || !is_misspelled {
        // The usage would show the option with the most similar name.
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::Usage);
    }
    if let Some(tips) = tips {
        let tips = tips.into_iter().map(Into::into).collect();
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    } else if !command.has_subcommands() {
        // Here clap's only tip is to pass an unknown option as a value, which is hardly ever meant.
        error.remove(ContextKind::Suggested);
    }
}

/// Adds the hints to an error. `arguments` begin with the subcommand. A hidden command is never
/// suggested.
pub(crate) fn add(error: &mut clap::Error, arguments: &[OsString]) {
    explain_list(error);
    let words: Vec<String> = arguments
        .iter()
        .map(|argument| argument.to_string_lossy().into_owned())
        .collect();
    let Some(first_word) = words.first() else {
        return;
    };
    let program = Cli::command();
    if error.kind() == ErrorKind::UnknownArgument
        && let Some(command) = program.find_subcommand(first_word)
    {
        explain_unknown_argument(error, command, &words);
    }
    let word = match error.get(ContextKind::InvalidSubcommand) {
        Some(ContextValue::String(word)) if word == first_word => word.clone(),
        _ => return,
    };
    let similar = error.remove(ContextKind::SuggestedSubcommand);
    if let Some(tip) = tip_for_command(&word) {
        error.insert(
            ContextKind::Suggested,
            ContextValue::StyledStrs(vec![tip.into()]),
        );
    } else if let Some(ContextValue::Strings(mut names)) = similar {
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

    fn error_text(arguments: &[&str]) -> String {
        let words = [&["telegraft"], arguments].concat();
        let words = words.into_iter().map(OsString::from).collect();
        Cli::read(words).unwrap_err().to_string()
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
            let text = error_text(&[word]);
            assert!(text.contains(&format!("tip: `{expected}`")), "{text}");
            assert!(
                Cli::try_parse_from(expected.split(' ')).is_ok(),
                "{expected}"
            );
        }
        assert!(!error_text(&["admin", "run"]).contains("bench"));
    }

    #[test]
    fn an_option_of_another_command_leads_to_that_command() {
        for (option, command) in [("--target", "load"), ("--slo-p95=5ms", "find-max")] {
            let text = error_text(&["bench", "chat", option]);
            let line = text.split('`').nth(1).expect(&text);
            assert!(line.starts_with(&format!("telegraft {command} ")), "{text}");
            assert!(Cli::try_parse_from(line.split(' ')).is_ok(), "{text}");
            assert!(!text.contains("similar"), "{text}");
        }
        assert!(error_text(&["bench", "--slo-p95", "5ms"]).contains("response_p95 = "));
        assert!(!error_text(&["report", "--target"]).contains("telegraft load"));
    }

    #[test]
    fn an_option_of_another_tool_leads_to_a_valid_one_of_ours() {
        for [command, foreign, ours] in [
            ["bench", "--vus", "--clients"],
            ["bench", "-o", "--out"],
            ["bench", "--export-json", "--format"],
            ["bench", "--delay", "--rtt"],
            ["bench", "--latency", "--rtt"],
            ["bench", "--partition", "--fault"],
            ["bench", "--ramp", "--rate"],
            ["stress", "--partition", "--faults"],
            ["stress", "--loss", "--faults"],
        ] {
            let text = error_text(&[command, foreign]);
            let (_, tip) = text.split_once("tip: ").expect(&text);
            assert!(tip.starts_with(&format!("{ours} ")), "{text}");
            let line = ["telegraft", command]
                .into_iter()
                .chain(tip.split(' ').take(2));
            assert!(Cli::try_parse_from(line).is_ok(), "{text}");
        }
        assert!(!error_text(&["load", "--delay"]).contains(" --rtt"));
    }

    #[test]
    fn an_option_without_a_counterpart_gets_no_tip() {
        for arguments in [
            ["bench", "-t4"],
            ["bench", "--threads"],
            ["load", "--no-tui"],
            ["bench", "--export-csv"],
            ["report", "--export-markdown"],
            ["plot", "--export-json"],
        ] {
            let text = error_text(&arguments);
            assert!(!text.contains("tip:"), "{text}");
        }
        assert!(error_text(&["bench", "--replcas"]).contains("'--replicas'"));
    }

    #[test]
    fn a_list_with_spaces_gets_commas() {
        for (line, expected) in [
            ("bench --replicas 1 3 5", "--replicas 1,3,5"),
            ("bench chat --trials 3 --nodes 1 3", "--nodes 1,3"),
            ("bench chat --replicas 1, 3, 5", "--replicas 1,3,5"),
            ("bench chat -c 1 8 --quick", "-c 1,8"),
            ("bench --rtt 1ms 5ms 20ms chat", "--rtt 1ms,5ms,20ms"),
        ] {
            let text = error_text(&line.split(' ').collect::<Vec<_>>());
            assert!(text.contains(&format!("commas: {expected}\n")), "{text}");
        }
        assert!(!error_text(&["bench", "chat", "--trials", "3", "5"]).contains("commas"));
    }

    #[test]
    fn several_workloads_lead_to_their_option() {
        let expected = "telegraft bench --workload write-heavy,read-heavy";
        assert!(Cli::try_parse_from(expected.split(' ')).is_ok());
        for line in [
            "bench write-heavy read-heavy",
            "bench --quick write-heavy, read-heavy --out chat",
        ] {
            let text = error_text(&line.split(' ').collect::<Vec<_>>());
            assert!(text.contains(&format!("`{expected}`")), "{text}");
        }
        for arguments in [["bench", "exam", "chat"], ["load", "chat", "read-heavy"]] {
            assert!(!error_text(&arguments).contains("--workload"));
        }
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
            let text = error_text(&[command, option, value]);
            let rule = format!("{option} takes one value, not a list");
            assert!(text.contains(&rule) && !text.contains("1500"), "{text}");
        }
    }

    #[test]
    fn a_comma_inside_a_number_keeps_its_hint() {
        for value in ["1,5ms", "1,500us", "1,000,000ns", "1,000.5us"] {
            let text = error_text(&["bench", "--jitter", value]);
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
            let text = error_text(&[command, option]);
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
            let text = error_text(&arguments);
            assert!(!text.contains("not a list"), "{text}");
        }
    }

    #[test]
    fn only_visible_commands_are_suggested() {
        assert!(error_text(&["clustr"]).contains("'cluster'"));
        for (typed, hidden) in [("page", "'agent'"), ("agen", "'agent'"), ("nul", "'null'")] {
            assert!(!error_text(&[typed]).contains(hidden), "{typed}");
        }
    }
}
