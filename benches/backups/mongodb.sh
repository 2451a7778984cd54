# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # This file shares variables with run.sh, and the quoted texts are JavaScript.
# MongoDB beside mongodump and mongorestore. It is a replica set of one member.
single_member='s/of \[1, 2\]/of []/; s/cacheSizeGB: 0.25/cacheSizeGB: 2/'

client() { in_pod env HOME=/tmp "$@" --username=root --password=change-me --authenticationDatabase=admin; }
evaluate() { client mongosh shop --quiet --eval "$1" < /dev/null; }

await_login() {
  for _ in $(seq 60); do if evaluate 'db.stats()' 2> /dev/null; then return; fi; sleep 1; done
  return 1
}

fill_rows() {
  evaluate '
    const random = require("crypto").randomBytes;
    const note = () => random(288).toString("hex").replace(/.{32}/g, "$& and some other words ");
    db.t1.insertMany(Array.from({ length: 50000 }, (_, n) => ({ _id: n, part: 1, note: note() })));
    for (let part = 2; part <= '"$((megabytes / 50))"'; part++) db.t1.aggregate([{ $set: { part } }, { $merge: "t" + part }]).toArray();'
}

fill_tables() {
  evaluate 'for (let part = 1; part <= '"$tables"'; part++) db["t" + part].insertOne({ _id: 1, part }, { writeConcern: { w: 1 } }); null'
}

own_dump() { client mongodump --quiet --archive --oplog > "$work/dump" < /dev/null; }

own_load() { client mongorestore --quiet --archive --nsInclude='shop.*' < "$work/dump"; }
