# shellcheck shell=bash
# shellcheck disable=SC2154 # members.sh sets members.
# The pod stays after a switchover that a person, a rule or a schedule has started. Otherwise it is about to be evicted.
pod_stays() {
  case $GUARDIAN_REASON in Requested | Rule | Scheduled) return 0;; *) return 1;; esac
}

# Prints the best successor, and 1 if it has a newer version than this member. Only a member with the lowest version can be appointed.
# INET_ATON turns a version into a number, so that 8.4.9 comes before 8.4.10.
successor() {
  sql "select member_id, inet_aton(member_version) > (select inet_aton(member_version) from $members where member_id = @@server_uuid)
    from $members join performance_schema.replication_group_member_stats using (member_id)
    where member_state = 'ONLINE' and member_role = 'SECONDARY'
    order by inet_aton(member_version), count_transactions_remote_in_applier_queue, member_host limit 1"
}

# At the end of an update, the primary is the last member with the old version, and MySQL lets it appoint no other one.
# When it leaves the group, the others elect a primary.
leave_for_an_election() {
  local others peer deadline=$((SECONDS + 40))
  if pod_stays; then
    fail "All other members have a newer version, so MySQL keeps $GUARDIAN_POD as the primary while it is a member. Finish the update, which hands the role over."
  fi
  others=$(sql "select count(*) from $members where member_state != 'ONLINE'")
  [ "$others" = 0 ] || fail "$GUARDIAN_POD stays the primary until all members are ONLINE, because it has to leave the group to hand over to a newer version."
  sql 'stop group_replication'
  while ((SECONDS < deadline)); do
    for peer in $GUARDIAN_PEERS; do
      case $(describe "$peer" 2> /dev/null) in primary*) echo "$peer was elected."; return;; esac
    done
    sleep 1
  done
  fail "$GUARDIAN_POD has left the group, but no other member reports that it is the primary. Check their error logs."
}

# Open connections would stay on a read-only server. Offline mode ends all but those of administrators. The pause lets the Service move first.
disconnect_clients() {
  sleep 5
  sql 'set @was = @@offline_mode; set global offline_mode = on; set global offline_mode = @was'
}

switch_over() {
  local role answer next is_newer
  role=$(own_role)
  [ "$role" != secondary ] || return 0
  [ "$role" = primary ] || fail "$GUARDIAN_POD cannot hand over, because it is not the primary of a working group, but $role."
  answer=$(successor)
  [ -n "$answer" ] || fail "$GUARDIAN_POD stays the primary, because no other member is online."
  read -r next is_newer <<< "$answer"
  if [ "$is_newer" = 1 ]; then
    leave_for_an_election
  else
    sql "select group_replication_set_as_primary('$next', 10)"
    if pod_stays; then disconnect_clients; fi
  fi
}
