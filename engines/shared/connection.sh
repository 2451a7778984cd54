# shellcheck shell=bash
# A connection with or without TLS, for scripts that speak a database's protocol themselves.
# The server's certificate is not verified: it rarely names 127.0.0.1, and the scripts connect only to pods of their own cluster.
uses_tls=false
# If the server demands a client certificate, this is a PEM, PKCS #12 or JKS file with that certificate and its key.
key_store='' key_store_password='' key_password=''
# The seconds for which a server may be silent.
patience=5

is_jks() { [ "$(od -An -N4 -tx1 "$1")" = " fe ed fe ed" ]; }

# OpenSSL cannot read JKS, so Java converts the file, once for each version of it. The copy is encrypted with the same password.
convert_jks() {
  local copy=${GUARDIAN_DIR:-/guardian}/key-store.p12
  if [[ ! $copy -nt $key_store ]]; then
    # `preflight` writes nothing.
    [ "${may_write:-true}" = true ] || return 1
    JAVA_TOOL_OPTIONS='' keytool -J-Xmx32m -J-XX:+UseSerialGC -importkeystore -noprompt -srckeystore "$key_store" -srcstorepass:env STORE_PASSWORD \
      -destkeystore "$copy.$BASHPID" -deststoretype PKCS12 -deststorepass:env STORE_PASSWORD >&2 && mv "$copy.$BASHPID" "$copy" || return 1
  fi
  key_store=$copy
}

# Prints the client certificate and its key as PEM. The files that the policy names in `with` come first.
print_client_certificate() {
  if [ -n "${CLIENT_CERTIFICATE_FILE:-}" ]; then
    awk 1 "$CLIENT_CERTIFICATE_FILE" ${CLIENT_KEY_FILE:+"$CLIENT_KEY_FILE"}
  elif [ -z "$key_store" ]; then
    return 0
  elif grep -q -e '-----BEGIN' "$key_store"; then
    cat "$key_store"
  else
    if is_jks "$key_store"; then convert_jks || return 1; fi
    openssl pkcs12 -in "$key_store" -passin env:STORE_PASSWORD -nodes || openssl pkcs12 -legacy -in "$key_store" -passin env:STORE_PASSWORD -nodes
  fi
}

# run_tunnel ADDRESS PEM passes its standard input and output through TLS. The key reaches OpenSSL through a pipe, and never a disk.
run_tunnel() {
  local client=(openssl s_client -quiet -no_ign_eof -nocommands -connect "$1")
  if [ -z "$2" ]; then exec "${client[@]}"; fi
  exec "${client[@]}" -cert <(echo "$2") -key <(echo "$2") -CAfile <(echo "$2") -pass env:KEY_PASSWORD
}

# open_connection HOST PORT opens descriptor 3 for requests, and 4 for responses. Call it in a subshell, whose end closes the connection.
open_connection() {
  local pem
  if ! $uses_tls; then
    { exec 3<> "/dev/tcp/$1/$2"; } 2> /dev/null || return 1
    exec 4<&3
    return
  fi
  export STORE_PASSWORD=$key_store_password KEY_PASSWORD=${key_password:-$key_store_password}
  pem=$(print_client_certificate 2> /dev/null) || return 1
  coproc tunnel { run_tunnel "$1:$2" "$pem" 2> /dev/null; }
  tunnel_process=$!
  trap '{ kill "$tunnel_process"; wait "$tunnel_process"; } 2> /dev/null || true' EXIT
  { exec 3>&"${tunnel[1]:-}" 4<&"${tunnel[0]:-}"; } 2> /dev/null
}

# receive_bytes COUNT leaves the next bytes in the array `bytes`, as numbers. It is for headers: it starts no process, but is slow.
receive_bytes() {
  local character index
  bytes=()
  for ((index = 0; index < $1; index++)); do
    IFS='' read -r -d '' -n 1 -t "$patience" -u 4 character 2> /dev/null || return 1
    printf -v "bytes[index]" %d "'$character"
    bytes[index]=$((bytes[index] & 255))
  done
}

# Leaves a 32-bit number whose high byte comes first in `received`.
# shellcheck disable=SC2034 # The script that includes this file reads the variable.
receive_int32() {
  receive_bytes 4 || return 1
  received=$(((bytes[0] << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3]) - (bytes[0] > 127 ? 1 << 32 : 0)))
}

# Prints what may be wrong with TLS, as a sentence for the end of an error message.
tls_advice() {
  if ! $uses_tls; then
    return
  elif ! command -v openssl > /dev/null; then
    echo " The port needs TLS, for which the hooks need the program openssl. Use an image that has it."
  elif [ -n "$key_store" ] && [ -z "${CLIENT_CERTIFICATE_FILE:-}" ]; then
    echo " The hooks use $key_store as their client certificate. If that is only valid for servers, name another one in the policy," \
      "as with.clientCertificate."
  fi
}

# Ends `preflight` if it could connect only after converting the key store.
end_if_jks_is_unconverted() {
  if $uses_tls && [[ -z ${CLIENT_CERTIFICATE_FILE:-} && -r $key_store && ! "${GUARDIAN_DIR:-/guardian}/key-store.p12" -nt $key_store ]] && is_jks "$key_store"; then
    warning "The connection was not tested, because the hooks first have to convert the JKS file $key_store. Check again once the pod is guarded. [not-checked]"
    exit 0
  fi
}
