//! Prepares a cluster for a run: opens sessions, and creates users, rooms and memberships.
//!
//! Several machines can share a workload. Each creates its own users and the rooms whose creators are
//! among them. It looks up the others that it needs by name until another machine has created them.

use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::http::api::{RoomFound, UserFound};
use tokio::time::Instant;

use super::builder::Builder;
use super::call::Caller;
use super::connections::Connections;
use super::routes::Routes;
use super::session::HttpSession;
use crate::driver::set_up::{at_once, distribute, to_u32};
use crate::driver::{Endpoint, Populated, Promise, Promises, Scene, Session, SetUpError};
use crate::workload::Transport;

/// The most sessions of a shared socket that are opened at the same time.
const MAX_OPENED_TOGETHER: usize = 256;
/// So many sessions are opened together at first, and at least.
const FEWEST_TOGETHER: usize = 4;
/// How long the cluster may take for the requests that are made together. A request times out after 5 s.
const ROUND: Duration = Duration::from_secs(2);

pub(in crate::driver) async fn populate(
    scene: &Scene,
    endpoints: &[Endpoint],
    promises: Promises,
) -> Result<Populated, SetUpError> {
    let routes = Arc::new(Routes::to(endpoints, scene.targets)?);
    let connections = Connections::default();
    let scene = Arc::new(scene.clone());
    let caller = |client| Caller::new(connections.clone(), Arc::clone(&routes), client);
    // A session is opened over HTTP, but clients that share sockets must not need a file each.
    let most = match scene.transport {
        Transport::WebSocket => MAX_OPENED_TOGETHER,
        _ => usize::MAX,
    };
    let callers = scene.clients().map(caller).collect();
    let (mut builders, together) = paced(callers, most, |it| Builder::open(it, promises)).await?;
    // The cluster takes the population no faster than it took the sessions.
    let idle = builders.split_off(together.min(builders.len()));

    let (users, rooms, unused_room);
    if promises.has(Promise::Accounts) {
        users = create_users(&scene, &mut builders).await?;
        rooms = create_rooms(&scene, &mut builders, &users).await?;
        join_rooms(&scene, &mut builders, &users, &rooms).await?;
        unused_room = None;
    } else {
        users = (1..=scene.people.users() as u64).collect();
        rooms = (1..=scene.people.rooms() as u64).collect();
        unused_room = Some(scene.people.rooms() as u64 + 1);
    }

    builders.extend(idle);
    let sessions = builders.into_iter().map(|Builder { mut caller, keys }| {
        caller.transport = scene.transport;
        let mut session = HttpSession::new(caller, keys, scene.consistency);
        session.unused_room = unused_room;
        Box::new(session) as Box<dyn Session>
    });
    Ok(Populated {
        users,
        rooms,
        sessions: sessions.collect(),
    })
}

/// Runs `work` on all `items`, in rounds of at most `most` that the cluster can answer in time. Returns the results in the order
/// of the items, and the size that suits a further round.
async fn paced<T, R, F>(
    items: Vec<T>,
    most: usize,
    work: impl Fn(T) -> F,
) -> Result<(Vec<R>, usize), SetUpError>
where
    F: Future<Output = Result<R, SetUpError>> + Send + 'static,
    R: Send + 'static,
{
    let (mut items, mut done, mut together) = (items.into_iter(), Vec::new(), FEWEST_TOGETHER);
    while items.len() > 0 {
        let began = Instant::now();
        let round = at_once(items.by_ref().take(together).collect(), &work).await?;
        if round.len() == together {
            let fitting = together as f64 * ROUND.div_duration_f64(began.elapsed());
            together = (fitting as usize).clamp(FEWEST_TOGETHER, most);
        }
        done.extend(round);
    }
    Ok((done, together))
}

/// Creates this machine's users, and looks up the others if its clients act for them. Returns the
/// ids by user number, 0 for users that were not looked up.
async fn create_users(
    scene: &Arc<Scene>,
    builders: &mut Vec<Builder>,
) -> Result<Vec<u64>, SetUpError> {
    let count = scene.people.users();
    let scene = Arc::clone(scene);
    distribute(builders, count, move |builder, user| {
        let scene = Arc::clone(&scene);
        Box::pin(async move {
            let name = scene.name("user", user);
            if scene.has_user(user) {
                return builder.create_user(name).await;
            }
            if !scene.all_users {
                return Ok(0);
            }
            let path = format!("/v1/users?name={name}");
            let found: UserFound = builder.look_up(&path, scene.deadline).await?;
            Ok(found.user_id)
        })
    })
    .await
}

/// Creates this machine's rooms and looks up the others. Returns the ids by room number.
async fn create_rooms(
    scene: &Arc<Scene>,
    builders: &mut Vec<Builder>,
    users: &[u64],
) -> Result<Vec<u64>, SetUpError> {
    let (count, users) = (scene.people.rooms(), users.to_vec());
    let scene = Arc::clone(scene);
    distribute(builders, count, move |builder, room| {
        let scene = Arc::clone(&scene);
        // This id is 0 only if another machine creates the room.
        let creator = users[scene.people.creator(to_u32(room)) as usize];
        Box::pin(async move {
            let name = scene.name("room", room);
            if scene.creates_room(room) {
                return builder.create_room(name, creator).await;
            }
            let path = format!("/v1/rooms?name={name}");
            let found: RoomFound = builder.look_up(&path, scene.deadline).await?;
            Ok(found.room_id)
        })
    })
    .await
}

/// Makes this machine's users members of their rooms.
async fn join_rooms(
    scene: &Arc<Scene>,
    builders: &mut Vec<Builder>,
    users: &[u64],
    rooms: &[u64],
) -> Result<(), SetUpError> {
    let (count, user_ids, room_ids) = (scene.people.users(), users.to_vec(), rooms.to_vec());
    let scene = Arc::clone(scene);
    let joined = distribute(builders, count, move |builder, user| {
        let people = &scene.people;
        // A room's creator is a member already.
        let must_join = |room: &&u32| people.creator(**room) as usize != user;
        let to_join: Vec<u64> = if scene.has_user(user) {
            let rooms = people.rooms_of(to_u32(user)).iter().filter(must_join);
            rooms.map(|room| room_ids[*room as usize]).collect()
        } else {
            Vec::new()
        };
        let user_id = user_ids[user];
        Box::pin(async move {
            for room_id in to_join {
                builder.join(room_id, user_id).await?;
            }
            Ok(())
        })
    });
    joined.await.map(drop)
}

#[cfg(test)]
mod tests {
    use tokio::sync::Semaphore;
    use tokio::time::sleep;

    use super::*;

    /// Opens 512 sessions at a cluster that takes 20 ms for a `batch` of them. Returns the longest wait, and the whole time.
    async fn waits(batch: usize) -> (Duration, Duration) {
        let (cluster, began) = (Arc::new(Semaphore::new(batch)), Instant::now());
        let open = |()| {
            let (cluster, sent) = (Arc::clone(&cluster), Instant::now());
            async move {
                let _turn = cluster.acquire().await;
                sleep(Duration::from_millis(20)).await;
                Ok(sent.elapsed())
            }
        };
        let (waits, _) = paced(vec![(); 512], usize::MAX, open).await.unwrap();
        assert_eq!(waits.len(), 512);
        (waits.into_iter().max().unwrap(), began.elapsed())
    }

    #[tokio::test(start_paused = true)]
    async fn sessions_open_as_fast_as_the_cluster_takes_them() {
        let (longest, _) = waits(1).await;
        assert!(longest <= ROUND, "{longest:?}");
        let (_, all) = waits(1_024).await;
        assert!(all <= Duration::from_millis(3 * 20), "{all:?}");
    }
}
