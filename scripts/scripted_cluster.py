"""Three replicas with scripted costs, in one thread. `check-derived-numbers.py` measures them.

They share one room, and keep a record of each send, from which the check computes its truth.
"""

import asyncio
import json
import time
from collections import Counter
from dataclasses import dataclass, field
from functools import partial
from urllib.parse import parse_qsl, urlsplit

REPLICAS = (1, 2, 3)
LEADER = 1

SEND_S = 0.010
POLL_S = 0.250
# The CPU time of a send on each replica, and the CPU use of each without any load.
CPU_S = {1: 0.002, 2: 0.001, 3: 0.001}
IDLE_CORES = 0.05
LOG_OVERHEAD_BYTES = 100
FSYNCS_PER_SEND = 0.5
# The fraction of the time that each disk spends in fsync.
DISK_UTILIZATION = 0.9
RAFT_MESSAGES = {1: 2, 2: 1, 3: 1}
REFUSALS_PER_SEND = 1
STAGE_MS = {"queue": 0.5, "log_write": 2.0, "replication": 4.0, "apply": 1.0}
HEARTBEAT_MS = 5.0
MAILBOX_DEPTH = 8
# Under load, the followers lack so many entries, and have not applied so many.
LAG_ENTRIES = 5
STALE_ENTRIES = 7
LAST_INDEX = 1_000_000
# This long before the planned end, the followers catch up and the leader wins a new term.
LAST_MOMENT_S = 0.04


@dataclass
class Send:
    arrived: float
    body: str
    author: int
    # The messages that the consensus actor took at the wake-up for this send.
    batch: int
    # When each user's client first got the message.
    delivered: dict[int, float] = field(default_factory=dict)


@dataclass(frozen=True)
class Completion:
    at: float
    send: Send
    # The CPU time that the load generator had used by then.
    generator_cpu_s: float


def memory_bytes(replica: int, sends: int) -> int:
    """The third replica shrinks, so the replicas' peaks do not add up to the cluster's."""
    return 50_000_000 + sends * (-20_000 if replica == 3 else 40_000)


def histogram(name: str, label: str, counts: dict[float, float]) -> list[str]:
    """Returns a histogram with a narrow bucket for each value, so that its percentiles are exact."""
    buckets: dict[float | str, float] = {}
    for value in sorted(counts):
        below = sum(count for other, count in counts.items() if other < value)
        buckets |= {value * 0.999: below, value: below + counts[value]}
    buckets["+Inf"] = sum(counts.values())
    lines = [f'{name}_bucket{{le="{bound}"{label and ","}{label}}} {count}' for bound, count in buckets.items()]
    total = sum(value * count for value, count in counts.items())
    return [*lines, f"{name}_sum{f'{{{label}}}' if label else ''} {total}"]


class Cluster:
    """`planned_s` is the length of the load with its warm-up."""

    def __init__(self, planned_s: float) -> None:
        self.planned_s = planned_s
        self.started = time.monotonic()
        self.generator_pid = 0
        self.ids = 0
        self.urls: list[str] = []
        self.sends: list[Send] = []
        self.completions: list[Completion] = []
        # When the response to each poll left.
        self.polls: list[float] = []

    async def listen(self) -> list[asyncio.Server]:
        servers = [await asyncio.start_server(partial(self.serve, replica), "127.0.0.1", 0) for replica in REPLICAS]
        self.urls = [f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}" for server in servers]
        return servers

    def load_s(self) -> float:
        return time.monotonic() - self.sends[0].arrived if self.sends else 0

    def status(self, replica: int) -> dict[str, object]:
        is_ending = self.load_s() > self.planned_s - LAST_MOMENT_S
        is_behind = replica != LEADER and not is_ending
        return {
            "id": replica,
            "cluster_id": "scripted",
            "role": "leader" if replica == LEADER else "follower",
            "term": 1 + is_ending,
            "leader": {"id": LEADER, "url": self.urls[0]},
            "first_index": 1,
            "last_index": LAST_INDEX - LAG_ENTRIES * is_behind,
            "commit_index": LAST_INDEX - STALE_ENTRIES * is_behind,
            "applied_index": LAST_INDEX - STALE_ENTRIES * is_behind,
            "members": [{"id": id, "peer": "", "voter": True, "url": url} for id, url in zip(REPLICAS, self.urls)],
            "peers": [],
            "digest": "",
        }

    def metrics(self, replica: int) -> str:
        sends = [completion.send for completion in self.completions]
        count = len(sends)
        uptime_s = time.monotonic() - self.started
        lines = [
            f"process_cpu_seconds_total {count * CPU_S[replica] + uptime_s * IDLE_CORES}",
            f"process_resident_anonymous_bytes {memory_bytes(replica, count)}",
            f"telegraft_log_written_bytes_total {sum(len(send.body) + LOG_OVERHEAD_BYTES for send in sends)}",
            f"telegraft_log_syncs_total {count * FSYNCS_PER_SEND}",
            f"telegraft_raft_messages_sent_total {count * RAFT_MESSAGES[replica]}",
            *histogram("telegraft_log_sync_seconds", "", {0.001: int(uptime_s * DISK_UTILIZATION * 1000)}),
        ]
        for stage, ms in STAGE_MS.items():
            passed = count if replica == LEADER or stage == "log_write" else 0
            lines += histogram("telegraft_stage_seconds", f'stage="{stage}"', {ms / 1000: passed})
        if replica == LEADER:
            batches = Counter(send.batch for send in sends)
            lines += histogram("telegraft_mailbox_batch", "", {size: batches[size] for size in (1, 4)})
            lines += histogram("telegraft_mailbox_depth", "", {MAILBOX_DEPTH: count})
            lines += histogram("telegraft_heartbeat_seconds", "", {HEARTBEAT_MS / 1000: count})
            lines.append(f'telegraft_overloaded_total{{reason="mailbox"}} {count * REFUSALS_PER_SEND}')
        return "\n".join(lines) + "\n"

    async def send(self, room: int, body: bytes) -> dict[str, object]:
        message = json.loads(body)
        send = Send(time.monotonic(), message["body"], message["author"], 1 if self.load_s() < 1.2 else 4)
        self.sends.append(send)
        seq = len(self.sends)
        await asyncio.sleep(SEND_S)
        # Linux derives the id of a process's CPU clock from its pid.
        generator_cpu_s = time.clock_gettime(~self.generator_pid << 3 | 2)
        self.completions.append(Completion(time.monotonic(), send, generator_cpu_s))
        return {"room_id": room, "seq": seq, "index": seq, "term": 1}

    async def poll(self, user: int, after: int) -> dict[str, object]:
        """Returns the messages that had arrived when the poll did."""
        sends = self.sends[after:]
        await asyncio.sleep(POLL_S)
        self.polls.append(time.monotonic())
        messages = []
        for seq, send in enumerate(sends, after + 1):
            send.delivered.setdefault(user, time.monotonic())
            messages.append({"room_id": 1, "seq": seq, "author": send.author, "body": send.body, "sent_at": 0})
        return {"messages": messages, "cursor": str(after + len(sends)), "applied_index": LAST_INDEX}

    async def respond(self, replica: int, url: str, body: bytes) -> str:
        parts = urlsplit(url).path.split("/")
        match parts[-1]:
            case "metrics":
                return self.metrics(replica)
            case "status":
                response = self.status(replica)
            case "messages":
                response = await self.send(int(parts[3]), body)
            case "inbox":
                response = await self.poll(int(parts[3]), int(dict(parse_qsl(urlsplit(url).query)).get("after", 0)))
            case _:
                self.ids += 1
                response = {"session_id": self.ids, "user_id": self.ids, "room_id": 1, "index": 1, "term": 1}
        return json.dumps(response)

    async def serve(self, replica: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while True:
                first, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
                headers = {name.lower(): value for name, value in (line.split(": ", 1) for line in lines)}
                body = await reader.readexactly(int(headers.get("content-length", 0)))
                method, url, _ = first.split(" ")
                text = (await self.respond(replica, url, body)).encode()
                status = 201 if method == "POST" else 200
                writer.write(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(text), text))
        except (asyncio.IncompleteReadError, ConnectionError):
            writer.close()
