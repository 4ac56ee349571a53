//! The options of `telegraft bench` that take a list where other commands take one value.

use std::ffi::OsStr;

use clap::builder::{PossibleValue, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, Command};
use telegraft_loadgen::suite::{Overrides, Setting};

use crate::{args, conditions};

/// The ids of the options.
const IDS: [&str; 10] = [
    "clients",
    "rate",
    "message_bytes",
    "rtt",
    "sync_time",
    "consistency",
    "durability",
    "mailbox",
    "transport",
    "tls",
];

/// Lets an option take a list, if its setting can be swept.
pub(crate) fn take_list(arg: Arg) -> Arg {
    match arg.get_id().as_str() {
        "clients" => list(arg, args::count.map(Setting::Clients)),
        "rate" => list(arg, args::rate.map(Setting::Rate)),
        "message_bytes" => list(arg, args::bytes.map(Setting::MessageBytes)),
        "rtt" => list(arg, conditions::round_trip.map(Setting::Rtt)),
        "sync_time" => list(arg, conditions::sync_time.map(Setting::SyncTime)),
        "consistency" => list(arg, args::consistency().map(Setting::Consistency)),
        "durability" => list(arg, args::durability().map(Setting::Durability)),
        "mailbox" => list(arg, args::mailbox().map(Setting::Mailbox)),
        "transport" => list(arg, args::transport().map(Setting::Transport)),
        "tls" => list(arg, args::tls().map(Setting::Tls)),
        _ => arg,
    }
}

fn list(arg: Arg, item: impl TypedValueParser<Value = Setting>) -> Arg {
    let name = match arg
        .get_value_names()
        .and_then(<[_]>::first)
        .map(AsRef::as_ref)
    {
        Some("N") => "N,…",
        Some("RATE") => "RATE,…",
        Some("BYTES") => "BYTES,…",
        Some("TIME") => "TIME,…",
        _ => "NAME,…",
    };
    arg.value_name(name).value_parser(List(item))
}

/// Parses values with commas between them.
#[derive(Clone)]
struct List<P>(P);

impl<P: TypedValueParser<Value = Setting>> TypedValueParser for List<P> {
    type Value = Vec<Setting>;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
    ) -> Result<Vec<Setting>, clap::Error> {
        let text = value.to_string_lossy();
        let items: Vec<&str> = text.split(',').map(str::trim).collect();
        let is_ambiguous = |item: &&str| matches!(item.as_bytes(), [b'0', b'0'..=b'9', ..]);
        if items.len() > 1 && items.iter().any(is_ambiguous) {
            let option = arg.and_then(Arg::get_long).unwrap_or_default();
            let message = format!(
                "--{option} {text} is ambiguous: commas separate the values of a sweep, so write a number without them"
            );
            return Err(command.clone().error(ErrorKind::ValueValidation, message));
        }
        let parse = |item: &&str| self.0.parse_ref(command, arg, item.as_ref());
        items.iter().map(parse).collect()
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        self.0.possible_values()
    }
}

/// The values of these options. It must come before the structs that declare them, which then find them unset.
#[derive(Debug)]
pub(crate) struct Lists(Vec<Vec<Setting>>);

impl Lists {
    /// Adds them to the overrides. A single value is no sweep.
    pub(crate) fn added_to(self, mut overrides: Overrides) -> Overrides {
        for list in self.0 {
            match list[..] {
                [single] => single.set_in(&mut overrides),
                _ => overrides.sweep.add(list),
            }
        }
        overrides
    }
}

impl clap::FromArgMatches for Lists {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Self::from_arg_matches_mut(&mut matches.clone())
    }

    fn from_arg_matches_mut(matches: &mut ArgMatches) -> Result<Self, clap::Error> {
        let lists = IDS.into_iter().filter_map(|id| matches.remove_one(id));
        Ok(Lists(lists.collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl clap::Args for Lists {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
    }
}
