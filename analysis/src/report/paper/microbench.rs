//! The paper's section on microbenchmarks, from criterion's directory.

use std::path::{Path, PathBuf};

use super::author::Manuscript;
use super::floats::{float, table_float};
use super::generated::GeneratedFile;
use super::latex::paragraph;
use crate::AnalysisError;
use crate::input::criterion::{self, is_criterion};
use crate::input::locate::unreadable;
use crate::report::document::{TableId, Text};
use crate::report::microbench::compose;

/// The macro that makes `main.tex` show the section.
pub(super) const SWITCH: &str = "HasParts";

/// Separates criterion's directory from the results.
pub(super) fn split_off(paths: &[PathBuf]) -> Result<(Option<&Path>, Vec<PathBuf>), AnalysisError> {
    let (criterion, results): (Vec<_>, Vec<_>) = paths.iter().partition(|path| is_criterion(path));
    match criterion[..] {
        [.., last] if results.is_empty() || criterion.len() > 1 => {
            let reason = "a paper needs results, plus at most one criterion directory";
            Err(unreadable(last, reason.to_owned()).into())
        }
        _ => Ok((
            criterion.first().map(|path| path.as_path()),
            results.into_iter().cloned().collect(),
        )),
    }
}

/// Tells the author how to add a benchmark group, or the whole section if `main.tex` lacks it.
pub(super) fn advice(manuscript: &Manuscript<'_>) -> String {
    if !manuscript.inputs("parts") {
        return "main.tex has no section on microbenchmarks. Add \\input{generated/parts} to it."
            .to_owned();
    }
    "\\input{generated/part-GROUP} adds the plot and the table of a group of benchmarks.".to_owned()
}

/// Returns the files. The section has only the overview; the author can
/// add any group.
pub(super) fn files(directory: &Path) -> Result<Vec<GeneratedFile>, AnalysisError> {
    let (document, _) = compose(&criterion::read(directory, None)?, None);
    let sentences: Vec<_> = document.summary().sentences().map(Text::terminal).collect();
    let section = format!(
        "{} Table~\\ref{{tab:parts}} lists the fastest and the slowest benchmark of each group.\n\n{}",
        paragraph(&Text::plain(sentences.join(" "))).trim_end(),
        document
            .table(TableId::Parts)
            .cloned()
            .map_or_default(table_float)
    );
    let mut files = vec![GeneratedFile::tex("parts", &section)];
    for group in &document.sections {
        let is_in_group = |name: &str| name.split('_').next() == Some(&group.anchor);
        let mut figures = document.figures();
        figures.retain(|figure| is_in_group(&figure.name));
        let floats: String = figures
            .iter()
            .map(|figure| float(&figure.name, figure))
            .collect();
        let table = document
            .tables()
            .into_iter()
            .find(|table| table.name == group.anchor)
            .map(|table| table_float(table.brief()));
        files.push(GeneratedFile::tex(
            &group.anchor,
            &(floats + &table.unwrap_or_default()),
        ));
        files.extend(
            figures
                .iter()
                .map(|figure| GeneratedFile::plot(&figure.name, figure)),
        );
    }
    Ok(files)
}
