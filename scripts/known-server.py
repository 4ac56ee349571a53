#!/usr/bin/env python3
"""A server whose capacity and response times are known. `check-known-answers.py` measures it.

It has the routes of a system file with sessions, and passes for `null` in `telegraft load`.
"""

import argparse
import asyncio
import json
import math
import time
from urllib.parse import parse_qsl, urlsplit


class Server:
    """Stores messages at once, and delays its answers."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.rooms: dict[int, list[dict[str, object]]] = {}
        self.keyed: dict[str, tuple[dict[str, object], float]] = {}
        self.index = self.ids = self.sends = 0
        # When the last write is done, and when the stall ends.
        self.free = self.stalled_until = 0.0
        # The processor time at which the last send was done.
        self.burnt = 0.0
        self.threads = asyncio.Semaphore(options.threads)

    def written(self, now: float) -> float | None:
        """Returns when a write that arrives now is answered; None if it is refused."""
        options = self.options
        begin = max(now, self.free, self.stalled_until)
        if begin - now > options.longest_wait:
            return None
        self.free = begin + 1 / options.capacity
        done: float = self.free + options.write_time
        return math.ceil(done / options.tick) * options.tick if options.tick else done

    def burn(self) -> None:
        """Computes until this send has taken its processor time, with all that the process has done since the last one."""
        if self.options.burn:
            self.burnt = (self.burnt or time.process_time()) + self.options.burn
            while time.process_time() < self.burnt:
                pass

    def answer(self, method: str, url: str, key: str | None, body: bytes) -> tuple[int, dict[str, object], float]:
        """Returns the status, the body, and when to send them."""
        now, parts, query = time.monotonic(), urlsplit(url).path.split("/"), dict(parse_qsl(urlsplit(url).query))
        if parts[-1] == "status":
            indexes = dict.fromkeys(("commit_index", "applied_index", "last_index"), self.index)
            status = {"id": 1, "cluster_id": "null", "role": "leader", "term": 1, "first_index": 1, "digest": ""}
            return 200, {**status, **indexes, "members": [], "peers": []}, now
        if method == "GET" and parts[-1] == "messages":
            room, limit = self.rooms.get(int(parts[3]), []), int(query.get("limit", 100))
            page = room[int(query["after"]) :][:limit] if "after" in query else room[-limit:]
            return 200, {"messages": page, "applied_index": self.index}, now + self.options.read_time
        if method == "GET":
            return 404, {}, now
        if key in self.keyed:
            return 201, *self.keyed[key]
        if (done := self.written(now)) is None:
            return 503, {}, now
        self.index += 1
        made: dict[str, object] = {"index": self.index, "term": 1}
        if parts[-1] == "messages":
            room = self.rooms.setdefault(int(parts[3]), [])
            room.append(dict(json.loads(body), seq=len(room) + 1, sent_at=0))
            made.update(room_id=int(parts[3]), seq=len(room))
            self.sends += 1
            self.burn()
            if self.sends == self.options.stall_at:
                self.stalled_until = now + self.options.stall
        else:
            self.ids += 1
            made.update(dict.fromkeys(("session_id", "user_id", "room_id"), self.ids))
        if key is not None:
            self.keyed[key] = made, done
        return 201, made, done

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await self.threads.acquire()
        try:
            while True:
                first, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
                headers = {name.lower(): value for name, value in (line.split(": ", 1) for line in lines)}
                body = await reader.readexactly(int(headers.get("content-length", 0)))
                method, url, _ = first.split(" ")
                status, value, when = self.answer(method, url, headers.get("idempotency-key"), body)
                text = json.dumps(value).encode()
                await asyncio.sleep(when - time.monotonic())
                writer.write(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(text), text))
        except (asyncio.IncompleteReadError, ConnectionError):
            writer.close()
            self.threads.release()


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="All times are in seconds.")
    parser.add_argument("listen", help="HOST:PORT; the server prints its port")
    parser.add_argument("--capacity", type=float, default=math.inf, help="writes a second, one after the other")
    parser.add_argument("--longest-wait", type=float, default=math.inf, help="refuse writes that would wait longer")
    parser.add_argument("--write-time", type=float, default=0, help="added to each write, however many are open")
    parser.add_argument("--read-time", type=float, default=0, help="the same for reads")
    parser.add_argument("--tick", type=float, default=0, help="answer writes only at multiples of this time")
    parser.add_argument("--stall", type=float, default=0, help="the length of one stall of the writes")
    parser.add_argument("--stall-at", type=int, default=0, help="the number of the send after which it begins")
    parser.add_argument("--burn", type=float, default=0, help="the processor time of each send")
    parser.add_argument("--threads", type=int, default=10_000, help="serve only so many connections at a time")
    options = parser.parse_args()
    host, port = options.listen.rsplit(":", 1)
    listener = await asyncio.start_server(Server(options).serve, host, int(port), backlog=4096)
    print(listener.sockets[0].getsockname()[1], flush=True)
    await listener.serve_forever()


if __name__ == "__main__":
    asyncio.run(main())
