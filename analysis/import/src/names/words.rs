//! Infers a column's meaning from its name. A metric's name may have qualifiers, as in
//! `p99_read_ms`. Some qualifiers change the meaning: neither `target_tps` nor `throughput (MB/s)`
//! is the rate.

use strum::{Display, EnumString, VariantNames};
use telegraft_formats::csv_reader::is_formula_error;
use telegraft_formats::csv_reader::number::real;
use telegraft_formats::places::unit::symbol;

/// What a column holds. The variants are in the order of a report's columns.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Display, EnumString, VariantNames,
)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
pub enum Meaning {
    /// A setting other than the replicas, the clients and the offered load.
    Label,
    /// The number of replicas.
    Replicas,
    /// The number of clients.
    Clients,
    /// The offered load in ops/s. Each value is a point of a latency-throughput curve.
    Load,
    /// The number of a repetition.
    Trial,
    /// The start or the end of a request.
    Time,
    /// Nothing that a report uses.
    #[default]
    Ignore,
    /// A number or a share of failed operations.
    Errors,
    /// The share of successful operations.
    Successes,
    /// The throughput in ops/s.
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
        self <= Meaning::Load
    }

    /// Whether the column has a setting or a trial number.
    pub(crate) fn identifies_run(self) -> bool {
        self <= Meaning::Trial
    }

    /// Whether the column has outcomes, a rate or a latency.
    pub(crate) fn is_measurement(self) -> bool {
        self > Meaning::Ignore
    }

    /// Whether the column has the mean or a percentile of a latency.
    pub(crate) fn is_latency_statistic(self) -> bool {
        self > Meaning::Latency
    }

    /// Whether the column has a rate or a latency.
    pub fn is_rate_or_latency(self) -> bool {
        self >= Meaning::Rate
    }

    /// Whether the column has a latency.
    pub fn is_latency(self) -> bool {
        self >= Meaning::Latency
    }

    /// Whether the column says how many operations failed.
    pub fn is_outcome(self) -> bool {
        matches!(self, Meaning::Errors | Meaning::Successes)
    }
}

const REPLICAS: &str =
    "replicas nodes servers peers clustersize systemsize replicacount nodecount servercount";
const CLIENTS: &str = "clients concurrency clientcount concurrentclients";
const SETTINGS: &str = "threads thread connections connection conns vus users virtualusers concurrentusers workers \
    replicationfactor rf";
const TRIALS: &str = "trial run rep repeat repetition replicate attempt try iteration round sample seed runid trialid";
const NUMBER_OF: &str = "n no nr num number of";
const RATES: &str = "throughput thru tput tps qps rps rendimiento durchsatz débit vazão";
const OPERATIONS: &str =
    "op ops operations req reqs requests msg msgs messages tx txn txns transactions commits";
const RATE_NUMERATORS: &str =
    "per ops operations req reqs requests msgs messages txns transactions commits";
const MEANS: &str = "avg mean average media média promedio moyenne mittelwert durchschnitt";
const MEDIANS: &str = "median med mediana médiane";
const LATENCIES: &str = "latency lat response";
const FILLERS: &str = "time in percentile pct line";
const ERROR_COUNTS: &str = "errors errs failures fails timeouts";
const FAILURE_WORDS: &str = "error err fail failed failure dropped";
const RATIO_WORDS: &str = "rate ratio pct percent percentage %";

/// Whole names for a share of failures. Their last words are no `RATIO_WORDS`, because a
/// `failure_fraction` is often a setting.
const FAILURE_SHARES: &str = "error_fraction error_frac failed_share";

/// Words for what the experimenter has asked for.
const TARGETS: &str = "target offered requested desired slo sla";

/// Words for what the experimenter has added, such as a delay.
const INJECTED: &str = "network net link delay added injected artificial simulated emulated";

/// Words that make a setting of a name such as `max_batch`.
const SETTING_HINTS: &str = "batch size limit type nodes replicas";

/// Words for a number that is derived from a metric.
const DERIVED: &str = "min max std stdev stddev sd dev deviation var variance ci cv sem low high lo hi lower upper spread \
    gain speedup change delta diff overhead improvement";

/// Words for a rate that does not count single operations.
const SCALES: &str = "k m thousand thousands million millions kops ktps kqps krps kreq mops tpm rpm kb kib mb mib gb gib \
    kbps mbps gbps kbit mbit gbit bits byte bytes kbits mbits gbits kbytes mbytes gbytes bps x1000 normalized relative";

/// Short words for what a rate counts, as in `tok_s`.
const ITEMS: &str = "req msg tx txn tok img it";

/// Words for a rate of something else than operations.
const SPEEDS: &str = "rate speed bandwidth bw goodput";

/// Quantities other than latency that have a mean and percentiles.
const NON_LATENCIES: &str = "cpu mem memory rss heap size length depth count per";

/// Quantities that are a setting in some experiments, and a measurement in others.
const AMOUNTS: &str = "operations ops requests messages duration second seconds cpu memory id";

/// Words for what differs from trial to trial.
const MEASURED: &str = "total errors failed failures elapsed index min max avg mean median std stdev stddev latency lat \
    throughput tps p50 p75 p90 p95 p99";

/// Words for outcomes, timestamps and notes, which differ between trials and may hold text.
const REMARKS: &str = "error success successful ok time timestamp date datetime started created finished note notes comment comments remark remarks";

/// The words of a name, in lower case: `Requests/sec` has `requests`, `per` and `sec`.
pub(crate) struct Words(Vec<String>);

pub(crate) fn list_contains(list: &str, word: &str) -> bool {
    list.split(' ').any(|entry| entry == word)
}

impl Words {
    pub(crate) fn split(name: &str) -> Words {
        let mut spaced = String::new();
        let name = name.replace("99.9", "999").replace("99_9", "999");
        for c in name.replace('/', " per ").chars() {
            let is_camel_case =
                c.is_uppercase() && spaced.ends_with(|last: char| last.is_ascii_lowercase());
            let follows_number = c.is_alphabetic() && spaced.ends_with(char::is_numeric);
            if is_camel_case || follows_number {
                spaced.push(' ');
            }
            spaced.push(c);
        }
        let words = spaced.split(|c: char| !c.is_alphanumeric() && c != '%');
        let words = words.filter(|word| !word.is_empty());
        Words(words.map(str::to_lowercase).collect())
    }

    /// Whether one of the words is in a space-separated list.
    pub(crate) fn has(&self, list: &str) -> bool {
        self.0.iter().any(|word| list_contains(list, word))
    }

    /// Joins the words that are in none of the lists, and are not a unit of time.
    pub(crate) fn without(&self, lists: &[&str]) -> String {
        let is_kept = |word: &&str| {
            unit(word).is_none() && !lists.iter().any(|list| list_contains(list, word))
        };
        self.0.iter().map(String::as_str).filter(is_kept).collect()
    }

    /// Returns the unit of time, unless the name has two different ones.
    pub(crate) fn unit(&self) -> Option<Unit> {
        let mut units = (0..self.0.len()).filter_map(|position| self.unit_at(position));
        let first = units.next()?;
        let all_agree = units.all(|other| other == first);
        if all_agree { Some(first) } else { None }
    }

    /// Reads one word as a unit. The `s` of `last_10s` and the `us` of `us_east` are not units.
    fn unit_at(&self, position: usize) -> Option<Unit> {
        let is_region = self
            .0
            .get(position + 1)
            .is_some_and(|next| list_contains("east west central", next));
        let follows_amount = self.0[..position].last().is_some_and(|word| {
            word.parse::<u32>().is_ok() && !list_contains("50 90 95 99 999", word)
        });
        if is_region || follows_amount {
            return None;
        }
        unit(&self.0[position])
    }

    /// Whether the column may hold timestamps or elapsed time.
    pub(crate) fn is_clock(&self) -> bool {
        let clocks = "t ts time timestamp stamp start starttime date elapsed interval";
        !self.0.is_empty() && self.without(&[clocks]).is_empty()
    }

    /// Whether a rate of this name counts something else than single operations in a second.
    pub(crate) fn has_other_scale(&self) -> bool {
        let has_other_denominator = match self.unit() {
            Some(unit) => unit != Unit::S,
            None => self.has("per"),
        };
        self.has(SCALES) || has_other_denominator
    }

    /// Whether the name is that of a well-known setting, such as `num_threads` or `target_rps`.
    pub(crate) fn is_setting(&self) -> bool {
        list_contains(SETTINGS, &self.without(&[NUMBER_OF, "count"]))
            || self.has(TARGETS) && (self.has(RATES) || self.has("rate load"))
            || self.meaning().is_some_and(Meaning::is_setting)
    }

    /// Whether the name is that of a run's operations, such as `total_requests` or `# Samples`.
    pub(crate) fn is_operation_count(&self) -> bool {
        let noun = self.without(&[NUMBER_OF, "total count http"]);
        let is_operation =
            list_contains(OPERATIONS, &noun) || list_contains("request samples", &noun);
        is_operation && self.unit().is_none()
    }

    /// Whether the name is that of a share, such as `error_rate`, and not of a count or a flag.
    pub(crate) fn is_share(&self) -> bool {
        self.has(RATIO_WORDS) || self.is_failure_share()
    }

    /// Whether the whole name is one of the `FAILURE_SHARES`.
    fn is_failure_share(&self) -> bool {
        list_contains(FAILURE_SHARES, &self.0.join("_"))
    }

    /// Whether the name is that of a number that each election raises, such as `new_term`.
    pub(crate) fn is_election_number(&self) -> bool {
        let mut nouns = self
            .0
            .iter()
            .filter(|word| !list_contains("id no nr number", word));
        let noun = nouns.next_back();
        noun.is_some_and(|noun| list_contains("term epoch view", noun))
            && !self.has("per max num")
            && !self.suggests_setting()
    }

    /// Whether the column may say which node won an election. `leader_timeout_ms` does not.
    pub(crate) fn may_name_leader(&self) -> bool {
        self.has("leader winner") && self.unit().is_none() && !self.suggests_setting()
    }

    /// Whether a name with a unit of time may be that of a rate, as `read_mib_s` and `ops/ms` are.
    pub(crate) fn may_be_rate(&self) -> bool {
        // `mean_tx_s` is the time of one operation, as `mean_op_s` is.
        let has_statistic = self.has(MEANS) || self.has(MEDIANS) || self.percentile().is_some();
        let is_timed =
            |item: &str| has_statistic && list_contains(OPERATIONS, item) && !self.is_rate();
        let is_divided = |[amount, time]: &[String; 2]| match unit(time) {
            Some(Unit::S) => {
                let is_plural = amount.ends_with('s') && !amount.ends_with("ss");
                is_plural
                    || list_contains(SCALES, amount)
                    || list_contains(ITEMS, amount) && !is_timed(amount)
            }
            Some(_) => list_contains("per ops", amount),
            None => false,
        };
        let names_time = self.has(LATENCIES) || self.has("time duration elapsed");
        self.has_per_second("per")
            || !names_time
                && (self.has(RATES) || self.has(SPEEDS) || self.0.array_windows().any(is_divided))
    }

    /// Whether a word suggests a setting.
    pub(crate) fn suggests_setting(&self) -> bool {
        self.has(TARGETS) || self.has(INJECTED) || self.has(SETTING_HINTS)
    }

    /// Whether the column is a setting only if its numbers are clearly planned.
    pub(crate) fn is_amount(&self) -> bool {
        self.has(AMOUNTS) && !self.suggests_setting()
    }

    /// Whether the column probably has no setting. `max` is a measurement if it has numbers, and a
    /// setting if it `has_words`.
    pub(crate) fn is_incidental(&self, has_words: bool) -> bool {
        // A second rate may be the offered one, and a bare latency a delay that the experiment has
        // added.
        let may_be_setting = matches!(self.meaning(), Some(Meaning::Rate | Meaning::Latency));
        let is_measured =
            self.has(MEASURED) || self.meaning().is_some_and(Meaning::is_rate_or_latency);
        let is_incidental = self.has(REMARKS) || is_measured && !has_words && !may_be_setting;
        let may_name_runs = self.meaning() == Some(Meaning::Trial);
        self.is_clock() || is_incidental && !self.suggests_setting() && !may_name_runs
    }

    /// Whether the name is that of a metric, or of one of its statistics.
    pub(crate) fn is_metric_name(&self) -> bool {
        self.has(RATES)
            || self.has(LATENCIES)
            || self.percentile().is_some()
            || self.meaning().is_some_and(Meaning::is_rate_or_latency)
    }

    /// Whether the words name a statistic and nothing else, such as `p75` or `stddev`.
    pub(crate) fn is_statistic(&self) -> bool {
        let is_word = |word: &String| {
            [MEANS, MEDIANS, DERIVED]
                .iter()
                .any(|list| list_contains(list, word))
        };
        self.0.len() == 1 && (is_word(&self.0[0]) || self.percentile().is_some())
    }

    pub(crate) fn meaning(&self) -> Option<Meaning> {
        let qualified_meaning = || self.outcome().or_else(|| self.qualified_metric());
        self.plain_meaning().or_else(qualified_meaning)
    }

    /// Returns the qualifiers in a metric's name: `read` for `p99_read_ms`.
    pub(crate) fn series(&self) -> String {
        if self.plain_meaning().is_some() {
            return String::new();
        }
        let percentile_position = self.percentile().map(|(position, _)| position);
        let lists = [LATENCIES, FILLERS, MEANS, MEDIANS, "th %"];
        let mut qualifiers = Vec::new();
        for (position, word) in self.0.iter().enumerate() {
            let is_generic =
                unit(word).is_some() || lists.iter().any(|list| list_contains(list, word));
            if !is_generic && percentile_position != Some(position) {
                qualifiers.push(word.as_str());
            }
        }
        qualifiers.join(" ")
    }

    /// Whether one of the `numerators` is followed by the unit of seconds. `ops_s` is a rate,
    /// but `op_s` and `s/op` are times.
    pub(crate) fn has_per_second(&self, numerators: &str) -> bool {
        let is_divided = |pair: &[String]| {
            list_contains(numerators, &pair[0]) && unit(&pair[1]) == Some(Unit::S)
        };
        self.0.windows(2).any(is_divided)
    }

    /// Whether the name is a rate of operations. Any other `per_s` may count aborts or syncs.
    pub(crate) fn is_rate(&self) -> bool {
        self.has(RATES) && !self.has_other_scale()
            || self.has(OPERATIONS) && self.has_per_second(RATE_NUMERATORS)
    }

    /// Returns the meaning that fits all words.
    fn plain_meaning(&self) -> Option<Meaning> {
        let counted_noun = self.without(&[NUMBER_OF]);
        let rest = self.without(&[RATES, OPERATIONS, "per in total achieved actual", MEANS]);
        let statistic = self.without(&[LATENCIES, FILLERS]);
        match statistic.as_str() {
            _ if self.is_rate() && rest.is_empty() => Some(Meaning::Rate),
            _ if list_contains(REPLICAS, &counted_noun) => Some(Meaning::Replicas),
            _ if list_contains(CLIENTS, &counted_noun) => Some(Meaning::Clients),
            _ if list_contains(TRIALS, &counted_noun) && self.unit().is_none() => {
                Some(Meaning::Trial)
            }
            "" if self.has(LATENCIES) => Some(Meaning::Latency),
            "" => None,
            other if list_contains(MEANS, other) => Some(Meaning::Mean),
            other if list_contains(MEDIANS, other) => Some(Meaning::P50),
            // A bare number is not a name.
            other if self.0.len() == 1 && other.parse::<u64>().is_ok() => None,
            other => format!("p{}", other.trim_matches(['p', '%', 't', 'h']))
                .parse()
                .ok(),
        }
    }

    /// Whether the number is a target or derived, and so is not a measurement of its own.
    pub(crate) fn is_target_or_derived(&self) -> bool {
        let is_derived =
            |word: &String| list_contains(DERIVED, word.trim_end_matches(char::is_numeric));
        self.has(TARGETS) || self.0.iter().any(is_derived)
    }

    fn outcome(&self) -> Option<Meaning> {
        // `failed_nodes` is a setting, and `failure_time` a time.
        let other_words =
            self.without(&[FAILURE_WORDS, OPERATIONS, NUMBER_OF, "count total http per"]);
        let is_time = self.unit().is_some() && !self.has("per");
        let is_of_operations = self.is_share() || (other_words.is_empty() && !is_time);
        if self.is_target_or_derived() || self.has(SETTING_HINTS) || self.has("injected simulated")
        {
            None
        } else if self.has(ERROR_COUNTS) || self.has(FAILURE_WORDS) && is_of_operations {
            Some(Meaning::Errors)
        } else if self.has("success") && self.is_share() {
            Some(Meaning::Successes)
        } else {
            None
        }
    }

    /// Returns the position and the digits of a word such as `p99`, `99%` or the `99` of `99th`.
    pub(crate) fn percentile(&self) -> Option<(usize, &str)> {
        self.0.iter().enumerate().find_map(|(at, word)| {
            let digits = word.trim_start_matches('p').trim_end_matches('%');
            let next = self.0.get(at + 1);
            let is_marked = digits.len() < word.len()
                || next.is_some_and(|word| list_contains("th % percentile pct", word));
            if is_marked && digits.parse::<u32>().is_ok() {
                Some((at, digits))
            } else {
                None
            }
        })
    }

    /// Returns the meaning of a rate or latency whose name has qualifiers.
    fn qualified_metric(&self) -> Option<Meaning> {
        if self.is_target_or_derived() || self.has(SCALES) {
            return None;
        } else if self.is_rate() || self.has_per_second("per") {
            let is_other_quantity = self.has(LATENCIES)
                || self.has("time duration cpu ratio pct percent %")
                || self.has(FAILURE_WORDS)
                || self.percentile().is_some();
            if is_other_quantity {
                return None;
            }
            return Some(Meaning::Rate);
        } else if self.has(RATES) || self.has(NON_LATENCIES) {
            return None;
        }
        // `writes_s` may be a rate.
        let is_plural_s = |pair: &[String]| pair[0].ends_with('s') && pair[1] == "s";
        let has_unit =
            self.unit().is_some() && !self.0.windows(2).any(is_plural_s) && !self.may_be_rate();
        let is_time = has_unit || self.has(LATENCIES) || self.has("rtt time");
        let is_digits = |at: usize| {
            self.0
                .get(at)
                .is_some_and(|word| word.parse::<u32>().is_ok())
        };
        match self.percentile() {
            // `p99.5` is not a p99.
            Some((at, _)) if is_digits(at + 1) => None,
            Some((at, digits)) if is_time || self.0[at].starts_with('p') => {
                format!("p{digits}").parse().ok()
            }
            _ if !is_time || self.has(INJECTED) => None,
            _ if self.has(MEDIANS) => Some(Meaning::P50),
            _ if self.has(MEANS) => Some(Meaning::Mean),
            _ if has_unit && self.has(LATENCIES) => Some(Meaning::Latency),
            _ => None,
        }
    }
}

/// Whether the whole name is a number and `%`, as Locust names its percentiles.
pub(crate) fn is_percentage(name: &str) -> bool {
    let number = name.trim().strip_suffix('%');
    number.is_some_and(|number| real(&number.replace(',', "."), Some('.')).is_ok())
}

/// Returns `error` for `is_error` or `hasError`, and `None` for a name without such a verb.
pub(crate) fn without_verb(name: &str) -> Option<String> {
    let Words(words) = Words::split(name);
    let (first, rest) = words.split_first()?;
    list_contains("is was has had", first).then(|| rest.join("_"))
}

/// A unit of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
pub enum Unit {
    /// Nanoseconds.
    Ns,
    /// Microseconds.
    Us,
    /// Milliseconds.
    Ms,
    /// Seconds.
    #[strum(to_string = "s", serialize = "second")]
    S,
}

impl Unit {
    pub(crate) fn to_ms(self, number: f64) -> f64 {
        number
            * match self {
                Unit::Ns => 1e-6,
                Unit::Us => 1e-3,
                Unit::Ms => 1.0,
                Unit::S => 1e3,
            }
    }
}

pub(crate) fn unit(word: &str) -> Option<Unit> {
    word.parse().ok().or_else(|| symbol(word)?.parse().ok())
}

/// Whether a cell has what people and programs write for a missing value.
pub(crate) fn is_missing(cell: &str) -> bool {
    let missing = ["", "-", "–", "—", "na", "n/a", "nan", "null", "none"];
    missing.iter().any(|word| word.eq_ignore_ascii_case(cell)) || is_formula_error(cell)
}
