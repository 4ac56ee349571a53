//! Refreshes write-ups from a small document.

use super::*;
use crate::number::Number;
use crate::report::document::{Cell, Column, Document, Figure, Flag, Section, Table, Text};
use crate::report::write_up_source::Quotable;
use crate::write_up::content::content;

fn document() -> Document {
    let columns = [
        Column::text("workload", "workload"),
        Column::text("system", "system"),
        Column::number("p99_ms", "p99", "ms"),
        Column::interval("p99_95_ms", "95 %", "ms"),
        Column::text("trials", "trials"),
    ];
    let mut table = Table::new("latency", Text::parse("*How* long."), &columns);
    for (system, p99) in [
        (Cell::text("null"), 1.0),
        (Cell::text("telegraft ×3").marked(Flag::InvalidRuns), 1234.5),
    ] {
        let [value, low, high] = [p99, p99 * 0.9, p99 * 1.1].map(Number::sig3);
        table.row(vec![
            Cell::text("chat"),
            system,
            Cell::Number(value),
            Cell::Interval(low, high),
            Cell::text("3"),
        ]);
    }
    table.notes = vec![Text::warning("one <!-- /telegraft --> fails")];
    let mut latency = Section::new("latency", "Latency");
    latency.list(vec![Text::parse("It is `fast`."), Text::plain("Or *not*.")]);
    latency.table(table);
    latency.figures(vec![Figure {
        set_up: String::new(),
        name: "nines".to_owned(),
        title: "Nines".to_owned(),
        alt: "A [curve]".to_owned(),
        caption: Text::parse("Up."),
        notes: Text::default(),
        drawing: Default::default(),
        command: String::new(),
    }]);
    let mut threats = Section::new("threats", "Threats");
    threats.list(vec![Text::plain("It is small.")]);
    threats.warnings(vec![Text::warning("One failed."), Text::plain("Or two.")]);
    let mut section = Section::new("results", "Results");
    section.section(latency);
    section.section(threats);
    Document {
        title: String::new(),
        headline: None,
        lead: Vec::new(),
        sections: vec![section],
    }
}

fn refreshed(source: &str) -> Result<String, Vec<LineError>> {
    refresh(source, |request| {
        let plots = request.from.unwrap_or("plots");
        let mut link = |figure: &Figure| Ok((format!("{plots}/{}.svg", figure.name), None));
        let report = Quotable::new(document());
        content(&report, request, &mut link).map(|content| content.markdown)
    })
}

/// Returns the only error in `source`.
fn error(source: &str) -> String {
    let errors = refreshed(source).expect_err(source);
    assert_eq!(errors.len(), 1, "{errors:?}");
    errors[0].to_string()
}

#[test]
fn only_the_content_of_markers_changes() {
    let source = "# A  \n\n<!-- telegraft:table latency -->\nold | stuff\n<!-- /telegraft -->\n\
        <!-- a comment -->\n<!-- telegraft:figure nines --><!-- /telegraft -->\n\
        <!--telegraft:findings latency-->\n\n<!-- /telegraft -->\n\
        p99 is <!-- telegraft:value latency/chat/telegraft x3/p99_ms -->1<!-- /telegraft --> ms \
        <!-- telegraft:value latency/chat/telegraft ×3/p99_95_ms --><!-- /telegraft -->, \
        <!-- telegraft:value latency/chat/null/p99_ms -->\nx\n<!-- /telegraft -->\n\ttail";
    let expected = "# A  \n\n<!-- telegraft:table latency -->\n\n**Response time.**\n\n\
        | workload | system | p99 (ms) | 95 % (ms) | trials |\n\
        | --- | --- | ---: | ---: | --- |\n\
        | chat | null | 1.00 | 0.900–1.10 | 3 |\n\
        | chat | ⚠ telegraft ×3 | 1,230 | 1,110–1,360 | 3 |\n\n\
        ⚠ Invalid runs left out. ⚠ one &lt;!-- /telegraft --> fails\n\n\
        <!-- The notes in full:\n\n*How* long.\n\n⚠ one &lt;!-- /telegraft --&gt; fails\n\n-->\n\n<!-- /telegraft -->\n\
        <!-- a comment -->\n<!-- telegraft:figure nines -->\n\n\
        ![A \\[curve\\]](plots/nines.svg)\n\n*Nines.* Up.\n\n<!-- /telegraft -->\n\
        <!--telegraft:findings latency-->\n\n- It is `fast`.\n- Or \\*not\\*.\n\n<!-- /telegraft -->\n\
        p99 is <!-- telegraft:value latency/chat/telegraft x3/p99_ms -->1,230†<!-- /telegraft --> ms \
        <!-- telegraft:value latency/chat/telegraft ×3/p99_95_ms -->\\[1,110, 1,360\\]†<!-- /telegraft -->, \
        <!-- telegraft:value latency/chat/null/p99_ms -->1.00<!-- /telegraft -->\n\ttail";
    let text = refreshed(source).expect("every marker is good");
    assert_eq!(text, expected);
    assert_eq!(refreshed(&text).as_deref(), Ok(expected), "the second time");
}

#[test]
fn warnings_come_first() {
    let text = refreshed("<!-- telegraft:findings threats --><!-- /telegraft -->");
    assert_eq!(
        text.as_deref(),
        Ok(
            "<!-- telegraft:findings threats -->\n\n- ⚠ One failed.\n- ⚠ Or two.\n\
            - It is small.\n\n<!-- /telegraft -->"
        )
    );
}

#[test]
fn line_breaks_stay_the_same() {
    let source = "a\r\n<!-- telegraft:findings latency -->\r\nold\r\n<!-- /telegraft -->\r\nb\n";
    let text = refreshed(source).expect("every marker is good");
    assert_eq!(
        text,
        "a\r\n<!-- telegraft:findings latency -->\r\n\r\n- It is `fast`.\r\n- Or \\*not\\*.\r\n\r\n\
         <!-- /telegraft -->\r\nb\n"
    );
    assert_eq!(refreshed(&text).as_ref(), Ok(&text));
}

#[test]
fn markers_in_code_are_ignored() {
    let fenced =
        "```md\n<!-- telegraft:table NAME -->\n```\n\n~~~~\n~~~\n<!-- /telegraft -->\n~~~~\n";
    assert_eq!(refreshed(fenced).as_deref(), Ok(fenced));
    let open = "   ```\n<!-- telegraft:table NAME -->\n";
    assert_eq!(refreshed(open).as_deref(), Ok(open));
    let inline = "`<!-- telegraft:table NAME -->` and `<!-- /telegraft -->`";
    assert_eq!(refreshed(inline).as_deref(), Ok(inline));
    let after = format!("{fenced}`x`\n<!-- telegraft:table no -->\n<!-- /telegraft -->");
    assert!(error(&after).starts_with("10: there is no table `no`"));
    // Fences in the replaced content do not count.
    let inside = "<!-- telegraft:findings latency -->\n```\n<!-- /telegraft -->\n";
    assert!(!refreshed(inside).expect("it is fine").contains("```"));
}

#[test]
fn errors_name_the_line_and_the_known_names() {
    for (source, expected) in [
        (
            "\n<!-- telegraft:table no -->\n<!-- /telegraft -->",
            "2: there is no table `no`; there are latency",
        ),
        (
            "<!-- telegraft:figure no --><!-- /telegraft -->",
            "1: there is no figure `no`; there are nines",
        ),
        (
            "<!-- telegraft:findings results --><!-- /telegraft -->",
            "1: there is no section with findings `results`; there are latency; threats",
        ),
        (
            "<!-- telegraft:value latency/chat/etcd/p99_ms --><!-- /telegraft -->",
            "1: there is no row of the table `latency` named `chat/etcd`; there are chat/null; chat/telegraft ×3",
        ),
        (
            "<!-- telegraft:value latency/cha/p99_ms --><!-- /telegraft -->",
            "1: there is no row of the table `latency` named `cha`; there are chat/null; chat/telegraft ×3",
        ),
        (
            "<!-- telegraft:value latency/chat/p98_ms --><!-- /telegraft -->",
            "1: there is no column of the table `latency` named `p98_ms`; \
             there are workload; system; p99_ms; p99_95_ms; trials",
        ),
        (
            "<!-- telegraft:value p99 --><!-- /telegraft -->",
            "1: `p99` is not TABLE/ROW/COLUMN",
        ),
        (
            "<!-- telegraft:plot x --><!-- /telegraft -->",
            "1: there is no `telegraft:plot`; expected one of table, figure, findings, value",
        ),
        (
            "<!-- telegraft:table --><!-- /telegraft -->",
            "1: `telegraft:table` needs a name",
        ),
        (
            "a\n\n<!-- telegraft:table latency -->\n",
            "3: `telegraft:table latency` has no `<!-- /telegraft -->`",
        ),
        (
            "a <!-- /telegraft -->",
            "1: this closing marker has no opening marker",
        ),
        ("<!-- telegraft:table latency", "1: the marker has no `-->`"),
        (
            "a\n<!-- telegraft:table latency\n\nold\n\n<!-- /telegraft -->\nb\n\
             <!-- telegraft:table latency --><!-- /telegraft -->",
            "2: the marker has no `-->`",
        ),
        (
            "<!-- telegraft:table latency\n\
             <!-- telegraft:table latency --><!-- /telegraft -->",
            "1: the marker has no `-->`",
        ),
        (
            "is <!-- telegraft:value latency/chat/p99_ms 1.40<!-- /telegraft --> ms",
            "1: the marker has no `-->`",
        ),
        (
            "<!-- telegraft:table latency -->\n<!-- telegraft:table latency -->\n<!-- /telegraft -->",
            "2: `telegraft:table latency` is nested in the marker of line 1",
        ),
    ] {
        assert_eq!(error(source), expected);
    }
    let two_errors = "<!-- /telegraft -->\n<!-- telegraft:table no --><!-- /telegraft -->";
    assert_eq!(refreshed(two_errors).expect_err("two are wrong").len(), 2);
}

#[test]
fn a_warning_sign_in_a_label_is_part_of_the_key_and_no_mark() {
    let columns = [Column::text("label", "label"), Column::number("n", "n", "")];
    let mut table = Table::new("t", Text::default(), &columns);
    table.row(vec![Cell::text("⚠ old"), Cell::number(Some(123.0))]);
    let mut document = document();
    document.sections[0].table(table);
    let report = Quotable::new(document);
    let key = "t/⚠ old/n";
    let kind = crate::write_up::markers::MarkerKind::Value;
    let value = content(
        &report,
        Request {
            kind,
            name: key,
            from: None,
        },
        &mut |_| Ok((String::new(), None)),
    );
    assert_eq!(value.unwrap().markdown, "123", "{key}");
}
