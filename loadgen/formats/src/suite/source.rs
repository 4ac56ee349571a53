//! The text of a suite or a workload: from a file, or built into the binary.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use toml::Spanned;
use toml::de::DeTable;

use super::SuiteError;
use super::document::Invalid;
use crate::encoding;
use crate::workload::units::{parse_duration, parse_fraction, parse_size};
use crate::workload::{names, text};

/// Pairs each name with the text of its file. `build.rs` finds the directory.
macro_rules! embedded {
    ($($name:literal)*) => {
        [$(($name, include_str!(concat!("../../", env!("TELEGRAFT_WORKLOADS"), "/", $name, ".toml")))),*]
    };
}

/// The suites that are built into the binary, so that their names work in any directory.
pub(super) const SUITES: [(&str, &str); 12] = embedded!(
    "default" "replicas" "exam" "full" "conditions" "places" "peers" "delivery" "failover" "elections" "growth" "original"
);

/// The workloads that are built into the binary.
pub(super) const WORKLOADS: [(&str, &str); 8] = embedded!(
    "write-heavy" "read-heavy" "send-only" "read-only" "chat" "community" "hot-room" "burst"
);

/// The size of the largest file that is read. The longest files that people write have about ten
/// KiB.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// The text of a suite or a workload, with its origin for error messages.
pub(super) struct Source {
    /// The path, or `built-in workloads/default.toml`.
    pub(super) origin: String,
    /// The name of the suite or workload: the file's name without the extension.
    pub(super) name: String,
    /// The directory that relative paths in the text start from. A built-in text has none.
    pub(super) directory: Option<PathBuf>,
    pub(super) text: String,
}

impl Source {
    /// Finds a file by its path, `<name>.toml` in `directory`, or a built-in text, in this order.
    ///
    /// `what` is `suite` or `workload`, for the error message.
    pub(super) fn find(
        what: &'static str,
        name: &str,
        directory: Option<&Path>,
        built_in: &[&[(&'static str, &'static str)]],
    ) -> Result<Source, SuiteError> {
        let in_directory = |name: &str| match directory {
            Some(directory) => directory.join(name),
            None => PathBuf::from(name),
        };
        let path = if name.contains('/') || name.to_ascii_lowercase().ends_with(".toml") {
            Some(in_directory(name))
        } else {
            directory.map(|directory| directory.join(format!("{name}.toml")))
        };
        if let Some(path) = path
            && path.exists()
        {
            return Source::read(&path);
        }
        let built_in = built_in.iter().copied().flatten();
        if let Some((name, text)) = built_in.clone().find(|(known, _)| *known == name) {
            return Ok(Source {
                origin: format!("built-in workloads/{name}.toml"),
                name: (*name).to_owned(),
                directory: None,
                text: (*text).to_owned(),
            });
        }
        // Some editors add another extension, as in `mine.toml.txt`.
        if in_directory(name).is_file() {
            return Source::read(&in_directory(name));
        }
        Err(SuiteError::NotFound {
            what,
            name: name.to_owned(),
            known: built_in.map(|(name, _)| (*name).to_owned()).collect(),
        })
    }

    pub(super) fn read(path: &Path) -> Result<Source, SuiteError> {
        let unreadable = |reason: &dyn std::fmt::Display| SuiteError::Unreadable {
            path: path.to_owned(),
            reason: reason.to_string(),
        };
        // Opening a pipe would wait for a writer.
        if !path.is_file() {
            return Err(unreadable(&"it is not a file"));
        }
        let file = File::open(path).map_err(|error| unreadable(&error))?;
        let mut bytes = Vec::new();
        file.take(MAX_FILE_BYTES + 1)
            .read_to_end(&mut bytes)
            .map_err(|error| unreadable(&error))?;
        if bytes.len() as u64 > MAX_FILE_BYTES {
            let message = format!(
                "it is longer than {MAX_FILE_BYTES} bytes, the limit for a configuration file"
            );
            return Err(unreadable(&message));
        }
        let origin = path.display().to_string();
        let invalid = |line, message| SuiteError::Invalid {
            origin: origin.clone(),
            line,
            message,
        };
        let text = encoding::decode(&bytes)
            .map_err(|error| invalid(error.line as usize, error.to_string()))?;
        if text.contains('\0') {
            let message =
                "this is UTF-16 without a byte-order mark, or not text: save the file as UTF-8";
            return Err(invalid(1, message.to_owned()));
        }
        let text = text.replace("\r\n", "\n").replace('\r', "\n");
        let stem = path.file_stem().unwrap_or_default();
        Ok(Source {
            origin,
            name: names::of_file(&stem.to_string_lossy()),
            directory: Some(path.parent().unwrap_or(Path::new("")).to_owned()),
            text,
        })
    }

    /// Parses the text as TOML.
    pub(super) fn parse(&self) -> Result<Spanned<DeTable<'_>>, SuiteError> {
        DeTable::parse(&self.text).map_err(|error| {
            let offset = error.span().map_or(0, |span| span.start);
            let line = self.text.lines().nth(line_number(&self.text, offset) - 1);
            let reason = line
                .and_then(text::look_alike)
                .unwrap_or_else(|| error.message().to_owned());
            self.error_at(offset, format!("this is not TOML: {reason}"))
        })
    }

    /// Adds the origin and the line to an error in this text.
    pub(super) fn located<T>(&self, result: Result<T, Invalid>) -> Result<T, SuiteError> {
        result.map_err(|error| self.error_at(error.offset, error.message))
    }

    /// Returns an error at a byte of the text.
    pub(super) fn error_at(&self, offset: usize, message: impl Into<String>) -> SuiteError {
        SuiteError::Invalid {
            origin: self.origin.clone(),
            line: line_number(&self.text, offset),
            message: message.into(),
        }
    }
}

/// Returns the end of the message for a name that was not found: the known names, or what to do
/// with an address.
pub(super) fn not_found_advice(name: &str, known: &[String]) -> String {
    let has_port = name
        .rsplit_once(':')
        .is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    if name.contains("://") || has_port {
        return ". To measure a running cluster, use `telegraft load write-heavy --target URL`"
            .to_owned();
    }
    let suggestion = names::did_you_mean(name, known.iter().map(String::as_str));
    let mut advice = format!("{suggestion} (there are {})", known.join(", "));
    if parse_duration(name).is_ok() || parse_size(name).is_ok() || parse_fraction(name).is_some() {
        advice += ". If you meant a list, write it with commas, as in 1,3,5";
    }
    advice
}

/// Returns the number of the line that a byte is in, from 1.
fn line_number(text: &str, offset: usize) -> usize {
    let before = text.bytes().take(offset);
    1 + before.filter(|byte| *byte == b'\n').count()
}
