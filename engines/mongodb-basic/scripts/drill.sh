#!/bin/bash
# shellcheck disable=SC2016 # mongosh reads the quoted programs.
# The commands of `guardian drill`, which runs them only in its own copy of the database.
set -eu
. ./client.sh
. ./mongosh.sh
. ../../shared/mounts.sh

# The clients' pod has no server. It tries TLS, with a mounted certificate if there is one, if the port does not answer without.
find_service() {
  server_pid='' host=$GUARDIAN_HOST port=${DRILL_PORT:-${MONGODB_PORT_NUMBER:-27017}}
  if send_hello "$host" "$port"; then return; fi
  uses_tls=true
  find_mounted_certificate
  if [ -n "$mounted_key" ]; then
    key_store=/guardian/client.pem
    awk '!seen[FILENAME, FNR]++' "$mounted_certificate" "$mounted_key" > "$key_store"
  fi
  send_hello "$host" "$port" || fail "$host does not answer on port $port"
}

if [ "$GUARDIAN_HOOK" = drill.session ]; then find_service; else require_hello; fi
case $GUARDIAN_HOOK in
drill.session)
  run_mongosh '
    const options = "directConnection=false&w=majority&wtimeoutMS=5000&socketTimeoutMS=6000&connectTimeoutMS=3000";
    const numbers = connectTo(env.LOGIN_ADDRESS, options).getDB("guardian_drill").numbers;
    const input = fs.openSync("/dev/stdin", "r"), line = Buffer.alloc(32);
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
    }';;
drill.list)
  if is_true arbiterOnly; then echo none; exit; fi
  run_mongosh 'print(thisMember().getDB("guardian_drill").numbers.distinct("_id").join("\n"));';;
# An arbiter has a StatefulSet of its own, and does not count.
drill.members)
  if is_standalone; then echo standalone; exit; fi
  run_mongosh '
    const { members } = thisMember().getDB("admin").runCommand({ replSetGetConfig: 1 }).config;
    print(members.filter(member => !member.arbiterOnly).map(member => member.host).join("\n"));';;
# The text is random, so that compression leaves its size.
drill.fill)
  run_mongosh '
    const filler = connectTo(env.LOGIN_ADDRESS, "directConnection=true&w=majority").getDB("guardian_drill").filler;
    for (let n = 0; n < Number(env.GUARDIAN_MEGABYTES); n++) filler.insertOne({ text: crypto.randomBytes(750000).toString("base64") });';;
esac
