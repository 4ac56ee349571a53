//! The proxy in front of one replica.

use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::dialers::Dialers;
use crate::link::LinkMap;
use crate::{Route, byte_proxy, frame_proxy};

/// The number of simultaneous connections through one proxy. A replica accepts 64. Other programs open up to a dozen for each
/// peer, and as many again while a cut hides that they have closed the first ones.
const MAX_CONNECTIONS: usize = 256;
/// The pause after a failed accept. The most likely cause is a lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// What a proxy passes.
#[derive(Clone, Debug)]
pub enum Proxy {
    /// The frames of Telegraft's replicas.
    Frames,
    /// The bytes of these processes, in any protocol.
    Bytes(Arc<Dialers>),
}

impl Proxy {
    /// Accepts connections until this future is dropped.
    pub(crate) async fn run(self, listener: TcpListener, route: Route, links: Arc<LinkMap>) {
        let mut connections = JoinSet::new();
        loop {
            let dialer = tokio::select! {
                Some(_) = connections.join_next() => continue,
                accepted = listener.accept() => match accepted {
                    Ok((dialer, _)) => dialer,
                    Err(_) => {
                        sleep(ACCEPT_PAUSE).await;
                        continue;
                    }
                },
            };
            if connections.len() < MAX_CONNECTIONS {
                let (proxy, links) = (self.clone(), Arc::clone(&links));
                connections.spawn(async move {
                    // Both ends notice when the connection breaks, and report it.
                    let _ = match proxy {
                        Proxy::Frames => frame_proxy::connect(dialer, route, &links).await,
                        Proxy::Bytes(dialers) => {
                            byte_proxy::connect(dialer, route, &links, dialers).await
                        }
                    };
                });
            }
        }
    }
}
