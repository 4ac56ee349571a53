// Shows the replicas, their links and the events, and passes the buttons on to the launcher.

import { follow } from "./chat.js";
import { ask, complain, find, shape, sleep, state, write } from "./cluster.js";
import { drawChart, stop } from "./load.js";

/** @import {Cluster, Replica} from "./cluster.js" */

const POLL_MS = 200;

/** @type {Map<number, HTMLElement>} */
const cards = new Map();
let lastEvent = 0;

/** @type {(order: {action: string | undefined, replica?: number}) => Promise<void>} */
const order = (order) => ask("/do", order).then(() => complain(), complain);

/** Returns the class of a replica's card and circle.
 * @type {(replica: Replica) => string} */
function look({ status }) {
  return !status ? "halted" : status.role === "leader" ? "leader" : "";
}

/** @type {(replica: Replica) => string} */
function role({ id, process, status, is_cut_off }) {
  if (!status) return process === "running" ? "no answer" : process;
  if (!status.members.some((member) => member.id === id)) return "joining";
  return `${is_cut_off ? "cut off" : status.role}, term ${status.term}`;
}

/** @type {(id: number) => HTMLElement} */
function newCard(id) {
  const template = /** @type {HTMLTemplateElement} */ (find("#replica"));
  const card = /** @type {HTMLElement} */ (find("article", template.content).cloneNode(true));
  card.id = `replica-${id}`;
  write(find("h3", card), `Replica ${id}`);
  find(".messages", card).ariaLabel = `Messages at replica ${id}`;
  for (const button of card.querySelectorAll("button")) {
    button.addEventListener("click", () => {
      if (button.ariaDisabled !== "true") order({ action: button.dataset.action, replica: id });
    });
  }
  cards.set(id, card);
  return find("#replicas").appendChild(card);
}

/** Updates a card in place, so that the keyboard's focus stays.
 * @type {(replica: Replica, longest: number) => void} */
function drawReplica(replica, longest) {
  const card = cards.get(replica.id) ?? newCard(replica.id);
  card.className = look(replica);
  write(find(".role", card), role(replica));
  for (const row of card.querySelectorAll("dd")) {
    const index = replica.status?.[/** @type {"last_index"} */ (row.dataset.index)];
    /** @type {HTMLMeterElement} */ (find("meter", row)).value = (index ?? 0) / longest;
    write(find("span", row), index?.toLocaleString("en") ?? "–");
  }
  const isDown = replica.process === "down";
  const buttons = [
    ["kill", "Kill"],
    ["restart", isDown ? "Start" : "Restart"],
    replica.process === "paused" ? ["resume", "Resume"] : ["pause", "Pause"],
    replica.is_cut_off ? ["reconnect", "Reconnect"] : ["cut-off", "Cut off"],
  ];
  card.querySelectorAll("button").forEach((button, nth) => {
    const [action, label] = buttons[nth];
    button.dataset.action = action;
    button.ariaLabel = `${label} replica ${replica.id}`;
    button.ariaDisabled = String(isDown && (action === "kill" || action === "pause"));
    write(button, label);
  });
  follow(find(".messages", card), replica);
}

/** Draws the replicas in a circle. The leader's links are strong, and cut ones are dotted.
 * @type {(cluster: Cluster) => void} */
function drawLinks({ replicas, leader }) {
  const nodes = replicas.map((replica, nth) => {
    const angle = (2 * Math.PI * nth) / replicas.length;
    return { replica, x: 120 + 95 * Math.sin(angle), y: 95 - 74 * Math.cos(angle) };
  });
  const lines = nodes.flatMap((one, nth) =>
    nodes.slice(0, nth).map((other) => {
      const ends = [one.replica, other.replica];
      const kinds = {
        cut: ends.some((end) => end.is_cut_off),
        dead: ends.some((end) => !end.status),
        replicates: ends.some((end) => end.id === leader),
      };
      const kind = Object.entries(kinds).find(([, holds]) => holds)?.[0] ?? "";
      return shape("line", { class: kind, x1: one.x, y1: one.y, x2: other.x, y2: other.y });
    }),
  );
  const circles = nodes.flatMap(({ replica, x, y }) => [
    shape("circle", { class: look(replica), cx: x, cy: y, r: 17 }),
    shape("text", { x, y }, String(replica.id)),
  ]);
  find("#links").replaceChildren(...lines, ...circles);
}

/** @type {(cluster: Cluster) => void} */
function draw(cluster) {
  const { replicas, leader, events } = cluster;
  const longest = Math.max(1, ...replicas.map((replica) => replica.status?.last_index ?? 0));
  replicas.forEach((replica) => drawReplica(replica, longest));
  for (const [id, card] of cards) {
    if (replicas.every((replica) => replica.id !== id) && cards.delete(id)) card.remove();
  }
  const list = find("#events");
  for (const { number, age_ms, kind, text } of events.filter((event) => event.number > lastEvent)) {
    const [item, time] = [document.createElement("li"), document.createElement("small")];
    time.append(new Date(Date.now() - age_ms).toLocaleTimeString("en-GB"));
    item.className = kind;
    item.append(time, " ", text);
    list.prepend(item);
    list.children[events.length]?.remove();
    lastEvent = number;
  }
  const running = replicas.filter((replica) => replica.process === "running").length;
  const who = leader === null ? "No replica leads" : `Replica ${leader} leads`;
  write(find("#summary"), `${who}. Running: ${running} of ${replicas.length}.`);
  drawLinks(cluster);
  drawChart();
}

/** @type {() => Promise<never>} */
async function poll() {
  for (let hasFailed = false; ; await sleep(hasFailed ? 1000 : POLL_MS)) {
    try {
      Object.assign(state, await ask("/state"));
      if (hasFailed) complain();
      hasFailed = false;
      draw(state.cluster);
    } catch (error) {
      hasFailed = true;
      stop();
      write(find("#summary"), "Not connected.");
      complain(error);
    }
  }
}

find("#add").addEventListener("click", () => order({ action: "add" }));
// A cluster that is started again has another token, and perhaps other rooms.
addEventListener("hashchange", () => location.reload());
poll();
