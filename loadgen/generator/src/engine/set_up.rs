//! Creates the clients of a run, and prefills the rooms with messages.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use telegraft_formats::systems::{Promise, Promises};
use telegraft_formats::workload::Share;

use super::client::Client;
use super::world::{Checks, World};
use crate::driver::{Driver, Endpoint, Limits, Populated, SetUpError, SetUpParams, distribute};
use crate::plan::People;

/// The most sessions that create a population for several generators.
const MAX_CREATORS: usize = 64;
/// How many prefill messages of a room may have an unknown outcome. Each election can cause one, if
/// the system has no sessions.
const MAX_UNKNOWN_OUTCOMES: usize = 3;

/// The ids of all users and rooms of a run, by their numbers.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Ids {
    users: Vec<u64>,
    rooms: Vec<u64>,
}

/// Prepares the cluster for the run, and returns this machine's clients, ready to load it. Earlier
/// runs on the cluster may have used the room ids up to `used_rooms`.
///
/// # Errors
/// When this machine has no client, something cannot be created, or another machine has not created
/// its users and rooms in time.
pub async fn set_up(
    driver: &dyn Driver,
    params: SetUpParams,
    endpoints: &[Endpoint],
    checks: Checks,
    used_rooms: u64,
) -> Result<Vec<Client>, SetUpError> {
    if params.clients().next().is_none() {
        return Err(SetUpError::EmptyShard {
            share: params.share,
            connections: params.connections,
        });
    }
    let populated = driver.populate(&params, endpoints, used_rooms).await?;
    create_clients(populated, params, checks).await
}

/// Creates the users and rooms of all generators, each of which then calls [`set_up_with`].
///
/// # Errors
/// When something cannot be created.
pub async fn create_population(
    driver: &dyn Driver,
    mut params: SetUpParams,
    endpoints: &[Endpoint],
    used_rooms: u64,
) -> Result<Ids, SetUpError> {
    params.share = Share::WHOLE;
    params.connections = params.connections.min(MAX_CREATORS);
    let Populated { users, rooms, .. } = driver.populate(&params, endpoints, used_rooms).await?;
    Ok(Ids { users, rooms })
}

/// Does the same as [`set_up`], for users and rooms that exist already.
///
/// # Errors
/// When a session cannot be opened, or a first message cannot be sent.
pub async fn set_up_with(
    Ids { users, rooms }: Ids,
    (driver, capabilities): (&dyn Driver, Promises),
    params: SetUpParams,
    endpoints: &[Endpoint],
) -> Result<Vec<Client>, SetUpError> {
    // The driver must open sessions, but create nothing. So a system with accounts gets an empty
    // population; other systems create nothing anyway.
    let mut session_params = params.clone();
    if capabilities.has(Promise::Accounts) {
        session_params.people = Arc::new(People::from_memberships(Vec::new(), 0, 0));
    }
    let mut populated = driver.populate(&session_params, endpoints, 0).await?;
    populated.users = users;
    populated.rooms = rooms;
    let checks = Checks::of(capabilities, params.consistency);
    create_clients(populated, params, checks).await
}

async fn create_clients(
    populated: Populated,
    params: SetUpParams,
    checks: Checks,
) -> Result<Vec<Client>, SetUpError> {
    let mut world = World::new(
        params.nonce.clone(),
        checks,
        Arc::clone(&params.people),
        populated.users,
        populated.rooms,
    );
    world.users_are_shared = params.all_users && params.share != Share::WHOLE;
    let world = Arc::new(world);
    let clients = params
        .clients()
        .zip(populated.sessions)
        .map(|(number, session)| {
            let number = u32::try_from(number).expect("clients are bounded");
            Client::new(number, Arc::clone(&world), session)
        });
    let mut clients: Vec<Client> = clients.collect();
    for client in &mut clients {
        client.set_limits(params.limits());
    }
    prefill_rooms(&Arc::new(params), &mut clients).await?;
    for client in &mut clients {
        client.set_limits(Limits::default());
    }
    Ok(clients)
}

/// Sends the messages that this machine's rooms begin with.
async fn prefill_rooms(
    params: &Arc<SetUpParams>,
    clients: &mut Vec<Client>,
) -> Result<(), SetUpError> {
    let count = params.people.rooms();
    let params = Arc::clone(params);
    let prefilling = distribute(clients, count, move |client, room| {
        let params = Arc::clone(&params);
        Box::pin(async move {
            if !params.creates_room(room) {
                return Ok(());
            }
            let room = u32::try_from(room).expect("populations are bounded");
            let creator = params.people.creator(room);
            let mut sent = 0;
            let mut unknown = 0;
            while sent < params.people.prefill() {
                match client.send(creator, room, params.prefill_bytes).await {
                    Ok(()) => sent += 1,
                    Err(failed) => {
                        let is_outcome_unknown = failed.maybe && failed.trouble.is_transient();
                        if !is_outcome_unknown || unknown >= MAX_UNKNOWN_OUTCOMES {
                            return Err(SetUpError::FirstMessages(failed));
                        }
                        unknown += 1;
                    }
                }
            }
            Ok(())
        })
    });
    prefilling.await.map(drop)
}
