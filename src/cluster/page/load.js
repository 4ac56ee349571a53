// A light load from this page, and its chart.

import { sleep, state } from "./cluster.js";
import { find, grouped, shape, write } from "./dom.js";
import { addEvent } from "./events.js";
import { complain, tell } from "./notice.js";
import { join, reach, send } from "./send.js";

/** @import {Joined} from "./send.js" */

/** The load from one start to its stop. `open` counts the sends that wait for a leader or a response, and `sent` those
 * of them that have left the page. `timedOut` counts the sends with an unknown outcome since the last acknowledgement.
 * @typedef {{joined: Joined, timers: number[], open: number, sent: number, timedOut: number}} Run */

/** Sends are due in bursts: 100 a second in all. */
const BURST = 5;
const BURST_MS = 50;
/** The most sends that wait for a leader or an answer. Further ones are left out. */
const MAX_OPEN = 500;
/** How long the last sends may take after a stop before they count as unacknowledged. */
const LAST_RESPONSE_MS = 500;
/** The time of one point of the chart, and of the whole chart. */
const POINT_MS = 500;
const CHART_MS = 60_000;

/** The acknowledged sends and their longest response time, by the end of their half second.
 * @type {{at: number, rate: number, ms: number | null}[]} */
let points = [];
/** The response times since the last point.
 * @type {number[]} */
let times = [];
/** @type {Run | undefined} */
let running;

/** A send that fails shows as a lower rate.
 * @type {(run: Run) => Promise<void>} */
async function sendOne(run) {
  const due = performance.now();
  const leader = await reach().catch(() => undefined);
  // The load may have been stopped while the send waited for a leader.
  if (!leader || run !== running) return;
  run.sent++;
  const { status } = await send(leader, run.joined, "a message of the load");
  run.sent--;
  if (status === 504) run.timedOut++;
  if (status >= 400) return;
  // Once an entry is committed, all earlier ones are committed or lost.
  run.timedOut = 0;
  if (run === running) times.push(performance.now() - due);
}

/** @type {() => Promise<void>} */
async function start() {
  const joined = await join("load", "load");
  if (running) return;
  /** @type {Run} */
  const run = { joined, timers: [], open: 0, sent: 0, timedOut: 0 };
  const burst = () => {
    for (let nth = 0; nth < BURST && run.open < MAX_OPEN; nth++) {
      run.open++;
      sendOne(run).finally(() => run.open--);
    }
  };
  let last = performance.now();
  const point = () => {
    const at = performance.now();
    points.push({ at, rate: (times.length * 1000) / (at - last), ms: times.length > 0 ? Math.max(...times) : null });
    points = points.filter((point) => at - point.at <= CHART_MS);
    [last, times] = [at, []];
  };
  times = [];
  run.timers = [setInterval(burst, BURST_MS), setInterval(point, POINT_MS)];
  running = run;
}

/** @type {() => void} */
export function stop() {
  running?.timers.forEach((timer) => clearInterval(timer));
  running = undefined;
}

/** Stops the load, and says if replicas may still commit some of its sends.
 * @type {(run: Run) => Promise<void>} */
async function stopAndTell(run) {
  stop();
  await sleep(LAST_RESPONSE_MS);
  const unacknowledged = run.sent + run.timedOut;
  if (unacknowledged === 0) return;
  const news = `The load has stopped. Unacknowledged sends that the replicas may still commit: ${grouped(unacknowledged)}.`;
  tell(news);
  addEvent("outcome", news);
}

/** Returns 1, 2 or 5 times a power of ten, at least `value`.
 * @type {(value: number) => number} */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 5].find((step) => step * power >= value) ?? 10);
}

/** @type {() => void} */
export function drawChart() {
  const chart = find("#chart");
  const [now, { width, height }] = [performance.now(), chart.getBoundingClientRect()];
  /** @type {(age: number) => number} */
  const x = (age) => width * (1 - age / CHART_MS);
  const shown = points.filter((point) => now - point.at <= CHART_MS);
  const panels = [
    { name: "rate", label: "acknowledged sends/s", least: 100, values: shown.map((point) => point.rate) },
    { name: "latency", label: "max latency in ms", least: 10, values: shown.map((point) => point.ms) },
  ];
  const high = (height - 16) / 2;
  const shapes = panels.flatMap(({ name, label, least, values }, nth) => {
    const most = roundUp(Math.max(least, ...values.map((value) => value ?? 0)));
    const [top, bottom] = [nth * high + 20, (nth + 1) * high - 2];
    // The line has a gap where nothing was measured.
    const steps = values.map((value, at) => {
      const goesOn = at > 0 && values[at - 1] !== null && shown[at].at - shown[at - 1].at < 4 * POINT_MS;
      return value === null ? "" : `${goesOn ? "L" : "M"}${x(now - shown[at].at)} ${bottom - (value / most) * (bottom - top)}`;
    });
    return [
      shape("text", { x: 0, y: top - 6 }, `${label}, 0 to ${grouped(most)}`),
      ...[top, bottom].map((y) => shape("line", { x1: 0, x2: width, y1: y, y2: y })),
      shape("path", { class: name, d: steps.join("") }),
    ];
  });
  const faults = state.cluster.events.filter((event) => event.kind === "fault" && event.age_ms <= CHART_MS);
  chart.replaceChildren(
    ...shapes,
    ...faults.map(({ age_ms }) => shape("line", { class: "fault", x1: x(age_ms), x2: x(age_ms), y1: 20, y2: 2 * high })),
    shape("text", { x: 0, y: height - 2 }, `a minute ago${faults.length > 0 ? "; dashed lines are faults" : ""}`),
    shape("text", { class: "end", x: width, y: height - 2 }, "now"),
  );
  write(find("#load"), running ? "Stop load" : "Start load");
  write(find("#rates"), running ? "at 100 sends/s" : "is off");
}

find("#load").addEventListener("click", () => (running ? stopAndTell(running) : start().then(() => tell(), complain)));
