// After a pod was replaced, the other members can try its old address for 20 seconds. An election in that time pauses writes, because the request
// to stand for election hangs, or because the winner waits for a heartbeat. So a primary waits before it steps down, while writes go on.

/** @typedef {{runCommand: (command: object) => any}} Admin The admin database of a member. */

/** Returns whether a member has fresh heartbeats of the other running members. @param {Admin} admin @param {Map<string, Admin>} running */
function reachesOthers(admin, running) {
  try {
    const { date, heartbeatIntervalMillis, members } = admin.runCommand({ replSetGetStatus: 1 });
    const isFresh = member => member.health === 1 && date - member.lastHeartbeat < Number(heartbeatIntervalMillis) + 1000;
    const reachesAll = members.every(member => member.self || !running.has(member.name) || isFresh(member));
    return reachesAll;
  } catch (error) {
    return false;
  }
}

/** @param {Admin} primary @param {(address: string) => Admin | null} logInTo */
function awaitFreshHeartbeats(primary, logInTo) {
  const deadline = Date.now() + 20000, running = new Map();
  const { members } = primary.runCommand({ replSetGetStatus: 1 });
  for (const member of members) {
    try {
      const admin = member.self ? primary : logInTo(member.name);
      if (admin && admin.runCommand({ replSetGetStatus: 1 }).ok) running.set(member.name, admin);
    } catch (error) {
      // A member that is down, or an arbiter without users, is left out.
    }
  }
  for (const admin of running.values()) {
    while (Date.now() < deadline && !reachesOthers(admin, running)) sleep(500);
  }
}
