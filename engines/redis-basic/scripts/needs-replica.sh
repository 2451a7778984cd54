# shellcheck shell=sh disable=SC2154 # checks.sh sets `info`.
. ../../shared/needs-replica.sh

check_needed_replicas() {
  [ "$(field role "$info")" = master ] || return 0
  needed=$(cli config get min-replicas-to-write 2> /dev/null | sed -n 2p | tr -dc 0-9)
  # A chart may disable CONFIG. INFO has this field only with that setting.
  [ -n "$needed" ] || [ -z "$(field min_slaves_good_slaves "$info")" ] || needed=1
  report_needed_replicas "$needed" "$(field connected_slaves "$info")" 'which can take a minute'
}
