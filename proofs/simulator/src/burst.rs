//! A burst of long messages puts no sound replica out of service. The subscribers notice if it does.
//!
//! Source: faults.md, row 20.

use std::time::Duration;

use tokio::time::sleep;

use crate::ask::ask_together;
use crate::operation::{Call, MessageId, Reply, Write};
use crate::sometimes::Situation;
use crate::world::World;

/// The number and the length of the messages. A follower that is limited like a returning one needs over 4 s for them.
const MESSAGES: u64 = 160;
const MESSAGE_BYTES: usize = 60_000;
/// A replica counts as behind within this time.
const SHOWS_WITHIN: Duration = Duration::from_secs(4);
/// The number of the client that sends the burst.
const BURST_CLIENT: usize = 97;
const DEADLINE: Duration = Duration::from_secs(5);

/// Sends the burst to the leader in one turn, and gives the replicas time to fall behind.
pub(crate) async fn send(world: &World) {
    let Some(leader) = world.judge().leader() else {
        return;
    };
    let sends = (1..=MESSAGES).map(|number| Call::Write {
        write: Write::Send {
            room: 1,
            // The chat refuses the messages of this user. So they fill the log, and no later read has to return them.
            user: u64::MAX,
            id: MessageId::new(BURST_CLIENT, number),
            bytes: MESSAGE_BYTES,
        },
        key: None,
    });
    let replies = ask_together(world, BURST_CLIENT, leader, sends.collect(), DEADLINE).await;
    if replies.iter().all(|reply| matches!(reply, Reply::Done(_))) {
        world.judge().saw(Situation::BurstTaken);
    }
    sleep(SHOWS_WITHIN).await;
}
