#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database.
set -eu
. ../../mongodb-basic/scripts/telemetry.sh

# shellcheck disable=SC2016 # mongosh reads this text.
program='
  const env = process.env;
  const setting = name => env[name] || (env[name + "_FILE"] ? fs.readFileSync(env[name + "_FILE"], "utf8").trim() : "");
  const password = setting("MONGO_INITDB_ROOT_PASSWORD");
  const login = password ? `${encodeURIComponent(setting("MONGO_INITDB_ROOT_USERNAME") || "root")}:${encodeURIComponent(password)}@` : "";
  const open = (host, options) => new Mongo(`mongodb://${login}${host}/?serverSelectionTimeoutMS=5000&${options}`).getDB("guardian_drill");
  const thisMember = () => open("127.0.0.1", "directConnection=true&readPreference=secondaryPreferred");
  const replicaSet = seconds =>
    open(env.GUARDIAN_HOST, `directConnection=false&w=majority&wtimeoutMS=${seconds}000&socketTimeoutMS=${seconds + 1}000&connectTimeoutMS=3000`);

  if (env.GUARDIAN_HOOK === "drill.session") {
    const numbers = replicaSet(5).numbers, input = fs.openSync("/dev/stdin", "r"), line = Buffer.alloc(32);
    // The driver finds a new primary by itself. After six errors in a row, it may know only members that are gone.
    for (let errors = 0, size; errors < 6 && (size = fs.readSync(input, line)) > 0; ) {
      const number = Number(line.toString("utf8", 0, size));
      // The driver has to see whether the server closed the connection during the blocking read. Otherwise, it waits forever for an answer.
      sleep(1);
      try {
        numbers.replaceOne({ _id: number }, { at: new Date() }, { upsert: true });
        fs.writeSync(1, `${number}\n`);
        errors = 0;
      } catch (error) {
        fs.writeSync(1, `${error.message.split("\n")[0]}\n`);
        errors++;
      }
    }
  } else if (env.GUARDIAN_HOOK === "drill.list") {
    print(thisMember().numbers.distinct("_id").join("\n"));
  } else if (env.GUARDIAN_HOOK === "drill.members") {
    const { members } = thisMember().adminCommand({ replSetGetStatus: 1 });
    print(members.map(member => member.name).join("\n"));
  } else {
    // The text is random, so that compression leaves its size.
    const filler = replicaSet(30).filler;
    for (let n = 0; n < Number(env.GUARDIAN_MEGABYTES); n++) filler.insertOne({ text: crypto.randomBytes(750000).toString("base64") });
  }
  quit(0);
'
# mongosh writes a log into its home folder.
HOME=$([ -w /guardian ] && echo /guardian || echo /tmp)
export HOME
[ -e "$HOME/.mongodb/mongosh/config" ] || turn_off_telemetry "$HOME" 2> /dev/null || true
exec mongosh --nodb --quiet --norc --eval "$program"
