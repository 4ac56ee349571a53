//! Retries acknowledged writes much later, like a client that has lost the response. The cluster
//! must return the original response and must not apply the write again, even if another replica
//! leads by now.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use telegraft_cluster::http::api::MessageSent;
use telegraft_generator::driver::telegraft::call::{Request, key};
use telegraft_generator::driver::{Failed, Tries, Trouble};

use super::{SINGLE_ATTEMPT_LIMITS, StressClient};

/// An acknowledged write with a key.
#[derive(Clone, Debug)]
pub(super) struct AcknowledgedWrite {
    pub(super) sequence: u64,
    pub(super) room_id: u64,
    pub(super) body: Bytes,
    pub(super) response: Bytes,
}

impl StressClient {
    /// Sends the write again, to a random replica, and checks the response. The history has the
    /// write already; its check notices a message that appears twice.
    pub(super) async fn repeat(&mut self, original: &AcknowledgedWrite) {
        let world = Arc::clone(&self.world);
        let key = key(self.session_id(), original.sequence);
        let request = Request::send(original.room_id, original.body.clone(), Some(key));
        let replica = self.draws.index_below(self.caller.routes.count());
        self.caller.limits = SINGLE_ATTEMPT_LIMITS.extended(self.caller.routes.margin);
        let mut tries = Tries::default();
        let response = tokio::select! {
            biased;
            response = self.caller.once(&request, replica, &mut tries) => response,
            () = world.stop.stopped() => return,
        };
        let live = &world.live;
        live.retries.fetch_add(tries.attempts, Ordering::Relaxed);
        let newest = self.next_sequence.saturating_sub(1);
        let window = self.session.and_then(|session| session.window);
        let is_below_window = window.is_some_and(|window| newest - original.sequence >= window);
        if let Some(violation) = check_retry(original, &response, is_below_window) {
            let session = self.session_id();
            let sequence = original.sequence;
            let text = || format!("write {sequence} of session {session}, retried: {violation}");
            live.add_violation(text);
        }
    }
}

/// Returns what is wrong with the response to the retry. The write `is_below_window` if the
/// session's deduplication window has moved past it.
fn check_retry(
    original: &AcknowledgedWrite,
    retry: &Result<Bytes, Failed>,
    is_below_window: bool,
) -> Option<String> {
    let parse = |response: &Bytes| serde_json::from_slice::<MessageSent>(response);
    match retry {
        Ok(response) => match (parse(&original.response), parse(response)) {
            (Ok(original), Ok(retry)) if original == retry => None,
            (original, retry) => Some(format!("first {original:?}, then {retry:?}")),
        },
        Err(failed) => match failed.trouble {
            Trouble::Status(409) if is_below_window => None,
            Trouble::Status(status) if status < 500 && status != 408 => Some(failed.to_string()),
            _ => None,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn response(seq: u64) -> Bytes {
        format!(r#"{{"room_id":1,"seq":{seq},"index":20,"term":3}}"#).into()
    }

    fn refused(status: u16) -> Result<Bytes, Failed> {
        Err(Failed {
            trouble: Trouble::Status(status),
            maybe: false,
            detail: String::new(),
        })
    }

    #[test]
    fn a_retry_within_the_window_must_get_the_original_response() {
        let original = AcknowledgedWrite {
            sequence: 7,
            room_id: 1,
            body: Bytes::new(),
            response: response(5),
        };
        let is_violation =
            |retry, is_below_window| check_retry(&original, &retry, is_below_window).is_some();
        assert!(!is_violation(Ok(response(5)), false));
        assert!(is_violation(Ok(response(6)), false), "it was applied again");
        assert!(is_violation(Ok(Bytes::from("{}")), false));
        assert!(is_violation(refused(409), false));
        assert!(!is_violation(refused(409), true));
        assert!(is_violation(refused(404), true));
        assert!(!is_violation(refused(503), false), "a temporary refusal");
    }
}
