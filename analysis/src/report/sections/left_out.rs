//! Says which sound results the table of a summary does not show. `Data::warnings` tells of those that cannot be read.

use std::fmt;

use super::summary;
use crate::groups::group::Group;
use crate::lists::{distinct, listed};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::pluralize;

/// The most configurations that are named.
const MOST_NAMED: usize = 3;

/// The configurations that have no row in the summary's table.
pub(crate) struct Hidden {
    names: Vec<String>,
    /// What tells them from the rows.
    differences: Vec<String>,
}

impl Hidden {
    /// Returns `None` if the summary uses every configuration.
    pub(crate) fn of(context: &Context<'_>) -> Option<Self> {
        let (shown, mut hidden) = (summary::groups(context), context.all());
        // The verdict, the ceiling and the answers use the others.
        hidden.retain(|it| !it.is_stress() && !it.is_null_system());
        hidden.retain(|it| it.directory() > 0 || !context.has_own_section(it));
        hidden.retain(|it| !shown.contains(it));
        let name = |it: &&Group<'_>| format!("{} on {}", it.config().workload, it.system());
        (!hidden.is_empty()).then(|| Hidden {
            names: hidden.iter().map(name).collect(),
            differences: distinct(hidden.iter().flat_map(|it| differences(it, &shown))),
        })
    }
}

/// For example `1 configuration (chat on telegraft ×5) differing in clients`.
impl fmt::Display for Hidden {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&pluralize(self.names.len(), "configuration"))?;
        if self.names.len() <= MOST_NAMED {
            write!(f, " ({})", self.names.join("; "))?;
        }
        let differences = listed(&self.differences, "and");
        write!(f, " differing in {differences}")
    }
}

/// Names what tells a group from the most similar row, besides the number of replicas.
fn differences(group: &Group<'_>, shown: &[&Group<'_>]) -> Vec<String> {
    let from = |row: &&Group<'_>| {
        let settings = group.settings.iter().zip(&row.settings);
        let changed =
            settings.filter(|(own, other)| own != other && !own.0.is_implied(group.config()));
        let mut names = Vec::from_iter(changed.map(|(own, _)| own.0.title().to_owned()));
        if group.config().system != row.config().system {
            names = vec!["system".to_owned()];
        } else if group.runs[0].pool() != row.runs[0].pool() {
            names.push("directory (the machine or the code may differ)".to_owned());
        }
        names
    };
    let similar = shown
        .iter()
        .filter(|it| it.config().workload == group.config().workload);
    let fewest = similar
        .map(from)
        .filter(|it| !it.is_empty())
        .min_by_key(|it| (it[0] == "system", it.len()));
    fewest.unwrap_or_else(|| vec!["workload".to_owned()])
}
