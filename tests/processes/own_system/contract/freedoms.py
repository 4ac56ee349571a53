"""The Raft of mistakes/raft.py, with a switch for each freedom that docs/your-system.md grants. mod.rs lists them.

Usage: freedoms.py SWITCH,... ID HOST:PORT PEER_HOST:PORT OTHER_PEERS DATA_DIR

The switch `election-in-PHASE` deposes the leader once, during a request of that phase, and creates a file of that name.
The switch `loses-a-write` is the only bug.
"""

import asyncio
import json
import os
import signal
import sys
import time
from http.client import HTTPConnection, HTTPException
from pathlib import Path

import raft
from raft import Answer, Json

SWITCHES = raft.MISTAKES
# The replicas of one cluster share this directory. Raft itself does not use it.
SHARED = Path(raft.DATA_DIR).parent
IS_CHECK = "telegraft-check-" in raft.DATA_DIR
UNKNOWN = 500
UNKNOWN_STATUS = next((status for status in (502, 504, 599) if f"fails-with-{status}" in SWITCHES), UNKNOWN)
# The workload in mod.rs has 2 rooms. It makes 4 sends in the set-up, 10 in the warm-up and 20 in the measurement.
ROOMS = 2
PHASE_OF_SEND = {2: "set-up", 8: "warm-up", 20: "measurement", 34: "last-send", 35: "timed-election"}
# The first check makes four sends at the leader, and then one at each follower.
PHASE_OF_CHECK_SEND = {2: "check-send", 5: "check-follower"}


def record(name: str, line: str) -> None:
    with (SHARED / name).open("a") as file:
        file.write(line + "\n")


def recorded(name: str) -> list[str]:
    return (SHARED / name).read_text().splitlines() if (SHARED / name).exists() else []


def phase_of_send(room: int, message: Json) -> str | None:
    if room > ROOMS and not IS_CHECK:
        return None
    record("sends", json.dumps([room, message]))
    count = len(set(recorded("sends")))
    if "/pilot" in raft.DATA_DIR:
        return "pilot" if count == 8 else None
    return (PHASE_OF_CHECK_SEND if IS_CHECK else PHASE_OF_SEND).get(count)


def phase_of_read(room: int, query: dict[str, str]) -> str | None:
    if IS_CHECK:
        return "check-read"
    if query.get("limit") != "1000":
        # `stress` has one more room, for large messages, which it reads only at its end.
        return "final-reads" if room > ROOMS else None
    return "audit" if query["after"] == "0" else "audit-next-page"


def claim_election(phase: str | None) -> bool:
    marker = Path(f"election-in-{phase}")
    if marker.name not in SWITCHES or marker.exists():
        return False
    marker.touch()
    return True


def forward(address: str, method: str, target: str, body: bytes) -> Answer:
    connection = HTTPConnection(address, timeout=5)
    try:
        connection.request(method, target, body, {"Forwarded": "by=follower"})
        response = connection.getresponse()
        return response.status, json.load(response)
    except ConnectionRefusedError:
        return 503, {}
    except (OSError, HTTPException):
        return UNKNOWN, {}
    finally:
        connection.close()


class Replica(raft.Replica):
    # The HTTP address of the last known leader, which may be outdated.
    leader = ""
    elected_at = 0.0

    def tell(self, peer: str, kind: str, **fields: object) -> None:
        super().tell(peer, kind, listen=raft.LISTEN, **fields)

    def append(self, leader: str, message: Json) -> None:
        self.leader = message["listen"]
        super().append(leader, message)

    def lead(self) -> None:
        self.elected_at = time.monotonic()
        super().lead()

    def serves(self) -> bool:
        is_new = "new-leader-refuses" in SWITCHES and time.monotonic() < self.elected_at + 0.5
        return self.role == "leader" and not is_new

    def resign(self, entry: Json) -> Answer:
        """Steps down. Unless the request is refused, the next leader inherits its entry uncommitted."""
        is_refused = "fails-with-503" in SWITCHES
        if not is_refused:
            self.propose(entry)
        self.follow()
        return 503 if is_refused else UNKNOWN, {}

    async def send(self, room: int, message: Json) -> Answer:
        if not self.serves():
            return 503, {}
        if claim_election(phase_of_send(room, message)):
            return self.resign({"room": room, "sent_at": time.time_ns(), **message})
        status, sent = await super().send(room, message)
        if status == 201 and "loses-a-write" in SWITCHES and not IS_CHECK:
            record(f"acknowledged-{room}", str(sent["seq"]))
        if status == 201 and "term-in-response" in SWITCHES:
            sent["term"] = self.log[sent["index"]]["term"]
        return status, sent

    async def read(self, room: int, query: dict[str, str]) -> Answer:
        if not self.serves():
            return 503, {}
        if claim_election(phase_of_read(room, query)):
            return self.resign({})
        status, page = await super().read(room, query)
        # The last acknowledged message of one room is lost. No response to a send reveals that.
        if status == 200 and room == ROOMS and (seqs := recorded(f"acknowledged-{room}")):
            lost = max(map(int, seqs))
            page["messages"] = [message for message in page["messages"] if message["seq"] < lost]
        return status, page

    def add(self, entry: Json) -> Json:
        sent = super().add(entry)
        if sent and "no-sent-at" in SWITCHES:
            del self.rooms[entry["room"]][-1]["sent_at"]
        return sent

    async def route(self, method: str, target: str, body: bytes) -> Answer:
        status, value = await super().route(method, target, body)
        if "index-gaps" in SWITCHES:
            value |= {key: 1000 * index for key, index in value.items() if key.endswith("index")}
        if "constant-term" in SWITCHES and "term" in value:
            value["term"] = 0
        if "other-roles" in SWITCHES and value.get("role", "leader") != "leader":
            value["role"] = "Not a leader"
        if "extra-fields" in SWITCHES:
            value |= {"id": f"node-{raft.ME}", "leader": self.leader, "error": None}
        if "slow-status" in SWITCHES and "role" in value:
            await asyncio.sleep(0.15)
        return status, value

    async def serve_client(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        request, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
        method, target, _ = request.split()
        headers = dict(line.lower().split(": ", 1) for line in lines)
        body = await reader.readexactly(int(headers.get("content-length", 0)))
        status, value = await self.route(method, target, body)
        if status == 503 and "followers-forward" in SWITCHES and self.leader and "forwarded" not in headers:
            status, value = await asyncio.to_thread(forward, self.leader, method, target, body)
        if status == UNKNOWN and "fails-silently" in SWITCHES:
            await reader.read()
        elif status == UNKNOWN and "fails-by-closing" in SWITCHES:
            writer.close()
        else:
            self.respond(writer, UNKNOWN_STATUS if status == UNKNOWN else status, json.dumps(value))

    def respond(self, writer: asyncio.StreamWriter, status: int, body: str) -> None:
        lines = [f"HTTP/1.1 {status} -", "Content-Type: application/json"]
        if status == 503 and "leader-hint" in SWITCHES and self.leader:
            lines.append(f"Telegraft-Leader: http://{self.leader}")
        if "no-keep-alive" in SWITCHES:
            lines.append("Connection: close")
        if "chunked" in SWITCHES:
            lines += ["Transfer-Encoding: chunked", "", f"{len(body):x}", body, "0", "", ""]
        else:
            lines += [f"Content-Length: {len(body)}", "", body]
        writer.write("\r\n".join(lines).encode())
        if "no-keep-alive" in SWITCHES:
            writer.close()


def stop(*_: object) -> None:
    if "slow-stop" in SWITCHES:
        time.sleep(3)
    os._exit(143 if "exits-with-143" in SWITCHES else 0)


if "child-process" in SWITCHES and os.fork():
    sys.exit(os.waitstatus_to_exitcode(os.wait()[1]))
if "slow-boot" in SWITCHES:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    time.sleep(2)
if "slow-elections" in SWITCHES:
    raft.ELECTION_S = 1.5
signal.signal(signal.SIGTERM, stop)
asyncio.run(raft.main(Replica()))
