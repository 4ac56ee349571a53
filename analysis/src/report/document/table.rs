//! Tables, independent of their output format.

use std::borrow::Cow;

use telegraft_formats::results::{Percentile, SettingValue};

use super::TableId;
use super::blanks::Role;
use super::doubts::Doubt;
use super::flags::Flag;
use super::notes::{OutputKind, RowFacts, Shown};
use super::text::Text;
use crate::groups::metric::Metric;
use crate::number::{Number, with_separators};

/// A table. Each row has one cell per column.
#[derive(Clone, Debug, Default)]
pub(crate) struct Table {
    /// The name of its files in `tables/`, and of its anchor in the HTML report.
    pub(crate) name: String,
    /// The title of a table whose name comes from the input.
    pub(crate) own_title: Option<String>,
    /// Explains the columns. The title is not part of it.
    pub(crate) caption: Text,
    /// The short description of the experiment, which follows the `notes`. May be empty.
    pub(crate) set_up: Text,
    /// The details of the description, and the machine. Only the table's own files name them, because a report
    /// has them at its beginning.
    pub(crate) conditions: String,
    pub(crate) columns: Vec<Column>,
    pub(crate) rows: Vec<Vec<Cell>>,
    /// Explanations of marks in the table. Outputs print [`Table::all_notes`].
    pub(crate) notes: Vec<Text>,
    /// Decides the kinds of its [notes on values](Table::value_notes).
    pub(crate) output: OutputKind,
    /// The facts of all configurations in the table.
    pub(crate) facts: Vec<RowFacts>,
    /// What each row shows, with its index in the whole table.
    pub(crate) shown_by_row: Vec<(usize, Shown)>,
    /// The cells that CSV lists as marked, although readers see no mark. Each is the index of a row
    /// and the key of a column.
    pub(crate) csv_only_marks: Vec<(usize, String)>,
    /// Limitations of the measurements. A report lists them in its findings and warnings, and a
    /// paper beside its answers.
    pub(crate) caveats: Vec<String>,
    /// The indexes of the main configurations' rows. In a built-in suite, they keep a write-up's key
    /// that fits several rows.
    pub(crate) preferred_rows: Vec<usize>,
    /// The indexes of the rows with a fixed offered rate, whose interval says nothing about the
    /// system.
    pub(crate) fixed_rate_rows: Vec<usize>,
    /// Whether the user has put the metrics into the rows.
    pub(crate) has_metric_rows: bool,
    /// The commands that show the same values, one on each line. Only pages print them.
    pub(crate) command: String,
    /// The comments of its LaTeX file that list its keys for `\TelegraftValue`.
    pub(crate) key_comments: String,
}

/// A column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Column {
    /// The name in CSV files, with the unit at its end, for example `p99_ms`.
    pub(crate) key: Cow<'static, str>,
    pub(crate) header: Cow<'static, str>,
    /// The unit of the numbers; empty if they have none.
    pub(crate) unit: &'static str,
    pub(crate) kind: ColumnKind,
    /// The heading that it can share with its neighbours.
    pub(crate) group: Option<ColumnGroup>,
    /// Whether the header has a setting's number, as in `1,024 clients`. A name has none.
    pub(crate) has_numeric_header: bool,
    pub(crate) role: Role,
    /// The metric whose notes the values get. A confidence interval has that of its value.
    pub(crate) metric: Option<Metric>,
    /// Whether terminals, which have little room, omit the column.
    pub(crate) page_only: bool,
    /// Whether the report omits the column too.
    pub(crate) file_only: bool,
    /// Whether only CSV and JSON have the column, because readers see its values elsewhere.
    pub(crate) data_only: bool,
    /// Whether the column holds the confidence intervals of the previous column.
    pub(crate) is_confidence_interval: bool,
    /// Whether the column has a setting that names the rows of `telegraft table`.
    pub(crate) is_setting: bool,
    /// Pairs of a row id and the label that readers see instead. ⚠ The leading text cells identify
    /// a row in CSV, JSON and write-ups, so reword a row here and not in its cells.
    pub(crate) labels: Vec<(String, String)>,
}

/// A heading that spans neighbouring columns in LaTeX, such as `latency` above `p50` and `p99`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ColumnGroup {
    pub(crate) heading: Cow<'static, str>,
    /// The column's own name below the heading.
    pub(crate) member: Cow<'static, str>,
}

impl ColumnGroup {
    /// The heading of response times.
    pub(crate) const LATENCY: &str = "latency";

    pub(crate) fn new(heading: &str, member: &str) -> Self {
        ColumnGroup {
            heading: heading.to_owned().into(),
            member: member.to_owned().into(),
        }
    }
}

/// The kind of values in a column. Any cell may also be unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ColumnKind {
    Text,
    Number,
    /// Two numbers.
    Interval,
}

/// A cell.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Cell {
    Text(String),
    Number(Number),
    /// A percentile from too few samples. Readers see it marked, and programs get the plain number.
    Sparse(Number),
    /// The lower and the upper bound.
    Interval(Number, Number),
    /// A percentile that is unknown because too many operations got no response.
    BeyondTimeout,
    /// An unknown value.
    Unknown,
    /// The name of a configuration, for example `telegraft ×3`, and its number of replicas; `None`
    /// for systems without replicas.
    System(String, Option<u64>),
    /// The first number out of the second, for example `2/3`.
    Of(u64, u64),
    /// A text that holds values, such as `−34 % (−38 to −29)`. CSV has each in its own field.
    Phrase {
        shown: String,
        /// What CSV has in the cell's own column.
        value: Box<Cell>,
        /// The other values, each with the end of its extra column's key.
        extras: Vec<(&'static str, Cell)>,
        /// The one of the `extras` that readers see in place of `value`.
        shown_extra: Option<&'static str>,
    },
    /// A cell with [`MARK`] before it, and the reasons.
    Marked(Box<Cell>, Vec<Flag>),
    /// A value that may be distorted, or the name of a row of such values. Readers see it with
    /// [`MARK`], and programs get the cell inside. It is never inside another cell.
    Doubted(Box<Cell>, Vec<Doubt>),
    /// Text with [`MARK`] at one of its parts, for example `8 → 64⚠`.
    PartlyMarked {
        shown: String,
        unmarked: String,
        flag: Flag,
    },
}

/// The text for unknown values.
pub(crate) const UNKNOWN: &str = "–";

/// The text for [`Cell::BeyondTimeout`].
pub(crate) const BEYOND_TIMEOUT: &str = ">timeout";

/// The mark before warnings and before values that need an explanation.
pub(crate) const MARK: &str = "⚠";

/// Explains the mark of [`Cell::Sparse`].
pub(crate) const FEW_SAMPLES: &str =
    "⚠ Too few samples: this is just the maximum (p99 needs 100, p99.9 1,000).";

impl Column {
    pub(crate) const P50: Column = Column::number("p50_ms", "p50", "ms")
        .of(Metric::P50)
        .in_group(ColumnGroup::LATENCY, "p50");
    pub(crate) const P99: Column = Column::number("p99_ms", "p99", "ms")
        .of(Metric::P99)
        .in_group(ColumnGroup::LATENCY, "p99");

    const fn new(
        key: &'static str,
        header: &'static str,
        unit: &'static str,
        kind: ColumnKind,
    ) -> Self {
        Column {
            key: Cow::Borrowed(key),
            header: Cow::Borrowed(header),
            unit,
            kind,
            group: None,
            has_numeric_header: false,
            role: Role::ByPosition,
            metric: None,
            page_only: false,
            file_only: false,
            data_only: false,
            is_confidence_interval: false,
            is_setting: false,
            labels: Vec::new(),
        }
    }

    pub(crate) const fn text(key: &'static str, header: &'static str) -> Self {
        Column::new(key, header, "", ColumnKind::Text)
    }

    pub(crate) const fn number(
        key: &'static str,
        header: &'static str,
        unit: &'static str,
    ) -> Self {
        Column::new(key, header, unit, ColumnKind::Number)
    }

    pub(crate) const fn interval(
        key: &'static str,
        header: &'static str,
        unit: &'static str,
    ) -> Self {
        Column::new(key, header, unit, ColumnKind::Interval)
    }

    /// Returns a column for the confidence intervals of the previous column.
    pub(crate) const fn confidence_interval(key: &'static str, unit: &'static str) -> Self {
        let mut column = Column::interval(key, "95 % CI", unit);
        column.is_confidence_interval = true;
        column
    }

    pub(crate) fn owned_confidence_interval(key: String, unit: &'static str) -> Self {
        Column {
            key: key.into(),
            ..Column::confidence_interval("", unit)
        }
    }

    fn named(mut self, key: String, header: impl Into<Cow<'static, str>>) -> Self {
        self.key = key.into();
        self.header = header.into();
        self
    }

    /// Returns a text column whose names are only known at run time.
    pub(crate) fn owned_text(key: String, header: impl Into<Cow<'static, str>>) -> Self {
        Column::text("", "").named(key, header)
    }

    pub(crate) fn owned_number(
        key: String,
        header: impl Into<Cow<'static, str>>,
        unit: &'static str,
    ) -> Self {
        Column::number("", "", unit).named(key, header)
    }

    pub(crate) fn owned_interval(
        key: String,
        header: impl Into<Cow<'static, str>>,
        unit: &'static str,
    ) -> Self {
        Column::interval("", "", unit).named(key, header)
    }

    /// Returns the column of a percentile in milliseconds. `prefix` begins the key and the heading;
    /// it is empty or ends with a space.
    pub(crate) fn percentile(prefix: &str, percentile: Percentile) -> Self {
        let key = format!("{}{}_ms", prefix.replace(' ', "_"), percentile.key());
        let name = percentile.name();
        let group = match prefix.trim_end() {
            "" => ColumnGroup::new(ColumnGroup::LATENCY, &name),
            kind => ColumnGroup::new(&name, kind),
        };
        Column {
            group: Some(group),
            ..Column::owned_number(key, prefix.to_owned() + &name, "ms")
                .of(Metric::Response(percentile))
        }
    }

    pub(crate) const fn in_group(mut self, heading: &'static str, member: &'static str) -> Self {
        let group = ColumnGroup {
            heading: Cow::Borrowed(heading),
            member: Cow::Borrowed(member),
        };
        // A constant function cannot drop the earlier value.
        std::mem::forget(self.group.replace(group));
        self
    }

    pub(crate) const fn of(mut self, metric: Metric) -> Self {
        self.metric = Some(metric);
        self
    }

    pub(crate) const fn with_role(mut self, role: Role) -> Self {
        self.role = role;
        self
    }

    /// Omits the column in terminals.
    pub(crate) const fn page_only(mut self) -> Self {
        self.page_only = true;
        self
    }

    /// Omits the column in terminals and in the report.
    pub(crate) const fn file_only(mut self) -> Self {
        self.file_only = true;
        self.page_only()
    }

    /// Omits the column in all formats but CSV and JSON.
    pub(crate) const fn data_only(mut self) -> Self {
        self.data_only = true;
        self.file_only()
    }

    pub(crate) fn labelled(mut self, labels: &[(&str, &str)]) -> Self {
        self.labels = labels
            .iter()
            .map(|&(id, label)| (id.to_owned(), label.to_owned()))
            .collect();
        self
    }

    fn label_of(&self, cell: &Cell) -> Option<&str> {
        if self.labels.is_empty() {
            return None;
        }
        let shown = cell.without_marks().shown();
        let (_, label) = self.labels.iter().find(|(id, _)| *id == shown)?;
        Some(label)
    }

    /// Returns the header with the unit, for example `p99 (ms)`.
    pub(crate) fn title(&self) -> String {
        match self.unit {
            "" => self.header.to_string(),
            unit => format!("{} ({unit})", self.header),
        }
    }
}

impl Cell {
    pub(crate) fn text(text: impl Into<String>) -> Self {
        Cell::Text(text.into())
    }

    /// A number with three significant digits.
    pub(crate) fn number(value: Option<f64>) -> Self {
        value.map_or(Cell::Unknown, |value| Cell::Number(Number::sig3(value)))
    }

    /// A whole number.
    pub(crate) fn count(value: u64) -> Self {
        Cell::Number(Number::count(value))
    }

    pub(crate) fn phrase(shown: String, value: Cell, extras: Vec<(&'static str, Cell)>) -> Self {
        Cell::Phrase {
            shown,
            value: Box::new(value),
            extras,
            shown_extra: None,
        }
    }

    /// A text whose numbers are quantities, such as `>3,010` or `after 1.2 s`. Programs get the text.
    pub(crate) fn with_numbers(text: impl Into<String>) -> Self {
        let text = text.into();
        if !text.contains(|c: char| c.is_ascii_digit()) {
            return Cell::Text(text);
        }
        Cell::phrase(text.clone(), Cell::Text(text), Vec::new())
    }

    /// Returns the values that CSV has in extra columns, with their keys, for a cell in the column `key`.
    pub(crate) fn extra_values(&self, key: &str) -> Vec<(String, Cell)> {
        match self {
            Cell::Marked(cell, _) | Cell::Doubted(cell, _) => cell.extra_values(key),
            Cell::System(_, Some(replicas)) if key == "system" => {
                vec![("replicas".to_owned(), Cell::count(*replicas))]
            }
            Cell::System(_, Some(replicas)) => {
                vec![(format!("{key}_replicas"), Cell::count(*replicas))]
            }
            Cell::Of(_, all) => vec![(format!("{key}_of"), Cell::count(*all))],
            Cell::Phrase { extras, .. } => extras
                .iter()
                .map(|(ending, value)| (format!("{key}_{ending}"), value.clone()))
                .collect(),
            _ => Vec::new(),
        }
    }

    /// The value of a setting in a column of labels. CSV has a number without its separators.
    pub(crate) fn setting(value: &SettingValue) -> Self {
        match value {
            SettingValue::Number(number) => {
                Cell::phrase(value.to_string(), Cell::number(Some(*number)), Vec::new())
            }
            SettingValue::Word(word) => Cell::text(word),
        }
    }

    /// Puts [`MARK`] before the cell.
    pub(crate) fn marked(self, flag: Flag) -> Self {
        self.with_marks(vec![flag])
    }

    /// Puts [`MARK`] before the cell, if there are flags.
    pub(crate) fn with_marks(self, flags: Vec<Flag>) -> Self {
        match self {
            cell if flags.is_empty() => cell,
            Cell::Doubted(cell, doubts) => cell.with_marks(flags).with_doubts(doubts),
            Cell::Marked(cell, earlier) => Cell::Marked(cell, [earlier, flags].concat()),
            cell => Cell::Marked(Box::new(cell), flags),
        }
    }

    /// Returns the cell if `is_wanted`, and else an unknown one.
    pub(crate) fn only_if(self, is_wanted: bool) -> Self {
        if is_wanted { self } else { Cell::Unknown }
    }

    /// Replaces a value by a marked dash. Unlike an unknown cell, that keeps its row, its column and
    /// its macro.
    pub(crate) fn withheld_if(self, is_withheld: bool) -> Self {
        if is_withheld && self != Cell::Unknown {
            Cell::Unknown.marked(Flag::NoRatio)
        } else {
            self
        }
    }

    pub(crate) fn marked_if(self, is_marked: bool, flag: Flag) -> Self {
        if is_marked { self.marked(flag) } else { self }
    }

    /// Whether the cell has a warning mark besides that of its doubts. The same character in a
    /// user's text does not count.
    pub(crate) fn is_marked(&self) -> bool {
        matches!(
            self.without_doubts(),
            Cell::Marked(..) | Cell::PartlyMarked { .. }
        )
    }

    /// Returns the cell without its warning marks.
    pub(crate) fn unmarked(&self) -> Cell {
        self.without_marks().into_owned()
    }

    /// Like [`Cell::unmarked`], but borrows the cell where it can.
    pub(crate) fn without_marks(&self) -> Cow<'_, Cell> {
        match self {
            Cell::Marked(cell, _) | Cell::Doubted(cell, _) => cell.without_marks(),
            Cell::PartlyMarked { unmarked, .. } => Cow::Owned(Cell::text(unmarked)),
            cell => Cow::Borrowed(cell),
        }
    }

    /// Returns the sign before a value that is only a lower bound.
    pub(crate) fn lower_bound_sign(&self) -> Option<char> {
        match &*self.without_marks() {
            Cell::Number(_) | Cell::Unknown => None,
            cell => cell
                .shown()
                .chars()
                .next()
                .filter(|sign| matches!(sign, '≥' | '>')),
        }
    }

    /// Replaces the text. A mark stays, and so do the replicas of a system.
    fn set_text(&mut self, text: &str) {
        match self {
            Cell::Marked(cell, _) | Cell::Doubted(cell, _) => cell.set_text(text),
            Cell::System(name, _) => text.clone_into(name),
            Cell::PartlyMarked { flag, .. } => *self = Cell::text(text).marked(*flag),
            Cell::Phrase { .. } => *self = Cell::with_numbers(text),
            _ => *self = Cell::text(text),
        }
    }

    /// Returns the text for readers.
    pub(crate) fn shown(&self) -> String {
        match self {
            Cell::Text(text)
            | Cell::Phrase { shown: text, .. }
            | Cell::PartlyMarked { shown: text, .. } => text.clone(),
            Cell::Number(number) => with_separators(&number.digits()),
            Cell::Sparse(number) => format!("{MARK} {number}"),
            Cell::Interval(low, high) => format!("{low}–{high}"),
            Cell::BeyondTimeout => BEYOND_TIMEOUT.to_owned(),
            Cell::Unknown => UNKNOWN.to_owned(),
            Cell::System(name, _) => name.clone(),
            Cell::Of(count, all) => format!("{count}/{all}"),
            Cell::Doubted(cell, _) if cell.is_marked() => cell.shown(),
            Cell::Marked(cell, _) | Cell::Doubted(cell, _) => format!("{MARK} {}", cell.shown()),
        }
    }
}

impl Table {
    pub(crate) fn new(name: impl Into<String>, caption: Text, columns: &[Column]) -> Self {
        Table {
            name: name.into(),
            caption,
            columns: columns.to_vec(),
            ..Table::default()
        }
    }

    /// Adds a row, which must have one cell per column.
    pub(crate) fn row(&mut self, cells: Vec<Cell>) {
        debug_assert_eq!(cells.len(), self.columns.len(), "in {}", self.name);
        self.rows.push(cells);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Returns the index of the column with this key.
    pub(crate) fn position(&self, key: &str) -> Option<usize> {
        self.columns.iter().position(|column| column.key == key)
    }

    /// Adds a column with a cell for each row. The first column creates the rows.
    pub(crate) fn append_column(&mut self, column: Column, cells: impl IntoIterator<Item = Cell>) {
        for (at, cell) in cells.into_iter().enumerate() {
            if self.columns.is_empty() {
                self.rows.push(Vec::new());
            }
            self.rows[at].push(cell);
        }
        self.columns.push(column);
    }

    pub(crate) fn remove_column(&mut self, at: usize) {
        self.columns.remove(at);
        for row in &mut self.rows {
            row.remove(at);
        }
    }

    /// Removes the name of the machine and the addresses of hosts, which may reveal the author to a
    /// reviewer.
    pub(crate) fn without_identities(&self) -> Cow<'_, Table> {
        if !matches!(self.id(), Some(TableId::Environment | TableId::Hosts)) {
            return Cow::Borrowed(self);
        }
        let mut table = self.clone();
        table.rows.retain(|row| row[0] != Cell::text("host"));
        Cow::Owned(table.without_columns(|column, _| column.key == "address"))
    }

    /// Removes the columns for which `is_unwanted` holds, given the column and its cells.
    pub(crate) fn without_columns(
        mut self,
        is_unwanted: impl Fn(&Column, &[&Cell]) -> bool,
    ) -> Self {
        for at in (0..self.columns.len()).rev() {
            let cells: Vec<&Cell> = self.rows.iter().map(|row| &row[at]).collect();
            if is_unwanted(&self.columns[at], &cells) {
                self.remove_column(at);
            }
        }
        self
    }

    /// Returns the table without the columns that only programs read, and with labels in place of ids.
    pub(crate) fn for_readers(&self) -> Self {
        self.clone().into_for_readers()
    }

    pub(crate) fn into_for_readers(self) -> Self {
        let mut table = self;
        while let Some(at) = table.columns.iter().rposition(|column| column.data_only) {
            table.remove_column(at);
        }
        let note = Text::parse(FEW_SAMPLES).on_marks();
        for row in &mut table.rows {
            for (column, cell) in table.columns.iter().zip(row) {
                if let Some(label) = column.label_of(cell) {
                    cell.set_text(label);
                } else if let Cell::Sparse(number) = *cell {
                    *cell = Cell::Number(number).marked(Flag::FewSamples);
                    table.notes.retain(|other| *other != note);
                    table.notes.push(note.clone());
                }
            }
        }
        table
    }

    /// Removes the columns without any known value from all formats. ⚠ That decides the positions
    /// of the CSV columns. To hide a column from readers, [`Table::without_blanks`] is enough.
    pub(crate) fn without_empty_columns(self) -> Self {
        self.without_columns(|_, cells| are_unknown(cells))
    }
}

pub(crate) fn are_unknown(cells: &[&Cell]) -> bool {
    cells.iter().all(|cell| **cell == Cell::Unknown)
}
