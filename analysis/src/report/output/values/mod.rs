//! Writes the numbers of a report as LaTeX macros, such as `\ThreeReplicasWriteHeavyThroughput`.
//!
//! ⚠ A macro that fits several values gives a LaTeX error, which lists the macros that fit one. So no
//! macro changes its meaning if results are added or reordered.
//!
//! | file | contents |
//! |---|---|
//! | `quantities.rs` | the values, which end the names |
//! | `names.rs` | the names of a configuration, which begin them |
//! | `scope.rs` | the values that each macro fits |
//! | `spelling.rs` | words and numbers as letters |
//! | `lookup.rs`, `lookup.tex` | the cells of all tables, for `\TelegraftValue` |
//! | `own_table.rs` | the same for one table of `telegraft table` |
//! | `string_pool.rs` | which macros a very large file omits |
//! | `preamble.tex` | the commands for the errors |

mod lookup;
mod names;
mod own_table;
mod quantities;
mod scope;
mod spelling;
mod string_pool;

use std::fmt::Write as _;

use lookup::Lookup;
pub(crate) use lookup::{KeyedReport, key_comments};
use names::Varying;
pub(crate) use own_table::own_table_file;
use quantities::Block;
use rustc_hash::FxHashSet;
use scope::{Scope, ValueId};
pub(crate) use spelling::camel_case;
use string_pool::Line;
use telegraft_formats::results::RunLine;

use crate::prose::text_if;
use crate::report::context::Context;
use crate::report::document::Cell;
use crate::report::document::text::one_line;
use crate::report::output::latex_cell::latex;
use crate::report::sections::finding::Finding;

const PREAMBLE: &str = include_str!("preamble.tex");

const ERRORS_HEADING: &str = "These names fit several values or lack a confidence interval, so LaTeX reports their use as an error.";

/// The most macros that an error lists.
const MAX_LISTED: usize = 12;

/// The content of `values.tex`.
#[derive(Debug, Default)]
pub(crate) struct ValuesFile {
    /// Empty if there are no numbers.
    pub(crate) text: String,
    /// What its author must know.
    pub(crate) notes: Vec<String>,
}

/// The values of one experiment.
pub(crate) struct Values<'a> {
    /// Begins a second set of its macros, which depends on no other experiment.
    prefix: Option<String>,
    blocks: Vec<Block<'a>>,
    /// Only the macros with the prefix have it. The others sum up all stress runs.
    stress: Block<'a>,
    summary_rows: Vec<&'a RunLine>,
}

impl<'a> Values<'a> {
    pub(crate) fn new(context: &Context<'a>, prefix: Option<String>, findings: &[Finding]) -> Self {
        let mut blocks = quantities::blocks(context, findings);
        blocks.push(quantities::versions(context));
        Values {
            blocks,
            stress: quantities::stress(context),
            summary_rows: quantities::summary_rows(context),
            prefix,
        }
    }

    fn scope(&self) -> Scope<'_> {
        Scope::new(self.blocks.iter().chain([&self.stress]).collect(), None)
    }

    /// Returns LaTeX comments with the macro of each number that the findings state.
    pub(crate) fn quoted_macros(&self) -> String {
        let scope = self.scope();
        let prefix = self.prefix.as_deref().unwrap_or_default();
        let mut comments = Vec::new();
        for id in scope.ids() {
            let value = scope.value(id);
            if value.is_quoted
                && value.cell != Cell::Unknown
                && let Some(name) = scope.best_macro(id)
            {
                let shown = value.cell.shown();
                let mark = text_if(!value.reasons.is_empty(), "†");
                comments.push(format!("% \\{prefix}{name}{{}} is {shown}{mark}\n"));
            }
        }
        // The order of the directories must not change the file.
        comments.sort();
        comments.concat()
    }
}

/// `whole` has all results.
pub(crate) fn file(
    whole: &Context<'_>,
    experiments: &[Values<'_>],
    reports: &[KeyedReport<'_>],
) -> ValuesFile {
    let (mut lines, lookup) = rayon::join(
        || macros(whole, experiments),
        || Lookup::of_reports(reports),
    );
    if lines.is_empty() {
        return ValuesFile::default();
    }
    let notes = string_pool::fit(&mut lines, lookup.name_bytes);
    let mut text = PREAMBLE.to_owned();
    text.extend(notes.iter().map(|note| heading(note).text));
    text.extend(lines.into_iter().map(|line| line.text));
    text += &lookup.text;
    ValuesFile { text, notes }
}

/// Returns the definitions of the macros, and then those that give errors.
fn macros(whole: &Context<'_>, experiments: &[Values<'_>]) -> Vec<Line> {
    let mut writer = Writer::default();
    // For each block of all experiments, the prefixed macro of each of its values.
    let mut prefixed: Vec<Vec<Option<String>>> = Vec::new();
    for experiment in experiments {
        let Some(prefix) = &experiment.prefix else {
            prefixed.extend(experiment.blocks.iter().map(|_| Vec::new()));
            continue;
        };
        let scope = experiment.scope();
        let best = |id| Some(format!("{prefix}{}", scope.best_macro(id)?));
        writer.write(&scope, prefix, best);
        for (at, block) in experiment.blocks.iter().enumerate() {
            prefixed.push((0..block.values.len()).map(|nth| best((at, nth))).collect());
        }
    }

    let stress = quantities::stress(whole);
    let blocks = experiments.iter().flat_map(|experiment| &experiment.blocks);
    let rows = experiments.iter().flat_map(|one| &one.summary_rows);
    let varying = (experiments.len() > 1).then(|| Varying::among(rows.copied()));
    let scope = Scope::new(blocks.chain([&stress]).collect(), varying.as_ref());
    writer.write(&scope, "", |id: ValueId| {
        let own = prefixed.get(id.0).and_then(|block| block.get(id.1));
        own.cloned().unwrap_or_else(|| scope.best_macro(id))
    });

    let mut lines = writer.definitions;
    if !writer.errors.is_empty() {
        lines.push(heading(ERRORS_HEADING));
        lines.extend(writer.errors);
    }
    lines
}

#[derive(Default)]
struct Writer {
    definitions: Vec<Line>,
    errors: Vec<Line>,
    /// TeX allows only one definition of each.
    names: FxHashSet<String>,
}

impl Writer {
    /// Appends the macros of a scope. `best` returns the macro that an error recommends for a value.
    fn write(&mut self, scope: &Scope<'_>, prefix: &str, best: impl Fn(ValueId) -> Option<String>) {
        for (at, block) in scope.blocks.iter().enumerate() {
            let mut names = scope.usual_macros(at);
            let recommended = (0..block.values.len()).filter_map(|nth| {
                let name = scope.best_macro((at, nth))?;
                (best((at, nth))? == format!("{prefix}{name}")).then_some(name)
            });
            names.extend(recommended);
            let mut definitions = Vec::new();
            for name in names {
                let fits = scope.fits(&name);
                // A built-in suite keeps the name, and its own block defines it.
                if matches!(fits, [(other, _)] if *other != at) {
                    continue;
                }
                let name = format!("{prefix}{name}");
                if self.names.contains(&name) {
                    continue;
                }
                let is_dispensable = fits.iter().all(|id| scope.value(*id).is_dispensable());
                let line = |text| Line {
                    text,
                    name_bytes: name.len(),
                    is_dispensable,
                };
                let mut known = fits.to_vec();
                known.retain(|id| scope.value(*id).cell != Cell::Unknown);
                if known.is_empty() {
                    if name.ends_with("Interval") {
                        self.errors
                            .push(line(format!("\\TelegraftNoInterval{{\\{name}}}\n")));
                    }
                } else if let [only] = fits {
                    definitions.push(line(definition(&name, scope.value(*only))));
                } else {
                    let alternatives: Vec<String> = known.into_iter().filter_map(&best).collect();
                    self.errors.push(line(error(&name, &alternatives)));
                }
                self.names.insert(name);
            }
            if !definitions.is_empty() {
                self.definitions.push(heading(&one_line(&block.title)));
                self.definitions.extend(definitions);
            }
        }
    }
}

fn heading(title: &str) -> Line {
    Line {
        text: format!("\n% {title}\n"),
        ..Line::default()
    }
}

fn definition(name: &str, value: &quantities::Value) -> String {
    let number = match &value.cell {
        cell @ (Cell::Number(_) | Cell::Sparse(_)) => latex(cell),
        // The dash of an interval, or a text such as `>timeout`, must look the same in math mode.
        text => format!("\\mbox{{{}}}", latex(text)),
    };
    match &value.reasons[..] {
        [] => format!("\\newcommand{{\\{name}}}{{{number}}}\n"),
        reasons => format!(
            "\\newcommand{{\\{name}}}{{{number}\\TelegraftMark}} % {}\n",
            reasons.join("; ")
        ),
    }
}

fn error(name: &str, alternatives: &[String]) -> String {
    let listed = alternatives.iter().take(MAX_LISTED);
    let mut list: String = listed.map(|name| format!("\\do\\{name}")).collect();
    match alternatives.len() {
        0 => list += "\\MessageBreak none, so rename a workload or a directory",
        count if count > MAX_LISTED => {
            let more = count - MAX_LISTED;
            let _ = write!(list, "\\MessageBreak and {more} more in values.tex");
        }
        _ => {}
    }
    format!("\\TelegraftAmbiguous{{\\{name}}}{{{list}}}\n")
}
