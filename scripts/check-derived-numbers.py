#!/usr/bin/env -S python3 -B
"""Measures a cluster with scripted costs (`scripted_cluster.py`), and compares each number of the report with its truth.

The truth comes from the cluster's own record of the load, and that of the percentiles from the raw samples. A metric or a numeric
column without a known answer is a failure too, also in the reports of the committed runs.

Exit code: 0 if every number is right, and else 1.
"""

import argparse
import asyncio
import csv
import json
import math
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from statistics import mean
from typing import Any

import scripted_cluster as script

ROOT = Path(__file__).resolve().parent.parent
# A busy machine may delay the cluster or a scrape. A wrong rule fails every time.
TRIES = 3
TOLERANCE = 0.06
WARMUP_S = 0.2
PERCENTILES = {"p50": 0.5, "p90": 0.9, "p95": 0.95, "p99": 0.99, "p999": 0.999, "max": 1.0}

# The numbers that need faults, several configurations or simulated delays, by the file that tests them. "metrics" are
# those of `telegraft table`.
TESTED_ELSEWHERE = {
    "analysis/tests/agreement/mod.rs": {
        "throughput": "of_null",
        "replicas": "ops_per_s_ratio p50_ratio p99_ratio",
        "settings": "ops_per_s_ratio p50_ratio p99_ratio",
        "systems": "ops_per_s p50_ms p99_ms ops_per_s_ratio",
    },
    "analysis/tests/sweeps/findings.rs": {"effects": "ratio"},
    "tests/processes/faults/fault_metrics.rs": {
        "metrics": "failover catch-up",
        "failover": "failover_ms new_leader_ms",
        "faults": "catch_up_ms",
    },
    "tests/processes/faults/fault_tables.rs": {
        "faults": "outage_ms gap_ms new_leader_ms",
        "phases": "length_s ops_per_s p50_ms p99_ms",
    },
    "tests/processes/faults/elections.rs": {
        "metrics": "election-time",
        "elections": "elections p50_ms p99_ms mean_ms min_ms max_ms terms first_write_p50_ms unended limit_ms "
        "uncertainty_ms",
    },
    "analysis/src/report/sections/results/growth.rs": {
        "growth": "took_s p50_ms p99_ms p50_ratio p99_ratio worst_p99_ms"
    },
    "analysis/tests/faults/membership.rs": {
        "metrics": "join-time",
        "maintenance": "duration_s p99_ratio",
        "recovery": "join_time_s",
    },
    "analysis/tests/faults/comparisons.rs": {"recovery": "failover_ms catch_up_ms"},
    "analysis/tests/faults/lag.rs": {"failover": "catch_up_ms"},
    # Only the golden files of this test pin these. They have no independent truth.
    "analysis/tests/report.rs": {
        "summary": "of_ceiling_percent",
        "transports": "replicas ops_per_s ceiling_per_s of_ceiling_percent p50_ms p99_ms",
        "read-modes": "typical_per_s p50_ms p99_ms",
        "not-counted": "ok_per_s p50_ms p99_ms",
        "floor": "floor_ms p50_ms ratio above_ms",
        "places": "floor_ms p50_ms above_ms slowest_ms",
        "growth": "entries",
        "failover": "attempt_limit_ms",
        "stress-runs": "violations duration_s operations acknowledged unknown unknown_read unknown_unread outage_s heal_s",
        "stress-faults": "scheduled done happened",
        "stress-operations": "ok failed unknown",
        "stress-staleness": "reads p50 p90 p99 max",
    },
}


@dataclass(frozen=True)
class Case:
    name: str
    # None for a closed loop that ends after a count of operations.
    duration_s: float | None
    arrival: str = 'model = "open", spacing = "constant", rate = 200'
    sizes: str = "500"
    more: str = ""
    targets: int = len(script.REPLICAS)


RISING = 'model = "open", spacing = "constant", stages = [{ rate = 50, for = "1200ms" }, { rate = 300 }]'
SLOW = 'model = "open", spacing = "constant", rate = 80'
ENDING_EARLY = 'model = "open", spacing = "constant", stages = [{ rate = 200, for = "1400ms" }, { rate = 0.1 }]'
CLOSED = 'model = "closed", clients = 3'
# Each poll takes longer than the interval, so the polls of a user overlap.
POLLING = 'polling = { every = "100ms", catch_up = true, seen = true }'
CASES = [
    Case("0.3 s", 0.3),
    Case("1.8 s", 1.8),
    Case("2 s", 2),
    Case("closed loop, 1.8 s", 1.8, CLOSED),
    Case("a count of operations", None, CLOSED),
    Case("rising rate", 1.8, RISING),
    Case("an idle end", 1.8, ENDING_EARLY),
    Case("mixed sizes", 1.8, sizes='{ table = [[64, 60], [512, 30], ["4KiB", 10]] }'),
    Case("overlapping polls", 2, SLOW, more=POLLING),
    Case("one replica as target", 1.8, targets=1),
]
BY_COUNT = "--warmup 0s -n 400"
KINDS = ("response", "service")
# The bottleneck of a closed loop. A late scrape adds a little to the utilization.
DISK = {f"disk ({percent} %)" for percent in range(87, 96)}
# The tables that must have every column with a known answer.
ALWAYS_COMPLETE = ("consistency", "efficiency", "stages", "actors")
COMMITTED_RUNS = ("exam", "peers", "conditions", "delivery", "growth")


@dataclass(frozen=True)
class Between:
    low: float
    high: float


# A range, a set, an exact value, or None for a dash. It may also be a function of the row that returns one of these.
Truth = Any


def near(value: float, tolerance: float = TOLERANCE) -> Between:
    return Between(value * (1 - tolerance), value * (1 + tolerance))


def is_right(shown: object, truth: Truth) -> bool:
    # A high CPU steal has a mark, and must be right all the same.
    if isinstance(shown, str) and (marked := re.fullmatch(r"⚠ ([\d.]+)", shown)):
        shown = float(marked[1])
    if isinstance(truth, Between):
        return isinstance(shown, int | float) and truth.low <= shown <= truth.high
    return shown in truth if isinstance(truth, set) else bool(shown == truth)


def percentile(values: list[float], fraction: float) -> float:
    return sorted(values)[math.ceil(fraction * len(values)) - 1]


class Measured:
    """What happened in the measured time, according to the cluster and to the raw samples."""

    def __init__(self, case: Case, cluster: script.Cluster, results: Path) -> None:
        self.case = case
        self.start = cluster.sends[0].arrived + (WARMUP_S if case.duration_s else 0)
        self.seconds = case.duration_s or cluster.completions[-1].at - self.start
        self.completions = [completion for completion in cluster.completions if self.contains(completion.at)]
        self.sends = [completion.send for completion in self.completions]
        self.earlier_sends = sum(completion.at < self.start for completion in cluster.completions)
        polls = sum(map(self.contains, cluster.polls))
        self.operations = len(self.sends) + polls
        self.counts = {"send": len(self.sends), "inbox": polls, "all": self.operations}
        # A message counts if a poll can still find it: the last 600 ms are left out.
        polled = [send for send in cluster.sends if 0 <= send.arrived - self.start < self.seconds - 0.6]
        self.delivery_ms = [(at - send.arrived) * 1000 for send in polled for at in send.delivered.values()]
        with next((results / "samples").iterdir()).open() as file:
            self.samples = list(csv.DictReader(file))

    def contains(self, moment: float) -> bool:
        return 0 <= moment - self.start <= self.seconds

    def times_ms(self, op: str, column: str = "response_us") -> list[float]:
        return [int(sample[column]) / 1000 for sample in self.samples if op in ("all", sample["op"])]

    def latency(self, name: str, column: str = "response_us", op: str | None = None) -> Truth:
        def truth(row: dict[str, Any]) -> Between:
            times = self.times_ms(op or row.get("op", "all"), column)
            return near(percentile(times, PERCENTILES[name]), 0.002)

        return truth

    def throughput(self, row: dict[str, Any]) -> Between:
        # An operation at each end of the measured time may fall on either side.
        count = self.counts[row.get("op", "all")]
        return near(count / self.seconds, TOLERANCE + 2 / count)

    def cpu_s(self, replica: int) -> float:
        return len(self.sends) * script.CPU_S[replica] + self.seconds * script.IDLE_CORES

    def peak_mb(self, replicas: list[int]) -> float:
        # The first scrape that counts is at the end of the first second.
        first = sum(completion.at <= self.start + 1 for completion in self.completions)
        counts = [self.earlier_sends + sends for sends in (first, len(self.sends))]
        return max(sum(script.memory_bytes(replica, count) for replica in replicas) for count in counts) / 1e6

    def of_cluster(self, truth: Truth) -> Truth:
        """A sum over only some replicas must be a dash."""
        return truth if self.case.targets == len(script.REPLICAS) else None


def metric_truths(run: Measured) -> dict[str, Truth]:
    """Returns the truth of each metric of `telegraft table`."""
    sends, cpu_s = len(run.sends), sum(map(run.cpu_s, script.REPLICAS))
    return {
        "throughput": run.throughput,
        "mean": near(mean(run.times_ms("all")), 0.002),
        **{name.replace("999", "99.9"): run.latency(name, op="all") for name in PERCENTILES},
        "error-rate": 0,
        "data-rate": near(sum(len(send.body) for send in run.sends) / run.seconds / 1e6),
        "cpu": run.of_cluster(near(cpu_s / run.seconds)),
        "memory": run.of_cluster(near(run.peak_mb(list(script.REPLICAS)), 0.005)),
        "cpu-per-op": run.of_cluster(near(cpu_s / run.operations * 1e6)),
        "fsyncs-per-op": near(script.FSYNCS_PER_SEND * sends / run.operations),
        "messages-per-op": run.of_cluster(near(sum(script.RAFT_MESSAGES.values()) * sends / run.operations)),
        "delivery-latency": near(percentile(run.delivery_ms, 0.5)) if run.delivery_ms else None,
    }


def column_truths(run: Measured) -> dict[str, dict[str, Truth]]:
    """Returns the truth of each column by its table."""
    metrics, case, sends = metric_truths(run), run.case, len(run.sends)
    first, last = run.completions[0], run.completions[-1]
    generator_cores = near((last.generator_cpu_s - first.generator_cpu_s) / (last.at - first.at), 0.3)
    has_followers = case.targets > 1
    lag, staleness = (script.LAG_ENTRIES, script.STALE_ENTRIES) if has_followers else (None, None)
    # Only a planned end has a last moment, in which the leader changes.
    elections = 1 if case.duration_s else 0
    cpu_s = sum(map(run.cpu_s, script.REPLICAS))
    bytes_per_send = mean(len(send.body) for send in run.sends)
    any_time = Between(0, run.seconds * 1000)

    def count(row: dict[str, Any]) -> int:
        return len(run.times_ms(row.get("op", "all")))

    def offered(row: dict[str, Any]) -> Between | None:
        is_whole_load = row["op"] == "all" or not case.more
        return near(count(row) / run.seconds) if is_whole_load else None

    def latencies(column: str) -> dict[str, Truth]:
        return {f"{name}_ms": run.latency(name, column) for name in PERCENTILES} | {"count": count}

    def delivery(name: str) -> Between | None:
        return near(percentile(run.delivery_ms, PERCENTILES[name]), 0.1) if run.delivery_ms else None

    return {
        "summary": {"ops_per_s": run.throughput, "seen_p50_ms": delivery("p50"), **latencies("response_us")},
        "throughput": {"pooled_per_s": run.throughput, "typical_per_s": run.throughput},
        "latency": latencies("response_us"),
        "latency-typical": latencies("response_us"),
        "service-time": latencies("service_us"),
        "open-loop": {
            "offered_per_s": offered,
            "achieved_per_s": run.throughput,
            **{f"{kind}_{name}_ms": run.latency(name, f"{kind}_us") for kind in KINDS for name in ("p50", "p99")},
        },
        "consistency": {
            "leader_changes": elections,
            "lag_p50_entries": lag,
            "lag_max_entries": lag,
            "stale_p50_entries": staleness,
            "stale_max_entries": staleness,
            "stale_max_ms": None,
        },
        "efficiency": {
            "ops_per_cpu_s": run.of_cluster(near(run.operations / cpu_s)),
            "cluster_cpu_cores": metrics["cpu"],
            "generator_cpu_cores": generator_cores,
            "log_bytes_per_message": near(bytes_per_send + script.LOG_OVERHEAD_BYTES),
            "messages_per_fdatasync": near(1 / script.FSYNCS_PER_SEND),
            "leader_cpu_us": near(run.cpu_s(script.LEADER) / run.operations * 1e6),
            "memory_mb": metrics["memory"],
        },
        "delivery": {
            **{f"seen_{name}_ms": delivery(name) for name in ("p50", "p99", "max")},
            "send_p50_ms": run.latency("p50", op="send"),
            "deliveries": near(len(run.delivery_ms)),
            "never": 0,
            "cluster_cpu_cores": metrics["cpu"],
        },
        "stages": {
            f"{stage.replace('replication', 'commit')}_mean_ms": near(ms, 0.001)
            for stage, ms in script.STAGE_MS.items()
        },
        "actors": {
            "ops_per_s": run.throughput,
            "depth": script.MAILBOX_DEPTH,
            "batch": near(mean(send.batch for send in run.sends)),
            "refusals_per_s": near(script.REFUSALS_PER_SEND * sends / run.seconds),
            "heartbeat_ms": near(script.HEARTBEAT_MS, 0.002),
            "elections": elections,
            "p99_ms": run.latency("p99"),
            "lag_entries": lag,
            "syncs_per_s": near(script.FSYNCS_PER_SEND * sends / run.seconds),
        },
        "validity": {
            "generator_cpu_cores": generator_cores,
            "limit": DISK if case.arrival == CLOSED else "nothing",
            # These are read from the generator's timers and from the kernel, and no formula derives them.
            **dict.fromkeys(("schedule_lag_ms", "queue_ms"), None if case.arrival == CLOSED else any_time),
            "generator_delay_ms": any_time,
            **dict.fromkeys(("machine_busy_percent", "machine_stolen_percent"), Between(0, 100)),
        },
        "every-run": {
            "ok_per_s": run.throughput,
            "ok": count,
            **dict.fromkeys(("failed", "unknown", "unfinished", "retries"), 0),
        },
    }


def numeric_columns(table: dict[str, Any]) -> list[str]:
    return [column["key"] for column in table["columns"] if column["kind"] == "number"]


def is_tested_elsewhere(table: str, key: str) -> bool:
    return any(key in tables.get(table, "").split() for tables in TESTED_ELSEWHERE.values())


class Telegraft:
    def __init__(self, program: Path) -> None:
        self.program = program.resolve()

    async def output(self, *words: object) -> str:
        """Returns the standard output, which is empty after an error."""
        pipes: dict[str, Any] = {"stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
        process = await asyncio.create_subprocess_exec(self.program, *map(str, words), **pipes)
        return (await process.communicate())[0].decode()

    async def tables(self, results: Path) -> dict[str, Any]:
        with tempfile.TemporaryDirectory() as out:
            report = json.loads(await self.output("report", results, "--json", "--out", out))
        return dict(report["tables"])

    async def metric_names(self, results: Path) -> list[str]:
        listing = await self.output("table", results, "--list")
        return listing.split("Metrics:")[1].split("\n\n")[0].replace(",", " ").split()

    async def metric(self, results: Path, name: str) -> object:
        text = await self.output("table", results, "--metric", name, "--format", "json")
        if not text:
            return None
        table = json.loads(text)
        return table["rows"][0][numeric_columns(table)[0]]

    async def load(self, case: Case, directory: Path) -> Measured:
        population = "population = { users = 2, rooms = 1, rooms_per_user = 1 }"
        # With `overload`, the report has the table on the consensus actor.
        lines = [f"message_bytes = {case.sizes}", f"arrival = {{ {case.arrival} }}", population, "overload = true"]
        (directory / "case.toml").write_text("\n".join([*lines, "operations.send = {}", case.more]))
        cluster = script.Cluster(WARMUP_S + case.duration_s if case.duration_s else math.inf)
        servers = await cluster.listen()
        length = f"--warmup {WARMUP_S}s --duration {case.duration_s}s" if case.duration_s else BY_COUNT
        words = [*length.split(), "--target", ",".join(cluster.urls[: case.targets]), "--no-audit", "--samples"]
        pipes: dict[str, Any] = {"stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE}
        process = await asyncio.create_subprocess_exec(
            self.program, "load", "case.toml", *words, "--out", "results", cwd=directory, **pipes
        )
        cluster.generator_pid = process.pid
        _, errors = await asyncio.wait_for(process.communicate(), 60)
        for server in servers:
            server.close()
        if process.returncode != 0:
            raise FailedRunError(errors.decode())
        return Measured(case, cluster, directory / "results")


class FailedRunError(Exception):
    """`telegraft load` has failed, or its run is invalid."""


def compare(name: str, shown: object, truth: Truth, row: dict[str, Any]) -> Iterator[str]:
    truth = truth(row) if callable(truth) else truth
    if not is_right(shown, truth):
        yield f"{name} is {'a dash' if shown is None else shown}, and not {'a dash' if truth is None else truth}"


async def wrong_numbers(telegraft: Telegraft, case: Case, directory: Path) -> list[str]:
    try:
        run = await telegraft.load(case, directory)
    except FailedRunError as error:
        return [str(error)]
    results = directory / "results"
    wrong: list[str] = []
    metrics = metric_truths(run)
    wrong += [f"{name} has no known answer" for name in await telegraft.metric_names(results) if name not in metrics]
    for name, truth in metrics.items():
        wrong += compare(name, await telegraft.metric(results, name), truth, {})
    tables, columns = await telegraft.tables(results), column_truths(run)
    for name, table in tables.items():
        truths = columns.get(name, {})
        wrong += [f"{name}/{key} has no known answer" for key in numeric_columns(table) if key not in truths]
        for row in table["rows"]:
            for key in truths.keys() & row.keys():
                wrong += compare(f"{name}/{key}", row[key], truths[key], row)
    # A table leaves out a column that has only dashes.
    for name in ALWAYS_COMPLETE:
        missing = columns[name].keys() - tables[name]["rows"][0].keys()
        wrong += [f"{name}/{key} is missing" for key in missing if columns[name][key] is not None]
    return wrong


async def check_case(telegraft: Telegraft, case: Case) -> list[str]:
    for _ in range(TRIES):
        with tempfile.TemporaryDirectory() as directory:
            wrong = await wrong_numbers(telegraft, case, Path(directory))
        if not wrong:
            break
    return wrong


async def check_committed_runs(telegraft: Telegraft) -> list[str]:
    """Returns the metrics and columns of the committed runs' reports that no test has an answer for."""
    with tempfile.TemporaryDirectory() as directory:
        run = await telegraft.load(CASES[0], Path(directory))
    known = column_truths(run) | {"metrics": metric_truths(run)}
    found = set()
    for name in COMMITTED_RUNS:
        results = ROOT / "results" / name
        found |= {("metrics", metric) for metric in await telegraft.metric_names(results)}
        for table_name, table in (await telegraft.tables(results)).items():
            found |= {(table_name, key) for key in numeric_columns(table)}
    unknown = [(table, key) for table, key in found if key not in known.get(table, {})]
    wrong = [
        f"{table}/{key} has no known answer" for table, key in sorted(unknown) if not is_tested_elsewhere(table, key)
    ]
    return wrong + [f"{file} does not exist" for file in TESTED_ELSEWHERE if not (ROOT / file).exists()]


async def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("telegraft", type=Path, help="the binary")
    parser.add_argument("only", nargs="?", default="", help="run only the checks with this text in their name")
    options = parser.parse_args()
    telegraft = Telegraft(options.telegraft)
    checks = {case.name: partial(check_case, telegraft, case) for case in CASES}
    checks["columns of the committed runs"] = partial(check_committed_runs, telegraft)
    names = [name for name in checks if options.only in name]
    if not names:
        parser.error(f"no check has {options.only!r} in its name")
    failed = 0
    for name in names:
        wrong = await checks[name]()
        print(f"{name}: {'WRONG' if wrong else 'right'}", *wrong, sep="\n  ", flush=True)
        failed += bool(wrong)
    print(f"{len(names) - failed} passed, {failed} failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(asyncio.run(main()))
