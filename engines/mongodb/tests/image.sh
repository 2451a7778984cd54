# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# As in the public image, the user mongodb is 999. mongosh is the package of its makers for Node.js.
M=$T/mongodb packages=$T/mongodb.d; base "$M"
forge "$packages" mongodb=7.0 mongo-tools=100.13 nodejs=20
# A native module is compiled with the headers of that package, which npm would otherwise download.
PATH=$packages/bin:$PATH npm_config_nodedir=$packages npm install --global --prefix "$M/usr/local" --no-audit --no-fund --omit=optional mongosh@2.5 > "$T/log" 2>&1 || die "$(cat "$T/log")"
install -m755 "$packages"/bin/{mongodump,mongorestore} "$M/bin"
for p in mongod node; do program "$M" "$packages/bin/$p" bin/$p; done
for p in bash find; do program "$M" $p bin/$p; done
ln -s ../../bin/env "$M/usr/bin/env"
echo 'mongodb:x:999:999::/tmp:/bin/sh' > "$M/etc/passwd"; echo 'mongodb:x:999:' > "$M/etc/group"
pack "$M" mongodb "{\"Cmd\": [\"mongod\"], $ENV}" mongo:7.0 mongo:7
