//! Groups the requests during the survey, by the labels that the first block suggests. A right guess saves the second pass.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::columns::column::Basis;
use crate::error::Refusal;
use crate::logs::grouping::Grouping;
use crate::logs::notes::Notes;
use crate::logs::roles::Roles;
use crate::logs::starts::Starts;
use crate::logs::survey::Survey;
use crate::metric_rows::MetricRows;
use crate::names::choices::Choices;
use crate::names::words::Meaning;
use crate::text::files::Source;
use crate::text::passes::Stage;

/// Takes an `empty` survey through all files. Returns it with the guessed groups, if there is a guess and it has read every row.
pub(crate) fn survey_and_group(
    empty: Survey,
    sources: &[Source<'_>],
    choices: &Choices,
) -> Result<(Survey, Option<Grouping>), Refusal> {
    sources.iter().for_each(|source| source.announce_passes(1));
    let mut guess = from_first_block(empty.clone(), sources, choices);
    let labels = guess
        .as_ref()
        .map(Grouping::label_positions)
        .unwrap_or_default();
    let has_failed = AtomicBool::new(false);
    let stages = guess.iter_mut().flat_map(Grouping::stages);
    let stages = stages.map(|stage| until_failure(stage, &has_failed));
    let survey = empty.read(sources, &labels, stages.collect())?;
    Ok((survey, guess.filter(|_| !has_failed.into_inner())))
}

fn from_first_block(empty: Survey, sources: &[Source<'_>], choices: &Choices) -> Option<Grouping> {
    let mut sample = empty.peek(&sources[0]).ok()?;
    // The rows of one metric get a survey of their own.
    if MetricRows::find(&sample.cells.columns, choices).is_some() {
        return None;
    }
    // The other files probably have the same decimal marks.
    let first_file = sample.files[0].clone();
    sample.files.fill(first_file);
    let mut columns = Roles::assign(&sample, choices).ok()?.columns;
    for column in &mut columns {
        // A column that changes only later, as at the first failure, usually becomes a label. If it never changes, it splits nothing.
        if column.meaning == Meaning::Ignore && column.basis == Basis::ByName && !column.varies() {
            column.meaning = Meaning::Label;
        }
    }
    // Without sources, this reads no file to tell starts from ends.
    let starts = Starts::find(&mut columns, &[], &sample, choices).ok()?;
    Grouping::new(sources, &sample, columns, starts).ok()
}

/// An error may only be due to a wrong guess, so it ends the guess and not the survey. The second pass finds a true error again.
fn until_failure<'a>(mut stage: Stage<'a, Notes>, has_failed: &'a AtomicBool) -> Stage<'a, Notes> {
    Box::new(move |rows, notes| {
        if !has_failed.load(Ordering::Relaxed) && stage(rows, notes).is_err() {
            has_failed.store(true, Ordering::Relaxed);
        }
        Ok(())
    })
}
