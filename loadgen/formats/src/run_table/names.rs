//! What the names of columns usually mean. A name gets a meaning only if all its words fit it, so neither `target_tps` nor
//! `throughput (MB/s)` is taken for the rate.

use strum::{Display, EnumString, VariantNames};

use crate::csv_reader::is_formula_error;
use crate::places::unit::symbol;

/// What a column holds. The variants are in the order of a report's columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Display, EnumString, VariantNames)]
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
const DIVIDED: &str =
    "per ops operations req reqs requests msgs messages txns transactions commits";
const MEANS: &str = "avg mean average";
const LATENCIES: &str = "latency lat response";

/// Words for what differs from trial to trial.
const MEASURED: &str = "operations ops requests messages total errors failed failures elapsed duration second seconds index \
    cpu memory min max avg mean median std stdev stddev latency lat throughput tps p50 p75 p90 p95 p99";

/// The same for columns that may have words.
const REMARKS: &str = "error success successful ok time timestamp date seed id note notes comment comments remark remarks";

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
        let words = words.filter(|it| !it.is_empty());
        Words(words.map(str::to_lowercase).collect())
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
        let clocks = "t ts time timestamp stamp start starttime date elapsed interval";
        !self.0.is_empty() && self.without(&[clocks]).is_empty()
    }

    /// Whether a rate of this name counts something else than single operations in a second.
    pub(super) fn has_other_scale(&self) -> bool {
        self.has("k kops ktps kqps krps kreq mops tpm rpm kb kib mb mib mbps bytes")
            || self.unit().map_or(self.has("per"), |it| it != Unit::S)
    }

    /// Whether the column probably has no setting. `cpu` is a measurement if it has numbers, and a setting if it `has_words`.
    pub(super) fn is_incidental(&self, has_words: bool) -> bool {
        let is_incidental = self.has(REMARKS) || self.has(MEASURED) && !has_words;
        self.is_clock() || self.meaning().is_some() || is_incidental && !self.has(CHOSEN)
    }

    pub(super) fn meaning(&self) -> Option<Meaning> {
        let counted = self.without(&["n no nr num number of"]);
        // `ops_s` is a rate, but `op_s` and `s/op` are times.
        let is_divided = |it: &[String]| is_in(DIVIDED, &it[0]) && unit(&it[1]) == Some(Unit::S);
        let is_rate = self.has(RATES) && !self.has_other_scale()
            || self.has(COUNTED) && self.0.windows(2).any(is_divided);
        let rest = self.without(&[RATES, COUNTED, "per in total achieved actual", MEANS]);
        let statistic = self.without(&[LATENCIES, "time in percentile pct"]);
        match statistic.as_str() {
            _ if is_rate && rest.is_empty() => Some(Meaning::Rate),
            _ if is_in(REPLICAS, &counted) => Some(Meaning::Replicas),
            _ if is_in(CLIENTS, &counted) => Some(Meaning::Clients),
            _ if is_in(TRIALS, &counted) && self.unit().is_none() => Some(Meaning::Trial),
            "" => self.has(LATENCIES).then_some(Meaning::Latency),
            other if is_in(MEANS, other) => Some(Meaning::Mean),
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString)]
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

/// Whether a cell has what people and programs write for a missing value.
pub(super) fn is_missing(cell: &str) -> bool {
    let missing = ["", "-", "–", "—", "na", "n/a", "nan", "null", "none"];
    missing.contains(&&*cell.to_lowercase()) || is_formula_error(cell)
}
