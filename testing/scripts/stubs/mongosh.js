// Stands in for mongosh: it runs the JavaScript of `--eval` against a simulated replica set.
//
// The state is in the pod's TMPDIR. `members` has one host per line, and is missing before replSetInitiate. `primary`
// names the pod that is the primary, and `users` the users that exist. With the file `lagging`, secondaries lack the last write.
const fs = require("fs");
const { execFileSync } = require("child_process");

const file = name => `${process.env.TMPDIR}/${name}`;
const lines = name => (fs.existsSync(file(name)) ? fs.readFileSync(file(name), "utf8").split("\n").filter(Boolean) : []);
const write = (name, lines) => fs.writeFileSync(file(name), lines.join("\n") + "\n");
const record = text => fs.appendFileSync(`${process.env.STAGE}/calls`, text + "\n");
const podOf = host => (host === "127.0.0.1" ? process.env.GUARDIAN_POD : host.split(/[.:]/)[0]);

class Admin {
  constructor(pod) {
    this.pod = pod;
  }

  hello() {
    const me = lines("members").find(host => podOf(host) === this.pod);
    const isWritablePrimary = lines("primary")[0] === this.pod;
    const lastWrite = { lastWriteDate: !isWritablePrimary && fs.existsSync(file("lagging")) ? 1 : 2 };
    return me ? { setName: "rs0", me, isWritablePrimary, secondary: !isWritablePrimary, lastWrite } : {};
  }

  auth(user) {
    if (!lines("users").includes(user)) throw new Error("Authentication failed.");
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
    if (!this.hello().isWritablePrimary) throw new Error("not primary");
    if (name === "replSetReconfig") return write("members", value.members.map(member => member.host));
    if (name === "replSetStepDown") return write("primary", [lines("members").map(podOf).find(pod => pod !== this.pod)]);
    if (name === "createUser") return write("users", [...lines("users"), value]);
    fs.appendFileSync(`${process.env.STAGE}/unexpected`, name + "\n");
    process.exit(99);
  }
}

class Mongo {
  constructor(url) {
    this.pod = podOf(new URL(url).hostname);
  }

  getDB() {
    return new Admin(this.pod);
  }
}

const sleep = milliseconds => execFileSync("sleep", [String(milliseconds / 1000)]);
const program = process.argv[process.argv.indexOf("--eval") + 1];
new Function("Mongo", "print", "quit", "sleep", program)(Mongo, console.log, process.exit, sleep);
