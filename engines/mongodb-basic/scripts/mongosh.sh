# shellcheck shell=bash disable=SC2154 # client.sh sets the variables.
# Runs JavaScript in mongosh, for the commands that need a login. Passwords stay in the environment.
. ./telemetry.sh

# shellcheck disable=SC2016 # mongosh reads this text.
functions='
  const env = process.env;
  const AUTHENTICATION_FAILED = 18;

  function fail(message) {
    fs.writeSync(2, message.split("\n")[0] + "\n");
    quit(1);
  }

  // Returns the ways to log in: as the root user of the image, and with the key file, as members log in to each other.
  function logins() {
    const found = [];
    if (env.LOGIN_PASSWORD) found.push([env.LOGIN_USER, env.LOGIN_PASSWORD, "admin"]);
    if (env.LOGIN_KEY_FILE) {
      const text = fs.readFileSync(env.LOGIN_KEY_FILE, "utf8");
      found.push(["__system", (text.match(new RegExp("^- (.*)", "m"))?.[1] ?? text).replace(new RegExp("\\s", "g"), ""), "local"]);
    }
    return found;
  }

  function connectTo(address, options) {
    if (env.LOGIN_TLS === "true") options += "&tls=true&tlsAllowInvalidCertificates=true&tlsAllowInvalidHostnames=true";
    if (env.LOGIN_CERTIFICATE) options += "&tlsCertificateKeyFile=" + encodeURIComponent(env.LOGIN_CERTIFICATE);
    if (env.LOGIN_KEY_PASSWORD) options += "&tlsCertificateKeyFilePassword=" + encodeURIComponent(env.LOGIN_KEY_PASSWORD);
    const open = (login, source) => new Mongo(`mongodb://${login}${address}/?serverSelectionTimeoutMS=5000&${source}${options}`);
    for (const [user, password, source] of logins()) {
      try {
        const client = open(`${encodeURIComponent(user)}:${encodeURIComponent(password)}@`, `authSource=${source}&`);
        // The client logs in with its first command.
        client.getDB("admin").runCommand({ ping: 1 });
        return client;
      } catch (error) {
        if (error.code !== AUTHENTICATION_FAILED) throw error;
      }
    }
    return open("", "");
  }

  const thisMember = () => connectTo(env.LOGIN_ADDRESS, "directConnection=true&readPreference=secondaryPreferred");
'

# run_mongosh PROGRAM. mongosh writes a log into its home folder, which is removed afterwards. `preflight` gives it one in which it cannot write,
# and mongosh then sends no telemetry either.
run_mongosh() {
  local key_file home=/dev/null status=0
  if [ "${may_write:-true}" = true ]; then
    home=$(mktemp -d "${GUARDIAN_DIR:-/guardian}/mongosh.XXXXXX") || return 1
    turn_off_telemetry "$home" || true
  fi
  key_file=$(server_path "$(setting keyFile security.keyFile)")
  [ -r "$key_file" ] || key_file=''
  LOGIN_USER=$(first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER | grep . || echo root) \
    LOGIN_PASSWORD=$(first_secret MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD) LOGIN_KEY_FILE=$key_file \
    LOGIN_ADDRESS=$host:$port LOGIN_TLS=$uses_tls LOGIN_CERTIFICATE=${CLIENT_CERTIFICATE_FILE:-$key_store} LOGIN_KEY_PASSWORD=$key_password \
    HOME=$home mongosh --nodb --quiet --norc --eval "$functions try { $1 } catch (error) { fail(error.message); } quit(0);" || status=$?
  if [ -d "$home" ]; then rm -rf "$home"; fi
  return "$status"
}

# shellcheck disable=SC2034 # The scripts that include this file read the variable.
login_advice="Set MONGO_INITDB_ROOT_USERNAME and MONGO_INITDB_ROOT_PASSWORD in the container to those of a user with the role root or clusterManager."
