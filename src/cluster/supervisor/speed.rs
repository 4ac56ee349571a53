//! The replicas' arguments at normal speed and in slow motion.

use std::time::Duration;

use telegraft_cluster::node::ElectionTimeout;

const TIMEOUT_OPTION: &str = "--election-timeout=";
const HEARTBEAT_OPTION: &str = "--heartbeat=";
/// In slow motion, a leader that is cut off keeps leading for this long, which is enough to send it
/// a message by hand.
const SLOW_SHORTEST: Duration = Duration::from_secs(5);
const SLOW_LONGEST: Duration = Duration::from_secs(8);

#[derive(Debug)]
pub(super) struct Speed {
    /// The replicas' arguments from the command line.
    given: Vec<String>,
    pub(super) is_slow: bool,
}

fn timeout_in(arguments: &[String]) -> ElectionTimeout {
    let given = arguments
        .iter()
        .find_map(|argument| argument.strip_prefix(TIMEOUT_OPTION)?.parse().ok());
    given.unwrap_or_default()
}

fn is_slow(arguments: &[String]) -> bool {
    timeout_in(arguments).shortest() >= SLOW_SHORTEST
}

impl Speed {
    pub(super) fn new(given: Vec<String>) -> Self {
        let is_slow = is_slow(&given);
        Speed { given, is_slow }
    }

    /// The given arguments if they have the wanted speed. Otherwise their timeout and heartbeat are
    /// replaced.
    pub(super) fn arguments(&self) -> Vec<String> {
        let mut arguments = self.given.clone();
        if self.is_slow != is_slow(&arguments) {
            arguments.retain(|argument| {
                !argument.starts_with(TIMEOUT_OPTION) && !argument.starts_with(HEARTBEAT_OPTION)
            });
            if self.is_slow {
                arguments.push(format!(
                    "{TIMEOUT_OPTION}{SLOW_SHORTEST:?}-{SLOW_LONGEST:?}"
                ));
            }
        }
        arguments
    }

    pub(super) fn election_timeout(&self) -> ElectionTimeout {
        timeout_in(&self.arguments())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_of_speed_replaces_only_the_timing() {
        let given = [
            "--batch=1",
            "--election-timeout=150ms-300ms",
            "--heartbeat=20ms",
        ];
        let mut speed = Speed::new(given.map(String::from).into());
        assert_eq!(speed.arguments(), given);
        speed.is_slow = true;
        assert_eq!(speed.arguments(), ["--batch=1", "--election-timeout=5s-8s"]);

        let mut speed = Speed::new(vec!["--election-timeout=10s-20s".to_owned()]);
        assert!(speed.is_slow);
        speed.is_slow = false;
        assert_eq!(speed.election_timeout(), ElectionTimeout::default());
    }
}
