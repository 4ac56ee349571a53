//! Sites, the round trips between them, and the texts that settings have for both.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use xxhash_rust::xxh3::xxh3_64;

use crate::settings::NO_CONDITION;
use crate::workload::units::parse_duration;

/// The name of the built-in sites.
pub const WORLD: &str = "world";

/// Where the round trips of [`WORLD`] come from.
pub const WORLD_SOURCE: &str = "mean pings between regions of AWS on 2020-06-05, from latency_aws/ in \
                                github.com/vitorenesduarte/fantoch";

/// The regions us-east-1, eu-central-1, ap-northeast-1, us-east-2 and us-west-2, rounded to milliseconds. The first three
/// are on three continents.
const WORLD_PAIRS: &str = "virginia-frankfurt-86ms-virginia-tokyo-152ms-virginia-ohio-11ms-virginia-oregon-73ms-\
                           frankfurt-tokyo-244ms-frankfurt-ohio-96ms-frankfurt-oregon-158ms-\
                           tokyo-ohio-155ms-tokyo-oregon-101ms-ohio-oregon-49ms";

/// The names of all sites of a cluster are part of a file's name.
const MAX_LETTERS: usize = 16;

/// What a text names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// One site.
    Site,
    /// A site for each replica: `virginia-ohio-tokyo`.
    Placement,
    /// [`WORLD`], or pairs of sites with their round trips: `a-b-10ms-a-c-80ms-b-c-75ms`.
    RoundTrips,
}

/// Why a text has not the form that its setting needs.
#[derive(Clone, Debug, thiserror::Error)]
pub enum BadText {
    /// A name has other characters, or too many.
    #[error("{0:?} is no name for a site: use 1 to {MAX_LETTERS} letters, digits or _")]
    Name(String),
    /// A site has the name that stands for no site.
    #[error("no site can be called {NO_CONDITION}")]
    Reserved,
    /// The text is no list of pairs.
    #[error("{0:?} is neither \"{WORLD}\" nor a table, as {{ home = {{ office = \"10ms\" }} }}")]
    Pairs(String),
    /// Two sites have no round trip.
    #[error("the round trip between {0} and {1} is missing")]
    MissingPair(String, String),
    /// Two sites have several round trips, or a site has one to itself.
    #[error("the round trip between {0} and {1} is one too many: each pair of two sites has one")]
    SparePair(String, String),
}

impl Form {
    /// Checks a text, and keeps it for the life of the process, as values of settings need it. Equal texts are kept once.
    pub fn parse(self, text: &str) -> Result<&'static str, BadText> {
        static KEPT: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
        match self {
            Form::Site => check_name(text)?,
            Form::Placement => text.split('-').try_for_each(check_name)?,
            Form::RoundTrips => drop(RoundTrips::parse(text)?),
        }
        let mut kept = KEPT.lock().unwrap_or_else(PoisonError::into_inner);
        let known = kept.get(text).copied();
        let text = known.unwrap_or_else(|| &*text.to_owned().leak());
        kept.insert(text);
        Ok(text)
    }

    /// Returns a text as names of runs and labels have it. A list of pairs would be too long there.
    pub(crate) fn short(self, text: &str) -> String {
        match self {
            Form::RoundTrips if text.contains('-') => {
                format!("own-{:06x}", xxh3_64(text.as_bytes()) >> 40)
            }
            _ => text.to_owned(),
        }
    }
}

fn check_name(name: &str) -> Result<(), BadText> {
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if is_plain && (1..=MAX_LETTERS).contains(&name.len()) {
        return Ok(());
    }
    Err(BadText::Name(name.to_owned()))
}

/// Sites with a round trip for each pair.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct RoundTrips<'a> {
    /// In the order in which the text names them first.
    pub(super) sites: Vec<&'a str>,
    pub(super) pairs: Vec<([&'a str; 2], Duration)>,
}

impl<'a> RoundTrips<'a> {
    pub(super) fn parse(text: &'a str) -> Result<Self, BadText> {
        let mut all = RoundTrips::default();
        let words: Vec<&str> = match text {
            NO_CONDITION => Vec::new(),
            WORLD => WORLD_PAIRS.split('-').collect(),
            _ => text.split('-').collect(),
        };
        let wrong = || BadText::Pairs(text.to_owned());
        for pair in words.chunks(3) {
            let &[one, other, time] = pair else {
                return Err(wrong());
            };
            if all.between(one, other).is_some() {
                return Err(BadText::SparePair(one.to_owned(), other.to_owned()));
            }
            let time = parse_duration(time).map_err(|_| wrong())?;
            all.pairs.push(([one, other], time));
            for site in [one, other] {
                check_name(site)?;
                if site == NO_CONDITION {
                    return Err(BadText::Reserved);
                }
                if !all.sites.contains(&site) {
                    all.sites.push(site);
                }
            }
        }
        for one in &all.sites {
            if let Some(other) = all.sites.iter().find(|it| all.between(one, it).is_none()) {
                return Err(BadText::MissingPair(one.to_string(), other.to_string()));
            }
        }
        Ok(all)
    }

    /// Returns the round trip between two sites. Within a site, it takes no time.
    pub(super) fn between(&self, one: &str, other: &str) -> Option<Duration> {
        let mut pairs = self.pairs.iter();
        let found = pairs.find(|(sites, _)| *sites == [one, other] || *sites == [other, one]);
        let within = (one == other).then_some(Duration::ZERO);
        found.map(|(_, time)| *time).or(within)
    }
}
