// The texts that are not known to be committed, including the one in the form. They survive a reload.

import { fill, find, make } from "./dom.js";

/** @import {Joined} from "./send.js" */

/** A send that has left the page. `token` tells which run of the cluster its ids belong to.
 * @typedef {{replica: number, joined: Joined, key: string, token: string}} Attempt */
/** Why a text is listed as undelivered.
 * @typedef {"not sent" | "rejected" | "lost" | "outcome unknown"} Reason */
/** A message whose outcome is open, since this time of `Date.now()`. It has an `attempt` once it has left the page, and a
 * `refusal` once it is certain that the attempt has failed.
 * @typedef {{text: string, since: number, attempt?: Attempt, refusal?: "rejected" | "lost"}} OpenMessage */
/** @typedef {{text: string, reason: Reason}} KeptText */

/** The most undelivered messages that the page keeps. */
const MAX_UNDELIVERED = 100;
/** A message is listed as waiting only after this time, so that an ordinary send does not move the page. */
const WAITING_AFTER_MS = 500;
const STORAGE_KEY = "kept";

const body = /** @type {HTMLInputElement} */ (find("#body"));

/** `taken` is the undelivered text that was last put back into the form.
 * @type {{texts: KeptText[], open: OpenMessage[], draft: string, taken?: KeptText}} */
const stored = { texts: [], open: [], draft: "", ...JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "{}") };
const open = new Set(stored.open);
/** @type {Set<KeptText>} */
const undelivered = new Set();
let { taken } = stored;

/** The messages that were open when the page was last unloaded. */
export const interrupted = stored.open;

/** @type {() => void} */
function store() {
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ texts: [...undelivered], open: [...open], draft: body.value, taken }));
}

/** Shows an undelivered text with its reason. Its button swaps it with the text in the form.
 * @type {(kept: KeptText) => void} */
function show(kept) {
  const button = make("button", { type: "button", title: "Put this text back into the form" }, kept.text);
  const item = find("#unsent").appendChild(make("span", {}, button, make("small", {}, kept.reason)));
  button.addEventListener("click", () => {
    item.remove();
    undelivered.delete(kept);
    if (body.value) show(body.value === taken?.text ? taken : { text: body.value, reason: "not sent" });
    taken = kept;
    body.value = kept.text;
    body.focus();
    store();
  });
  if (undelivered.add(kept).size > MAX_UNDELIVERED) {
    undelivered.delete([...undelivered][0]);
    find("#unsent > span").remove();
  }
}

/** Lists the open messages, which the next notice would hide.
 * @type {() => void} */
export function drawWaiting() {
  const waiting = [...open].filter(({ since }) => Date.now() - since >= WAITING_AFTER_MS);
  const items = waiting.map(({ text, attempt }) => {
    const state = attempt ? `sent to replica ${attempt.replica}` : "not sent yet";
    return make("span", {}, make("bdi", {}, text), make("small", {}, state));
  });
  fill(find("#waiting"), items);
}

/** Stores an open message that is new or has changed.
 * @type {(message: OpenMessage) => void} */
export function keepOpen(message) {
  open.add(message);
  store();
}

/** Forgets a message that is committed.
 * @type {(message: OpenMessage) => void} */
export function forget(message) {
  open.delete(message);
  drawWaiting();
  store();
}

/** Moves an open message to the undelivered ones.
 * @type {(message: OpenMessage) => void} */
export function keepUndelivered(message) {
  show({ text: message.text, reason: message.refusal ?? (message.attempt ? "outcome unknown" : "not sent") });
  forget(message);
}

stored.texts.forEach(show);
body.value = stored.draft;
body.addEventListener("input", store);
