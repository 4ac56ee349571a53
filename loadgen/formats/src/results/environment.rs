//! `environment.json`: the machine and the build.

use std::env::consts::ARCH;
use std::path::Path;
use std::time::{Duration, SystemTime};
use std::{fs, thread};

use rustix::fs::statfs;
use serde::{Deserialize, Serialize};

use super::disk::{self, SyncMeasurements, SyncStalls};
use super::error::ResultsError;
use super::{SCHEMA_VERSION, memory, utc};

/// The build of this program.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct BuildInfo {
    /// The program's version.
    pub version: String,
    /// The git revision, if it is known.
    pub git_revision: Option<String>,
    /// The compiler: `rustc 1.93.0`.
    pub rustc: String,
    /// `release` or `debug`.
    pub profile: String,
}

impl BuildInfo {
    /// Describes a program of which only the version is known.
    pub fn of_version(version: &str) -> Self {
        let profile = if cfg!(debug_assertions) {
            "debug"
        } else {
            "release"
        };
        BuildInfo {
            version: version.to_owned(),
            git_revision: None,
            rustc: "unknown".to_owned(),
            profile: profile.to_owned(),
        }
    }
}

/// Percentiles of the time of one fdatasync, in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SyncTimes {
    /// The number of measured syncs.
    pub samples: u64,
    /// Median.
    pub p50_us: f64,
    /// 90th percentile.
    pub p90_us: f64,
    /// 99th percentile.
    pub p99_us: f64,
    /// The longest time.
    pub max_us: f64,
}

/// `environment.json`: the machine and the build that measured the results.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Environment {
    /// [`SCHEMA_VERSION`].
    pub schema_version: u32,
    /// When the suite started: RFC 3339, UTC.
    pub started_at: String,
    /// The host name. Each container has its own.
    pub host: String,
    /// The kernel's random ID for this boot: equal in all containers of one machine, and different
    /// on every other machine. Earlier versions did not write it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub boot_id: Option<String>,
    /// The CPU's model name or vendor, and the binary's architecture unless that is `x86_64`.
    pub cpu: String,
    /// The number of CPUs that this process may use.
    pub cpus: usize,
    /// Bytes of memory that this process may use: the machine's memory, or a container's limit if
    /// that is lower.
    pub memory_bytes: u64,
    /// The kernel's name and release.
    pub kernel: String,
    /// The type of the data directories' file system: `ext4`.
    pub file_system: String,
    /// fdatasync of 4 KiB in a preallocated file on that file system, without other load.
    pub fdatasync: SyncTimes,
    /// The times of fdatasync when overwriting blocks that exist already, as the replicas' logs do.
    /// Earlier versions did not record them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fdatasync_overwrite: Option<SyncTimes>,
    /// This program's version.
    pub version: String,
    /// The git revision of the build, if it is known.
    pub git_revision: Option<String>,
    /// The compiler of the build.
    pub rustc: String,
    /// `release` or `debug`.
    pub profile: String,
    /// The syncs that stalled while the disk was probed. Earlier versions did not record them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fdatasync_stalls: Option<SyncStalls>,
    /// The architecture of this program. Earlier versions did not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub architecture: Option<String>,
}

/// Returns a value of an environment as text.
pub type OfEnvironment = fn(&Environment) -> String;

/// The host name. It says nothing about speed: containers on one machine have different names, and
/// so do equal rented machines.
pub const HOST: (&str, OfEnvironment) = ("host", |environment| environment.host.clone());

/// The properties of a machine that determine its speed.
pub const MACHINE: [(&str, OfEnvironment); 5] = [
    ("processor", |environment| environment.cpu.clone()),
    ("processors", |environment| environment.cpus.to_string()),
    ("memory", |environment| {
        format!("{} MiB", environment.memory_bytes >> 20)
    }),
    ("kernel", |environment| environment.kernel.clone()),
    ("file system", |environment| environment.file_system.clone()),
];

/// The properties of a build.
pub const BUILD: [(&str, OfEnvironment); 4] = [
    ("telegraft", |environment| environment.version.clone()),
    ("git revision", |environment| {
        environment.git_revision.clone().unwrap_or_else(unknown)
    }),
    ("compiler", |environment| environment.rustc.clone()),
    ("profile", |environment| environment.profile.clone()),
];

impl Environment {
    /// Describes this machine and the file system of `directory`. Given a `job_length`, it flushes
    /// the file system first, and watches the disk for stalls for a fraction of that time.
    /// Otherwise it skips both steps. The syncs take up to two seconds, and nothing else should run
    /// meanwhile.
    ///
    /// # Errors
    /// `directory` cannot be written to. Any other missing fact becomes `unknown`.
    pub fn probe(
        directory: &Path,
        build: &BuildInfo,
        job_length: Option<Duration>,
    ) -> Result<Environment, ResultsError> {
        let described = Environment::describe(directory, build)?;
        if job_length.is_some() {
            disk::flush(directory);
        }
        let syncs = SyncMeasurements::measure(directory, job_length.unwrap_or_default())?;
        Ok(Environment {
            fdatasync: syncs.new_blocks,
            fdatasync_overwrite: Some(syncs.old_blocks),
            fdatasync_stalls: Some(syncs.stalls),
            ..described
        })
    }

    /// Like [`probe`](Self::probe), but writes nothing, and so has no samples of fdatasync.
    ///
    /// # Errors
    /// There is no such directory.
    pub fn describe(directory: &Path, build: &BuildInfo) -> Result<Environment, ResultsError> {
        let file_system = statfs(directory)
            .map(|stats| file_system_name(stats.f_type))
            .map_err(|error| ResultsError::io("look at", directory)(error.into()))?;
        Ok(Environment {
            schema_version: SCHEMA_VERSION,
            started_at: utc::rfc3339(SystemTime::now()),
            host: host(),
            boot_id: kernel_parameter("random/boot_id"),
            cpu: cpu_name(
                &fs::read_to_string("/proc/cpuinfo").unwrap_or_default(),
                ARCH,
            ),
            cpus: thread::available_parallelism().map_or(1, usize::from),
            memory_bytes: memory::usable_bytes(Path::new("/")).unwrap_or(0),
            kernel: match (kernel_parameter("ostype"), kernel_parameter("osrelease")) {
                (Some(name), Some(release)) => format!("{name} {release}"),
                _ => unknown(),
            },
            file_system,
            fdatasync: SyncTimes::default(),
            fdatasync_overwrite: None,
            version: build.version.clone(),
            git_revision: build.git_revision.clone(),
            rustc: build.rustc.clone(),
            profile: build.profile.clone(),
            fdatasync_stalls: None,
            architecture: Some(ARCH.to_owned()),
        })
    }

    /// Whether the replicas' data was on a shared file system, such as NFS, FUSE or a virtual
    /// machine's shared folder.
    pub fn has_shared_folder(&self) -> bool {
        SHARED_FILE_SYSTEMS
            .iter()
            .any(|(_, name)| *name == self.file_system)
    }

    /// Lists how the host name, the machine and the build of `other` differ:
    /// `kernel: Linux 6.1 → Linux 6.12`.
    pub fn differences(&self, other: &Environment) -> Vec<String> {
        let mut differences = Vec::new();
        // Containers of one machine have different host names, so ignore that difference.
        if self.boot_id.is_none() || self.boot_id != other.boot_id {
            differences = self.differences_in(&[HOST], other);
        }
        differences.extend(self.machine_differences(other));
        differences.extend(self.build_differences(other));
        differences
    }

    /// Lists the differences in [`MACHINE`].
    pub fn machine_differences(&self, other: &Environment) -> Vec<String> {
        let mut other = other.clone();
        // The usable memory changes a little from boot to boot, so ignore up to 1 %.
        let memory_mib = self.memory_bytes >> 20;
        if memory_mib.abs_diff(other.memory_bytes >> 20) <= memory_mib / 100 {
            other.memory_bytes = self.memory_bytes;
        }
        self.differences_in(&MACHINE, &other)
    }

    /// Lists the differences in [`BUILD`].
    pub fn build_differences(&self, other: &Environment) -> Vec<String> {
        self.differences_in(&BUILD, other)
    }

    fn differences_in(
        &self,
        properties: &[(&str, OfEnvironment)],
        other: &Environment,
    ) -> Vec<String> {
        let mut differences = Vec::new();
        for (property, value) in properties {
            let old = value(self);
            let new = value(other);
            if old != new {
                differences.push(format!("{property}: {old} → {new}"));
            }
        }
        differences
    }
}

/// The host name.
pub(super) fn host() -> String {
    kernel_parameter("hostname").unwrap_or_else(unknown)
}

/// Reads a value from `/proc/sys/kernel`.
fn kernel_parameter(name: &str) -> Option<String> {
    let text = fs::read_to_string(format!("/proc/sys/kernel/{name}")).ok()?;
    text.lines().next().map(|line| line.trim().to_owned())
}

fn unknown() -> String {
    "unknown".to_owned()
}

/// Returns the CPU's name from the text of `/proc/cpuinfo`. `architecture` is that of this binary.
fn cpu_name(cpuinfo: &str, architecture: &str) -> String {
    let value = |keys: &[&str]| {
        let mut lines = cpuinfo.lines().filter_map(|line| line.split_once(':'));
        let found = lines.find(|(key, _)| keys.contains(&key.trim()));
        found.map(|(_, value)| value.trim())
    };
    // ARM and RISC-V kernels use other keys. For most 64-bit ARM CPUs they give only numeric IDs.
    let model = value(&["model name", "Model", "Hardware", "uarch"]);
    let vendor_and_part = value(&["CPU implementer"]).zip(value(&["CPU part"]));
    let name = match (model, vendor_and_part) {
        (Some(model), _) => model.to_owned(),
        (None, Some(("0x41", part))) => format!("Arm, part {part}"),
        (None, Some(("0x51", part))) => format!("Qualcomm, part {part}"),
        (None, Some(("0x61", part))) => format!("Apple, part {part}"),
        (None, Some((vendor, part))) => format!("ARM of maker {vendor}, part {part}"),
        (None, None) => unknown(),
    };
    // On x86_64, keep the name that earlier versions wrote, or their results would seem to come
    // from another machine.
    if architecture == "x86_64" {
        return name;
    }
    format!("{name} ({architecture})")
}

/// File systems by their number in statfs(2).
const FILE_SYSTEMS: [(u32, &str); 9] = [
    (0xef53, "ext4"),
    (0x5846_5342, "xfs"),
    (0x9123_683e, "btrfs"),
    (0x2fc1_2fc1, "zfs"),
    (0xf2f5_2010, "f2fs"),
    (0xca45_1a4e, "bcachefs"),
    (0x0102_1994, "tmpfs"),
    (0x8584_58f6, "ramfs"),
    (0x794c_7630, "overlay"),
];

/// File systems that pass a sync on to another machine or program. virtiofs has the same magic
/// number as FUSE.
const SHARED_FILE_SYSTEMS: [(u32, &str); 7] = [
    (0x786f_4256, "vboxsf"),
    (0x7c7c_6673, "prl_fs"),
    (0x6969, "nfs"),
    (0x6573_5546, "fuse"),
    (0x0102_1997, "9p"),
    (0xff53_4d42, "cifs"),
    (0xfe53_4d42, "smb2"),
];

fn file_system_name(magic_number: impl TryInto<i64>) -> String {
    // The magic numbers of file systems have 32 bits, but some machines sign-extend them.
    let magic_number = magic_number.try_into().unwrap_or_default() & 0xffff_ffff;
    let mut known = FILE_SYSTEMS.iter().chain(&SHARED_FILE_SYSTEMS);
    match known.find(|(magic, _)| i64::from(*magic) == magic_number) {
        Some((_, name)) => (*name).to_owned(),
        None => format!("unknown ({magic_number:#x})"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cpu_without_a_model_name_is_named_by_its_vendor() {
        let arm_cpuinfo =
            |vendor| format!("processor\t: 0\nCPU implementer\t: {vendor}\nCPU part\t: 0x022\n");
        let model = "model\t\t: 1\nmodel name\t: Example CPU\n".to_owned();
        for (cpuinfo, architecture, name) in [
            (
                arm_cpuinfo("0x61"),
                "aarch64",
                "Apple, part 0x022 (aarch64)",
            ),
            (
                arm_cpuinfo("0x48"),
                "aarch64",
                "ARM of maker 0x48, part 0x022 (aarch64)",
            ),
            (String::new(), "riscv64", "unknown (riscv64)"),
            (model.clone(), "aarch64", "Example CPU (aarch64)"),
            (model, "x86_64", "Example CPU"),
        ] {
            assert_eq!(cpu_name(&cpuinfo, architecture), name);
        }
    }
}
