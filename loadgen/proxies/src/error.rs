//! Why the proxies cannot do what they are asked to.

use std::io;

use telegraft_types::NodeId;

/// Why a proxy cannot start, or a fault is refused.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    /// The operating system reported an error.
    #[error("cannot {action}: {source}")]
    Io {
        /// What failed, such as "start a proxy".
        action: String,
        /// The system's error.
        source: io::Error,
    },
    /// The fault with this name has a probability outside 0 to 1.
    #[error("a link's {0} of {1} is not a probability")]
    NoProbability(&'static str, f64),
    /// The link is throttled to nothing.
    #[error("a link of 0 bytes per second passes nothing: cut it instead")]
    NoBandwidth,
    /// The fault with this name does not work on bytes.
    #[error(
        "a link's {0} needs whole frames, and these proxies pass bytes: they can only cut, delay and throttle"
    )]
    NeedsFrames(&'static str),
    /// The replica's id is higher than those for which the proxies were started.
    #[error("the proxies have no links for replica {0}: start the cluster again")]
    UnknownReplica(NodeId),
    /// These replicas have no link.
    #[error("there is no link from replica {0} to replica {1}")]
    UnknownLink(NodeId, NodeId),
}

impl LinkError {
    pub(crate) fn io(action: impl Into<String>) -> impl FnOnce(io::Error) -> LinkError {
        let action = action.into();
        move |source| LinkError::Io { action, source }
    }
}
