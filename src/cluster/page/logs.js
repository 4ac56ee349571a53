// Draws each replica's log as a strip of entries. All strips have the same indexes above each other.

import { fill, find, grouped, make, termClass } from "./dom.js";

/** @import {Status} from "./cluster.js" */

/** An index, or null for those that are left out.
 * @typedef {number | null} Column */

const SHOWN_ENTRIES = 20;

/** Chooses the newest indexes. If the logs or their committed parts end far apart, each end gets a share of the columns.
 * @type {(logs: Status[]) => Column[]} */
export function chooseColumns(logs) {
  const ends = logs.flatMap((log) => [log.last_index, log.commit_index]).filter((end) => end > 0);
  const newest = Math.max(SHOWN_ENTRIES, ...ends);
  const starts = ends.every((end) => newest - end < SHOWN_ENTRIES) ? [newest] : ends.sort((one, other) => other - one);
  /** @type {Set<number>} */
  const chosen = new Set();
  for (let back = 0; back < SHOWN_ENTRIES; back++) {
    for (const start of starts) if (start > back && chosen.size < SHOWN_ENTRIES) chosen.add(start - back);
  }
  const indexes = [...chosen].sort((one, other) => one - other);
  return indexes.flatMap((index, nth) => (nth > 0 && indexes[nth - 1] < index - 1 ? [null, index] : [index]));
}

/** Writes the indexes above the strips. One that is wider than its column takes the next ones too.
 * @type {(columns: Column[]) => void} */
export function drawRuler(columns) {
  let free = 0;
  const labels = columns.map((index, nth) => {
    if (index === null || nth < free) return make("li", {});
    const width = Math.ceil(grouped(index).length / 2);
    // The last column has the newest entry, and a label must not reach beyond it.
    if (nth + width > columns.length) return make("li", {});
    free = nth + width + (width > 1 && columns[nth + width - 1] !== null ? 1 : 0);
    return make("li", { className: width > 1 ? "long" : "" }, grouped(index));
  });
  fill(find("#ruler"), labels);
}

/** @type {(log: Status | undefined, index: Column) => HTMLElement} */
function cell(log, index) {
  if (index === null) return make("li", {}, "…");
  const term = log?.log_terms?.find((it) => it.first_index <= index && index <= it.last_index)?.term;
  if (!log || term === undefined) {
    // The replica has dropped this entry, or it is older than the terms that the replica reports.
    const isOld = log !== undefined && index <= log.commit_index;
    return make("li", { className: "absent", ariaHidden: "true" }, isOld ? "·" : "");
  }
  const isCommitted = index <= log.commit_index;
  const isReplaced = log.discarded !== undefined && log.discarded.first_index <= index && index <= log.discarded.last_index;
  const className = `entry ${termClass(term)}${isCommitted ? "" : " uncommitted"}${isReplaced ? " replaced" : ""}`;
  const state = `${isCommitted ? "committed" : "not known to be committed"}${isReplaced ? ", overwrote another" : ""}`;
  const title = `Entry ${grouped(index)} of term ${term}: ${state}`;
  return make("li", { className, title, ariaLabel: title }, String(term));
}

/** @type {(strip: HTMLElement, log: Status | undefined, columns: Column[]) => void} */
export function drawLog(strip, log, columns) {
  fill(strip, columns.map((index) => cell(log, index)));
}
