# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# Without the just-in-time compiler, which is as large as all the rest. As in the public image, the user postgres is 999.
P=$T/postgres packages=$T/postgres.d; base "$P"
unpack "$packages" postgresql-15 postgresql-client-15 lib{pq5,xml2,icu72}
mkdir -p "$P"/usr/{lib/postgresql/15,share} "$P/var/run/postgresql"; chmod 1777 "$P/var/run/postgresql"
mv "$packages/usr/share/postgresql" "$P/usr/share"; cp -r /usr/share/zoneinfo "$P/usr/share"
mv "$packages"/usr/lib/postgresql/15/{bin,lib} "$P/usr/lib/postgresql/15"; rm -r "$P"/usr/lib/postgresql/15/lib/{bitcode,llvmjit*}
export LD_LIBRARY_PATH=$packages/usr/lib/x86_64-linux-gnu
for p in "$P"/usr/lib/postgresql/15/bin/*; do libraries "$P" "$p"; done
unset LD_LIBRARY_PATH
echo 'postgres:x:999:999::/var/lib/postgresql:/bin/sh' > "$P/etc/passwd"; echo 'postgres:x:999:' > "$P/etc/group"
# The signal of the public image. After a SIGTERM, the server would wait for a session whose write no replica acknowledges any more.
pack "$P" postgres "{\"Cmd\": [\"postgres\"], \"StopSignal\": \"SIGINT\", ${ENV%\"]}:/usr/lib/postgresql/15/bin\"]}" postgres:15 postgres:15-bookworm
