# shellcheck shell=sh disable=SC2154 # client.sh sets the variables.
# Succeeds in the active server, and in a standby that has applied what the active one had committed at the first call. Otherwise
# it sets `obstacle`.
goal=''
has_caught_up() {
  read_state || { obstacle=$NO_ANSWER; return 1; }
  case $role in active) return 0;; sealed) obstacle=$(why_sealed); return 1;; esac
  leader=$(value leader_address "$state")
  obstacle="$GUARDIAN_POD is unsealed, but knows no active server. With Raft, a majority of the pods has to be unsealed"
  [ -n "$leader" ] || return 1
  # The active server may not be reachable at the address that it gives to clients. This server then knows how far Raft is.
  [ -n "$goal" ] || goal=$(value raft_committed_index "$(get "$leader/v1/sys/leader"),$state")
  applied=$(value raft_applied_index "$state")
  # shellcheck disable=SC2034 # The including scripts read it.
  obstacle="$GUARDIAN_POD has applied ${applied:-0} of $goal Raft entries. Check the log of its container"
  [ "${applied:-0}" -ge "${goal:-0}" ]
}
