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
pub(in crate::cluster) struct Speed {
    /// The replicas' arguments from the command line.
    initial_arguments: Vec<String>,
    /// The election timeout that these arguments set.
    initial_timeout: ElectionTimeout,
    pub(super) is_slow: bool,
}

fn is_slow(timeout: ElectionTimeout) -> bool {
    timeout.shortest() >= SLOW_SHORTEST
}

impl Speed {
    pub(in crate::cluster) fn new(
        initial_arguments: Vec<String>,
        initial_timeout: ElectionTimeout,
    ) -> Self {
        Speed {
            initial_arguments,
            initial_timeout,
            is_slow: is_slow(initial_timeout),
        }
    }

    /// Returns the replicas' arguments for the current speed. If that is not the initial speed, the
    /// options for the election timeout and the heartbeat are replaced.
    pub(super) fn arguments(&self) -> Vec<String> {
        let mut arguments = self.initial_arguments.clone();
        if self.is_slow != is_slow(self.initial_timeout) {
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
        if self.is_slow == is_slow(self.initial_timeout) {
            self.initial_timeout
        } else if self.is_slow {
            ElectionTimeout::new(SLOW_SHORTEST, SLOW_LONGEST).expect("the range is valid")
        } else {
            ElectionTimeout::default()
        }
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
        let mut speed = Speed::new(
            given.map(String::from).into(),
            "150ms-300ms".parse().unwrap(),
        );
        assert_eq!(speed.arguments(), given);
        speed.is_slow = true;
        assert_eq!(speed.arguments(), ["--batch=1", "--election-timeout=5s-8s"]);
        assert_eq!(speed.election_timeout(), "5s-8s".parse().unwrap());

        let mut speed = Speed::new(
            vec!["--election-timeout=10s-20s".to_owned()],
            "10s-20s".parse().unwrap(),
        );
        assert!(speed.is_slow);
        speed.is_slow = false;
        assert_eq!(speed.election_timeout(), ElectionTimeout::default());
        assert!(speed.arguments().is_empty());
    }
}
