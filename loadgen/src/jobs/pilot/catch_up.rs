//! Counts the operations after which a workload's readers have caught up on its prefill.
//!
//! Readers begin with the whole prefill unread, so their first pages are longer and cost more than
//! later ones. A CPU limit stretches that phase beyond a short warm-up. It lowers the throughput too
//! little to stand out from the noise of one pilot run, so the pilot times these operations instead.

use telegraft_formats::suite::RunSettings;
use telegraft_formats::workload::{Kind, ReadPage, Workload};

/// Returns the number of operations, of all kinds, after which about 98 % of the readers have read
/// the prefill. It is 0 without a CPU limit, and in an open loop, where the rate sets the pace.
pub(crate) fn catch_up_operations(settings: &RunSettings) -> u64 {
    let workload = &settings.workload;
    let population = &workload.population;
    let is_limited = settings.extra_settings.cpus().is_some();
    if population.prefill == 0 || !is_limited || !workload.is_closed() {
        return 0;
    }
    let operations = &workload.operations;
    let mut needed: f64 = 0.0;
    if let Some(read) = operations.read
        && read.page == ReadPage::SinceLastSeen
    {
        let memberships = population.users * population.rooms_per_user;
        let pages = population.prefill.div_ceil(read.limit);
        needed = needed.max(operations_for(workload, Kind::Read, memberships, pages));
    }
    if let Some(inbox) = operations.inbox {
        let messages = population.prefill * population.rooms_per_user;
        let pages = messages.div_ceil(inbox.limit);
        needed = needed.max(operations_for(
            workload,
            Kind::Inbox,
            population.users,
            pages,
        ));
    }
    needed.round() as u64
}

/// Returns the number of operations in which the `readers` of this kind get their `pages`. It is 0
/// if they never read, or if the prefill is no more than they find in the steady state.
fn operations_for(workload: &Workload, kind: Kind, readers: usize, pages: usize) -> f64 {
    let weight = |kind| workload.operations.weight_in_mix(kind);
    if weight(kind) == 0.0 {
        return 0.0;
    }
    let population = &workload.population;
    let sends_between_own_reads = weight(Kind::Send) / weight(kind) * readers as f64;
    let steady_unread_per_room = sends_between_own_reads / population.rooms as f64;
    if population.prefill as f64 <= steady_unread_per_room {
        return 0.0;
    }
    let operations_per_read = Kind::ALL.into_iter().map(weight).sum::<f64>() / weight(kind);
    requests_to_read(readers, pages) * operations_per_read
}

/// Each request goes to a random reader. So the requests until one reader has had its `pages` are
/// Erlang-distributed, and this approximates their 98th percentile.
fn requests_to_read(readers: usize, pages: usize) -> f64 {
    readers as f64 * ((pages as f64).sqrt() + 1.0).powi(2)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use telegraft_formats::settings::Setting;
    use telegraft_formats::suite::{Overrides, open};
    use telegraft_generator::plan::Scenario;

    use super::*;

    fn unlimited(workload: &str) -> RunSettings {
        let suite = open(workload, &Overrides::default()).unwrap().suite;
        suite.resolve().unwrap().remove(0)
    }

    fn limited(workload: &str) -> RunSettings {
        let mut settings = unlimited(workload);
        settings.extra_settings.set(Setting::Cpus, "0.1".to_owned());
        settings
    }

    #[test]
    fn only_a_limited_closed_loop_that_continues_its_reads_must_catch_up() {
        assert!(catch_up_operations(&limited("read-heavy")) > 0);
        assert_eq!(catch_up_operations(&unlimited("read-heavy")), 0);
        // No prefill, only the latest page, and an open loop.
        for workload in ["write-heavy", "read-only", "community"] {
            assert_eq!(catch_up_operations(&limited(workload)), 0, "{workload}");
        }
    }

    #[test]
    fn a_prefill_below_the_usual_unread_messages_needs_no_catch_up() {
        let mut settings = limited("read-heavy");
        settings.workload.population.users = 10_000;
        assert_eq!(catch_up_operations(&settings), 0);
    }

    /// Follows the planned operations, and counts the pages that each reader gets.
    #[test]
    fn the_planned_reads_of_that_many_operations_cover_nearly_all_of_the_prefill() {
        use Kind::{Inbox, Read, Send};
        const SEED: u64 = 1;
        for (prefill, sequence) in [
            (20, vec![]),
            (100, vec![]),
            (1_000, vec![]),
            (40, vec![Send, Send, Read, Inbox]),
        ] {
            let mut settings = limited("read-heavy");
            settings.workload.population.prefill = prefill;
            settings.workload.operations.sequence = sequence;
            let scenario = Scenario::new(settings.workload.clone(), SEED, None).unwrap();
            let unread_share_after = |operations: u64| {
                let mut plans = scenario.client_plans(SEED, 0..64).unwrap();
                let mut unread_by_reader = BTreeMap::new();
                // 100 users have 3 rooms each, and read each message in its room and in the inbox.
                let total = 2 * 100 * 3 * prefill;
                let mut unread = total;
                for nth in 0..operations as usize {
                    let step = plans[nth % 64].next(0);
                    let at_start = match step.kind {
                        Read => prefill,
                        Inbox => 3 * prefill,
                        _ => continue,
                    };
                    let reader = (step.user, step.room);
                    let left = unread_by_reader.entry(reader).or_insert(at_start);
                    let page = (step.size as usize).min(*left);
                    *left -= page;
                    unread -= page;
                }
                unread as f64 / total as f64
            };
            let operations = catch_up_operations(&settings);
            let case = format!("prefill {prefill}, {operations} operations, seed {SEED}");
            assert!(unread_share_after(operations) < 0.03, "{case}");
            assert!(unread_share_after(operations / 4) > 0.15, "{case}");
        }
    }
}
