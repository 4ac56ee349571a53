//! Reads the arguments of `telegraft report`: paths, and experiments such as `network=delay,loss`.

use std::path::{Path, PathBuf};

use crate::AnalysisError;
use crate::input::criterion::is_criterion;
use crate::input::locate::{has_results, is_report, unreadable};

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
    /// The newest path of the arguments before it.
    pub(crate) after: Option<PathBuf>,
}

impl Arguments {
    /// Returns arguments that name no experiment.
    pub fn unnamed(paths: &[PathBuf]) -> Arguments {
        Arguments {
            paths: paths.to_vec(),
            named: Vec::new(),
        }
    }

    /// Splits each `NAME=DIR,DIR` that does not exist as a path. Earlier reports among the results
    /// are ignored, so that `results/*` can be given again.
    ///
    /// # Errors
    /// Such an argument lacks its name, or one of its directories does not exist.
    pub fn parse(words: &[PathBuf]) -> Result<Arguments, AnalysisError> {
        let mut arguments = Arguments::default();
        for word in words {
            let Some(named) = NamedPaths::parse(word, arguments.paths.last()) else {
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
        if !arguments.paths.iter().all(|path| is_earlier_report(path)) {
            arguments.paths.retain(|path| !is_earlier_report(path));
        }
        Ok(arguments)
    }
}

fn is_earlier_report(path: &Path) -> bool {
    path.is_dir() && is_report(path) && !has_results(path) && !is_criterion(path)
}

impl NamedPaths {
    fn parse(word: &Path, after: Option<&PathBuf>) -> Option<NamedPaths> {
        let (name, list) = word.to_str()?.split_once('=')?;
        if word.symlink_metadata().is_ok() {
            return None;
        }
        // A directory's own name may have a comma.
        let paths: Vec<PathBuf> = if Path::new(list).exists() {
            vec![list.into()]
        } else {
            list.split(',').map(PathBuf::from).collect()
        };
        // `results/rtt=5` is more likely a mistyped path than a name.
        if name.contains('/') && !paths.iter().any(|path| path.exists()) {
            return None;
        }
        Some(NamedPaths {
            name: name.trim().to_owned(),
            paths,
            after: after.cloned(),
        })
    }

    /// Says that `path` is not in this experiment.
    pub(crate) fn ignored(&self, path: &Path) -> String {
        format!(
            "{} is not in the experiment {}: stress runs and criterion keep their own sections.",
            path.display(),
            self.name
        )
    }

    fn fault(&self) -> Option<String> {
        if self.name.is_empty() {
            return Some("its NAME is empty".to_owned());
        }
        let missing = self.paths.iter().find(|path| !path.exists())?;
        Some(if missing.is_empty() {
            "it has an empty DIR: a comma must be followed by a directory, without a space"
                .to_owned()
        } else {
            format!("its DIR {} does not exist", missing.display())
        })
    }
}
