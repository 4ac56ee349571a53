//! Reads the arguments of `telegraft report`: paths, and experiments such as `network=delay,loss`.

use std::path::{Path, PathBuf};

use crate::AnalysisError;
use crate::input::locate::unreadable;

/// The results that a user has given.
#[derive(Clone, Debug, Default)]
pub struct Arguments {
    /// All paths, also those of named experiments.
    pub paths: Vec<PathBuf>,
    pub(crate) named: Vec<NamedPaths>,
}

/// An argument `NAME=DIR,DIR`.
#[derive(Clone, Debug)]
pub(crate) struct NamedPaths {
    pub(crate) name: String,
    pub(crate) paths: Vec<PathBuf>,
}

impl Arguments {
    /// Returns arguments that name no experiment.
    pub(crate) fn unnamed(paths: &[PathBuf]) -> Arguments {
        Arguments {
            paths: paths.to_vec(),
            named: Vec::new(),
        }
    }

    /// Splits each `NAME=DIR,DIR` that does not exist as a path.
    ///
    /// # Errors
    /// Such an argument lacks its name, or one of its directories does not exist.
    pub fn parse(words: &[PathBuf]) -> Result<Arguments, AnalysisError> {
        let mut arguments = Arguments::default();
        for word in words {
            let Some(named) = NamedPaths::parse(word) else {
                arguments.paths.push(word.clone());
                continue;
            };
            if let Some(fault) = named.fault() {
                let reason = format!("there is no such path, and as NAME=DIR,DIR {fault}");
                return Err(unreadable(word, reason).into());
            }
            // Two experiments may share a directory.
            for path in &named.paths {
                if !arguments.paths.contains(path) {
                    arguments.paths.push(path.clone());
                }
            }
            arguments.named.push(named);
        }
        Ok(arguments)
    }
}

impl NamedPaths {
    fn parse(word: &Path) -> Option<NamedPaths> {
        let (name, list) = word.to_str()?.split_once('=')?;
        if word.symlink_metadata().is_ok() || name.contains('/') {
            return None;
        }
        // A directory's own name may have a comma.
        let paths = if Path::new(list).exists() {
            vec![list.into()]
        } else {
            list.split(',').map(PathBuf::from).collect()
        };
        Some(NamedPaths {
            name: name.trim().to_owned(),
            paths,
        })
    }

    fn fault(&self) -> Option<String> {
        if self.name.is_empty() {
            return Some("its NAME is empty".to_owned());
        }
        let missing = self.paths.iter().find(|path| !path.exists())?;
        Some(if missing.as_os_str().is_empty() {
            "it has an empty DIR: a comma must be followed by a directory, without a space"
                .to_owned()
        } else {
            format!("its DIR {} does not exist", missing.display())
        })
    }
}
