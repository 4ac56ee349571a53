// Draws a row for each replica: its role, its timer, its buttons, its log and its messages.

import { countReached, order, state, votersOf } from "./cluster.js";
import { find, grouped, termClass, write } from "./dom.js";
import { chooseColumns, drawLog, drawRuler } from "./logs.js";
import { drawMessages } from "./messages.js";

/** @import {Replica, Status} from "./cluster.js" */

/** Each replica's row, and the last status that it has given.
 * @type {Map<number, {element: HTMLElement, last?: Status}>} */
const rows = new Map();

/** Returns the classes of a replica's row and circle.
 * @type {(replica: Replica) => string} */
export function look({ status }) {
  return status ? `${termClass(status.term)} ${status.role}` : "halted";
}

/** @type {(replica: Replica) => string} */
function role({ id, process, status, is_cut_off, is_split_off }) {
  const link = is_cut_off ? ", isolated" : is_split_off ? ", partitioned" : "";
  if (!status) return (process === "running" ? "no response" : process) + link;
  if (!status.members.some((member) => member.id === id)) return `joining${link}`;
  return `${status.role}, term ${status.term}${link}`;
}

/** Explains what a replica is waiting for, or else counts its entries.
 * @type {(replica: Replica, last: Status | undefined) => string} */
function note(replica, last) {
  const { status } = replica;
  if (!status) return last ? "Last known log." : "";
  if (status.pre_vote) return "It keeps its term until a majority would elect it (pre-vote).";
  const voters = votersOf(status);
  const reached = countReached(replica, voters);
  if (status.role === "leader" && 2 * reached <= voters.length) {
    return `It reaches ${reached} of ${voters.length} voters, so it cannot commit.`;
  }
  const [written, committed, applied] = [status.last_index, status.commit_index, status.applied_index].map(grouped);
  // The commit index is not stored, so a replica forgets it in a restart.
  if (status.commit_index === 0 && status.last_index > 0) return `${written} written. Commit index not yet known.`;
  return `${written} written, ${committed} committed, ${applied} applied`;
}

/** Shows the time that a replica has reported. At normal speed, heartbeats would outdate it before it is drawn.
 * @type {(timer: HTMLElement, replica: Replica) => void} */
function drawTimer(timer, { status }) {
  const { is_slow, election_timeout_ms } = state.cluster;
  const leftMs = is_slow ? status?.election_timer_ms : undefined;
  timer.hidden = leftMs === undefined;
  if (leftMs === undefined) return;
  write(timer, `timeout in ${(leftMs / 1000).toFixed(1)} s`);
  timer.style.backgroundSize = `${100 * Math.min(1, leftMs / election_timeout_ms[1])}% 4px, 100% 4px`;
}

/** @type {(id: number) => HTMLElement} */
function newRow(id) {
  const template = /** @type {HTMLTemplateElement} */ (find("#replica"));
  const row = /** @type {HTMLElement} */ (find("article", template.content).cloneNode(true));
  row.id = `replica-${id}`;
  write(find("h3", row), `Replica ${id}`);
  find(".log", row).ariaLabel = `Log of replica ${id}`;
  find(".messages", row).ariaLabel = `Messages at replica ${id}`;
  for (const button of row.querySelectorAll("button")) {
    button.addEventListener("click", () => {
      if (button.ariaDisabled !== "true") order({ action: button.dataset.action, replica: id });
    });
  }
  return find("#replicas").appendChild(row);
}

/** @type {(row: HTMLElement, replica: Replica) => void} */
function drawButtons(row, replica) {
  const isDown = replica.process === "down";
  const buttons = [
    ["kill", "Kill"],
    ["restart", isDown ? "Start" : "Restart"],
    replica.process === "paused" ? ["resume", "Resume"] : ["pause", "Pause"],
    replica.is_cut_off ? ["reconnect", "Reconnect"] : ["cut-off", "Isolate"],
  ];
  row.querySelectorAll("button").forEach((button, nth) => {
    const [action, label] = buttons[nth];
    button.dataset.action = action;
    button.ariaLabel = `${label} replica ${replica.id}`;
    button.ariaDisabled = String(isDown && (action === "kill" || action === "pause"));
    write(button, label);
  });
}

/** Updates the rows in place, so that the keyboard's focus stays.
 * @type {(replicas: Replica[]) => void} */
export function drawReplicas(replicas) {
  for (const [id, { element }] of rows) {
    if (replicas.every((replica) => replica.id !== id) && rows.delete(id)) element.remove();
  }
  const shown = replicas.map((replica) => {
    const row = rows.get(replica.id) ?? { element: newRow(replica.id), last: undefined };
    row.last = replica.status ?? row.last;
    rows.set(replica.id, row);
    return { replica, ...row };
  });
  const columns = chooseColumns(shown.flatMap(({ last }) => last ?? []));
  drawRuler(columns);
  for (const { replica, element, last } of shown) {
    element.className = look(replica);
    write(find(".role", element), role(replica));
    write(find(".note", element), note(replica, last));
    drawTimer(find(".timer", element), replica);
    drawButtons(element, replica);
    drawLog(find(".log", element), last, columns);
    drawMessages(find(".messages", element), replica);
  }
}
