# shellcheck shell=bash
members=performance_schema.replication_group_members

# Prints the role of this server in lower case: primary or secondary while it is ONLINE and reaches a majority of its group,
# minority if it does not reach one, and otherwise its state, such as recovering.
own_role() {
  sql "select ifnull((select lower(case
         when member_state != 'ONLINE' then member_state
         when (select 2 * sum(member_state = 'UNREACHABLE') >= count(*) from $members) then 'minority'
         else member_role end) from $members where member_id = @@server_uuid), 'offline')"
}
