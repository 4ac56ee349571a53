//! Holds back one connection of a link, so that later connections overtake it.
//!
//! The receiver gets a prefix of what was sent on this connection, late, and then its end. TCP may do the same.

use std::time::Duration;

use tokio::io::{AsyncWriteExt, copy, sink};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;

/// How long the receiver may answer the late bytes before its connection ends.
const LAST_ANSWER: Duration = Duration::from_secs(1);

/// The steps of holding a connection. The proxy goes from `Wanted` to `Holding`, and its user takes the other steps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hold {
    /// The next connection that carries bytes along the link is to be held.
    Wanted,
    /// The proxy collects the rest of the message.
    Collecting,
    /// The bytes wait in the proxy, whatever happens to the link or to their sender.
    Holding,
    /// The sender's side of the connection is reset too. A sender that has only this connection then dials again.
    Detached,
    /// The bytes are delivered, and the sender gets the answer, whatever has happened to the link.
    Answered,
    /// Nothing is held. Bytes that were held are delivered.
    #[default]
    Released,
}

/// Keeps `bytes` until the hold is released, and then passes them to the receiver.
pub(crate) async fn keep(
    hold: &watch::Sender<Hold>,
    bytes: &[u8],
    mut sender: TcpStream,
    mut receiver: TcpStream,
) -> std::io::Result<()> {
    advance(hold, Hold::Collecting, Hold::Holding);
    // The channel cannot close, because `hold` is its sender.
    let mut steps = hold.subscribe();
    let _ = steps.wait_for(|step| *step >= Hold::Detached).await;
    if *hold.borrow() == Hold::Answered {
        receiver.write_all(bytes).await?;
        let _ = timeout(LAST_ANSWER, copy(&mut receiver, &mut sender)).await;
        return Ok(());
    }
    // The sender may have ended long ago.
    let _ = sender.set_zero_linger();
    drop(sender);
    let _ = steps.wait_for(|step| *step == Hold::Released).await;
    receiver.write_all(bytes).await?;
    // Closing a socket with unread bytes sends a reset, and the receiver might then discard the message.
    let _ = timeout(LAST_ANSWER, copy(&mut receiver, &mut sink())).await;
    Ok(())
}

/// Changes the hold from `from` to `to`. Returns false, and changes nothing, if the hold is not at `from`.
pub(crate) fn advance(hold: &watch::Sender<Hold>, from: Hold, to: Hold) -> bool {
    hold.send_if_modified(|step| {
        let is_due = *step == from;
        if is_due {
            *step = to;
        }
        is_due
    })
}
