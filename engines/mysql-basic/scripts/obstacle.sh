# shellcheck shell=sh disable=SC2034 # The scripts that include this file use it.
# This query says what prevents writes, or `none`.
OBSTACLE="select case
  when concat(@@read_only) not in ('0', 'OFF') then 'the server is read-only. Unless that is intended, run SET GLOBAL read_only = OFF in the primary'
  when exists (select 1 from information_schema.processlist where command in ('Query', 'Execute') and time >= 15 and (state like '%semi-sync ACK%'
    or state in ('Commit', 'waiting for handler commit', 'Waiting for commit lock', 'Waiting for global read lock', 'Waiting for backup lock')))
    then 'writes have waited 15 s for a commit or a global lock. Run SHOW PROCESSLIST in the primary to see what blocks them'
  else 'none' end"
