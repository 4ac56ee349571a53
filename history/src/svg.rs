//! Draws a violation: its operations as bars over time, grouped by process.

use std::fmt::Write;

use crate::explain::milliseconds;
use crate::op::EventType;
use crate::verdict::{Excerpt, Violation};

const WIDTH: f64 = 960.0;
/// The left end of the time axis. The names of the processes are to the left of it.
const LEFT: f64 = 110.0;
const RIGHT: f64 = 940.0;
const ROW: f64 = 46.0;
const TITLE: f64 = 22.0;
const LINE: f64 = 18.0;
/// The most characters in a line of the explanation, and in an operation's label.
const COLUMNS: usize = 120;
const LABEL: usize = 110;

const STYLE: &str = "
  text { font: 12px system-ui, sans-serif; fill: #1f2328 }
  .title { font-weight: 600; font-size: 14px }
  .back { fill: #ffffff }
  .axis { stroke: #8c959f } .grid { stroke: #d0d7de }
  .ok { fill: #2f81f7 } .fail { fill: #8c959f }
  .info { fill: none; stroke: #bf5b04; stroke-width: 2; stroke-dasharray: 5 3 }
  .fault { stroke: #cf222e; stroke-dasharray: 3 3 } .faults { fill: #cf222e }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3 } .back { fill: #0d1117 } .grid { stroke: #30363d }
    .info { stroke: #f0883e } .fault { stroke: #ff7b72 } .faults { fill: #ff7b72 }
  }
";

/// A bar: an operation from its invocation to its answer.
struct Bar {
    process: Option<u64>,
    from: i64,
    /// When the operation ended; none if it is still open.
    to: Option<i64>,
    kind: EventType,
    label: String,
}

/// Draws a violation as an SVG document without external resources.
pub fn timeline_svg(violation: &Violation) -> String {
    let excerpt = &violation.excerpt;
    let bars = bars(excerpt);
    let mut rows: Vec<Option<u64>> = Vec::new();
    for bar in &bars {
        if !rows.contains(&bar.process) {
            rows.push(bar.process);
        }
    }
    let times = || excerpt.iter().map(|line| line.at_ns);
    let first = times().min().unwrap_or(0);
    let last = times().max().unwrap_or(0).max(first.saturating_add(1));
    // The bar of an unknown operation continues a little beyond all others.
    let span = (last - first) as f64 * 1.08;
    let x = |at: i64| LEFT + (at - first) as f64 / span * (RIGHT - LEFT);

    let why = violation.text.lines().next().unwrap_or("");
    let reason = wrapped(why, COLUMNS);
    let faults: Vec<&Excerpt> = excerpt
        .iter()
        .filter(|line| line.kind == EventType::Fault)
        .collect();
    let top = 12.0 + TITLE + LINE * (reason.len() + faults.len()) as f64 + 14.0;
    // Each bar has a row of its own, so that the labels of one process do not overlap.
    let bottom = top + ROW * bars.len() as f64;
    let height = bottom + 40.0;

    let mut out = String::new();
    let mut put = |line: String| {
        out.push_str(&line);
        out.push('\n');
    };
    put(format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height:.0}\" \
         width=\"{WIDTH}\" height=\"{height:.0}\" role=\"img\">"
    ));
    put(format!("<title>{}</title>", escaped(&violation.rule)));
    put(format!("<style>{STYLE}</style>"));
    put(format!(
        "<rect class=\"back\" width=\"{WIDTH}\" height=\"{height:.0}\"/>"
    ));
    put(format!(
        "<text class=\"title\" x=\"12\" y=\"{:.0}\">{}</text>",
        TITLE,
        escaped(&violation.rule)
    ));
    for (line, y) in reason.iter().zip(1..) {
        put(left_text(TITLE + LINE * f64::from(y), line));
    }
    for tick in 0..=4 {
        let at = first + (last - first) / 4 * tick;
        let x = x(at);
        put(format!(
            "<line class=\"grid\" x1=\"{x:.1}\" x2=\"{x:.1}\" y1=\"{top:.0}\" y2=\"{bottom:.0}\"/>"
        ));
        put(format!(
            "<text x=\"{x:.1}\" y=\"{:.0}\" text-anchor=\"middle\">{} ms</text>",
            bottom + 20.0,
            milliseconds(at)
        ));
    }
    put(format!(
        "<line class=\"axis\" x1=\"{LEFT}\" x2=\"{RIGHT}\" y1=\"{bottom:.0}\" y2=\"{bottom:.0}\"/>"
    ));
    for (number, fault) in faults.iter().enumerate() {
        let x = x(fault.at_ns);
        let y = 12.0 + TITLE + LINE * (reason.len() + number) as f64 + 4.0;
        put(format!(
            "<line class=\"fault\" x1=\"{x:.1}\" x2=\"{x:.1}\" y1=\"{y:.0}\" y2=\"{bottom:.0}\"/>"
        ));
        let (anchor, x) = if x > f64::midpoint(LEFT, RIGHT) {
            ("end", x - 4.0)
        } else {
            ("start", x + 4.0)
        };
        put(format!(
            "<text class=\"faults\" x=\"{x:.1}\" y=\"{:.0}\" text-anchor=\"{anchor}\">{}</text>",
            y + 8.0,
            escaped(&clipped(&fault.text, LABEL))
        ));
    }
    let mut y = top;
    for row in rows {
        let actor = row.map_or("observer".to_owned(), |id| format!("process {id}"));
        put(left_text(y + 34.0, &actor));
        for bar in bars.iter().filter(|bar| bar.process == row) {
            let from = x(bar.from);
            let to = bar.to.map_or(RIGHT, x);
            let (anchor, label_x) = if from > f64::midpoint(LEFT, RIGHT) {
                ("end", RIGHT)
            } else {
                ("start", from)
            };
            put(format!(
                "<text x=\"{label_x:.1}\" y=\"{:.0}\" text-anchor=\"{anchor}\">{}</text>",
                y + 18.0,
                escaped(&clipped(&bar.label, LABEL))
            ));
            put(format!(
                "<rect class=\"{}\" x=\"{from:.1}\" y=\"{:.0}\" width=\"{:.1}\" height=\"12\" \
                 rx=\"2\"/>",
                bar.kind,
                y + 24.0,
                (to - from).max(3.0)
            ));
            y += ROW;
        }
    }
    put("</svg>".to_owned());
    out
}

/// A text at the left edge, with its baseline at `y`.
fn left_text(y: f64, text: &str) -> String {
    format!("<text x=\"12\" y=\"{y:.0}\">{}</text>", escaped(text))
}

/// Pairs invocations with their answers.
fn bars(excerpt: &[Excerpt]) -> Vec<Bar> {
    let mut bars: Vec<Bar> = Vec::new();
    for line in excerpt {
        let open = bars.iter_mut().rev().find(|bar| {
            bar.process == line.process && bar.to.is_none() && bar.kind == EventType::Info
        });
        match (line.kind, open) {
            (EventType::Fault, _) => {}
            (EventType::Info, Some(bar)) => {
                // The outcome is unknown, so the bar stays open.
                let _infallible = write!(bar.label, " → {}", line.text);
            }
            (EventType::Ok | EventType::Fail, Some(bar)) if line.process.is_some() => {
                bar.to = Some(line.at_ns);
                bar.kind = line.kind;
                let _infallible = write!(bar.label, " → {}", line.text);
            }
            (EventType::Invoke, _) => bars.push(Bar {
                process: line.process,
                from: line.at_ns,
                to: None,
                kind: EventType::Info,
                label: line.text.clone(),
            }),
            _ => bars.push(Bar {
                process: line.process,
                from: line.at_ns,
                to: Some(line.at_ns),
                kind: EventType::Ok,
                label: line.text.clone(),
            }),
        }
    }
    bars
}

/// Shortens a text to at most `columns` characters.
fn clipped(text: &str, columns: usize) -> String {
    if text.chars().count() <= columns {
        return text.to_owned();
    }
    text.chars().take(columns - 1).chain(['…']).collect()
}

fn wrapped(text: &str, columns: usize) -> Vec<String> {
    let mut words = text.split_whitespace();
    let mut lines = vec![words.next().unwrap_or_default().to_owned()];
    for word in words {
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + word.chars().count() <= columns => {
                line.extend([" ", word])
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Escapes a text for XML. Characters that XML cannot hold become the replacement character.
fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\u{fffe}' | '\u{ffff}' => out.push('\u{fffd}'),
            c if c.is_control() => out.push('\u{fffd}'),
            c => out.push(c),
        }
    }
    out
}
