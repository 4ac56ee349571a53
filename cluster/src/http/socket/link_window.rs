//! Flow control for a relay: it writes only as much as its link carries in about a second.
//!
//! The buffers of a slow link take many seconds' worth of frames. A send behind them would miss its deadline, and its
//! outcome would be unknown. A send that waits in the relay instead can still get 503.
//!
//! Pings between the frames show how far the leader has read, however long its commits take. Each carries the number of
//! bytes before it, which the pong repeats.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;

use crate::http::forward::MARGIN;

/// The window of an idle or very slow link, in bytes. It grows from there with each round trip, as in TCP's slow start.
const MIN_WINDOW_BYTES: u64 = 128 << 10;
/// The bytes between two pings. ⚠ This is below the smallest window, so that a full window has a ping in it.
const PING_BYTES: u64 = MIN_WINDOW_BYTES / 4;
/// The window is what the leader has read in this time, which is what a send's deadline allows for the link.
const PERIOD: Duration = MARGIN;
/// The progress within this time shares one sample, so that a period has at most 20.
const SAMPLE_TIME: Duration = Duration::from_millis(50);

/// The progress of a link. An *offset* counts the bytes of all sends up to some point.
#[derive(Debug, Default)]
pub(super) struct LinkWindow {
    written_offset: u64,
    pinged_offset: u64,
    /// How far the leader is known to have read.
    read_offset: u64,
    /// Times in the last period at which `read_offset` grew, oldest first, each with its value before that.
    samples: VecDeque<(Instant, u64)>,
}

impl LinkWindow {
    /// Whether one more send may be written, of any size.
    pub(super) fn has_room(&mut self, now: Instant) -> bool {
        self.forget_old_samples(now);
        let oldest = self.samples.front();
        let recently_read = oldest.map_or(0, |(_, offset)| self.read_offset - offset);
        self.written_offset - self.read_offset < recently_read.max(MIN_WINDOW_BYTES)
    }

    /// Counts the frame of a send, and returns the offset of its end.
    pub(super) fn record_write(&mut self, bytes: usize) -> u64 {
        self.written_offset += bytes as u64;
        self.written_offset
    }

    /// Returns the payload of a ping, if one is due after the last send.
    pub(super) fn next_ping(&mut self) -> Option<Bytes> {
        if self.written_offset - self.pinged_offset < PING_BYTES {
            return None;
        }
        self.pinged_offset = self.written_offset;
        Some(Bytes::copy_from_slice(&self.pinged_offset.to_be_bytes()))
    }

    /// Takes the payload of a pong. RFC 6455 also allows pongs that respond to no ping, and these are ignored.
    pub(super) fn record_pong(&mut self, payload: &[u8], now: Instant) {
        if let Ok(offset) = payload.try_into().map(u64::from_be_bytes)
            && offset <= self.pinged_offset
        {
            self.record_read(offset, now);
        }
    }

    /// Notes that the leader has read up to `offset`.
    pub(super) fn record_read(&mut self, offset: u64, now: Instant) {
        if offset <= self.read_offset {
            return;
        }
        let newest = self.samples.back();
        if newest.is_none_or(|(at, _)| now >= *at + SAMPLE_TIME) {
            self.forget_old_samples(now);
            self.samples.push_back((now, self.read_offset));
        }
        self.read_offset = offset;
    }

    fn forget_old_samples(&mut self, now: Instant) {
        let is_old = |(at, _): &mut (Instant, u64)| now >= *at + PERIOD;
        while self.samples.pop_front_if(is_old).is_some() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes frames of 1 KiB until the window is full. Returns their number, and the last ping.
    fn fill(window: &mut LinkWindow, now: Instant) -> (usize, Option<Bytes>) {
        let mut frames = 0;
        let mut last_ping = None;
        while window.has_room(now) {
            window.record_write(1 << 10);
            last_ping = window.next_ping().or(last_ping);
            frames += 1;
        }
        (frames, last_ping)
    }

    #[test]
    fn the_window_doubles_with_each_round_trip_and_shrinks_when_idle() {
        let mut window = LinkWindow::default();
        let mut now = Instant::now();
        for expected in [128, 128, 256, 512, 1024] {
            let (frames, ping) = fill(&mut window, now);
            assert_eq!(frames, expected);
            now += Duration::from_millis(100);
            window.record_pong(&ping.unwrap(), now);
        }
        assert_eq!(fill(&mut window, now + PERIOD).0, 128);
    }

    #[test]
    fn an_unsolicited_pong_opens_no_window() {
        let mut window = LinkWindow::default();
        let now = Instant::now();
        fill(&mut window, now);
        for payload in [&b""[..], b"alive", b"12345678"] {
            window.record_pong(payload, now);
        }
        assert!(!window.has_room(now));
    }
}
