// Stands in for mongosh: it runs the JavaScript of `--eval` against a simulated replica set.
//
// The state is in the pod's TMPDIR. `members` has one host per line, and is missing before replSetInitiate. `primary`
// names the pod that is the primary, `users` the users that exist, and `down` the pods that do not answer. With the file
// `lagging`, secondaries lack the last write. With `cut-off`, they have every write but those that the script causes.
// `old-heartbeats` has a pod and a number: so many times, replSetGetStatus in that pod shows outdated heartbeats.
const fs = require("fs");
const { execFileSync } = require("child_process");

const file = name => `${process.env.TMPDIR}/${name}`;
const lines = name => (fs.existsSync(file(name)) ? fs.readFileSync(file(name), "utf8").split("\n").filter(Boolean) : []);
const write = (name, lines) => fs.writeFileSync(file(name), lines.join("\n") + "\n");
const record = text => fs.appendFileSync(`${process.env.STAGE}/calls`, text + "\n");
const podOf = host => (host === "127.0.0.1" ? process.env.GUARDIAN_POD : host.split(/[.:]/)[0]);
let notes = 0;
let [podWithOldHeartbeats, oldHeartbeats] = lines("old-heartbeats");

class Admin {
  constructor(pod) {
    this.pod = pod;
  }

  hello() {
    const hosts = lines("members");
    const me = hosts.find(host => podOf(host) === this.pod);
    const isWritablePrimary = lines("primary")[0] === this.pod;
    const suffers = fault => !isWritablePrimary && fs.existsSync(file(fault));
    const t = suffers("lagging") ? 1 : 2;
    const lastWrite = { lastWriteDate: t, opTime: { ts: { t, i: suffers("cut-off") ? 0 : notes } } };
    return me ? { ok: 1, setName: "rs0", hosts, me, isWritablePrimary, secondary: !isWritablePrimary, lastWrite } : { ok: 1 };
  }

  auth(user, password) {
    if (!lines("users").includes(user) || password !== "secret") throw Object.assign(new Error("Authentication failed."), { code: 18 });
  }

  createUser({ user }) {
    this.runCommand({ createUser: user });
  }

  status() {
    const isOutdated = this.pod === podWithOldHeartbeats && oldHeartbeats-- > 0;
    if (!isOutdated) record(`${this.pod} has fresh heartbeats`);
    const date = 100000, lastHeartbeat = date - (isOutdated ? 5000 : 1900);
    const member = name => ({ name, self: podOf(name) === this.pod, health: lines("down").includes(podOf(name)) ? 0 : 1, lastHeartbeat });
    return { ok: 1, date, heartbeatIntervalMillis: 2000, members: lines("members").map(member) };
  }

  runCommand(command) {
    const [name, value] = Object.entries(command)[0];
    record(`${this.pod}: ${name}`);
    if (name === "replSetInitiate") {
      if (this.hello().setName) throw new Error("already initialized");
      write("members", [`${this.pod}:27017`]);
      return write("primary", [this.pod]);
    }
    const members = lines("members").map((host, _id) => ({ _id, host }));
    if (name === "replSetGetConfig") return { config: { version: 1, members } };
    if (name === "replSetGetStatus") return this.status();
    if (!this.hello().isWritablePrimary) throw new Error("not primary");
    if (name === "replSetReconfig") return write("members", value.members.map(member => member.host));
    if (name === "replSetStepDown") return write("primary", [lines("members").map(podOf).find(pod => pod !== this.pod) ?? this.pod]);
    if (name === "createUser") return write("users", [...lines("users"), value]);
    if (name === "appendOplogNote") return notes++;
    fs.appendFileSync(`${process.env.STAGE}/unexpected`, name + "\n");
    process.exit(99);
  }
}

const connected = new Set();
class Mongo {
  constructor(url) {
    this.pod = podOf(new URL(url).hostname);
    if (lines("down").includes(this.pod)) throw new Error("connect ECONNREFUSED");
    if (connected.has(this.pod)) record(`another client for ${this.pod}`);
    connected.add(this.pod);
  }

  getDB() {
    return new Admin(this.pod);
  }
}

const sleep = milliseconds => execFileSync("sleep", [String(milliseconds / 1000)]);
const clock = { now: () => 1000 * Number(execFileSync("date", ["+%s"])) };
const program = process.argv[process.argv.indexOf("--eval") + 1];
new Function("Mongo", "print", "quit", "sleep", "Date", "fs", program)(Mongo, console.log, process.exit, sleep, clock, fs);
