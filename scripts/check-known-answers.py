#!/usr/bin/env python3
"""Measures a server whose truth is known (`known-server.py`), and prints a table of truth and measurement.

Exit code: 0 if all rates and medians are within 5 % of the truth and overload is named exactly where it exists, and else 1.
"""

import argparse
import json
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

SERVER = [sys.executable, str(Path(__file__).resolve().with_name("known-server.py"))]
TOLERANCE = 0.05
# A busy machine may delay the server, which is then not what it claims to be. A wrong rule fails every time.
TRIES = 3
# Further tries follow while the machine pauses for this long, because a server near its capacity needs seconds to catch up.
PAUSE_S = 0.03
MAX_TRIES = 12
# So many cases run at a time. They mostly wait.
TOGETHER = 4

# 100 writes a second. Alone, each takes 200 ms.
LIMITED = "--capacity 100 --write-time 0.19"
SENDS = "operations.send = {}"
MOSTLY_READS = "operations = { send = { weight = 3 }, read = { weight = 7, limit = 1 } }"


def closed(clients: int) -> str:
    return f'arrival = {{ model = "closed", clients = {clients} }}'


def constant(rate: int, more: str = "") -> str:
    return f'arrival = {{ model = "open", rate = {rate}, spacing = "constant"{more} }}'


RAMP = 'arrival = { model = "open", spacing = "constant", stages = [{ rate = 10, to = 90, for = "4s" }] }'


@dataclass(frozen=True)
class Case:
    name: str
    command: str
    server: str
    arrival: str
    rate: float
    median_ms: float | None = None
    # A part of the warning that names an overload; None if there must be none.
    overload: str | None = None
    warmup: str = "0s"
    operations: str = SENDS
    sessions: bool = True
    cpus: str = "all"
    # Whether the server is the child of a shell.
    is_child: bool = False


CLUSTER, BOTH = "the cluster was overloaded:", "or had too few connections"
CASES = [
    Case("search, with sessions", "find-max", LIMITED, constant(50), 100),
    Case("closed, 4 clients", "bench", LIMITED, closed(4), 20, 200),
    Case("closed, 18 clients", "load", LIMITED, closed(18), 90, 200, warmup="1s"),
    Case("closed, 100 clients", "bench", LIMITED, closed(100), 100, warmup="2s"),
    Case("open, 20 a second", "load", LIMITED, constant(20), 20, 200),
    Case("open, 95 a second", "bench", LIMITED, constant(95), 95, 200),
    Case("open, 115 a second", "bench", LIMITED, constant(115), 100, overload=CLUSTER),
    Case("open, 200 a second", "load", LIMITED, constant(200), 100, overload=CLUSTER, warmup="1s"),
    Case("open, 300 a second", "bench", LIMITED, constant(300), 100, overload=CLUSTER, warmup="1s"),
    Case("refusals", "bench", LIMITED + " --longest-wait 0.1", constant(150), 100, overload=CLUSTER, sessions=False),
    Case("10 connections", "bench", LIMITED, constant(80, ", connections = 10"), 50, overload=BOTH),
    Case("eight threads", "bench", "--threads 8", constant(4), 4, sessions=False),
    Case("ramp", "bench", LIMITED, RAMP, 50, 200),
    Case("reads of 300 ms", "bench", "--read-time 0.3", constant(500), 500, 300, operations=MOSTLY_READS),
    Case("writes of 800 ms", "load", "--write-time 0.8", constant(200), 200, 800),
    # The 100 answers of a tick add about 10 ms to the median, which the truth here leaves out.
    Case("tick of 800 ms", "bench", "--tick 0.8", constant(125), 125, 400, sessions=False),
    Case("tick, 112 a second", "bench", "--tick 0.4 --capacity 100", constant(112), 100, overload=CLUSTER, warmup="1s"),
    Case("stall of the sends alone", "load", "--stall 2 --stall-at 20", constant(60), 60, operations=MOSTLY_READS),
    Case("stall of 1 s", "load", LIMITED + " --stall 1 --stall-at 30", constant(30), 30, 200),
    Case("stall in the last second", "load", LIMITED + " --stall 2 --stall-at 90", constant(30), 22.5, 200),
    Case("cpus 0.1, 2 ms a send", "bench", "--burn 0.002", closed(4), 50, warmup="500ms", cpus="0.1"),
    Case("cpus 0.25, in a child", "bench", "--burn 0.001", closed(4), 250, warmup="500ms", cpus="0.25", is_child=True),
    Case("cpus 0.2, open", "bench", "--burn 0.002", constant(150), 100, overload=CLUSTER, warmup="1s", cpus="0.2"),
]


class PauseWatch(threading.Thread):
    """Counts the times that a sleeping thread wakes up late."""

    count = 0

    def run(self) -> None:
        previous = time.monotonic()
        while True:
            time.sleep(PAUSE_S / 10)
            now = time.monotonic()
            self.count += now - previous > PAUSE_S
            previous = now


def measure(telegraft: str, case: Case, directory: Path) -> tuple[float, float | None, list[str]]:
    """Returns the rate, the median in milliseconds, and the warnings."""
    population = "population = { users = 2, rooms = 1, rooms_per_user = 1 }"
    (directory / "case.toml").write_text(f"message_bytes = 64\n{case.arrival}\n{population}\n{case.operations}")
    words = [telegraft, case.command, "case.toml", "--warmup", case.warmup, "--duration", "4s"]
    words += ["--out", "results", "--format", "json", "--quiet"]
    server = None
    if case.command == "load":
        server = subprocess.Popen([*SERVER, "127.0.0.1:0", *case.server.split()], stdout=subprocess.PIPE, text=True)
        assert server.stdout is not None
        words += ["--system", "null", "--target", f"127.0.0.1:{server.stdout.readline().strip()}"]
    else:
        shell = ["sh", "-c", '"$@"; exit', "sh"] * case.is_child
        command, has = json.dumps([*shell, *SERVER, "{listen}", *case.server.split()]), ["sessions"] * case.sessions
        (directory / "known.toml").write_text(f'name = "known"\ncommand = {command}\nhas = {json.dumps(has)}\n')
        words += ["--system-file", "known.toml", "--replicas", "1", "--cpus", case.cpus]
    if case.command == "find-max":
        words += ["--slo-p99", "5s", "--start-rate", "70", "--max-rate", "130", "--repeats", "1", "--precision", "0.04"]
    try:
        done = subprocess.run(words, check=False, cwd=directory, capture_output=True, text=True, timeout=120)
    finally:
        if server is not None:
            server.kill()
            server.wait()
    if not done.stdout.startswith("{"):
        return 0, None, [done.stderr]
    answer = json.loads(done.stdout)
    if case.command == "find-max":
        return answer["max_rate_per_s"] or 0, None, []
    row = answer["summary"]["rows"][0]
    median = row["p50_ms"] if isinstance(row["p50_ms"], float) else None
    return (row["ops_per_s"] or {"value": 0})["value"], median, answer["summary"]["warnings"]


def check(telegraft: str, case: Case, pauses: PauseWatch) -> tuple[bool, str]:
    """Returns whether Telegraft gives the known answer, and the row of the table."""
    for tries in range(1, MAX_TRIES + 1):
        earlier_pauses = pauses.count
        with tempfile.TemporaryDirectory() as directory:
            rate, median, warnings = measure(telegraft, case, Path(directory))
        overloads = [text for text in warnings if "overloaded" in text]
        is_right = (
            abs(rate / case.rate - 1) <= TOLERANCE
            and (case.median_ms is None or abs((median or 0) / case.median_ms - 1) <= TOLERANCE)
            and [case.overload is not None and case.overload in text for text in overloads]
            == [True] * bool(case.overload)
        )
        if is_right or (tries >= TRIES and pauses.count == earlier_pauses):
            break
    medians = f"{case.median_ms:g} | {median or 0:.0f}" if case.median_ms else " | "
    row = f"| {case.name} | {case.command} | {case.rate:g} | {rate:.1f} | {medians} | {'named' * bool(overloads)} | {tries} |"
    return is_right, row if is_right else f"{row} WRONG: {' '.join(warnings)}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("telegraft", type=Path, help="the program")
    parser.add_argument("only", nargs="?", default="", help="run only the cases with this text in their name")
    options = parser.parse_args()
    cases = [case for case in CASES if options.only in case.name]
    if not cases:
        parser.error(f"no case has {options.only!r} in its name")
    print("| case | command | true rate | measured | true median, ms | measured | overload | tries |")
    wrong = 0
    pauses = PauseWatch(daemon=True)
    pauses.start()
    with ThreadPoolExecutor(TOGETHER) as threads:
        for is_right, row in threads.map(lambda case: check(str(options.telegraft.resolve()), case, pauses), cases):
            print(row, flush=True)
            wrong += not is_right
    print(f"{len(cases) - wrong} passed, {wrong} failed")
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
