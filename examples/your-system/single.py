"""A chat of one replica, with the three routes that Telegraft needs. Usage: single.py HOST:PORT DATA_DIR"""

import json
import os
import re
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

Json = dict[str, Any]


class Chat:
    """The messages of all rooms. The log is a file with one message on each line."""

    def __init__(self, path: Path) -> None:
        self.lock = threading.Lock()
        self.rooms: dict[int, list[Json]] = {}
        self.index = 0
        self.log = path.open("ab")
        saved = path.read_bytes()
        # A kill can leave half a line, which nobody was told of.
        self.log.truncate(saved.rfind(b"\n") + 1)
        for line in saved.split(b"\n")[:-1]:
            self.apply(*json.loads(line))

    def apply(self, room_id: int, author: int, body: str) -> Json:
        room = self.rooms.setdefault(room_id, [])
        room.append({"seq": len(room) + 1, "author": author, "body": body})
        self.index += 1
        return {"room_id": room_id, "seq": len(room), "index": self.index}

    def send(self, room_id: int, author: int, body: str) -> Json:
        with self.lock:
            self.log.write(json.dumps([room_id, author, body]).encode() + b"\n")
            self.log.flush()
            os.fdatasync(self.log.fileno())
            return self.apply(room_id, author, body)

    def read(self, room_id: int, after: int | None, limit: int) -> Json:
        with self.lock:
            room = self.rooms.get(room_id, [])
            page = room[-limit:] if after is None else room[after : after + limit]
            return {"messages": page, "applied_index": self.index}

    def status(self) -> Json:
        with self.lock:
            return {"role": "leader", "term": 1, "applied_index": self.index, "last_index": self.index}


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
            self.answer(200, chat.read(int(room[1]), after, int(query.get("limit", 100))))
        else:
            self.answer(404, {})

    def do_POST(self) -> None:
        # Read the body in any case, or it would become the beginning of the next request.
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        room = re.fullmatch(r"/v1/rooms/(\d+)/messages", self.path)
        if room:
            message = json.loads(body)
            self.answer(201, chat.send(int(room[1]), message["author"], message["body"]))
        else:
            self.answer(404, {})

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


host, port = sys.argv[1].rsplit(":", 1)
chat = Chat(Path(sys.argv[2]) / "log")
Server((host, int(port)), Handler).serve_forever()
