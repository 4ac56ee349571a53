//! Tests how long the set-up waits for a cluster that is unavailable for a while.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use telegraft_formats::systems::System;
use telegraft_formats::workload::{Share, Transport};
use telegraft_generator::driver::{self, SetUpError, SetUpParams};
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::growth::Growth;
use telegraft_generator::engine::set_up;
use telegraft_generator::engine::world::Checks;
use telegraft_generator::plan::People;
use tokio::time::{Instant, sleep};

use crate::support::{NONCE, Reply, ScriptedServer, workload};

const SECOND: Duration = Duration::from_secs(1);

/// Starts a server that refuses each write until it has been retried for `outage`.
async fn server_with(outage: Duration) -> ScriptedServer {
    // Virtual time jumps to the next timer while a request is on its way. This keeps the jumps short.
    tokio::spawn(async {
        loop {
            sleep(SECOND / 20).await;
        }
    });
    let mut first_attempts = BTreeMap::new();
    ScriptedServer::start(move |request| {
        let first_attempt = first_attempts.entry(request.key.clone());
        if first_attempt.or_insert_with(Instant::now).elapsed() < outage {
            return Reply::Response(503, String::new());
        }
        first_attempts.remove(&request.key);
        let ids = r#"{"session_id":1,"user_id":1,"room_id":1,"seq":1,"index":9,"term":1}"#;
        Reply::Response(201, ids.to_owned())
    })
    .await
}

async fn set_up_within(time: Duration, url: &str) -> Result<Vec<Client>, SetUpError> {
    let mut workload = workload(1);
    workload.population.users = 2;
    workload.population.rooms = 1;
    workload.population.rooms_per_user = 1;
    workload.population.prefill = 1;
    let params = SetUpParams {
        nonce: NONCE.to_owned(),
        people: Arc::new(People::new(&workload.population, 1)),
        connections: 1,
        consistency: workload.consistency,
        targets: workload.targets,
        transport: Transport::Http,
        has_ids: true,
        prefill_bytes: 64,
        share: Share::WHOLE,
        all_users: true,
        deadline: Instant::now() + time,
    };
    let endpoints = [url.to_owned().into()];
    set_up(
        driver::of(System::Telegraft),
        params,
        &endpoints,
        Checks::Shape,
        0,
    )
    .await
}

#[tokio::test(start_paused = true)]
async fn a_set_up_with_time_left_outlasts_outages_but_its_load_does_not() {
    let server = server_with(30 * SECOND).await;
    let mut clients = set_up_within(3600 * SECOND, &server.url).await.unwrap();
    Growth::new(&clients, Vec::new()).await.unwrap();
    clients[0].send(0, 0, 64).await.unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn a_lasting_outage_ends_the_set_up() {
    for (time_left_s, limit_s) in [(0, 10.0), (3600, 120.0)] {
        let server = server_with(Duration::MAX).await;
        let began = Instant::now();
        assert!(
            set_up_within(time_left_s * SECOND, &server.url)
                .await
                .is_err()
        );
        assert_eq!(began.elapsed().as_secs_f64().round(), limit_s);
    }
}
