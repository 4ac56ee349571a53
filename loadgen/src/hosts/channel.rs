//! Requests and responses in both directions of a pair of pipes, as lines of JSON. The bytes of an
//! upload follow their line unencoded.
//!
//! Each end sends something every second. ⚠ Only silence shows that a link is down: the pipes stay
//! open then.

use std::collections::HashMap;
use std::io::{self, BufRead, Read, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::protocol::Request;
use crate::threads::lock;

const HEARTBEAT: Duration = Duration::from_secs(1);
/// The other end counts as lost after this time without a message.
pub(super) const SILENCE_LIMIT: Duration = Duration::from_secs(10);
/// Requests that last as long as a run are exempt from this timeout.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
/// The most messages that wait to be written, or to be handled.
pub(super) const QUEUE_CAPACITY: usize = 64;
/// The longest message, in bytes. The verdict of a stress run with many violations fits.
const MAX_LINE_BYTES: u64 = 64 << 20;
/// The stack size of a thread that answers a request. The thread may run a whole job, as a main
/// thread does.
const STACK_BYTES: usize = 8 << 20;

type Reply = Result<Value, String>;

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Message {
    Heartbeat,
    Ask(u64, Request),
    Answer(u64, Reply),
}

/// Why a channel has ended.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum EndReason {
    #[error("the job is over")]
    JobOver,
    /// The channel ended while the job still needed it.
    #[error("{0}")]
    Broken(String),
}

/// Why a request has failed.
#[derive(Debug)]
pub(super) enum ChannelError {
    /// The other end has received the request, and could not carry it out.
    Refused(String),
    /// The other end is lost.
    Ended(String),
}

#[derive(Debug)]
pub(super) struct Channel {
    outgoing: SyncSender<Message>,
    calls: Mutex<Calls>,
}

/// A request that was sent, and whose response has not been taken yet.
pub(super) struct Pending {
    reply_receiver: Receiver<Reply>,
    timeout: Duration,
}

#[derive(Debug, Default)]
struct Calls {
    next_id: u64,
    waiting: HashMap<u64, SyncSender<Reply>>,
    end_reason: Option<EndReason>,
    /// When this process was last seen running, in seconds since the machine started.
    last_running_s: Option<i64>,
}

impl Calls {
    /// Ends the channel if this process was suspended for so long that the other end has given up,
    /// so that the error does not blame the other end. Unlike `Instant`, the clock used here keeps
    /// running while the machine sleeps.
    fn end_if_suspended(&mut self) {
        let now_s = clock_gettime(ClockId::Boottime).tv_sec;
        let gap_s = self.last_running_s.map_or(0, |then| now_s.abs_diff(then));
        self.last_running_s = Some(now_s);
        if gap_s >= (SILENCE_LIMIT - HEARTBEAT).as_secs() {
            self.end_reason.get_or_insert(EndReason::Broken(format!(
                "this command was suspended for {gap_s} s, as by Ctrl-Z or sleep, which is too long for the hosts' timeout"
            )));
        }
    }
}

impl Channel {
    /// Returns a channel, and the messages that [`serve`](Self::serve) must write.
    pub(super) fn new() -> (Arc<Channel>, Receiver<Message>) {
        let (outgoing, queued) = mpsc::sync_channel(QUEUE_CAPACITY);
        let calls = Mutex::default();
        (Arc::new(Channel { outgoing, calls }), queued)
    }

    /// Carries messages until the other end is lost, and returns why. Each request gets a thread,
    /// on which `handler` handles it.
    pub(super) fn serve(
        self: &Arc<Self>,
        queued: Receiver<Message>,
        input: impl BufRead + Send + 'static,
        output: impl Write + Send + 'static,
        handler: impl Fn(Request) -> Reply + Send + Sync + 'static,
    ) -> EndReason {
        let (incoming_sender, incoming) = mpsc::sync_channel(QUEUE_CAPACITY);
        let channel = Arc::clone(self);
        thread::spawn(move || channel.write(&queued, output));
        thread::spawn(move || read(input, &incoming_sender));
        let handler = Arc::new(handler);
        let mut last_received = Instant::now();
        let why = loop {
            lock(&self.calls).end_if_suspended();
            let message = incoming.recv_timeout(HEARTBEAT / 2);
            if message.is_ok() {
                last_received = Instant::now();
            }
            match message {
                Ok(Ok(Message::Heartbeat)) => {}
                Ok(Ok(Message::Answer(id, reply))) => {
                    let caller = lock(&self.calls).waiting.remove(&id);
                    if let Some(caller) = caller {
                        // The caller may have timed out; ignore the error.
                        drop(caller.send(reply));
                    }
                }
                Ok(Ok(Message::Ask(id, request))) => {
                    if let Err(error) = self.spawn_handler(id, request, Arc::clone(&handler)) {
                        break format!("cannot start a thread to answer it: {error}");
                    }
                }
                Ok(Err(error)) => break format!("its messages cannot be read: {error}"),
                Err(RecvTimeoutError::Timeout) if last_received.elapsed() < SILENCE_LIMIT => {}
                Err(RecvTimeoutError::Timeout) => {
                    break format!("it sent nothing for {} s", SILENCE_LIMIT.as_secs());
                }
                Err(RecvTimeoutError::Disconnected) => break "its connection closed".to_owned(),
            }
        };
        self.end(EndReason::Broken(why))
    }

    /// Handles a request on a new thread. A panic becomes an error response.
    fn spawn_handler(
        &self,
        id: u64,
        request: Request,
        handler: Arc<impl Fn(Request) -> Reply + Send + Sync + 'static>,
    ) -> io::Result<()> {
        let outgoing = self.outgoing.clone();
        thread::Builder::new()
            .stack_size(STACK_BYTES)
            .spawn(move || {
                let reply = catch_unwind(AssertUnwindSafe(|| handler(request)))
                    .unwrap_or_else(|_| Err("telegraft has panicked".to_owned()));
                drop(outgoing.send(Message::Answer(id, reply)));
            })?;
        Ok(())
    }

    /// Sends a request, and waits for its response.
    pub(super) fn ask(&self, request: Request) -> Result<Value, ChannelError> {
        self.wait(&self.send(request)?)
    }

    /// Sends a request. The other end handles pending requests in any order.
    pub(super) fn send(&self, request: Request) -> Result<Pending, ChannelError> {
        let (reply, reply_receiver) = mpsc::sync_channel(1);
        let id = {
            let mut calls = lock(&self.calls);
            if let Some(why) = &calls.end_reason {
                return Err(ChannelError::Ended(why.to_string()));
            }
            calls.next_id += 1;
            let id = calls.next_id;
            calls.waiting.insert(id, reply);
            id
        };
        let timeout = if request.is_long() {
            Duration::MAX
        } else {
            RESPONSE_TIMEOUT
        };
        // If the writer has ended, the reader will notice the loss too.
        drop(self.outgoing.send(Message::Ask(id, request)));
        Ok(Pending {
            reply_receiver,
            timeout,
        })
    }

    /// Waits for a response. The timeout begins with this call.
    pub(super) fn wait(
        &self,
        Pending {
            reply_receiver,
            timeout,
        }: &Pending,
    ) -> Result<Value, ChannelError> {
        match reply_receiver.recv_timeout(*timeout) {
            Ok(reply) => reply.map_err(ChannelError::Refused),
            Err(_) => {
                let why = format!("it did not respond within {} s", timeout.as_secs());
                let reason = self.end(EndReason::Broken(why));
                Err(ChannelError::Ended(reason.to_string()))
            }
        }
    }

    /// Fails all open requests, and closes the output. Returns the reason that was given when the
    /// channel first ended.
    pub(super) fn end(&self, why: EndReason) -> EndReason {
        let mut calls = lock(&self.calls);
        calls.end_if_suspended();
        calls.waiting.clear();
        // This wakes the writer. If the queue is full, the writer is awake already.
        drop(self.outgoing.try_send(Message::Heartbeat));
        calls.end_reason.get_or_insert(why).clone()
    }

    pub(super) fn has_ended(&self) -> bool {
        lock(&self.calls).end_reason.is_some()
    }

    fn write(&self, queued: &Receiver<Message>, mut output: impl Write) -> io::Result<()> {
        loop {
            let message = queued.recv_timeout(HEARTBEAT).unwrap_or(Message::Heartbeat);
            if self.has_ended() {
                return Ok(());
            }
            let mut line = serde_json::to_vec(&message)?;
            line.push(b'\n');
            output.write_all(&line)?;
            if let Message::Ask(_, Request::Install(_, batch)) = &message {
                output.write_all(&batch.bytes)?;
            }
            output.flush()?;
        }
    }
}

/// Reads messages until the input ends or the receiver is dropped.
fn read(mut input: impl BufRead, incoming_sender: &SyncSender<io::Result<Message>>) {
    loop {
        let mut line = Vec::new();
        let mut message = match (&mut input)
            .take(MAX_LINE_BYTES)
            .read_until(b'\n', &mut line)
        {
            Ok(length) if !line.ends_with(b"\n") && (length as u64) < MAX_LINE_BYTES => return,
            // Hide the parser's error message, which could quote a secret.
            Ok(_) => serde_json::from_slice(&line)
                .map_err(|_| io::Error::other("a line is not a valid message")),
            Err(error) => Err(error),
        };
        if let Ok(Message::Ask(_, Request::Install(_, batch))) = &mut message
            && let Err(error) = batch.read_bytes(&mut input)
        {
            message = Err(error);
        }
        if incoming_sender.send(message).is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suspended_process_does_not_blame_the_other_end() {
        for (pause_s, why) in [(0, "it is silent"), (13, "this command was suspended for ")] {
            let (channel, _queued) = Channel::new();
            lock(&channel.calls).last_running_s =
                Some(clock_gettime(ClockId::Boottime).tv_sec - pause_s);
            let message = channel
                .end(EndReason::Broken("it is silent".to_owned()))
                .to_string();
            assert!(message.starts_with(why), "{message}");
        }
    }
}
