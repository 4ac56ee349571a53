//! Waits for a state of the cluster, for a limited time.

use std::time::Duration;

use tokio::time::{Instant, sleep};

/// The interval for a state that lasts.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// The interval for a state that lasts only as long as a write or a frame takes. No timer is shorter.
const CLOSE_CHECK_INTERVAL: Duration = Duration::from_millis(1);

/// Waits until `find` returns something. Returns none after `limit`.
pub(crate) async fn until<T>(limit: Duration, find: impl FnMut() -> Option<T>) -> Option<T> {
    poll(limit, CHECK_INTERVAL, find).await
}

/// Waits for a state that passes quickly. Returns whether it came within `limit`.
pub(crate) async fn moment(limit: Duration, mut has_come: impl FnMut() -> bool) -> bool {
    let found = poll(limit, CLOSE_CHECK_INTERVAL, || has_come().then_some(()));
    found.await.is_some()
}

async fn poll<T>(
    limit: Duration,
    interval: Duration,
    mut find: impl FnMut() -> Option<T>,
) -> Option<T> {
    let begun = Instant::now();
    loop {
        let found = find();
        if found.is_some() || begun.elapsed() >= limit {
            return found;
        }
        sleep(interval).await;
    }
}
