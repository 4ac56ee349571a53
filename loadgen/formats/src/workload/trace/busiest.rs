//! Cuts a recording down to its busiest time window, for `--busiest`.

use std::time::Duration;

use super::Trace;
use crate::workload::{NO_ROOM, Step};

/// Keeps the window of `length` with the most operations, and the users and rooms that appear in
/// it. Of equal windows, the earliest wins.
pub(super) fn keep(trace: &mut Trace, length: Duration) {
    let steps = &mut trace.steps;
    let mut best = 0..0;
    let mut first = 0;
    for (last, step) in steps.iter().enumerate() {
        while first < last && Duration::from_nanos(step.due_ns - steps[first].due_ns) >= length {
            first += 1;
        }
        if last + 1 - first > best.len() {
            best = first..last + 1;
        }
    }
    steps.truncate(best.end);
    steps.drain(..best.start);
    drop_unused(&mut trace.users, steps, |step| Some(&mut step.user));
    drop_unused(&mut trace.rooms, steps, |step| {
        if step.room == NO_ROOM {
            None
        } else {
            Some(&mut step.room)
        }
    });
}

/// Removes the names that no step has, and renumbers the others.
fn drop_unused(
    names: &mut Vec<String>,
    steps: &mut [Step],
    number_in: impl Fn(&mut Step) -> Option<&mut u32>,
) {
    let mut kept = Vec::new();
    let mut new_numbers = vec![None; names.len()];
    for number in steps.iter_mut().filter_map(number_in) {
        let old = *number as usize;
        *number = *new_numbers[old].get_or_insert_with(|| {
            kept.push(std::mem::take(&mut names[old]));
            u32::try_from(kept.len() - 1).expect("names are bounded")
        });
    }
    *names = kept;
}
