//! Decides what a description says about one configuration, and how prominently.

use std::sync::OnceLock;

use telegraft_formats::results::{ArrivalModel, EventKind, LogStorage};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::{AS_NEEDED, FaultAction, counted};

use super::{Scope, sites};
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::settings::Aspect;
use crate::input::fault_schedule::behind_checksum;
use crate::input::system::{self, delay_mechanism, has_proxies, has_system_file};
use crate::lists::{distinct, grouped_by};
use crate::number::all_digits;
use crate::prose::{listed, text_if};
use crate::report::context::Context;
use crate::report::context::statements::{OwnStatements, Prominence, Statement};
use crate::report::wording::phrases::share_of_sends;
use crate::report::wording::{english, load, site, workload_keys};

/// The settings that a description may state even if they are not notable.
const STATED_WITH_DEFAULTS: [Setting; 10] = [
    Setting::System,
    Setting::Replicas,
    Setting::Clients,
    Setting::Rate,
    Setting::MessageBytes,
    Setting::Durability,
    Setting::Consistency,
    Setting::Mailbox,
    Setting::Fault,
    Setting::Elections,
];

/// Something that a description may state.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Property {
    Key(Key),
    Replay,
    ThinkTime,
    /// The machines of `--hosts`.
    Hosts,
    /// The polls that a share of reads excludes.
    Polls,
    Connections,
    /// The keys of the workload that no other property has.
    WorkloadKeys,
    WarmUp,
    /// The RTT of each pair of sites, if the statement on the network has only their range.
    SitePairs,
    DelayProxies,
    PartitionProxies,
}

impl Property {
    pub(super) fn of(setting: Setting) -> Self {
        Property::Key(Key::Of(setting))
    }

    pub(super) fn setting(self) -> Option<Setting> {
        match self {
            Property::Key(key) => key.setting(),
            _ => None,
        }
    }

    /// Returns all properties in the order of a description. The settings have that of their table.
    fn all() -> Vec<Property> {
        let mut all = Vec::new();
        for key in Key::all() {
            all.push(Property::Key(key));
            if key == Key::Of(Setting::Rate) {
                all.extend([Property::Replay, Property::ThinkTime]);
            }
        }
        all.extend([
            Property::Hosts,
            Property::Polls,
            Property::Connections,
            Property::WorkloadKeys,
            Property::WarmUp,
            Property::SitePairs,
            Property::DelayProxies,
            Property::PartitionProxies,
        ]);
        all
    }
}

/// Returns each property that an output may have, with a statement for each group; `None` where it
/// does not apply. `shown` has the keys that the output shows for each group.
pub(super) fn all(
    context: &Context<'_>,
    groups: &[&Group<'_>],
    shown: Vec<Vec<Key>>,
    scope: &Scope,
) -> Vec<(Property, Vec<Option<Statement>>)> {
    let networks = sites::Networks::new(groups);
    let has_closed_loop = groups.iter().any(|group| !group.is_open());
    let benchmarks = groups.iter().filter(|group| !group.is_stress());
    let seconds = distinct(benchmarks.map(|group| all_digits(group.config().warmup_s)));
    let warm_up = format!("a warm-up of {} s", listed(seconds, "or"));
    let properties = Property::all();
    let uncached: Vec<_> = groups.iter().map(|_| OnceLock::new()).collect();
    let mut configurations = Vec::new();
    for ((group, shown), uncached) in groups.iter().zip(shown).zip(&uncached) {
        let cache = context
            .cache(group)
            .map_or(uncached, |cache| &cache.statements);
        let own = cache.get_or_init(|| OwnStatements {
            places: group.config().places(),
            notable: notable_settings(context, group),
            by_property: vec![OnceLock::new(); properties.len()],
        });
        configurations.push(Configuration {
            context,
            scope,
            group,
            networks: &networks,
            own,
            shown,
            is_beside_closed_loop: has_closed_loop,
            warm_up: &warm_up,
        });
    }
    let has_places = configurations.iter().any(|one| one.own.places.is_some());
    let notable = distinct(configurations.iter().flat_map(|one| &one.own.notable));
    // Most settings need no words, because all statements on them would be `Prominence::Assumed`.
    let may_be_stated = |setting: Setting| {
        STATED_WITH_DEFAULTS.contains(&setting)
            || has_places
            || notable.contains(&&setting)
            || scope.selected.contains(&Key::Of(setting))
    };
    let mut all = Vec::new();
    for (at, property) in properties.into_iter().enumerate() {
        if property.setting().is_none_or(may_be_stated) {
            let each = configurations.iter().map(|one| one.statement(property, at));
            all.push((property, each.collect()));
        }
    }
    all
}

/// Returns for each group the keys whose values the output shows.
pub(super) fn shown_keys(
    context: &Context<'_>,
    groups: &[&Group<'_>],
    scope: &Scope,
) -> Vec<Vec<Key>> {
    let mut shown = vec![scope.shown.clone(); groups.len()];
    if scope.shows_differences {
        let indexes = 0..groups.len();
        let workloads = grouped_by(indexes, |at| &groups[*at].config().workload);
        for indexes in &workloads {
            let same_workload: Vec<&Group<'_>> = indexes.iter().map(|at| groups[*at]).collect();
            let mut varying = Key::varying(&same_workload);
            if workloads.len() > 1 {
                varying.push(Key::Workload);
            }
            for at in indexes {
                shown[*at].extend(&varying);
            }
        }
    }
    if scope.shows_labels {
        for (group, keys) in std::iter::zip(groups, &mut shown) {
            let named = context.named_in_label(group);
            let is_in_label = |setting: &Setting| {
                matches!(setting, Setting::System | Setting::Replicas)
                    || named.contains(setting)
                    || group.labelled.contains(&Aspect::Of(*setting))
            };
            keys.extend(Setting::ALL.into_iter().filter(is_in_label).map(Key::Of));
        }
    }
    shown
}

/// Returns the settings of a group whose values readers would not assume: those that differ from
/// their defaults, and those that the experiment varies. A sentence on the group names them too.
pub(crate) fn notable_settings(context: &Context<'_>, group: &Group<'_>) -> Vec<Setting> {
    let mut notable = context.settings_to_name(group);
    // A sweep has no main configuration, so a default is not assumed either.
    if context.is_sweep() {
        let has_same_workload =
            |at: &usize| context.groups[*at].config().workload == group.config().workload;
        for varied in context.swept() {
            let is_on_curve = varied.curves.iter().flatten().any(has_same_workload);
            if varied.is_general_setting() && is_on_curve && !notable.contains(&varied.setting) {
                notable.push(varied.setting);
            }
        }
    }
    notable.retain(|setting| applies(context, group, *setting));
    notable
}

/// Whether a group has a setting, and the setting can affect it.
fn applies(context: &Context<'_>, group: &Group<'_>, setting: Setting) -> bool {
    setting.of(group.config()).is_some()
        && (setting != Setting::Consistency || share_of_sends(context, group) < 1.0)
}

/// One of the configurations that are described.
struct Configuration<'c> {
    context: &'c Context<'c>,
    scope: &'c Scope,
    group: &'c Group<'c>,
    networks: &'c sites::Networks,
    own: &'c OwnStatements,
    shown: Vec<Key>,
    is_beside_closed_loop: bool,
    /// The phrase on the warm-ups of all configurations.
    warm_up: &'c str,
}

impl Configuration<'_> {
    /// `at` is the index of the property in [`Property::all`].
    fn statement(&self, property: Property, at: usize) -> Option<Statement> {
        let group = self.group;
        let row = group.config();
        let own =
            || (self.own.by_property[at].get_or_init(|| self.own_statement(property))).clone();
        match property {
            Property::Key(Key::Workload) => {
                let name = self.scope.own_name(Key::Workload, group);
                let name = name.unwrap_or(&row.workload);
                Some(Statement {
                    value: Some(name.to_owned()),
                    is_shown: self.shown.contains(&Key::Workload),
                    ..Statement::notable(format!("{name} workload"))
                })
            }
            Property::Key(Key::Of(setting)) => {
                Some(self.with_own_name(setting, self.on_setting(setting, own)?))
            }
            Property::WarmUp => (!group.is_stress()).then(|| Statement::detail(self.warm_up)),
            Property::SitePairs => self.networks.unlisted_pairs(row).map(Statement::detail),
            _ => own(),
        }
    }

    /// ⚠ The result is cached, so it must depend on neither the output nor the other configurations.
    fn own_statement(&self, property: Property) -> Option<Statement> {
        let Configuration { context, group, .. } = *self;
        let row = group.config();
        match property {
            Property::Key(Key::Workload) | Property::WarmUp | Property::SitePairs => None,
            Property::Key(Key::Of(setting)) => self.own_on_setting(setting),
            Property::Hosts => site::testbed(context.data, group.runs[0]).map(Statement::notable),
            Property::Replay => load::replay(context, group).map(Statement::notable),
            Property::ThinkTime => load::think_time(context, group).map(Statement::notable),
            Property::Polls => load::polls_beside_reads(context, group).map(Statement::notable),
            Property::Connections => {
                let is_fixed = row.connections != AS_NEEDED && row.connections != row.clients;
                let phrase = counted(row.connections, "connection");
                is_fixed.then(|| Statement::new(phrase, Prominence::Detail))
            }
            Property::WorkloadKeys => {
                let phrases = workload_keys::phrases(context, group);
                (!phrases.is_empty())
                    .then(|| Statement::new(phrases.join(", "), Prominence::Detail))
            }
            Property::DelayProxies if has_proxies(row) => {
                Some(Statement::detail("delays injected by proxies"))
            }
            // This keeps the phrase on proxies from standing for all delays.
            Property::DelayProxies => delay_mechanism(row).map(|_| Statement {
                prominence: Prominence::Assumed,
                ..Statement::detail("delays injected by the replicas")
            }),
            Property::PartitionProxies => self.plans_partition().then(|| {
                Statement::detail("proxies between replicas throughout each run with a partition")
            }),
        }
    }

    /// Puts a user's name in place of a phrase. A phrase that explains a cell stays.
    fn with_own_name(&self, setting: Setting, statement: Statement) -> Statement {
        let key = Key::Of(setting);
        match self.scope.own_name(key, self.group) {
            Some(name) if !self.shown.contains(&key) => Statement {
                phrase: name.to_owned(),
                value: Some(name.to_owned()),
                ..statement
            },
            _ => statement,
        }
    }

    /// Adapts the configuration's `own` statement on a setting to the output.
    fn on_setting(
        &self,
        setting: Setting,
        own: impl Fn() -> Option<Statement>,
    ) -> Option<Statement> {
        let row = self.group.config();
        // A stored name may have a checksum where the label has the times.
        let lacks_label = self.scope.shows_stored_names && row.label_of(setting).is_some();
        let is_shown = self.shown.contains(&Key::Of(setting)) && !lacks_label;
        if let Some(places) = &self.own.places
            && let Some(phrase) = self.networks.phrase(setting, row, places)
        {
            let is_among_sites = self.scope.shows_sites && setting != Setting::RoundTrips;
            return Some(Statement {
                value: sites::value(setting, places),
                is_shown: is_among_sites || (is_shown && sites::cell_says_all(setting, row)),
                // This phrase says nothing about runs without a slow replica.
                can_be_rule: setting == Setting::SlowReplica
                    && !self.own.notable.contains(&setting),
                ..Statement::notable(phrase)
            });
        }
        if setting == Setting::Rate {
            return self.on_rate(is_shown);
        }
        let mut statement = own()?;
        statement.is_shown &= is_shown;
        if self.scope.selected.contains(&Key::Of(setting)) {
            statement.prominence = Prominence::Notable;
        }
        Some(statement)
    }

    /// Returns the statement for an output that shows the setting.
    ///
    /// ⚠ A setting that this states although it is not notable must be in [`STATED_WITH_DEFAULTS`].
    fn own_on_setting(&self, setting: Setting) -> Option<Statement> {
        let row = self.group.config();
        if setting == Setting::Fault
            && let Some(schedule) = self.long_fault_schedule()
        {
            return Some(Statement {
                value: Some(english::amount(setting, row)),
                ..Statement::notable(format!("the faults “{schedule}”"))
            });
        }
        match setting {
            Setting::Durability if self.lacks_expected_fsync() => {
                return Some(Statement::notable(
                    "no fsync before the response".to_owned(),
                ));
            }
            Setting::SlowReplica if !self.own.notable.contains(&setting) => return None,
            // No setting shows that a system offers only local reads.
            Setting::Consistency if row.has_only_local_reads() => {
                let has_reads = share_of_sends(self.context, self.group) < 1.0;
                return has_reads.then(|| Statement::notable("local reads".to_owned()));
            }
            _ if !applies(self.context, self.group, setting) => return None,
            _ => {}
        }
        let is_default = match setting {
            Setting::System => system::is_default(row),
            Setting::Replicas => false,
            Setting::Clients if self.group.is_open() => false,
            Setting::Variant => !self.own.notable.contains(&setting),
            _ => !setting.differs_from_default(row),
        };
        let is_notable = self.own.notable.contains(&setting)
            || (!is_default && matches!(setting, Setting::System | Setting::Replicas));
        let (phrase, usual_prominence) = self.phrase_and_usual_prominence(setting);
        Some(Statement {
            prominence: if is_notable {
                Prominence::Notable
            } else {
                usual_prominence
            },
            phrase,
            value: Some(match setting {
                Setting::ClientSite if !is_default => english::site_name(&setting.amount(row)),
                _ => english::amount(setting, row),
            }),
            can_be_rule: is_default,
            is_shown: true,
        })
    }

    /// Whether the disk's flushes show that no fsync precedes a response, although no setting says
    /// so.
    fn lacks_expected_fsync(&self) -> bool {
        let storage = self.group.config().durability.known();
        matches!(
            storage,
            Some(LogStorage::Fsync | LogStorage::Unknown) | None
        ) && self.group.fsyncs_before_response() == Some(false)
    }

    /// Returns the words for a setting's value, and their prominence if the value is not notable.
    fn phrase_and_usual_prominence(&self, setting: Setting) -> (String, Prominence) {
        let row = self.group.config();
        let phrase = english::setting(setting, row);
        match setting {
            Setting::Clients if self.group.is_open() => {
                (counted(row.clients, "connection"), Prominence::Notable)
            }
            // The throughput of a closed loop depends on its clients.
            Setting::Clients => (phrase, Prominence::Notable),
            Setting::MessageBytes => (phrase, Prominence::Basic),
            Setting::Elections => (phrase + " per trial", Prominence::Notable),
            Setting::Durability => match row.durability.known() {
                // Telegraft cannot make a user's own program fsync.
                Some(LogStorage::Fsync) if has_system_file(row) => (phrase, Prominence::Assumed),
                Some(LogStorage::Fsync) => ("fsync on a majority".to_owned(), Prominence::Basic),
                Some(LogStorage::Tmpfs | LogStorage::NotSynced) => (phrase, Prominence::Notable),
                Some(LogStorage::Unknown | LogStorage::NoLog) | None => {
                    (phrase, Prominence::Detail)
                }
            },
            Setting::Consistency | Setting::Mailbox => (phrase, Prominence::Detail),
            // ⚠ A setting with an arm above must be in `STATED_WITH_DEFAULTS`.
            _ => (phrase, Prominence::Assumed),
        }
    }

    /// Describes the arrivals of an open loop. A replay has a statement of its own.
    fn on_rate(&self, is_shown: bool) -> Option<Statement> {
        if !self.group.is_open() || self.group.config().arrival == ArrivalModel::Trace {
            return None;
        }
        let Some(rate) = load::offered(self.context, self.group) else {
            return Some(Statement::notable("open loop".to_owned()));
        };
        if is_shown {
            // Beside closed loops, readers would mistake the throughput for the maximum.
            return Some(Statement {
                can_be_rule: true,
                is_shown: self.scope.shows_differences || !self.is_beside_closed_loop,
                ..Statement::new(
                    "open loop where a rate is given".to_owned(),
                    Prominence::Basic,
                )
            });
        }
        // The throughput of one operation is below the offered rate even without an overload.
        let is_part = self.scope.covers_one_operation && self.group.operations().len() > 1;
        let together = text_if(is_part, " for all operations together");
        Some(Statement {
            value: Some(Setting::Rate.amount(self.group.config())),
            ..Statement::notable(format!("open loop, {rate} offered{together}"))
        })
    }

    fn long_fault_schedule(&self) -> Option<String> {
        Setting::Fault.of(self.group.config())?;
        behind_checksum(&self.context.workload(self.group)?.faults, &self.group.runs)
    }

    /// Whether a benchmark was to have a partition. Its replicas then talk through proxies from the
    /// start, which costs throughput.
    fn plans_partition(&self) -> bool {
        if self.group.is_stress() || self.group.is_null_system() {
            return false;
        }
        let workload = self.context.workload(self.group);
        let mut planned = workload.into_iter().flat_map(|workload| &workload.faults);
        // The events tell if `suite.toml` is missing.
        let mut events = self.group.runs.iter().flat_map(|run| &run.events);
        planned.any(|fault| fault.action == FaultAction::Partition)
            || events.any(|row| row.event == EventKind::Partition)
    }
}
