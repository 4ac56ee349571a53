//! Makes the clients of a run, and sends the messages that the rooms begin with.

use std::sync::Arc;

use telegraft_formats::workload::Share;

use super::client::Client;
use super::world::{Checks, World};
use crate::driver::{Driver, Endpoint, Scene, SetUpError, distribute};

/// Prepares the cluster for the run, and returns this machine's clients, ready to load it.
///
/// # Errors
/// When this machine has no client, something cannot be created, or another machine has not created its
/// part in time.
pub async fn set_up(
    driver: &dyn Driver,
    scene: Scene,
    endpoints: &[Endpoint],
    checks: Checks,
) -> Result<Vec<Client>, SetUpError> {
    if scene.clients().next().is_none() {
        return Err(SetUpError::EmptyShard {
            share: scene.share,
            connections: scene.connections,
        });
    }
    let populated = driver.populate(&scene, endpoints).await?;
    let mut world = World::new(
        scene.nonce.clone(),
        checks,
        Arc::clone(&scene.people),
        populated.users,
        populated.rooms,
    );
    world.users_are_shared = scene.all_users && scene.share != Share::WHOLE;
    let world = Arc::new(world);
    let clients = scene
        .clients()
        .zip(populated.sessions)
        .map(|(number, session)| {
            let number = u32::try_from(number).expect("clients are bounded");
            Client::new(number, Arc::clone(&world), session)
        });
    let mut clients: Vec<Client> = clients.collect();
    send_first_messages(&Arc::new(scene), &mut clients).await?;
    Ok(clients)
}

/// Sends the messages that this machine's rooms begin with.
async fn send_first_messages(
    scene: &Arc<Scene>,
    clients: &mut Vec<Client>,
) -> Result<(), SetUpError> {
    let count = scene.people.rooms();
    let scene = Arc::clone(scene);
    let sent = distribute(clients, count, move |client, room| {
        let scene = Arc::clone(&scene);
        Box::pin(async move {
            if !scene.creates_room(room) {
                return Ok(());
            }
            let room = u32::try_from(room).expect("populations are bounded");
            for _ in 0..scene.people.prefill() {
                let creator = scene.people.creator(room);
                let sent = client.send(creator, room, scene.prefill_bytes).await;
                sent.map_err(SetUpError::FirstMessages)?;
            }
            Ok(())
        })
    });
    sent.await.map(drop)
}
