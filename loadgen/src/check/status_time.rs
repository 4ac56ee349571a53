//! Times the status requests of an idle replica, and detects responses that wait for a delayed ACK.
//!
//! With Nagle's algorithm, a server that writes headers and body separately holds the body back
//! until the client has acknowledged the headers. Linux delays that ACK by 40 ms once requests and
//! responses alternate, but not for the first response of a connection. So such a server responds
//! sooner on a new connection than on an open one, which no other cause explains.

use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use tokio::time::Instant;

/// The number of samples on new connections, and again on an open one.
const REQUESTS: usize = 5;
const TIMEOUT: Duration = Duration::from_secs(1);
/// The shortest delay of an ACK. It is 40 ms, less a tick of the kernel's clock.
const MIN_ACK_DELAY: Duration = Duration::from_millis(35);
/// A new connection must be faster by this much. It also pays for its handshake.
const MIN_GAIN: Duration = Duration::from_millis(20);

/// The latency of a replica's status requests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StatusTime {
    /// The median on an open connection.
    pub(crate) median: Duration,
    pub(crate) waits_for_ack: bool,
}

impl StatusTime {
    /// Returns `None` if a request fails.
    pub(crate) async fn measure(url: &str) -> Option<StatusTime> {
        let mut on_new = [Duration::ZERO; REQUESTS];
        let mut on_open = [Duration::ZERO; REQUESTS];
        for sample in &mut on_new {
            *sample = time_request(&ReplicaClient::new(TIMEOUT), url).await?;
        }
        let client = ReplicaClient::new(TIMEOUT);
        time_request(&client, url).await?;
        for sample in &mut on_open {
            *sample = time_request(&client, url).await?;
        }
        Some(StatusTime::from_samples(on_new, on_open))
    }

    fn from_samples(
        mut on_new: [Duration; REQUESTS],
        mut on_open: [Duration; REQUESTS],
    ) -> StatusTime {
        on_new.sort_unstable();
        on_open.sort_unstable();
        // A busy machine only adds time, so compare the fastest samples. On the open connection
        // take the second fastest, because the ACK is not delayed if the client sent one request
        // late.
        let waited = on_open[1];
        StatusTime {
            median: on_open[REQUESTS / 2],
            waits_for_ack: waited >= MIN_ACK_DELAY.max(on_new[0] + MIN_GAIN),
        }
    }
}

async fn time_request(client: &ReplicaClient, url: &str) -> Option<Duration> {
    let began = Instant::now();
    client.get(url, "/v1/status").await.ok()?;
    Some(began.elapsed())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_server_and_a_busy_machine_are_no_delayed_ack() {
        let waits = |on_new: [u64; REQUESTS], on_open: [u64; REQUESTS]| {
            let on_new = on_new.map(Duration::from_millis);
            let on_open = on_open.map(Duration::from_millis);
            StatusTime::from_samples(on_new, on_open).waits_for_ack
        };
        assert!(waits([9, 3, 60, 2, 4], [44, 1, 44, 48, 44]));
        assert!(!waits([52; REQUESTS], [50; REQUESTS]));
        assert!(!waits([2; REQUESTS], [80, 1, 45, 2, 60]));
    }
}
