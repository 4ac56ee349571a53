//! Sites and the round trips between them, and how the values of settings spell both.
//!
//! Options take a site's name as published (`us-east-1`) or with underscores (`us_east_1`). A
//! placement of a single site needs underscores. A name of over 32 letters, such as
//! `Asia Pacific (Tokyo) ap-northeast-1`, becomes its region code. A client's RTT can be up to 1 s.

use std::collections::{BTreeSet, HashSet};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use xxhash_rust::xxh3::xxh3_64;

use crate::settings::NO_CONDITION;
use crate::workload::units::{duration_text, parse_duration};

/// The name of the built-in sites.
pub const WORLD: &str = "world";

/// Where the round trips of [`WORLD`] come from.
pub const WORLD_SOURCE: &str = "mean pings between regions of AWS on 2020-06-05, from latency_aws/ in \
                                github.com/vitorenesduarte/fantoch";

/// The regions us-east-1, eu-central-1, ap-northeast-1, us-east-2 and us-west-2, rounded to
/// milliseconds. The first three are on three continents.
const WORLD_PAIRS: &str = "virginia-frankfurt-86ms-virginia-tokyo-152ms-virginia-ohio-11ms-virginia-oregon-73ms-\
                           frankfurt-tokyo-244ms-frankfurt-ohio-96ms-frankfurt-oregon-158ms-\
                           tokyo-ohio-155ms-tokyo-oregon-101ms-ohio-oregon-49ms";

/// The longest site name, because a file name contains all sites of a cluster. Google's
/// `northamerica-northeast1` has 23 letters.
const MAX_LETTERS: usize = 32;
/// The most sites in a table of round trips. Azure publishes a table of 50 regions.
const MAX_SITES: usize = 64;
/// The prefix of the name of a user's table of round trips. The table's hash follows it.
const USER_TABLE_PREFIX: &str = "own-";

/// The form of a setting's text: one site, a site for each replica, or a table of round trips.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// The name of one site.
    Site,
    /// A site for each replica: `virginia-ohio-tokyo`, or `us-east-1+eu-west-1+sa-east-1`.
    Placement,
    /// [`WORLD`], or pairs of sites with their round trips: `a-b-10ms-a-c-80ms-b-c-75ms`. A pair
    /// may have both directions. An excerpt of a table begins with the name of the whole:
    /// `own-0c4f1e-a-b-10ms`.
    RoundTrips,
}

/// Why a text is not a valid site, placement or table of round trips.
#[derive(Clone, Debug, thiserror::Error)]
pub enum BadText {
    /// A name has other characters, or too many.
    #[error(
        "{0:?} is not a name for a site: use 1 to {MAX_LETTERS} letters, digits, spaces, - or _"
    )]
    Name(String),
    /// A site has the name that is reserved for "no site".
    #[error("no site can be called {NO_CONDITION}")]
    Reserved,
    /// The text is not a list of pairs.
    #[error("{0:?} is neither \"{WORLD}\" nor a table, as {{ home = {{ office = \"10ms\" }} }}")]
    Pairs(String),
    /// The round trip from one site to another is there twice.
    #[error("the RTT from {0} to {1} is given twice")]
    SparePair(String, String),
    /// The table is too large.
    #[error("round_trips takes at most {MAX_SITES} sites")]
    TooManySites,
}

impl Form {
    /// Checks and normalizes a text, and interns it until the process ends.
    pub fn parse(self, text: &str) -> Result<&'static str, BadText> {
        static INTERNED: Mutex<[BTreeSet<&str>; 3]> = Mutex::new([const { BTreeSet::new() }; 3]);
        let mut interned = INTERNED.lock().unwrap_or_else(PoisonError::into_inner);
        let interned = &mut interned[self as usize];
        // Look in the cache first, because a report reads the setting very often, and a table may
        // be long.
        if let Some(known) = interned.get(text) {
            return Ok(known);
        }
        let text = match self {
            Form::Site => site_name(text)?,
            Form::Placement => {
                let names = text.split(if text.contains('+') { '+' } else { '-' });
                let names: Result<Vec<_>, _> = names.map(site_name).collect();
                names?.join("-")
            }
            Form::RoundTrips => {
                RoundTrips::parse(text)?;
                text.to_owned()
            }
        };
        // The public API forces this leak: this function returns `&'static str`, and `Value::Word`
        // holds one. Interning limits it to one copy of each distinct text.
        let known = interned.get(text.as_str()).copied();
        let text = known.unwrap_or_else(|| &*text.leak());
        interned.insert(text);
        Ok(text)
    }

    /// Returns the short form of a text for run names and labels. A table of round trips becomes
    /// `own-` and its hash.
    pub(crate) fn short(self, text: &str) -> String {
        match self {
            Form::RoundTrips if text.contains('-') => match split_excerpt(text) {
                Some((hash, _)) => format!("{USER_TABLE_PREFIX}{hash}"),
                None => format!("{USER_TABLE_PREFIX}{:06x}", xxh3_64(text.as_bytes()) >> 40),
            },
            _ => text.to_owned(),
        }
    }
}

/// Returns the table's name, followed by its pairs between `used` sites. The name is that of the
/// whole table, whichever sites a run uses. With `keeps_order`, the first pair that names each used
/// site is kept too.
pub(crate) fn excerpt(table: &str, used: &BTreeSet<&str>, keeps_order: bool) -> String {
    // A text that a later version wrote stays as it is.
    let full_table = RoundTrips::parse(table).unwrap_or_default();
    if table == WORLD || full_table.sites.iter().all(|site| used.contains(site)) {
        return table.to_owned();
    }
    let mut text = Form::RoundTrips.short(table);
    let mut unmentioned = used.clone();
    for ([one, other], time) in full_table.pairs {
        let introduces_one = unmentioned.remove(one);
        let introduces_other = unmentioned.remove(other);
        let is_first_mention = introduces_one || introduces_other;
        if (is_first_mention && keeps_order) || (used.contains(one) && used.contains(other)) {
            text += &format!("-{one}-{other}-{}", duration_text(time));
        }
    }
    text
}

/// Splits an excerpt into its table's hash and its pairs. Each pair has three words, so the number
/// of words tells an excerpt from a plain list whose first site is called `own`.
fn split_excerpt(text: &str) -> Option<(&str, &str)> {
    let (hash, pairs) = text.strip_prefix(USER_TABLE_PREFIX)?.split_once('-')?;
    let has_whole_pairs = pairs.split('-').count().is_multiple_of(3);
    if has_whole_pairs {
        Some((hash, pairs))
    } else {
        None
    }
}

/// Returns a name as settings and files have it: `us_east_1` for `us-east-1`, and `Sao_Paulo` for
/// `São Paulo`.
fn site_name(written: &str) -> Result<String, BadText> {
    let words = written.split(|c: char| c.is_whitespace() || "-.()".contains(c));
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let to_ascii = |c: char| match c {
        // macOS writes an accent as a character of its own.
        '\u{300}'..='\u{36f}' => String::new(),
        _ if c.is_ascii() || !c.is_alphabetic() => c.to_string(),
        _ => slug::slugify(c.to_string()),
    };
    let name: String = words.join("_").chars().map(to_ascii).collect();
    if is_valid_name(&name) {
        return Ok(name);
    }
    // Use the region code only if the full name is invalid, so that other names keep their spelling
    // in suites and results.
    match region_code(written) {
        Some(code) => site_name(code),
        None => Err(BadText::Name(written.to_owned())),
    }
}

/// Returns the code in a name like `Asia Pacific (Tokyo) ap-northeast-1`.
fn region_code(written: &str) -> Option<&str> {
    let (_, code) = written.rsplit_once(')')?;
    let code = code.trim();
    let is_one_word = !code.contains(char::is_whitespace);
    let is_code = is_one_word && code.matches('-').count() > 1 && code.ends_with(char::is_numeric);
    if is_code { Some(code) } else { None }
}

fn is_valid_name(name: &str) -> bool {
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    is_plain && (1..=MAX_LETTERS).contains(&name.len())
}

/// Sites with the round trips that a table has for them.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct RoundTrips<'a> {
    /// The sites, in the order of their first mention in the text.
    pub(crate) sites: Vec<&'a str>,
    /// Each round trip with its source and destination site, which may be the same.
    pub(crate) pairs: Vec<([&'a str; 2], Duration)>,
}

impl<'a> RoundTrips<'a> {
    pub(crate) fn parse(text: &'a str) -> Result<Self, BadText> {
        let mut table = RoundTrips::default();
        let mut seen = HashSet::new();
        let words: Vec<&str> = match text {
            NO_CONDITION => Vec::new(),
            WORLD => WORLD_PAIRS.split('-').collect(),
            _ => {
                let pairs = split_excerpt(text).map_or(text, |(_, pairs)| pairs);
                pairs.split('-').collect()
            }
        };
        let not_pairs = || BadText::Pairs(text.to_owned());
        for pair in words.chunks(3) {
            let &[one, other, time] = pair else {
                return Err(not_pairs());
            };
            let is_new = seen.insert([one, other]);
            if !is_new {
                return Err(BadText::SparePair(one.to_owned(), other.to_owned()));
            }
            let time = parse_duration(time).map_err(|_| not_pairs())?;
            table.pairs.push(([one, other], time));
            for site in [one, other] {
                if !is_valid_name(site) {
                    return Err(BadText::Name(site.to_owned()));
                }
                if site == NO_CONDITION {
                    return Err(BadText::Reserved);
                }
                if !table.sites.contains(&site) {
                    table.sites.push(site);
                }
            }
            if table.sites.len() > MAX_SITES {
                return Err(BadText::TooManySites);
            }
        }
        Ok(table)
    }

    /// Returns the round trip that the table gives for the direction `from` to `to`.
    pub(crate) fn directed(&self, from: &str, to: &str) -> Option<Duration> {
        let found = self.pairs.iter().find(|(sites, _)| *sites == [from, to]);
        found.map(|(_, time)| *time)
    }

    /// Returns the RTT between two sites: the mean, if the table has both directions. The RTT
    /// within a site defaults to zero.
    pub(crate) fn between(&self, one: &str, other: &str) -> Option<Duration> {
        match (self.directed(one, other), self.directed(other, one)) {
            (Some(there), Some(back)) => Some(there.saturating_add(back) / 2),
            (None, None) if one == other => Some(Duration::ZERO),
            (there, back) => there.or(back),
        }
    }
}
