//! Writes the files of a report.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::Path;

use rayon::prelude::*;

use super::html::html;
use super::own_files;
use super::table;
use crate::plots::PNG_SCALE;
use crate::report::document::{Document, MICROBENCH_PREFIX, TableId};
use crate::report::query::is_saved_table;
use crate::{AnalysisError, io_failure};

/// The directory of the tables.
pub(super) const TABLES: &str = "tables";

/// The directory of the plots.
pub(super) const PLOTS: &str = "plots";

/// The name of the file with the summary's numbers as LaTeX macros.
const VALUES: &str = "values";

/// The extensions of a table's files.
const TABLE_EXTENSIONS: [&str; 3] = ["md", "tex", "csv"];

/// The report as Markdown.
pub(super) const MARKDOWN: &str = "report.md";
const PAGE: &str = "report.html";

/// Writes `report.md`, `report.html`, `tables/` and `plots/` into `out`, which is created if
/// necessary. Existing files change only after all new files are written. Then the new files
/// replace the old ones, and tables and plots that only an earlier report had are removed. Files
/// that are not from a report stay. A file of `telegraft table` takes the place of the report's.
///
/// # Errors
/// If a file that is not from a report has one of these names, a directory cannot be created, or a
/// file cannot be written or removed.
pub(crate) fn write(
    document: &Document,
    markdown: &str,
    values: &str,
    with_png: bool,
    out: &Path,
) -> Result<(), AnalysisError> {
    let mut files = files(document, markdown);
    for figure in document.figures() {
        let name = format!("{PLOTS}/{}.png", figure.name);
        // A user's document may link to the PNG of an earlier report, so it is kept up to date.
        if with_png || own_files::is_plot(&out.join(&name)) {
            files.push((name, figure.drawing.png(PNG_SCALE)));
        }
    }
    if !values.is_empty() {
        files.push((format!("{TABLES}/{VALUES}.tex"), values.into()));
    }
    files.retain(|(name, _)| !(name.starts_with(TABLES) && is_saved_table(&out.join(name))));
    for (name, _) in &files {
        let path = out.join(name);
        let is_ours = match name.as_str() {
            MARKDOWN => own_files::is_markdown(&path),
            PAGE => own_files::is_page(&path),
            _ if name.starts_with(PLOTS) => own_files::is_plot(&path),
            _ => is_report_table(&path),
        };
        if !is_ours && fs::symlink_metadata(&path).is_ok() {
            return Err(AnalysisError::Foreign { path });
        }
    }
    fs::create_dir_all(out).map_err(io_failure("make", out))?;
    let staging = tempfile::Builder::new()
        .prefix(".report-")
        .tempdir_in(out)
        .map_err(io_failure("write into", out))?;
    for directory in [TABLES, PLOTS] {
        let path = staging.path().join(directory);
        fs::create_dir(&path).map_err(io_failure("make", &path))?;
    }
    files.par_iter().try_for_each(|(name, content)| {
        fs::write(staging.path().join(name), content).map_err(io_failure("write", &out.join(name)))
    })?;
    // An fsync after all writes is quicker than one between them.
    files.par_iter().try_for_each(|(name, _)| {
        let file = File::options().write(true).open(staging.path().join(name));
        let synced = file.and_then(|file| file.sync_all());
        synced.map_err(io_failure("write", &out.join(name)))
    })?;
    for (name, _) in &files {
        let path = out.join(name);
        let directory = path.parent().unwrap_or(out);
        fs::create_dir_all(directory).map_err(io_failure("make", directory))?;
        fs::rename(staging.path().join(name), &path).map_err(io_failure("write", &path))?;
    }
    let written: BTreeSet<&str> = files.iter().map(|(name, _)| name.as_str()).collect();
    let is_table = |path: &Path| has_table_name(path) && is_report_table(path);
    remove_stale(out, TABLES, &written, is_table)?;
    remove_stale(out, PLOTS, &written, own_files::is_plot)
}

/// Returns the name and content of each file.
fn files(document: &Document, markdown: &str) -> Vec<(String, Vec<u8>)> {
    let plots = document.figures().into_par_iter().flat_map_iter(|figure| {
        let name = |extension| format!("{PLOTS}/{}.{extension}", figure.name);
        let plot = figure.standalone();
        [
            (name("pdf"), plot.pdf()),
            (name("svg"), plot.svg().into_bytes()),
        ]
    });
    let tables = document.tables().into_par_iter().flat_map_iter(|table| {
        debug_assert!(!table.title().is_empty(), "{} has no title", table.name);
        let files = table::files(table).into_iter();
        files.map(|(name, text)| (format!("{TABLES}/{name}"), text.into_bytes()))
    });
    let (page, others): (String, Vec<_>) = rayon::join(
        || html(&super::page::arrange(document)),
        || plots.chain(tables).collect(),
    );
    let reports = [
        (MARKDOWN.to_owned(), markdown.into()),
        (PAGE.to_owned(), page.into_bytes()),
    ];
    reports.into_iter().chain(others).collect()
}

/// Removes the files of earlier reports in `directory` below `out`, except those that were just
/// `written`.
fn remove_stale(
    out: &Path,
    directory: &str,
    written: &BTreeSet<&str>,
    is_ours: impl Fn(&Path) -> bool,
) -> Result<(), AnalysisError> {
    // The directory may not exist.
    let Ok(entries) = fs::read_dir(out.join(directory)) else {
        return Ok(());
    };
    let old = entries.flatten().filter(|entry| {
        let is_file = entry.file_type().is_ok_and(|kind| kind.is_file());
        let name = format!("{directory}/{}", entry.file_name().to_string_lossy());
        is_file && !written.contains(name.as_str()) && is_ours(&entry.path())
    });
    // Find all files before removing one: a table's LaTeX file identifies its other files, too.
    for path in old.map(|entry| entry.path()).collect::<Vec<_>>() {
        fs::remove_file(&path).map_err(io_failure("remove an earlier report's", &path))?;
    }
    Ok(())
}

/// Whether a report wrote this file of a table. If `telegraft table` has replaced the LaTeX file
/// that identifies the others, only a complete set of files is taken for a report's.
fn is_report_table(path: &Path) -> bool {
    let exists = |extension: &&str| path.with_extension(extension).exists();
    let is_identified =
        !is_saved_table(&path.with_extension("tex")) || TABLE_EXTENSIONS.iter().all(exists);
    own_files::is_table(path) && !is_saved_table(path) && is_identified
}

/// Whether a report can have a table with this name.
fn has_table_name(path: &Path) -> bool {
    let has_extension = |extension: &&str| path.extension() == Some(extension.as_ref());
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    // Only a report on criterion's groups has such tables, and it has an overview too.
    let is_microbenchmark =
        stem.starts_with(MICROBENCH_PREFIX) && path.with_file_name("parts.tex").exists();
    let has_name = is_microbenchmark || stem == VALUES || TableId::of_name(&stem).is_some();
    has_name && TABLE_EXTENSIONS.iter().any(has_extension)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::io;

    use std::path::PathBuf;

    use super::*;
    use crate::plots::{Heading, sweep};
    use crate::report::document::Text;
    use crate::report::document::{Cell, Column, Table};
    use crate::report::document::{Figure, Section};
    use crate::report::output::markdown::markdown;

    fn document(table_name: &'static str, name: &str) -> Document {
        let mut section = Section::new("results", "Results");
        let mut table = Table::new(table_name, Text::default(), &[Column::text("a", "a")]);
        table.row(vec![Cell::text("b")]);
        section.table(table);
        let plot = sweep::draw(&sweep::Sweep {
            heading: Heading {
                name: name.to_owned(),
                title: String::new(),
            },
            ..Default::default()
        });
        section.figures(vec![Figure {
            name: name.to_owned(),
            title: plot.title,
            alt: plot.alt,
            caption: Text::default(),
            set_up: String::new(),
            notes: Text::default(),
            drawing: plot.drawing.into(),
            command: String::new(),
        }]);
        Document {
            title: String::new(),
            headline: None,
            lead: Vec::new(),
            sections: vec![section],
        }
    }

    fn names(directory: &Path) -> Vec<String> {
        let entries = fs::read_dir(directory).expect("it is there");
        let name = |entry: io::Result<fs::DirEntry>| {
            let entry = entry.expect("it can be read");
            entry.file_name().to_string_lossy().into_owned()
        };
        let mut names: Vec<String> = entries.map(name).collect();
        names.sort();
        names
    }

    fn report(table: &'static str, plot: &str, out: &Path) -> Result<(), AnalysisError> {
        let document = document(table, plot);
        let with_png = false;
        write(&document, &markdown(&document), "", with_png, out)
    }

    #[test]
    fn only_files_of_earlier_reports_are_removed() {
        let out = tempfile::tempdir().expect("there is a directory");
        let tables = out.path().join(TABLES);
        let plots = out.path().join(PLOTS);
        report("slos", "old", out.path()).expect("it can be written");
        assert_eq!(names(&tables), ["slos.csv", "slos.md", "slos.tex"]);
        assert_eq!(names(&plots), ["old.pdf", "old.svg"]);
        for foreign in ["slos.txt", "mine.csv", "latency.md.orig"] {
            fs::write(tables.join(foreign), "mine").expect("it can be written");
        }
        for foreign in ["mine.svg", "old.png"] {
            fs::write(plots.join(foreign), "<svg class=\"mine\"/>").expect("it can be written");
        }
        let other = "%PDF-1.5\n1 0 obj\n<< /Producer (pdfTeX) >>\nendobj\n";
        fs::write(plots.join("mine.pdf"), other).expect("it can be written");
        fs::create_dir(tables.join("stages.csv")).expect("it can be made");
        report("latency", "new", out.path()).expect("it can be written");
        let expected = [
            "latency.csv",
            "latency.md",
            "latency.md.orig",
            "latency.tex",
            "mine.csv",
            "slos.txt",
            "stages.csv",
        ];
        assert_eq!(names(&tables), expected);
        assert_eq!(
            names(&plots),
            ["mine.pdf", "mine.svg", "new.pdf", "new.svg", "old.png"]
        );
    }

    /// Returns each file below `directory` with its content.
    fn read_tree(directory: &Path) -> Vec<(PathBuf, Vec<u8>)> {
        let mut found = Vec::new();
        for entry in fs::read_dir(directory).expect("it is there") {
            let path = entry.expect("it can be read").path();
            if path.is_dir() {
                found.append(&mut read_tree(&path));
            } else {
                let content = fs::read(&path).expect("it can be read");
                found.push((path, content));
            }
        }
        found.sort();
        found
    }

    #[test]
    fn files_that_are_not_from_a_report_are_never_replaced() {
        for name in [
            "report.md",
            "report.html",
            "tables/slos.csv",
            "tables/slos.md",
            "plots/new.svg",
            "plots/new.pdf",
        ] {
            for content in [
                "",
                "# Telegraft in our thesis\n\n## Findings of others\n",
                "a,b\n",
                "%PDF-1.5\n1 0 obj\n<< /Producer (pdfTeX) >>\nendobj\n",
            ] {
                let out = tempfile::tempdir().expect("there is a directory");
                let path = out.path().join(name);
                fs::create_dir_all(path.parent().expect("it has one")).expect("it can be made");
                fs::write(&path, content).expect("it can be written");
                let before = read_tree(out.path());
                let error = report("slos", "new", out.path()).expect_err("it is not ours");
                assert_matches!(&error, AnalysisError::Foreign { path: foreign } if *foreign == path);
                assert_eq!(read_tree(out.path()), before, "{name}");
            }
        }
    }

    #[test]
    fn a_failed_write_leaves_the_earlier_report_unchanged() {
        let out = tempfile::tempdir().expect("there is a directory");
        report("slos", "old", out.path()).expect("it can be written");
        let before = read_tree(out.path());
        // No file system allows names of this length.
        report("latency", &"n".repeat(300), out.path()).expect_err("the name is too long");
        assert_eq!(read_tree(out.path()), before);
    }
}
