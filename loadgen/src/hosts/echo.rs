//! Echo servers on the ports that replicas will use. They show that no firewall is in the way, and
//! how long a round trip takes.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, copy};
use tokio::net::TcpListener;
use tokio::time::timeout;

/// How long a connection or an echo may take.
const TIMEOUT: Duration = Duration::from_secs(3);
/// A measurement ends after this many round trips, or after [`MAX_DURATION`].
const MAX_ROUND_TRIPS: usize = 51;
const MAX_DURATION: Duration = Duration::from_secs(1);
const PAYLOAD: [u8; 9] = *b"telegraft";

/// Answers one connection after the other, so that no measurement disturbs another one.
pub(super) async fn serve(listener: TcpListener) {
    while let Ok((mut stream, _)) = listener.accept().await {
        let _ = stream.set_nodelay(true);
        let (input, mut output) = stream.split();
        let mut input = input.take((MAX_ROUND_TRIPS * PAYLOAD.len()) as u64);
        // Ignore errors, because the measuring end reports them.
        let _ = timeout(TIMEOUT, copy(&mut input, &mut output)).await;
    }
}

/// Returns the median RTT to an echo server, in microseconds with one decimal.
pub(super) fn round_trip_us(address: SocketAddr) -> Result<f64, String> {
    measure(address).map_err(|error| match error.kind() {
        ErrorKind::TimedOut | ErrorKind::WouldBlock => {
            format!("no response within {} s", TIMEOUT.as_secs())
        }
        _ => error.to_string(),
    })
}

fn measure(address: SocketAddr) -> io::Result<f64> {
    let mut stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    let began = Instant::now();
    let mut times = Vec::new();
    while times.is_empty() || (times.len() < MAX_ROUND_TRIPS && began.elapsed() < MAX_DURATION) {
        let sent = Instant::now();
        let mut echo = [0; PAYLOAD.len()];
        stream.write_all(&PAYLOAD)?;
        stream.read_exact(&mut echo)?;
        if echo != PAYLOAD {
            return Err(io::Error::other("another program is listening there"));
        }
        times.push(sent.elapsed());
    }
    times.sort_unstable();
    Ok((times[times.len() / 2].as_secs_f64() * 1e7).round() / 10.0)
}
