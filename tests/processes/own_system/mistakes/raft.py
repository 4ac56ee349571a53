"""A small Raft with the three routes of a system file, and with a planted mistake.

Usage: raft.py MISTAKE,... ID HOST:PORT PEER_HOST:PORT OTHER_PEERS DATA_DIR
"""

import asyncio
import json
import random
import sys
import time
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

Json = dict[str, Any]
Answer = tuple[int, Json]
Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]

MISTAKES = set(sys.argv[1].split(","))
ME, LISTEN, PEER_LISTEN, OTHER_PEERS, DATA_DIR = sys.argv[2:]
PEERS = dict(peer.split("=") for peer in OTHER_PEERS.split(",") if peer)
MAJORITY = (len(PEERS) + 1) // 2 + 1
LAGS = "lags-and-crashes" in MISTAKES and ME == "3"
HEARTBEAT_S = 0.05
ELECTION_S = 0.3
VOTE_TIMEOUT_S = 0.058
MAX_ENTRIES = 100


class Replica:
    def __init__(self) -> None:
        self.term, self.vote, self.role = 0, "", "follower"
        # An entry has its term, and a message unless it stands for a read or an election.
        self.log: list[Json] = [{"term": 0}]
        self.applied, self.asked = 0, 0.0
        self.followed, self.announced = "", 0
        self.rooms: dict[int, list[Json]] = {}
        self.waiting: dict[int, asyncio.Future[Answer]] = {}
        self.links: dict[str, asyncio.StreamWriter] = {}
        self.votes: set[str] = set()
        self.sent: dict[str, int] = {}
        self.matched: dict[str, int] = {}
        self.heard: dict[str, float] = {}
        self.reset_timer()
        self.file = (Path(DATA_DIR) / "log").open("a+", buffering=1)
        self.file.seek(0)
        for line in [] if "stores-nothing" in MISTAKES else self.file:
            self.term, self.vote, first, entries = json.loads(line)
            self.log[first:] = entries
        if "crashes-at-restart" in MISTAKES and self.term:
            sys.exit("panic: torn record" + "\nanother goroutine" * 100)
        if "forgets-its-vote" in MISTAKES:
            self.vote = ""
        if "replays" in MISTAKES:
            for entry in self.log:
                self.add(entry)

    def reset_timer(self) -> None:
        self.deadline = time.monotonic() + ELECTION_S * random.uniform(1, 2)

    def store(self, first: int, entries: list[Json]) -> None:
        self.log[first:] = entries
        self.file.write(json.dumps([self.term, self.vote, first, entries]) + "\n")

    def tell(self, peer: str, kind: str, **fields: Any) -> None:
        if peer in self.links and not self.links[peer].is_closing():
            message = {"kind": kind, "from": ME, "term": self.term, **fields}
            self.links[peer].write(json.dumps(message).encode() + b"\n")

    def tick(self) -> None:
        now = time.monotonic()
        if LAGS:
            # The test gives its orders as files. This replica never leads.
            self.reset_timer()
            if Path("crash").exists():
                sys.exit("panic: planted")
        if self.role == "leader":
            in_touch = 1 + sum(now - heard < 2 * ELECTION_S for heard in self.heard.values())
            is_idle = {self.announced, *self.sent.values()} == {len(self.log) - 1}
            if in_touch < MAJORITY and not MISTAKES & {"leader-reads-alone", "acknowledges-early", "quiet-leader"}:
                self.follow()
            elif is_idle and "quiet-leader" in MISTAKES:
                # No mistake: a failure detector without terms may replace the heartbeats.
                for peer in PEERS:
                    self.tell(peer, "alive")
            else:
                self.replicate()
        elif now > self.deadline:
            self.term, self.vote, self.role, self.votes = self.term + 1, ME, "candidate", {ME}
            self.store(len(self.log), [])
            self.reset_timer()
            self.asked = time.monotonic()
            for peer in PEERS:
                self.tell(peer, "request-vote", last=[self.log[-1]["term"], len(self.log)])

    def follow(self) -> None:
        if self.role == "leader":
            self.reset_timer()
        self.role = "follower"
        while self.waiting and "answers-by-index" not in MISTAKES:
            self.waiting.popitem()[1].set_result((503 if "refuses-open-sends" in MISTAKES else 500, {}))

    def replicate(self) -> None:
        self.announced = self.applied
        for peer, before in self.sent.items():
            entries = self.log[before + 1 :][:MAX_ENTRIES]
            self.sent[peer] += len(entries)
            self.tell(peer, "append", before=[before, self.log[before]["term"]], entries=entries, commit=self.applied)

    def receive(self, message: Json) -> None:
        peer, kind = message["from"], message["kind"]
        if kind == "alive":
            if peer == self.followed:
                self.reset_timer()
            return
        if message["term"] > self.term:
            self.term, self.vote = message["term"], ""
            self.store(len(self.log), [])
            self.follow()
        if message["term"] < self.term:
            if {"vote": "takes-old-terms", "newer-term": "takes-terms-of-refusals"}.get(kind) in MISTAKES:
                self.term = message["term"]
            if kind in ("append", "request-vote"):
                self.tell(peer, "newer-term")
        elif kind == "request-vote":
            compared = slice(1 if "votes-by-length" in MISTAKES else 0, None)
            own = [self.log[-1]["term"], len(self.log)]
            if "votes-without-snapshot" in MISTAKES and len(self.log) % 10 == 1:
                # A program with a snapshot every ten entries would have an empty log now.
                own = [0, 0]
            if self.vote in ("", peer) and message["last"][compared] >= own[compared]:
                self.vote = peer
                self.store(len(self.log), [])
                self.reset_timer()
                self.tell(peer, "vote")
        elif kind == "vote" and self.role == "candidate":
            # No mistake: many programs wait only briefly for a reply.
            if "gives-up-votes" in MISTAKES and time.monotonic() > self.asked + VOTE_TIMEOUT_S:
                return
            self.votes.add(peer)
            if len(self.votes) >= MAJORITY:
                self.lead()
        elif kind == "append":
            self.append(peer, message)
        elif kind in ("appended", "lacking") and self.role == "leader":
            self.heard[peer] = time.monotonic()
            (self.matched if kind == "appended" else self.sent)[peer] = message["index"]
            commit = sorted(self.matched.values())[0 if "needs-all-copies" in MISTAKES else 1 - MAJORITY]
            if self.log[commit]["term"] == self.term or "commits-old-terms" in MISTAKES:
                self.apply(commit)

    def lead(self) -> None:
        self.role = "leader"
        self.sent = dict.fromkeys(PEERS, len(self.log) - 1)
        self.matched = dict.fromkeys(PEERS, 0)
        self.heard = dict.fromkeys(PEERS, time.monotonic())
        # This one is not a mistake, because reads go through the log.
        if "no-no-op" not in MISTAKES:
            self.propose({})

    def append(self, leader: str, message: Json) -> None:
        self.follow()
        self.followed = leader
        self.reset_timer()
        (before, term), entries = message["before"], message["entries"]
        if before >= len(self.log) or (self.log[before]["term"] != term and "skips-the-log-check" not in MISTAKES):
            return self.tell(leader, "lacking", index=self.applied)
        last = before + len(entries)
        if self.log[before + 1 : last + 1] != entries or "always-truncates" in MISTAKES:
            self.store(before + 1, entries)
        if entries or "heartbeats-commit-nothing" not in MISTAKES:
            self.apply(min(message["commit"], last))
        self.tell(leader, "appended", index=last)

    def propose(self, fields: Json) -> asyncio.Future[Answer]:
        self.store(len(self.log), [{"term": self.term, **fields}])
        self.replicate()
        answer = self.waiting[len(self.log) - 1] = asyncio.get_running_loop().create_future()
        return answer

    def apply(self, commit: int) -> None:
        while self.applied < commit and not (LAGS and Path("lag").exists()):
            self.applied += 1
            if "followers-skip" in MISTAKES and self.role != "leader" and self.applied % 10 == 0:
                continue
            sent = self.add(self.log[self.applied])
            if self.applied in self.waiting:
                self.waiting.pop(self.applied).set_result((201, sent))

    def add(self, entry: Json) -> Json:
        if "room" not in entry:
            return {}
        room = self.rooms.setdefault(entry["room"], [])
        sent_at = time.time_ns() if "reads-the-clock" in MISTAKES else entry["sent_at"]
        room.append({"seq": len(room) + 1, "author": entry["author"], "body": entry["body"], "sent_at": sent_at})
        return {"room_id": entry["room"], "seq": len(room), "index": self.applied}

    async def send(self, room: int, message: Json) -> Answer:
        if self.role != "leader":
            return 503, {}
        if "stalls-once" in MISTAKES and not (marker := Path("stalled")).exists():
            # No mistake: a busy machine can stop a leader for longer than the election timeout.
            marker.touch()
            time.sleep(4 * ELECTION_S)  # noqa: ASYNC251
        answer = self.propose({"room": room, "sent_at": time.time_ns(), **message})
        if "acknowledges-early" in MISTAKES:
            seq = sum(entry.get("room") == room for entry in self.log)
            return 201, {"room_id": room, "seq": seq, "index": len(self.log) - 1}
        return await answer

    async def read(self, room: int, query: dict[str, str]) -> Answer:
        if self.role != "leader" and "followers-read" not in MISTAKES:
            return 503, {}
        is_sure = "leader-reads-alone" in MISTAKES and self.log[self.applied]["term"] == self.term
        if self.role == "leader" and not is_sure and (await self.propose({}))[0] != 201:
            return 503, {}
        messages, limit = self.rooms.get(room, []), int(query.get("limit", 100))
        page = messages[int(query["after"]) :][:limit] if "after" in query else messages[-limit:]
        return 200, {"messages": page, "applied_index": self.applied}

    async def route(self, method: str, target: str, body: bytes) -> Answer:
        url = urlsplit(target)
        if url.path == "/v1/status":
            last = self.applied if "hides-open-entries" in MISTAKES else len(self.log) - 1
            return 200, {"role": self.role, "term": self.term, "applied_index": self.applied, "last_index": last}
        room = int(url.path.split("/")[3])
        if method == "POST":
            return await self.send(room, json.loads(body))
        return await self.read(room, dict(parse_qsl(url.query)))

    async def serve_client(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        request, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
        method, target, _ = request.split()
        headers = dict(line.lower().split(": ", 1) for line in lines)
        status, value = await self.route(
            method, target, await reader.readexactly(int(headers.get("content-length", 0)))
        )
        body = json.dumps(value).encode()
        head = f"HTTP/1.1 {status} -\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        writer.write(head.encode() + body)

    async def serve_peer(self, reader: asyncio.StreamReader, _: asyncio.StreamWriter) -> None:
        self.receive(json.loads(await reader.readuntil(b"\n")))

    async def dial(self, peer: str) -> None:
        host, port = PEERS[peer].rsplit(":", 1)
        while True:
            try:
                reader, self.links[peer] = await asyncio.open_connection(host, int(port))
                # The peer sends nothing on this connection, so the read returns when it has closed.
                await reader.read()
                self.links.pop(peer).close()
            except OSError:
                pass
            await asyncio.sleep(HEARTBEAT_S)


async def listen(address: str, serve_one: Handler) -> asyncio.Server:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while True:
                await serve_one(reader, writer)
        except (OSError, asyncio.IncompleteReadError):
            writer.close()

    host, port = address.rsplit(":", 1)
    return await asyncio.start_server(serve, host, int(port), limit=1 << 20)


async def main(replica: Replica) -> None:
    async def keep_time() -> None:
        while True:
            replica.tick()
            await asyncio.sleep(HEARTBEAT_S)

    async with await listen(LISTEN, replica.serve_client), await listen(PEER_LISTEN, replica.serve_peer):
        await asyncio.gather(keep_time(), *map(replica.dial, PEERS))


if __name__ == "__main__":
    asyncio.run(main(Replica()))
