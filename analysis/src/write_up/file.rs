//! Reads, refreshes and replaces the file of a write-up.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write as _};
use std::path::{Component, Path, PathBuf};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use tempfile::NamedTempFile;

use telegraft_formats::results::{Percentile, ResultsError};

use super::content::{Content, Link, content};
use super::error::{LineError, Problem};
use super::markers::{FROM, Request};
use super::refresh::refresh;
use super::warning::{Concern, Warning};
use crate::input::arguments::Arguments;
use crate::input::criterion::{self, is_criterion};
use crate::lists::distinct;
use crate::report::document::Figure;
use crate::report::document::text::one_line;
use crate::report::output::own_files::is_plot;
use crate::report::write_up_source::Quotable;
use crate::{AnalysisError, io_failure, report};

/// The directory of the plots in a result directory.
const PLOTS: &str = "plots";

/// Characters that are escaped in links: all except the unreserved ones (RFC 3986, section 2.3) and
/// the separators of paths.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~')
    .remove(b'/');

/// The result of refreshing a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The file was up to date.
    Same,
    /// The file was out of date, and was replaced unless it was only checked.
    Changed,
}

/// Why a file was not refreshed.
#[derive(Debug, thiserror::Error)]
pub enum WriteUpError {
    /// The results cannot be read.
    #[error(transparent)]
    Analysis(#[from] AnalysisError),
    /// The file cannot be read or written.
    #[error(transparent)]
    Io(#[from] ResultsError),
    /// The file has errors in its markers, or is not UTF-8.
    #[error("{}", format_errors(path, errors))]
    Markers {
        /// The file.
        path: PathBuf,
        /// At least one error.
        errors: Vec<LineError>,
    },
}

/// Returns a line `FILE:LINE: PROBLEM` for each error.
fn format_errors(path: &Path, errors: &[LineError]) -> String {
    let line = |error: &LineError| format!("{}:{error}", path.display());
    errors.iter().map(line).collect::<Vec<String>>().join("\n")
}

/// Refreshes the Markdown file `file` from the result directories `paths`, which may name
/// experiments as `NAME=DIR,DIR`. Figures are linked to the plots of the report in `out`. If that
/// report has another plot, the right one is written into `NAME-plots/` beside `NAME.md`. The file
/// is replaced atomically, or not at all if `check` is set or an error occurs. The tables show these
/// `percentiles`. Also returns the warnings for the author.
///
/// # Errors
/// If the results or the file cannot be read, the file cannot be written, a marker has an error, or
/// the file of a figure is missing.
pub fn write_up(
    paths: &[PathBuf],
    percentiles: &[Percentile],
    out: &Path,
    file: &Path,
    check: bool,
) -> Result<(Outcome, Vec<Warning>), WriteUpError> {
    let bytes = fs::read(file).map_err(io_failure("read", file))?;
    let in_file = |errors| WriteUpError::Markers {
        path: file.to_owned(),
        errors,
    };
    let source = String::from_utf8(bytes).map_err(|error| in_file(vec![not_utf8(&error)]))?;
    let default_results = Results::read(paths, percentiles, out, file)?;
    let mut other_results: BTreeMap<PathBuf, Results> = BTreeMap::new();
    let mut plot_copies = PlotCopies::new();
    let mut find_content = |request: Request<'_>| {
        let (Some(from), None) = (request.from, request.experiment()) else {
            return default_results.content(request, &mut plot_copies);
        };
        let directory = file.parent().unwrap_or(Path::new("")).join(from);
        if !other_results.contains_key(&directory) {
            let paths = std::slice::from_ref(&directory);
            let results = Results::read(paths, percentiles, &report::default_out(paths), file)
                .map_err(|error| Problem::Results {
                    path: directory.clone(),
                    reason: error.to_string(),
                })?;
            other_results.insert(directory.clone(), results);
        }
        other_results[&directory].content(request, &mut plot_copies)
    };
    let mut warnings = Vec::new();
    let text = refresh(&source, |request| {
        let content = find_content(request)?;
        let from = request.from.map(|from| format!("{FROM}{from}"));
        let key = one_line(&(request.name.to_owned() + &from.unwrap_or_default()));
        for concern in content.concerns {
            let key = key.clone();
            warnings.push(Warning { key, concern });
        }
        Ok(content.markdown)
    });
    let warnings = distinct(warnings);
    let text = text.map_err(in_file)?;
    plot_copies.retain(|path, svg| !has_content(path, svg));
    if text == source && plot_copies.is_empty() {
        return Ok((Outcome::Same, warnings));
    }
    if !check {
        write_plots(&plot_copies)?;
        replace(file, &text).map_err(io_failure("write", file))?;
    }
    Ok((Outcome::Changed, warnings))
}

/// The content of each plot that a write-up needs, and that no report has.
type PlotCopies = BTreeMap<PathBuf, String>;

fn has_content(path: &Path, svg: &str) -> bool {
    path.is_file() && fs::read(path).is_ok_and(|bytes| bytes == svg.as_bytes())
}

/// Writes the plots, unless one of them would replace a file that is no plot.
fn write_plots(copies: &PlotCopies) -> Result<(), WriteUpError> {
    let is_foreign = |path: &&PathBuf| fs::symlink_metadata(path).is_ok() && !is_plot(path);
    if let Some(path) = copies.keys().find(is_foreign) {
        return Err(AnalysisError::Foreign { path: path.clone() }.into());
    }
    for (path, svg) in copies {
        let directory = path.parent().unwrap_or(Path::new(""));
        fs::create_dir_all(directory).map_err(io_failure("write", directory))?;
        fs::write(path, svg).map_err(io_failure("write", path))?;
    }
    Ok(())
}

/// The report of some results, with the directory of its plots.
struct Results {
    report: Quotable,
    /// The write-up.
    file: PathBuf,
    plots: PathBuf,
    /// The command that writes the report.
    command: String,
}

impl Results {
    fn read(
        paths: &[PathBuf],
        percentiles: &[Percentile],
        out: &Path,
        file: &Path,
    ) -> Result<Self, WriteUpError> {
        let arguments = Arguments::parse(paths)?;
        let report = match &arguments.paths[..] {
            [only] if is_criterion(only) => {
                let benchmarks = criterion::read(only, None).map_err(AnalysisError::from)?;
                let (document, _) = report::microbench::compose(&benchmarks, None);
                Quotable::new(document)
            }
            _ => Quotable::read(&arguments, percentiles)?,
        };
        Ok(Results {
            report,
            file: file.to_owned(),
            plots: out.join(PLOTS),
            command: report_command(paths, out),
        })
    }

    /// Returns what a marker asks for. A plot that must be written for it is added to `copies`.
    fn content(&self, request: Request<'_>, copies: &mut PlotCopies) -> Result<Content, Problem> {
        let mut link = |figure: &Figure| self.link(figure, copies);
        content(&self.report, request, &mut link)
    }

    /// The link has a concern if the report has another plot.
    fn link(&self, figure: &Figure, copies: &mut PlotCopies) -> Result<Link, Problem> {
        let target =
            |directory: &Path, name: &str| url(&relative(&self.file, directory).join(name));
        let mut name = format!("{}.svg", figure.name);
        let path = self.plots.join(&name);
        if !path.is_file() {
            let command = self.command.clone();
            return Err(Problem::NoFigureFile { path, command });
        }
        let svg = figure.standalone().svg();
        if has_content(&path, &svg) {
            return Ok((target(&self.plots, &name), None));
        }
        // The report's plot must stay, so this one goes into `NAME-plots/` beside `NAME.md`.
        let mut directory = self.file.with_extension("").into_os_string();
        directory.push(format!("-{PLOTS}"));
        let directory = Path::new(&directory);
        // Markers may take figures of the same name from different results.
        let is_taken = |copy: &Path| copies.get(copy).is_some_and(|other| *other != svg);
        let mut number = 1;
        while is_taken(&directory.join(&name)) {
            number += 1;
            name = format!("{}.{number}.svg", figure.name);
        }
        let copy = directory.join(&name);
        copies.insert(copy.clone(), svg);
        let concern = Concern::CopiedPlot { other: path, copy };
        Ok((target(directory, &name), Some(concern)))
    }
}

/// Returns the command that writes the report of `paths` into `out`.
fn report_command(paths: &[PathBuf], out: &Path) -> String {
    let given: Vec<String> = paths
        .iter()
        .map(|path| path.display().to_string())
        .collect();
    let mut command = format!("telegraft report {}", given.join(" "));
    if report::default_out(paths) != out {
        command += &format!(" --out {}", out.display());
    }
    command
}

fn not_utf8(error: &std::string::FromUtf8Error) -> LineError {
    let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
    LineError {
        line: valid.iter().filter(|byte| **byte == b'\n').count() + 1,
        problem: Problem::NotUtf8,
    }
}

/// Replaces a file atomically: readers see either the old or the new text.
fn replace(file: &Path, text: &str) -> io::Result<()> {
    // A symbolic link stays, and its target is replaced.
    let file = file.canonicalize()?;
    let directory = file.parent().unwrap_or(Path::new("/"));
    let mut temporary = NamedTempFile::new_in(directory)?;
    temporary.write_all(text.as_bytes())?;
    temporary
        .as_file()
        .set_permissions(fs::metadata(&file)?.permissions())?;
    temporary.as_file().sync_all()?;
    temporary.persist(&file)?;
    Ok(())
}

/// Returns the relative path from a file to a directory, which need not exist.
fn relative(file: &Path, to: &Path) -> PathBuf {
    let [from, to] = [file, to].map(resolved);
    let from: Vec<Component<'_>> = from.parent().unwrap_or(&from).components().collect();
    let to: Vec<Component<'_>> = to.components().collect();
    let common_len = from.iter().zip(&to).take_while(|(a, b)| a == b).count();
    let up = from[common_len..].iter().map(|_| Component::ParentDir);
    up.chain(to[common_len..].iter().copied()).collect()
}

/// Returns the absolute path of a file that may not exist. Symbolic links in existing parts are
/// resolved.
fn resolved(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    match (path.canonicalize(), path.parent(), path.file_name()) {
        (Ok(existing), ..) => existing,
        (Err(_), Some(parent), Some(name)) => resolved(parent).join(name),
        _ => path,
    }
}

/// Returns a path as the target of a link.
fn url(path: &Path) -> String {
    utf8_percent_encode(&path.to_string_lossy(), ESCAPED).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_relative_to_the_file() {
        let work = tempfile::tempdir().expect("the temporary directory is writable");
        fs::create_dir_all(work.path().join("docs")).expect("it can be made");
        fs::create_dir_all(work.path().join("results/a b")).expect("it can be made");
        let file = work.path().join("docs/write-up.md");
        fs::write(&file, "").expect("it can be written");
        let plots = relative(&file, &work.path().join("results/a b/plots"));
        assert_eq!(url(&plots), "../results/a%20b/plots");
        let sibling = relative(&file, &work.path().join("docs/plots"));
        assert_eq!(url(&sibling), "plots");
    }

    #[test]
    fn the_advice_omits_only_the_default_directory() {
        let work = tempfile::tempdir().expect("the temporary directory is writable");
        let paths = ["a", "b"].map(|name| work.path().join(name));
        for path in &paths {
            fs::create_dir(path).expect("it can be made");
        }
        let has_out = |out: &Path| report_command(&paths, out).contains(" --out ");
        assert!(has_out(&paths[0]));
        assert!(!has_out(&work.path().join("a+b-report")));
    }

    #[test]
    fn files_are_replaced_as_a_whole_or_not_at_all() {
        let work = tempfile::tempdir().expect("the temporary directory is writable");
        let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/well");
        let file = work.path().join("w.md");
        let outcome_of = |out: &Path, check| {
            let written = write_up(std::slice::from_ref(&data), &[], out, &file, check);
            written.map(|(outcome, _)| outcome)
        };
        let refresh_file = || outcome_of(&data, false);
        let check_file = || outcome_of(&data, true);
        fs::write(
            &file,
            "a\n<!-- telegraft:table no -->\n<!-- /telegraft -->\n",
        )
        .expect("written");
        let error = refresh_file()
            .expect_err("there is no such table")
            .to_string();
        assert!(
            error.starts_with(&format!("{}:2: there is no table `no`", file.display())),
            "{error}"
        );
        let figure = "<!-- telegraft:figure throughput-replicas -->\n<!-- /telegraft -->\n";
        fs::write(&file, figure).expect("written");
        let error = refresh_file().expect_err("there is no plot").to_string();
        let plot = data.join("plots/throughput-replicas.svg");
        assert_eq!(
            error,
            format!(
                "{}:1: there is no {}: `telegraft report {}` writes it",
                file.display(),
                plot.display(),
                data.display()
            )
        );
        let out = work.path().join("out");
        let refresh_with_out = || outcome_of(&out, false);
        let error = refresh_with_out()
            .expect_err("there is no plot")
            .to_string();
        let advice = format!("{} --out {}` writes it", data.display(), out.display());
        assert!(error.ends_with(&advice), "{error}");
        fs::create_dir_all(out.join("plots")).expect("it can be made");
        fs::write(out.join("plots/throughput-replicas.svg"), "").expect("written");
        assert_eq!(refresh_with_out().expect("it is there"), Outcome::Changed);
        let text = fs::read_to_string(&file).expect("it is there");
        assert!(
            text.contains("](w-plots/throughput-replicas.svg)"),
            "{text}"
        );
        let quoted = format!(
            "p99 <!-- telegraft:value latency/write-heavy/send/null/p99_ms from {} --><!-- /telegraft -->\n",
            data.display()
        );
        fs::write(&file, &quoted).expect("written");
        assert_eq!(
            refresh_with_out().expect("it has the value"),
            Outcome::Changed
        );
        let text = fs::read_to_string(&file).expect("it is there");
        assert_ne!(text, quoted);
        fs::write(&file, quoted.replace(" from ", " from no/")).expect("written");
        let error = refresh_with_out().expect_err("no such results").to_string();
        assert!(error.contains(":1: the results in "), "{error}");
        fs::remove_dir_all(&out).expect("it can be removed");
        fs::remove_dir_all(work.path().join("w-plots")).expect("it can be removed");
        fs::write(&file, b"a\n\xff").expect("written");
        let error = refresh_file().expect_err("it is not text").to_string();
        assert!(error.ends_with("w.md:2: it is not valid UTF-8"), "{error}");
        fs::write(&file, "no marker\r\n").expect("written");
        assert_eq!(check_file().expect("it is fine"), Outcome::Same);
        replace(&file, "new").expect("it can be");
        assert_eq!(fs::read_to_string(&file).expect("it is there"), "new");
        assert_eq!(fs::read_dir(work.path()).expect("it is there").count(), 1);
    }
}
