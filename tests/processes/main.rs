//! Tests with real processes. Clusters are started, killed, damaged, overloaded and given full
//! disks, and must keep what they have acknowledged. Other tests run the commands that load them.

mod chat;
mod cluster;
mod commands;
mod disks;
mod faults;
mod harness;
mod jobs;
mod launched;
mod own_system;
mod preload;
mod runs;
