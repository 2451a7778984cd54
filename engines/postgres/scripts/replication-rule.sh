# shellcheck shell=sh
# In pg_hba.conf, the database `all` does not include replication, so the image's rule for all hosts admits no standby. For each such
# rule in this file, this prints one that lets the superuser replicate in the same way, unless the file has it. That user gains no
# access that it lacked.
missing_replication_rules() {
  awk -v user="\"$PGUSER\"" '
    { present[$0] }
    NF == 5 && $1 ~ /^host(ssl)?$/ && $2 == "all" && $3 == "all" && $4 ~ /^(all|samenet|0\.0\.0\.0.0|::0?.0)$/ {
      wanted[++count] = $1 " replication " user " " $4 " " $5
    }
    END { for (n = 1; n <= count; n++) if (!(wanted[n] in present)) print wanted[n] }' "$1"
}
