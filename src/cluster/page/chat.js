// The chat: one form, and a subscription at each replica.

import { state } from "./cluster.js";
import { fill, find, grouped, make } from "./dom.js";
import { addEvent } from "./events.js";
import { PassingError, complain, tell } from "./notice.js";
import { claim, findOutcome } from "./outcome.js";
import { join, reach, send } from "./send.js";
import { socketTo } from "./sockets.js";

/** @import {Replica} from "./cluster.js" */
/** @import {Joined} from "./send.js" */
/** @import {Message} from "./sockets.js" */

/** The most messages that a replica shows. */
const MAX_SHOWN = 100;
/** The most characters of a message that a notice quotes. */
const MAX_QUOTED = 24;

const [user, room, body] = ["#user", "#room", "#body"].map((id) => /** @type {HTMLInputElement} */ (find(id)));
const to = /** @type {HTMLSelectElement} */ (find("#to"));

/** The names in the form, and their ids once they are known.
 * @type {{names: string, joined: Promise<Joined>} | undefined} */
let joining;
/** @type {number | undefined} */
let roomId;
/** The last message from this page, for its time to each replica. Its `seq` is above `after`. `timed` has the lists that
 * have shown their time. */
let sent = { author: 0, body: "", after: 0, at: 0, timed: new WeakSet() };
/** The highest `seq` that any list has shown, by room.
 * @type {Map<number, number>} */
const newest = new Map();
/** What each list of messages shows, how far its replica has applied the log, and how to end its subscription.
 * @type {WeakMap<HTMLElement, {room: number, applied: number, after?: number, end?: () => void}>} */
const shown = new WeakMap();

/** Joins the room of the form, unless that is done.
 * @type {() => Promise<Joined>} */
async function joinRoom() {
  const names = JSON.stringify([user.value, room.value]);
  if (joining?.names !== names) joining = { names, joined: join(user.value, room.value) };
  const mine = joining;
  try {
    const joined = await mine.joined;
    if (joining === mine) roomId = joined.room_id;
    return joined;
  } catch (error) {
    if (joining === mine) joining = undefined;
    throw error;
  }
}

/** @type {(list: HTMLElement, message: Message) => void} */
function append(list, message) {
  const isLastSent = message.author === sent.author && message.body === sent.body && message.seq > sent.after && !sent.timed.has(list);
  if (isLastSent) sent.timed.add(list);
  const author = make("b", {}, state.names[message.author] ?? `user ${message.author}`);
  const time = make("small", {}, isLastSent ? `after ${grouped(Math.round(performance.now() - sent.at))}\u00a0ms` : "");
  list.append(make("li", {}, author, " ", make("bdi", {}, message.body), " ", time));
  if (list.children.length > MAX_SHOWN) list.firstElementChild?.remove();
}

/** Keeps a list subscribed to the room at its replica. The reads are local, so it shows what that replica has.
 * @type {(list: HTMLElement, replica: Replica) => void} */
export function follow(list, replica) {
  if (roomId === undefined) {
    // The first try fails if the page is opened while there is no leader.
    if (!joining && state.cluster.leader !== null) joinRoom().catch(() => {});
    return;
  }
  let own = shown.get(list);
  const applied = replica.status?.applied_index ?? own?.applied ?? 0;
  // A replica that has restarted applies its log again.
  if (own?.room !== roomId || applied < own.applied) {
    own?.end?.();
    own = { room: roomId, applied };
    shown.set(list, own);
    list.replaceChildren();
  }
  own.applied = applied;
  if (own.end || applied === 0) return;
  const request = { op: "subscribe", room_id: roomId, after: own.after, consistency: "local" };
  own.end = socketTo(replica)?.request(request, (answer) => {
    for (const message of answer.messages ?? []) {
      append(list, message);
      own.after = message.seq;
      newest.set(own.room, Math.max(message.seq, newest.get(own.room) ?? 0));
    }
    // Without a place to go on from, the next subscription begins with the newest messages.
    if (answer.status === 200) own.after ??= 0;
    if (answer.status === 410) own.after = undefined;
    if (answer.status !== 200) {
      own.end?.();
      own.end = undefined;
    }
  });
}

/** Offers each replica as the target of a message.
 * @type {(replicas: Replica[]) => void} */
export function drawTargets(replicas) {
  const chosen = to.value;
  const options = replicas.map(({ id }) => new Option(`replica ${id}`, String(id)));
  fill(to, [new Option("the leader", ""), ...options]);
  if (to.value !== chosen && options.some((option) => option.value === chosen)) to.value = chosen;
}

/** Sends a message, and tells what became of it. It throws if no log has the message.
 * @type {(text: string, chosen?: number) => Promise<void>} */
async function submit(text, chosen) {
  const characters = [...text];
  const quoted = `“${characters.slice(0, MAX_QUOTED).join("")}${characters.length > MAX_QUOTED ? "…" : ""}”`;
  /** @type {(error: Error) => never} */
  const notSent = (error) => {
    const why = `${quoted} was not sent: ${error.message}`;
    throw error instanceof PassingError ? new PassingError(why, error.holds) : new Error(why);
  };
  tell(`${quoted} waits until a majority has stored its author and its room.`);
  const joined = await joinRoom().catch(notSent);
  state.names[joined.user_id] = user.value;
  tell(`${quoted} waits ${chosen === undefined ? "for a leader" : `until replica ${chosen} runs and reaches a leader`}.`);
  const after = newest.get(joined.room_id) ?? 0;
  sent = { author: joined.user_id, body: text, after, at: performance.now(), timed: new WeakSet() };
  const target = await reach(chosen).catch(notSent);
  tell(`${quoted} was sent to replica ${target.id}, and waits for a majority.`);
  const { status, detail, seq = 0, index = 0, term } = await send(target, joined, text);
  if (status < 400) {
    claim(joined.room_id, seq);
    tell(`Replica ${target.id} acknowledged ${quoted}: it is entry ${grouped(index)}, of term ${term}.`);
    return;
  }
  if (status !== 504) throw new Error(`replica ${target.id} rejected ${quoted}: ${detail}`);
  complain(`replica ${target.id} did not acknowledge ${quoted}. Such an entry may be committed later, or discarded`);
  const outcome = await findOutcome(target.id, joined, text, after);
  if (outcome === "unknown") return;
  const fate = outcome === "lost" ? "is lost: the leader's log lacks it" : "is committed after all";
  const news = `${quoted} ${fate}. Replica ${target.id} never acknowledged it.`;
  tell(news);
  addEvent("outcome", news);
}

// A new name needs entries of its own, so it joins before the first message, which may go to a minority.
user.addEventListener("change", () => user.value && joinRoom().catch(complain));
room.addEventListener("change", () => room.value && joinRoom().then(() => tell(), complain));

find("#chat").addEventListener("submit", (event) => {
  event.preventDefault();
  const text = body.value;
  body.value = "";
  submit(text, to.value ? Number(to.value) : undefined).catch((error) => {
    body.value ||= text;
    complain(error);
  });
});
