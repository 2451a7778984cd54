# shellcheck shell=sh
# Fetches the certificate that a server shows its clients. Many images have no openssl, but bash or nc.

# Prints a ClientHello of TLS 1.2, to which a server answers with its certificate unencrypted, and the alert that ends the connection.
print_client_hello() {
  if [ "${1:-}" = postgres ]; then printf '\0\0\0\10\4\322\26\57'; sleep 1; fi
  printf '\26\3\1\0\147\1\0\0\143\3\3%032d\0' 0
  printf '\0\20\300\53\300\54\300\57\300\60\314\250\314\251\0\236\0\377\1\0\0\52'
  printf '\0\12\0\12\0\10\0\35\0\27\0\30\0\31\0\13\0\2\1\0'
  printf '\0\15\0\22\0\20\4\3\5\3\6\3\10\4\10\5\10\7\4\1\5\1'
  printf '\25\3\3\0\2\1\0'
}

as_hex() { od -An -v -tx1 | tr -d '\n'; }

# Prints the bytes of the first certificate in PEM input.
first_certificate() { awk '/^-----END CERT/ { exit } is_inside; /^-----BEGIN CERT/ { is_inside = 1 }' | tr -d '\r' | base64 -d | as_hex; }

# served_certificate HOST PORT [postgres] prints bytes that contain the certificate, or nothing if it cannot be fetched.
# shellcheck disable=SC2016 # bash expands them.
served_certificate() {
  if command -v openssl > /dev/null; then
    timeout 5 openssl s_client -connect "$1:$2" ${3:+-starttls "$3"} < /dev/null | first_certificate
  elif command -v bash > /dev/null; then
    print_client_hello "${3:-}" | timeout 5 bash -c 'exec 3<> "/dev/tcp/$0/$1" && cat >&3 && exec cat <&3' "$1" "$2" | as_hex
  else
    print_client_hello "${3:-}" | timeout 5 nc "$1" "$2" | as_hex
  fi 2> /dev/null
}

# Prints the end of validity of the first certificate among these bytes, for unix_time. It is the second of two adjacent times in DER.
end_of_validity() {
  awk 'match($0, / 30 (1e|20|22) 1[78] 0[df]( 3[0-9])+ 5a 1[78] 0[df]( 3[0-9])+ 5a/) {
    time = substr($0, RSTART, RLENGTH - 3); sub(/^.* 0[df]/, "", time); gsub(/ 3/, "", time)
    print (length(time) == 14 ? "" : time ~ /^[0-4]/ ? 20 : 19) time
  }'
}
