# shellcheck shell=sh
# Finds the monitoring port of NATS, which needs no login, from the server's arguments and its configuration files.

fail() { echo "$1" >&2; exit 1; }

# Prints the arguments of the server, one on each line.
server_arguments() {
  for process in /proc/[0-9]*; do
    { read -r name < "$process/comm"; } 2> /dev/null || continue
    [ "$name" = nats-server ] || continue
    # The same program also sends signals, as in a preStop.
    arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
    case $arguments in *-sl[!a-z]* | *-signal*) ;; *) echo "$arguments"; return;; esac
  done
}

# Prints the scheme and the port. An argument has precedence over the configuration, whose `include` lines are followed.
print_monitor() {
  server_arguments | awk '
    function take(name, text) {
      if (text ~ /^[$]/) text = ENVIRON[substr(text, 2)]
      sub(".*:", "", text)
      if (port == "" && text ~ /^[1-9][0-9]*$/) { port = text; scheme = name ~ "^(https|ms)" ? "https" : "http" }
    }
    function read_config(file, depth,  line, words, count, n, folder) {
      folder = file; sub("[^/]*$", "", folder)
      while (depth < 5 && (getline line < file) > 0) {
        sub("(^|[ \t])(#|//).*", "", line); gsub(/["\047]/, "", line); gsub(/:[ \t]|[=,;{}]/, " ", line); gsub("_port:", "_port ", line)
        count = split(line, words, " ")
        for (n = 1; n < count; n++) {
          if (words[n] ~ /^(https?|https?_port|monitor_port)$/) take(words[n], words[n + 1])
          if (words[n] == "include") read_config(folder words[n + 1], depth + 1)
        }
      }
    }
    { text = $0 }
    /^-/ { option = $0; sub(/^-+/, "", option); if (!sub(/=.*/, "", option)) next; sub(/^[^=]*=/, "", text) }
    option ~ /^(m|ms|https?_port)$/ { take(option, text) }
    option ~ /^(c|config)$/ { config = text }
    { option = "" }
    END { if (config != "") read_config(config, 0); print (port != "" ? scheme " " port : "http 8222") }'
}

find_monitor() {
  found=$(print_monitor)
  monitor_url=${found% *}://127.0.0.1:${HOOK_MONITOR_PORT:-${found#* }}
}

# monitor PAGE prints a page such as varz. The certificate does not name 127.0.0.1, and the request has no secret.
monitor() {
  case $(command -v curl):$monitor_url in
  :https*) timeout 4 wget -q -O - --no-check-certificate "$monitor_url/$1";;
  :*) timeout 4 wget -q -O - "$monitor_url/$1";;
  *) curl --silent --show-error --fail --insecure --max-time 4 "$monitor_url/$1";;
  esac
}

# value KEY JSON prints the first text or number with this key.
value() {
  printf '%s\n' "$2" | awk -v key="\"$1\":" '!found && (found = index($0, key)) {
    text = substr($0, found + length(key)); sub(/^ *"?/, "", text); sub(/[",}].*/, "", text); print text }'
}

# Sets `varz`, and `leader` to the server that leads JetStream's metadata. Without a JetStream cluster, each server leads itself.
read_state() {
  varz=$(monitor varz) || fail "The monitoring port of NATS does not answer at $monitor_url. Set http_port in its configuration"
  own_name=$(value server_name "$varz")
  # shellcheck disable=SC2034 # The including scripts read it.
  case $varz in *'"meta":'*) leader=$(value leader "$varz");; *) leader=$own_name;; esac
}

# A server that is asked through a proxy would be another one.
unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
find_monitor
