# shellcheck shell=bash disable=SC2034,SC2154 # This file shares variables with server.sh and client.sh.
# Chooses the listener for the hooks, and finds its TLS settings and a login in the server's configuration.

# listener_setting LISTENER NAME prints a setting that a listener may override.
listener_setting() { printf '%s\n' "${settings[listener.name.${1,,}.$2]:-${settings[$2]:-}}"; }

protocol_of() {
  local map=${settings[listener.security.protocol.map]:-}
  map=${map^^}
  if [[ ,${map// /} =~ ,$1:([A-Z_]+) ]]; then echo "${BASH_REMATCH[1]}"; else echo "$1"; fi
}

# Prints the JAAS configuration of a listener for the mechanism PLAIN, from the settings or from the section KafkaServer of the JAAS file.
jaas_of() {
  local file
  listener_setting "$1" plain.sasl.jaas.config | grep . && return
  file=$(server_path "$(printf '%s\n' "$server_arguments" | sed -n 's/^-Djava.security.auth.login.config==*//p')")
  if [ -r "$file" ]; then awk -v own="${1,,}.KafkaServer" -v RS='}' '$0 ~ "(^|[ \t\n;])(" own "|KafkaServer)[ \t\n]*[{]"' "$file"; fi
}

# Sets `user` and `password`: those with which the server logs in to other servers, or else those of the first user that it accepts.
find_login() {
  local jaas value='[[:space:]]*=[[:space:]]*"([^"]*)"' mechanisms
  mechanisms=$(listener_setting "$1" sasl.enabled.mechanisms)
  [[ ${mechanisms^^} = *PLAIN* ]] || return 1
  jaas=$(jaas_of "$1")
  if [[ $jaas =~ [[:space:]]username$value ]] && user=${BASH_REMATCH[1]} && [[ $jaas =~ [[:space:]]password$value ]]; then
    password=${BASH_REMATCH[1]}
  elif [[ $jaas =~ [[:space:]]user_([^=[:space:]]+)$value ]]; then
    user=${BASH_REMATCH[1]} password=${BASH_REMATCH[2]}
  else
    return 1
  fi
}

# If the listener demands a client certificate, the hooks use that of the server, as other brokers do.
set_up_tls() {
  uses_tls=true
  [ "$(listener_setting "$1" ssl.client.auth)" = required ] || return 0
  key_store=$(server_path "$(listener_setting "$1" ssl.keystore.location)")
  key_store_password=$(listener_setting "$1" ssl.keystore.password) key_password=$(listener_setting "$1" ssl.key.password)
}

# use_listener NAME sets `listener`, `host` and `port`. It fails if there is no such listener, or if the hooks cannot log in to it.
use_listener() {
  local listeners=${settings[listeners]:-PLAINTEXT://:9092} protocol
  listeners=${listeners^^}
  [[ ,${listeners// /} =~ ,$1:..([^,]*):([0-9]+) ]] || return 1
  listener=$1 port=${BASH_REMATCH[2]} host=$(local_address "${BASH_REMATCH[1],,}")
  protocol=$(protocol_of "$1") user='' uses_tls=false key_store=''
  if [[ $protocol = *SSL ]]; then set_up_tls "$1"; fi
  [[ $protocol != SASL_* ]] || find_login "$1"
}

# The listener between brokers comes first, because ACLs have to allow its user the most. A server that is no broker has only that of the controllers.
choose_listener() {
  local name names for_controllers=${settings[controller.listener.names]:-}
  names=${settings[listeners]:-PLAINTEXT://:9092}
  for_controllers=${for_controllers^^}
  is_broker || { use_listener "${for_controllers%%,*}"; return; }
  names=${settings[inter.broker.listener.name]:-${settings[security.inter.broker.protocol]:-PLAINTEXT}},$names
  while read -r name; do
    name=${name%%:*}
    if [[ ,$for_controllers, != *,$name,* ]] && use_listener "$name"; then return 0; fi
  done < <(echo "${names^^}" | tr , '\n')
  return 1
}

no_listener="Each listener demands a SASL login that the hooks cannot use. Let one offer the mechanism PLAIN with a user in its JAAS configuration, or add and advertise one without SASL on 127.0.0.1."
