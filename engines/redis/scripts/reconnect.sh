# shellcheck shell=sh
# A primary's new pod has a new IP address, but DNS gives the old one for a few more seconds. Nothing answers there, and a replica
# waits for repl-timeout (60 s) before it resolves the name again. REPLICAOF would end that wait, too, but could undo a `fence`.

# adjust_repl_timeout INFO lowers repl-timeout while this replica waits for a TCP connection, and restores it afterwards.
adjust_repl_timeout() {
  saved=${GUARDIAN_DIR:-/guardian}/redis-repl-timeout link=''
  case $1 in *master_link_status:down*) link=$(cli role | sed -n 4p);; esac
  if [ "$link" = connecting ]; then
    [ -s "$saved" ] || cli config get repl-timeout | sed -n 2p | grep . > "$saved" || return 0
    cli config set repl-timeout 2
  elif [ -s "$saved" ]; then
    cli config set repl-timeout "$(cat "$saved")" && rm "$saved"
  fi
}
