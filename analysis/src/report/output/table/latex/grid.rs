//! Arranges a table's cells in columns with headings: upright, or with its metrics in the rows.

use std::cell::OnceCell;
use std::iter::repeat_n;
use std::rc::Rc;

use super::content::{Content, Numbers, widest};
use super::row_headings::HeadingParts;
use crate::report::document::{Cell, Column, ColumnKind, Role, Table};

/// A heading of up to this width stays on one line, if there is room.
const MAX_UNBROKEN_HEADING: usize = 12;

/// A table of texts with more columns is a list of settings, which together name a row.
const MAX_TEXT_VALUES: usize = 10;

/// A heading gets a third line only if two lines of this width are not enough.
const MAX_HEADING_WIDTH: usize = 18;

/// Where a confidence interval stands, seen from its value.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum IntervalPosition {
    Beside,
    Below,
}

pub(super) struct Grid {
    /// The columns that name the rows.
    pub(super) labels: Rc<[GridColumn]>,
    pub(super) values: Vec<GridColumn>,
    pub(super) row_count: usize,
}

#[derive(Clone)]
pub(super) struct GridColumn {
    /// The whole heading with its unit, on one line.
    pub(super) title: Content,
    /// The heading that the column shares with its neighbours. May be empty.
    pub(super) span: Content,
    /// The lines of its own heading.
    pub(super) head: Vec<Content>,
    /// The same in shorter lines, for a table that lacks room.
    pub(super) narrow_head: Option<Vec<Content>>,
    pub(super) kind: ColumnKind,
    pub(super) cells: Vec<Content>,
    /// The confidence interval below each cell. It is empty where there is none.
    pub(super) below: Vec<Content>,
    /// What a label adds to lines above rows that list all labels.
    pub(super) listed: OnceCell<HeadingParts>,
    /// What a label adds to lines above rows that name only unusual values.
    pub(super) differences: OnceCell<HeadingParts>,
}

/// The index of a table's column of values, and that of their confidence intervals.
#[derive(Clone, Copy)]
struct Measure {
    value: usize,
    interval: Option<usize>,
}

impl Grid {
    /// Returns a grid for each of the `positions`.
    pub(super) fn upright(table: &Table, positions: &[IntervalPosition]) -> Vec<Grid> {
        let labels = (0..label_count(table)).map(|at| own_column(table, at));
        let mut columns = Vec::new();
        let measures = measures(table);
        let group = |measure: &Measure| table.columns[measure.value].group.as_ref();
        let share_heading = |one: &Measure, next: &Measure| {
            let headings = group(one).zip(group(next));
            headings.is_some_and(|(one, next)| one.heading == next.heading)
        };
        for neighbours in measures.chunk_by(share_heading) {
            for (measure, column) in neighbours.iter().zip(spanned_columns(table, neighbours)) {
                let intervals = measure.interval.map(|at| contents(table, at));
                columns.push((column, intervals));
            }
        }
        let grid =
            |((labels, columns), position): ((_, Vec<(GridColumn, _)>), &IntervalPosition)| {
                let mut values = Vec::new();
                for (column, intervals) in columns {
                    values.extend(column.with_intervals(intervals, *position, table));
                }
                if table.has_metric_rows {
                    values.iter_mut().for_each(GridColumn::centre);
                }
                Grid::new(labels, values, table.rows.len())
            };
        let copies = repeat_n((labels.collect(), columns), positions.len());
        copies.zip(positions).map(grid).collect()
    }

    /// Returns a row for each column of values. The cells that named the rows become the headings.
    pub(super) fn transposed(table: &Table, position: IntervalPosition) -> Grid {
        let measures = measures(table);
        let labels = &table.columns[..label_count(table)];
        let columns: Vec<&Column> = measures
            .iter()
            .map(|one| &table.columns[one.value])
            .collect();
        let titles = columns.iter().map(|column| row_title(column, &columns));
        let mut stub = GridColumn::new(ColumnKind::Text, titles.collect());
        let mut span = Content::default();
        match labels {
            [only] if table.rows.len() > 1 => span = title(only),
            _ => stub.head = labels.iter().map(title).collect(),
        }
        if let Some(heading) = shared_heading(&columns).filter(|_| stub.head.is_empty())
            && shared_unit(&columns).is_some()
        {
            stub.head = vec![heading];
            stub.cells = columns.iter().map(|column| member(column)).collect();
        }
        let has_intervals = measures.iter().any(|one| one.interval.is_some());
        let mut values = Vec::new();
        for row in &table.rows {
            let cells = measures.iter().map(|one| content(table, row, one.value));
            let column = GridColumn {
                span: span.clone(),
                head: (0..labels.len())
                    .map(|at| content(table, row, at))
                    .collect(),
                ..GridColumn::new(ColumnKind::Number, cells.collect())
            };
            let interval = |one: &Measure| one.interval.map_or_default(|at| Content::of(&row[at]));
            let intervals = has_intervals.then(|| measures.iter().map(interval).collect());
            values.extend(column.with_intervals(intervals, position, table));
        }
        if shared_unit(&columns).is_none() {
            values.iter_mut().for_each(GridColumn::centre);
        }
        Grid::new(Rc::new([stub]), values, measures.len())
    }

    /// A row without any interval gets no second line for its dashes.
    fn new(labels: Rc<[GridColumn]>, mut values: Vec<GridColumn>, row_count: usize) -> Grid {
        let dash = Content::of(&Cell::Unknown).in_parentheses();
        let empty = Content::default();
        for row in 0..row_count {
            let mut below = values.iter().map(|column| &column.below[row]);
            if below.all(|interval| interval.is_empty() || *interval == dash) {
                for column in &mut values {
                    column.below[row] = empty.clone();
                }
            }
        }
        Grid {
            labels,
            values,
            row_count,
        }
    }

    /// Whether a row has all the labels of the row above.
    pub(super) fn has_rows_with_equal_labels(&self) -> bool {
        let repeats =
            |label: &GridColumn, row: usize| label.cells[row].text == label.cells[row - 1].text;
        (1..self.row_count).any(|row| self.labels.iter().all(|label| repeats(label, row)))
    }

    pub(super) fn has_intervals_below(&self) -> bool {
        self.values.iter().any(|column| widest(&column.below) > 0)
    }
}

impl GridColumn {
    fn new(kind: ColumnKind, cells: Vec<Content>) -> GridColumn {
        GridColumn {
            title: Content::default(),
            span: Content::default(),
            head: Vec::new(),
            narrow_head: None,
            kind,
            below: vec![Content::default(); cells.len()],
            cells,
            listed: OnceCell::new(),
            differences: OnceCell::new(),
        }
    }

    /// Numbers of different units are not compared, so they need no common decimal point.
    fn centre(&mut self) {
        for cell in &mut self.cells {
            cell.digits = None;
        }
    }

    /// Returns the column, and a second one if the intervals stand beside their values.
    fn with_intervals(
        mut self,
        intervals: Option<Vec<Content>>,
        position: IntervalPosition,
        table: &Table,
    ) -> Vec<GridColumn> {
        let Some(intervals) = intervals else {
            return vec![self];
        };
        if position == IntervalPosition::Beside {
            let beside = GridColumn {
                span: self.span.clone(),
                head: vec![Content::plain(&interval_name(table))],
                ..GridColumn::new(ColumnKind::Interval, intervals)
            };
            return vec![self, beside];
        }
        for (row, interval) in intervals.iter().enumerate() {
            let has_only_dashes = interval.is_dash() && self.cells[row].is_dash();
            if !interval.is_empty() && !has_only_dashes {
                self.below[row] = interval.in_parentheses();
            }
        }
        vec![self]
    }

    /// Breaks a heading that is wider than the cells. The unit gets its own line.
    fn set_head(&mut self, heading: &Content, unit: &str) {
        let needed = widest(&self.cells).max(heading.widest_word());
        let lines = |min_width: usize| {
            let min_width = needed.clamp(min_width, MAX_HEADING_WIDTH);
            let width = (min_width..MAX_HEADING_WIDTH).find(|at| heading.line_count(*at) <= 2);
            let mut lines = heading.wrapped(width.unwrap_or(MAX_HEADING_WIDTH));
            lines.retain(|line| !line.is_empty());
            lines.extend((!unit.is_empty()).then(|| Content::plain(unit).in_parentheses()));
            lines
        };
        self.head = lines(MAX_UNBROKEN_HEADING);
        self.narrow_head = Some(lines(1));
    }
}

/// Returns the heading of the confidence intervals, which a user may have renamed.
pub(super) fn interval_name(table: &Table) -> String {
    let mut columns = table.columns.iter();
    let own = columns.find(|column| column.is_confidence_interval);
    let usual = Column::confidence_interval("", "");
    own.unwrap_or(&usual).header.to_string()
}

pub(super) fn interval_count(table: &Table) -> usize {
    let measures = measures(table);
    measures.iter().filter_map(|one| one.interval).count()
}

/// Returns the number of leading columns that name a row. In a narrow table of texts, only the first does.
fn label_count(table: &Table) -> usize {
    let is_label = |column: &&Column| {
        let is_value = matches!(column.role, Role::Value | Role::Outcome);
        column.is_setting || (column.kind == ColumnKind::Text && !is_value)
    };
    match table.columns.iter().take_while(is_label).count() {
        count if count < table.columns.len() => count,
        all if all > MAX_TEXT_VALUES => all - 1,
        all => usize::from(all > 1),
    }
}

/// Pairs each column of values with its confidence intervals: the next column, or a later one that
/// has its key with `_95`.
fn measures(table: &Table) -> Vec<Measure> {
    let mut measures: Vec<Measure> = Vec::new();
    for (at, column) in table.columns.iter().enumerate().skip(label_count(table)) {
        let is_its_value = |measure: &&mut Measure| {
            let is_previous = column.is_confidence_interval && measure.value + 1 == at;
            let has_its_key = column.kind == ColumnKind::Interval
                && table.columns[measure.value].key == column.key.replace("_95", "");
            measure.interval.is_none() && (is_previous || has_its_key)
        };
        match measures.iter_mut().rfind(is_its_value) {
            Some(measure) => measure.interval = Some(at),
            None => measures.push(Measure {
                value: at,
                interval: None,
            }),
        }
    }
    measures
}

fn contents(table: &Table, at: usize) -> Vec<Content> {
    let numbers = numbers(table, at);
    let mut contents = Vec::new();
    for rows in table.rows.chunk_by(|one, next| one[at] == next[at]) {
        let content = Content::with_numbers(&rows[0][at], numbers);
        contents.resize(contents.len() + rows.len(), content);
    }
    contents
}

fn content(table: &Table, row: &[Cell], at: usize) -> Content {
    Content::with_numbers(&row[at], numbers(table, at))
}

fn numbers(table: &Table, at: usize) -> Numbers {
    if table.columns[at].is_setting {
        Numbers::None
    } else if at < label_count(table) {
        Numbers::Grouped
    } else {
        Numbers::Punctuated
    }
}

/// Returns the whole header of a column, or a part of it.
fn heading(column: &Column, text: &str) -> Content {
    if column.has_numeric_header {
        Content::words(text, Numbers::All)
    } else {
        Content::plain(text)
    }
}

fn title(column: &Column) -> Content {
    heading(column, &column.title())
}

/// Names a column that has become a row. A title that several have, such as `ratio`, gets its group's heading.
fn row_title(column: &Column, all: &[&Column]) -> Content {
    let own = column.title();
    let is_shared = all.iter().filter(|other| other.title() == own).count() > 1;
    match &column.group {
        Some(group) if is_shared => Content::plain(&format!("{} {own}", group.heading)),
        _ => title(column),
    }
}

fn member(column: &Column) -> Content {
    let name = column.group.as_ref().map(|group| &group.member);
    heading(column, name.unwrap_or(&column.header))
}

fn own_column(table: &Table, at: usize) -> GridColumn {
    let column = &table.columns[at];
    let mut own = GridColumn::new(column.kind, contents(table, at));
    own.title = title(column);
    let header = heading(column, &column.header);
    own.set_head(&header, column.unit);
    own
}

/// Returns the columns of one group. Alone, a column keeps its whole heading.
fn spanned_columns(table: &Table, neighbours: &[Measure]) -> Vec<GridColumn> {
    let columns: Vec<&Column> = neighbours
        .iter()
        .map(|one| &table.columns[one.value])
        .collect();
    let span = shared_heading(&columns);
    let has_one_unit = shared_unit(&columns).is_some();
    let mut spanned = Vec::new();
    for (measure, column) in neighbours.iter().zip(&columns) {
        let mut own = own_column(table, measure.value);
        if let Some(span) = &span {
            own.span = span.clone();
            own.set_head(&member(column), if has_one_unit { "" } else { column.unit });
        }
        spanned.push(own);
    }
    spanned
}

/// Returns the heading of several columns of one group, with their unit if they share it.
fn shared_heading(columns: &[&Column]) -> Option<Content> {
    let [first, _, ..] = columns else {
        return None;
    };
    let heading = &first.group.as_ref()?.heading;
    let mut groups = columns.iter().map(|column| column.group.as_ref());
    if !groups.all(|group| group.is_some_and(|group| group.heading == *heading)) {
        return None;
    }
    Some(match shared_unit(columns) {
        None | Some("") => Content::plain(heading),
        Some(unit) => Content::plain(&format!("{heading} ({unit})")),
    })
}

fn shared_unit(columns: &[&Column]) -> Option<&'static str> {
    let unit = columns.first()?.unit;
    columns.iter().all(|one| one.unit == unit).then_some(unit)
}
