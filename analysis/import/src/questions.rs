//! Collects all that a refused table leaves open, and writes one command with room for the answers.
//!
//! A reader stops at its first question. So an answer is assumed, and the files are read again,
//! until they have no further question. The command never has an option that averages rows, and it
//! guesses no unit and no metric: it has a placeholder there, with which it fails.

use std::path::PathBuf;

use telegraft_formats::csv_reader::normal_name;
use telegraft_formats::workload::printable;
use telegraft_types::shell_word;

use crate::error::{Refusal, RepeatedTrials, TableError};
use crate::names::choices::{Choices, RowKind, option, path_argument};
use crate::names::words::{Meaning, Unit};

/// Each metric may have a question of its own, and each question takes one reading of the files.
const MAX_QUESTIONS: usize = 2 * crate::MAX_METRICS;

const NAME: &str = "<NAME>";
const UNIT: &str = "<UNIT>";
const KIND: &str = "<KIND>";
const MARK: &str = "<MARK>";
const MEANING: &str = "<MEANING>";
const METRIC: &str = "<METRIC>";

/// Returns the `first` refusal with those that would follow it. `read` reads the `paths` again.
pub(crate) fn collect(
    first: Refusal,
    paths: &[PathBuf],
    given: &Choices,
    read: impl Fn(&Choices) -> Option<Refusal>,
) -> TableError {
    let mut answers = Answers {
        paths,
        given,
        assumed: given.clone(),
        words: given.command.clone(),
        options: Vec::new(),
        workarounds: Vec::new(),
        placeholders: Vec::new(),
        is_latency_assumed: false,
    };
    let mut refusals = Vec::new();
    let mut needs_edit = false;
    let mut next = Some(first);
    while let Some(mut refusal) = next.filter(|_| refusals.len() < MAX_QUESTIONS) {
        if answers.is_latency_assumed && matches!(refusal, Refusal::NoUnit(..)) {
            refusal = Refusal::NoUnitOfUnknownLatency;
        }
        let option_count = answers.options.len();
        let can_continue = answers.add(&refusal).is_some();
        let has_option = answers.options.len() > option_count;
        // A column that the user would not choose may have any fault.
        if has_option || !answers.has_assumed_metric() {
            needs_edit |= !has_option;
            refusals.push(refusal);
        }
        next = if can_continue {
            read(&answers.assumed).or_else(|| answers.read_with_labels(&read))
        } else {
            None
        };
    }
    if needs_edit {
        // The corrected file may need no workaround, and the command would still drop its column.
        let workarounds = &answers.workarounds;
        answers
            .options
            .retain(|option| !workarounds.contains(option));
    }
    TableError {
        refusals,
        needs_edit,
        command: answers.command(),
        placeholders: answers.placeholders,
    }
}

/// The answers to the questions so far.
struct Answers<'a> {
    paths: &'a [PathBuf],
    given: &'a Choices,
    /// The choices of the next reading.
    assumed: Choices,
    /// The command without the answers. The words are not quoted.
    words: Vec<String>,
    /// The options that the command gains, quoted for a shell.
    options: Vec<String>,
    /// Those of the `options` that only avoid a bad cell.
    workarounds: Vec<String>,
    placeholders: Vec<&'static str>,
    is_latency_assumed: bool,
}

impl Answers<'_> {
    /// Adds the answer to a refusal. Returns `None` if no answer can be assumed.
    fn add(&mut self, refusal: &Refusal) -> Option<()> {
        match refusal {
            Refusal::Requests | Refusal::TooMany(..) | Refusal::TimeOfTrials => {
                self.read_as_requests()
            }
            Refusal::ManyValuesOfMetric(_) => {
                self.assumed.each_row = Some(RowKind::Trial);
                self.ask(KIND, format!("--each-row '{KIND}'"));
                Some(())
            }
            Refusal::NoUnit(..) | Refusal::NoUnitOfUnknownLatency => self.ask_for_unit(),
            Refusal::DecimalMark(..) => {
                self.assume_decimal_mark('.')?;
                self.ask(MARK, format!("--decimal '{MARK}'"));
                Some(())
            }
            Refusal::SplitNumber(..) => {
                self.assume_decimal_mark(',')?;
                self.options.push("--decimal comma".to_owned());
                Some(())
            }
            Refusal::NoMetric(_, name) | Refusal::NoRequestLatency(_, name) => {
                self.ask_for_metric(Meaning::Latency, name.as_deref())
            }
            Refusal::OnlyTimes(name, _) => self.ask_for_metric(Meaning::Latency, Some(name)),
            Refusal::TwoRates(_, name) => self.ask_for_metric(Meaning::Rate, Some(name)),
            Refusal::MetricRows {
                column,
                values,
                selected,
                likeliest,
                ..
            } => self.select_metric(column, values, selected.as_deref(), likeliest),
            Refusal::MetricCell {
                name,
                is_dispensable: true,
                ..
            } => self.work_around(Meaning::Ignore, name),
            Refusal::MetricCell { name, .. } => self.assume(Meaning::Ignore, name),
            Refusal::CountCell(_, name, _) => self.work_around(Meaning::Label, name),
            Refusal::MergedCells(name, _) => self.ask_for_meaning(name, Meaning::Label),
            Refusal::TimeSeries(name) | Refusal::OtherUnit(name, _) => {
                self.ask_for_meaning(name, Meaning::Ignore)
            }
            Refusal::RepeatedTrials(repeated) => self.tell_apart(repeated),
            Refusal::Unclear(unclear) => unclear.names.iter().try_for_each(|name| {
                self.check_unmentioned(name)?;
                self.options.push(option(Meaning::Label, name));
                // Once a column is measured, another may take its place as a setting.
                self.assumed.measured.push(normal_name(name));
                Some(())
            }),
            _ => None,
        }
    }

    /// Reads the unclear columns as the command does. Returns the columns that are unclear then.
    fn read_with_labels(&mut self, read: impl Fn(&Choices) -> Option<Refusal>) -> Option<Refusal> {
        let unclear = self.assumed.measured.split_off(self.given.measured.len());
        if unclear.is_empty() {
            return None;
        }
        let labels = unclear.into_iter().map(|name| (Meaning::Label, name));
        self.assumed.names.extend(labels);
        read(&self.assumed).filter(|refusal| matches!(refusal, Refusal::Unclear(_)))
    }

    fn has_assumed_metric(&self) -> bool {
        self.placeholders.contains(&NAME) || self.placeholders.contains(&METRIC)
    }

    fn ask(&mut self, placeholder: &'static str, option: String) {
        if !self.placeholders.contains(&placeholder) {
            self.placeholders.push(placeholder);
        }
        self.options.push(option);
    }

    /// `--columns` takes each column once.
    fn check_unmentioned(&self, name: &str) -> Option<()> {
        (!self.assumed.mentions(name)).then_some(())
    }

    fn assume(&mut self, meaning: Meaning, name: &str) -> Option<()> {
        self.check_unmentioned(name)?;
        self.assumed.names.push((meaning, normal_name(name)));
        Some(())
    }

    fn assume_decimal_mark(&mut self, mark: char) -> Option<()> {
        let earlier = self.assumed.decimal.replace(mark);
        earlier.is_none().then_some(())
    }

    fn fill_in(&mut self, meaning: Meaning, name: &str) -> Option<()> {
        self.assume(meaning, name)?;
        self.options.push(option(meaning, name));
        Some(())
    }

    fn work_around(&mut self, meaning: Meaning, name: &str) -> Option<()> {
        self.workarounds.push(option(meaning, name));
        self.fill_in(meaning, name)
    }

    fn read_as_requests(&mut self) -> Option<()> {
        if self.assumed.each_row.is_some() {
            return None;
        }
        self.assumed.each_row = Some(RowKind::Request);
        self.options.push("--each-row request".to_owned());
        Some(())
    }

    fn ask_for_unit(&mut self) -> Option<()> {
        if self.assumed.unit.is_some() {
            return None;
        }
        // In the smallest unit, no latency is taken for a Unix time.
        self.assumed.unit = Some(Unit::Ns);
        self.assumed.is_unit_assumed = true;
        self.ask(UNIT, format!("--columns unit='{UNIT}'"));
        Some(())
    }

    fn ask_for_metric(&mut self, meaning: Meaning, likeliest: Option<&str>) -> Option<()> {
        if self.placeholders.contains(&NAME) {
            return None;
        }
        self.ask(NAME, option(meaning, NAME));
        self.is_latency_assumed = meaning.is_latency();
        self.assume(meaning, likeliest?)
    }

    /// For a column of which each meaning would average some rows.
    fn ask_for_meaning(&mut self, name: &str, assumed: Meaning) -> Option<()> {
        self.assume(assumed, name)?;
        self.ask(MEANING, option(format!("'{MEANING}'"), name));
        Some(())
    }

    fn tell_apart(&mut self, repeated: &RepeatedTrials) -> Option<()> {
        match &repeated.missed_setting {
            Some(name) => self.fill_in(Meaning::Label, name),
            // Each meaning of the trial numbers would average the rows, so the command has none.
            None => (repeated.trial_names.iter())
                .try_for_each(|name| self.assume(Meaning::Ignore, name)),
        }
    }

    /// Begins a new command, because `report` has no `--where`, and `--columns` may contradict the
    /// selection.
    fn select_metric(
        &mut self,
        column: &str,
        values: &str,
        selected: Option<&str>,
        likeliest: &str,
    ) -> Option<()> {
        if self.has_assumed_metric() {
            return None;
        }
        let mut kept = self.given.clone();
        let reassigned = [column, values].map(normal_name);
        for choices in [&mut kept, &mut self.assumed] {
            choices.names.retain(|(meaning, name)| {
                !meaning.is_rate_or_latency() && !reassigned.contains(name)
            });
        }
        self.words = vec!["telegraft".to_owned(), "table".to_owned()];
        self.words
            .extend(self.paths.iter().map(|path| path_argument(path)));
        self.words.extend(kept.arguments());
        // The user may have said so already.
        self.read_as_requests();
        self.fill_in(Meaning::Latency, values)?;
        let filter = |metric| format!("--where {}", quoted(&format!("{column}={metric}")));
        match selected {
            Some(metric) => self.options.push(filter(metric)),
            None => {
                self.ask(METRIC, filter(METRIC));
                self.assumed
                    .filters
                    .push((column.to_owned(), likeliest.to_owned()));
            }
        }
        Some(())
    }

    fn command(&self) -> Option<String> {
        if self.options.is_empty() {
            return None;
        }
        let mut words: Vec<String> = self.words.iter().map(|word| quoted(word)).collect();
        let end_of_options = words.iter().position(|word| word == "--");
        let at = end_of_options.unwrap_or(words.len());
        words.insert(at, self.options.join(" "));
        Some(words.join(" "))
    }
}

fn quoted(word: &str) -> String {
    shell_word(printable(word))
}
