//! The sections on consistency, the method and the threats. A report has each once, for all experiments.

use super::{Named, attributed, by_experiment};
use crate::lists::{distinct, grouped_by};
use crate::report::document::{Block, Section, Table, Text};
use crate::report::own::OwnReport;

const CONSISTENCY: &str = "consistency";

/// Their anchors, with a title for all experiments.
const SHARED: [(&str, &str); 5] = [
    (CONSISTENCY, "Are all replicas consistent?"),
    ("design", "How was it measured?"),
    ("threats", "Threats to validity"),
    ("missing", "What is missing"),
    ("validity", "Valid and invalid runs"),
];

/// The anchor of the section that is made from all directories instead.
const REPRODUCE: &str = "reproduce";

/// Returns the sections that are not shared.
pub(super) fn without(sections: &[Section]) -> Vec<Section> {
    let is_own = |section: &&Section| {
        section.anchor != REPRODUCE && SHARED.iter().all(|(anchor, _)| section.anchor != *anchor)
    };
    let own = sections.iter().filter(is_own).map(|section| Section {
        sections: without(&section.sections),
        ..section.clone()
    });
    own.collect()
}

/// Returns the shared sections. `tables` have the rows of all experiments.
pub(super) fn sections(reports: &[OwnReport], verdict: &str, tables: &[Table]) -> [Section; 5] {
    SHARED.map(|(anchor, title)| {
        let own = reports.iter().filter_map(|report| {
            let mut sections = report.document.all_sections();
            let section = sections.find(|section| section.anchor == anchor)?;
            Some((&*report.name, section))
        });
        let own: Vec<_> = own.collect();
        let mut section = Section::new(anchor, title);
        section.is_question = own.iter().any(|(_, own)| own.is_question);
        if anchor == CONSISTENCY && !own.is_empty() {
            // The first answer stands out, so it must cover all experiments.
            section.blocks.push(Block::Answer(Text::plain(verdict)));
        }
        fill(&mut section, &own, reports.len(), tables);
        section
    })
}

fn fill(section: &mut Section, own: &[Named<'_, &Section>], all: usize, tables: &[Table]) {
    let mut paragraphs: Vec<Named<'_, Text>> = Vec::new();
    let mut items = Vec::new();
    let mut warnings = Vec::new();
    let mut table_names = Vec::new();
    for (name, own) in own {
        let named = |text: &Text| (*name, text.clone());
        for block in &own.blocks {
            match block {
                Block::Paragraph(text) => paragraphs.push(named(text)),
                Block::Answer(text) => items.push(named(text)),
                Block::List(texts) => items.extend(texts.iter().map(named)),
                Block::Warnings(texts) => warnings.extend(texts.iter().map(named)),
                Block::Table(table) | Block::FileOnlyTable(table) => table_names.push(&table.name),
                _ => {}
            }
        }
    }
    section.warnings(by_experiment(warnings, all));
    let mut paragraphs = grouped_by(paragraphs, |(_, text)| text.terminal());
    // A page shows only the first sentence of a question, so that must be about all experiments.
    paragraphs.sort_by_key(|same| same.len() != all);
    for same in paragraphs {
        section.paragraph(match same.len() {
            count if count == all => same[0].1.clone(),
            _ => attributed(same, all),
        });
    }
    let items = by_experiment(items, all);
    if section.is_question {
        section.blocks.extend(items.into_iter().map(Block::Answer));
    } else {
        section.list(items);
    }
    for name in distinct(table_names) {
        let joined = tables.iter().find(|table| table.name == *name);
        section.appendix(joined.expect("all tables are joined").clone());
    }
}
