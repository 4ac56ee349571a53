//! Reads one side of a comparison.

use std::path::PathBuf;

use super::other_tools::{self, unreadable};
use super::pairs::{self, Configuration};
use crate::AnalysisError;
use crate::input::data::Data;

/// The measurements of one side.
pub(super) enum Side {
    Results(Box<Data>),
    OtherTool(other_tools::Output),
}

impl Side {
    pub(super) fn read(paths: &[PathBuf]) -> Result<Side, AnalysisError> {
        let (files, others): (Vec<&PathBuf>, Vec<&PathBuf>) = paths
            .iter()
            .partition(|path| path.exists() && !path.is_dir());
        match (files.as_slice(), others.as_slice()) {
            ([], _) => Ok(Side::Results(Box::new(Data::read(paths)?))),
            (files, []) => Ok(Side::OtherTool(other_tools::Output::read(files)?)),
            ([file, ..], _) => Err(unreadable(
                file,
                None,
                "cannot compare a file with result directories",
            )),
        }
    }

    /// The names of all directories or files.
    pub(super) fn name(&self) -> String {
        match self {
            Side::Results(data) => {
                let names: Vec<&str> = data.sources.iter().map(|source| &*source.name).collect();
                names.join(", ")
            }
            Side::OtherTool(output) => output.name.clone(),
        }
    }

    pub(super) fn configurations(&self) -> Vec<Configuration> {
        match self {
            Side::Results(data) => pairs::configurations(data),
            Side::OtherTool(output) => vec![output.configuration()],
        }
    }

    /// Returns `None` for the output of another tool.
    pub(super) fn data(&self) -> Option<&Data> {
        match self {
            Side::Results(data) => Some(data),
            Side::OtherTool(_) => None,
        }
    }

    pub(super) fn is_other_tool(&self) -> bool {
        matches!(self, Side::OtherTool(_))
    }
}
