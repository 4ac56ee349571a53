// The form that sends messages, and what becomes of each.

import { fill, find, grouped, make } from "./dom.js";
import { addEvent } from "./events.js";
import { showTime } from "./messages.js";
import { PassingError, complain, sentence, tell } from "./notice.js";
import { findOutcome } from "./outcome.js";
import { joinRoom } from "./room.js";
import { reach, send } from "./send.js";

/** @import {Replica} from "./cluster.js" */
/** @import {Joined, Target} from "./send.js" */

/** The most characters of a message that a notice quotes. */
const MAX_QUOTED = 24;
/** The most undelivered messages that the page keeps. */
const MAX_KEPT = 100;

const body = /** @type {HTMLInputElement} */ (find("#body"));
const to = /** @type {HTMLSelectElement} */ (find("#to"));

/** For each choice under "To", the end of the last message's wait. A message leaves only after the one before it.
 * @type {Map<number | undefined, Promise<unknown>>} */
const lastWaits = new Map();
/** The number in the last idempotency key. */
let lastNumber = 0;

/** Offers each replica as the target of a message.
 * @type {(replicas: Replica[]) => void} */
export function drawTargets(replicas) {
  const chosen = to.value;
  const options = replicas.map(({ id }) => new Option(`replica ${id}`, String(id)));
  fill(to, [new Option("the leader", ""), ...options]);
  if (to.value !== chosen && options.some((option) => option.value === chosen)) to.value = chosen;
}

/** @type {(text: string) => string} */
function quote(text) {
  const characters = [...text];
  return `“${characters.slice(0, MAX_QUOTED).join("")}${characters.length > MAX_QUOTED ? "…" : ""}”`;
}

/** Keeps an undelivered text as a button, which swaps it with the text in the form.
 * @type {(text: string) => void} */
function keep(text) {
  const button = make("button", { type: "button", title: "Put this text back into the form" }, text);
  button.addEventListener("click", () => {
    button.remove();
    if (body.value) keep(body.value);
    body.value = text;
    body.focus();
  });
  find("#unsent").append(button);
  if (find("#unsent").children.length > MAX_KEPT) find("#unsent button").remove();
}

/** Shows a failure as a notice, and as an event, which the next failure does not replace.
 * @type {(error: Error) => void} */
function report(error) {
  complain(error);
  addEvent("outcome", sentence(error.message));
}

/** Waits until a message can leave: its room is joined, the one before it has left or failed, and its target is ready.
 * @type {(text: string, chosen: number | undefined, earlier?: Promise<unknown>) => Promise<[Joined, Target]>} */
async function waitToSend(text, chosen, earlier) {
  const since = performance.now();
  tell(`${quote(text)} waits until a majority has stored its author and its room.`);
  const joined = await joinRoom();
  tell(`${quote(text)} waits ${chosen === undefined ? "for a leader" : `until replica ${chosen} runs and reaches a leader`}.`);
  await earlier;
  return [joined, await reach(chosen, since)];
}

/** Sends a message, and tells what became of it. It throws if the message will never be committed.
 * @type {(text: string, chosen?: number) => Promise<void>} */
async function submit(text, chosen) {
  const [quoted, submittedAt, number] = [quote(text), performance.now(), ++lastNumber];
  const earlier = lastWaits.get(chosen);
  const sending = waitToSend(text, chosen, earlier).then(([joined, target]) => {
    const key = `${joined.session_id}/${number}`;
    return { joined, target, key, response: send(target, joined, text, key) };
  });
  lastWaits.set(chosen, Promise.allSettled([earlier, sending]).then(() => {}));
  const { joined, target, key, response } = await sending.catch((error) => {
    const why = `${quoted} was not sent: ${error.message}`;
    throw error instanceof PassingError ? new PassingError(why, error.holds) : new Error(why);
  });
  tell(`${quoted} was sent to replica ${target.id}, and waits for a majority.`);
  const { status, detail, seq = 0, index = 0, term } = await response;
  if (status < 400) {
    showTime(joined.room_id, seq, submittedAt);
    tell(`Replica ${target.id} acknowledged ${quoted}: it is entry ${grouped(index)}, of term ${term}.`);
    return;
  }
  if (status !== 504) throw new Error(`replica ${target.id} rejected ${quoted}: ${detail}`);
  report(new Error(`replica ${target.id} did not acknowledge ${quoted}. Such an entry may be committed later, or discarded`));
  const outcome = await findOutcome(target.id, joined, key);
  const reminder = `Replica ${target.id} never acknowledged it`;
  if (outcome === "lost") throw new Error(`${quoted} is lost: the leader's log lacks it. ${reminder}`);
  if (outcome === "unknown") return;
  const news = `${quoted} is committed after all. ${reminder}.`;
  tell(news);
  addEvent("outcome", news);
}

find("#chat").addEventListener("submit", (event) => {
  event.preventDefault();
  const text = body.value;
  body.value = "";
  submit(text, to.value ? Number(to.value) : undefined).catch((error) => {
    keep(text);
    report(error);
  });
});
