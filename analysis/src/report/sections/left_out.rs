//! Names the configurations that the summary's table omits. `Data::warnings` reports unreadable
//! results.

use std::fmt;

use telegraft_formats::workload::counted;

use super::summary;
use crate::groups::differences::changed;
use crate::groups::group::Group;
use crate::lists::distinct;
use crate::prose::listed;
use crate::report::context::Context;

/// The most configurations that are named.
const MAX_NAMED: usize = 3;

/// The configurations that have no row in the summary's table.
pub(crate) struct Hidden {
    names: Vec<String>,
    /// The names of the properties in which they differ from the table's rows.
    differences: Vec<String>,
}

impl Hidden {
    /// For example `18 configurations`.
    pub(crate) fn amount(&self) -> String {
        counted(self.names.len(), "configuration")
    }

    /// Returns `None` if the summary uses every configuration.
    pub(crate) fn find(context: &Context<'_>) -> Option<Self> {
        let shown = summary::groups(context);
        let mut hidden = context.all();
        // Stress runs appear in the verdict, `null` as the ceiling, and the experiments with their
        // own sections in the answers.
        hidden.retain(|group| !group.is_stress() && !group.is_null_system());
        hidden.retain(|group| group.directory() > 0 || !context.has_own_section(group));
        hidden.retain(|group| !shown.contains(group));
        let name =
            |group: &&Group<'_>| format!("{} on {}", group.config().workload, group.system());
        if hidden.is_empty() {
            return None;
        }
        Some(Hidden {
            names: hidden.iter().map(name).collect(),
            differences: distinct(hidden.iter().flat_map(|group| differences(group, &shown))),
        })
    }
}

/// For example `1 configuration (chat on telegraft ×5) differing in clients`.
impl fmt::Display for Hidden {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.amount())?;
        if self.names.len() <= MAX_NAMED {
            write!(f, " ({})", self.names.join("; "))?;
        }
        let differences = listed(&self.differences, "and");
        write!(f, " differing in {differences}")
    }
}

/// Names how a group differs from the most similar row, besides the number of replicas.
fn differences(group: &Group<'_>, shown: &[&Group<'_>]) -> Vec<String> {
    let (same_system, other_systems): (Vec<&Group<'_>>, Vec<&Group<'_>>) = shown
        .iter()
        .copied()
        .filter(|row| row.config().workload == group.config().workload)
        .partition(|row| row.config().system == group.config().system);
    let fewest = same_system
        .iter()
        .map(|row| differences_within_system(group, row))
        .filter(|names| !names.is_empty())
        .min_by_key(Vec::len);
    match fewest {
        Some(names) => names,
        None if other_systems.is_empty() => vec!["workload".to_owned()],
        None => vec!["system".to_owned()],
    }
}

fn differences_within_system(group: &Group<'_>, row: &Group<'_>) -> Vec<String> {
    let mut names = Vec::new();
    for (aspect, ..) in changed(&group.settings, &row.settings) {
        if !aspect.is_implied(group.config()) {
            names.push(aspect.title().to_owned());
        }
    }
    if group.runs[0].pool() != row.runs[0].pool() {
        names.push("directory (the machine or the code may differ)".to_owned());
    }
    names
}
