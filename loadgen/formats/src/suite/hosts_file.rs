//! Reads the hosts of `--hosts`: a list of names, or a file. `docs/operating/hosts.md` describes both.

use std::net::IpAddr;
use std::path::Path;

use super::SuiteError;
use super::document::{Invalid, Item, Table};
use super::source::Source;
use crate::home;
use crate::systems::template::placeholders;

const KEYS: [&str; 4] = ["data_dir", "base_port", "launcher", "host"];
const HOST_KEYS: [&str; 4] = ["name", "address", "public_address", "generator"];
const LAUNCHER_EXAMPLE: &str = r#"["kubectl", "exec", "-i", "{host}", "--"]"#;
/// The default launcher. It never prompts, has no escape character, and ends when its host stops
/// answering. It takes no command and no port forwarding from the user's configuration. It may use
/// the user's shared connection, but never becomes its master, because the launcher is killed when
/// the job ends.
const SSH: &str = "ssh -T -e none -o BatchMode=yes -o ConnectTimeout=15 -o ServerAliveInterval=5 \
                   -o RemoteCommand=none -o PermitLocalCommand=no -o ClearAllForwardings=yes \
                   -o ControlMaster=no -- {host}";
const DEFAULT_DATA_DIR: &str = "/var/tmp";
/// The most hosts, for replicas and generators together.
const MAX_HOSTS: usize = 100;
/// The most arguments of a launcher, including the program.
const MAX_LAUNCHER_ARGS: usize = 100;
/// The longest name, in bytes.
const MAX_NAME_BYTES: usize = 300;

/// The machines that a job runs on, and how they are reached. ⚠ Only the command line creates a
/// `HostList`, so no suite and no result directory can start a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostList {
    /// The options with which the user can name these hosts again.
    pub options: String,
    /// Whether the user accepts runs without TLS.
    pub insecure: bool,
    /// The hosts, in the order of the list.
    pub hosts: Vec<Host>,
    /// The command that runs a program on `{host}`.
    pub launcher: Vec<String>,
    /// The directory on each host that gets the program and the data.
    pub data_dir: String,
    /// The first port on each host, if the user chooses it.
    pub base_port: Option<u16>,
}

/// One machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Host {
    /// The name that is passed to the launcher, such as `ssh`.
    pub name: String,
    /// The host's name or address on the experiment's network.
    pub address: Option<String>,
    /// The address at which the other machines reach this host, if it is behind NAT.
    pub public_address: Option<IpAddr>,
    /// Whether this host runs the load generator instead of replicas.
    pub is_generator: bool,
}

impl Host {
    fn named(name: &str) -> Host {
        Host {
            name: name.to_owned(),
            address: None,
            public_address: None,
            is_generator: false,
        }
    }
}

impl HostList {
    /// Reads `h1,h2,h3`, or the file of this name.
    ///
    /// # Errors
    /// The error, with its file and line.
    pub fn load(names_or_path: &str, insecure: bool) -> Result<HostList, SuiteError> {
        let quoted = home::shown_for_shell(Path::new(names_or_path));
        let mut list = HostList {
            options: format!(
                "--hosts {quoted}{}",
                if insecure { " --insecure" } else { "" }
            ),
            insecure,
            hosts: Vec::new(),
            launcher: SSH.split(' ').map(String::from).collect(),
            data_dir: DEFAULT_DATA_DIR.to_owned(),
            base_port: None,
        };
        let path = Path::new(names_or_path);
        if names_or_path.contains('/')
            || names_or_path.to_ascii_lowercase().ends_with(".toml")
            || path.is_file()
        {
            let source = Source::read(path)?;
            if source.text.lines().any(is_toml) {
                source.located(list.read(&Table::root(&source.parse()?)))?;
            } else {
                list.read_names(&source)?;
            }
            return Ok(list);
        }
        for name in names_or_path.split(',').map(str::trim) {
            list.add(Host::named(name))
                .map_err(|why| SuiteError::Override(format!("--hosts: {why}")))?;
        }
        Ok(list)
    }

    /// Returns the number of hosts that generate load.
    pub fn generators(&self) -> usize {
        self.hosts.iter().filter(|host| host.is_generator).count()
    }

    /// Reads a file with one name on each line.
    fn read_names(&mut self, source: &Source) -> Result<(), SuiteError> {
        let mut offset = 0;
        for line in source.text.split_inclusive('\n') {
            let name = without_comment(line);
            if !name.is_empty() {
                self.add(Host::named(name))
                    .map_err(|why| source.error_at(offset, why))?;
            }
            offset += line.len();
        }
        if self.hosts.is_empty() {
            let why = "--hosts reads the hosts from this file, but it lists none";
            return Err(source.error_at(0, why.to_owned()));
        }
        Ok(())
    }

    fn read(&mut self, table: &Table<'_>) -> Result<(), Invalid> {
        table.allow_only(&KEYS)?;
        if let Some(item) = table.get("data_dir") {
            let directory = item.text("a path in quotes")?;
            if !directory.starts_with('/') || directory.contains(char::is_control) {
                return Err(item.invalid("data_dir must be an absolute path, such as \"/var/tmp\""));
            }
            directory.clone_into(&mut self.data_dir);
        }
        self.base_port = table.read("base_port", |item| item.count(1024..=64000, ""))?;
        if let Some(item) = table.get("launcher") {
            self.launcher = launcher(&item)?;
        }
        let example = "[[host]] with name = \"h1\" below it";
        for item in table.required("host", example)?.list(MAX_HOSTS, example)? {
            let table = item.table(example)?;
            if let Some((key, item)) = table.items().find(|(key, _)| KEYS.contains(key)) {
                return Err(item.invalid(format!("move `{key}` above the first [[host]]")));
            }
            table.allow_only(&HOST_KEYS)?;
            let text = |item: &Item<'_>| item.text("a string").map(str::to_owned);
            let host = Host {
                name: text(&table.required("name", "name = \"h1\"")?)?,
                address: table.read("address", text)?,
                public_address: table.read("public_address", ip_address)?,
                is_generator: table.read("generator", Item::flag)?.unwrap_or(false),
            };
            self.add(host).map_err(|why| item.invalid(why))?;
        }
        if self.hosts.iter().all(|host| host.is_generator) {
            return Err(table.invalid("every host is a generator: the replicas need another one"));
        }
        Ok(())
    }

    fn add(&mut self, host: Host) -> Result<(), String> {
        let name = &host.name;
        // ⚠ Allow only plain names: a launcher must not take one for an option, and ssh passes it
        // to a shell in ProxyCommand.
        let is_plain = |part: &str| {
            part.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
                && part
                    .chars()
                    .all(|c| c.is_ascii_alphanumeric() || "._-:/".contains(c))
        };
        if name.len() > MAX_NAME_BYTES || !name.split('@').all(is_plain) {
            return Err(format!(
                "{name:?} is not a valid host name. Write it as h1 or me@h1.example.org: start with a letter or digit, and use \
                 only letters, digits and . _ - : / @"
            ));
        }
        if self.hosts.iter().any(|other| other.name == *name) {
            return Err(format!(
                "{name} is named twice. One entry is enough: replicas share a host if there are too few"
            ));
        }
        let ip = host.public_address;
        if ip.is_some() && self.hosts.iter().any(|other| other.public_address == ip) {
            return Err(format!("{name} has the public_address of another host"));
        }
        if self.hosts.len() == MAX_HOSTS {
            return Err(format!("at most {MAX_HOSTS} hosts are possible"));
        }
        self.hosts.push(host);
        Ok(())
    }
}

fn ip_address(item: &Item<'_>) -> Result<IpAddr, Invalid> {
    match item.text("a string")?.parse::<IpAddr>() {
        Ok(ip) if !ip.is_unspecified() => Ok(ip),
        _ => Err(item.invalid("public_address must be an IP address, such as \"203.0.113.7\"")),
    }
}

fn without_comment(line: &str) -> &str {
    line.split('#').next().unwrap_or_default().trim()
}

/// Whether a line begins a table or sets a key. `h1 slots=4` and `h[1-3]` do not: they are invalid
/// entries in a list of names.
fn is_toml(line: &str) -> bool {
    let line = without_comment(line);
    let key = line.split_once('=').map(|(key, _)| key.trim_end());
    line.starts_with('[') || key.is_some_and(|key| !key.contains(char::is_whitespace))
}

fn launcher(item: &Item<'_>) -> Result<Vec<String>, Invalid> {
    let words = item.list(MAX_LAUNCHER_ARGS, LAUNCHER_EXAMPLE)?;
    let words: Vec<&str> = words
        .iter()
        .map(|word| word.text("a string"))
        .collect::<Result<_, _>>()?;
    let has_host = |word: &&str| placeholders(word).any(|name| name == "host");
    if !words[1..].iter().any(has_host) {
        return Err(item.invalid(format!(
            "no argument of the launcher has {{host}}. Write each argument as a separate string, as in {LAUNCHER_EXAMPLE}"
        )));
    }
    Ok(words.into_iter().map(String::from).collect())
}

#[cfg(test)]
mod tests {
    use telegraft_test_support::has_program;

    use super::*;

    fn load_text(text: &str) -> Result<HostList, String> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("hosts.toml");
        std::fs::write(&path, text).unwrap();
        let prefix = format!("{}:", path.display());
        HostList::load(path.to_str().unwrap(), false)
            .map_err(|error| error.to_string().replace(&prefix, ""))
    }

    #[test]
    fn a_name_is_never_an_option_or_a_command() {
        for name in [
            "-oProxyCommand=x",
            "me@-oX",
            "h1;id",
            "$(id)",
            "`id`",
            "a b",
            "h1,,h2",
            "",
            "=1+1",
            "h\n1",
        ] {
            let error = HostList::load(name, false).unwrap_err().to_string();
            assert!(
                error.contains("is not a valid host name"),
                "{name}: {error}"
            );
        }
        let list = HostList::load("me@h1.example.org, fd00::7", true).unwrap();
        let names: Vec<&str> = list.hosts.iter().map(|host| host.name.as_str()).collect();
        assert_eq!(names, ["me@h1.example.org", "fd00::7"]);
        assert_eq!(
            list.options,
            "--hosts 'me@h1.example.org, fd00::7' --insecure"
        );
    }

    #[test]
    fn the_users_configuration_gives_ssh_no_command_forwarding_or_master() {
        if !has_program("ssh") {
            return;
        }
        let config = tempfile::NamedTempFile::new().unwrap();
        let text = "RemoteCommand tmux\nControlMaster auto\nControlPath /shared\n\
                    PermitLocalCommand yes\nLocalForward 8888 localhost:8888\n";
        std::fs::write(&config, text).unwrap();
        let launcher = HostList::load("h1", false).unwrap().launcher;
        // With -G, ssh prints its settings and does not connect.
        let mut ssh = std::process::Command::new(&launcher[0]);
        ssh.args(["-G", "-F"]).arg(config.path());
        let words = launcher[1..]
            .iter()
            .map(|word| word.replace("{host}", "h1"));
        let output = ssh.args(words).arg("sh").output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let settings = String::from_utf8(output.stdout).unwrap();
        assert!(!settings.contains("localforward"), "{settings}");
        for setting in [
            "permitlocalcommand no",
            "controlmaster false",
            "controlpath /shared",
        ] {
            assert!(settings.lines().any(|line| line == setting), "{settings}");
        }
    }

    #[test]
    fn a_comment_does_not_make_a_list_toml() {
        let list = load_text("# [rack 1]\nh1 # cores=8\nh2#a=b\n").unwrap();
        assert_eq!(list.hosts, [Host::named("h1"), Host::named("h2")]);
        let toml = load_text("# Two\nhost=[{name = 'h1'}, {name = 'h2'}] # of three").unwrap();
        assert_eq!(toml.hosts, list.hosts);
    }

    #[test]
    fn errors_in_a_file_report_their_line() {
        let host_a = "[[host]]\nname = 'a'\n";
        let generator = "[[host]]\nname = 'g'\ngenerator = true\n";
        for (text, error) in [
            (String::new(), "1: --hosts reads the hosts from this file"),
            (
                "a\nb slots=4".to_owned(),
                "2: \"b slots=4\" is not a valid host",
            ),
            ("h[1-3]".to_owned(), "1: \"h[1-3]\" is not a valid host"),
            (format!("{host_a}adress = 'x'"), "3: unknown key \"adress\""),
            (
                format!("{host_a}data_dir = '/x'"),
                "3: move `data_dir` above the first [[host]]",
            ),
            (format!("{host_a}{host_a}"), "3: a is named twice"),
            (
                format!("{host_a}public_address = '192.0.2.1:80'"),
                "3: public_address must be an IP address",
            ),
            (
                format!("{host_a}public_address = '::'"),
                "3: public_address must be an IP address",
            ),
            (
                format!(
                    "{host_a}public_address = '192.0.2.1'\n[[host]]\nname = 'b'\npublic_address = '192.0.2.1'"
                ),
                "4: b has the public_address of another host",
            ),
            (
                format!("{generator}{host_a}generator = true"),
                "1: every host is a generator",
            ),
            (
                format!("data_dir = '~/x'\n{host_a}"),
                "1: data_dir must be an absolute path",
            ),
            (
                format!("launcher = ['srun -w {{host}}']\n{host_a}"),
                "1: no argument of the launcher has {host}",
            ),
        ] {
            let found = load_text(&text).unwrap_err();
            assert!(found.starts_with(error), "{text}: {found}");
        }
        assert!(load_text(&format!("{host_a}{generator}")).unwrap().hosts[1].is_generator);
    }
}
