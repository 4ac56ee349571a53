//! Finds the binaries of other systems, such as etcd, on this machine, and checks their versions.

use std::path::{Path, PathBuf};
use std::process::Command;

use telegraft_cluster::log::Durability;
use telegraft_formats::systems::{System, in_path};

use crate::driver;

/// The first three numbers of a version.
pub type Version = [u32; 3];

/// The server binary of a system that is not part of Telegraft.
#[derive(Debug)]
pub struct Package {
    /// The name of the program.
    pub program: &'static str,
    /// Tells the user where to get the program.
    pub origin: &'static str,
    /// Returns the oldest version with everything that the driver uses.
    pub oldest: fn(Durability) -> Version,
    /// Says why a version would give an unfair picture of the system.
    pub warning: fn(Version, Durability) -> Option<&'static str>,
}

/// The binaries whose paths the user gives. All others are looked up in `PATH`.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Programs {
    /// The path of `etcd`.
    pub etcd: Option<PathBuf>,
    /// The path of `nats-server`.
    pub nats: Option<PathBuf>,
}

impl Programs {
    /// Returns the program that the user has named for a system.
    pub fn named(&self, system: System) -> Option<&Path> {
        match system {
            System::Telegraft | System::Null | System::File(_) => None,
            System::Etcd => self.etcd.as_deref(),
            System::Nats => self.nats.as_deref(),
        }
    }
}

/// A binary that was found, and is new enough.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Installed {
    /// The system that the binary implements.
    pub system: System,
    /// The program's path.
    pub binary: PathBuf,
    /// The program's version, such as `3.5.30`.
    pub version: String,
    /// What the user should know about this version.
    pub warning: Option<String>,
}

/// Why a system cannot be measured.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotInstalled {
    /// There is no such program.
    #[error("{program} is not installed. {origin}, or give its path with {option}")]
    Missing {
        /// The program's name.
        program: &'static str,
        /// Where to get the program.
        origin: &'static str,
        /// The option that gives the program's path.
        option: String,
    },
    /// A host lacks the program.
    #[error("{0}")]
    OnHost(String),
    /// The program does not run.
    #[error("{} cannot be used: {reason}", binary.display())]
    Unusable {
        /// The program.
        binary: PathBuf,
        /// Why the program cannot be used.
        reason: String,
    },
    /// The binary is older than the driver requires.
    #[error(
        "{} has version {version}, but {}.{}.{} or newer is required. {origin}, or choose another binary with {option}",
        binary.display(), oldest[0], oldest[1], oldest[2]
    )]
    Old {
        /// The program.
        binary: PathBuf,
        /// The version that was found.
        version: String,
        /// The oldest version that works.
        oldest: Version,
        /// Where to get a newer version.
        origin: &'static str,
        /// The option that gives the path of another version.
        option: String,
    },
}

/// Finds the binary of a system for runs with these durabilities. Returns `None` if the system has
/// no [`Package`].
pub fn find(
    system: System,
    programs: &Programs,
    durabilities: &[Durability],
) -> Option<Result<Installed, NotInstalled>> {
    let package = driver::of(system).package()?;
    let binary = match programs.named(system) {
        Some(named) => Some(named.to_owned()),
        None => in_path(package.program),
    };
    let option = format!("--{system}-bin");
    Some(match binary {
        Some(binary) => check_version(system, package, durabilities, binary, option),
        None => Err(NotInstalled::Missing {
            program: package.program,
            origin: package.origin,
            option,
        }),
    })
}

fn check_version(
    system: System,
    package: &Package,
    durabilities: &[Durability],
    binary: PathBuf,
    option: String,
) -> Result<Installed, NotInstalled> {
    let unusable = |reason: String| NotInstalled::Unusable {
        binary: binary.clone(),
        reason,
    };
    let result = Command::new(&binary).arg("--version").output();
    let output = result.map_err(|error| unusable(error.to_string()))?.stdout;
    let output = String::from_utf8_lossy(&output);
    let (version, version_numbers) = parse_version(&output)
        .ok_or_else(|| unusable("its --version prints no version number".to_owned()))?;
    let oldest = durabilities
        .iter()
        .map(|durability| (package.oldest)(*durability));
    let oldest = oldest.max().unwrap_or_default();
    if version_numbers < oldest {
        return Err(NotInstalled::Old {
            binary,
            version,
            oldest,
            origin: package.origin,
            option,
        });
    }
    Ok(Installed {
        system,
        binary,
        version,
        warning: durabilities
            .iter()
            .find_map(|durability| (package.warning)(version_numbers, *durability))
            .map(str::to_owned),
    })
}

/// Returns the version at the end of the first line, and its numbers.
fn parse_version(output: &str) -> Option<(String, Version)> {
    let word = output.lines().next()?.split_whitespace().next_back()?;
    let version = word.trim_start_matches('v');
    let mut numbers = version.split(['.', '-']).map(|number| number.parse().ok());
    let major = numbers.next().flatten()?;
    let minor = numbers.next().flatten()?;
    let patch = numbers.next().flatten().unwrap_or(0);
    Some((version.to_owned(), [major, minor, patch]))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn versions_are_read_from_what_the_programs_print() {
        for (output, expected) in [
            ("etcd Version: 3.5.30\nGit SHA: x\n", ("3.5.30", [3, 5, 30])),
            ("nats-server: v2.15.1\n", ("2.15.1", [2, 15, 1])),
        ] {
            let (text, version_numbers) = parse_version(output).expect(output);
            assert_eq!((text.as_str(), version_numbers), expected);
        }
        for output in ["", "\n", "no version", "1", "a.b"] {
            assert_eq!(parse_version(output), None, "{output:?}");
        }
    }

    #[test]
    fn errors_say_why_a_binary_is_unusable() {
        let dir = tempfile::tempdir().expect("a directory");
        let program = |name: &str, text: &str| {
            let path = dir.path().join(name);
            fs::write(&path, text).expect("it is written");
            fs::set_permissions(&path, fs::Permissions::from_mode(0o700)).expect("it is ours");
            path
        };
        let error_for = |binary: PathBuf| {
            let programs = Programs {
                nats: Some(binary),
                ..Programs::default()
            };
            let found =
                find(System::Nats, &programs, &[Durability::Fsync]).expect("another system");
            found.expect_err("it is refused").to_string()
        };
        let old = error_for(program("old", "#!/bin/sh\necho nats-server: v2.9.10\n"));
        assert!(
            old.contains("has version 2.9.10, but 2.11.0 or newer is required"),
            "{old}"
        );
        assert!(old.contains("--nats-bin"), "{old}");
        let silent = error_for(program("silent", "#!/bin/sh\n"));
        assert!(
            silent.contains("its --version prints no version number"),
            "{silent}"
        );
        let missing = error_for(dir.path().join("missing"));
        assert!(missing.contains("No such file"), "{missing}");
        assert_eq!(find(System::Null, &Programs::default(), &[]), None);
    }

    #[test]
    fn version_requirements_depend_on_the_durability() {
        let package = |system: System| driver::of(system).package().expect("it has a program");
        assert!((package(System::Etcd).oldest)(Durability::Fsync) <= [3, 4, 9]);
        assert!((package(System::Etcd).oldest)(Durability::None) > [3, 4, 9]);
        let warning = package(System::Nats).warning;
        assert!(warning([2, 14, 9], Durability::Fsync).is_some());
        assert_eq!(warning([2, 14, 9], Durability::None), None);
        assert_eq!(warning([2, 15, 0], Durability::Fsync), None);
    }
}
