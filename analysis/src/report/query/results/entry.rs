//! The rows of Telegraft's results.

use std::ops::Deref;
use std::rc::Rc;

use super::{DIRECTORY, OP, ROLE, TRIAL};
use crate::groups::distortion::split_by_directory;
use crate::groups::group::Group;
use crate::groups::metric::Replicas;
use crate::groups::search::{Capacity, capacities};
use crate::input::op::{ALL, Op};
use crate::lists::{distinct, grouped_by};
use crate::report::context::Context;
use crate::report::query::dataset::same_name;

/// The dimensions by which a configuration is split into several rows. By default, a row covers all
/// operations and replicas, and pools equal configurations from several directories, as a report
/// does.
#[derive(Clone, Copy, Default)]
pub(crate) struct Split {
    pub(super) by_op: bool,
    pub(super) by_directory: bool,
    pub(super) by_role: bool,
    pub(crate) by_trial: bool,
    /// Whether each row is a single run, with its per-second time series.
    pub(crate) is_over_time: bool,
}

/// A configuration or a part of it, or a search. The group of a search has its probes.
pub(super) struct Entry<'a> {
    pub(super) group: GroupRef<'a>,
    pub(super) op: &'a Op,
    pub(super) replicas: Replicas,
    pub(super) search: Option<Capacity<'a>>,
}

/// A group of the report, whose pooled values are cached, or another set of runs.
#[derive(Clone)]
pub(super) enum GroupRef<'a> {
    Reported(&'a Group<'a>),
    Derived(Rc<Group<'a>>),
}

impl<'a> Deref for GroupRef<'a> {
    type Target = Group<'a>;

    fn deref(&self) -> &Group<'a> {
        match self {
            GroupRef::Reported(group) => group,
            GroupRef::Derived(group) => group,
        }
    }
}

impl<'a> From<Group<'a>> for GroupRef<'a> {
    fn from(group: Group<'a>) -> Self {
        GroupRef::Derived(Rc::new(group))
    }
}

impl Split {
    /// Returns the split that a query needs if it names these dimensions.
    pub(crate) fn by(names: &[&str]) -> Split {
        let has = |dimension| names.iter().any(|name| same_name(name, dimension));
        Split {
            by_op: has(OP),
            by_directory: has(DIRECTORY),
            by_role: has(ROLE),
            by_trial: has(TRIAL),
            is_over_time: false,
        }
    }

    pub(super) fn entries<'a>(self, context: &'a Context<'a>) -> Vec<Entry<'a>> {
        let mut entries = Vec::new();
        let groups = self.groups(context).into_iter();
        for group in groups.flat_map(|group| self.subgroups(group)) {
            for op in self.operations(&group) {
                entries.extend(self.roles().iter().map(|&replicas| Entry {
                    group: group.clone(),
                    op,
                    replicas,
                    search: None,
                }));
            }
        }
        let mut searches = capacities(context.data);
        searches.retain(|search| !search.runs.is_empty());
        entries.extend(searches.into_iter().map(|search| Entry {
            group: Group::new(search.runs.clone()).into(),
            op: ALL,
            replicas: Replicas::All,
            search: Some(search),
        }));
        entries
    }

    /// Returns the configurations, or their parts in each directory.
    fn groups<'a>(self, context: &'a Context<'a>) -> Vec<GroupRef<'a>> {
        // Single trials have the marks of their whole configuration.
        if !self.by_directory || self.by_trial {
            return context.groups.iter().map(GroupRef::Reported).collect();
        }
        let parts = split_by_directory(&context.groups, context.data);
        let mut groups = Vec::new();
        for (group, parts) in context.groups.iter().zip(parts) {
            if parts.len() == 1 {
                groups.push(GroupRef::Reported(group));
            } else {
                groups.extend(parts.into_iter().map(GroupRef::from));
            }
        }
        groups
    }

    fn subgroups(self, group: GroupRef<'_>) -> Vec<GroupRef<'_>> {
        let mut subgroups = grouped_by(group.runs.clone(), |run| {
            self.by_trial.then_some((run.source, run.config().trial))
        });
        if self.is_over_time {
            for runs in &mut subgroups {
                // As in a report, the first included trial stands for the others.
                runs.sort_by_key(|run| !run.is_included());
                runs.truncate(1);
            }
        }
        if subgroups[0].len() == group.runs.len() {
            return vec![group];
        }
        subgroups
            .into_iter()
            .map(|runs| group.part(runs).into())
            .collect()
    }

    fn operations<'a>(self, group: &Group<'a>) -> Vec<&'a Op> {
        if !self.by_op {
            return vec![ALL];
        }
        let lines = group.runs.iter().copied().flat_map(|run| &run.rows);
        distinct(lines.map(|line| &line.op).chain([ALL]))
    }

    fn roles(self) -> &'static [Replicas] {
        if self.by_role {
            &[Replicas::Leader, Replicas::Follower]
        } else {
            &[Replicas::All]
        }
    }
}
