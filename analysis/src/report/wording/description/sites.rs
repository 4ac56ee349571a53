//! Describes simulated sites and a slow replica by their values. The settings have only a name or a
//! hash for a network, and nothing for a default placement.

use std::collections::HashMap;
use std::time::Duration;

use telegraft_formats::places::Places;
use telegraft_formats::results::RunLine;
use telegraft_formats::settings::Setting;
use telegraft_formats::settings::sites::WORLD;

use crate::groups::group::Group;
use crate::number::all_digits;
use crate::prose::{join_non_empty, listed, span};
use crate::report::wording::english::site_name;

/// A user's own network is described pair by pair up to this many pairs, which five sites have.
const MAX_LISTED_PAIRS: usize = 10;

const BETWEEN_SITES: &str = " between sites";

/// Two sites, and the RTT between them.
type Pair = ([&'static str; 2], Duration);

/// The pairs of sites that some configurations use, by the name of their network.
pub(super) struct Networks(HashMap<String, Vec<Pair>>);

impl Networks {
    pub(super) fn new(groups: &[&Group<'_>]) -> Self {
        let mut networks: HashMap<String, Vec<Pair>> = HashMap::new();
        for row in groups.iter().map(|group| group.config()) {
            let pairs = networks.entry(Setting::RoundTrips.amount(row)).or_default();
            for pair in pairs_in_use(row) {
                if !pairs.contains(&pair) {
                    pairs.push(pair);
                }
            }
        }
        Networks(networks)
    }

    fn pairs(&self, row: &RunLine) -> &[Pair] {
        &self.0[&Setting::RoundTrips.amount(row)]
    }

    /// Whether the phrase on a row's network has each of its pairs.
    fn lists_pairs(&self, row: &RunLine) -> bool {
        Setting::RoundTrips.amount(row) != WORLD
            && (1..=MAX_LISTED_PAIRS).contains(&self.pairs(row).len())
    }

    /// Returns the phrase on a setting; `None` if `places` adds nothing to the setting's value.
    pub(super) fn phrase(
        &self,
        setting: Setting,
        row: &RunLine,
        places: &Places,
    ) -> Option<String> {
        if setting == Setting::SlowReplica {
            let (slow, _) = places.slow_disk()?;
            let role = if slow == places.leader() {
                "the leader"
            } else {
                "a follower"
            };
            return Some(format!("slow replica {slow} is {role}"));
        }
        let sites = places.sites()?;
        Some(match setting {
            Setting::RoundTrips if self.lists_pairs(row) => each_pair(self.pairs(row)),
            Setting::RoundTrips if Setting::RoundTrips.amount(row) == WORLD => {
                format!("the network “{WORLD}” with {}", range(self.pairs(row)))
            }
            Setting::RoundTrips => range(self.pairs(row)) + BETWEEN_SITES,
            Setting::Placement => format!("replicas in {}", site_list(sites)),
            Setting::LeaderSite => {
                format!("the leader in {}", site_name(places.site(places.leader())))
            }
            _ => return None,
        })
    }

    /// Lists the pairs of a row's network, unless [`Self::phrase`] does.
    pub(super) fn unlisted_pairs(&self, row: &RunLine) -> Option<String> {
        let pairs = self.pairs(row);
        (!pairs.is_empty() && !self.lists_pairs(row)).then(|| each_pair(pairs))
    }
}

/// Returns what stands for [`Networks::phrase`] in a list of the setting's values.
pub(super) fn value(setting: Setting, places: &Places) -> Option<String> {
    match setting {
        Setting::Placement => {
            let names = places.sites()?.iter().copied().map(site_name);
            Some(join_non_empty(names, "–"))
        }
        Setting::LeaderSite => Some(site_name(places.site(places.leader()))),
        Setting::SlowReplica => match places.slow_disk()? {
            (slow, _) if slow == places.leader() => Some(format!("{slow} as leader")),
            (slow, _) => Some(format!("{slow} as follower")),
        },
        _ => None,
    }
}

/// Gives the placement after a name such as `3 replicas`, which has the noun already.
pub(super) fn placed_in(row: &RunLine) -> Option<String> {
    Some(format!("placed in {}", site_list(row.places()?.sites()?)))
}

fn site_list(sites: &[&str]) -> String {
    listed(sites.iter().copied().map(site_name), "and")
}

pub(crate) fn has_slow_disk(row: &RunLine) -> bool {
    row.places()
        .is_some_and(|places| places.slow_disk().is_some())
}

/// Whether a cell or a legend with the setting's value says all that its phrase does.
pub(super) fn cell_says_all(setting: Setting, row: &RunLine) -> bool {
    matches!(setting, Setting::Placement | Setting::LeaderSite) && setting.differs_from_default(row)
}

/// Describes a row's network for a sentence: `RTTs of 11 to 244 ms between sites`.
pub(in crate::report::wording) fn rtt_range(row: &RunLine) -> String {
    range(&pairs_in_use(row)) + BETWEEN_SITES
}

fn pairs_in_use(row: &RunLine) -> Vec<Pair> {
    row.places()
        .map_or_default(|places| places.pairs().collect())
}

fn milliseconds(time: Duration) -> f64 {
    time.as_micros() as f64 / 1e3
}

fn range(pairs: &[Pair]) -> String {
    let times = pairs.iter().map(|(_, time)| milliseconds(*time));
    match span(times, all_digits) {
        Some(ms) if pairs.len() == 1 => format!("an RTT of {ms} ms"),
        Some(ms) => format!("RTTs of {ms} ms"),
        None => "no RTT".to_owned(),
    }
}

/// For example `RTT Virginia–Ohio 11 ms, Virginia–Tokyo 152 ms`.
fn each_pair(pairs: &[Pair]) -> String {
    let mut texts = Vec::new();
    for ([one, other], time) in pairs {
        let ms = all_digits(milliseconds(*time));
        texts.push(if one == other {
            format!("within {} {ms} ms", site_name(one))
        } else {
            format!("{}–{} {ms} ms", site_name(one), site_name(other))
        });
    }
    format!("RTT {}", texts.join(", "))
}
