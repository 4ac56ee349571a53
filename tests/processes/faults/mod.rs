//! Faults in `bench` and `stress`, and what the results say of them.

mod blocked_terminal;
mod elections;
mod failover;
mod fault_metrics;
mod fault_schedules;
mod fault_tables;
mod stress;
