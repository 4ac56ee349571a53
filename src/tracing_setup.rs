//! The program's log messages, on stderr.

use std::env;
use std::io::{IsTerminal, stderr};

use tracing_subscriber::filter::{ParseError, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use crate::exit::Failure;

/// Selects the messages, for example `debug` or `telegraft_cluster=trace`.
const FILTER_VARIABLE: &str = "TELEGRAFT_LOG";

/// Starts logging at level `default`, unless the environment variable selects something else.
pub(crate) fn init(default: &str) -> Result<(), Failure> {
    let requested = env::var(FILTER_VARIABLE).unwrap_or_default();
    let filter = filter(&requested, default)
        .map_err(|error| Failure::usage(format!("{FILTER_VARIABLE}={requested}: {error}")))?;
    let colour = env::var_os("NO_COLOR").is_none_or(|value| value.is_empty());
    let messages = tracing_subscriber::fmt::layer()
        .with_ansi(colour && stderr().is_terminal())
        .with_writer(stderr)
        // By default, tracing reports a failed write with `eprintln!`, which panics.
        .log_internal_errors(false);
    tracing_subscriber::registry()
        .with(filter)
        .with(messages)
        .init();
    Ok(())
}

/// Reads a list like `info,telegraft_cluster=trace`. An empty one stands for `default`.
fn filter(requested: &str, default: &str) -> Result<Targets, ParseError> {
    let directives: Vec<&str> = requested
        .split(',')
        .map(str::trim)
        .filter(|directive| !directive.is_empty())
        .collect();
    if directives.is_empty() {
        // The NATS client logs an error whenever an injected fault kills its server. The results
        // already count these failed attempts.
        format!("{default},async_nats=off").parse()
    } else {
        directives.join(",").parse()
    }
}

#[cfg(test)]
mod tests {
    use tracing::Level;

    use super::filter;

    #[test]
    fn a_level_can_be_set_for_one_crate() {
        let filter = filter("warn, telegraft_cluster=trace,", "info").expect("a valid list");
        assert!(filter.would_enable("telegraft_cluster::http", &Level::TRACE));
        assert!(filter.would_enable("telegraft", &Level::WARN));
        assert!(!filter.would_enable("telegraft", &Level::INFO));
    }

    #[test]
    fn an_empty_filter_uses_the_default_level() {
        let filter = filter(" ", "warn").expect("a valid level");
        assert!(filter.would_enable("telegraft", &Level::WARN));
        assert!(!filter.would_enable("telegraft", &Level::INFO));
    }

    #[test]
    fn an_unknown_level_is_refused() {
        assert!(filter("telegraft_cluster=loud", "info").is_err());
    }
}
