# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# As in the public image, the user mysql is 999.
M=$T/mysql packages=$T/mysql.d; base "$M"
forge "$packages" mysql-{server,client}=8.4
for p in bin/{mysql,mysqld} lib/plugin/{group_replication,mysql_clone,component_reference_cache}.so; do program "$M" "$packages/$p" $p; done
program "$M" bash bin/bash
mkdir -p "$M"/{share,var/lib/mysql}; cp -r "$packages/share/mysql" "$M/share"
printf '[mysqld]\nbasedir = /\nplugin-dir = /lib/plugin\nlc-messages-dir = /share/mysql\nsecure-file-priv = NULL\n' > "$M/etc/my.cnf"
echo 'mysql:x:999:999::/var/lib/mysql:/bin/sh' > "$M/etc/passwd"; echo 'mysql:x:999:' > "$M/etc/group"
pack "$M" mysql "{\"Cmd\": [\"mysqld\"], $ENV}" mysql:8.4 mysql:8
