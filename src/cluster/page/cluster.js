// Talks to the launcher, and keeps what it has said.

import { PassingError, complain, tell } from "./notice.js";

/** @typedef {{first_index: number, last_index: number}} Entries */
/** @typedef {{role: string, term: number, leader: {id: number} | null, pre_vote?: boolean, last_index: number,
 *   commit_index: number, applied_index: number, log_terms?: (Entries & {term: number})[], discarded?: Entries,
 *   election_timer_ms?: number, members: {id: number, voter: boolean}[]}} Status */
/** @typedef {{id: number, url: string, process: "running" | "paused" | "down", is_cut_off: boolean, is_split_off: boolean,
 *   status: Status | null}} Replica */
/** @typedef {{number: number, age_ms: number, kind: string, text: string}} ClusterEvent */
/** @typedef {{replicas: Replica[], leader: number | null, joining: number | null, election_timeout_ms: number[],
 *   is_slow: boolean, events: ClusterEvent[]}} Cluster */

/** The kernel still accepts the connections of a suspended launcher, so only a timeout reveals it. */
const POLL_TIMEOUT_MS = 4000;
/** A little longer than the launcher allows for a request. */
const POST_TIMEOUT_MS = 25_000;

/** What the launcher has said last. */
export const state = {
  /** @type {Cluster} */
  cluster: { replicas: [], leader: null, joining: null, election_timeout_ms: [0, 0], is_slow: false, events: [] },
  /** @type {Record<number, string>} */
  names: {},
  /** Why the last poll has failed, if it has.
   * @type {Error | undefined} */
  failure: undefined,
};

/** The secret from the page's address. Each run of the launcher has its own. */
export const token = location.hash.slice(1);

/** The launcher has refused a request as invalid, so repeating it cannot help. */
export class InvalidRequest extends Error {}

/** Whether each passing cause of a refusal is still there.
 * @type {Record<string, (() => boolean) | undefined>} */
const OBSTACLES = {
  "no-leader": () => state.cluster.leader === null,
  joining: () => state.cluster.joining !== null,
};

/** Turns the failure of a poll into an error that holds until a poll succeeds.
 * @type {(failure: Error) => PassingError} */
export const disconnection = (failure) => new PassingError(failure.message, () => state.failure !== undefined);

/** @type {(one: Replica, other: Replica) => boolean} */
export function areLinked(one, other) {
  return one.id === other.id || (!one.is_cut_off && !other.is_cut_off && one.is_split_off === other.is_split_off);
}

/** @type {(status: Status) => number[]} */
export const votersOf = (status) => status.members.filter((member) => member.voter).map((member) => member.id);

/** Counts the `voters` that run and are linked to `replica`, including itself. A voter that the user has started with
 * `telegraft node` counts, because the launcher does not know its state.
 * @type {(replica: Replica, voters: number[]) => number} */
export function countReached(replica, voters) {
  const unreached = state.cluster.replicas.filter((it) => it.process !== "running" || !areLinked(it, replica));
  return voters.filter((voter) => unreached.every((it) => it.id !== voter)).length;
}

/** @type {(ms: number) => Promise<void>} */
export const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

/** Asks the launcher. With a body, the request is a POST.
 * @type {(path: string, body?: object) => Promise<unknown>} */
export async function ask(path, body) {
  const fail = () => {
    throw new Error("telegraft cluster does not respond: it may have been stopped or suspended");
  };
  const response = await fetch(path, {
    method: body ? "POST" : "GET",
    headers: { authorization: `Bearer ${token}` },
    body: body && JSON.stringify(body),
    signal: AbortSignal.timeout(body ? POST_TIMEOUT_MS : POLL_TIMEOUT_MS),
  }).catch(fail);
  const answer = await response.json().catch(fail);
  if (response.ok) return answer;
  if (response.status === 400) throw new InvalidRequest(answer.detail);
  const holds = OBSTACLES[answer.obstacle];
  throw holds ? new PassingError(answer.detail, holds) : new Error(answer.detail);
}

/** Passes a button on to the launcher.
 * @type {(action: Record<string, unknown>) => Promise<void>} */
export const order = (action) => ask("/do", action).then(() => tell(), complain);
