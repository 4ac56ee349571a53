//! The list of built-in suites and workloads.

use std::sync::LazyLock;

use toml::de::DeTable;

use super::source::{SUITES, WORKLOADS};

/// A suite or a workload that is built into the program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BuiltIn {
    /// The name that commands take.
    pub name: &'static str,
    /// The description in its file.
    pub description: String,
}

// Every start of the binary builds the help texts, which ask for these lists many times.
static PARSED_SUITES: LazyLock<Vec<BuiltIn>> =
    LazyLock::new(|| SUITES.map(read_description).into());
static PARSED_WORKLOADS: LazyLock<Vec<BuiltIn>> =
    LazyLock::new(|| WORKLOADS.map(read_description).into());

/// Returns the built-in suites.
pub fn built_in_suites() -> Vec<BuiltIn> {
    PARSED_SUITES.clone()
}

/// Returns the built-in workloads.
pub fn built_in_workloads() -> Vec<BuiltIn> {
    PARSED_WORKLOADS.clone()
}

/// Returns the built-in suite with this `text`, or `none`, unless `name` implies just that.
pub(super) fn corrected_identity(name: &str, text: &str) -> Option<String> {
    let by_name = SUITES.into_iter().find(|(known, _)| *known == name);
    let by_text = SUITES.into_iter().find(|(_, known)| *known == text);
    if by_name == by_text {
        return None;
    }
    Some(by_text.map_or("none", |(name, _)| name).to_owned())
}

fn read_description((name, text): (&'static str, &str)) -> BuiltIn {
    let table = DeTable::parse(text).expect("a test loads every built-in file");
    let description = table.get_ref().get("description");
    let description = description.and_then(|text| text.get_ref().as_str());
    BuiltIn {
        name,
        description: description.unwrap_or_default().to_owned(),
    }
}
