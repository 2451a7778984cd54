# shellcheck shell=dash
# Runs JavaScript in mongosh, with functions for a replica set. The password stays in the environment.
if [ -z "${MONGO_INITDB_ROOT_USERNAME:-}" ] && [ -n "${MONGO_INITDB_ROOT_USERNAME_FILE:-}" ]; then
  MONGO_INITDB_ROOT_USERNAME=$(cat "$MONGO_INITDB_ROOT_USERNAME_FILE")
fi
if [ -z "${MONGO_INITDB_ROOT_PASSWORD:-}" ] && [ -n "${MONGO_INITDB_ROOT_PASSWORD_FILE:-}" ]; then
  MONGO_INITDB_ROOT_PASSWORD=$(cat "$MONGO_INITDB_ROOT_PASSWORD_FILE")
fi
export MONGO_INITDB_ROOT_USERNAME MONGO_INITDB_ROOT_PASSWORD

# shellcheck disable=SC2016 # mongosh reads this text.
functions='
  const port = 27017;
  const env = process.env;
  const pod = env.GUARDIAN_POD;
  const peers = env.GUARDIAN_PEERS.split(" ").filter(Boolean);
  const user = env.MONGO_INITDB_ROOT_USERNAME || "root";
  const password = env.MONGO_INITDB_ROOT_PASSWORD;
  const AUTHENTICATION_FAILED = 18;

  function fail(message) {
    print(message);
    quit(1);
  }

  // A hook may wait for hours, so it prints each message only once.
  const reported = new Set();
  function report(message) {
    if (!reported.has(message)) print(message);
    reported.add(message);
  }

  // mongosh never frees a client, so each host gets only one. The client reconnects by itself.
  const clients = new Map();
  function connectTo(host) {
    if (!clients.has(host)) {
      const options = "directConnection=true&serverSelectionTimeoutMS=2000&connectTimeoutMS=5000";
      clients.set(host, new Mongo(`mongodb://${host}:${port}/?${options}`).getDB("admin"));
    }
    return clients.get(host);
  }

  // Returns the answer of a server to `hello`, or an empty object if it does not answer.
  function hello(host) {
    try {
      // mongosh would not catch the error of a call that is returned directly.
      const answer = connectTo(host).hello();
      return answer;
    } catch (error) {
      report(`${host}: ${error.message}`);
      return {};
    }
  }

  // Returns the admin database of a server, or null if it rejects the user.
  function tryLogIn(host) {
    const admin = connectTo(host);
    try {
      if (password) admin.auth(user, password);
      return admin;
    } catch (error) {
      if (error.code === AUTHENTICATION_FAILED) return null;
      throw error;
    }
  }

  function logIn(host) {
    const admin = tryLogIn(host);
    if (!admin) fail(`${host} rejects the user ${user}. Set MONGO_INITDB_ROOT_USERNAME and MONGO_INITDB_ROOT_PASSWORD to those of a user with the role root.`);
    return admin;
  }

  // Returns the first of these hosts that is the primary, or null.
  function findPrimary(hosts) {
    for (const host of hosts) {
      if (hello(host).isWritablePrimary) return host;
    }
    return null;
  }

  const belongsTo = (name, host) => host.startsWith(name + ".") || host.startsWith(name + ":");

  function readConfig(admin) {
    return admin.runCommand({ replSetGetConfig: 1 }).config;
  }

  // The version makes this fail if somebody else has changed the configuration since it was read.
  function setMembers(admin, config, members) {
    admin.runCommand({ replSetReconfig: { ...config, members, version: config.version + 1 } });
  }

  function removeMember(admin, name) {
    const config = readConfig(admin);
    const others = config.members.filter(member => !belongsTo(name, member.host));
    if (others.length < config.members.length) setMembers(admin, config, others);
  }
'

. ../../mongodb-basic/scripts/telemetry.sh

# mongosh writes a log into its home folder, so each run gets a folder of its own that is removed afterwards.
run_mongosh() {
  local home status=0
  home=$(mktemp -d /guardian/mongosh.XXXXXX)
  turn_off_telemetry "$home" || true
  HOME=$home mongosh --nodb --quiet --norc --eval "$functions$1" || status=$?
  rm -rf "$home"
  return "$status"
}
