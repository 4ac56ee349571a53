//! Cuts links with nftables, which counts the packets that a cut stops.
//!
//! Each replica's namespace has a table with two named counters. Rules come and go with the cuts,
//! but the counters stay, so no count is lost.
//!
//! Silent cuts drop packets at the receiver, so that the sender gets no error, as with a broken
//! cable. Cuts with resets answer packets at the sender.

use std::net::Ipv4Addr;
use std::process::Command;

use super::tools::{self, ToolError};

/// Creates a namespace's table. The table is removed together with the namespace.
const TABLE: &str = "\
table ip telegraft {
    counter vanished { }
    counter refused { }
    chain input { type filter hook input priority 0; }
    chain output { type filter hook output priority 0; }
}
";
/// An address that no host has (RFC 5737).
const EXAMPLE: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);

/// Packets that cuts have stopped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Stopped {
    /// Dropped packets.
    pub(super) vanished: u64,
    /// Packets answered with a reset.
    pub(super) refused: u64,
}

/// Creates a namespace's table, and checks that nftables accepts our rules.
///
/// # Errors
/// If `nft` is missing, or if the system refuses the rules.
pub(super) fn make(namespace: &str) -> Result<(), ToolError> {
    nft(namespace, &["-f", "-"], TABLE)?;
    // Tries one rule of each kind.
    set(namespace, &[EXAMPLE], &[EXAMPLE])?;
    set(namespace, &[], &[])
}

/// Drops packets from the addresses `vanishes_from`, and answers packets to the addresses
/// `refused_to` with a reset. Everything else passes. So do resets, so that the far end of a
/// connection also learns that it is broken.
pub(super) fn set(
    namespace: &str,
    vanishes_from: &[Ipv4Addr],
    refused_to: &[Ipv4Addr],
) -> Result<(), ToolError> {
    nft(namespace, &["-f", "-"], &rules(vanishes_from, refused_to)).map(drop)
}

/// The packets that cuts have stopped so far.
pub(super) fn read(namespace: &str) -> Result<Stopped, ToolError> {
    let text = nft(namespace, &["list", "table", "ip", "telegraft"], "")?;
    parse_counters(&text).ok_or(ToolError::NoCounters { listing: text })
}

/// Builds the new rules as one transaction, so that no packet passes in between.
fn rules(vanishes_from: &[Ipv4Addr], refused_to: &[Ipv4Addr]) -> String {
    let chains = ["input", "output"].map(|chain| format!("flush chain ip telegraft {chain}\n"));
    // The resets for the replica itself arrive on another interface, so they pass.
    let vanishes = vanishes_from.iter().map(|from| {
        format!(
            "add rule ip telegraft input iifname \"eth0\" ip saddr {from} counter name vanished drop\n"
        )
    });
    let refused = refused_to.iter().map(|to| {
        format!(
            "add rule ip telegraft output ip daddr {to} tcp flags & rst == 0 counter name refused \
             reject with tcp reset\n"
        )
    });
    chains.into_iter().chain(vanishes).chain(refused).collect()
}

/// Parses the counters from the listing of a table.
fn parse_counters(text: &str) -> Option<Stopped> {
    // A counter is `counter NAME { packets N bytes N }`, on several lines.
    let count = |name: &str| {
        let (_, after) = text.split_once(&format!("counter {name} {{"))?;
        let mut words = after.split_whitespace();
        let packets = (words.next()? == "packets").then(|| words.next())??;
        packets.parse().ok()
    };
    Some(Stopped {
        vanished: count("vanished")?,
        refused: count("refused")?,
    })
}

fn nft(namespace: &str, args: &[&str], input: &str) -> Result<String, ToolError> {
    let mut command = Command::new(tools::IP);
    command.args(["netns", "exec", namespace, tools::NFT]);
    tools::run(command.args(args), input).map_err(|error| ToolError::Nft(Box::new(error)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_are_parsed_from_a_listing() {
        let listing = "table ip telegraft {\n\tcounter vanished {\n\t\tpackets 17 bytes 1020\n\t}\n\n\t\
             counter refused {\n\t\tpackets 3 bytes 180\n\t}\n\n\tchain input {\n\t\t\
             iifname \"eth0\" ip saddr 198.18.0.2 counter name \"vanished\" drop\n\t}\n}\n";
        let expected = Stopped {
            vanished: 17,
            refused: 3,
        };
        assert_eq!(parse_counters(listing), Some(expected));
        assert_eq!(parse_counters("table ip telegraft {\n}\n"), None);
        assert_eq!(
            parse_counters(&listing.replace("packets 3", "packets")),
            None
        );
    }

    #[test]
    fn each_address_has_a_rule_in_its_direction() {
        let [one, other] = [2, 3].map(|last| Ipv4Addr::new(198, 18, 0, last));
        let text = rules(&[one], &[other]);
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines.len(), 4, "{text}");
        assert!(lines[2].contains("saddr 198.18.0.2 counter name vanished drop"));
        assert!(lines[3].contains("daddr 198.18.0.3"));
        assert_eq!(rules(&[], &[]).lines().count(), 2);
    }
}
