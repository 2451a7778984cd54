# shellcheck shell=sh disable=SC2154 # pod.sh sets the variables.
# Sets up etcdctl for the etcd in this container, whether that has its settings in flags, in variables or in a file.
. ../../shared/pod.sh

# flag NAME prints the value of a flag of the server, or `true` if it has none.
flag() {
  printf '%s\n' "$server_arguments" | awk -v name="$1" '
    follows { follows = 0; if (substr($0, 1, 1) != "-") value = $0 }
    sub("^--?", "") {
      if ($0 == name) { follows = 1; value = "true" }
      if (index($0, name "=") == 1) value = substr($0, length(name) + 2)
    }
    END { print value }'
}

# file_setting NAME prints a value of the configuration file. It skips the section for peers, whose keys have the same names as those for clients.
file_setting() {
  awk -v name="$1" '
    $0 ~ "^[a-z]" { section = $1 }
    section != "peer-transport-security:" && $1 == name ":" { sub("^[^:]*: *", ""); sub(" +#.*", ""); print }' "$config_file" | tr -d "\"' \r"
}

# setting NAME VARIABLE. With a configuration file, etcd ignores flags and variables.
setting() {
  if [ -r "$config_file" ]; then
    file_setting "$1"
  else
    flag "$1" | grep . || server_variable "$2"
  fi
}

# Prints the URL for this pod among those on which the server listens. One without TLS comes first.
own_endpoint() {
  url=$(setting listen-client-urls ETCD_LISTEN_CLIENT_URLS | tr , '\n' | grep -E '^https?:' | sort | head -n 1)
  url=${url:-http://127.0.0.1:2379}
  address=${url#*://}
  echo "${url%%:*}://$(local_address "${address%:*}"):${address##*:}"
}

# The server's certificate rarely names 127.0.0.1, so it is not verified. Unless etcdctl has a client certificate, it gets that of the server.
set_up_tls() {
  export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_TRANSPORT=false
  if [ -z "${ETCDCTL_CERT:-}" ] && [ -n "$(setting trusted-ca-file ETCD_TRUSTED_CA_FILE)" ]; then
    ETCDCTL_CERT=$(server_path "$(setting cert-file ETCD_CERT_FILE)") ETCDCTL_KEY=$(server_path "$(setting key-file ETCD_KEY_FILE)")
    export ETCDCTL_CERT ETCDCTL_KEY
  fi
}

set_up_login() {
  password=$(first_secret ETCDCTL_PASSWORD ETCD_ROOT_PASSWORD)
  case ${ETCDCTL_USER:-} in *:*) return;; esac
  if [ -n "$password" ]; then export ETCDCTL_USER="${ETCDCTL_USER:-root}" ETCDCTL_PASSWORD="$password"; fi
}

# Sets `endpoint` and the variables of etcdctl, which refuses a flag whose variable is set, too.
read_settings() {
  config_file=$(server_path "$(flag config-file | grep . || server_variable ETCD_CONFIG_FILE)")
  endpoint=$(own_endpoint)
  unset ETCDCTL_ENDPOINTS ETCDCTL_WRITE_OUT ETCDCTL_DISCOVERY_SRV ETCDCTL_API
  export ETCDCTL_DIAL_TIMEOUT=2s ETCDCTL_COMMAND_TIMEOUT=3s
  case $endpoint in https:*) set_up_tls;; esac
  set_up_login
}

find_server() { find_process etcd && read_settings; }

require_server() {
  find_server || fail "etcd does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
}

ask() { etcdctl --endpoints "$endpoint" "$@"; }

# Leaves the status of this member in `status`, or else the error.
read_status() { status=$(ask endpoint status -w fields 2>&1); }

# field NAME prints a value of that status.
field() { echo "$status" | awk -v name="\"$1\"" '$1 == name { print $3; exit }'; }

is_leader() { [ "$(field Leader)" = "$(field MemberID)" ]; }

# reason OUTPUT prints the error of etcdctl without the log lines before it.
reason() { echo "$1" | grep -v '^{' | tail -n 1; }

# is_refusal OUTPUT succeeds if etcd has rejected the user or the client certificate.
is_refusal() {
  case $1 in
    *"authentication failed"* | *"user name is empty"* | *"permission denied"* | *"remote error: tls"*) return 0;;
    *) return 1;;
  esac
}

# shellcheck disable=SC2034 # The scripts that include this file read the variable.
login_advice="Set ETCDCTL_USER and ETCDCTL_PASSWORD in the container to those of root, or with.clientCertificate and with.clientKey in the policy."
