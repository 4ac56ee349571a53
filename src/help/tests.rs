//! Tests the width and the content of the help texts, and the validity of their examples. Also
//! checks the commands and links in the documentation.

use std::fs;
use std::path::{Path, PathBuf};

use clap::{Command, CommandFactory as _, Parser as _};
use telegraft_test_support::pages_below;

use super::*;
use crate::cli::Cli;

/// Returns the program and its subcommands, hidden ones too.
fn commands() -> Vec<Command> {
    let mut program = Cli::command();
    program.build();
    let subcommands = program.get_subcommands().filter(|c| c.get_name() != "help");
    subcommands.cloned().chain([program.clone()]).collect()
}

#[test]
fn help_fits_into_80_columns() {
    for mut command in commands() {
        for help in [command.render_help(), command.render_long_help()] {
            for line in help.to_string().lines() {
                assert!(line.chars().count() <= 80, "{}: {line}", command.get_name());
            }
        }
    }
}

#[test]
fn the_short_help_of_bench_fits_one_screen_and_the_long_one_has_everything() {
    let mut bench = commands()
        .into_iter()
        .find(|command| command.get_name() == "bench")
        .unwrap();
    let short = bench.render_help().to_string();
    let long = bench.render_long_help().to_string();
    assert!(short.lines().count() <= 50, "{short}");
    assert!(short.contains("-n, --operations"), "{short}");
    let valid = examples(&short).into_iter().flat_map(Cli::try_parse_from);
    assert_eq!(valid.count(), 3, "{short}");
    for option in bench.get_arguments().filter_map(|arg| arg.get_long()) {
        assert!(long.contains(&format!(" --{option}")), "{option}");
    }
}

#[test]
fn help_lists_what_is_built_in() {
    for mut command in commands() {
        let has_suites = ["telegraft", "bench"].contains(&command.get_name());
        let has_workloads = has_suites || ["load", "find-max"].contains(&command.get_name());
        let mut listed = Vec::new();
        if has_suites {
            listed.extend(built_in_suites());
        }
        if has_workloads {
            listed.extend(built_in_workloads());
        }
        let short = command.render_help().to_string();
        let long = command.render_long_help().to_string();
        for BuiltIn { name, description } in listed {
            assert!(short.contains(name), "{name} is not in: {short}");
            let row = long.lines().find(|line| {
                let row = line.trim_start().strip_prefix(name);
                row.is_some_and(|rest| rest.trim_start() == description)
            });
            assert!(row.is_some(), "{name} is not in: {long}");
        }
    }
}

/// Returns the commands in a text that begin with `telegraft`, as a shell splits them.
fn examples(text: &str) -> Vec<Vec<String>> {
    let text = text.replace("\\\n", " ").replace("$START", "1800000000");
    let lines = text.lines().map(str::trim);
    let calls = lines.filter(|line| line.starts_with("telegraft "));
    let words = calls.map(|line| shlex::split(line).expect("quotation marks are in pairs"));
    let is_argument = |word: &String| !["|", ">", "&"].contains(&word.as_str());
    words
        .map(|words| words.into_iter().take_while(is_argument).collect())
        .collect()
}

#[test]
fn every_command_has_examples_that_are_valid() {
    for command in commands() {
        let text = command
            .get_before_long_help()
            .or_else(|| command.get_after_long_help())
            .or_else(|| command.get_after_help());
        let text = text.map_or_default(ToString::to_string);
        let examples = examples(&text);
        let name = command.get_name();
        let calls_command = |words: &Vec<String>| name == "telegraft" || words[1] == name;
        assert!(
            examples.iter().any(calls_command),
            "{name} has no example: {text}"
        );
        for example in examples {
            if let Err(error) = Cli::try_parse_from(&example) {
                panic!("{name}: {example:?}: {error}");
            }
        }
    }
}

/// Returns the pages of the documentation with their texts.
fn pages() -> Vec<(PathBuf, String)> {
    let project = Path::new(env!("CARGO_MANIFEST_DIR"));
    let docs = pages_below(&project.join("docs")).into_iter();
    let others = [
        "README.md",
        "ARCHITECTURE.md",
        "CONTRIBUTING.md",
        "results/README.md",
        "scripts/README.md",
        "workloads/README.md",
    ];
    let pages = docs.chain(others.map(|page| project.join(page)));
    pages
        .map(|page| {
            let text = fs::read_to_string(&page).expect("a page is text");
            (page, text)
        })
        .collect()
}

#[test]
fn the_commands_in_the_documentation_are_valid() {
    let mut valid = 0;
    for (page, text) in pages() {
        let blocks = text.split("```sh\n").skip(1);
        for block in blocks.filter_map(|rest| rest.split("```").next()) {
            for example in examples(block) {
                if let Err(error) = Cli::try_parse_from(&example) {
                    panic!("{}: {example:?}: {error}", page.display());
                }
                valid += 1;
            }
        }
    }
    assert!(valid > 0, "the pages have examples");
}

/// Counts as `wc -w` does.
fn words_in(pages: &[PathBuf]) -> usize {
    let texts = pages
        .iter()
        .map(|page| fs::read_to_string(page).expect("a page is text"));
    texts.map(|text| text.split_whitespace().count()).sum()
}

#[test]
fn the_readme_and_the_guide_are_one_short_path() {
    let project = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut path = vec![project.join("README.md")];
    path.extend(pages_below(&project.join("docs/guide")));
    assert_eq!(path.len(), 6, "{path:?}");
    for [page, next] in path.array_windows() {
        let text = fs::read_to_string(page).expect("a page is text");
        let link = format!("{})", next.file_name().expect("a file").display());
        assert!(text.contains(&link), "{} lacks {link}", page.display());
    }
    let words = words_in(&path);
    assert!(words <= 8_500, "{words} words");
}

/// `report --write-up` renews the marked ratio, but not its inverse or the versions.
#[test]
fn the_readme_agrees_with_the_included_comparison() {
    let readme = include_str!("../../README.md");
    let between = |text: &'static str, start: &str, end: &str| {
        let (_, rest) = text.split_once(start).expect(start);
        rest.split_once(end).expect(end).0
    };
    let ratio = between(readme, "etcd x3, 64 clients/ops_per_s_ratio -->", "<");
    let times = 1.0 / ratio.parse::<f64>().expect("a number");
    assert!(readme.contains(&format!("{times:.1} times as fast as etcd")));
    let report = include_str!("../../results/peers/report.md");
    for version in between(report, "Versions: ", ".\n").split(" and ") {
        assert!(readme.to_lowercase().contains(version), "{version}");
    }
}

/// Returns the anchor that GitHub gives a heading.
fn anchor(heading: &str) -> String {
    let text = heading.trim_start_matches('#').trim().to_lowercase();
    let is_kept = |c: &char| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_');
    text.chars()
        .filter(is_kept)
        .collect::<String>()
        .replace(' ', "-")
}

#[test]
fn the_links_in_the_documentation_lead_to_pages_and_headings() {
    for (page, text) in pages() {
        let links = text.split("](").skip(1);
        let links = links.filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.starts_with("http")) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() {
                page.clone()
            } else {
                page.parent().expect("a page is in a directory").join(file)
            };
            assert!(target.exists(), "{}: {link}", page.display());
            if !heading.is_empty() {
                let target = fs::read_to_string(&target).expect("a page is text");
                let mut headings = target.lines().filter(|line| line.starts_with('#'));
                let found = headings.any(|line| anchor(line) == heading);
                assert!(found, "{}: {link}", page.display());
            }
        }
    }
}
