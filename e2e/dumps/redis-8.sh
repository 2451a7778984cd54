# shellcheck shell=bash disable=SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# Redis 8, with vector sets and hash fields that expire.
engine=redis-8
# shellcheck source=/dev/null
. "$here/redis/server.sh"

fill_special() {
  fill_expiring_fields "$1"
  commands "$1" <<'COMMANDS'
vadd embeddings values 3 1 0 0 ann setattr "{\"year\": 1990}"
vadd embeddings values 3 0 1 0 bob
vadd exact values 2 0.25 0.5 eve noquant m 8
expireat exact 4000000000
xadd payments * amount 1
xcfgset payments idmp-duration 86400
xadd payments idmp till-1 receipt-1 * amount 5
arset sparse 1000000 x
COMMANDS
}

special_content() {
  expiring_fields "$1"
  cli "$1" <<'COMMANDS'
vsim embeddings values 3 1 0.1 0 withscores filter ".year < 2000"
vemb embeddings bob
vemb exact eve
arget sparse 1000000
COMMANDS
}

special_checks() {
  check_expired_fields
  install without-restore new-secret --rename-command restore ''
  refuses 'needs the command RESTORE' task without-restore load < saved
  stop_pod without-restore
}
