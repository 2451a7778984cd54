# shellcheck shell=bash
# The list of nodes that must not have shards. Beside a node's name, the hooks add guardian:NAME, so that they remove only their own entries.
EXCLUDED=cluster.routing.allocation.exclude._name

# Sets `excluded` to the list, and `scope` to the kind of setting that is in force.
read_excluded() {
  ask GET '_cluster/settings?flat_settings=true' || return 1
  if [[ ${answer#*'"transient":'} = *"\"$EXCLUDED\""* ]]; then scope=transient answer=${answer#*'"transient":'}; else scope=persistent; fi
  excluded=$(value "$EXCLUDED")
}

write_excluded() {
  local json=null
  [ -z "$1" ] || json=\"$1\"
  ask PUT _cluster/settings "{\"$scope\": {\"$EXCLUDED\": $json}}"
}

exclude() {
  read_excluded || return 1
  [[ ,$excluded, = *",$1,guardian:$1,"* ]] || write_excluded "${excluded:+$excluded,}$1,guardian:$1"
}

# readmit NODE undoes what `leave` has done, so that a node with this name gets shards and a vote again.
readmit() {
  read_excluded || return 1
  local list=,$excluded,
  [[ $list = *",$1,guardian:$1,"* ]] || return 0
  list=${list/",$1,guardian:$1,"/,} list=${list#,}
  ask DELETE '_cluster/voting_config_exclusions?wait_for_removal=false' && write_excluded "${list%,}"
}
