# shellcheck shell=bash disable=SC2154
# A newer major version than that of engines/postgres, for the test of an upgrade. e2e/cluster/databases.sh runs this with the
# functions of archive.sh.
P=$T/postgres packages=$T/postgres.d; base "$P"; forge "$packages" postgresql=17
for p in bin/{postgres,initdb,psql,pg_isready,pg_dump,pg_dumpall,vacuumdb} lib/{plpgsql,dict_snowball}.so; do
  program "$P" "$packages/$p" "$p"
done
rm -rf "$packages"/share/{doc,info,man,terminfo}; cp -r "$packages/share" "$P"
# The server looks for its modules and time zones where the package was installed.
mkdir -p "$P$T"; ln -s / "$P$packages"
echo 'postgres:x:999:999::/var/lib/postgresql:/bin/sh' > "$P/etc/passwd"; echo 'postgres:x:999:' > "$P/etc/group"
pack "$P" postgres-17 "{\"Cmd\": [\"postgres\"], \"StopSignal\": \"SIGINT\", $ENV}" postgres:17
