// The chat: one form, and a subscription at each replica.

import { complain, find, join, send, socketTo, state } from "./cluster.js";

/** @import {Joined, Message, Replica} from "./cluster.js" */

/** The most messages that a replica shows. */
const MAX_SHOWN = 100;

const [user, room, body] = ["#user", "#room", "#body"].map((id) => /** @type {HTMLInputElement} */ (find(id)));

/** The names in the form, and their ids once they are known.
 * @type {{names: string, joined: Promise<Joined>} | undefined} */
let joining;
/** @type {number | undefined} */
let roomId;
/** The last message from this page, for its time to each replica. */
let sent = { author: 0, body: "", at: 0 };
/** What each list of messages shows, and how to end its subscription.
 * @type {WeakMap<HTMLElement, {room: number, after?: number, end?: () => void}>} */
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
  const [item, author, text, time] = ["li", "b", "bdi", "small"].map((name) => document.createElement(name));
  author.append(state.names[message.author] ?? `user ${message.author}`);
  text.append(message.body);
  if (message.author === sent.author && message.body === sent.body) {
    time.append(`after ${Math.round(performance.now() - sent.at).toLocaleString("en")}\u00a0ms`);
  }
  item.append(author, " ", text, " ", time);
  list.append(item);
  if (list.children.length > MAX_SHOWN) list.firstElementChild?.remove();
  list.scrollTop = list.scrollHeight;
}

/** Keeps a list subscribed to the room at its replica. The reads are local, so it shows what that replica has.
 * @type {(list: HTMLElement, replica: Replica) => void} */
export function follow(list, replica) {
  if (roomId === undefined) {
    // The first try fails if the page is opened while there is no leader.
    if (!joining && state.cluster.leader !== null) joinRoom().catch(() => {});
    return;
  }
  if (shown.get(list)?.room !== roomId) {
    shown.get(list)?.end?.();
    shown.set(list, { room: roomId });
    list.replaceChildren();
  }
  const own = shown.get(list);
  if (!own || own.end) return;
  const request = { op: "subscribe", room_id: roomId, after: own.after, consistency: "local" };
  own.end = socketTo(replica)?.request(request, (answer) => {
    for (const message of answer.messages ?? []) {
      append(list, message);
      own.after = message.seq;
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

room.addEventListener("change", () => room.value && joinRoom().then(() => complain(), complain));

find("#chat").addEventListener("submit", async (event) => {
  event.preventDefault();
  const text = body.value;
  body.value = "";
  complain();
  try {
    const joined = await joinRoom();
    state.names[joined.user_id] = user.value;
    sent = { author: joined.user_id, body: text, at: performance.now() };
    await send(joined, text);
  } catch (error) {
    body.value ||= text;
    complain(error);
  }
});
