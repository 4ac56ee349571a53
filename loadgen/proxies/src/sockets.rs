//! Asks the kernel for the inode of a TCP socket on this machine.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::net::{IpAddr, SocketAddr};

use socket2::{Domain, Protocol, Socket, Type};

/// The kernel's tables of sockets, in the order in which they are searched. A socket of IPv6 can dial an address of IPv4. A
/// table may skip a line if it changes while it is read, so the search is repeated.
const TABLES: [&str; 4] = [
    "/proc/net/tcp",
    "/proc/net/tcp6",
    "/proc/net/tcp",
    "/proc/net/tcp6",
];

// Constants from netlink(7) and sock_diag(7).
const AF_NETLINK: i32 = 16;
const NETLINK_SOCK_DIAG: i32 = 4;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const NLM_F_REQUEST: u16 = 1;
const IPPROTO_TCP: u8 = 6;
const REQUEST_BYTES: u32 = 72;
/// The offset of `idiag_inode` in the answer.
const INODE_AT: usize = 84;

/// Returns the inode of the socket that connects `local` with `remote`. It is 0 if no process holds the socket any more.
pub(crate) fn inode(local: SocketAddr, remote: SocketAddr) -> Option<u64> {
    // A netlink query takes microseconds, and reading a table tens of milliseconds. But not every kernel has the query.
    ask(local, remote).ok().flatten().or_else(|| {
        let mut tables = TABLES.into_iter();
        tables.find_map(|table| search(table, local, remote).ok().flatten())
    })
}

fn octets(address: SocketAddr) -> Vec<u8> {
    match address.ip() {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    }
}

/// Sends an `inet_diag_req_v2` for this one socket.
fn ask(local: SocketAddr, remote: SocketAddr) -> io::Result<Option<u64>> {
    let family = u8::try_from(i32::from(Domain::for_address(local))).map_err(io::Error::other)?;
    let mut request = REQUEST_BYTES.to_ne_bytes().to_vec();
    request.extend(SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    request.extend(NLM_F_REQUEST.to_ne_bytes());
    // No sequence number and no port id.
    request.extend([0; 8]);
    request.extend([family, IPPROTO_TCP, 0, 0]);
    // All states.
    request.extend([0xff; 4]);
    request.extend(local.port().to_be_bytes());
    request.extend(remote.port().to_be_bytes());
    for mut address in [local, remote].map(octets) {
        address.resize(16, 0);
        request.extend(address);
    }
    // Any interface and no cookie.
    request.extend([0; 4]);
    request.extend([0xff; 8]);

    let protocol = Protocol::from(NETLINK_SOCK_DIAG);
    let mut kernel = Socket::new(Domain::from(AF_NETLINK), Type::DGRAM, Some(protocol))?;
    // The answer is ready when `send` returns.
    kernel.set_nonblocking(true)?;
    kernel.send(&request)?;
    let mut answer = [0; 512];
    let length = kernel.read(&mut answer)?;
    let is_socket = answer[4..6] == SOCK_DIAG_BY_FAMILY.to_ne_bytes();
    let inode = answer[..length]
        .get(INODE_AT..)
        .and_then(<[u8]>::first_chunk);
    Ok(inode
        .filter(|_| is_socket)
        .map(|inode| u32::from_ne_bytes(*inode).into()))
}

fn search(table: &str, local: SocketAddr, remote: SocketAddr) -> io::Result<Option<u64>> {
    // An IPv4-mapped IPv6 address ends with the IPv4 address, so the search compares suffixes.
    let [local, remote] = [local, remote].map(|address| {
        let octets = octets(address);
        let words = octets.as_chunks().0.iter();
        let host: String = words
            .map(|word| format!("{:08X}", u32::from_ne_bytes(*word)))
            .collect();
        format!("{host}:{:04X}", address.port())
    });
    for line in BufReader::new(File::open(table)?).lines() {
        let line = line?;
        // The fields are the line's number, the two addresses, six others, and the inode: see proc_net(5).
        let mut fields = line.split_ascii_whitespace().skip(1);
        let mut next_is = |address| fields.next().is_some_and(|it| it.ends_with(address));
        if next_is(&local) && next_is(&remote) {
            return Ok(fields.nth(6).and_then(|inode| inode.parse().ok()));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, TcpListener, TcpStream};

    use telegraft_test_support::skip;

    use super::*;

    #[test]
    fn the_question_and_the_tables_find_the_inode_of_a_socket() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
        let remote = listener.local_addr().expect("it is bound");
        let socket = TcpStream::connect(remote).expect("it listens");
        let local = socket.local_addr().expect("it is connected");
        let own = Some(rustix::fs::fstat(&socket).expect("it is open").st_ino);
        let mut tables = TABLES.into_iter();
        let listed = tables.find_map(|table| search(table, local, remote).ok().flatten());
        assert_eq!(listed, own);
        match ask(local, remote) {
            Ok(Some(answered)) => assert_eq!(Some(answered), own),
            other => skip(format!("this kernel has no sock_diag: {other:?}")),
        }
    }
}
