//! The options `--columns`, `--each-row` and `--decimal`.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use strum::VariantNames as _;
use telegraft_formats::csv_reader::normal_name;
use telegraft_formats::workload::printable;

use crate::names::paths::answers_to;
use crate::names::words::{Meaning, Unit, Words, unit};

/// The key of `--columns` for a column that is no setting, and keeps the meaning of its name.
pub(crate) const MEASURED: &str = "measured";

/// What one row of a file is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowKind {
    /// One request, with its latency.
    Request,
    /// The summary of one run.
    Trial,
}

/// How to read a table. It is parsed from the value of `--columns`, such as `rate=tps,unit=ms`.
#[derive(Clone, Debug, Default)]
pub struct Choices {
    /// Each meaning with its normalized column name. An empty name says that no column has it.
    pub(crate) names: Vec<(Meaning, String)>,
    /// The normalized names that `measured=` lists.
    pub(crate) measured: Vec<String>,
    /// The `names` that the user has not given.
    defaults: Vec<String>,
    /// The columns of errors that are labels only because a command names them as settings.
    pub(crate) labelled_errors: Vec<String>,
    /// The columns of a log in which a word such as `sum` names a kind of request, and no total.
    pub(crate) without_totals: Vec<String>,
    /// Whether the files are JMeter's logs.
    pub(crate) is_for_jmeter: bool,
    /// The default unit of latencies.
    pub(crate) unit: Option<Unit>,
    /// Whether `unit` only stands in for the user's answer, so that nothing can contradict it.
    pub(crate) is_unit_assumed: bool,
    /// If `None`, the rows of JMeter's logs are requests. Other rows are trials, and a likely
    /// request log is refused.
    pub each_row: Option<RowKind>,
    /// The decimal mark. Without it, the numbers of each file must reveal it.
    pub decimal: Option<char>,
    /// The setting and the value of each `--where`. They select trials, and the metric of a log
    /// with several.
    pub filters: Vec<(String, String)>,
    /// The settings that the layout of a table or plot names. A file name or any column may have them.
    pub settings: Vec<String>,
    /// The x axis of a plot, if a metric would do. Otherwise it is among the `settings`.
    pub x_axis: Option<String>,
    /// The NAME of each file that was given as `NAME=FILE`.
    pub named_files: Vec<(PathBuf, String)>,
    /// The words of the user's command. A refusal repeats them, with the options that it lacks.
    pub command: Vec<String>,
}

/// Why the value of `--columns` is refused.
#[derive(Debug, thiserror::Error)]
pub enum ChoicesError {
    /// This pair has no known meaning or unit.
    #[error("{0:?} is neither unit=s, ms, us or ns, nor MEANING=NAME. The meanings are {all}, {MEASURED}", all = Meaning::VARIANTS.join(", "))]
    InvalidPair(String),
    /// This column gets two meanings.
    #[error("the name {0:?} appears twice in --columns: keep one")]
    DuplicateName(String),
}

impl FromStr for Choices {
    type Err = ChoicesError;

    fn from_str(text: &str) -> Result<Choices, ChoicesError> {
        // A name may have commas.
        let mut pairs: Vec<String> = Vec::new();
        for piece in text.split_terminator(',') {
            match pairs.last_mut() {
                Some(last) if !piece.contains('=') => *last += &format!(",{piece}"),
                _ => pairs.push(piece.to_owned()),
            }
        }
        let mut choices = Choices::default();
        for pair in pairs {
            let invalid_pair = || ChoicesError::InvalidPair(pair.clone());
            let (key, name) = pair.split_once('=').ok_or_else(invalid_pair)?;
            match (key.trim(), normal_name(name)) {
                ("unit", name) => choices.unit = Some(unit(&name).ok_or_else(invalid_pair)?),
                (_, name) if choices.mentions(&name) => Err(ChoicesError::DuplicateName(name))?,
                (key, name) if key.eq_ignore_ascii_case(MEASURED) => choices.measured.push(name),
                (key, name) => choices
                    .names
                    .push((key.parse().map_err(|_| invalid_pair())?, name)),
            }
        }
        Ok(choices)
    }
}

impl Choices {
    /// Returns `--each-row`, `--columns` and `--decimal` with their values, not quoted.
    pub fn arguments(&self) -> Vec<String> {
        let mut pairs: Vec<String> = self
            .names
            .iter()
            .map(|(meaning, name)| format!("{meaning}={name}"))
            .collect();
        pairs.extend(
            self.measured
                .iter()
                .map(|name| format!("{MEASURED}={name}")),
        );
        if let Some(unit) = self.unit {
            pairs.push(format!("unit={unit}"));
        }
        let mut arguments = Vec::new();
        let mut add =
            |option: &str, value: &str| arguments.extend([option, value].map(str::to_owned));
        match self.each_row {
            Some(RowKind::Request) => add("--each-row", "request"),
            Some(RowKind::Trial) => add("--each-row", "trial"),
            None => {}
        }
        if !pairs.is_empty() {
            add("--columns", &pairs.join(","));
        }
        if let Some(mark) = self.decimal {
            add("--decimal", if mark == ',' { "comma" } else { "point" });
        }
        arguments
    }

    /// Returns the meaning that the user has given to a column.
    pub(crate) fn explicit_meaning(&self, name: &str) -> Option<Meaning> {
        self.names
            .iter()
            .find(|(_, chosen)| !chosen.is_empty() && *chosen == normal_name(name))
            .map(|(meaning, _)| *meaning)
    }

    /// Whether the user has said that a column is no setting.
    pub(crate) fn is_measured(&self, name: &str) -> bool {
        !name.is_empty() && self.measured.contains(&normal_name(name))
    }

    /// Whether `--columns` says anything about a column.
    pub(crate) fn mentions(&self, name: &str) -> bool {
        self.explicit_meaning(name).is_some() || self.is_measured(name)
    }

    /// Gives a column a meaning, unless the user has given it one.
    pub(crate) fn add_default(&mut self, meaning: Meaning, name: &str) {
        if !self.mentions(name) {
            self.names.push((meaning, normal_name(name)));
            self.defaults.push(normal_name(name));
        }
    }

    /// Whether a column has its meaning from [`Choices::add_default`].
    pub(crate) fn is_default(&self, name: &str) -> bool {
        self.defaults.contains(&normal_name(name))
    }

    /// Whether `--columns` says nothing about a meaning, so that a name may suggest it.
    pub(crate) fn is_free(&self, meaning: Meaning) -> bool {
        self.names.iter().all(|(chosen, _)| *chosen != meaning)
    }

    /// Returns the names that a table or plot may use as settings.
    pub(crate) fn setting_names(&self) -> impl Iterator<Item = &String> {
        let filtered = self.filters.iter().map(|(setting, _)| setting);
        self.settings.iter().chain(&self.x_axis).chain(filtered)
    }

    /// Whether a table or plot uses a column of a log as a setting.
    pub(crate) fn names_setting(&self, column: &str) -> bool {
        self.setting_names().any(|name| answers_to(column, name))
    }

    /// Whether the layout of a table or plot shows each value of a column.
    pub(crate) fn shows(&self, column: &str) -> bool {
        let mut shown = self.settings.iter().chain(&self.x_axis);
        shown.any(|name| answers_to(column, name))
    }

    /// Whether the user has said that no column has this meaning.
    pub(crate) fn leaves_out(&self, meaning: Meaning) -> bool {
        self.names.contains(&(meaning, String::new()))
    }

    /// Returns the chosen meaning of a column, or else the one that its name suggests, unless the
    /// user has given the suggested meaning to another column.
    pub(crate) fn meaning(&self, name: &str) -> Option<Meaning> {
        let inferred = Words::split(name).meaning();
        let is_possible = |meaning: &Meaning| {
            self.is_free(*meaning) && !(meaning.identifies_run() && self.is_measured(name))
        };
        self.explicit_meaning(name).or(inferred.filter(is_possible))
    }
}

/// Returns the `--columns` option that gives a column a meaning, quoted for a shell.
pub fn option(meaning: impl Display, name: &str) -> String {
    let name = printable(name);
    if name.contains(['$', '`', '!', '"', '\\']) {
        format!("--columns {meaning}='{}'", name.replace('\'', r"'\''"))
    } else {
        format!("--columns {meaning}=\"{name}\"")
    }
}

/// Returns a path as an argument that no command takes for an option. It is not quoted.
pub fn path_argument(path: &Path) -> String {
    let text = path.display().to_string();
    if text.starts_with('-') {
        format!("./{text}")
    } else {
        text
    }
}
