//! Gives each column its meaning: by `--columns`, by its name, or by its cells.

use std::collections::{HashMap, HashSet};
use std::iter::zip;
use std::str::FromStr;

use super::error::{Refusal, TableError};
use super::names::{Meaning, Unit, Words, is_missing, unit};
use crate::csv_reader::{normal_name, shown};
use crate::workload::printable;

/// Begins the name of a column that has none in the file.
const UNNAMED: &str = "unnamed";

/// The value of `--columns`, such as `rate=tps,unit=ms`.
#[derive(Clone, Debug, Default)]
pub struct Choices {
    /// The names are normalized. An empty one says that no column has the meaning.
    names: Vec<(Meaning, String)>,
    /// The unit of the latencies that have none.
    unit: Option<Unit>,
}

impl FromStr for Choices {
    type Err = TableError;

    fn from_str(text: &str) -> Result<Choices, TableError> {
        let mut choices = Choices::default();
        for pair in text.split_terminator(',') {
            let bad = || Refusal::NoPair(pair.to_owned());
            let (key, name) = pair.split_once('=').ok_or_else(bad)?;
            match (key.trim(), normal_name(name)) {
                ("unit", name) => choices.unit = Some(unit(&name).ok_or_else(bad)?),
                (_, name) if choices.of(&name).is_some() => Err(Refusal::SameName(name))?,
                (key, name) => choices.names.push((key.parse().map_err(|_| bad())?, name)),
            }
        }
        Ok(choices)
    }
}

impl Choices {
    /// Returns the meaning that the user has given to a column.
    pub(super) fn of(&self, name: &str) -> Option<Meaning> {
        let mut named = self.names.iter().filter(|it| !it.1.is_empty());
        Some(named.find(|it| it.1 == normal_name(name))?.0)
    }

    /// Returns the chosen meaning of a column, or else its usual one unless the user has given that to another column.
    pub(super) fn meaning(&self, name: &str) -> Option<Meaning> {
        let is_free = |usual: &Meaning| self.names.iter().all(|it| it.0 != *usual);
        self.of(name).or(Words::of(name).meaning().filter(is_free))
    }
}

/// A column with its cells.
#[derive(Debug)]
pub struct Column {
    /// The name in the file.
    pub name: String,
    /// What the column holds.
    pub meaning: Meaning,
    /// The text of each row.
    pub texts: Vec<String>,
    /// The number of each row that has one. Latencies are in milliseconds.
    pub numbers: Vec<Option<f64>>,
    /// Whether `--columns` names it.
    pub is_chosen: bool,
    /// The unit of the cells that have none.
    pub(super) unit: Option<Unit>,
}

impl Column {
    /// Says how the column was understood.
    pub fn understood(&self) -> String {
        match (self.meaning, self.unit) {
            (Meaning::Ignore, _) => "not used".to_owned(),
            (Meaning::Label, _) => "label, which tells configurations apart".to_owned(),
            (Meaning::Rate, _) => "rate, in operations a second".to_owned(),
            (other, _) if !other.is_figure() => other.to_string(),
            (latency, Some(unit)) => format!("{latency}, in {unit}"),
            (latency, None) => format!("{latency}, in the unit of each cell"),
        }
    }

    /// Whether the rows of one of the groups differ in this column.
    pub fn varies_in(&self, groups: &[Vec<usize>]) -> bool {
        let mut neighbours = groups.iter().flat_map(|rows| rows.windows(2));
        neighbours.any(|it| self.texts[it[0]] != self.texts[it[1]])
    }

    /// Whether a cell is neither a number nor missing.
    fn has_text(&self) -> bool {
        zip(&self.texts, &self.numbers).any(|it| !is_missing(it.0) && it.1.is_none())
    }

    /// Whether the column probably has no setting. The index that pandas and R write has no name.
    fn is_incidental(&self) -> bool {
        let is_word = |it: &String| it.starts_with(char::is_alphabetic) && !is_missing(it);
        self.name.starts_with(UNNAMED) && !self.has_text()
            || Words::of(&self.name).is_incidental(self.texts.iter().any(is_word))
    }

    /// Whether the column has no meaning, although the user has not said so.
    pub fn is_unknown(&self) -> bool {
        self.meaning == Meaning::Ignore && !self.is_chosen
    }
}

/// Returns empty columns with the meanings that their names have.
pub(super) fn columns(names: &[String], choices: &Choices) -> Result<Vec<Column>, Refusal> {
    // A column without a name gets one, so that messages and `--columns` can refer to it.
    let names = Vec::from_iter(names.iter().zip(1..).map(|(name, nth)| match name.trim() {
        "" => format!("{UNNAMED}{nth}"),
        _ => name.clone(),
    }));
    let all = || printable(&Vec::from_iter(names.iter().map(|it| shown(it))).join(", "));
    let exists = |name: &str| name.is_empty() || names.iter().any(|it| normal_name(it) == name);
    if let Some((_, name)) = choices.names.iter().find(|it| !exists(&it.1)) {
        return Err(Refusal::NoColumn(name.clone(), all()));
    }
    let has_statistic =
        names.iter().filter_map(|it| choices.meaning(it)).max() > Some(Meaning::Latency);
    let mut columns: Vec<Column> = Vec::new();
    for name in names.iter().cloned() {
        let is_chosen = choices.of(&name).is_some();
        let meaning = match choices.meaning(&name) {
            // Beside percentiles, it may be a delay that the experiment has added.
            Some(Meaning::Latency) if has_statistic && !is_chosen => Meaning::Ignore,
            meaning => meaning.unwrap_or(Meaning::Ignore),
        };
        if meaning == Meaning::Rate && Words::of(&name).has_other_scale() {
            return Err(Refusal::OtherScale(name));
        }
        let may_repeat = matches!(meaning, Meaning::Label | Meaning::Trial | Meaning::Ignore);
        for other in &columns {
            if normal_name(&other.name) == normal_name(&name) {
                return Err(Refusal::SameName(name));
            } else if other.meaning == meaning && !may_repeat {
                return Err(Refusal::TwoCandidates(meaning, other.name.clone(), name));
            }
        }
        columns.push(Column {
            unit: Words::of(&name).unit().or(choices.unit),
            name,
            meaning,
            texts: Vec::new(),
            numbers: Vec::new(),
            is_chosen,
        });
    }
    let has_figure = columns.iter().any(|it| it.meaning.is_figure());
    has_figure
        .then_some(columns)
        .ok_or_else(|| Refusal::NoFigure(all()))
}

/// Makes labels of the unknown columns that may be settings: those with text, and those with numbers that tell rows apart.
pub(super) fn find_labels(columns: &mut [Column]) {
    // A column `run` may name the runs instead of numbering them.
    for it in columns.iter_mut() {
        if it.meaning == Meaning::Trial && !it.is_chosen && it.has_text() {
            it.meaning = Meaning::Label;
        }
    }
    let mut open = Vec::from_iter(0..columns.len());
    open.retain(|at| columns[*at].is_unknown() && !columns[*at].is_incidental());
    // A setting has fewer values than a measurement that follows from it.
    let values = |it: &Column| it.texts.iter().collect::<HashSet<_>>().len();
    open.sort_by_cached_key(|at| (!columns[*at].has_text(), values(&columns[*at])));
    for at in open {
        if columns[at].has_text() || columns[at].varies_in(&groups(columns, Meaning::is_setting)) {
            columns[at].meaning = Meaning::Label;
        }
    }
}

/// Groups the rows that agree in the columns whose meaning `is_key`, in the order of the file.
pub(super) fn groups(columns: &[Column], is_key: fn(Meaning) -> bool) -> Vec<Vec<usize>> {
    let mut groups: HashMap<Vec<&String>, Vec<usize>> = HashMap::new();
    for row in 0..columns[0].texts.len() {
        let keys = columns.iter().filter(|it| is_key(it.meaning));
        let key = keys.map(|it| &it.texts[row]);
        groups.entry(key.collect()).or_default().push(row);
    }
    let mut groups = Vec::from_iter(groups.into_values());
    groups.sort();
    groups
}
