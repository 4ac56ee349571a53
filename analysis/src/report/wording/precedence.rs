//! Decides which configuration of a built-in suite keeps a macro that fits several of them.
//!
//! The manual and users' texts quote a suite's main configuration by short names. ⚠ It takes no name
//! from another directory: such a name is an error.

use telegraft_formats::settings::Setting;

use crate::groups::group::Group;
use crate::report::context::varied::is_from_suite_with_main_config;
use crate::report::context::{Context, MAIN_CLUSTER_SIZE};

/// The higher one keeps a name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Precedence {
    #[default]
    None,
    /// A built-in suite's names omit the suite's own settings.
    WithinSuite,
    /// The configuration around which the suite varies the others.
    Main,
}

impl Precedence {
    pub(crate) fn of_group(context: &Context<'_>, group: &Group<'_>) -> Precedence {
        if is_from_suite_with_main_config(context.data, group)
            && group.config().replicas == MAIN_CLUSTER_SIZE
            && is_base_of_suite(context, group)
        {
            return Precedence::Main;
        }
        suite_directory(context, group).map_or(Precedence::None, |_| Precedence::WithinSuite)
    }
}

/// Whether a built-in suite measured any of the results, and the user swept nothing.
pub(crate) fn has_built_in_suite(context: &Context<'_>) -> bool {
    let mut groups = context.groups.iter();
    groups.any(|group| suite_directory(context, group).is_some())
}

/// Returns the directory of a built-in suite that measured the group. A sweep over such a suite is
/// the user's own experiment.
fn suite_directory(context: &Context<'_>, group: &Group<'_>) -> Option<usize> {
    if context.is_sweep() {
        return None;
    }
    let mut runs = group.runs.iter();
    let run = runs.find(|run| context.data.built_in_suite_of(run).is_some())?;
    Some(run.source)
}

/// Whether a built-in suite varies its other configurations of this workload and cluster around the
/// group. Unlike [`Context::main_groups`], this does not depend on the order of the directories.
pub(crate) fn is_base_of_suite(context: &Context<'_>, group: &Group<'_>) -> bool {
    let Some(directory) = suite_directory(context, group) else {
        return false;
    };
    let is_in_suite = |other: &Group<'_>| {
        !other.is_stress() && other.runs.iter().any(|run| run.source == directory)
    };
    let is_general = |other: &Group<'_>| is_in_suite(other) && !context.has_own_section(other);
    let row = group.config();
    let mut suite = context.select(|other| {
        let other = other.config();
        other.replicas == row.replicas
            && other.workload == row.workload
            && other.system == row.system
    });
    if context.groups.iter().any(is_general) {
        suite.retain(|other| is_general(other));
    } else {
        suite.retain(|other| is_in_suite(other));
    }
    let has_changed_setting = |other: &&Group<'_>| {
        Setting::except_system_and_replicas()
            .any(|setting| setting.is_added() && setting.differs_from_default(other.config()))
    };
    suite.into_iter().min_by_key(has_changed_setting) == Some(group)
}
