#!/usr/bin/env python3
"""Compares builds on a grid of loads that followers forward to the leader.

    scripts/compare-forwarding.py OLD-BINARY [OLD-BINARY ...] NEW-BINARY

The cells cover all pairs of: the hard limit of open files, the number of clients, the RTT, the protocol, and a
fault of the leader. Each cell runs the builds in turn, on three replicas with a closed loop at both followers.
A slow emulated disk bounds the throughput, so that it depends little on the CPUs. A build takes four minutes.

Exits with 1 if a replica of the new build exits, or if any of its results is worse than the best old one beyond
noise. An old build is no baseline in a cell where a replica exits or nearly runs out of descriptors.
"""

import argparse
import asyncio
import json
import math
import os
import resource
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator, Coroutine
from contextlib import ExitStack, asynccontextmanager
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path
from time import monotonic

# Times are in seconds.
RAMP_UP = 1.5
WARM_UP = 3.5
WINDOW = 2.5
# A follower waits 6 s for a frozen leader. The second window begins after that.
FAULT_TO_WINDOW = 7.5
CLIENT_TIMEOUT = 8
SET_UP_TIMEOUT = 30
POLL_INTERVAL = 0.2

# The log may need this many more descriptors at any time.
MIN_SPARE_FILES = 64
GOODPUT_NOISE = 0.15
RECOVERY_NOISE = 1.0
HEALTH_NOISE = 0.1
UNKNOWN_NOISE = 2

NO_RESPONSE = 0
MESSAGE = {"author": 1, "body": "hi"}
CONNECTION_ERRORS = (OSError, EOFError, asyncio.TimeoutError)


class Protocol(Enum):
    HTTP = "HTTP"
    TLS = "TLS"
    WEBSOCKET = "WebSocket"


class Leader(Enum):
    HEALTHY = "healthy"
    FROZEN = "frozen"
    KILLED = "killed"


@dataclass(frozen=True)
class Cell:
    file_limit: int
    clients_per_follower: int
    rtt_ms: int
    protocol: Protocol
    leader: Leader

    def __str__(self) -> str:
        return (
            f"limit {self.file_limit}, 2 x {self.clients_per_follower} clients, RTT {self.rtt_ms} ms, "
            f"{self.protocol.value}, {self.leader.value} leader"
        )


def grid(high_limit: int) -> list[Cell]:
    """A client takes 2 descriptors of a follower, or 4 with an RTT. The high limit fits more than Python can drive."""
    return [
        # Few clients, or about as many as fit.
        Cell(256, 64, 0, Protocol.HTTP, Leader.HEALTHY),
        Cell(256, 32, 200, Protocol.TLS, Leader.FROZEN),
        Cell(256, 8, 200, Protocol.WEBSOCKET, Leader.KILLED),
        Cell(1024, 8, 200, Protocol.TLS, Leader.HEALTHY),
        Cell(1024, 400, 0, Protocol.WEBSOCKET, Leader.FROZEN),
        Cell(1024, 210, 200, Protocol.HTTP, Leader.KILLED),
        Cell(high_limit, 300, 200, Protocol.WEBSOCKET, Leader.HEALTHY),
        Cell(high_limit, 8, 0, Protocol.HTTP, Leader.FROZEN),
        Cell(high_limit, 300, 0, Protocol.TLS, Leader.KILLED),
        # Links to a frozen leader hold the whole budget.
        Cell(1024, 210, 200, Protocol.HTTP, Leader.FROZEN),
        # More clients than fit: at the leader, and at the followers.
        Cell(1024, 430, 0, Protocol.HTTP, Leader.HEALTHY),
        Cell(256, 100, 200, Protocol.HTTP, Leader.HEALTHY),
    ]


@dataclass
class Replica:
    port: int
    process: subprocess.Popen[bytes]
    tls: ssl.SSLContext | None
    token: str


class HttpClient:
    """Sends one request at a time. It connects when needed, and again after an error."""

    def __init__(self, replica: Replica) -> None:
        self.replica = replica
        self.streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None
        self.headers: dict[str, str] = {}

    def close(self) -> None:
        if self.streams:
            self.streams[1].transport.abort()
        self.streams = None

    async def exchange(self, line: str, body: bytes = b"", headers: str = "") -> int:
        if not self.streams:
            self.streams = await asyncio.open_connection("127.0.0.1", self.replica.port, ssl=self.replica.tls)
        reader, writer = self.streams
        if self.replica.token:
            headers += f"authorization: Bearer {self.replica.token}\r\n"
        if body:
            headers += f"content-type: application/json\r\ncontent-length: {len(body)}\r\n"
        writer.write(f"{line} HTTP/1.1\r\nhost: 127.0.0.1:{self.replica.port}\r\n{headers}\r\n".encode() + body)
        status_line, *fields = (await reader.readuntil(b"\r\n\r\n")).decode().lower().strip().split("\r\n")
        self.headers = dict(text.split(": ", 1) for text in fields)
        await reader.readexactly(int(self.headers.get("content-length", 0)))
        if self.headers.get("connection") == "close":
            self.close()
        return int(status_line.split()[1])

    async def status_of(self, exchange: Coroutine[None, None, int]) -> int:
        try:
            return await asyncio.wait_for(exchange, CLIENT_TIMEOUT)
        except CONNECTION_ERRORS:
            self.close()
            return NO_RESPONSE

    async def get(self, path: str) -> int:
        return await self.status_of(self.exchange(f"GET {path}"))

    async def post(self, path: str, body: object) -> int:
        return await self.status_of(self.exchange(f"POST {path}", json.dumps(body).encode()))

    async def send(self) -> int:
        return await self.post("/v1/rooms/1/messages", MESSAGE)

    async def leader_port(self) -> int | None:
        if await self.get("/healthz") != 200 or "telegraft-leader" not in self.headers:
            return None
        return int(self.headers["telegraft-leader"].rsplit(":", 1)[1])


class SocketClient(HttpClient):
    HANDSHAKE = (
        "upgrade: websocket\r\nconnection: upgrade\r\n"
        "sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
    )
    # The first byte of a whole text frame, the flag for a mask, and the mark of a 16-bit length (RFC 6455).
    TEXT, MASKED, LONG = 0x81, 0x80, 126

    async def send(self) -> int:
        return await self.status_of(self.exchange_frames())

    async def exchange_frames(self) -> int:
        if not self.streams and (status := await self.exchange("GET /v1/socket", headers=self.HANDSHAKE)) != 101:
            self.close()
            return status
        assert self.streams
        reader, writer = self.streams
        request = json.dumps({"id": 1, "op": "send", "room_id": 1, **MESSAGE}).encode()
        writer.write(bytes([self.TEXT, self.MASKED | len(request), 0, 0, 0, 0]) + request)
        kind, length = await reader.readexactly(2)
        if kind != self.TEXT:
            raise EOFError("the replica closes the socket")
        if length == self.LONG:
            length = int.from_bytes(await reader.readexactly(2), "big")
        return int(json.loads(await reader.readexactly(length))["status"])


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [listener.getsockname()[1] for listener in listeners]


def start_replicas(binary: Path, cell: Cell, directory: str, stack: ExitStack) -> list[Replica]:
    ports = free_ports(6)
    peers = ",".join(f"{index + 1}=127.0.0.1:{port}" for index, port in enumerate(ports[3:]))
    flags = ["--bootstrap", f"--peers={peers}", "--sync-time=250ms", "--election-timeout=1s-2s"]
    if cell.rtt_ms:
        flags.append(f"--rtt={cell.rtt_ms}ms")
    tls, token = None, ""
    if cell.protocol is Protocol.TLS:
        certs = Path(directory, "certs")
        subprocess.run([binary, "certs", certs], check=True, capture_output=True)
        flags.append(f"--certs={certs}")
        tls = ssl.create_default_context(cafile=certs / "ca.pem")
        token = (certs / "token").read_text().strip()
    replicas = []
    for index in range(3):
        command = ["sh", "-c", f'ulimit -n {cell.file_limit} && exec "$@"', "sh", str(binary), "node", *flags]
        command += [f"--id={index + 1}", f"--data-dir={directory}/{index + 1}"]
        command += [f"--listen=127.0.0.1:{ports[index]}", f"--peer-listen=127.0.0.1:{ports[index + 3]}"]
        process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        stack.callback(process.wait)
        stack.callback(process.kill)
        replicas.append(Replica(ports[index], process, tls, token))
    return replicas


async def agreed_leader(monitors: list[HttpClient]) -> Replica:
    """Waits until all monitored replicas name the same one of them as their leader."""
    while True:
        ports = {await monitor.leader_port() for monitor in monitors}
        for monitor in monitors:
            if ports == {monitor.replica.port}:
                return monitor.replica
        await asyncio.sleep(POLL_INTERVAL / 4)


async def set_up(replicas: list[Replica]) -> Replica:
    """Creates a user and a room, and returns the leader."""
    monitors = [HttpClient(replica) for replica in replicas]
    leader = await agreed_leader(monitors)
    client = monitors[replicas.index(leader)]
    for path, body in ("/v1/users", {"name": "ada"}), ("/v1/rooms", {"name": "lobby", "creator": 1}):
        while await client.post(path, body) not in (201, 409):
            await asyncio.sleep(POLL_INTERVAL)
    for monitor in monitors:
        monitor.close()
    return leader


@asynccontextmanager
async def cluster(binary: Path, cell: Cell) -> AsyncIterator[tuple[Replica, list[Replica]]]:
    """Yields the leader and the followers of a new cluster."""
    with tempfile.TemporaryDirectory() as directory, ExitStack() as stack:
        replicas = start_replicas(binary, cell, directory, stack)
        leader = await asyncio.wait_for(set_up(replicas), SET_UP_TIMEOUT)
        yield leader, [replica for replica in replicas if replica is not leader]


@dataclass
class Send:
    began: float
    ended: float
    status: int


@dataclass
class Load:
    """The clients of a run, and what they have observed."""

    is_over: bool = False
    sends: list[Send] = field(default_factory=list)
    health_checks: list[bool] = field(default_factory=list)
    peak_files: int = 0

    async def keep_sending(self, client: HttpClient, delay: float) -> None:
        await asyncio.sleep(delay)
        while not self.is_over:
            began = monotonic()
            status = await client.send()
            self.sends.append(Send(began, monotonic(), status))
            if status != 201:
                await asyncio.sleep(POLL_INTERVAL)
        client.close()

    async def keep_checking(self, replica: Replica) -> None:
        """Checks the health on a new connection each time, and counts the open files."""
        while not self.is_over and replica.process.poll() is None:
            self.peak_files = max(self.peak_files, len(os.listdir(f"/proc/{replica.process.pid}/fd")))
            client = HttpClient(replica)
            self.health_checks.append(await client.get("/healthz") == 200)
            client.close()
            await asyncio.sleep(POLL_INTERVAL)

    def goodput(self, start: float) -> float:
        """Each success counts by the part of it that lies in the window, because responses come in batches."""
        total = 0.0
        for send in self.sends:
            overlap = min(send.ended, start + WINDOW) - max(send.began, start)
            if send.status == 201 and overlap > 0:
                total += overlap / (send.ended - send.began)
        return total / WINDOW


async def time_to_forward(monitors: list[HttpClient]) -> float:
    """Returns the time from the end of the election until a new client's write through the follower succeeds."""
    leader = await agreed_leader(monitors)
    elected = monotonic()
    client = HttpClient(next(monitor.replica for monitor in monitors if monitor.replica is not leader))
    try:
        while await client.send() != 201:
            await asyncio.sleep(POLL_INTERVAL / 2)
    finally:
        client.close()
    return monotonic() - elected


@dataclass
class Result:
    goodput: float
    # These two are None without a fault. The recovery is infinite if forwarding did not work again in the run.
    goodput_after: float | None
    recovery: float | None
    healthy_share: float
    unknown_outcomes: int
    peak_files: int
    exits: int


async def measure(binary: Path, cell: Cell) -> Result:
    async with cluster(binary, cell) as (leader, followers):
        load = Load()
        # These connections open before the load, and the search for a new leader keeps them busy.
        monitors = [HttpClient(follower) for follower in followers]
        for monitor in monitors:
            await monitor.get("/healthz")
        recovering = asyncio.create_task(time_to_forward(monitors))
        client_type = SocketClient if cell.protocol is Protocol.WEBSOCKET else HttpClient
        count = cell.clients_per_follower
        tasks = [
            asyncio.create_task(load.keep_sending(client_type(follower), RAMP_UP * index / count))
            for follower in followers
            for index in range(count)
        ]
        await asyncio.sleep(WARM_UP)

        start = monotonic()
        tasks += [asyncio.create_task(load.keep_checking(follower)) for follower in followers]
        checking_leader = asyncio.create_task(load.keep_checking(leader))
        # The extra second lets the sends of the window end before the fault.
        await asyncio.sleep(WINDOW + 1)
        checking_leader.cancel()
        survivors = [leader, *followers]
        start_after, recovery = None, None
        if cell.leader is not Leader.HEALTHY:
            survivors = followers
            leader.process.send_signal(signal.SIGSTOP if cell.leader is Leader.FROZEN else signal.SIGKILL)
            start_after = monotonic() + FAULT_TO_WINDOW
            await asyncio.sleep(FAULT_TO_WINDOW + WINDOW)
            recovery = recovering.result() if recovering.done() else math.inf
        recovering.cancel()
        load.is_over = True
        await asyncio.gather(*tasks)
        for monitor in monitors:
            monitor.close()
        return Result(
            goodput=load.goodput(start),
            goodput_after=None if start_after is None else load.goodput(start_after),
            recovery=recovery,
            healthy_share=sum(load.health_checks) / max(1, len(load.health_checks)),
            unknown_outcomes=sum(send.status == 504 for send in load.sends),
            peak_files=load.peak_files,
            exits=sum(replica.process.poll() is not None for replica in survivors),
        )


def is_baseline(cell: Cell, result: Result) -> bool:
    return result.exits == 0 and result.peak_files + MIN_SPARE_FILES <= cell.file_limit


def regressions(cell: Cell, old: Result, new: Result) -> set[str]:
    """Returns the columns in which `new` is worse than `old` beyond noise."""
    # A fault leaves the outcome of each client's write in flight unknown. A build that forwards fewer has fewer.
    in_flight = 0 if cell.leader is Leader.HEALTHY else 2 * cell.clients_per_follower
    is_worse = {
        "ops/s": new.goodput < old.goodput * (1 - GOODPUT_NOISE),
        "health": new.healthy_share < old.healthy_share - HEALTH_NOISE,
        "504s": new.unknown_outcomes > max(old.unknown_outcomes, in_flight) + UNKNOWN_NOISE,
    }
    if old.goodput_after is not None and new.goodput_after is not None:
        is_worse["ops/s after"] = new.goodput_after < old.goodput_after * (1 - GOODPUT_NOISE)
    if old.recovery is not None and new.recovery is not None:
        is_worse["recovery"] = new.recovery > old.recovery + RECOVERY_NOISE
    return {column for column, worse in is_worse.items() if worse}


def print_row(name: str, *columns: object, remark: str = "") -> None:
    print(f"  {name:<24}{''.join(f'{column!s:>12}' for column in columns)}  {remark}".rstrip(), flush=True)


def print_result(binary: Path, result: Result, remark: str) -> None:
    print_row(
        binary.name,
        f"{result.goodput:.1f}",
        "-" if result.goodput_after is None else f"{result.goodput_after:.1f}",
        "-" if result.recovery is None else f"{result.recovery:.1f} s",
        f"{result.healthy_share:.0%}",
        result.unknown_outcomes,
        result.peak_files,
        result.exits,
        remark=remark,
    )


def compare(cell: Cell, old_binaries: list[Path], new_binary: Path) -> bool:
    """Prints the results of a cell, and returns whether the new build passes."""
    baselines = []
    for binary in old_binaries:
        old = asyncio.run(measure(binary, cell))
        print_result(binary, old, "" if is_baseline(cell, old) else "no baseline")
        if is_baseline(cell, old):
            baselines.append(old)
    new = asyncio.run(measure(new_binary, cell))
    worse = {column for old in baselines for column in regressions(cell, old, new)}
    if new.exits:
        worse.add("exits")
    if new.peak_files + MIN_SPARE_FILES > cell.file_limit:
        worse.add("open files")
    print_result(new_binary, new, f"WORSE: {', '.join(sorted(worse))}" if worse else "")
    return not worse


def executable(text: str) -> Path:
    path = Path(text).absolute()
    if not (path.is_file() and os.access(path, os.X_OK)):
        raise argparse.ArgumentTypeError(f"{text} is not an executable file")
    return path


def main() -> int:
    hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    cells = dict(enumerate(grid(min(65_536, hard_limit)), 1))
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=executable, nargs="+", metavar="OLD-BINARY")
    parser.add_argument("new", type=executable, metavar="NEW-BINARY")
    parser.add_argument("--cell", type=int, choices=cells, action="append", help="run only this cell; may be repeated")
    arguments = parser.parse_args()
    if hard_limit < 4096:
        parser.error(f"the grid needs 4096 open files, but ulimit -Hn is {hard_limit}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))

    print_row("build", "ops/s", "ops/s after", "recovery", "health", "504s", "open files", "exits")
    failed = []
    for number in arguments.cell or cells:
        print(f"{number}. {cells[number]}", flush=True)
        if not compare(cells[number], arguments.old, arguments.new):
            failed.append(number)
    print(f"The new build is worse in cells {failed}." if failed else "The new build is worse in no cell.")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
