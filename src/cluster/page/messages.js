// Shows the messages that each replica has applied, from a subscription there.

import { state } from "./cluster.js";
import { find, grouped, make, write } from "./dom.js";
import { shownRoom } from "./room.js";
import { socketTo } from "./sockets.js";

/** @import {Replica} from "./cluster.js" */
/** @import {Message} from "./sockets.js" */

/** A list's room, how far its replica has applied the log, its items, and the state of its subscription.
 * @typedef {{room?: number, applied: number, items: Item[], after?: number, refusal?: string, end?: () => void}} Shown */
/** @typedef {{element: HTMLElement, message: Message, arrivedAt: number}} Item */

/** The most messages that a replica shows. */
const MAX_SHOWN = 100;

/** @type {WeakMap<HTMLElement, Shown>} */
const shown = new WeakMap();
/** This page's latest acknowledged messages. `timed` has the lists that have shown their time.
 * @type {{room: number, seq: number, sentAt: number, timed: WeakSet<Element>}[]} */
let ownMessages = [];

/** Lets each list show how long a message from this page took to reach it.
 * @type {(room: number, seq: number, sentAt: number) => void} */
export function showTime(room, seq, sentAt) {
  ownMessages = [...ownMessages, { room, seq, sentAt, timed: new WeakSet() }].slice(-MAX_SHOWN);
}

/** Writes what may become known only after a message has arrived: its author's name, and its time.
 * @type {(list: HTMLElement, own: Shown, item: Item) => void} */
function label(list, { room }, { element, message, arrivedAt }) {
  write(find("b", element), state.names[message.author] ?? `user ${message.author}`);
  const sent = ownMessages.find((it) => it.room === room && it.seq === message.seq);
  if (!sent || sent.timed.has(list)) return;
  sent.timed.add(list);
  write(find("small", element), `after ${grouped(Math.round(arrivedAt - sent.sentAt))}\u00a0ms`);
}

/** @type {(list: HTMLElement, own: Shown, message: Message) => void} */
function append(list, own, message) {
  const element = make("li", {}, make("b", {}), " ", make("bdi", {}, message.body), " ", make("small", {}));
  const item = { element: list.appendChild(element), message, arrivedAt: performance.now() };
  label(list, own, item);
  if (own.items.push(item) > MAX_SHOWN) own.items.shift()?.element.remove();
}

/** Subscribes to the room, or reads it once. Both are local, so the list shows what that replica has.
 * @type {(op: "subscribe" | "read", list: HTMLElement, own: Shown, replica: Replica) => void} */
function fetchMessages(op, list, own, replica) {
  const request = { op, room_id: own.room, after: own.after, consistency: "local" };
  own.end = socketTo(replica)?.request(request, (answer) => {
    if (op === "read" || answer.status !== 200) {
      own.end?.();
      own.end = undefined;
    }
    // A replica refuses subscriptions while it reaches no leader or is behind, but it still serves local reads.
    if (op === "subscribe" && answer.status === 503) return fetchMessages("read", list, own, replica);
    for (const message of answer.messages ?? []) {
      append(list, own, message);
      own.after = message.seq;
    }
    own.refusal = answer.detail;
    // Without a place to go on from, the next request begins with the newest messages.
    if (answer.status === 200) own.after ??= 0;
    if (answer.status === 410) own.after = undefined;
  });
}

/** Says why a list is empty.
 * @type {(own: Shown, replica: Replica) => string} */
function whyEmpty(own, { status }) {
  if (own.items.length > 0) return "";
  if (!status) return "Unknown: the replica does not respond.";
  if (own.applied === 0) return "None: it has applied no entry since its start.";
  const { name, isMissing } = shownRoom();
  if (own.room === undefined && isMissing) return `None: no replica has the room “${name}” yet.`;
  if (own.after !== undefined) return "None in this room.";
  return own.refusal ? `Unknown: ${own.refusal}.` : "Loading…";
}

/** Keeps a replica's box of messages subscribed to the chosen room.
 * @type {(box: HTMLElement, replica: Replica) => void} */
export function drawMessages(box, replica) {
  const list = find("ol", box);
  const room = shownRoom().id;
  let own = shown.get(list);
  const applied = replica.status?.applied_index ?? own?.applied ?? 0;
  // A replica that has restarted applies its log again.
  if (!own || own.room !== room || applied < own.applied) {
    own?.end?.();
    own = { room, applied, items: [] };
    shown.set(list, own);
    list.replaceChildren();
  }
  own.applied = applied;
  if (!own.end && room !== undefined && applied > 0) fetchMessages("subscribe", list, own, replica);
  for (const item of own.items) label(list, own, item);
  write(find("p", box), whyEmpty(own, replica));
}
