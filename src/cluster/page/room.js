// The user's name and room, which survive a reload, and their ids.

import { InvalidRequest, ask, state } from "./cluster.js";
import { find } from "./dom.js";
import { complain, tell } from "./notice.js";
import { join } from "./send.js";

/** @import {Joined} from "./send.js" */

const [userField, roomField] = ["#user", "#room"].map((id) => /** @type {HTMLInputElement} */ (find(id)));
for (const field of [userField, roomField]) field.value = sessionStorage.getItem(field.id) ?? field.value;

/** The room that the lists show. It has no `id` while no replica is known to have the room, and `isMissing` once the
 * replicas have been asked for it in vain.
 * @type {{name: string, id?: number, isSought?: boolean, isMissing?: boolean}} */
let room = { name: roomField.value };
/** The names that the user has chosen, and the attempt to join with them, unless that has failed and may be repeated.
 * @type {{user: string, joined?: Promise<Joined>}} */
let member = { user: userField.value };

/** @type {() => {name: string, id?: number, isMissing?: boolean}} */
export const shownRoom = () => room;

/** Takes the names from the form, and joins the room, unless that is done.
 * @type {() => Promise<Joined>} */
export function joinRoom() {
  if (userField.value && roomField.value && (userField.value !== member.user || roomField.value !== room.name)) {
    if (roomField.value !== room.name) room = { name: roomField.value };
    member = { user: userField.value };
    for (const field of [userField, roomField]) sessionStorage.setItem(field.id, field.value);
  }
  return joinChosenRoom();
}

/** @type {() => Promise<Joined>} */
async function joinChosenRoom() {
  const [chosenMember, chosenRoom] = [member, room];
  try {
    const joined = await (chosenMember.joined ??= join(chosenMember.user, chosenRoom.name));
    chosenRoom.id = joined.room_id;
    return joined;
  } catch (error) {
    // Each attempt may add entries to the log, so invalid names get only one.
    if (!(error instanceof InvalidRequest)) chosenMember.joined = undefined;
    throw error;
  }
}

/** Joins the room once there is a leader. Until then, the replicas may know its id already. Call it after each poll.
 * @type {() => void} */
export function seekRoom() {
  if (!member.joined && state.cluster.leader !== null) {
    joinChosenRoom().catch((error) => {
      // Other failures need no notice: the lists say that the room is missing, and the next poll tries again.
      if (error instanceof InvalidRequest) complain(error);
    });
  }
  const sought = room;
  if (sought.id !== undefined || sought.isSought) return;
  sought.isSought = true;
  ask("/find-room", { room: sought.name })
    .then((found) => {
      sought.id ??= /** @type {{room_id: number | null}} */ (found).room_id ?? undefined;
      sought.isMissing = sought.id === undefined;
    }, () => {})
    .finally(() => (sought.isSought = false));
}

// A new name needs entries of its own, so it joins before the first message, which may go to a minority.
userField.addEventListener("change", () => joinRoom().catch(complain));
roomField.addEventListener("change", () => joinRoom().then(() => tell(), complain));
