//! Checks that a run has recorded enough for a verdict of its consistency.

use telegraft_formats::systems::{Promise, Promises};
use telegraft_history::{Consistency, Kind, Verdict};

use super::pages::supports_consistency;
use super::successes::SuccessesUnderFaults;

/// Returns what is missing in a history, one sentence each: the kinds of operations of which none
/// succeeded, and digests if none were compared.
pub(super) fn unchecked(check: &Verdict, replicas: usize, promises: Promises) -> Vec<String> {
    let mut missing = Vec::new();
    let mut require_success = |name: &str, kind, consistency| {
        if !has_succeeded(check, kind, consistency) {
            missing.push(format!("no {name} succeeded, so none was checked"));
        }
    };
    require_success("send", Kind::Send, None);
    for consistency in Consistency::ALL {
        if supports_consistency(promises, consistency) {
            let name = format!("{} read", consistency.name());
            require_success(&name, Kind::Read, Some(consistency));
        }
    }
    if promises.has(Promise::Inbox) {
        require_success("inbox read", Kind::Inbox, None);
    }
    if replicas > 1 && promises.has(Promise::Digest) && check.digests_compared == 0 {
        missing.push("no two replicas' digests were compared".to_owned());
    }
    missing
}

/// Without a `consistency`, any operation of this kind qualifies.
fn has_succeeded(check: &Verdict, kind: Kind, consistency: Option<Consistency>) -> bool {
    check
        .operations
        .iter()
        .filter(|counts| counts.kind == kind)
        .filter(|counts| consistency.is_none() || counts.consistency == consistency)
        .any(|counts| counts.ok > 0)
}

/// Returns a sentence for sends and one for reads, if none has succeeded between the first fault
/// and the end of the load.
pub(super) fn unchecked_under_faults(
    successes: SuccessesUnderFaults,
) -> impl Iterator<Item = String> {
    let kinds = [("send", successes.send), ("read", successes.read)].into_iter();
    kinds.filter(|(_, has_succeeded)| !has_succeeded).map(|(name, _)| {
        format!("no {name} succeeded between the first fault and the end of the load, so {name}s were not tested under faults")
    })
}

#[cfg(test)]
mod tests {
    use telegraft_formats::systems::System;
    use telegraft_history::{Completion, History, Op, check};

    use super::*;

    const READS: [Consistency; 3] = [
        Consistency::Linearizable,
        Consistency::Lease,
        Consistency::Local,
    ];

    /// Checks a history in which a message is sent and then read with every consistency except
    /// `without`.
    fn history(without: Option<Consistency>) -> Verdict {
        let mut history = History::new();
        let id = "a".to_owned();
        let send = Op::Send {
            room: 1,
            id: id.clone(),
        };
        let sent = Completion::Sent {
            seq: 1,
            log_index: 5,
            term: 1,
        };
        let read = |consistency| Op::Read {
            room: 1,
            after: 0,
            limit: 9,
            consistency,
            replica: 1,
            min_index: 0,
        };
        let page = Completion::Read {
            values: vec![(1, id.clone())],
            applied_index: 5,
        };
        let inbox = Op::Inbox {
            user: 7,
            after: 0,
            limit: 9,
            consistency: Consistency::Local,
            replica: 1,
        };
        let inbox_page = Completion::Inbox {
            values: vec![(1, 1, id)],
            applied_index: 5,
            cursor: 5,
        };
        history.member(0, 1, 7);
        let reads = READS
            .into_iter()
            .filter(|consistency| Some(*consistency) != without);
        let reads = reads.map(|consistency| (read(consistency), page.clone()));
        let operations = [(send, sent)].into_iter().chain(reads);
        for (time, (op, completion)) in (1..).zip(operations.chain([(inbox, inbox_page)])) {
            history.invoke(2 * time, 0, &op);
            history.complete(2 * time + 1, 0, &op, &completion);
        }
        for replica in [1, 2] {
            history.digest(100, replica, 5, "d1");
        }
        check(&history)
    }

    #[test]
    fn nothing_is_missing_if_each_kind_succeeded() {
        let verdict = history(None);
        assert!(verdict.is_consistent(), "{verdict:?}");
        assert_eq!(
            unchecked(&verdict, 2, System::Telegraft.promises()),
            Vec::<String>::new()
        );
    }

    #[test]
    fn kinds_without_a_success_are_missing() {
        let nothing = unchecked(&check(&History::new()), 2, System::Telegraft.promises());
        assert_eq!(nothing.len(), 6, "{nothing:?}");
        assert_eq!(
            unchecked(&check(&History::new()), 1, System::Telegraft.promises()).len(),
            5
        );
        let missing = unchecked(
            &history(Some(Consistency::Lease)),
            2,
            System::Telegraft.promises(),
        );
        assert_eq!(missing, ["no lease read succeeded, so none was checked"]);
    }
}
