//! Words a finding, in full or in a short form.

use super::{Content, Finding, Reading, Step};
use crate::groups::metric::{Metric, PooledValue};
use crate::lists::{capitalized, distinct, join_non_empty, listed, text_if};
use crate::report::document::Cell;
use crate::report::wording::cells;
pub(crate) use crate::report::wording::effects::change::Form;

/// Joins the sentences of several findings in full. Their caveats follow, each once.
pub(crate) fn paragraph(findings: &[Finding]) -> String {
    paragraph_in(Form::Full, findings, &[])
}

/// Like [`paragraph`], in any form, for a text that also has the findings of `others`. Each form has
/// all caveats.
pub(crate) fn paragraph_in(form: Form, findings: &[Finding], others: &[&Finding]) -> String {
    let caveats = findings.iter().flat_map(|finding| finding.caveats.clone());
    let sentences = findings
        .iter()
        .map(|finding| finding.sentence(form, finding.qualifiers_beside(others)));
    join_non_empty(sentences.chain(distinct(caveats)), " ")
}

/// Returns the remarks in parentheses after a space, or nothing.
fn parenthesized(remarks: &[&str]) -> String {
    let remarks = join_non_empty(remarks.iter().map(|remark| (*remark).to_owned()), "; ");
    text_if(!remarks.is_empty(), format!(" ({remarks})"))
}

fn with_conditions(sentence: &str, qualifiers: &str) -> String {
    let conditions = format!(" Conditions: {qualifiers}.");
    sentence.to_owned() + &text_if(!qualifiers.is_empty(), conditions)
}

impl Finding {
    /// Returns the full sentence, followed by its caveats.
    pub(crate) fn text(&self) -> String {
        paragraph(std::slice::from_ref(self))
    }

    /// Returns the whole set-up if nothing else tells the finding from one of the `others`.
    fn qualifiers_beside(&self, others: &[&Finding]) -> &str {
        if others.iter().any(|other| self.resembles(other)) {
            &self.qualifiers.whole
        } else {
            &self.qualifiers.needed
        }
    }

    /// Whether the short forms of two findings seem to be about the same configurations.
    fn resembles(&self, other: &Finding) -> bool {
        let names = self.content.names();
        names.is_some()
            && names == other.content.names()
            && self.qualifiers.needed == other.qualifiers.needed
    }

    fn sentence(&self, form: Form, qualifiers: &str) -> String {
        let qualifiers = text_if(form != Form::Full, qualifiers);
        match &self.content {
            Content::Step(step) => step.sentence(form, &qualifiers),
            Content::Readings { faults, by_metric } => {
                let remark = parenthesized(&[&qualifiers]);
                let clauses = metric_clauses(by_metric, form);
                match faults {
                    Some(faults) => format!("After {faults}{remark}, {clauses}."),
                    None if by_metric[0].len() == 1 => {
                        format!("{}{remark}.", capitalized(&clauses))
                    }
                    // In parentheses, they would seem to belong to the last configuration.
                    None => with_conditions(&(capitalized(&clauses) + "."), &qualifiers),
                }
            }
            Content::Answer { full, .. } if form == Form::Full => full.clone(),
            Content::Answer { short, .. } => with_conditions(short, &qualifiers),
        }
    }
}

impl Content {
    /// Returns the words that identify the configurations. An answer names its own.
    fn names(&self) -> Option<Vec<&String>> {
        match self {
            Content::Step(step) => Some(step.sides.iter().chain([&step.conditions]).collect()),
            Content::Readings { faults, by_metric } => {
                let labels = by_metric[0].iter().map(|reading| &reading.label);
                Some(faults.iter().chain(labels).collect())
            }
            Content::Answer { .. } => None,
        }
    }
}

impl Step {
    fn sentence(&self, form: Form, qualifiers: &str) -> String {
        let [from, to] = &self.sides;
        let conditions = parenthesized(&[&self.conditions, qualifiers]);
        let predicates = series(self.changes.iter().map(|change| change.predicate_in(form)));
        let mut clauses = vec![format!(
            "Going from {from} to {to}{conditions} {predicates}"
        )];
        for readings in &self.others {
            clauses.push(configuration_clause(readings, form));
        }
        for (extreme, reading) in &self.extremes {
            let metric = reading.metric.header();
            let value = reading.labelled_value(form);
            clauses.push(format!("the {extreme} {metric} is {value}"));
        }
        clauses.extend(self.saturation.clone());
        clauses.join("; ") + "."
    }
}

/// Joins clauses as in `a, and b` or `a, b, and c`.
fn series(clauses: impl IntoIterator<Item = String>) -> String {
    let clauses: Vec<String> = clauses.into_iter().collect();
    match &clauses[..] {
        [head @ .., last] if !head.is_empty() => format!("{}, and {last}", head.join(", ")),
        _ => clauses.concat(),
    }
}

/// Gives each metric of some configurations. A short form does not repeat a long list of names.
fn metric_clauses(by_metric: &[Vec<Reading>], form: Form) -> String {
    let mut clauses = Vec::new();
    let mut last_labels = Vec::new();
    for readings in by_metric {
        if readings.iter().all(Reading::is_without_outage) {
            clauses.push("writes continue without an outage".to_owned());
            continue;
        }
        let labels: Vec<&str> = readings.iter().map(|reading| &*reading.label).collect();
        let values = if form != Form::Full && labels.len() > 2 && labels == last_labels {
            let values = readings.iter().map(|reading| reading.value(form));
            listed(values, "and") + ", respectively"
        } else {
            labelled_values(readings, form)
        };
        clauses.push(format!("the {} is {values}", readings[0].metric.header()));
        last_labels = labels;
    }
    series(clauses)
}

/// Lists values with their labels. A label of several settings has commas, so it needs parentheses.
fn labelled_values(readings: &[Reading], form: Form) -> String {
    let has_commas = readings.iter().any(|reading| reading.label.contains(", "));
    let values = readings.iter().map(|reading| {
        if has_commas && readings.len() > 1 {
            reading.value_with(form, &reading.label)
        } else {
            reading.labelled_value(form)
        }
    });
    listed(values, "and")
}

/// Gives some metrics of one configuration.
fn configuration_clause(readings: &[Reading], form: Form) -> String {
    let values = readings
        .iter()
        .map(|reading| format!("the {} is {}", reading.metric.header(), reading.value(form)));
    format!("with {}, {}", readings[0].label, listed(values, "and"))
}

impl Reading {
    fn is_without_outage(&self) -> bool {
        let value = self.measured.pooled.known().map(|estimate| estimate.value);
        self.metric == Metric::Outage && value == Some(0.0)
    }

    /// For example `945 ms (95 % CI 610–1,460)`.
    fn value(&self, form: Form) -> String {
        self.value_with(form, "")
    }

    /// For example `945 ms (etcd, 3 replicas; 95 % CI 610–1,460)`.
    fn value_with(&self, form: Form, remark: &str) -> String {
        let unit = self.metric.unit();
        let [_, interval] = cells::measurement(&self.measured);
        let value = match self.measured.pooled {
            PooledValue::Known(estimate) if self.measured.is_lower_bound => {
                format!("over {} {unit}", cells::rounded(estimate).rounded_down())
            }
            PooledValue::Known(estimate) => format!("{} {unit}", cells::rounded(estimate)),
            PooledValue::BeyondTimeout => "beyond the timeout".to_owned(),
            PooledValue::Zero | PooledValue::Missing => "unknown".to_owned(),
        };
        let has_interval = form == Form::Full && interval != Cell::Unknown;
        let interval = text_if(has_interval, format!("95 % CI {}", interval.shown()));
        value + &parenthesized(&[remark, &interval])
    }

    /// For example `945 ms with 3 replicas`.
    fn labelled_value(&self, form: Form) -> String {
        self.value(form) + &text_if(!self.label.is_empty(), format!(" with {}", self.label))
    }
}
