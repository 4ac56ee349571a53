//! Sample documents for tests of the HTML page.

use crate::number::Number;
use crate::plots::sweep;
use crate::report::document::{Block, Cell, Column, Document, Figure, Flag, Section, Table, Text};

/// Text from a file that tries to inject markup.
pub(super) const HOSTILE: &str = "<script>alert(1)</script>\"'&`</title></style><!-- \u{202e}\u{0}";

fn figure(name: &str) -> Block {
    Block::Figure(Figure {
        name: name.to_owned(),
        title: "Throughput by number of replicas".to_owned(),
        alt: "Falls from 610 with one replica to 400 with five.".to_owned(),
        caption: Text::parse("Sends per second, `write-heavy`, three trials each; medians."),
        notes: Text::default(),
        set_up: String::new(),
        drawing: sweep::draw(&sweep::Sweep::default()).drawing.into(),
        command: String::new(),
    })
}

/// A table with `rows` runs and every kind of cell.
fn runs_table(name: &'static str, rows: u32) -> Table {
    let columns = [
        Column::text("run", "run"),
        Column::text("verdict", "verdict"),
        Column::text("audit", "audit"),
        Column::number("ops_per_s", "ops", "1/s"),
        Column::confidence_interval("interval_per_s", "1/s"),
        Column::number("p50_ms", "p50", "ms"),
        Column::number("p99_ms", "p99", "ms"),
        Column::number("p999_ms", "p99.9", "ms"),
        Column::number("ok", "ok", ""),
        Column::number("unknown", "unknown", ""),
    ];
    let caption = Text::parse(
        "All runs with their verdicts: durability `fsync`, consistency `linearizable`, 64 clients, \
         messages of 128 bytes, 10 s counted after 1 s of warm-up. The audit compares what *every* \
         replica holds with what was acknowledged.",
    );
    let mut table = Table::new(name, caption, &columns);
    for index in 0..rows {
        let value = f64::from((index * 7919) % 1000) * 3.7 + 0.4;
        let [ops, low, high] = [value, value * 0.97, value * 1.04].map(Number::sig3);
        let run = format!("telegraft-{}-write-heavy-t{index}", 1 + index % 5);
        let is_invalid = index % 11 == 5;
        table.row(vec![
            Cell::text(run).marked_if(is_invalid, Flag::InvalidRun),
            Cell::text(if is_invalid {
                "invalid:generator-saturated"
            } else {
                "valid"
            }),
            match index % 13 {
                5 => Cell::text(format!("2 acknowledged messages are lost {HOSTILE}")),
                6 => Cell::Unknown,
                _ => Cell::text("ok"),
            },
            Cell::Number(ops),
            Cell::Interval(low, high),
            Cell::number(if index % 7 == 3 {
                None
            } else {
                Some(value / 1000.0)
            }),
            if index % 9 == 4 {
                Cell::BeyondTimeout
            } else {
                Cell::number(Some(value / 90.0))
            },
            if index % 3 == 1 {
                Cell::BeyondTimeout
            } else {
                Cell::number(Some(value / 7.0))
            },
            match index % 17 {
                3 => Cell::text("4,500").marked(Flag::InvalidRuns),
                _ => Cell::count(u64::from(index) * 1973),
            },
            Cell::count(u64::from(index % 2)),
        ]);
    }
    table.notes = vec![
        Text::parse(
            "`>timeout`: too many operations have no answer for the percentile to be known.",
        ),
        Text::warning("Not counted: telegraft-1-write-heavy-t5 (invalid:generator-saturated)."),
    ];
    table
}

fn conditions_table() -> Table {
    let columns = [
        Column::text("condition", "condition"),
        Column::text("value", "value"),
    ];
    let mut table = Table::new(
        "conditions",
        Text::parse("What was the same in all runs."),
        &columns,
    );
    for (name, value) in [
        ("durability", "fsync"),
        (
            "processor",
            "AMD EPYC 7B13, 2 cores at 2.45 GHz, shared with others on the same host",
        ),
        (
            "file system",
            "ext4 auf /dev/vda · файловая система · 文件系统 · نظام الملفات",
        ),
        ("id", &"unbroken".repeat(20)),
        ("hostile", HOSTILE),
    ] {
        table.row(vec![Cell::text(name), Cell::text(value)]);
    }
    table
}

/// A user's table, whose headers have no spaces.
fn long_headers_table(name: &'static str, metrics: usize) -> Table {
    let mut table = Table::new(name, Text::parse("Columns of a file."), &[]);
    for key in ["num_client_procs", "numberofwarmupclientsperprocess"] {
        let column = Column::owned_text(key.to_owned(), key);
        table.append_column(column, ["5", "10"].map(Cell::text));
    }
    for nth in 0..metrics {
        let key = format!("start_throughput_{nth}s.mean");
        let column = Column::owned_number(key.clone(), key, "");
        table.append_column(column, [25_400, 131_000].map(Cell::count));
    }
    table
}

fn small_table() -> Table {
    let columns = [
        Column::text("system", "system"),
        Column::number("replicas", "replicas", ""),
        Column::number("sends_per_s", "sends", "1/s"),
        Column::interval("interval", "95 %", "1/s"),
    ];
    let caption = Text::parse(
        "Sends per second by number of replicas: geometric mean over three trials, and a 95 % CI. \
         Closed loop with 64 clients.",
    );
    let mut table = Table::new("throughput", caption, &columns);
    for (system, replicas, value) in [
        ("null", 1, 1210.0),
        ("telegraft", 3, 510.0),
        ("telegraft", 5, 362.0),
    ] {
        let [value, low, high] = [value, value * 0.98, value * 1.02].map(Number::sig3);
        table.row(vec![
            Cell::text(system),
            Cell::count(replicas),
            Cell::Number(value),
            Cell::Interval(low, high),
        ]);
    }
    table
}

fn add_paragraph(section: &mut Section) {
    section.paragraph(Text::parse(
        "Five replicas reach 0.71 [0.68, 0.74] of three replicas' sends per second under \
         `write-heavy`. The leader writes and sends each entry once more for every follower, and \
         waits for the *third* answer instead of the second; what that costs grows with the \
         distance between the answers, which on one machine share its two cores and its one disk.",
    ));
}

fn code(language: &'static str, text: &str) -> Block {
    Block::Code {
        language,
        text: text.to_owned(),
    }
}

/// A document with every kind of content, including hostile text.
pub(super) fn gallery() -> Document {
    let mut design = Section::new("design", "Design of the experiments");
    add_paragraph(&mut design);
    let mut conditions_section = Section::new("conditions", "Conditions");
    conditions_section.table(conditions_table());
    conditions_section.table(long_headers_table("long-headers", 8));
    conditions_section.table(long_headers_table("many-columns", 30));
    design.section(conditions_section);

    let mut results = Section::new("results", "Results");
    let mut speed = Section::new("speed", "Speed");
    add_paragraph(&mut speed);
    speed.blocks.push(figure("throughput"));
    speed.table(small_table());
    let mut deep = Section::new("deep", "Beside the original");
    add_paragraph(&mut deep);
    deep.section({
        let mut deeper = Section::new("deeper", "A level further down");
        add_paragraph(&mut deeper);
        deeper
    });
    speed.section(deep);
    results.section(speed);
    let mut latency = Section::new(
        "latency",
        "Latency, from the moment that an operation was due",
    );
    latency.blocks.push(figure("latency"));
    latency.warnings(vec![Text::parse(
        "Fewer than three trials: there is no interval.",
    )]);
    results.section(latency);

    let mut validity = Section::new("validity", "Threats to validity");
    validity.list(vec![
        Text::parse("All replicas share one machine: `2` cores and one disk."),
        Text::plain(format!(
            "A name from a file: {HOSTILE} *not emphasis*, `not code`."
        )),
        Text::parse(&format!(
            "`{}`",
            "a-very-long-name-without-a-space-".repeat(9)
        )),
    ]);
    validity.table(runs_table("runs", 60));

    let mut reproduce = Section::new("reproduce", "How to reproduce");
    reproduce.paragraph(Text::parse("In this directory:"));
    reproduce.blocks.push(code(
        "sh",
        "telegraft bench suite.toml --out \"$PWD/again\"\n",
    ));
    reproduce.blocks.push(code(
        "toml",
        &format!("# The resolved configuration.\nname = \"default\"\n\n[[run]]\n\tclients = 64\nodd = '{HOSTILE}'\n{}\n", "long ".repeat(60)),
    ));

    let mut document = Document {
        title: "Telegraft: suite default, 2026-03-01T12:30:06Z".to_owned(),
        headline: None,
        lead: vec![
            Block::Paragraph(Text::parse(
                "19 runs of three systems with one, three and five replicas, on one machine.",
            )),
            Block::List(vec![
                Text::parse(
                    "Five replicas reach 0.71 [0.68, 0.74] of three replicas' sends per second.",
                ),
                Text::parse(
                    "`telegraft` ×3 answers half of its sends within 0.922 ms and 99 % within 1.40 ms.",
                ),
                Text::parse(
                    "⚠ 2 of 19 runs are not valid and left out of medians and percentiles.",
                ),
            ]),
            Block::Warnings(vec![
                Text::parse(
                    "The audit of `telegraft-3-write-heavy-t2` found: 2 acknowledged messages are lost (room 7: 41, 42).",
                ),
                Text::warning(
                    "runs.csv:19: the last line is half-written, or lacks the line break at its end",
                ),
            ]),
        ],
        sections: Vec::new(),
    };
    for section in [design, results, validity, reproduce] {
        document.section(section);
    }
    document
}

/// A small document.
pub(super) fn small() -> Document {
    let mut speed = Section::new("speed", "Speed & size");
    speed.paragraph(Text::parse(
        "Half of *all* sends take less than `0.9 ms`, 99 % less than 2 ms.",
    ));
    speed.warnings(vec![
        Text::warning("a <b> has no file"),
        Text::parse("Two trials: there is no interval."),
    ]);
    let columns = [
        Column::text("system", "system"),
        Column::number("p50_ms", "p50", "ms"),
        Column::interval("interval_ms", "95 %", "ms"),
        Column::number("p999_ms", "p99.9", "ms"),
    ];
    let mut table = Table::new("latency", Text::parse("Latency of `send`."), &columns);
    let [value, low, high] = [0.912, 0.88, 0.95].map(Number::sig3);
    table.row(vec![
        Cell::text("telegraft ×3"),
        Cell::Number(value),
        Cell::Interval(low, high),
        Cell::BeyondTimeout,
    ]);
    table.row(vec![
        Cell::text("null").marked(Flag::InvalidRuns),
        Cell::text("1,234").marked(Flag::InvalidRuns),
        Cell::Unknown,
        Cell::number(Some(1234.5)),
    ]);
    table.row(vec![
        Cell::Unknown,
        Cell::count(7),
        Cell::Unknown,
        Cell::text("none"),
    ]);
    table.notes = vec![Text::parse("⚠ not counted: `null-t2`.")];
    speed.table(table);
    let mut shape = Section::new("shape", "Shape");
    shape.blocks.push(Block::Figure(Figure {
        name: "nines".to_owned(),
        title: "Latency by percentile".to_owned(),
        alt: "One line that rises from 0.4 to 1,234 ms.".to_owned(),
        caption: Text::parse("All trials."),
        notes: Text::default(),
        set_up: String::new(),
        drawing: Default::default(),
        command: String::new(),
    }));
    shape.list(vec![Text::parse("one"), Text::plain("`two`")]);
    shape
        .blocks
        .push(code("sh", "telegraft bench \\\n\t--out 'x'\n"));
    speed.section(shape);
    Document {
        title: "Telegraft: \"small\"".to_owned(),
        headline: None,
        lead: vec![Block::Paragraph(Text::plain("One run."))],
        sections: vec![speed, Section::new("nothing", "Left out")],
    }
}
