//! The list of built-in suites and workloads, for help texts.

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

/// Returns the built-in suites.
pub fn built_in_suites() -> Vec<BuiltIn> {
    SUITES.map(read_description).into()
}

/// Returns the built-in workloads.
pub fn built_in_workloads() -> Vec<BuiltIn> {
    WORKLOADS.map(read_description).into()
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
