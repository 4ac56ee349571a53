#!/usr/bin/env python3
"""Compares the statistics of the analysis (`analysis/src/stats/`) with NumPy and SciPy.

The argument is the path of the compiled example `analysis/examples/statistics.rs`, which calculates
the results to compare together with `paired` and `pooled` in the same directory:
- Student's distribution: two-sided p-values and quantiles, from 0.3 to 10,000 degrees of freedom,
  down to probabilities of 1e-290.
- Welch's test on the logarithms of 2,000 pairs of samples: t, the degrees of freedom and p.
- The typical trial and the ratio of each pair, with their intervals.
- The paired t-test on the logarithms of 2,000 samples of pairs: the ratio, its interval and p.
- The pooled rates of 2,000 pairs of samples with stalls, and their ratios with and without pairs.
- Percentiles of merged histograms: they must match the order statistic ceil(q x n) of all latencies
  within the histograms' precision of 0.1 %.

All samples come from one fixed seed. Exit code: 0 if everything agrees, 1 if something differs (one
line each), 2 for wrong arguments.
"""

import argparse
import json
import math
import os
import subprocess
import sys

import numpy as np
import scipy
from scipy import stats

SEED = 20_260_301
PAIRS = 2_000
MERGED = 100

# The largest absolute and relative errors of p-values. Both must hold.
P_ABSOLUTE = 1e-9
P_RELATIVE = 1e-6
# The largest relative error of intervals, estimates, t and degrees of freedom.
RELATIVE = 1e-9
# The precision of a histogram with three significant digits.
HISTOGRAM = 1e-3

PER_MILLE = [1, 100, 500, 900, 950, 990, 999, 1000]


class Check:
    """Asks the program questions and compares its answers with SciPy's."""

    def __init__(self, program):
        self.program = program
        self.questions = []
        self.comparisons = []

    def ask(self, question, compare):
        """Adds a question. `compare` receives the answer and yields tuples (what, found, expected,
        agrees, error)."""
        self.questions.append(question)
        self.comparisons.append(compare)

    def run(self):
        asked = "".join(json.dumps(question) + "\n" for question in self.questions)
        finished = subprocess.run(
            [self.program], input=asked, capture_output=True, text=True, check=True
        )
        answers = [json.loads(line) for line in finished.stdout.splitlines()]
        if len(answers) != len(self.questions):
            raise ValueError(f"{len(self.questions)} questions, {len(answers)} answers")
        differ, worst, counts = [], {}, {}
        for question, answer, compare in zip(self.questions, answers, self.comparisons):
            for what, found, expected, agrees, error in compare(answer):
                counts[what] = counts.get(what, 0) + 1
                worst[what] = max(worst.get(what, 0.0), error)
                if not agrees:
                    differ.append(
                        f"{what} is {found!r}, and {expected!r} by SciPy: "
                        f"{json.dumps(question)[:300]}"
                    )
        for what, count in counts.items():
            print(f"{what}: {count} compared, at most {worst[what]:.1e} apart")
        return differ


def relative_error(found, expected):
    """Returns the relative error."""
    if found is None or not math.isfinite(found):
        return 0.0 if found == expected else math.inf
    if found == expected:
        return 0.0
    return abs(found - expected) / abs(expected) if expected != 0 else math.inf


def close(what, found, expected, relative=RELATIVE):
    error = relative_error(found, expected)
    return what, found, expected, error <= relative, error


def p_value(what, found, expected):
    error = relative_error(found, expected)
    agrees = found is not None and abs(found - expected) <= P_ABSOLUTE and error <= P_RELATIVE
    return what, found, expected, agrees, error


def ask_student(check, random):
    for _ in range(2_000):
        df = float(10 ** random.uniform(-0.5, 4))
        p = float(10 ** random.uniform(-290, math.log10(0.5)))
        t = float(-stats.t.ppf(p, df))
        if not math.isfinite(t) or t > 1e150:
            continue
        expected = float(2 * stats.t.sf(t, df))
        if expected > 0:
            check.ask(
                {"two_sided": {"t": t, "df": df}},
                lambda found, e=expected: [p_value("two-sided p", found, e)],
            )
    for _ in range(2_000):
        df = float(10 ** random.uniform(0, 4))
        p = float(random.choice([0.5 + random.uniform(0.001, 0.4999), random.uniform(1e-9, 0.499)]))
        expected = float(stats.t.ppf(p, df))
        check.ask(
            {"quantile": {"p": p, "df": df}},
            lambda found, e=expected: [close("quantile", found, e)],
        )


def draw_pair(random):
    """Draws two samples of 2 to 30 trials. Their scale is between 1e-3 and 1e9, their spread between
    0.01 % and 100 %, and their true means are equal or up to 100 % apart."""
    a_count, b_count = (int(n) for n in random.integers(2, 31, size=2))
    scale = 10 ** random.uniform(-3, 9)
    a_spread, b_spread = 10 ** random.uniform(-4, 0, size=2)
    if random.random() < 0.3:
        b_spread = a_spread
    change = random.choice([0.0, 10 ** random.uniform(-4, 0)])
    a = scale * np.exp(a_spread * random.standard_normal(a_count))
    b = scale * np.exp(change + b_spread * random.standard_normal(b_count))
    return a, b


def interval_of(value, half):
    return value * math.exp(-half), value * math.exp(half)


def ask_pairs(check, random):
    for _ in range(PAIRS):
        a, b = draw_pair(random)
        log_a, log_b = np.log(a), np.log(b)
        result = stats.ttest_ind(log_a, log_b, equal_var=False)

        def welch(found, result=result):
            # The statistic is only as exact as the difference of two logarithms.
            yield close("Welch's t", found["t"], float(result.statistic), 1e-7)
            yield close("degrees of freedom", found["df"], float(result.df))
            yield p_value("Welch's p", found["p"], float(result.pvalue))

        check.ask({"welch": {"a": a.tolist(), "b": b.tolist()}}, welch)
        ask_typical(check, a)
        error = math.sqrt(log_a.var(ddof=1) / len(a) + log_b.var(ddof=1) / len(b))
        value = math.exp(log_a.mean() - log_b.mean())
        half = float(stats.t.ppf(0.975, result.df)) * error
        enough = min(len(a), len(b)) >= 3
        low, high = interval_of(value, half) if enough else (None, None)
        check.ask(
            {"ratio": {"of": a.tolist(), "to": b.tolist()}},
            lambda found, value=value, low=low, high=high: estimate("ratio", found, value, low, high),
        )


def ask_paired(check, random):
    for _ in range(PAIRS):
        ratios, to = draw_pair(random)
        count = min(len(ratios), len(to))
        to = to[:count]
        of = to * ratios[:count] / ratios.mean() * random.choice([1.0, 1.01, 2.0])
        result = stats.ttest_rel(np.log(of), np.log(to))

        def compare(found, result=result, value=float(stats.gmean(of / to)), count=count):
            ends = map(math.exp, result.confidence_interval()) if count >= 3 else (None, None)
            interval = found["ratio"]["interval"] or {"low": None, "high": None}
            yield from estimate("paired ratio", found["ratio"] | interval, value, *ends)
            yield p_value("paired p", found["p"], float(result.pvalue))

        check.ask(list(zip(of.tolist(), to.tolist())), compare)


def ask_pooled(check, random):
    """The delta method makes a rate the mean of one number for each trial, so SciPy's t-tests apply."""
    for _ in range(PAIRS):
        per_s = draw_pair(random)
        if random.random() < 0.5:
            per_s = [side[: min(map(len, per_s))] for side in per_s]
        trials, logs, rates = [], [], []
        for side in per_s:
            seconds = random.uniform(0.3, 3, size=len(side))
            operations = side * seconds
            operations[1:] *= random.random(len(side) - 1) > 0.05
            rate = float(np.average(operations / seconds, weights=seconds))
            trials.append(list(zip(operations.tolist(), seconds.tolist())))
            logs.append(math.log(rate) + operations / operations.mean() - seconds / seconds.mean())
            rates.append(rate)

        def compare(found, logs=logs, rates=rates):
            def agrees(what, answer, value, test, count):
                ends = map(math.exp, test.confidence_interval()) if count >= 3 else (None, None)
                interval = answer["interval"] or {"low": None, "high": None}
                return estimate(what, answer | interval, value, *ends)

            yield from agrees("rate", found["rate"], rates[0], stats.ttest_1samp(logs[0], 0), len(logs[0]))
            tests = {"independent": stats.ttest_ind(*logs, equal_var=False)}
            if len(logs[0]) == len(logs[1]):
                tests["paired"] = stats.ttest_rel(*logs)
            for name, test in tests.items():
                yield from agrees(f"{name} rates", found[name]["ratio"], rates[0] / rates[1], test, min(map(len, logs)))
                yield p_value(f"{name} rates: p", found[name]["p"], float(test.pvalue))

        check.ask(trials, compare)


def ask_typical(check, trials):
    value = float(stats.gmean(trials))
    low = high = None
    if len(trials) >= 3:
        logs = np.log(trials)
        interval = stats.t.interval(0.95, len(logs) - 1, logs.mean(), stats.sem(logs))
        low, high = (math.exp(end) for end in interval)
    check.ask(
        {"typical": trials.tolist()},
        lambda found: estimate("typical trial", found, value, low, high),
    )


def estimate(what, found, value, low, high):
    yield close(what, found["value"], value)
    if low is None or found["low"] is None:
        both = (found["low"], found["high"])
        yield f"{what} without interval", both, (low, high), both == (low, high), 0.0
    else:
        yield close(f"{what}: interval", found["low"], low)
        yield close(f"{what}: interval", found["high"], high)


def ask_percentiles(check, random):
    for _ in range(MERGED):
        parts = []
        for _ in range(int(random.integers(1, 8))):
            median = 10 ** random.uniform(1.5, 5)
            draws = median * np.exp(random.uniform(0.1, 1.5) * random.standard_normal(
                int(random.integers(1, 2_000))))
            parts.append(np.maximum(1, np.rint(draws)).astype(int).tolist())
        latencies = np.sort(np.concatenate([np.asarray(part) for part in parts]))
        ranks = [-(-len(latencies) * q // 1000) for q in PER_MILLE]
        expected = [int(latencies[max(rank, 1) - 1]) for rank in ranks]

        def compare(found, expected=expected):
            for one, other in zip(found, expected, strict=True):
                yield close("percentile of merged histograms", one, other, HISTOGRAM)

        check.ask({"percentiles": {"parts": parts, "per_mille": PER_MILLE}}, compare)


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("program", metavar="PROGRAM", help="the example `statistics`, built")
    check = Check(parser.parse_args().program)
    random = np.random.default_rng(SEED)
    print(f"NumPy {np.__version__}, SciPy {scipy.__version__}, seed {SEED}")
    ask_student(check, random)
    ask_pairs(check, random)
    ask_percentiles(check, random)
    paired = Check(os.path.join(os.path.dirname(check.program), "paired"))
    ask_paired(paired, random)
    pooled = Check(os.path.join(os.path.dirname(check.program), "pooled"))
    ask_pooled(pooled, random)
    differ = []
    for each in (check, paired, pooled):
        try:
            differ += each.run()
        except (OSError, ValueError, subprocess.CalledProcessError) as error:
            reason = getattr(error, "stderr", None) or error
            print(f"{each.program} does not answer: {reason}", file=sys.stderr)
            return 1
    for line in differ[:50]:
        print(line, file=sys.stderr)
    print(f"{len(differ)} differ" if differ else "all agree")
    return 1 if differ else 0


if __name__ == "__main__":
    sys.exit(main())
