// Talks to the launcher and to the replicas.

/** @typedef {{role: string, term: number, last_index: number, commit_index: number, applied_index: number,
 *   members: {id: number}[]}} Status */
/** @typedef {{id: number, url: string, process: "running" | "paused" | "down", is_cut_off: boolean,
 *   status: Status | null}} Replica */
/** @typedef {{number: number, age_ms: number, kind: "fault" | "election" | "change", text: string}} ClusterEvent */
/** @typedef {{replicas: Replica[], leader: number | null, events: ClusterEvent[]}} Cluster */
/** @typedef {{seq: number, author: number, body: string}} Message */
/** @typedef {{id: number, status: number, detail?: string, messages?: Message[]}} Answer */
/** @typedef {{user_id: number, room_id: number}} Joined */

/** How long a send waits for a leader, and then for its answer. */
const TIMEOUT_MS = 5000;

/** What the launcher has said last. */
export const state = {
  /** @type {Cluster} */
  cluster: { replicas: [], leader: null, events: [] },
  /** @type {Record<number, string>} */
  names: {},
};

/** @type {(selector: string, within?: ParentNode) => HTMLElement} */
export function find(selector, within = document) {
  return /** @type {HTMLElement} */ (within.querySelector(selector));
}

/** Makes an SVG element.
 * @type {(name: string, attributes: Record<string, string | number>, text?: string) => SVGElement} */
export function shape(name, attributes, text = "") {
  const element = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, String(value));
  element.textContent = text;
  return element;
}

/** Sets a text if it differs, so that screen readers do not repeat it.
 * @type {(element: Element, text: string) => void} */
export function write(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/** Shows why something has failed, or hides the last reason.
 * @type {(error?: unknown) => void} */
export function complain(error) {
  const text = error instanceof Error ? error.message : "";
  write(find("#problem"), text && `${text[0].toUpperCase()}${text.slice(1)}.`);
}

/** @type {(ms: number) => Promise<void>} */
export const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

/** Asks the launcher. With a body, the request is a POST.
 * @type {(path: string, body?: object) => Promise<unknown>} */
export async function ask(path, body) {
  const response = await fetch(path, {
    method: body ? "POST" : "GET",
    headers: { authorization: `Bearer ${location.hash.slice(1)}` },
    body: body && JSON.stringify(body),
  }).catch(() => {
    throw new Error("telegraft cluster does not answer: it may have been stopped");
  });
  const answer = await response.json();
  if (!response.ok) throw new Error(answer.detail);
  return answer;
}

/** The socket to one replica. */
export class Socket {
  /** @type {Map<number, (answer: Answer) => void>} */
  #waiting = new Map();
  #lastId = 0;
  #socket;

  /** @param {string} url */
  constructor(url) {
    this.#socket = new WebSocket(`${url.replace("http", "ws")}/v1/socket`);
    this.#socket.onmessage = (event) => {
      const answer = JSON.parse(event.data);
      this.#waiting.get(answer.id)?.(answer);
    };
    this.#socket.onclose = () => {
      for (const [id, take] of this.#waiting) take({ id, status: 503, detail: "the replica is gone" });
    };
  }

  /** @returns {number} */
  get readyState() {
    return this.#socket.readyState;
  }

  /** Sends a request. `take` gets its answers until the returned function is called.
   * @type {(request: {op: string} & Record<string, unknown>, take: (answer: Answer) => void) => () => void} */
  request(request, take) {
    const id = ++this.#lastId;
    this.#waiting.set(id, take);
    this.#socket.send(JSON.stringify({ id, ...request }));
    return () => {
      const isOpen = this.#waiting.delete(id) && this.readyState === WebSocket.OPEN;
      if (isOpen && request.op === "subscribe") this.#socket.send(JSON.stringify({ id, op: "unsubscribe" }));
    };
  }
}

/** @type {Map<number, Socket>} */
const sockets = new Map();

/** Returns the open socket to a replica. If there is none, it opens one for the next time.
 * @type {(replica: Replica | undefined) => Socket | undefined} */
export function socketTo(replica) {
  if (!replica?.status) return undefined;
  const socket = sockets.get(replica.id);
  if (!socket || socket.readyState === WebSocket.CLOSED) sockets.set(replica.id, new Socket(replica.url));
  return socket?.readyState === WebSocket.OPEN ? socket : undefined;
}

/** Waits until there is a leader, and returns its socket.
 * @type {() => Promise<Socket>} */
export async function leader() {
  for (const until = performance.now() + TIMEOUT_MS; performance.now() < until; await sleep(50)) {
    const socket = socketTo(state.cluster.replicas.find((replica) => replica.id === state.cluster.leader));
    if (socket) return socket;
  }
  throw new Error("no replica leads, so nothing was sent: a majority must run and be connected");
}

/** Sends a message once, and waits until the leader has acknowledged it.
 * @type {(joined: Joined, body: string) => Promise<void>} */
export async function send({ user_id, room_id }, body) {
  const socket = await leader();
  /** @type {Answer} */
  const answer = await new Promise((done) => {
    /** @type {(answer: Answer) => void} */
    const take = (answer) => {
      forget();
      clearTimeout(timer);
      done(answer);
    };
    const forget = socket.request({ op: "send", room_id, author: user_id, body }, take);
    const timer = setTimeout(take, TIMEOUT_MS, { status: 504, detail: "the leader does not answer" });
  });
  if (answer.status >= 500) throw new Error(`the message was not acknowledged, but may still arrive: ${answer.detail}`);
  if (answer.status >= 400) throw new Error(answer.detail);
}

/** @type {(user: string, room: string) => Promise<Joined>} */
export async function join(user, room) {
  await leader();
  return /** @type {Joined} */ (await ask("/join", { user, room }));
}
