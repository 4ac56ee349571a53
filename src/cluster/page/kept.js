// The texts that are not known to be committed. They survive a reload.

import { find, make } from "./dom.js";

/** @import {Joined} from "./send.js" */

/** A send that has left the page. `token` tells which run of the cluster its ids belong to.
 * @typedef {{replica: number, joined: Joined, key: string, token: string}} Attempt */
/** A message whose outcome is open. It has an `attempt` once it has left the page.
 * @typedef {{text: string, attempt?: Attempt}} OpenMessage */

/** The most undelivered messages that the page keeps. */
const MAX_UNDELIVERED = 100;
const STORAGE_KEY = "kept";

const body = /** @type {HTMLInputElement} */ (find("#body"));
const undelivered = find("#unsent");

/** @type {{undelivered: string[], open: OpenMessage[]}} */
const stored = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? '{"undelivered": [], "open": []}');
const open = new Set(stored.open);

/** The messages that were open when the page was last unloaded. */
export const interrupted = stored.open;

/** @type {() => void} */
function store() {
  const texts = [...undelivered.children].map((button) => button.textContent);
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ undelivered: texts, open: [...open] }));
}

/** Shows an undelivered text as a button, which swaps it with the text in the form.
 * @type {(text: string) => void} */
function show(text) {
  const button = make("button", { type: "button", title: "Put this text back into the form" }, text);
  button.addEventListener("click", () => {
    button.remove();
    if (body.value) show(body.value);
    body.value = text;
    body.focus();
    store();
  });
  undelivered.append(button);
  if (undelivered.children.length > MAX_UNDELIVERED) undelivered.children[0].remove();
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
  store();
}

/** Moves an open message to the undelivered ones.
 * @type {(message: OpenMessage) => void} */
export function keepUndelivered(message) {
  show(message.text);
  forget(message);
}

stored.undelivered.forEach(show);
