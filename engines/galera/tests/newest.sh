# The newest version, under the names of image.sh, for `make engines NEWEST=1`.
M=$T/mariadb; unstable "$M" mysql 999 mariadb-{server,backup} galera-4 procps
printf '[client-server]\nsocket = /run/mysqld/mysqld.sock\n!includedir /etc/mysql/conf.d/\n' > "$M/etc/mysql/my.cnf"
pack "$M" mariadb "{\"Cmd\": [\"mariadbd\"], $ENV}" mariadb:10.11 mariadb:10
