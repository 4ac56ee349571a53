//! Words a finding, in full or in a short form.

use telegraft_formats::results::PositionRow;

use super::{Content, Finding, Reading, Step};
use crate::groups::metric::{Metric, PooledValue};
use crate::groups::pairing::Difference;
use crate::lists::{distinct, present};
use crate::prose::{capitalized, listed, text_if};
use crate::report::document::Cell;
use crate::report::wording::cells;
pub(crate) use crate::report::wording::effects::change::Form;
use crate::report::wording::effects::change::{MetricChange, parenthesized};
use crate::report::wording::phrases::{PER_SECOND, ended_comparison, lower_or_higher, size};

/// Joins the sentences of several findings in full. Their caveats follow, each once.
pub(crate) fn paragraph(findings: &[Finding]) -> String {
    paragraph_in(Form::Full, findings, &[])
}

/// Like [`paragraph`], in any form, for a text that also has the findings of `others`. Each form has
/// all caveats and marks.
pub(crate) fn paragraph_in(form: Form, findings: &[Finding], others: &[&Finding]) -> String {
    let mut sentences = Vec::new();
    let mut stated = Vec::new();
    for finding in findings {
        sentences.extend(finding.sentences(form, others, &stated));
        if let Content::Readings { by_metric, .. } = &finding.content
            && form != Form::Full
        {
            stated.extend(by_metric.iter().map(|readings| readings[0].metric));
        }
    }
    for finding in findings {
        sentences.extend(finding.caveats.clone());
        sentences.extend(finding.marks.sentences());
    }
    distinct(sentences).join(" ")
}

impl Finding {
    /// Returns the full sentence, followed by its caveats.
    pub(crate) fn text(&self) -> String {
        paragraph(std::slice::from_ref(self))
    }

    /// Returns the sentence of the full form, and then its caveats and marks.
    pub(crate) fn with_caveats(&self) -> Vec<String> {
        let result = self.sentences(Form::Full, &[], &[]);
        [result, self.caveats.clone(), self.marks.sentences()].concat()
    }

    /// Returns the short form and its caveats, for a text without tables that also has the findings
    /// of `others`. That text must give the [causes](super::Marks::causes) of the marks.
    pub(crate) fn standalone(&self, others: &[&Finding]) -> Vec<String> {
        let mut sentences = self.sentences(Form::Short, others, &[]);
        sentences.extend(self.caveats.clone());
        sentences.extend(self.marks.notes_without_labels());
        sentences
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

    /// Returns the result, and its set-up if that needs a sentence. Earlier findings have `stated`
    /// the values of some metrics, so a step gives only their ratio.
    fn sentences(&self, form: Form, others: &[&Finding], stated: &[Metric]) -> Vec<String> {
        let qualifiers = match form {
            Form::Full => &self.qualifiers.in_full,
            Form::WithRatio | Form::Short => self.qualifiers_beside(others),
        };
        let set_up = (!qualifiers.is_empty()).then(|| format!("The conditions are {qualifiers}."));
        match &self.content {
            Content::Step(step) => vec![step.sentence(form, qualifiers, stated)],
            Content::Readings {
                faults,
                by_metric,
                has_only_extremes,
            } => {
                let remark = parenthesized(&[qualifiers]);
                let clauses = metric_clauses(by_metric, *has_only_extremes, form);
                match faults {
                    Some(faults) => vec![format!("After {faults}{remark}, {clauses}.")],
                    None if by_metric[0].len() == 1 => {
                        vec![format!("{}{remark}.", capitalized(&clauses))]
                    }
                    // In parentheses, they would seem to belong to the last configuration.
                    None => present([Some(capitalized(&clauses) + "."), set_up]),
                }
            }
            Content::Sizes { smallest, larger } => {
                let first = if form == Form::Short {
                    larger.len() - 1
                } else {
                    0
                };
                vec![sizes_sentence(smallest, &larger[first..], qualifiers)]
            }
            Content::Answer { full, .. } if form == Form::Full => vec![full.clone()],
            Content::Answer { short, .. } => present([Some(short.clone()), set_up]),
        }
    }
}

impl Content {
    /// Returns the words that identify the configurations. An answer names its own.
    fn names(&self) -> Option<Vec<&String>> {
        match self {
            Content::Step(step) => Some(step.sides.iter().chain([&step.conditions]).collect()),
            Content::Readings {
                faults, by_metric, ..
            } => {
                let labels = by_metric[0].iter().map(|reading| &reading.label);
                Some(faults.iter().chain(labels).collect())
            }
            Content::Sizes { .. } | Content::Answer { .. } => None,
        }
    }
}

impl Step {
    fn sentence(&self, form: Form, qualifiers: &str, stated: &[Metric]) -> String {
        let [from, to] = &self.sides;
        let conditions = parenthesized(&[&self.conditions, qualifiers]);
        let predicates = series(self.changes.iter().map(|change| {
            let is_stated = stated.iter().any(|metric| metric.header() == change.metric);
            let values = change.values.filter(|_| !is_stated);
            MetricChange {
                values,
                ..change.clone()
            }
            .predicate_in(form)
        }));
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

/// For example `Compared with 1 replica, throughput is 34 % lower with 3 replicas (write-heavy).`
fn sizes_sentence(smallest: &str, larger: &[(usize, Difference)], qualifiers: &str) -> String {
    let ratios: Vec<Difference> = larger.iter().map(|(_, ratio)| *ratio).collect();
    let metric = ratios[0].metric;
    let unit = text_if(metric == Metric::OkPerS, PER_SECOND);
    let changes = larger.iter().map(|(replicas, ratio)| {
        lower_or_higher(*ratio, &unit, &format!(" with {}", size(*replicas)))
    });
    let text = format!(
        "compared with {smallest}, {} is {}",
        metric.header(),
        series(changes)
    );
    ended_comparison(&text, &[qualifiers.to_owned()], &ratios)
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
fn metric_clauses(by_metric: &[Vec<Reading>], has_only_extremes: bool, form: Form) -> String {
    let mut clauses = Vec::new();
    let mut last_labels = Vec::new();
    for readings in by_metric {
        if readings.iter().all(Reading::is_without_outage) {
            clauses.push("writes continue without an outage".to_owned());
            continue;
        }
        let metric = readings[0].metric.header();
        let values: Vec<String> = readings.iter().map(|reading| reading.value(form)).collect();
        if values.len() > 1 && distinct(&values).len() == 1 {
            let value = &values[0];
            clauses.push(format!(
                "the {metric} is {value} in each measured configuration"
            ));
            continue;
        }
        let labels: Vec<&str> = readings.iter().map(|reading| &*reading.label).collect();
        let predicate = match &labelled_values(readings, form)[..] {
            [lowest, highest] if has_only_extremes => format!("ranges from {lowest} to {highest}"),
            _ if form != Form::Full && labels.len() > 2 && labels == last_labels => {
                format!("is {}, respectively", listed(values, "and"))
            }
            labelled => format!("is {}", listed(labelled, "and")),
        };
        clauses.push(format!("the {metric} {predicate}"));
        last_labels = labels;
    }
    series(clauses)
}

/// Returns values with their labels. A label of several settings has commas, so it needs parentheses.
fn labelled_values(readings: &[Reading], form: Form) -> Vec<String> {
    let has_commas = readings.iter().any(|reading| reading.label.contains(", "));
    let values = readings.iter().map(|reading| {
        if has_commas && readings.len() > 1 {
            reading.value_with(form, &reading.label)
        } else {
            reading.labelled_value(form)
        }
    });
    values.collect()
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
        value + &parenthesized(&[remark, &interval, &self.resolution()])
    }

    /// Gives the resolution of a time that is below it. No other time can be that short.
    fn resolution(&self) -> String {
        let ms = PositionRow::POLL_INTERVAL_MS;
        let known = self.measured.pooled.known();
        let is_below = known.is_some_and(|estimate| estimate.value < ms as f64);
        text_if(
            self.metric == Metric::CatchUp && is_below,
            format!("below the resolution of {ms} ms"),
        )
    }

    /// For example `945 ms with 3 replicas`.
    fn labelled_value(&self, form: Form) -> String {
        self.value(form) + &text_if(!self.label.is_empty(), format!(" with {}", self.label))
    }
}
