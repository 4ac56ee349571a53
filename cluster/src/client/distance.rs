//! The round trips that this process has measured, and the time limits that follow from them.
//!
//! The constants for time limits suit a near network. Each limit grows by five round trips of its link: for TCP, for TLS, for the
//! request, and for the ways on to the leader and to a majority.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use url::Url;

const ROUND_TRIPS_PER_REQUEST: u32 = 5;
/// Limits grow in whole steps, so a network with less than 20 ms changes none of them.
const STEP_MS: u128 = 100;
/// The most links that are remembered. A hundred hosts have fewer.
const MAX_LINKS: usize = 1 << 14;

/// The shortest round trip of each link. A longer one includes time in which a machine was busy.
fn round_trips() -> MutexGuard<'static, BTreeMap<String, Duration>> {
    static ALL: Mutex<BTreeMap<String, Duration>> = Mutex::new(BTreeMap::new());
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}

fn extended(near: Duration, round_trip: Option<&Duration>) -> Duration {
    let ms = round_trip.map_or(0, |it| (*it * ROUND_TRIPS_PER_REQUEST).as_millis());
    near.saturating_add(Duration::from_millis((ms - ms % STEP_MS) as u64))
}

/// Notes a round trip. `link` is a host that this process reaches, as a URL has it, or any other text for a link between two hosts.
pub fn note(link: String, time: Duration) {
    let mut all = round_trips();
    if all.len() < MAX_LINKS {
        let known = all.entry(link).or_insert(time);
        *known = time.min(*known);
    }
}

pub(super) fn limit_to(host: &str, near: Duration) -> Duration {
    extended(near, round_trips().get(host))
}

/// Returns the limit of a request that the server at `url` answers by itself.
pub fn limit_at(url: &str, near: Duration) -> Duration {
    let url = Url::parse(url).ok();
    limit_to(url.as_ref().and_then(Url::host_str).unwrap_or(""), near)
}

/// Returns the limit of a wait that may involve any replica. It follows the longest link.
pub fn limit_across(near: Duration) -> Duration {
    extended(near, round_trips().values().max())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_follows_the_shortest_round_trip_of_its_own_link() {
        let ms = Duration::from_millis;
        for (link, time) in [
            ("near.test", 900),
            ("near.test", 19),
            ("[2001:db8::7]", 160),
            ("[2001:db8::7]", 1_160),
            ("near to far", 350),
        ] {
            note(link.to_owned(), ms(time));
        }
        let urls = [
            "http://near.test:1",
            "http://new.test",
            "https://[2001:db8::7]:2",
        ];
        assert_eq!(
            urls.map(|url| limit_at(url, ms(400))),
            [400, 400, 1_200].map(ms)
        );
        // Other tests of this process may have noted a longer one.
        assert!(limit_across(ms(400)) >= ms(2_100));
    }
}
