// The line that says what became of the user's last action.

import { find, write } from "./dom.js";

/** How long a notice stays at most. */
const SHOWN_MS = 20_000;

/** A failure whose cause can end. */
export class PassingError extends Error {
  /** @param {string} message @param {() => boolean} holds */
  constructor(message, holds) {
    super(message);
    this.holds = holds;
  }
}

/** Whether the notice that is shown is still true. */
let holds = () => true;

/** Shows a text, or hides the last one.
 * @type {(text?: string) => void} */
export function tell(text = "") {
  const until = performance.now() + SHOWN_MS;
  holds = () => performance.now() < until;
  write(find("#notice"), text);
  find("#notice").className = "";
}

/** Turns an error's message into a sentence.
 * @type {(text: string) => string} */
export const sentence = (text) => `${text[0].toUpperCase()}${text.slice(1)}.`;

/** Shows why something has failed.
 * @type {(error: unknown) => void} */
export function complain(error) {
  tell(sentence(error instanceof Error ? error.message : String(error)));
  find("#notice").className = "warning";
  if (error instanceof PassingError) holds = error.holds;
}

/** @type {() => void} */
export function hideOutdatedNotice() {
  if (!holds()) tell();
}
