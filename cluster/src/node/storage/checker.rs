//! Checks the segments of the log that were not read at the start.

use std::time::Duration;

use crate::env::blocking;
use crate::log::Check;
use crate::node::shared::context::Context;
use crate::node::shared::state::Phase;

/// The check pauses this many times as long as it has worked, so that it takes a tenth of a core at most.
const PAUSE_FACTOR: u32 = 9;
/// The shortest pause.
const MIN_PAUSE: Duration = Duration::from_millis(1);

/// Checks one segment after the other, and ends when the node stops. ⚠ A damaged segment stops the node: it
/// must not go on as if it could serve all messages.
pub(crate) async fn run(context: Context, check: Check) {
    let lifecycle = context.lifecycle.clone();
    lifecycle.until_stopped(check_all(&context, check)).await;
    lifecycle.reaches(Phase::Stopped).await;
}

async fn check_all(context: &Context, mut check: Check) {
    loop {
        let started = context.now();
        let checked = blocking(context.env.spawner.as_ref(), move || {
            let more = check.check_next();
            (check, more)
        });
        let Some((rest, more)) = checked.await else {
            return;
        };
        match more {
            Ok(true) => check = rest,
            Ok(false) => break,
            Err(error) => return context.fatal.raise(error.to_string()),
        }
        let worked = context.now().since(started);
        tokio::time::sleep((worked * PAUSE_FACTOR).max(MIN_PAUSE)).await;
    }
    if let Some(observer) = &context.env.observer {
        observer.checked();
    }
}
