//! Makes the clients of a run, and sends the messages that the rooms begin with.

use std::sync::Arc;

use telegraft_formats::workload::Share;

use super::client::Client;
use super::world::{Checks, World};
use crate::driver::{Driver, Endpoint, SetUpError, SetUpParams, distribute};

/// Prepares the cluster for the run, and returns this machine's clients, ready to load it.
///
/// # Errors
/// When this machine has no client, something cannot be created, or another machine has not created its
/// part in time.
pub async fn set_up(
    driver: &dyn Driver,
    params: SetUpParams,
    endpoints: &[Endpoint],
    checks: Checks,
) -> Result<Vec<Client>, SetUpError> {
    if params.clients().next().is_none() {
        return Err(SetUpError::EmptyShard {
            share: params.share,
            connections: params.connections,
        });
    }
    let populated = driver.populate(&params, endpoints).await?;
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
    send_first_messages(&Arc::new(params), &mut clients).await?;
    Ok(clients)
}

/// Sends the messages that this machine's rooms begin with.
async fn send_first_messages(
    params: &Arc<SetUpParams>,
    clients: &mut Vec<Client>,
) -> Result<(), SetUpError> {
    let count = params.people.rooms();
    let params = Arc::clone(params);
    let sent = distribute(clients, count, move |client, room| {
        let params = Arc::clone(&params);
        Box::pin(async move {
            if !params.creates_room(room) {
                return Ok(());
            }
            let room = u32::try_from(room).expect("populations are bounded");
            for _ in 0..params.people.prefill() {
                let creator = params.people.creator(room);
                let sent = client.send(creator, room, params.prefill_bytes).await;
                sent.map_err(SetUpError::FirstMessages)?;
            }
            Ok(())
        })
    });
    sent.await.map(drop)
}
