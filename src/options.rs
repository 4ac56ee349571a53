//! The options that follow from the table of settings, `loadgen/formats/src/settings/table.rs`.
//! Each row there names its topic.

use std::error::Error;
use std::ffi::OsStr;
use std::str::FromStr;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, Command};
use telegraft_formats::settings;
use telegraft_formats::settings::sites::Form;
use telegraft_formats::settings::{Added, Kind, Setting, Topic, Value};
use telegraft_formats::suite::Overrides;
use telegraft_types::say;

use crate::exit::Failure;
use crate::help::heading;

/// The options of all settings of a [`Topic`], with the values that the user has given.
#[derive(Clone, Debug)]
pub(crate) struct Options<const TOPIC: u8>(Vec<(Setting, Vec<Value>)>);

impl<const TOPIC: u8> Options<TOPIC> {
    fn settings() -> impl Iterator<Item = Setting> {
        Setting::except_system_and_replicas().filter(|setting| {
            let definition = setting.definition();
            definition.topic as u8 == TOPIC && !definition.help.is_empty()
        })
    }

    /// Returns the ids of the options.
    pub(crate) fn ids() -> impl Iterator<Item = &'static str> {
        Self::settings().map(Setting::name)
    }

    /// Puts the values into the overrides.
    pub(crate) fn set_in(&self, overrides: &mut Overrides) {
        for (setting, values) in &self.0 {
            overrides.set(*setting, values);
        }
    }
}

pub(crate) type VolumeOptions = Options<{ Topic::Volume as u8 }>;
pub(crate) type ArrivalOptions = Options<{ Topic::Arrival as u8 }>;
pub(crate) type RequestOptions = Options<{ Topic::Requests as u8 }>;
pub(crate) type ClientNetworkOptions = Options<{ Topic::ClientNetwork as u8 }>;
pub(crate) type ReplicaOptions = Options<{ Topic::Replicas as u8 }>;
pub(crate) type TuningOptions = Options<{ Topic::Tuning as u8 }>;
pub(crate) type SecurityOptions = Options<{ Topic::Security as u8 }>;
pub(crate) type ConditionOptions = Options<{ Topic::Conditions as u8 }>;
pub(crate) type PlacementOptions = Options<{ Topic::Places as u8 }>;
pub(crate) type PeerOptions = Options<{ Topic::Peers as u8 }>;
pub(crate) type ElectionOptions = Options<{ Topic::Elections as u8 }>;

impl TuningOptions {
    /// Returns the values, for a command without a suite. Warns of an unwise election timeout or
    /// heartbeat.
    pub(crate) fn checked_settings(&self) -> Result<Added, Failure> {
        let mut tuning = Added::default();
        for (setting, values) in &self.0 {
            let usage_error = |why| Failure::Usage(format!("--{}: {why}", setting.name()));
            setting
                .definition()
                .kind
                .check(values[0])
                .map_err(usage_error)?;
            tuning.assign(*setting, values[0]);
        }
        let timing = tuning.timing();
        let timing = timing.map_err(|why| Failure::Usage(format!("--heartbeat: {why}")))?;
        for warning in timing.warnings(Duration::ZERO) {
            say!("warning: {warning}");
        }
        Ok(tuning)
    }
}

impl<const TOPIC: u8> clap::Args for Options<TOPIC> {
    fn augment_args(command: Command) -> Command {
        command.args(Self::settings().map(option))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl<const TOPIC: u8> clap::FromArgMatches for Options<TOPIC> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut given = Vec::new();
        for setting in Self::settings() {
            if let Some(values) = matches.get_one::<Vec<Value>>(setting.name()) {
                given.push((setting, values.clone()));
            }
        }
        Ok(Options(given))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// Returns the option of a setting, which takes one value.
fn option(setting: Setting) -> Arg {
    let definition = setting.definition();
    let help = definition.help;
    let (summary, long_help) = match help.split_once(".\n\n") {
        Some((first_paragraph, _)) => (first_paragraph, Some(help)),
        None => (help, None),
    };
    let short = if setting == Setting::Operations {
        Some('n')
    } else {
        None
    };
    Arg::new(setting.name())
        .long(setting.name())
        .short(short)
        .value_name(definition.value_name)
        .help(summary)
        .long_help(long_help)
        .help_heading(match definition.topic {
            Topic::Replicas | Topic::Tuning | Topic::Security | Topic::Peers => heading::CLUSTER,
            Topic::Elections => heading::RUNS,
            Topic::Conditions | Topic::Places => heading::CONDITIONS,
            _ => heading::LOAD,
        })
        .value_parser(ValuesParser {
            setting,
            is_list: false,
        })
}

/// Adapts the option of a setting to `bench`, which can sweep it, and does not take it with
/// `--resume`.
pub(crate) fn for_bench(arg: Arg) -> Arg {
    let matches_arg =
        |setting: &Setting| !setting.definition().help.is_empty() && arg.get_id() == setting.name();
    let Some(setting) = Setting::except_system_and_replicas().find(matches_arg) else {
        return arg;
    };
    let definition = setting.definition();
    let arg = arg.conflicts_with("resume");
    if !definition.sweeps {
        return arg;
    }
    arg.value_name(match definition.kind {
        Kind::Share { .. } => "SHARE,…",
        Kind::Count(..) | Kind::Cpus => "N,…",
        Kind::Rate => "RATE,…",
        Kind::Size(_) | Kind::Bandwidth => "BYTES,…",
        Kind::Delay(_) | Kind::Interval => "TIME,…",
        Kind::Timeout => "RANGE,…",
        Kind::Sites(Form::Placement) => "SITES,…",
        Kind::Sites(_) => "SITE,…",
        Kind::Words(_) => "NAME,…",
    })
    .value_parser(ValuesParser {
        setting,
        is_list: true,
    })
}

/// Parses the name of a setting. Describes the choices in the help.
pub(crate) fn setting_parser() -> impl TypedValueParser<Value = Setting> {
    let all = Setting::ALL.into_iter().chain([Setting::Part]);
    let names =
        all.map(|setting| PossibleValue::new(setting.name()).help(setting.definition().about));
    PossibleValuesParser::new(names).try_map(|name| name.parse::<Setting>())
}

/// Parses a keyword of an enumerated setting into `T`, for a command without a suite.
pub(crate) fn keyword_parser<T>(setting: Setting) -> impl TypedValueParser<Value = T>
where
    T: FromStr<Err: Error + Send + Sync + 'static> + Clone + Send + Sync + 'static,
{
    let words = choices(setting).expect("the setting has words");
    PossibleValuesParser::new(words).try_map(|word| word.parse::<T>())
}

/// Parses a count within the bounds of a setting, for a command without a suite.
pub(crate) fn count_parser(setting: Setting) -> impl TypedValueParser<Value = usize> {
    move |text: &str| {
        let count = settings::count(text)?;
        let checked = setting.definition().kind.check(Value::Count(count));
        checked.map(|()| count)
    }
}

/// Returns the keywords of an enumerated setting with their help; `None` for other settings.
fn choices(setting: Setting) -> Option<impl Iterator<Item = PossibleValue>> {
    let Kind::Words(words) = setting.definition().kind else {
        return None;
    };
    Some(
        words
            .iter()
            .map(|(word, help)| PossibleValue::new(word).help(help)),
    )
}

/// Parses one value of a setting, or values with commas between them.
#[derive(Clone, Copy)]
struct ValuesParser {
    setting: Setting,
    is_list: bool,
}

impl ValuesParser {
    fn parse_one(
        self,
        command: &Command,
        arg: Option<&Arg>,
        text: &OsStr,
    ) -> Result<Value, clap::Error> {
        let parse = move |text: &str| self.setting.definition().kind.parse(text);
        if let Some(words) = choices(self.setting) {
            // Run clap's parser first, because its error lists the keywords and suggests one.
            PossibleValuesParser::new(words).parse_ref(command, arg, text)?;
        }
        parse.parse_ref(command, arg, text)
    }
}

impl TypedValueParser for ValuesParser {
    type Value = Vec<Value>;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
    ) -> Result<Vec<Value>, clap::Error> {
        if !self.is_list {
            return Ok(vec![self.parse_one(command, arg, value)?]);
        }
        let text = value.to_string_lossy();
        let items: Vec<&str> = text.split(',').map(str::trim).collect();
        // A leading zero suggests a thousands separator, as in `1,000`.
        let has_leading_zero = |item: &&str| matches!(item.as_bytes(), [b'0', b'0'..=b'9', ..]);
        if items.len() > 1 && items.iter().any(has_leading_zero) {
            let option = self.setting.name();
            let message = format!(
                "--{option} {text} is ambiguous: commas separate the values of a sweep, so write a number without them"
            );
            return Err(command.clone().error(ErrorKind::ValueValidation, message));
        }
        let parse = |item: &&str| self.parse_one(command, arg, item.as_ref());
        items.iter().map(parse).collect()
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(choices(self.setting)?))
    }
}
