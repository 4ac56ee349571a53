//! Gives the experiments' floats their short names, such as `tab:results`, `\ResultsCaption` and
//! `speed-2.pdf`. Only these depend on the order of the experiments, so they are in `aliases.tex`.
//!
//! ⚠ Authors' texts use the short names, so each stays with the first part of the paper that has it.
//! A label yields to a float's own label, and to one that the author defines.

use super::pieces::Piece;
use super::subsection::Experiment;
use crate::report::output::table::latex::macro_name;
use crate::report::paper::floats::{Kind, Labels};
use crate::report::paper::generated::GeneratedFile;
use crate::report::paper::questions::PaperSection;

/// The names that an experiment has claimed.
struct Claims<'e> {
    experiment: &'e Experiment<'e>,
    floats: Vec<(&'e Piece, String)>,
    replaced_tables: Vec<&'e String>,
    blank_tables: Vec<&'e String>,
}

pub(in crate::report::paper) struct Aliases {
    /// `aliases.tex`, and the plots under their short names.
    pub(in crate::report::paper) files: Vec<GeneratedFile>,
    /// The own labels that floats of two experiments have.
    pub(in crate::report::paper) ambiguous: Vec<String>,
}

/// Makes all labels unique. The first `earlier` experiments precede the questions on the command line.
pub(in crate::report::paper) fn assign(
    sections: &mut [PaperSection],
    experiments: &[Experiment<'_>],
    earlier: usize,
    authors_labels: &[String],
) -> Aliases {
    let mut claimed = Labels::default();
    let mut claims = Vec::new();
    for experiment in &experiments[..earlier] {
        claims.push(Claims::new(experiment, &mut claimed));
    }
    for section in &mut *sections {
        section.floats.claim_labels(&mut claimed);
    }
    for experiment in &experiments[earlier..] {
        claims.push(Claims::new(experiment, &mut claimed));
    }

    let mut defined = Labels::default();
    let ambiguous = take_own_labels(experiments, &mut defined);
    let mut text = String::new();
    let mut yielded = Vec::new();
    for section in sections {
        let blank = &mut section.floats.blank_tables;
        yielded.extend(blank.extract_if(.., |name| real_table(experiments, name).is_some()));
        section.floats.claim_labels(&mut defined);
    }
    for label in authors_labels {
        defined.take_label(label);
    }
    let blank = claims.iter().flat_map(|claims| &claims.blank_tables);
    for name in yielded.iter().chain(blank.copied()) {
        if let Some((experiment, piece)) = real_table(experiments, name) {
            text += &label(experiment, piece, name, &mut defined);
        }
    }
    let mut files = Vec::new();
    for claims in &claims {
        text += &claims.latex(&mut defined);
        for (piece, name) in &claims.floats {
            files.extend(
                piece
                    .figure()
                    .map(|figure| GeneratedFile::plot(name, figure)),
            );
        }
    }
    files.push(GeneratedFile::tex("aliases", &text));
    Aliases { files, ambiguous }
}

/// Returns the labels that were taken already.
fn take_own_labels(experiments: &[Experiment<'_>], defined: &mut Labels) -> Vec<String> {
    let mut ambiguous = Vec::new();
    for experiment in experiments {
        for piece in &experiment.pieces.all {
            let name = experiment.label(piece);
            if !defined.take(piece.kind(), &name) {
                ambiguous.push(format!("{}:{name}", piece.kind().prefix()));
            }
        }
    }
    ambiguous
}

/// Returns the first table of this name that the paper shows. It gets the label of a blank one.
fn real_table<'e>(
    experiments: &'e [Experiment<'e>],
    name: &str,
) -> Option<(&'e Experiment<'e>, &'e Piece)> {
    experiments.iter().find_map(|experiment| {
        let mut pieces = experiment.pieces.lead();
        let piece = pieces.find(|piece| piece.kind() == Kind::Table && piece.stem == name)?;
        Some((experiment, piece))
    })
}

/// Gives a float one more label, unless that is defined.
fn label(experiment: &Experiment<'_>, piece: &Piece, name: &str, defined: &mut Labels) -> String {
    let kind = piece.kind();
    if !defined.take(kind, name) {
        return String::new();
    }
    let path = experiment.path(&piece.file());
    format!(
        "\\ExperimentLabel{{{path}}}{{{}}}{{\\label{{{}:{name}}}}}\n",
        kind.counter(),
        kind.prefix()
    )
}

impl<'e> Claims<'e> {
    fn new(experiment: &'e Experiment<'e>, claimed: &mut Labels) -> Self {
        let pieces = &experiment.pieces;
        let mut floats = Vec::new();
        for piece in &pieces.all {
            let mut names = piece.question_names.iter().rev();
            let free = names.find(|name| claimed.is_free(piece.kind(), name));
            floats.extend(
                free.or(piece.lead_name.as_ref())
                    .map(|name| (piece, name.clone())),
            );
        }
        for (piece, name) in &mut floats {
            *name = claimed.claim(piece.kind(), name, &experiment.name.id);
        }
        let [replaced_tables, blank_tables] =
            [&pieces.replaced_tables, &pieces.blank_tables].map(|names| {
                let names = names.iter();
                names
                    .filter(|name| claimed.take(Kind::Table, name))
                    .collect()
            });
        for (piece, _) in &floats {
            claimed.take(piece.kind(), &experiment.label(piece));
        }
        Claims {
            experiment,
            floats,
            replaced_tables,
            blank_tables,
        }
    }

    fn latex(&self, defined: &mut Labels) -> String {
        let experiment = self.experiment;
        let mut text = String::new();
        for (piece, name) in &self.floats {
            if piece.is_optional {
                let path = experiment.path(&piece.file());
                text += &format!("\\ExperimentOptional{{{}}}{{{path}}}\n", experiment.name.id);
            }
            text += &match piece.kind() {
                Kind::Figure => label(experiment, piece, name, defined),
                Kind::Table => self.short_table_name(piece, name, defined),
            };
        }
        let tables: Vec<&Piece> = experiment
            .pieces
            .lead()
            .filter(|piece| piece.kind() == Kind::Table)
            .collect();
        for (piece, names) in [
            (tables.first(), &self.replaced_tables),
            (tables.last(), &self.blank_tables),
        ] {
            let Some(piece) = piece else { continue };
            for name in names {
                text += &label(experiment, piece, name, defined);
            }
        }
        text
    }

    /// Lets a table act as if it had the short `name`, with that caption macro and that label.
    fn short_table_name(&self, piece: &Piece, name: &str, defined: &mut Labels) -> String {
        if !defined.take(Kind::Table, name) {
            return String::new();
        }
        let path = self.experiment.path(&piece.file());
        let short = macro_name(name);
        let own = macro_name(&self.experiment.label(piece));
        format!(
            "\\ExperimentText{{{path}}}{{\\{short}Caption}}{{\\{own}Caption}}\n\
             \\ExperimentText{{{path}}}{{\\{short}Note}}{{\\{own}Note}}\n\
             \\ExperimentTable{{{path}}}{{{short}}}\n\
             \\ExperimentLabel{{{path}}}{{table}}{{\\label{{tab:{name}\\ExperimentUse{{{short}}}}}}}\n"
        )
    }
}
