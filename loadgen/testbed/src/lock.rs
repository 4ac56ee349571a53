//! Locks that all processes on this machine share.

use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

/// A lock on a name. It ends when it is dropped or when the process ends, however that happens.
///
/// The lock is a socket with an abstract address, which only one process can bind. It needs no
/// directory and leaves no file behind. Like ports, such addresses belong to a network namespace.
#[derive(Debug)]
pub struct MachineLock {
    /// The bound socket, which holds the address.
    _socket: UnixDatagram,
}

impl MachineLock {
    /// Locks a name of at most 100 bytes. Returns `None` if this or another process holds the lock.
    ///
    /// # Errors
    /// If the system refuses the socket.
    pub fn try_take(name: &str) -> io::Result<Option<MachineLock>> {
        let address = SocketAddr::from_abstract_name(name)?;
        match UnixDatagram::bind_addr(&address) {
            Ok(socket) => Ok(Some(MachineLock { _socket: socket })),
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => Ok(None),
            Err(error) => Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_holder_at_a_time() {
        let name = format!("telegraft-contended-{}", std::process::id());
        let take = || MachineLock::try_take(&name).expect("a socket");
        let held = take();
        assert!(held.is_some(), "it is free");
        assert!(take().is_none(), "it is held");
        drop(held);
        assert!(take().is_some(), "it was released");
    }
}
