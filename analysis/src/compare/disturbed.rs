//! Tells what became of the trials that the host disturbed.

use std::collections::BTreeSet;

use crate::input::run::{MUCH_STOLEN, Run};
use crate::number::plain;

/// The names of valid runs that the host disturbed.
#[derive(Clone, Debug, Default)]
pub(super) struct Disturbed {
    left_out: BTreeSet<String>,
    kept: BTreeSet<String>,
}

impl Disturbed {
    /// Sorts the disturbed ones of `all` runs by whether they are `compared`.
    pub(super) fn among(all: &[&Run], compared: &[&Run]) -> Self {
        let names = |runs: &[&Run]| -> BTreeSet<String> {
            let disturbed = runs.iter().filter(|run| run.valid() && run.is_disturbed());
            disturbed.map(|run| run.name.clone()).collect()
        };
        let kept = names(compared);
        Disturbed {
            left_out: &names(all) - &kept,
            kept,
        }
    }

    /// Returns a warning about the runs of `all`, if there are any. `side` is their side's letter.
    pub(super) fn warning<'a>(
        all: impl Iterator<Item = &'a Disturbed>,
        side: Option<&str>,
    ) -> Option<String> {
        let (mut runs, mut kept) = (BTreeSet::new(), BTreeSet::new());
        for one in all {
            runs.extend(one.left_out.union(&one.kept));
            kept.extend(&one.kept);
        }
        let (count, fate) = match (runs.len(), kept.len()) {
            (0, _) => return None,
            (1, 0) => (1, "it is left out".to_owned()),
            (count, 0) => (count, "they are left out".to_owned()),
            (count, kept) => (
                count,
                format!("too few others remain, so the comparison includes {kept} of them"),
            ),
        };
        let runs = if count == 1 { "run" } else { "runs" };
        let side = side.map_or(String::new(), |side| format!(" of {side}"));
        Some(format!(
            "the host of the virtual machine took more than {} % of the processors' time from \
             {count} {runs}{side}; {fate}",
            plain(MUCH_STOLEN * 100.0)
        ))
    }
}
