//! `telegraft recover`: recovers from a permanent loss of quorum, using one surviving replica.

use std::path::PathBuf;

use telegraft_cluster::log::{IdentityError, LogError};
use telegraft_cluster::node::{NodeError, Survivor};
use telegraft_types::shell_word;

use crate::exit::{Exit, Failure};
use crate::{output, tracing_setup};

const EXAMPLES: &str = "\
Examples:
  Inspect a replica's log (a dry run):
    telegraft recover --data-dir data/node-1

  Make it the only member of its cluster:
    telegraft recover --data-dir data/node-1 --yes

Then start the replica as before, and add new ones with
`telegraft admin add --target URL`.";

/// Recover from a permanent loss of quorum, using one surviving replica.
///
/// ⚠ This can lose acknowledged messages. If a majority of the replicas can still start, start them instead: then nothing is
/// lost, and `telegraft admin replace` replaces the others.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// Data directory of the replica, which must be stopped.
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Make the replica the only member of its cluster.
    #[arg(long)]
    yes: bool,
}

pub(crate) fn run(args: Args) -> Result<Exit, Failure> {
    tracing_setup::init("warn")?;
    let survivor = Survivor::open(&args.data_dir).map_err(|error| match error {
        NodeError::Directory(IdentityError::Empty(path)) => Failure::failed(format!(
            "{} is not the data directory of a replica",
            path.display()
        )),
        NodeError::Log(LogError::CutShort { ref path, padding_bytes, .. }) => Failure::failed(format!(
            "{error}. Nothing was changed. Copy the directory again, or use another replica.
If there is no better copy, pad the file with zeros, and run this command again. ⚠ The messages after the cut are lost.
  truncate -s +{padding_bytes} {}",
            shell_word(path)
        )),
        other => other.into(),
    })?;
    let members = survivor.members.all().into_keys();
    let members: Vec<String> = members.map(|id| id.to_string()).collect();
    let id = survivor.id;
    let (index, term) = survivor.last;
    output::print(&format!(
        "Replica {id} of cluster {}, with the members {}. Its log ends with entry {index} of term {term}.\n",
        survivor.cluster_id,
        members.join(", "),
    ))?;
    if !survivor.members.all().contains_key(&id) {
        return Err(NodeError::NotAMember(id).into());
    }
    let directory = shell_word(&args.data_dir);
    if !args.yes {
        output::print(&format!(
            "
If you recover from replica {id}:
- ⚠ Acknowledged messages are lost if this replica does not have them.
- Unacknowledged messages may appear.
- The cluster gets a new id, which locks the other replicas out. ⚠ Stop them permanently: a majority of them would
  still serve as the old cluster.

Run this command for each surviving replica. The most up-to-date log is the one with the highest last term or,
if the terms are equal, the highest last index.

Nothing was changed. To recover from replica {id}:
  telegraft recover --data-dir {directory} --yes
"
        ))?;
        return Ok(Exit::Done);
    }
    survivor.go_on_alone()?;
    output::print(&format!(
        "Replica {id} is the only member now, and the other replicas are locked out.
1. ⚠ Keep the other replicas stopped, because they could serve as a separate cluster. With `telegraft cluster`,
   move the other node-<id> directories out of its data directory. They may hold messages that replica {id} lacks.
2. Start replica {id} as before.
3. Add new replicas with `telegraft admin add --target URL`, where URL is the address of replica {id}.
"
    ))?;
    Ok(Exit::Done)
}
