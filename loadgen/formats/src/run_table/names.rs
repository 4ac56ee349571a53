//! What the names of columns usually mean. A name gets a meaning only if all its words fit it, so neither `target_tps` nor
//! `throughput (MB/s)` is taken for the rate.

use crate::places::unit::symbol;

/// What a column holds. The variants are in the order of a report's columns.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    strum::Display,
    strum::EnumString,
    strum::VariantNames,
)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
pub enum Meaning {
    /// Anything else that tells configurations apart.
    Label,
    /// The number of replicas.
    Replicas,
    /// The number of clients.
    Clients,
    /// The number of a repetition.
    Trial,
    /// Nothing that a report uses.
    Ignore,
    /// Operations a second.
    Rate,
    /// A latency whose statistic the table does not name.
    Latency,
    /// The mean latency.
    Mean,
    /// The median latency.
    P50,
    /// The 90th percentile.
    P90,
    /// The 95th percentile.
    P95,
    /// The 99th percentile.
    P99,
    /// The 99.9th percentile.
    #[strum(to_string = "p99.9", serialize = "p999")]
    P999,
}

impl Meaning {
    /// Whether the column tells configurations apart.
    pub fn is_setting(self) -> bool {
        self <= Meaning::Clients
    }

    /// Whether the column has a rate or a latency.
    pub fn is_figure(self) -> bool {
        self >= Meaning::Rate
    }
}

const REPLICAS: &str =
    "replicas nodes servers peers clustersize systemsize replicacount nodecount servercount";
const CLIENTS: &str = "clients concurrency clientcount concurrentclients";
const TRIALS: &str = "trial run rep repeat repetition iteration round runid trialid";
const RATES: &str = "throughput thru tput tps qps rps";
const COUNTED: &str =
    "op ops operations req reqs requests msg msgs messages tx txn txns transactions commits";
const LATENCIES: &str = "latency lat response";

/// Words for what differs from trial to trial.
const INCIDENTAL: &str = "operations ops requests messages total errors error failed failures success successful ok elapsed duration \
    time timestamp date second seconds seed id index note notes comment comments remark remarks cpu memory min max avg mean median std stdev stddev \
    latency lat throughput tps p50 p75 p90 p95 p99";

/// Words that make a setting of such a name, as in `max_batch`.
const CHOSEN: &str = "target offered network batch delay size limit type";

/// The words of a name, in lower case: `Requests/sec` has `requests`, `per` and `sec`.
pub(super) struct Words(Vec<String>);

fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it == word)
}

impl Words {
    pub(super) fn of(name: &str) -> Words {
        let mut spaced = String::new();
        for c in name.replace('/', " per ").replace("99.9", "999").chars() {
            let begins_word = c.is_uppercase()
                && spaced.ends_with(|it: char| it.is_ascii_lowercase())
                || c.is_alphabetic() && spaced.ends_with(char::is_numeric);
            spaced.extend(begins_word.then_some(' ').into_iter().chain([c]));
        }
        let words = spaced.split(|c: char| !c.is_alphanumeric() && c != '%');
        Words(
            words
                .filter(|it| !it.is_empty())
                .map(str::to_lowercase)
                .collect(),
        )
    }

    /// Whether one of the words is in a list with spaces.
    pub(super) fn has(&self, list: &str) -> bool {
        self.0.iter().any(|word| is_in(list, word))
    }

    /// Joins the words that are in none of the lists, and are no unit of time.
    pub(super) fn without(&self, lists: &[&str]) -> String {
        let is_kept = |word: &&str| unit(word).is_none() && !lists.iter().any(|it| is_in(it, word));
        self.0.iter().map(String::as_str).filter(is_kept).collect()
    }

    pub(super) fn unit(&self) -> Option<Unit> {
        self.0.iter().find_map(|word| unit(word))
    }

    /// Whether the column may say when something happened.
    pub(super) fn is_clock(&self) -> bool {
        !self.0.is_empty()
            && self
                .without(&["t ts time timestamp stamp start starttime date elapsed interval"])
                .is_empty()
    }

    /// Whether the column probably has no setting. The index that pandas writes has no name.
    pub(super) fn is_incidental(&self) -> bool {
        self.0.is_empty()
            || self.is_clock()
            || self.meaning().is_some()
            || self.has(INCIDENTAL) && !self.has(CHOSEN)
    }

    pub(super) fn meaning(&self) -> Option<Meaning> {
        let counted = self.without(&["n no nr num number of"]);
        let is_rate = match self.unit() {
            None => self.has(RATES) && !self.has("per"),
            Some(unit) => {
                unit == Unit::S
                    && (self.has(RATES) || self.has(COUNTED) && self::unit(&self.0[0]).is_none())
            }
        };
        let rest = self.without(&[
            RATES,
            COUNTED,
            "per in avg mean average total achieved actual",
        ]);
        match self
            .without(&[LATENCIES, "time in percentile pct"])
            .as_str()
        {
            _ if is_rate && rest.is_empty() => Some(Meaning::Rate),
            _ if is_in(REPLICAS, &counted) => Some(Meaning::Replicas),
            _ if is_in(CLIENTS, &counted) => Some(Meaning::Clients),
            _ if is_in(TRIALS, &counted) && self.unit().is_none() => Some(Meaning::Trial),
            "" => self.has(LATENCIES).then_some(Meaning::Latency),
            "avg" | "mean" | "average" => Some(Meaning::Mean),
            "median" => Some(Meaning::P50),
            // A bare number is no name.
            other if self.0.len() == 1 && other.parse::<u64>().is_ok() => None,
            other => format!("p{}", other.trim_matches(['p', '%', 't', 'h']))
                .parse()
                .ok(),
        }
    }
}

/// A unit of latencies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display, strum::EnumString)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
pub(super) enum Unit {
    Ns = -6,
    Us = -3,
    Ms = 0,
    #[strum(to_string = "s", serialize = "second")]
    S = 3,
}

impl Unit {
    pub(super) fn to_ms(self, number: f64) -> f64 {
        number * 10_f64.powi(self as i32)
    }
}

pub(super) fn unit(word: &str) -> Option<Unit> {
    symbol(word).unwrap_or(word).parse().ok()
}
