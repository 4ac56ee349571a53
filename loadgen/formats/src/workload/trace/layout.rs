//! Finds the meaning of a file's columns from their names.

use std::fmt::Write as _;

use strum::EnumCount as _;

use super::columns::COLUMNS;
use super::error::{FieldError, LineError};
use super::{Columns, Meaning};
use crate::csv_reader::{normal_name, truncated};
use crate::workload::printable;

/// The column names that are recognized without `--columns`, for each meaning.
const DEFAULT_NAMES: [(Meaning, &[&str]); Meaning::COUNT] = [
    (Meaning::Offset, &["offset"]),
    (Meaning::Time, &["timestamp", "time", "date", "sent", "ts"]),
    (Meaning::Date, &["date"]),
    (Meaning::User, &["user", "author", "username"]),
    (Meaning::Operation, &["operation"]),
    (Meaning::Room, ROOM_NAMES),
    (Meaning::Size, &["size"]),
    (Meaning::Text, &["text", "body", "message", "post_message"]),
];

const ROOM_NAMES: &[&str] = &["room", "channel"];

/// The most column names in a message.
const MAX_LISTED: usize = 40;

/// The meaning of a file's columns.
#[derive(Debug, Default)]
pub(super) struct Layout {
    /// The names of all columns, as the file spells them.
    names: Vec<String>,
    /// The position of the column for each meaning.
    positions: [Option<usize>; Meaning::COUNT],
    /// Whether the file has the five columns that Telegraft writes. If so, spaces around a user or
    /// room name are kept.
    pub(super) is_recording: bool,
}

/// All problems with the column names. They are reported together, so that the user can fix them in
/// one go.
#[derive(Debug, thiserror::Error)]
#[error("{}. The columns are: {names}", join_problems(problems))]
pub(super) struct LayoutError {
    problems: Vec<ColumnProblem>,
    names: String,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum ColumnProblem {
    #[error("no column has the {0}: name it with --columns {0}=NAME")]
    Missing(Meaning),
    #[error("there is no column {1:?} for the {0}")]
    Unknown(Meaning, String),
    #[error("there are two columns {0:?}: rename one")]
    SameName(String),
    #[error(
        "both {1:?} and {2:?} could be the {0}: choose one, for example with --columns {0}={name}",
        name = normal_name(.1)
    )]
    TwoCandidates(Meaning, String, String),
    #[error(
        "{0:?} may be the room: choose it with --columns room={name}, or put all messages into one room with --columns room=",
        name = printable(&normal_name(.0))
    )]
    PossibleRoom(String),
    #[error(
        "{0:?} may be the text: choose it with --columns text={name}, or give all messages one size with --columns text=",
        name = printable(&normal_name(.0))
    )]
    PossibleText(String),
    #[error(
        "the seconds in \"offset\" contradict the times in {0:?}: choose with --columns time={name} or --columns offset=offset",
        name = printable(&normal_name(.0))
    )]
    TwoClocks(String),
}

fn join_problems(problems: &[ColumnProblem]) -> String {
    let texts: Vec<String> = problems.iter().map(ToString::to_string).collect();
    texts.join("; ")
}

/// Lists names from a file for a message.
fn list_names<'a>(names: impl Iterator<Item = &'a String>) -> String {
    let names: Vec<&String> = names.filter(|name| !name.is_empty()).collect();
    let first = names.iter().take(MAX_LISTED);
    let first: Vec<String> = first.map(|name| printable(&truncated(name))).collect();
    let mut text = first.join(", ");
    if names.len() > MAX_LISTED {
        write!(text, " and {} more", names.len() - MAX_LISTED)
            .expect("writing to a string cannot fail");
    }
    text
}

fn mentions_room(column: &str) -> bool {
    let column = normal_name(column);
    ROOM_NAMES.iter().any(|word| column.contains(word))
}

/// Returns the default and the chosen names of the meanings that satisfy `is_wanted`.
pub(super) fn known_names(chosen: &Columns, is_wanted: impl Fn(Meaning) -> bool) -> Vec<String> {
    let default_names = DEFAULT_NAMES
        .iter()
        .filter(|(meaning, _)| is_wanted(*meaning))
        .flat_map(|(_, names)| names.iter().copied());
    let chosen = chosen
        .names
        .iter()
        .filter(|(meaning, _)| is_wanted(**meaning));
    let chosen = chosen.map(|(_, name)| name.as_str());
    let names = default_names.chain(chosen).filter(|name| !name.is_empty());
    let mut names: Vec<String> = names.map(normal_name).collect();
    names.sort();
    names.dedup();
    names
}

impl Layout {
    /// Gives meanings to the columns with these `names`. The `chosen` names take precedence over
    /// the default ones.
    ///
    /// # Errors
    /// There is no column for the time or the user, a chosen one is missing, a meaning has two
    /// candidates, or an unused column may be the room.
    pub(super) fn find(names: &[String], chosen: &Columns) -> Result<Layout, LayoutError> {
        let normal_names: Vec<String> = names.iter().map(|name| normal_name(name)).collect();
        let search = ColumnSearch {
            names,
            normal_names: &normal_names,
            chosen,
            has_recording_columns: COLUMNS
                .iter()
                .all(|column| normal_names.iter().any(|name| name == column)),
        };
        let mut layout = Layout {
            names: names.to_vec(),
            ..Layout::default()
        };
        let mut problems = Vec::new();
        for (meaning, default_names) in DEFAULT_NAMES {
            if !search.is_chosen(meaning) && search.is_superseded(meaning, &layout) {
                continue;
            }
            let required = matches!(meaning, Meaning::Time | Meaning::User);
            match search.position(meaning, default_names) {
                Ok(None) if required && !search.is_superseded(meaning, &layout) => {
                    problems.push(ColumnProblem::Missing(meaning));
                }
                Ok(position) => layout.positions[meaning as usize] = position,
                Err(problem) => problems.push(problem),
            }
        }
        if !chosen.names.contains_key(&Meaning::Room)
            && search
                .position(Meaning::Room, ROOM_NAMES)
                .is_ok_and(|found| found.is_none())
            && let Some(name) = layout.unused_names().find(|name| mentions_room(name))
        {
            problems.push(ColumnProblem::PossibleRoom(truncated(name)));
        }
        if !problems.is_empty() {
            return Err(layout.error(problems));
        }
        layout.is_recording =
            search.has_recording_columns && layout.position(Meaning::Room).is_some();
        Ok(layout)
    }

    /// Returns the error for these problems with the file's columns.
    pub(super) fn error(&self, problems: Vec<ColumnProblem>) -> LayoutError {
        let names = list_names(self.names.iter());
        LayoutError { problems, names }
    }

    /// Returns the position and the name of the column of times, if `offset` is used in its place
    /// although the user has chosen neither.
    pub(super) fn superseded_time(&self, chosen: &Columns) -> Option<(usize, &str)> {
        self.position(Meaning::Offset)?;
        let mut meanings = [Meaning::Offset, Meaning::Time].iter();
        if self.is_recording || meanings.any(|meaning| chosen.names.contains_key(meaning)) {
            return None;
        }
        let time_names = known_names(chosen, |meaning| meaning == Meaning::Time);
        let unused = self.unused_columns();
        let times = unused.filter(|(_, name)| time_names.contains(&normal_name(name)));
        // Beside another column, `date` has only the day.
        let (position, name) = times.min_by_key(|(_, name)| normal_name(name) == "date")?;
        Some((position, name))
    }

    /// Returns the position and the name of each unused column whose name has no known meaning.
    pub(super) fn unknown_columns(&self) -> impl Iterator<Item = (usize, &String)> {
        let known = known_names(&Columns::default(), |_| true);
        let unused = self.unused_columns();
        unused.filter(move |(_, name)| !name.is_empty() && !known.contains(&normal_name(name)))
    }

    /// The number of columns, up to the last one that has a name.
    pub(super) fn width(&self) -> usize {
        self.names.len()
    }

    /// Returns the meaning and the position of the column that has the times.
    pub(super) fn time(&self) -> (Meaning, usize) {
        [Meaning::Offset, Meaning::Time]
            .into_iter()
            .find_map(|meaning| Some((meaning, self.position(meaning)?)))
            .expect("a layout has a time")
    }

    /// Returns the position of the column with a meaning, if there is one.
    pub(super) fn position(&self, meaning: Meaning) -> Option<usize> {
        self.positions[meaning as usize]
    }

    /// Returns a function that adds the column's name to an error in a value.
    pub(super) fn error_in(&self, meaning: Meaning) -> impl Fn(FieldError) -> LineError {
        move |error| {
            let name = self
                .position(meaning)
                .map(|index| truncated(&self.names[index]));
            LineError::Field(name.unwrap_or_else(|| meaning.to_string()), error)
        }
    }

    /// Lists the columns that are read, in the form of `--columns`.
    pub(super) fn used_columns(&self) -> String {
        let pairs = DEFAULT_NAMES.iter().filter_map(|(meaning, _)| {
            let name = &self.names[self.position(*meaning)?];
            Some(format!("{meaning}={}", printable(&truncated(name))))
        });
        pairs.collect::<Vec<_>>().join(", ")
    }

    /// Lists the named columns that are not read; none if all are read.
    pub(super) fn ignored_columns(&self) -> Option<String> {
        if self.unused_names().all(String::is_empty) {
            return None;
        }
        Some(list_names(self.unused_names()))
    }

    fn unused_names(&self) -> impl Iterator<Item = &String> {
        self.unused_columns().map(|(_, name)| name)
    }

    fn unused_columns(&self) -> impl Iterator<Item = (usize, &String)> {
        let columns = self.names.iter().enumerate();
        columns.filter(|(position, _)| !self.positions.contains(&Some(*position)))
    }
}

/// The search for the column of each meaning.
struct ColumnSearch<'a> {
    names: &'a [String],
    /// The column names, normalized for comparison by `normal_name`.
    normal_names: &'a [String],
    chosen: &'a Columns,
    has_recording_columns: bool,
}

impl ColumnSearch<'_> {
    fn is_chosen(&self, meaning: Meaning) -> bool {
        self.chosen
            .names
            .get(&meaning)
            .is_some_and(|name| !name.is_empty())
    }

    /// Whether another column makes the one with this meaning unnecessary. `layout` has the
    /// meanings that come before it in [`DEFAULT_NAMES`].
    fn is_superseded(&self, meaning: Meaning, layout: &Layout) -> bool {
        let time = layout.position(Meaning::Time);
        match meaning {
            Meaning::Offset => self.is_chosen(Meaning::Time),
            Meaning::Time => layout.position(Meaning::Offset).is_some(),
            Meaning::Date => time.is_none_or(|index| self.normal_names[index] == "date"),
            Meaning::Size => self.is_chosen(Meaning::Text),
            Meaning::Text => layout.position(Meaning::Size).is_some(),
            Meaning::User | Meaning::Operation | Meaning::Room => false,
        }
    }

    /// Returns the position of the only column that can have a meaning.
    fn position(
        &self,
        meaning: Meaning,
        default_names: &[&str],
    ) -> Result<Option<usize>, ColumnProblem> {
        let mut found: Vec<usize> = (0..self.names.len()).collect();
        match self.chosen.names.get(&meaning) {
            Some(name) if name.is_empty() => return Ok(None),
            Some(name) => {
                let wanted = normal_name(name);
                found.retain(|index| self.normal_names[*index] == wanted);
                if found.is_empty() {
                    return Err(ColumnProblem::Unknown(meaning, name.clone()));
                }
            }
            None => found.retain(|index| {
                self.is_candidate(&self.normal_names[*index], meaning, default_names)
            }),
        }
        let name = |index: usize| truncated(&self.names[index]);
        match found[..] {
            [one, other, ..] if self.normal_names[one] == self.normal_names[other] => {
                Err(ColumnProblem::SameName(name(one)))
            }
            [one, other, ..] => Err(ColumnProblem::TwoCandidates(
                meaning,
                name(one),
                name(other),
            )),
            _ => Ok(found.first().copied()),
        }
    }

    fn is_candidate(&self, name: &str, meaning: Meaning, default_names: &[&str]) -> bool {
        let mut chosen_names = self.chosen.names.values();
        let is_taken = chosen_names.any(|chosen| normal_name(chosen) == name);
        if is_taken || !default_names.contains(&name) {
            return false;
        }
        match meaning {
            // If there is also a column `time`, then `date` holds only the day, and is not a
            // candidate for the time.
            Meaning::Time => {
                name != "date" || !self.normal_names.iter().any(|other| other == "time")
            }
            // In Telegraft's own recordings, `user` and `room` take precedence over columns such as
            // `author` and `channel`.
            Meaning::User | Meaning::Room => !self.has_recording_columns || COLUMNS.contains(&name),
            _ => true,
        }
    }
}
