//! Describes the members of a cluster, as a table or in JSON.

use std::collections::BTreeMap;
use std::fmt::Write;

use serde::Serialize;
use telegraft_cluster::http::{MemberStatus, NodeStatus};
use tokio::task::JoinSet;

use super::remote::{Remote, RequestError};
use crate::exit::Exit;

/// The members of a cluster, as `telegraft admin status --format json` prints them.
#[derive(Debug, Serialize)]
pub(crate) struct Members {
    cluster_id: String,
    term: u64,
    /// The leader, if it is known.
    leader: Option<u64>,
    pub(crate) members: Vec<Member>,
}

/// A member of a cluster.
#[derive(Debug, Serialize)]
pub(crate) struct Member {
    pub(crate) id: u64,
    /// `leader`, `follower`, `candidate` or `learner`; none if the replica does not answer.
    role: Option<String>,
    pub(crate) voter: bool,
    pub(crate) url: Option<String>,
    peer: String,
    pub(crate) applied_index: Option<u64>,
    /// How many of the leader's entries the replica lacks, if the leader knows.
    behind: Option<u64>,
    /// The replica's own term.
    term: Option<u64>,
    /// Why the replica does not answer, or what else is wrong with it.
    pub(crate) error: Option<String>,
    /// With TLS: when its certificate expires, in seconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    certificate_expiry_unix_s: Option<u64>,
    /// Says that the certificate expires soon, or why the replica does not use its changed
    /// certificates.
    #[serde(skip_serializing_if = "Option::is_none")]
    certificate_warning: Option<String>,
}

/// Why a member's status is unknown.
#[derive(Debug, thiserror::Error)]
enum StatusError {
    #[error("it has not connected to its peers yet")]
    NoUrl,
    #[error("{0}")]
    Request(String),
}

/// Each member's status, by its id.
type Statuses = BTreeMap<u64, Result<NodeStatus, StatusError>>;

impl Members {
    /// Requests the status of all members, starting with those that `first` lists.
    pub(crate) async fn fetch(remote: &Remote, first: NodeStatus) -> Members {
        let mut statuses = Statuses::from([(first.id, Ok(first.clone()))]);
        fetch_missing(remote, &first, &mut statuses).await;
        let known = statuses.values().flatten();
        let newest =
            known.max_by_key(|status| (status.term, status.role == "leader", status.last_index));
        let newest = newest.unwrap_or(&first).clone();
        // The first replica may not know all present members.
        fetch_missing(remote, &newest, &mut statuses).await;
        let status = &newest;
        let members = status.members.iter();
        Members {
            cluster_id: status.cluster_id.clone(),
            term: status.term,
            leader: status.leader.as_ref().map(|leader| leader.id),
            members: members
                .map(|listed| Member::new(listed, &statuses, &newest))
                .collect(),
        }
    }

    /// A cluster without a known leader serves no writes, so a script must not take it for healthy.
    pub(crate) fn exit(&self) -> Exit {
        if self.leader.is_some() {
            Exit::Done
        } else {
            Exit::Failed
        }
    }

    /// Formats the members as a table for the terminal.
    pub(crate) fn text(&self) -> String {
        let urls = self.members.iter().flat_map(|member| &member.url);
        let url_width = urls.map(String::len).fold(24, usize::max);
        let mut text = format!(
            "replica  role       votes  applied     behind      {:<url_width$}  peer                   term\n",
            "url"
        );
        for member in &self.members {
            let number =
                |value: Option<u64>| value.map_or("-".to_owned(), |value| value.to_string());
            let _ = writeln!(
                text,
                "{:<7}  {:<9}  {:<5}  {:<10}  {:<10}  {:<url_width$}  {:<21}  {}",
                member.id,
                member.role.as_deref().unwrap_or("no reply"),
                if member.voter { "yes" } else { "no" },
                number(member.applied_index),
                number(member.behind),
                member.url.as_deref().unwrap_or("-"),
                member.peer,
                number(member.term),
            );
        }
        for member in &self.members {
            if let Some(error) = &member.error {
                let no_response_note = if member.role.is_none() {
                    " does not respond"
                } else {
                    ""
                };
                let _ = writeln!(text, "\nReplica {}{no_response_note}: {error}", member.id);
            }
            if let Some(warning) = &member.certificate_warning {
                let _ = writeln!(text, "\nReplica {}: {warning}", member.id);
            }
        }
        if self.leader.is_none() {
            text.push_str("\nNo leader is known.\n");
            let voters = self.members.iter().filter(|member| member.voter);
            let (up, down): (Vec<_>, Vec<_>) = voters.partition(|member| member.role.is_some());
            if up.len() <= down.len() {
                text.push_str(
                    "No majority of the voters responds. Start them, unless `telegraft recover` has replaced this cluster.\n\
                     If they are permanently lost: telegraft recover --help\n",
                );
            }
        }
        text
    }
}

impl Member {
    /// Combines a member's own status with what the replica with the `newest` view reports about
    /// it. For that replica itself, the peer errors of all members are used.
    fn new(listed: &MemberStatus, statuses: &Statuses, newest: &NodeStatus) -> Self {
        let id = listed.id;
        let response = &statuses[&id];
        let status = response.as_ref().ok();
        let peer = newest.peers.iter().find(|peer| peer.id == id);
        let own_error = match response {
            Ok(status) => status.error.clone(),
            Err(error) => Some(error.to_string()),
        };
        let reporters: Vec<&NodeStatus> = if id == newest.id {
            statuses.values().flatten().collect()
        } else {
            vec![newest]
        };
        let mut errors = reporters.iter().flat_map(|status| &status.peer_errors);
        let peer_error = errors.find(|error| error.id == id);
        let is_cut_off = status.is_none_or(|status| status.leader.is_none());
        Member {
            id,
            certificate_expiry_unix_s: status.and_then(|status| status.certificate_expiry_unix_s),
            certificate_warning: status.and_then(|status| status.certificate_warning.clone()),
            role: status.map(|status| status.role.clone()),
            voter: listed.voter,
            url: listed.url.clone(),
            peer: listed.peer.clone(),
            applied_index: status.map(|status| status.applied_index),
            behind: peer.map(|peer| peer.lag),
            term: status.map(|status| status.term),
            error: match (own_error, peer_error) {
                // The reason why the others cannot reach a replica often explains its own error.
                (Some(own), Some(peer_error)) if is_cut_off => {
                    Some(format!("{own}; {}", peer_error.error))
                }
                (Some(own), _) => Some(own),
                (None, Some(peer_error)) => Some(peer_error.error.clone()),
                (None, None) => None,
            },
        }
    }
}

/// Concurrently requests the status of the members that `source` lists, each only once.
async fn fetch_missing(remote: &Remote, source: &NodeStatus, statuses: &mut Statuses) {
    let mut requests = JoinSet::new();
    for member in &source.members {
        let id = member.id;
        let response = statuses.entry(id).or_insert(Err(StatusError::NoUrl));
        if let Some(url) = member.url.clone()
            && matches!(response, Err(StatusError::NoUrl))
        {
            let remote = remote.clone();
            let cluster_id = source.cluster_id.clone();
            requests.spawn(async move {
                let status = fetch_status(&remote, &url, id, &cluster_id).await;
                (id, status.map_err(StatusError::Request))
            });
        }
    }
    statuses.extend(requests.join_all().await);
}

/// Asks one member for its status. Another replica may have taken its address.
async fn fetch_status(
    remote: &Remote,
    url: &str,
    id: u64,
    cluster_id: &str,
) -> Result<NodeStatus, String> {
    let found = remote.status_of(url).await.map_err(|error| match error {
        RequestError::Unreachable(why) => why.trim().to_owned(),
        other => other.to_string(),
    })?;
    if found.id == id && found.cluster_id == cluster_id {
        Ok(found)
    } else {
        Err(format!(
            "{url} belongs to replica {} of cluster {}",
            found.id, found.cluster_id
        ))
    }
}
