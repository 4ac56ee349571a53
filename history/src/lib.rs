//! Records histories of operations against a cluster, and checks what the cluster promised.
//!
//! The check reads the recorded history alone. It shares no code with the cluster.
//!
//! # Stable API
//!
//! The stable API is what `history/examples/use_history.rs` uses. Any release may change the other
//! public items, such as [`Writer`] and [`check_file`] for histories in files.
//!
//! | item | use |
//! |---|---|
//! | [`History`], [`check`] | record a history in memory, and check it |
//! | [`Verdict`] | the result of a check, which prints as text and serializes to JSON |
//! | [`Violation`], [`timeline_svg`] | draw the operations of a violation over time |
//! | [`parse_line`], [`export::elle`] | parse single lines, and convert a history for the checker Elle |
//!
//! This is the shortest check:
//!
//! ```
//! use telegraft_history::{Completion, History, Op, check};
//!
//! let mut history = History::new();
//! let send = Op::Send { room: 12, id: "a-1".to_owned() };
//! history.invoke(1_000, 3, &send); // time in nanoseconds, process, operation
//! let sent = Completion::Sent { seq: 1, log_index: 900, term: 2 };
//! history.complete(9_000, 3, &send, &sent);
//! assert!(check(&history).is_consistent());
//! ```
//!
//! # The format
//!
//! A history is a UTF-8 file with one JSON object, an event, on each line. A line has at most
//! [`MAX_LINE_BYTES`]. Fields may come in any order, and unknown fields are ignored.
//!
//! ```text
//! {"index":0,"process":3,"type":"invoke","f":"send","room":12,"value":"a-1","time_ns":1}
//! {"index":1,"process":3,"type":"ok","f":"send","seq":41,"log_index":900,"term":2,"time_ns":9}
//! {"index":2,"process":4,"type":"invoke","f":"read","room":12,"after":40,"limit":100,
//!            "consistency":"linearizable","replica":2,"min_index":890,"time_ns":12}
//! {"index":3,"process":4,"type":"ok","f":"read","values":[[41,"a-1"]],"applied_index":907,"time_ns":20}
//! {"index":4,"process":5,"type":"invoke","f":"inbox","user":7,"after":0,"limit":100,
//!            "consistency":"local","replica":1,"time_ns":22}
//! {"index":5,"process":5,"type":"ok","f":"inbox","values":[[12,41,"a-1"]],"applied_index":907,
//!            "cursor":907,"time_ns":25}
//! {"process":"setup","type":"ok","f":"member","room":12,"user":7, …}
//! {"process":"nemesis","type":"info","f":"kill","replica":2,"detail":"…", …}
//! {"process":"observer","type":"ok","f":"digest","replica":2,"log_index":900,"value":"<hex>", …}
//! ```
//!
//! Operations:
//!
//! - A process has one operation open at a time. `ok` answers it. `fail` means that the operation
//!   did not happen and never will. `info` means that its outcome is unknown; the process ends with
//!   it. Operations that are open at the end of the file have an unknown outcome too.
//! - A send with an unknown outcome may take effect once, at any time after its invocation, even
//!   much later, or never.
//! - An invocation is recorded before the request leaves, an outcome after the answer has come.
//!
//! Order and numbers:
//!
//! - `time_ns` comes from one monotonic clock. It gives the order of the events; events with equal
//!   times are in the order of their lines. Several threads may write lines slightly out of the
//!   order of their times, but the lines of one process are in order.
//! - `index` is optional. If present, it numbers the lines without gaps, so that the check notices a
//!   missing line.
//! - Seqs and log indexes count from 1. Message ids are unique.
//!
//! Answers:
//!
//! - The history has all messages of its rooms: rooms begin empty.
//! - `applied_index` is the applied index of the state that answered. That state has exactly the
//!   messages up to this log index. A page shorter than its limit claims that nothing follows in
//!   that state. A page as long as its limit claims nothing about what follows.
//! - An inbox's `after` and `cursor` are log indexes, written as numbers or as strings of digits. The
//!   `member` lines of a user's rooms come before the first read of the user's inbox.
//! - `replica` is the replica that answers. It is 0 or absent if that is unknown, for example because
//!   a client without an answer turns to another replica. The outcome of a send may name it too, and a
//!   failure may have a `detail`. Only explanations use these two.
//!
//! Dropped messages:
//!
//! - If the cluster drops old messages, the first line has the field `retain_messages`: the number of
//!   the newest messages that it must keep. Pages with `after` 0 then begin with the first kept one.
//! - A read that is refused because of dropped messages (status 410) is a `fail` with the field
//!   `dropped_through`: the value of `after` with which the client can go on.
//!
//! Faults and damaged files:
//!
//! - A fault begins with a line of its kind, and may end with a line of one of the kinds in [`ENDS`].
//! - A line of the kind [`INTERRUPT`] says that the run ended without its final reads.
//! - A torn last line, as a crash of the recorder leaves it, is ignored and noted in the verdict.
//!   Empty lines at the end are ignored. Every other bad line is an error that names the line: a
//!   verdict on half of a history would be worthless.
//! - A file may have been saved again in UTF-16 with a byte-order mark, with other line ends, and
//!   with whole numbers written as `1.0` or `1e3`.
//!
//! # What is checked
//!
//! The model is a single log. Its entries have indexes. Some entries are messages; a message's seq is
//! its rank among the messages of its room. `c(t)` is the number of entries that are committed at
//! time `t`, and it never falls. A history is consistent if there are a log and a function `c` for
//! which all of this holds:
//!
//! 1. The message of an acknowledged send is in the log once, at the place that the answer names, and
//!    `c` passes its index between the invocation and the answer.
//! 2. The message of a send with an unknown outcome is in the log at most once. If it is, `c` passes
//!    its index after the invocation. A failed send has no message in the log, and the log has no
//!    messages without a send.
//! 3. A read that is answered at applied index A shows exactly the messages of its room that come
//!    after `after` and have an index of at most A, up to its limit. An inbox shows exactly the
//!    messages of its user's rooms from its cursor to its next cursor, or to A if it is shorter than
//!    its limit.
//! 4. `c` has the value A at some time between the invocation and the answer of a linearizable or
//!    lease read. It reaches A before a local read is answered, and before a digest at A is recorded.
//! 5. A is at least `min_index`. If one local read of a replica begins after another one was answered,
//!    its A is not lower, unless the replica was restarted in the meantime: a new process starts from
//!    its log and may have applied less. A restart is a fault of a kind in [`RESTARTS`] between the
//!    invocation of the first read and the answer to the second.
//! 6. Digests at the same index are equal.
//! 7. As an exception to rule 3, an answer may skip the oldest messages if the log has
//!    `retain_messages` newer ones by then.
//!
//! For everything but local reads, rules 1 to 4 are linearizability: each room is a list to which
//! messages are appended, and one order holds over all rooms. Local reads see a prefix of the same
//! log. Linearizable and lease reads are ordered globally: they show everything that any earlier
//! answer has shown, even the answer to a local read. Local reads are ordered only among those of the
//! same replica.
//!
//! # Why the check is exact and needs no search
//!
//! Deciding linearizability takes exponential time in general, because the order of concurrent
//! operations must be guessed. Here the answers reveal it: they contain seqs, log indexes and applied
//! indexes.
//!
//! *Seqs.* Acknowledgements and pages show which message has which seq in which room. Each place has
//! one message and each message one place, or there is no such log. Seqs have no gaps, so every place
//! below the highest known seq of a room is taken.
//!
//! *Known indexes.* If the log indexes are known from acknowledgements, rule 3 is a comparison. The
//! messages on a page have indexes up to A, and the least index after the page is above A. (That
//! least index is a minimum over the rest of the room, which is computed once.) For rules 1 and 4,
//! every event bounds `c` at one time. An answer is a lower bound: from then on, `c` is at least this
//! value. An invocation is an upper bound: until then, `c` was below the send's index, or at most A. A
//! function that never falls and keeps all bounds exists exactly if no lower bound is above an upper
//! bound of a later time. (To construct it, take the greatest lower bound so far, and step through all
//! values in between.) One pass over the events in order decides this, with the greatest lower bound so
//! far.
//!
//! *Unknown indexes.* Two kinds of messages have no known log index: those that pages show but no
//! answer acknowledged, and those that no page shows but that must exist below a known seq. Any unseen
//! send to the room with an unknown outcome may be a message of the second kind. An exchange argument
//! selects one: if the i-th of these places can be filled at all, the i-th such send in the order of
//! invocations can fill it, because a send bounds its index only from below, by what was known before
//! it began. All other evidence bounds an index from below or above, or orders two messages, by their
//! room or by inboxes. `c` adds only one bound: the index is above the greatest one that was known
//! before the send's invocation. The question is therefore whether the log has a free index for each
//! message. This is the scheduling of unit jobs with release times, deadlines and precedences on one
//! machine, which the earliest-deadline rule decides exactly.
//!
//! Sends that no place needs can always be put at the end of the log, or left out.
//!
//! Hence a consistent verdict implies that a log and a `c` exist, and a violation names claims that
//! exclude each other. There are these limits:
//!
//! - If an inbox shows nothing of a room, a message with an unknown index is either before the inbox's
//!   cursor or after its end. The check knows which one if other inboxes of the user lead from the
//!   log's beginning to that cursor. Otherwise it concludes nothing for such messages. A client that
//!   reads its inbox page by page from the beginning has no other cursors.
//! - For rule 7, a send with an unknown outcome counts as a newer message wherever it could be one. The
//!   check also does not compare which messages two answers skip; the digests cover that.
//! - After a violation, its consequences may or may not be reported too. The last step, whether all
//!   unknown indexes fit together, runs only if no violation was found before.
//! - Ids are compared by hashes of 128 bits. Two among ten million collide with a probability below
//!   10⁻²⁴.
//! - Some violations could have either of two names. An acknowledged message is `lost` if the last
//!   linearizable or lease read that had to show it does not. If a later read shows it, the read that
//!   misses it is a `stale-read`. So is a read of an older state at another replica than the one that
//!   the acknowledgement names, unless a replica was restarted in between. If any read shows the
//!   message at another seq, it is a `duplicate`. In an interrupted run, every read that misses a
//!   message is a `stale-read`, because the final reads might have shown it.
//!
//! The check takes O(n log n) time for n operations and values, and an inbox takes as many steps as its
//! user has rooms.
//!
//! # The modules
//!
//! In the order in which a check runs them:
//!
//! 1. `input_file` opens the file. `block_reader`, `fast_parser`, `line` and `compact_line` parse it.
//! 2. `loader` pairs the lines in a `store`, whose tables use the indexes of `typed_index`.
//! 3. `seq_table`, `retention`, `room_reads`, `real_time`, `log_order`, `inboxes` and
//!    `unknown_indexes` find the violations.
//! 4. `diagnosis` guesses their cause, and `explain` and `svg` describe them.

mod block_reader;
mod check;
mod compact_line;
mod diagnosis;
mod error;
mod explain;
pub mod export;
mod fast_parser;
mod fault;
mod in_memory;
mod inboxes;
mod input_file;
mod interner;
mod limits;
mod line;
mod loader;
mod log_order;
mod op;
mod options;
mod range_checks;
mod real_time;
mod retention;
mod room_reads;
mod rule;
mod seq_table;
mod store;
mod svg;
mod typed_index;
mod unknown_indexes;
mod verdict;
mod verdict_text;
mod violations;
mod writer;

pub use check::{check, check_bytes, check_file};
pub use error::{Conflict, HistoryError, JsonError, LineError};
pub use explain::USUAL_CAUSE;
pub use fault::{ENDS, Fault, INTERRUPT, RESTARTS};
pub use in_memory::History;
pub use input_file::decoder;
pub use limits::{MAX_EXPORTED_LIST_BYTES, MAX_HISTORY_BYTES, MAX_LINE_BYTES, MAX_WHOLE_BYTES};
pub use line::{Event, Line, parse_line};
pub use op::{Completion, Consistency, EventType, Kind, Op};
pub use options::{CheckOptions, DEFAULT_EXPLAINED};
pub use rule::Rule;
pub use svg::timeline_svg;
pub use verdict::{Excerpt, Operations, Percentiles, Staleness, Verdict, Violation};
pub use writer::Writer;
