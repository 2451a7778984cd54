# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# With Galera, and what its scripts need beyond busybox. As in the public image, the user mysql is 999.
M=$T/mariadb packages=$T/mariadb.d; base "$M"
unpack "$packages" mariadb-{server,server-core,client,client-core,backup} galera-4 socat lib{pcre2-8-0,uring2,aio1,numa1,edit2,bsd0,md0,wrap0}
export LD_LIBRARY_PATH=$packages/usr/lib/x86_64-linux-gnu:$packages/lib/x86_64-linux-gnu
for p in bin/{mariadb,mariadb-dump,mariadb-backup,mbstream,my_print_defaults,resolveip,socat} sbin/mariadbd; do program "$M" "$packages/usr/$p" usr/$p; done
unset LD_LIBRARY_PATH
for p in bash date du find grep ps sed ss timeout xargs; do program "$M" $p bin/$p; done
install -D "$packages/usr/lib/libgalera_smm.so" "$M/usr/lib/galera/libgalera_smm.so"
cp "$packages"/usr/bin/{mariadb-install-db,galera_recovery,wsrep_sst_{common,mariabackup}} "$M/usr/bin"; ln -s ../../bin/env "$M/usr/bin/env"
mkdir -p "$M/usr/share/mysql" "$M/etc/mysql/conf.d" "$M/var/lib/mysql"
cp -r "$packages"/usr/share/mysql/{charsets,english,*.sql} "$M/usr/share/mysql"
printf '[client-server]\nsocket = /run/mysqld/mysqld.sock\n!includedir /etc/mysql/conf.d/\n' > "$M/etc/mysql/my.cnf"
echo 'mysql:x:999:999::/var/lib/mysql:/bin/sh' > "$M/etc/passwd"; echo 'mysql:x:999:' > "$M/etc/group"
pack "$M" mariadb "{\"Cmd\": [\"mariadbd\"], $ENV}" mariadb:10.11 mariadb:10
