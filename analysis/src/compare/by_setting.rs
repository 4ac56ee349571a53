//! Pairs the configurations that differ in one setting.

use std::collections::BTreeSet;

use telegraft_formats::results::RunLine;
use telegraft_formats::settings::Setting;

use super::comparison::{A_AND_B, Comparison};
use super::differs::DIFFERENT_DIRECTORIES;
use super::pairs::{
    Configuration, Pair, RowWithSettings, SideWording, arrow, distinguishing_settings,
    with_settings,
};
use crate::groups::differences::{Policy, differ_only_in};
use crate::groups::group::runs_in_planned_order;
use crate::groups::settings::{Aspect, settings};
use crate::input::data::Data;
use crate::input::system::{is_null_system, system_and_replicas_label};
use crate::lists::distinct;
use crate::report::wording::english;

/// Returns the indexes of the configurations in the order of [`Setting::rank`].
fn ranked(configurations: &[Configuration], setting: Setting, data: &Data) -> Vec<usize> {
    let rank = |index: &usize| setting.rank(configurations[*index].line());
    let mut order: Vec<usize> = (0..configurations.len()).collect();
    if setting == Setting::System {
        order.sort_by_cached_key(|index| system_sort_key(configurations[*index].line(), data));
    }
    // Among values of equal rank, the one that appears first is the baseline of all its pairs.
    let value = |index: &usize| setting.value(configurations[*index].line());
    let values = distinct(order.iter().map(value));
    order.sort_by_cached_key(|index| values.iter().position(|known| *known == value(index)));
    order.sort_by(|one, other| rank(one).total_cmp(&rank(other)));
    order
}

/// Pairs each configuration with every base that differs from it only in `setting`. A configuration
/// becomes a base if no earlier base matches it, in the order of [`Setting::rank`].
fn index_pairs(configurations: &[Configuration], setting: Setting, data: &Data) -> Vec<[usize; 2]> {
    let mut bases: Vec<usize> = Vec::new();
    let mut index_pairs: Vec<[usize; 2]> = Vec::new();
    for index in ranked(configurations, setting, data) {
        let is_partner =
            |base: &&usize| are_partners(&configurations[**base], &configurations[index], setting);
        let mut partners: Vec<usize> = bases.iter().filter(is_partner).copied().collect();
        // Another directory may have had another cluster, so it supplies only a missing baseline.
        let is_same_pool = |base: &usize| configurations[*base].pool == configurations[index].pool;
        if setting != Setting::System && partners.iter().any(is_same_pool) {
            partners.retain(is_same_pool);
        }
        if partners.is_empty() {
            bases.push(index);
        }
        index_pairs.extend(partners.into_iter().map(|base| [base, index]));
    }
    index_pairs.sort_by_key(|[base, _]| *base);
    index_pairs
}

/// Compares the configurations that differ only in `setting`, and notes those without a partner.
pub(super) fn compare(
    comparison: &mut Comparison,
    configurations: &[Configuration],
    setting: Setting,
    data: &Data,
) {
    let index_pairs = index_pairs(configurations, setting, data);
    let partners = || {
        index_pairs
            .iter()
            .map(|both| both.map(|index| &configurations[index]))
    };
    let base_rows = partners().map(|[base, _]| base.line());
    let baselines = distinct(base_rows.map(|row| {
        if setting.is_load() {
            // The value of a load setting names its unit, as in `8 clients`, so the setting's name
            // is left out.
            setting.value(row)
        } else {
            format!("{} {}", setting.name(), setting.value(row))
        }
    }));
    comparison.baseline = baselines.join(" or ");
    if partners().any(|[base, other]| directories(base) != directories(other)) {
        comparison.warnings.push(DIFFERENT_DIRECTORIES.to_owned());
    }
    let delay_warning = partners().find_map(|[base, other]| base.delay_warning(other));
    comparison.warnings.extend(delay_warning);
    comparison.gaps = missing_partner_messages(configurations, &index_pairs, setting);
    let all_rows = with_settings(configurations.iter().map(Configuration::line));
    let pairs = partners().map(|both| pair(both, setting, &all_rows));
    comparison.compare_pairs(pairs.collect());
    let unpaired =
        (0..configurations.len()).filter(|index| !index_pairs.as_flattened().contains(index));
    let names = unpaired.map(|index| configurations[index].name());
    comparison.add_unpaired(A_AND_B[0], names.collect());
}

/// Returns a message for each cluster configuration that lacks a partner of the other build, or of
/// another system.
fn missing_partner_messages(
    configurations: &[Configuration],
    index_pairs: &[[usize; 2]],
    setting: Setting,
) -> Vec<String> {
    let value = |index: usize| {
        let row = configurations[index].line();
        if is_null_system(row) || row.is_stress() {
            return None;
        }
        setting.of(row)
    };
    let clusters = (0..configurations.len()).filter(|index| value(*index).is_some());
    let first = clusters.clone().next().and_then(value);
    let has_several = clusters.clone().any(|index| value(index) != first);
    let needs_partners = setting == Setting::Build || (setting == Setting::System && has_several);
    if !needs_partners {
        return Vec::new();
    }
    let compared = index_pairs
        .iter()
        .filter(|pair| pair.iter().all(|index| value(*index).is_some()));
    let compared: BTreeSet<usize> = compared.flatten().copied().collect();
    let setting_name = setting.name();
    let unpaired = clusters.filter(|index| !compared.contains(index));
    let names = unpaired.map(|index| configurations[index].name());
    let gap = |name| format!("{name}: the other {setting_name} has no runs");
    names.map(gap).collect()
}

/// The sort key of a system. The fields are compared from first to last.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SystemOrder {
    is_null: bool,
    position_in_suite: usize,
    first_run: usize,
}

/// Orders systems as the user named them, with `null` last. `suite.toml` lists them in that order.
/// Without that file, the first trial shows the order, unless a system could not run.
fn system_sort_key(row: &RunLine, data: &Data) -> Option<SystemOrder> {
    let runs = runs_in_planned_order(data);
    let first_run = runs
        .iter()
        .position(|run| run.config().system == row.system)?;
    let listed = &data.sources[runs[first_run].source].systems;
    let listed_at = listed.iter().position(|name| name == row.system.as_str());
    Some(SystemOrder {
        is_null: is_null_system(row),
        position_in_suite: listed_at.unwrap_or(listed.len()),
        first_run,
    })
}

/// Returns the indexes of the directories from which a configuration's trials come.
fn directories(configuration: &Configuration) -> BTreeSet<usize> {
    let trials = configuration.trials.iter();
    trials.map(|trial| trial.round.source).collect()
}

/// Labels the pair by what changes, for example `telegraft ×1 → ×3` or
/// `telegraft ×3, none → fsync`.
fn pair(
    [base, other]: [&Configuration; 2],
    setting: Setting,
    all_rows: &[RowWithSettings<'_>],
) -> Pair {
    let [from, to] = [base, other].map(Configuration::line);
    let system = match setting {
        Setting::System => arrow(
            &system_and_replicas_label(from),
            &system_and_replicas_label(to),
        ),
        Setting::Replicas => format!("{} → ×{}", system_and_replicas_label(from), to.replicas),
        _ => {
            let values = arrow(&setting.value(from), &setting.value(to));
            format!("{}, {values}", system_and_replicas_label(from))
        }
    };
    // Use the more detailed label, because one configuration may be paired with several of another
    // system.
    let [base_label, other_label] =
        [from, to].map(|row| distinguishing_settings(row, all_rows, Some(setting)));
    let other_is_more_detailed = setting == Setting::System && other_label.len() > base_label.len();
    let mut distinguishing_settings = if other_is_more_detailed {
        other_label
    } else {
        base_label
    };
    let directory_names = distinct(base.directory.iter().chain(&other.directory).cloned());
    if !directory_names.is_empty() {
        distinguishing_settings.push(format!("in {}", directory_names.join(" and ")));
    }
    Pair {
        names: Some(side_wording(from, to, setting, &distinguishing_settings)),
        system: [vec![system], distinguishing_settings].concat().join(", "),
        may_be_interleaved: true,
        ..base.pair_with(other)
    }
}

/// Returns the words for a sentence about the values of a setting, for example `telegraft ×3`,
/// `with one queue` and `with lanes`.
fn side_wording(
    from: &RunLine,
    to: &RunLine,
    setting: Setting,
    distinguishing_settings: &[String],
) -> SideWording {
    let distinguishing_settings = match distinguishing_settings {
        [] => String::new(),
        parts => format!(" ({})", parts.join(", ")),
    };
    let system_of_both = match setting {
        Setting::System => {
            return SideWording::for_sides(
                &(system_and_replicas_label(from) + &distinguishing_settings),
                &system_and_replicas_label(to),
            );
        }
        Setting::Replicas => from.system.to_string(),
        _ => system_and_replicas_label(from),
    };
    let value = setting.value(to);
    let with_base_value = format!("with {}", setting.value(from));
    let (condition, other) = match setting {
        Setting::Replicas => (format!("with {}", setting.phrase(to)), with_base_value),
        Setting::Part | Setting::Build => (
            format!("with {} {value}", setting.definition().label),
            with_base_value,
        ),
        Setting::Clients | Setting::Rate | Setting::MessageBytes => {
            (format!("with {value}"), with_base_value)
        }
        _ => (
            english::with(setting, to),
            english::with_second(setting, from),
        ),
    };
    SideWording {
        subject: system_of_both + &distinguishing_settings,
        condition,
        other,
    }
}

/// Whether two configurations differ in `setting`, in no other setting, and were
/// measured with the same machine and build.
fn are_partners(one: &Configuration, other: &Configuration, setting: Setting) -> bool {
    let [a, b] = [one, other].map(Configuration::line);
    if one.machine_and_build != other.machine_and_build || setting.value(a) == setting.value(b) {
        return false;
    }
    if setting == Setting::Part {
        return one.is_same(other);
    }
    if a.system == b.system && one.has_other_system_file(other) {
        return false;
    }
    let sides = [(a, &settings(a)), (b, &settings(b))];
    differ_only_in(sides, &[Aspect::Of(setting)], Policy::Compare)
}
