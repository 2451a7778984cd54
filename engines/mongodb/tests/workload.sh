# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
ask() { mongosh --quiet --norc "mongodb://root:change-me@$1/app?authSource=admin&serverSelectionTimeoutMS=3000&$2" --eval "$3"; }
# One mongosh writes all numbers, because it takes so long to start. After six failures in a row, another one begins.
put() {
  echo "$1" > /tmp/next; mv /tmp/next /tmp/wanted
  if mkdir /tmp/started; then
    while :; do
      ask mongodb-0.mongodb,mongodb-1.mongodb,mongodb-2.mongodb 'replicaSet=rs0&w=majority&wtimeoutMS=5000&socketTimeoutMS=6000' '
        for (let last, failures = 0; failures < 6; sleep(50)) {
          const _id = Number(fs.readFileSync("/tmp/wanted", "utf8"));
          if (_id === last) continue;
          try {
            db.written.replaceOne({ _id }, { at: new Date() }, { upsert: true });
            fs.writeFileSync("/tmp/written", String(last = _id));
            failures = 0;
          } catch (error) { print(error.message); failures++ }
        }'
    done > /tmp/log 2>&1 &
  fi
  [ "$(cat /tmp/written)" = "$1" ]
}
# As of the last write that a majority has.
numbers() {
  ask 127.0.0.1 directConnection=true '
    while (!db.hello().primary || !db.hello().lastWrite) sleep(200);
    const { majorityOpTime: { ts } } = new Mongo(db.hello().primary).getDB("admin").hello().lastWrite;
    while (db.hello().lastWrite.opTime.ts.lessThan(ts) || !db.hello().secondary && !db.hello().isWritablePrimary) sleep(200);
    db.written.distinct("_id").join("\n")'
}
members() { ask 127.0.0.1 directConnection=true 'rs.status().members.filter(m => m.state < 3).map(m => m.name.split(".")[0]).join("\n")'; }
accepts_writes() { ask 127.0.0.1 directConnection=true 'db.hello().isWritablePrimary' | grep -qx true; }
# Random text, so that compression leaves more than 50 MB.
fill() {
  ask mongodb-0.mongodb,mongodb-1.mongodb,mongodb-2.mongodb 'replicaSet=rs0&w=majority&wtimeoutMS=30000&connectTimeoutMS=3000' '
    for (let n = 0; n < 52; n++) db.filling.insertOne({ text: crypto.randomBytes(750000).toString("base64") })'
}
