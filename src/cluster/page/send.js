// Joins a room and sends messages, for the chat and for the load.

import { areLinked, ask, disconnection, sleep, state } from "./cluster.js";
import { PassingError } from "./notice.js";
import { socketTo } from "./sockets.js";

/** @import {Answer, Socket} from "./sockets.js" */

/** @typedef {{user_id: number, room_id: number, session_id: number}} Joined */
/** A replica and its open socket.
 * @typedef {{id: number, socket: Socket}} Target */

/** How long a request waits for its answer. A send waits as long for a leader, besides the time of an election.
 * The search for a message's outcome waits as long for a launcher that does not respond. */
export const TIMEOUT_MS = 5000;

/** Returns the chosen replica, or else the leader, if it can take a send now. A follower forwards sends over HTTP, which
 * no cut stops. So it counts only if its link to its leader works.
 * @type {(chosen?: number) => Target | undefined} */
export function readyTarget(chosen) {
  const { replicas, leader } = state.cluster;
  const replica = replicas.find(({ id }) => id === (chosen ?? leader));
  const itsLeader = replicas.find(({ id }) => id === replica?.status?.leader?.id);
  const socket = socketTo(replica);
  if (!replica || !socket || !itsLeader?.status || !areLinked(replica, itsLeader)) return undefined;
  return { id: replica.id, socket };
}

/** Waits until the chosen replica, or else the leader, can take a send. The time limit counts from `since`.
 * @type {(chosen?: number, since?: number) => Promise<Target>} */
export async function reach(chosen, since = performance.now()) {
  for (; ; await sleep(50)) {
    if (state.failure) throw disconnection(state.failure);
    const target = readyTarget(chosen);
    if (target) return target;
    if (performance.now() >= since + TIMEOUT_MS + state.cluster.election_timeout_ms[1]) break;
  }
  const noLeader = "there is no leader. A majority must be up and connected";
  const why = chosen === undefined ? noLeader : `replica ${chosen} is not running, or cannot reach a leader`;
  throw new PassingError(why, () => !readyTarget(chosen));
}

/** Makes a request once, and returns the answer.
 * @type {(target: Target, fields: {op: string} & Record<string, unknown>) => Promise<Answer>} */
function request({ socket }, fields) {
  return new Promise((done) => {
    /** @type {(answer: Answer) => void} */
    const take = (answer) => {
      forget();
      clearTimeout(timer);
      done(answer);
    };
    const forget = socket.request(fields, take);
    const timer = setTimeout(take, TIMEOUT_MS, { status: 504, detail: "the replica does not respond" });
  });
}

/** @type {(target: Target, joined: Joined, body: string, key?: string) => Promise<Answer>} */
export const send = (target, { user_id, room_id }, body, key) => request(target, { op: "send", room_id, author: user_id, body, key });

/** @type {(user: string, room: string) => Promise<Joined>} */
export async function join(user, room) {
  await reach();
  return /** @type {Joined} */ (await ask("/join", { user, room }));
}
