# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
engine=mongodb image=mongodb policies=(mongodb-basic mongodb)

shell() { in_pod "$1" HOME=/tmp mongosh --quiet --port "${port_of[$1]}" admin --eval "$2"; }
as_root() { shell "$1" "db.auth('root', process.env.MONGO_INITDB_ROOT_PASSWORD); const shop = db.getSiblingDB('shop'); $2"; }

start() {
  in_pod "$1" sh -c 'umask 077; echo sharedkey > /tmp/key'
  serve "$1" mongod --dbpath /data --port "${port_of[$1]}" --replSet test --keyFile /tmp/key --oplogSize 100 --wiredTigerCacheSizeGB 0.25
  eventually grep -q 'Waiting for connections' "$1.log"
}

install() {
  new_pod "$1" MONGO_INITDB_ROOT_USERNAME=root "MONGO_INITDB_ROOT_PASSWORD=$2's: #"
  start "$1"
  shell "$1" "rs.initiate({ _id: 'test', members: [{ _id: 0, host: '127.0.0.1:${port_of[$1]}' }] });
    while (!db.hello().isWritablePrimary) sleep(100);
    db.createUser({ user: 'root', pwd: process.env.MONGO_INITDB_ROOT_PASSWORD, roles: ['root'] })" > /dev/null
}

fill() {
  as_root "$1" 'db.aggregate([{ $documents: [{ _id: { $range: [0, 20000] }, item: "größer".repeat(40) }] }, { $unwind: "$_id" },
      { $out: { db: "shop", coll: "orders" } }]);
    shop.orders.createIndex({ item: 1 });
    shop.createView("some", "orders", [{ $limit: 3 }]);
    shop.createUser({ user: "reader", pwd: "reads", roles: ["read"] })' > /dev/null
}

content() {
  as_root "$1" 'print(shop.runCommand({ dbHash: 1 }).collections.orders, shop.orders.getIndexes().length, shop.some.countDocuments())'
}

# Changes a document that the dump has passed already.
write_while_reading() {
  head -c 1000000
  as_root original 'shop.orders.updateOne({ _id: 0 }, { $set: { item: "late" } }, { writeConcern: { w: 2 } })' < /dev/null > /dev/null
  cat
}

more_checks() {
  shell restored 'const shop = db.getSiblingDB("shop"); shop.auth("reader", "reads"); shop.orders.findOne()' > /dev/null
  stop_pod restored

  # As in some charts, the secondary has only the key file.
  new_pod secondary
  start secondary
  as_root original "rs.add({ host: '127.0.0.1:${port_of[secondary]}', priority: 0, votes: 0 })" > /dev/null
  eventually task secondary dump
  task secondary dump | write_while_reading > saved
  install from-secondary new-secret
  task from-secondary load < saved
  content original > expected
  content from-secondary | diff - expected
  stop_pod original
  eventually declines secondary

  new_pod standalone
  serve standalone mongod --dbpath /data --port "${port_of[standalone]}"
  eventually grep -q 'Waiting for connections' standalone.log
  task standalone load < saved
  task standalone dump > /dev/null
}
