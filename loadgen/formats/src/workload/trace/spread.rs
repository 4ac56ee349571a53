//! Spreads operations that share a coarse timestamp over its second or minute.
//!
//! Such operations did not happen at once, and a burst would measure queueing that the chat never
//! had. Sorted uniform times are the arrivals of a Poisson process with a known count.

use std::time::Duration;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::workload::Step;

/// Gives the steps that share a time random times in the `resolution` after it, in their order. The
/// steps must be sorted, and their times must be multiples of `resolution`.
///
/// ⚠ `config_hash` says only that times were spread, so the draws must never change. They depend on
/// the times alone, and not on a trial's seed or on the machine.
pub(super) fn ties(steps: &mut [Step], resolution: Duration) {
    // A recording of the replay has microseconds, and must keep these times.
    let resolution_us = resolution.as_secs() * 1_000_000;
    let mut delays_us = Vec::new();
    for tied in steps.chunk_by_mut(|one, next| one.due_ns == next.due_ns) {
        if tied.len() == 1 {
            continue;
        }
        let seed = tied[0].due_ns;
        let draw = |nth: u64| xxh3_64_with_seed(&nth.to_le_bytes(), seed) % resolution_us;
        delays_us.extend((0..tied.len() as u64).map(draw));
        delays_us.sort_unstable();
        for (step, delay_us) in tied.iter_mut().zip(delays_us.drain(..)) {
            step.due_ns += delay_us * 1_000;
        }
    }
}
