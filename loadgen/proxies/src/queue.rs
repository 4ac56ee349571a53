//! The queue of frames on their way along a link.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::BytesMut;
use telegraft_cluster::node::wire::MAX_FRAME_BYTES;
use tokio::time::Instant;

use crate::link::{FaultDecision, Link, Way};
use crate::{LinkCut, LinkFault};

/// The number of queued bytes at which the proxy stops reading from the dialer. A replica queues as many bytes for a
/// peer. They last one second at 8 MB/s.
pub(crate) const MAX_QUEUED_BYTES: usize = 8 << 20;
/// The number of queued frames at which the proxy stops reading. Small frames need more memory than
/// their bytes.
const MAX_QUEUED_FRAMES: usize = 16 << 10;
/// How long a frame waits for another one to overtake it. A leader sends at least every 100 ms.
pub(crate) const OVERTAKING: Duration = Duration::from_millis(200);
/// The approximate size of one write to a connection, in bytes.
const WRITE_BYTES: usize = 512 << 10;

const _: () = assert!(MAX_QUEUED_BYTES > 2 * MAX_FRAME_BYTES);

/// A frame on its way.
#[derive(Debug)]
struct Queued {
    frame: BytesMut,
    arrived: Instant,
    way: Way,
}

/// What follows after the frames that are due now.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Next {
    /// More frames are due now.
    Now,
    /// The next frame is due at this time.
    At(Instant),
    /// The queue is empty.
    Nothing,
}

/// The frames of one connection on their way along its link, in their order.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    frames: VecDeque<Queued>,
    bytes: usize,
    /// The time at which the throttled link has carried all earlier frames.
    line_free: Option<Instant>,
    /// A frame that waits to be overtaken, and the end of its wait.
    held: Option<(BytesMut, Instant)>,
}

impl Queue {
    pub(crate) fn is_empty(&self) -> bool {
        self.frames.is_empty() && self.held.is_none()
    }

    pub(crate) fn has_room(&self) -> bool {
        self.bytes < MAX_QUEUED_BYTES && self.frames.len() < MAX_QUEUED_FRAMES
    }

    /// Queues a frame that arrived at `now`.
    pub(crate) fn push(&mut self, frame: BytesMut, now: Instant, fault: &LinkFault, link: &Link) {
        let counters = &link.counters;
        counters.lock().frames += 1;
        if fault.cut.is_some() {
            counters.lock().dropped_by_cuts += 1;
            return;
        }
        let FaultDecision {
            lost,
            duplicated,
            ways: [way, copys_way],
        } = link.draw(fault);
        if lost {
            counters.lock().lost += 1;
            return;
        }
        let copy = duplicated.then(|| frame.clone());
        self.put(frame, now, way);
        if let Some(copy) = copy {
            counters.lock().duplicated += 1;
            self.put(copy, now, copys_way);
        }
    }

    fn put(&mut self, frame: BytesMut, arrived: Instant, way: Way) {
        self.bytes += frame.len();
        self.frames.push_back(Queued {
            frame,
            arrived,
            way,
        });
    }

    /// Appends the frames that are due at `now` to `out`, up to about [`WRITE_BYTES`]. The current
    /// fault decides when a frame is due, not the fault when it arrived.
    pub(crate) fn take_due(
        &mut self,
        now: Instant,
        fault: &LinkFault,
        link: &Link,
        out: &mut BytesMut,
    ) -> Next {
        if fault.cut == Some(LinkCut::Silent) {
            self.drop_all(link);
            return Next::Nothing;
        }
        let counters = &link.counters;
        while let Some(head) = self.frames.front() {
            let carried = self.carried(head, fault);
            let due = carried + fault.delay + fault.jitter.mul_f64(head.way.jitter);
            if due > now {
                return self.release_held(now, Some(due), out);
            }
            if out.len() >= WRITE_BYTES {
                return Next::Now;
            }
            let Queued {
                frame,
                arrived,
                way,
            } = self
                .frames
                .pop_front()
                .expect("the queue has a first frame");
            self.bytes -= frame.len();
            // Throttling also delays a frame by the time of its own bytes, which is too short to
            // count for small frames.
            let waited = self.line_free.is_some_and(|free| free > arrived);
            if waited && fault.bytes_per_s.is_some() {
                counters.lock().throttled += 1;
            }
            self.line_free = fault.bytes_per_s.map(|_| carried);
            if due > carried {
                counters.lock().delayed += 1;
            }
            if way.overtaken && self.held.is_none() {
                self.held = Some((frame, now + OVERTAKING));
                continue;
            }
            out.extend_from_slice(&frame);
            if let Some((held, _)) = self.held.take() {
                counters.lock().reordered += 1;
                out.extend_from_slice(&held);
            }
        }
        self.release_held(now, None, out)
    }

    /// The time at which the link has carried a frame. Frames follow each other at the link's
    /// speed.
    fn carried(&self, head: &Queued, fault: &LinkFault) -> Instant {
        let Some(bytes_per_s) = fault.bytes_per_s else {
            return head.arrived;
        };
        let begins = self
            .line_free
            .map_or(head.arrived, |free| free.max(head.arrived));
        let seconds = head.frame.len() as f64 / bytes_per_s.max(1) as f64;
        begins + Duration::from_secs_f64(seconds)
    }

    /// Returns what comes next, where `due` is the time of the next queued frame. Releases the held
    /// frame if its wait is over.
    fn release_held(&mut self, now: Instant, due: Option<Instant>, out: &mut BytesMut) -> Next {
        let due = match &self.held {
            Some((held, until)) if *until <= now => {
                out.extend_from_slice(held);
                self.held = None;
                due
            }
            Some((_, until)) => Some(due.map_or(*until, |due| due.min(*until))),
            None => due,
        };
        due.map_or(Next::Nothing, Next::At)
    }

    /// Drops all frames on their way, because the link is cut.
    pub(crate) fn drop_all(&mut self, link: &Link) {
        let dropped = self.frames.len() + usize::from(self.held.is_some());
        link.counters.lock().dropped_by_cuts += dropped as u64;
        *self = Queue::default();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::link::Counters;
    use telegraft_types::LinkCounts;

    const NONE: LinkFault = LinkFault {
        cut: None,
        delay: Duration::ZERO,
        jitter: Duration::ZERO,
        bytes_per_s: None,
        loss: 0.0,
        duplicate: 0.0,
        reorder: 0.0,
    };
    const MS: Duration = Duration::from_millis(1);

    struct Bench {
        link: Link,
        queue: Queue,
        start: Instant,
    }

    impl Bench {
        fn new() -> Self {
            Bench {
                link: Link::new(7, 1, 2, Arc::<Counters>::default()),
                queue: Queue::default(),
                start: Instant::now(),
            }
        }

        /// Queues frames of a single byte, which is their number.
        fn push(&mut self, numbers: impl IntoIterator<Item = u8>, at: u32, fault: &LinkFault) {
            for number in numbers {
                let frame = BytesMut::from(&[number][..]);
                self.queue
                    .push(frame, self.start + MS * at, fault, &self.link);
            }
        }

        fn due(&mut self, at: u32, fault: &LinkFault) -> (Vec<u8>, Next) {
            let mut out = BytesMut::new();
            let now = self.start + MS * at;
            let next = self.queue.take_due(now, fault, &self.link, &mut out);
            (out.to_vec(), next)
        }

        fn at(&self, at: u32) -> Next {
            Next::At(self.start + MS * at)
        }

        fn counts(&self) -> LinkCounts {
            *self.link.counters.lock()
        }
    }

    #[test]
    fn without_a_fault_frames_pass_at_once_and_in_order() {
        let mut bench = Bench::new();
        bench.push([1, 2, 3], 0, &NONE);
        assert_eq!(bench.due(0, &NONE), (vec![1, 2, 3], Next::Nothing));
        assert!(bench.queue.is_empty());
        let expected = LinkCounts {
            frames: 3,
            ..LinkCounts::default()
        };
        assert_eq!(bench.counts(), expected);
    }

    #[test]
    fn a_delay_counts_from_a_frames_arrival_and_a_new_delay_applies_to_queued_frames() {
        let mut bench = Bench::new();
        let slow = LinkFault {
            delay: MS * 100,
            ..NONE
        };
        bench.push([1], 0, &slow);
        bench.push([2], 30, &slow);
        assert_eq!(bench.due(99, &slow), (vec![], bench.at(100)));
        assert_eq!(bench.due(100, &slow), (vec![1], bench.at(130)));
        let slower = LinkFault {
            delay: MS * 200,
            ..NONE
        };
        assert_eq!(bench.due(130, &slower), (vec![], bench.at(230)));
        assert_eq!(bench.due(131, &NONE), (vec![2], Next::Nothing));
        assert_eq!(bench.counts().delayed, 1);
    }

    #[test]
    fn jitter_spreads_frames_and_keeps_their_order() {
        let mut bench = Bench::new();
        let fault = LinkFault {
            jitter: MS * 100,
            ..NONE
        };
        bench.push(0..100, 0, &fault);
        let mut arrived = Vec::new();
        let mut steps = 0;
        for at in 0..=100 {
            let (frames, _) = bench.due(at, &fault);
            steps += u32::from(!frames.is_empty());
            arrived.extend(frames);
        }
        assert_eq!(arrived, (0..100).collect::<Vec<u8>>());
        assert!(steps > 1, "not all at once");
    }

    #[test]
    fn a_throttled_link_carries_one_frame_after_another() {
        let mut bench = Bench::new();
        let fault = LinkFault {
            bytes_per_s: Some(100),
            delay: MS * 5,
            ..NONE
        };
        bench.push([1, 2], 0, &fault);
        assert_eq!(bench.due(14, &fault), (vec![], bench.at(15)));
        assert_eq!(bench.due(15, &fault), (vec![1], bench.at(25)));
        // A late check does not stop the link in the meantime.
        bench.push([3], 26, &fault);
        assert_eq!(bench.due(30, &fault), (vec![2], bench.at(41)));
        assert_eq!(bench.due(41, &fault), (vec![3], Next::Nothing));
        // Only the second frame found the link busy. All three were delayed.
        assert_eq!((bench.counts().throttled, bench.counts().delayed), (1, 3));
    }

    #[test]
    fn delayed_and_throttled_frames_are_counted_separately() {
        let delay = LinkFault {
            delay: MS * 5,
            ..NONE
        };
        let throttle = LinkFault {
            bytes_per_s: Some(100),
            ..NONE
        };
        for (fault, expected) in [(delay, (0, 2)), (throttle, (1, 0))] {
            let mut bench = Bench::new();
            bench.push([1, 2], 0, &fault);
            assert_eq!(bench.due(100, &fault).0, [1, 2]);
            let counts = bench.counts();
            assert_eq!((counts.throttled, counts.delayed), expected, "{fault:?}");
        }
    }

    #[test]
    fn a_frame_is_overtaken_by_the_next_one_or_sent_after_a_limited_wait() {
        let mut bench = Bench::new();
        let fault = LinkFault {
            reorder: 1.0,
            ..NONE
        };
        bench.push([1, 2, 3], 0, &fault);
        let wait_ms = u32::try_from(OVERTAKING.as_millis()).expect("it is short");
        assert_eq!(bench.due(0, &fault), (vec![2, 1], bench.at(wait_ms)));
        assert_eq!(bench.due(wait_ms - 1, &fault), (vec![], bench.at(wait_ms)));
        assert_eq!(bench.due(wait_ms, &fault), (vec![3], Next::Nothing));
        assert!(bench.queue.is_empty());
        assert_eq!(bench.counts().reordered, 1);
    }

    #[test]
    fn losses_and_copies_have_the_set_frequency_and_repeat_with_the_seed() {
        let fault = LinkFault {
            loss: 0.1,
            duplicate: 0.3,
            ..NONE
        };
        let run = || {
            let mut bench = Bench::new();
            for _ in 0..10 {
                bench.push(0..100, 0, &fault);
            }
            (bench.due(0, &fault).0, bench.counts())
        };
        let (arrived, counts) = run();
        assert_eq!((arrived.clone(), counts), run());
        assert_eq!(counts.frames, 1000);
        // Both counts are binomial. Six standard deviations are 57 and 82.
        assert!(counts.lost.abs_diff(100) < 57, "{counts:?}");
        assert!(counts.duplicated.abs_diff(270) < 82, "{counts:?}");
        let expected = counts.frames - counts.lost + counts.duplicated;
        assert_eq!(arrived.len() as u64, expected);
    }

    #[test]
    fn a_silent_cut_drops_all_queued_frames() {
        let mut bench = Bench::new();
        let slow = LinkFault {
            delay: MS * 100,
            reorder: 1.0,
            ..NONE
        };
        bench.push([1, 2, 3, 4], 0, &slow);
        assert_eq!(bench.due(100, &slow).0, [2, 1, 4, 3]);
        bench.push([5, 6], 0, &slow);
        let silent = LinkFault::cut(LinkCut::Silent);
        assert_eq!(bench.due(100, &silent), (vec![], Next::Nothing));
        bench.push([7], 100, &silent);
        bench.push([8], 100, &NONE);
        assert_eq!(bench.due(100, &NONE), (vec![8], Next::Nothing));
        assert_eq!(bench.counts().dropped_by_cuts, 3);
    }

    #[test]
    fn a_full_queue_has_no_room() {
        let mut bench = Bench::new();
        let slow = LinkFault {
            delay: MS * 100,
            ..NONE
        };
        while bench.queue.has_room() {
            bench.push([0], 0, &slow);
        }
        assert_eq!(bench.counts().frames, MAX_QUEUED_FRAMES as u64);
        bench.due(100, &slow);
        assert!(bench.queue.has_room());
    }
}
