// Finds out whether a message that was not acknowledged is committed or lost.

import { sleep, state, token } from "./cluster.js";
import { TIMEOUT_MS, readyTarget, send } from "./send.js";

/** @import {Attempt} from "./kept.js" */

const RETRY_MS = 200;
/** The most messages whose outcome is sought at once. */
const MAX_MESSAGES = 100;
/** No room has this id. */
const NO_ROOM = Number.MAX_SAFE_INTEGER;

let sought = 0;

/** Waits until the replica that took a message reaches a leader, and asks whether the message's idempotency `key` was used.
 * While that replica runs, its entry may still win. If it is down or paused, this asks the leader instead.
 *
 * Author and text cannot tell, because another client may send the same. So this makes a send with the same key that must
 * fail. If the message is committed, the chat refuses the reused key (422). Otherwise it misses the room (404), and the key
 * is spent, so the message can never be applied.
 * @type {(attempt: Attempt) => Promise<"committed" | "lost" | "unknown">} */
export async function findOutcome({ replica, joined, key, token: itsToken }) {
  // In another run of the cluster, the session's id may be that of another client.
  if (sought >= MAX_MESSAGES || itsToken !== token) return "unknown";
  sought++;
  try {
    let connectedAt = performance.now();
    for (;;) {
      await sleep(RETRY_MS);
      // A reload can make a poll fail too, so only a lasting failure ends the search.
      if (!state.failure) connectedAt = performance.now();
      else if (performance.now() >= connectedAt + TIMEOUT_MS) return "unknown";
      const isRunning = state.cluster.replicas.some(({ id, process }) => id === replica && process === "running");
      const target = readyTarget(isRunning ? replica : undefined);
      if (!target) continue;
      const { status } = await send(target, { ...joined, room_id: NO_ROOM }, "?", key);
      if (status === 422) return "committed";
      if (status === 404) return "lost";
      // The session has expired, or has forgotten the key.
      if (status < 500) return "unknown";
    }
  } finally {
    sought--;
  }
}
