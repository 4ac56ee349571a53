//! The options that say how many messages a cluster keeps.

use telegraft_cluster::node::Retention;
use telegraft_formats::workload::units::{ValueError, parse_count, parse_size};

/// How many messages a cluster keeps.
#[derive(Clone, Copy, Debug, clap::Args)]
#[command(next_help_heading = "Retention")]
pub(crate) struct RetentionArgs {
    /// Drop old messages, and keep at least N of the newest ones [default: keep all].
    ///
    /// The current leader's setting applies to all replicas.
    #[arg(long, value_name = "N", value_parser = parse_messages)]
    retain_messages: Option<u64>,
    /// Drop old messages, and keep at least this many bytes of the log [default: keep all].
    ///
    /// A replica deletes whole log segments, so it needs disk space for two more. Only `telegraft node` can change their size.
    #[arg(long, value_name = "BYTES", value_parser = parse_bytes)]
    retain_bytes: Option<u64>,
}

impl From<RetentionArgs> for Retention {
    fn from(args: RetentionArgs) -> Self {
        Retention {
            messages: args.retain_messages,
            bytes: args.retain_bytes,
        }
    }
}

/// Why a text does not say how much to keep.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum AmountError {
    #[error(transparent)]
    Value(#[from] ValueError),
    #[error("it must be at least 1. To keep all messages, leave the option out")]
    Zero,
    #[error("it is too large for a history file")]
    TooLarge,
}

fn parse_messages(text: &str) -> Result<u64, AmountError> {
    not_zero(text.parse().or_else(|_| parse_count(text))?)
}

/// Parses a message count for a history file. JSON readers keep integers exact only below 2^53.
pub(crate) fn recorded_messages(text: &str) -> Result<u64, AmountError> {
    let messages = parse_messages(text)?;
    if messages < 1 << 53 {
        Ok(messages)
    } else {
        Err(AmountError::TooLarge)
    }
}

fn parse_bytes(text: &str) -> Result<u64, AmountError> {
    not_zero(text.parse().or_else(|_| parse_size(text))?)
}

fn not_zero(amount: u64) -> Result<u64, AmountError> {
    if amount == 0 {
        Err(AmountError::Zero)
    } else {
        Ok(amount)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_may_have_units() {
        assert_eq!(parse_messages("300"), Ok(300));
        assert_eq!(parse_messages("1.5M"), Ok(1_500_000));
        assert_eq!(parse_bytes("1GB"), Ok(1_000_000_000));
        assert_eq!(parse_bytes("0"), Err(AmountError::Zero));
        assert_eq!(
            recorded_messages("9007199254740992"),
            Err(AmountError::TooLarge)
        );
        assert!(parse_messages("1GB").is_err());
    }
}
