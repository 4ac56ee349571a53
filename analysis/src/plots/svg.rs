//! Writes drawings as SVG, with classes for colours (`style`).

use std::fmt::{self, Write as _};

use super::canvas::WIDTH;
use super::drawing::{Anchor, Drawing, Element, Label, Position, Shape, ShapeStyle, TENTHS};
use super::style::{Paint, sheet};
use super::text::{FONT_SIZE, escape};
use super::{REPORT_PRODUCER, SVG_CLASS};
use crate::prose::text_if;

/// Returns the complete SVG. `name` keeps its ids different from those of other plots.
pub(crate) fn svg(drawing: &Drawing, name: &str, title: &str, alt: &str) -> String {
    let Drawing { width, height, .. } = drawing;
    // A report deletes old plots that have only `SVG_CLASS`, so a second class protects the user's
    // own plots.
    let custom_class = text_if(drawing.producer != REPORT_PRODUCER, " custom");
    let default_size = [width, height].map(|length| format!("{:.0}", length * 720.0 / WIDTH));
    let [shown_width, shown_height] = drawing.svg_size.as_ref().unwrap_or(&default_size);
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" \
         width=\"{shown_width}\" height=\"{shown_height}\" class=\"{SVG_CLASS}{custom_class}\" role=\"img\" \
         aria-labelledby=\"{name}-title {name}-desc\" font-family=\"sans-serif\">\n",
    );
    let _ = write!(
        svg,
        "<title id=\"{name}-title\">{}</title>\n<desc id=\"{name}-desc\">{}</desc>\n\
         <style>{}</style>\n",
        escape(title),
        escape(alt),
        sheet(),
    );
    let mut tooltips = String::new();
    for element in &drawing.elements {
        let _ = match element {
            Element::Shape(shape, style) => writeln!(svg, "{}", shape_element(shape, *style)),
            Element::Text(text) => writeln!(svg, "{}", text_element(text)),
            Element::Tooltip(one, other, text) => {
                let area = rect_attributes(*one, *other);
                let text = escape(text);
                writeln!(tooltips, "<rect {area}><title>{text}</title></rect>")
            }
        };
    }
    // The tooltips come last, so that no shape intercepts their pointer events.
    if !tooltips.is_empty() {
        svg +=
            &format!("<g class=\"tips\" fill=\"none\" pointer-events=\"all\">\n{tooltips}</g>\n");
    }
    svg += "</svg>\n";
    svg
}

/// Formats a coordinate in pixels of the plot, for example `12.3`.
fn px(tenths: i32) -> impl fmt::Display {
    let sign = if tenths < 0 { "-" } else { "" };
    let (whole, tenths) = (tenths.unsigned_abs() / 10, tenths.unsigned_abs() % 10);
    fmt::from_fn(move |f| match tenths {
        0 => write!(f, "{sign}{whole}"),
        _ => write!(f, "{sign}{whole}.{tenths}"),
    })
}

fn format_decimal(value: f64) -> String {
    let text = format!("{value:.2}");
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

fn points(path: &[Position]) -> String {
    let mut points = String::new();
    for (x, y) in path {
        let _ = write!(points, "{},{} ", px(*x), px(*y));
    }
    points.pop();
    points
}

/// Returns the attributes of the rectangle between two corners.
fn rect_attributes((x, y): Position, (x2, y2): Position) -> String {
    let [x, y, width, height] = [x.min(x2), y.min(y2), (x2 - x).abs(), (y2 - y).abs()].map(px);
    format!(r#"x="{x}" y="{y}" width="{width}" height="{height}""#)
}

fn opacity_attribute(attribute: &str, paint: Paint) -> String {
    let text = format!(r#" {attribute}="{}""#, format_decimal(paint.opacity));
    text_if(paint.opacity < 1.0, text)
}

/// Returns the attributes of a filled or an outlined shape.
fn style_attributes(style: ShapeStyle) -> String {
    match style {
        ShapeStyle::Fill(paint) => format!(
            r#"class="f-{}" fill="{}"{}"#,
            paint.role.class(),
            paint.role.light(),
            opacity_attribute("fill-opacity", paint)
        ),
        ShapeStyle::Stroke(paint, width) => {
            let lengths: Vec<String> = paint.dashes().iter().map(u8::to_string).collect();
            let pattern = format!(r#" stroke-dasharray="{}""#, lengths.join(" "));
            let dash = text_if(!lengths.is_empty(), pattern);
            format!(
                r#"class="l-{}" stroke="{}" stroke-width="{}"{dash}{}"#,
                paint.role.class(),
                paint.role.light(),
                format_decimal(f64::from(width) / TENTHS),
                opacity_attribute("stroke-opacity", paint)
            )
        }
    }
}

fn shape_element(shape: &Shape, style: ShapeStyle) -> String {
    let attributes = style_attributes(style);
    let no_fill = text_if(matches!(style, ShapeStyle::Stroke(..)), r#" fill="none""#);
    match shape {
        Shape::Rect(one, other) => {
            format!(
                "<rect {} {attributes}{no_fill}/>",
                rect_attributes(*one, *other)
            )
        }
        Shape::Path(path) => format!(
            r#"<polyline points="{}" {attributes}{no_fill} stroke-linejoin="round"/>"#,
            points(path)
        ),
        Shape::Polygon(corners) => {
            format!(r#"<polygon points="{}" {attributes}/>"#, points(corners))
        }
        Shape::Circle((x, y), radius) => format!(
            r#"<circle cx="{}" cy="{}" r="{}" {attributes}{no_fill}/>"#,
            px(*x),
            px(*y),
            format_decimal(f64::from(*radius) / TENTHS)
        ),
    }
}

fn text_element(label: &Label) -> String {
    let anchor = match label.anchor {
        Anchor::Start => "start",
        Anchor::Middle => "middle",
        Anchor::End => "end",
    };
    let weight = text_if(label.bold, r#" font-weight="600""#);
    let halo_class = if label.has_halo { " rim" } else { "" };
    // Some viewers do not support `dominant-baseline`, so `y` is the baseline.
    format!(
        r#"<text x="{}" y="{}" class="f-{}{halo_class}" fill="{}" font-size="{}" text-anchor="{anchor}"{weight}>{}</text>"#,
        px(label.x),
        format_decimal(label.baseline),
        label.paint.role.class(),
        label.paint.role.light(),
        format_decimal(FONT_SIZE),
        escape(&label.text)
    )
}
