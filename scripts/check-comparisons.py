#!/usr/bin/env python3
"""Recomputes the intervals and verdicts of `telegraft compare` with SciPy.

The argument is the program. The trials are those of a measured exam, with stalls added to some. The script checks:
- the interval of each percentile: Student's on the logarithms of the trials' own, and their gap to the pooled one;
- the interval of each ratio, with and without pairs, plain and with Bonferroni's correction;
- the interval of the difference in stalled trials;
- that each verdict follows from its interval.

Exit code: 0 if everything agrees, 1 if something differs (one line each), 2 for wrong arguments.
"""

import argparse
import csv
import json
import math
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

# The type checker runs without these two packages.
import numpy as np  # type: ignore[import-not-found, unused-ignore]
from scipy import stats  # type: ignore[import-not-found, import-untyped, unused-ignore]

EXAM = Path(__file__).parent.parent / "analysis/tests/data/measured/many-trials/exam"
# The number of replicas of each side, and the trials that get a stall.
SIDES = {"1": [2], "3": [1, 2, 3, 5, 8, 9]}
STALL_US = 900_000
# The largest relative error.
RELATIVE = 1e-6

Row = dict[str, str]
# What was compared, the program's value and SciPy's.
Checked = tuple[str, Any, Any]


def write_sides(place: Path) -> list[list[Row]]:
    """Writes a directory for each side, as if it were the same configuration, and one with both. Returns the sides' rows."""
    with open(EXAM / "runs.csv", newline="") as file:
        rows = list(csv.DictReader(file))
    sides = []
    for replicas, stalled in SIDES.items():
        side = [row for row in rows if row["run_id"].startswith(f"telegraft-{replicas}-write-heavy-t")]
        for row in side:
            if int(row["trial"]) in stalled:
                row["response_max_us"] = str(STALL_US)
        sides.append(side)
    same = [[row | {"replicas": "3", "config_hash": "0"} for row in side] for side in sides]
    for name, content in ("both", sides[0] + sides[1]), ("a", same[0]), ("b", same[1]):
        (place / name / "latency").mkdir(parents=True)
        with open(place / name / "runs.csv", "w", newline="") as file:
            table = csv.DictWriter(file, list(rows[0]))
            table.writeheader()
            table.writerows(content)
        tags = tuple(f"Tag={row['run_id']}/" for row in content)
        lines = (EXAM / "latency/totals.hlog").read_text().splitlines(keepends=True)
        (place / name / "latency/totals.hlog").write_text("".join(it for it in lines if it.startswith(("#", *tags))))
    return sides


def logarithms(side: list[Row], op: str, metric: str) -> Any:
    """Returns one number for each trial, whose mean is the logarithm of the figure. The trials are equally long."""
    own = np.array([float(row[metric]) for row in side if row["op"] == op])
    return math.log(own.mean()) + own / own.mean() - 1 if metric == "ok_per_s" else np.log(own)


def difference(b: Any, a: Any, is_paired: bool, tests: int) -> tuple[float, float]:
    test = stats.ttest_rel(b, a) if is_paired else stats.ttest_ind(b, a, equal_var=False)
    low, high = test.confidence_interval(1 - 0.05 / tests)
    return float(low), float(high)


def interval_of_figure(pooled: float, logs: Any) -> tuple[float, float]:
    """Takes the logarithm of the figure of all trials together. A rate has no gap to the mean of `logs`."""
    t = stats.t.ppf(0.975, len(logs) - 1) / math.sqrt(len(logs))
    deviation, gap = logs.std(ddof=1), abs(pooled - logs.mean())
    low = max(pooled - t * (deviation + 2 * gap), min(pooled, logs.mean()) - t * deviation)
    return math.exp(low), math.exp(pooled + t * (deviation + 2 * min(gap, math.log(2))))


def check_row(row: Any, sides: list[list[Row]], is_paired: bool, tests: int) -> Iterator[Checked]:
    a, b = (logarithms(side, row["op"], row["metric"]) for side in sides)
    for side, logs in (row["a"], a), (row["b"], b):
        low, high = interval_of_figure(math.log(side["value"]), logs)
        yield "interval of a figure", side["low"], low
        yield "interval of a figure", side["high"], high
    low, high = map(math.exp, difference(b, a, is_paired, tests))
    yield "ratio", row["ratio"]["value"], math.exp(b.mean() - a.mean())
    yield "interval of a ratio", row["ratio"]["low"], low
    yield "interval of a ratio", row["ratio"]["high"], high
    yield "confidence", row["ratio_confidence"], 1 - 0.05 / tests
    is_seen = (low > 1 or high < 1) and (low < 1 / 1.02 or high > 1.02)
    yield "verdict", row["verdict"] in ("faster", "slower"), is_seen


def check_stalls(found: Any, sides: list[list[Row]], is_paired: bool) -> Iterator[Checked]:
    totals = [[row for row in side if row["op"] == "all"] for side in sides]
    a, b = (np.array([float(int(row["response_max_us"]) >= 100_000) for row in side]) for side in totals)
    low, high = difference(b, a, is_paired, 1)
    yield "rise of stalls", found["rise"]["value"], b.mean() - a.mean()
    yield "interval of stalls", found["rise"]["low"], low
    yield "interval of stalls", found["rise"]["high"], min(high, 1)
    yield "verdict on stalls", found["verdict"] == "slower", low > 0


def check(program: str, place: Path) -> Iterator[Checked]:
    sides = write_sides(place)
    by_replicas = ["both", "--by", "replicas"]
    for words, is_paired, tests in (
        (by_replicas, True, 1),
        ([*by_replicas, "--fail-on-regression", "5%"], True, 9),
        (["a", "b"], False, 9),
    ):
        command = [program, "compare", *words, "--format", "json"]
        answer = json.loads(subprocess.run(command, cwd=place, capture_output=True, check=False, timeout=60).stdout)
        yield "rows", len(answer["rows"]), 9
        for row in answer["rows"]:
            yield from check_row(row, sides, is_paired, tests)
        yield from check_stalls(answer["stalls"][0], sides, is_paired)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", metavar="PROGRAM", type=Path, help="the program `telegraft`")
    program = str(parser.parse_args().program.resolve())
    with tempfile.TemporaryDirectory() as place:
        checked = list(check(program, Path(place)))
    differ = [each for each in checked if not math.isclose(each[1], each[2], rel_tol=RELATIVE)]
    for what, found, expected in differ:
        print(f"{what} is {found}, and {expected} by SciPy", file=sys.stderr)
    print(f"comparisons: {len(differ)} of {len(checked)} figures differ")
    return 1 if differ else 0


if __name__ == "__main__":
    sys.exit(main())
