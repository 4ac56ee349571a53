// Polls the launcher, and draws everything that it reports.

import { drawTargets } from "./chat.js";
import { ask, order, sleep, state } from "./cluster.js";
import { find, write } from "./dom.js";
import { drawEvents } from "./events.js";
import { drawLinks } from "./links.js";
import { drawChart, stop } from "./load.js";
import { PassingError, complain, hideOutdatedNotice } from "./notice.js";
import { drawReplicas } from "./replicas.js";

/** @import {Cluster} from "./cluster.js" */

const POLL_MS = 200;

/** @type {(cluster: Cluster) => void} */
function draw({ replicas, leader, events, election_timeout_ms, is_slow }) {
  const running = replicas.filter((replica) => replica.process === "running").length;
  const who = leader === null ? "No leader" : `Replica ${leader} leads`;
  const timeout = election_timeout_ms.map((ms) => ms / 1000).join("–");
  write(find("#summary"), `${who}. Running: ${running} of ${replicas.length}. Election timeout: ${timeout} s.`);
  write(find("#speed"), is_slow ? "Normal speed" : "Slow motion");
  drawTargets(replicas);
  drawReplicas(replicas);
  drawLinks(replicas);
  drawEvents(events);
  drawChart();
}

/** @type {() => Promise<never>} */
async function poll() {
  for (let hasFailed = false; ; await sleep(hasFailed ? 1000 : POLL_MS)) {
    try {
      Object.assign(state, await ask("/state"));
      hasFailed = false;
      hideOutdatedNotice();
      draw(state.cluster);
    } catch (error) {
      hasFailed = true;
      stop();
      write(find("#summary"), "Not connected.");
      complain(new PassingError(/** @type {Error} */ (error).message, () => hasFailed));
    }
  }
}

find("#add").addEventListener("click", () => order({ action: "add" }));
find("#speed").addEventListener("click", () => order({ action: "slow-motion", is_on: !state.cluster.is_slow }));
// A cluster that is started again has another token, and perhaps other rooms.
addEventListener("hashchange", () => location.reload());
poll();
