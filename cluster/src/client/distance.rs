//! The round trips that this process has measured, and the time limits that follow from them.
//!
//! The constants for time limits suit a near network. Each limit grows by five round trips of its link: for TCP, for TLS, for the
//! request, and for the ways on to the leader and to a majority.
//!
//! The round trips are stored by host. A cluster takes its [`margin`] from its own hosts, so other clusters do not change its limits.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use url::Url;

const ROUND_TRIPS_PER_REQUEST: u32 = 5;
/// Limits grow in whole steps, so a network with less than 20 ms changes none of them.
const STEP_MS: u128 = 100;
/// The most hosts that are remembered.
const MAX_HOSTS: usize = 1 << 14;

#[derive(Clone, Copy, Default)]
struct RoundTrips {
    /// The shortest round trip from this process to the host. A longer one includes time in which a machine was busy.
    direct: Duration,
    /// The longest link of the host's testbed, if that was measured.
    longest: Option<Duration>,
}

impl RoundTrips {
    fn across(&self) -> Duration {
        margin_for(self.longest.unwrap_or(self.direct))
    }
}

fn hosts() -> MutexGuard<'static, BTreeMap<String, RoundTrips>> {
    static ALL: Mutex<BTreeMap<String, RoundTrips>> = Mutex::new(BTreeMap::new());
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}

fn at(url: &str) -> Option<RoundTrips> {
    let url = Url::parse(url).ok()?;
    hosts().get(url.host_str()?).copied()
}

fn margin_for(round_trip: Duration) -> Duration {
    let ms = (round_trip * ROUND_TRIPS_PER_REQUEST).as_millis();
    Duration::from_millis((ms - ms % STEP_MS) as u64)
}

/// Notes the `direct` round trip to a host, which is named as in a URL, and the `longest` link of its testbed.
pub fn note(host: String, direct: Duration, longest: Option<Duration>) {
    let mut all = hosts();
    if all.len() < MAX_HOSTS {
        let known = all.entry(host).or_insert(RoundTrips { direct, longest });
        known.direct = direct.min(known.direct);
        known.longest = longest.or(known.longest);
    }
}

pub(super) fn limit_to(host: &str, near: Duration) -> Duration {
    near + margin_for(hosts().get(host).map_or(Duration::ZERO, |it| it.direct))
}

/// Returns the limit of a request that the server at `url` answers by itself.
pub fn limit_at(url: &str, near: Duration) -> Duration {
    near.saturating_add(margin_for(at(url).unwrap_or_default().direct))
}

/// Returns the time to add to a wait that may involve any replica of the cluster at `urls`. It follows the longest link.
pub fn margin(urls: impl IntoIterator<Item: AsRef<str>>) -> Duration {
    let known = urls.into_iter().filter_map(|url| at(url.as_ref()));
    known.map(|it| it.across()).max().unwrap_or_default()
}

/// Adds the largest [`margin`] of any host to a limit. This suits only a process that talks to one cluster.
pub fn limit_across(near: Duration) -> Duration {
    let largest = hosts().values().map(RoundTrips::across).max();
    near.saturating_add(largest.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_follows_the_shortest_round_trip_of_its_own_link() {
        let ms = Duration::from_millis;
        for (host, time) in [
            ("near.test", 900),
            ("near.test", 19),
            ("[2001:db8::7]", 160),
            ("[2001:db8::7]", 1_160),
        ] {
            note(host.to_owned(), ms(time), None);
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
    }

    #[test]
    fn a_far_cluster_does_not_lengthen_the_limits_of_a_near_one() {
        let ms = Duration::from_millis;
        note("rack.test".to_owned(), ms(1), None);
        note("ocean.test".to_owned(), ms(80), None);
        note("world.test".to_owned(), ms(2), Some(ms(350)));
        note("world.test".to_owned(), ms(1), None);
        assert_eq!(margin(["http://rack.test:1", "http://new.test"]), ms(0));
        assert_eq!(margin(["http://rack.test", "http://ocean.test"]), ms(400));
        // This host is near, and its peers are far.
        assert_eq!(margin(["http://world.test"]), ms(1_700));
        assert_eq!(limit_at("http://world.test", ms(400)), ms(400));
        // Other tests of this process may have noted a longer one.
        assert!(limit_across(ms(400)) >= ms(2_100));
    }
}
