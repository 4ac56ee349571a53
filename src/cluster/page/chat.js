// The form that sends messages, and what becomes of each.

import { token } from "./cluster.js";
import { fill, find, grouped } from "./dom.js";
import { addEvent } from "./events.js";
import { forget, interrupted, keepOpen, keepUndelivered } from "./kept.js";
import { showTime } from "./messages.js";
import { PassingError, complain, sentence, tell } from "./notice.js";
import { findOutcome } from "./outcome.js";
import { joinRoom } from "./room.js";
import { reach, send } from "./send.js";

/** @import {Replica} from "./cluster.js" */
/** @import {Attempt, OpenMessage} from "./kept.js" */
/** @import {Joined, Target} from "./send.js" */

/** The most characters of a message that a notice quotes. */
const MAX_QUOTED = 24;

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

/** Tells what became of a message that was not acknowledged. It throws unless the message is committed.
 * @type {(message: OpenMessage, attempt: Attempt) => Promise<void>} */
async function tellOutcome(message, attempt) {
  const { text } = message;
  const outcome = await findOutcome(attempt);
  const reminder = `This page got no acknowledgement from replica ${attempt.replica}`;
  if (outcome === "lost") {
    message.refusal = "lost";
    throw new Error(`${quote(text)} is lost: the leader's log lacks it. ${reminder}`);
  }
  if (outcome === "unknown") throw new Error(`it is unknown whether ${quote(text)} is committed. ${reminder}`);
  const news = `${quote(text)} is committed after all. ${reminder}.`;
  tell(news);
  addEvent("outcome", news);
}

/** Sends a message, and tells what became of it. It throws unless the message is committed.
 * @type {(message: OpenMessage, chosen?: number) => Promise<void>} */
async function submit(message, chosen) {
  const { text } = message;
  const [quoted, submittedAt, number] = [quote(text), performance.now(), ++lastNumber];
  const earlier = lastWaits.get(chosen);
  const sending = waitToSend(text, chosen, earlier).then(([joined, target]) => {
    const attempt = { replica: target.id, joined, key: `${joined.session_id}/${number}`, token };
    message.attempt = attempt;
    keepOpen(message);
    return { joined, target, attempt, response: send(target, joined, text, attempt.key) };
  });
  lastWaits.set(chosen, Promise.allSettled([earlier, sending]).then(() => {}));
  const { joined, target, attempt, response } = await sending.catch((error) => {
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
  if (status !== 504) {
    message.refusal = "rejected";
    throw new Error(`replica ${target.id} rejected ${quoted}: ${detail}`);
  }
  report(new Error(`replica ${target.id} did not acknowledge ${quoted}. Such an entry may be committed later, or discarded`));
  await tellOutcome(message, attempt);
}

/** Tells what became of a message that was open during a reload. It throws unless the message is committed.
 * @type {(message: OpenMessage) => Promise<void>} */
async function resume(message) {
  if (!message.attempt) throw new Error(`${quote(message.text)} was not sent: the page was reloaded while it waited`);
  await tellOutcome(message, message.attempt);
}

/** Keeps the text of a message, unless `delivery` succeeds.
 * @type {(message: OpenMessage, delivery: Promise<void>) => void} */
function track(message, delivery) {
  delivery.then(
    () => forget(message),
    (error) => {
      keepUndelivered(message);
      report(error);
    },
  );
}

/** Takes up the messages that a reload has interrupted, unless that is done.
 * @type {() => void} */
export function resumeMessages() {
  for (const message of interrupted.splice(0)) track(message, resume(message));
}

find("#chat").addEventListener("submit", (event) => {
  event.preventDefault();
  const message = { text: body.value, since: Date.now() };
  body.value = "";
  keepOpen(message);
  track(message, submit(message, to.value ? Number(to.value) : undefined));
});
