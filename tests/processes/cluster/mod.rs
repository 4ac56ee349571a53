//! Running clusters: their starts, members, links, clients and certificates.

mod absent_replicas;
mod batches;
mod conditions;
mod crashes;
mod divergence;
mod far_follower;
mod fault_links;
mod http_threads;
mod identity;
mod idle_connections;
mod later_versions;
mod long_pages;
mod members;
mod namespaces;
mod operation;
mod orphans;
mod others;
mod overload;
mod page;
mod peers;
mod released;
mod renewal;
mod retention;
mod tls;
