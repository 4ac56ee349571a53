//! Cuts links without nftables: packets for a neighbour are sent to a hardware address that no
//! interface has. Such cuts are silent, and nothing counts the packets.

use std::net::Ipv4Addr;

use super::tools::{ToolError, ip};

/// A hardware address that no interface has.
const UNUSED: &str = "02:00:00:00:00:00";

/// Makes all packets from the namespace to this address vanish.
pub(super) fn drop_packets(namespace: &str, to: Ipv4Addr) -> Result<(), ToolError> {
    ip(&format!(
        "-n {namespace} neighbour replace {to} lladdr {UNUSED} dev eth0 nud permanent"
    ))
}

/// Lets packets to this address pass again. The kernel looks up its hardware address anew.
pub(super) fn pass_packets(namespace: &str, to: Ipv4Addr) -> Result<(), ToolError> {
    ip(&format!("-n {namespace} neighbour del {to} dev eth0"))
}
