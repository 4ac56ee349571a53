"""A replicated chat on the Raft library PySyncObj. Usage: replicated.py ID HOST:PORT PEER_HOST:PORT PEERS DATA_DIR"""

import json
import re
import sys
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from pysyncobj import SyncObj, SyncObjConf, SyncObjException, replicated  # type: ignore[import-not-found]

Json = dict[str, Any]


class Chat(SyncObj):  # type: ignore[misc]
    """The state machine. The library calls a replicated method on every replica, in the order of the log."""

    def __init__(self, me: str, others: list[str], bind: str, data_dir: str) -> None:
        self.rooms: dict[int, list[Json]] = {}
        settings = SyncObjConf(
            # The others dial `me`, which may be a proxy.
            bindAddress=bind,
            journalFile=f"{data_dir}/journal",
            # Without snapshots, the journal has everything.
            logCompactionMinEntries=10**9,
            logCompactionMinTime=10**9,
            # The defaults wait 100 ms for a batch, and 5 s before they dial a restarted replica.
            appendEntriesPeriod=0.002,
            autoTickPeriod=0.002,
            connectionRetryTime=0.2,
        )
        super().__init__(me, others, settings)

    @replicated  # type: ignore[untyped-decorator]
    def send(self, room_id: int, author: int, body: str) -> Json:
        room = self.rooms.setdefault(room_id, [])
        room.append({"seq": len(room) + 1, "author": author, "body": body})
        return {"room_id": room_id, "seq": len(room), "index": self.raftLastApplied + 1}

    # A read is a log entry too. So a leader that has lost its majority cannot answer it.
    @replicated  # type: ignore[untyped-decorator]
    def read(self, room_id: int, after: int | None, limit: int) -> Json:
        room = self.rooms.get(room_id, [])
        page = room[-limit:] if after is None else room[after : after + limit]
        return {"messages": page, "applied_index": self.raftLastApplied + 1}

    def status(self) -> Json:
        return {
            "role": "leader" if self._isLeader() else "follower",
            "term": self.raftCurrentTerm,
            "applied_index": self.raftLastApplied,
            # The log begins at index 1 and is never compacted, so its size is its last index, committed or not.
            "last_index": self._getRaftLogSize(),
        }


class Handler(BaseHTTPRequestHandler):
    # Keep connections open, and send each answer at once.
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        query = dict(parse_qsl(url.query))
        room = re.fullmatch(r"/v1/rooms/(\d+)/messages", url.path)
        if url.path == "/v1/status":
            self.answer(200, chat.status())
        elif room:
            after = int(query["after"]) if "after" in query else None
            self.through_log(200, chat.read, int(room[1]), after, int(query.get("limit", 100)))
        else:
            self.answer(404, {})

    def do_POST(self) -> None:
        # Read the body in any case, or it would become the beginning of the next request.
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        room = re.fullmatch(r"/v1/rooms/(\d+)/messages", self.path)
        if room:
            message = json.loads(body)
            self.through_log(201, chat.send, int(room[1]), message["author"], message["body"])
        else:
            self.answer(404, {})

    def through_log(self, status: int, method: Callable[..., Json], *arguments: object) -> None:
        if not chat._isLeader():
            self.answer(503, {})
            return
        try:
            result = method(*arguments, sync=True, timeout=2)
        except SyncObjException:
            # The entry may be in a log, and a later leader may commit it. 503 would promise that this never happens.
            self.answer(504, {})
        else:
            self.answer(status, result)

    def answer(self, status: int, value: Json) -> None:
        body = json.dumps(value).encode()
        self.send_response_only(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class Server(ThreadingHTTPServer):
    # All clients connect at the same moment.
    request_queue_size = 1024

    def handle_error(self, request: Any, client_address: Any) -> None:
        # Clients that give up close their connections. That is not worth a line in the log.
        if not isinstance(sys.exc_info()[1], ConnectionError):
            super().handle_error(request, client_address)


own_id, listen, peer_listen, peer_list, directory = sys.argv[1:]
peers = dict(item.split("=") for item in peer_list.split(","))
chat = Chat(peers.pop(own_id), list(peers.values()), peer_listen, directory)
host, port = listen.rsplit(":", 1)
Server((host, int(port)), Handler).serve_forever()
