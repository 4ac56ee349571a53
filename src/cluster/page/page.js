// Polls the launcher, and draws everything that it reports.

import { drawTargets, resumeMessages } from "./chat.js";
import { ask, countReached, disconnection, order, sleep, state, votersOf } from "./cluster.js";
import { find, write } from "./dom.js";
import { drawEvents } from "./events.js";
import { drawWaiting } from "./kept.js";
import { drawLinks } from "./links.js";
import { drawChart, stop } from "./load.js";
import { complain, hideOutdatedNotice } from "./notice.js";
import { drawReplicas } from "./replicas.js";
import { seekRoom } from "./room.js";

/** @import {Cluster} from "./cluster.js" */

const POLL_MS = 200;

/** Whether any running replica reaches a majority of the voters that its log lists.
 * @type {(cluster: Cluster) => boolean} */
function hasMajority({ replicas }) {
  return replicas.some((replica) => {
    // A replica that is starting has no status yet.
    const voters = replica.status ? votersOf(replica.status) : replicas.map(({ id }) => id);
    return replica.process === "running" && 2 * countReached(replica, voters) > voters.length;
  });
}

/** @type {(cluster: Cluster) => string} */
function summarize(cluster) {
  const { replicas, leader, election_timeout_ms } = cluster;
  const running = replicas.filter((replica) => replica.process === "running").length;
  const who = leader === null ? "No leader" : `Replica ${leader} leads`;
  const timeout = election_timeout_ms.map((ms) => ms / 1000).join("–");
  const outlook = hasMajority(cluster) ? `Election timeout: ${timeout} s` : "No majority is connected";
  return `${who}. Running: ${running} of ${replicas.length}. ${outlook}.`;
}

/** @type {(cluster: Cluster, summary: string) => void} */
function draw({ replicas, events, is_slow }, summary) {
  write(find("#summary"), summary);
  write(find("#speed"), is_slow ? "Normal speed" : "Slow motion");
  drawTargets(replicas);
  drawReplicas(replicas);
  drawLinks(replicas);
  drawEvents(events);
  // This may add events, which are newer than the launcher's.
  resumeMessages();
  drawWaiting();
  drawChart();
}

/** @type {() => Promise<never>} */
async function poll() {
  for (; ; await sleep(state.failure ? 1000 : POLL_MS)) {
    try {
      Object.assign(state, await ask("/state"));
      state.failure = undefined;
      hideOutdatedNotice();
      seekRoom();
      draw(state.cluster, summarize(state.cluster));
    } catch (error) {
      state.failure = /** @type {Error} */ (error);
      stop();
      // The last known state may be false by now.
      state.cluster = { ...state.cluster, replicas: [], leader: null, joining: null };
      draw(state.cluster, "Not connected.");
      complain(disconnection(state.failure));
    }
  }
}

find("#add").addEventListener("click", () => order({ action: "add" }));
find("#speed").addEventListener("click", () => order({ action: "slow-motion", is_on: !state.cluster.is_slow }));
// A cluster that is started again has another token, and perhaps other rooms.
addEventListener("hashchange", () => location.reload());
poll();
