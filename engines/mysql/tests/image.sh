# Its images for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# They have two versions, because the last step of an update differs when the other members are newer. As in the public image, the user mysql is 999.
mysql_image() {                                      # version, tag
  local M=$T/mysql-$2 packages=$T/mysql-$2.d p; base "$M"
  forge "$packages" mysql-{server,client}"$1"
  for p in bin/{mysql,mysqld,mysqldump} lib/plugin/{group_replication,mysql_clone,component_reference_cache}.so; do program "$M" "$packages/$p" $p; done
  program "$M" bash bin/bash
  mkdir -p "$M"/{share,var/lib/mysql}; cp -r "$packages/share/mysql" "$M/share"
  printf '[mysqld]\nbasedir = /\nplugin-dir = /lib/plugin\nlc-messages-dir = /share/mysql\nsecure-file-priv = NULL\n' > "$M/etc/my.cnf"
  echo 'mysql:x:999:999::/var/lib/mysql:/bin/sh' > "$M/etc/passwd"; echo 'mysql:x:999:' > "$M/etc/group"
  pack "$M" "mysql-$2" "{\"Cmd\": [\"mysqld\"], $ENV}" "mysql:$2"
  rm -rf "$M" "$packages" "$T/mysql-$2.image"
}
mysql_image "${first_version:-==8.4.0}" 8.4
mysql_image "${next_version:-==8.4.2}" 8
