//! Prepares a cluster for a run: opens sessions, and creates users, rooms and memberships.
//!
//! Several machines can share a workload. Each creates its own users and the rooms whose creators
//! are among them. It polls for the remaining ones that it needs, by name, until another machine
//! has created them.

use std::sync::Arc;

use telegraft_cluster::http::api::{RoomFound, UserFound};
use telegraft_formats::systems::{Promise, Promises};
use telegraft_formats::workload::Transport;

use super::builder::Builder;
use super::call::Caller;
use super::connections::Connections;
use super::routes::Routes;
use super::session::HttpSession;
use crate::driver::set_up::{MAX_CONCURRENT_OPENS, distribute, run_in_rounds, to_u32};
use crate::driver::{Endpoint, Limits, Populated, Session, SetUpError, SetUpParams};

/// Implements `Driver::populate` over HTTP. In a system without accounts, the rooms get the ids
/// after `used_rooms`, and one more id is reserved for [`Session::create_room`].
pub(in crate::driver) async fn populate(
    params: &SetUpParams,
    endpoints: &[Endpoint],
    capabilities: Promises,
    used_rooms: u64,
) -> Result<Populated, SetUpError> {
    let routes = Arc::new(Routes::to(endpoints, params.targets)?);
    let connections = Connections::default();
    let params = Arc::new(params.clone());
    let limits = params.limits();
    let caller = |client| Caller {
        limits,
        ..Caller::new(connections.clone(), Arc::clone(&routes), client)
    };
    // Sessions are opened over HTTP. With WebSockets, limit how many are opened at once, so that
    // not every client needs a file descriptor.
    let max_round_size = match params.transport {
        Transport::WebSocket => MAX_CONCURRENT_OPENS,
        _ => usize::MAX,
    };
    let callers = params.clients().map(caller).collect();
    let open = |caller| Builder::open(caller, capabilities);
    let (mut builders, round_size) =
        run_in_rounds(callers, max_round_size, routes.margin, open).await?;
    // Create the population with only as many parallel requests as the cluster handled well for the
    // sessions.
    let idle = builders.split_off(round_size.min(builders.len()));

    let users;
    let rooms;
    let unused_room;
    if capabilities.has(Promise::Accounts) {
        users = create_users(&params, &mut builders).await?;
        rooms = create_rooms(&params, &mut builders, &users).await?;
        join_rooms(&params, &mut builders, &users, &rooms).await?;
        unused_room = None;
    } else {
        users = (1..=params.people.users() as u64).collect();
        let last_room_id = used_rooms + params.people.rooms() as u64;
        rooms = (used_rooms + 1..=last_room_id).collect();
        unused_room = Some(last_room_id + 1);
    }

    builders.extend(idle);
    let sessions = builders.into_iter().map(|Builder { mut caller, keys }| {
        caller.transport = params.transport;
        caller.limits = Limits::default();
        let mut session = HttpSession::new(caller, keys, params.consistency);
        session.unused_room = unused_room;
        session.opening_limits = limits;
        Box::new(session) as Box<dyn Session>
    });
    Ok(Populated {
        users,
        rooms,
        sessions: sessions.collect(),
    })
}

/// Creates this machine's users, and looks up the others if its clients act for them. Returns the
/// ids by user number, 0 for users that were not looked up.
async fn create_users(
    params: &Arc<SetUpParams>,
    builders: &mut Vec<Builder>,
) -> Result<Vec<u64>, SetUpError> {
    let count = params.people.users();
    let params = Arc::clone(params);
    distribute(builders, count, move |builder, user| {
        let params = Arc::clone(&params);
        Box::pin(async move {
            let name = params.name("user", user);
            if params.has_user(user) {
                return builder.create_user(name).await;
            }
            if !params.all_users {
                return Ok(0);
            }
            let path = format!("/v1/users?name={name}");
            let found: UserFound = builder.look_up(&path, params.deadline).await?;
            Ok(found.user_id)
        })
    })
    .await
}

/// Creates this machine's rooms and looks up the others. Returns the ids by room number.
async fn create_rooms(
    params: &Arc<SetUpParams>,
    builders: &mut Vec<Builder>,
    users: &[u64],
) -> Result<Vec<u64>, SetUpError> {
    let count = params.people.rooms();
    let users = users.to_vec();
    let params = Arc::clone(params);
    distribute(builders, count, move |builder, room| {
        let params = Arc::clone(&params);
        // This id is 0 only if another machine creates the room.
        let creator = users[params.people.creator(to_u32(room)) as usize];
        Box::pin(async move {
            let name = params.name("room", room);
            if params.creates_room(room) {
                return builder.create_room(name, creator).await;
            }
            let path = format!("/v1/rooms?name={name}");
            let found: RoomFound = builder.look_up(&path, params.deadline).await?;
            Ok(found.room_id)
        })
    })
    .await
}

/// Makes this machine's users members of their rooms.
async fn join_rooms(
    params: &Arc<SetUpParams>,
    builders: &mut Vec<Builder>,
    users: &[u64],
    rooms: &[u64],
) -> Result<(), SetUpError> {
    let count = params.people.users();
    let user_ids = users.to_vec();
    let room_ids = rooms.to_vec();
    let params = Arc::clone(params);
    let joined = distribute(builders, count, move |builder, user| {
        let people = &params.people;
        // A room's creator is a member already.
        let must_join = |room: &&u32| people.creator(**room) as usize != user;
        let to_join: Vec<u64> = if params.has_user(user) {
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
