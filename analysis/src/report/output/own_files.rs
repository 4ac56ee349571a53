//! Recognises the files of earlier reports, which are the only ones that a report may replace.

use std::path::Path;

use crate::input::head::head;
use crate::plots::{REPORT_PRODUCER, SVG_CLASS};

/// The mark in `report.md`, below the title.
pub(super) const MARKDOWN_MARK: &str =
    "<!-- Written by `telegraft report`, which replaces this file. -->";

/// The mark in the head of `report.html`.
pub(super) const PAGE_MARK: &str = "<meta name=\"generator\" content=\"telegraft report\">";

/// The beginning of each table's LaTeX file.
pub(super) const TEX_BEGINNING: &str = "% Needs \\usepackage{";

/// Whether the file is the `report.md` of a report.
pub(super) fn is_markdown(path: &Path) -> bool {
    head(path).is_some_and(|head| head.contains(MARKDOWN_MARK))
}

/// Whether the file is the `report.html` of a report.
pub(super) fn is_page(path: &Path) -> bool {
    head(path).is_some_and(|head| head.contains(PAGE_MARK))
}

/// Whether the file is a plot of a report: the first element of an SVG has the plots' class, and
/// the head of a PDF or PNG names their producer.
pub(crate) fn is_plot(path: &Path) -> bool {
    let extension = path.extension().and_then(|extension| extension.to_str());
    let header_has_mark = |start: &str, mark: String, end: &str| {
        let head = head(path).unwrap_or_default();
        let header = head.split(end).next().unwrap_or_default();
        header.starts_with(start) && header.contains(&mark)
    };
    match extension {
        Some("svg") => header_has_mark("<svg ", format!("class=\"{SVG_CLASS}\""), ">"),
        Some("pdf") => header_has_mark("%PDF-", format!("/Producer ({REPORT_PRODUCER})"), "endobj"),
        Some("png") => header_has_mark(
            "\u{fffd}PNG",
            format!("Software\0{REPORT_PRODUCER}"),
            "IDAT",
        ),
        _ => false,
    }
}

/// Whether the file belongs to a table of a report. `NAME.tex`, which is always written with the
/// other files, has a typical first line.
pub(super) fn is_table(path: &Path) -> bool {
    head(&path.with_extension("tex")).is_some_and(|head| head.starts_with(TEX_BEGINNING))
}
