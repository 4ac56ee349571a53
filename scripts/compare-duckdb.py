#!/usr/bin/env python3
"""Compares the time and the memory of `telegraft table` on a request log with those of DuckDB.

    scripts/compare-duckdb.py BINARY [ROWS [PAIRS]]      default: 5,000,000 rows and 5 pairs

It needs `pip install duckdb`, a release build and an idle machine. DuckDB writes the logs. Both programs then run in
turn, as whole processes, and compute the percentiles and the time span of each operation and outcome.
"""

import os
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

REQUESTS = """
    select 1772366400000 + {interval_ms} * n as start_ms, ['send', 'read', 'inbox'][1 + (hash(n) % 3)::int] as op,
        round(exp(1 + 4 * random()), 3) as latency_ms, random() > 0.01 as success
    from range({rows}) requests(n) order by {order}"""

ISO_COLUMNS = "strftime(epoch_ms(start_ms), '%Y-%m-%dT%H:%M:%S.%gZ') as start, op, latency_ms, success"


@dataclass(frozen=True)
class Shape:
    """A log's columns and order as SQL, the options with which DuckDB writes it, and the names of the used columns."""

    columns: str
    options: str = "header"
    time: str = "start"
    latency: str = "latency_ms"
    label: str = "op"
    interval_ms: int = 1
    order: str = "n"


SHAPES = {
    "four columns": Shape("start_ms as start, op, latency_ms, success"),
    "quoted cells and ISO times": Shape(ISO_COLUMNS, options="header, force_quote *"),
    "JMeter's 17 columns": Shape(
        """start_ms as timeStamp, ceil(latency_ms)::int as elapsed, op as label, if(success, 200, 503) as responseCode,
        if(success, 'OK', 'Unavailable') as responseMessage, 'Users 1-' || start_ms % 50 as threadName,
        'text' as dataType, success, null as failureMessage, 300 + start_ms % 500 as bytes, 160 as sentBytes,
        50 as grpThreads, 50 as allThreads, 'http://localhost/' || op as URL, floor(latency_ms)::int as Latency,
        0 as IdleTime, 0 as Connect""",
        time="timeStamp",
        latency="elapsed",
        label="label",
    ),
    "shuffled ISO times": Shape(ISO_COLUMNS, order="random()"),
    "one request every 2.5 s": Shape(ISO_COLUMNS, interval_ms=2500),
}


def duckdb(query: str) -> list[str]:
    return [sys.executable, "-c", "import duckdb, sys; duckdb.execute(sys.argv[1]).fetchall()", query]


def seconds_and_mib(command: list[str]) -> tuple[float, float]:
    began = time.perf_counter()
    with tempfile.TemporaryFile("w+") as output, subprocess.Popen(command, stdout=output, stderr=output) as process:
        _, status, usage = os.wait4(process.pid, 0)
        if status != 0:
            output.seek(0)
            sys.exit(f"{command[0]} has failed: {output.read()}")
    return time.perf_counter() - began, usage.ru_maxrss / 1024


def main(binary: str, rows: str = "5000000", pairs: str = "5") -> None:
    for name, shape in SHAPES.items():
        with tempfile.TemporaryDirectory() as directory:
            log = Path(directory, "requests.csv")
            requests = REQUESTS.format(rows=int(rows), interval_ms=shape.interval_ms, order=shape.order)
            seconds_and_mib(duckdb(f"copy (select {shape.columns} from ({requests})) to '{log}' ({shape.options})"))
            ours = [binary, "table", str(log), "--each-row", "request", "--columns", f"time={shape.time}"]
            theirs = duckdb(
                f"select {shape.label}, success, count(*), max({shape.time}) - min({shape.time}), "
                f"quantile_disc({shape.latency}, [0.5, 0.9, 0.99]) from '{log}' group by all"
            )
            runs = [seconds_and_mib(ours) + seconds_and_mib(theirs) for _ in range(int(pairs))]
        ratios = sorted(run[0] / run[2] for run in runs)
        our_s, our_mib, their_s, their_mib = (statistics.median(values) for values in zip(*runs, strict=True))
        print(
            f"{name}: {statistics.median(ratios):.2f} of DuckDB's time ({ratios[0]:.2f} to {ratios[-1]:.2f}); "
            f"{our_s:.2f} s and {our_mib:.0f} MiB against {their_s:.2f} s and {their_mib:.0f} MiB"
        )


if __name__ == "__main__":
    if not 2 <= len(sys.argv) <= 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
