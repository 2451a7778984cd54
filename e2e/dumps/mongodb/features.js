// A database that uses each feature of MongoDB's manual once, and what happens to it during a dump.
const { Binary, BSONRegExp, Code, Decimal128, Double, Long, MaxKey, MinKey, ObjectId, Timestamp, UUID } = require("mongodb");

const CENTURY = 100 * 365 * 86400;
const BYPASS = { bypassDocumentValidation: true };

/** @param {import("mongodb").Db} shop */
async function createCollections(shop) {
  const orders = shop.collection("orders");
  await orders.insertMany(Array.from({ length: 2000 }, (_, _id) => ({ _id, item: "größer".repeat(40), number: _id, tags: ["a", "b"], place: [1, 2] })));
  await orders.createIndexes([
    { key: { number: 1 }, unique: true }, { key: { item: 1, number: -1 }, partialFilterExpression: { number: { $gt: 5 } } }, { key: { "$**": 1 } },
    { key: { item: "hashed" } }, { key: { tags: 1 }, sparse: true, hidden: true }, { key: { place: "2d" } },
    { key: { item: 1 }, collation: { locale: "de", strength: 1 } }, { key: new Map([["tags", 1], ["0", 1]]) },
  ]);
  await shop.collection("types").insertOne({
    _id: { nested: new UUID() }, long: Long.MAX_VALUE, double: new Double(1), nan: NaN, decimal: new Decimal128("0.10"), binary: new Binary(Buffer.of(0, 255), 128),
    regex: new BSONRegExp("^a", "imx"), code: new Code("return 1"), min: new MinKey(), max: new MaxKey(), id: new ObjectId(), date: new Date(-1), none: null,
    timestamp: new Timestamp({ t: 1, i: 1 }), "dotted.name": { $dollar: "\0" },
  });
  await shop.collection("customers").insertMany([{ _id: 1 }, { _id: 2, mail: "ada@example.com" }]);
  const validator = { $jsonSchema: { required: ["mail"] }, mail: { $regex: "@", $ne: "@" }, age: { $not: { $lt: Long.fromInt(0) } } };
  await shop.command({ collMod: "customers", validator });
  await shop.createCollection("empty", { validator: { a: { $type: "string" } }, validationLevel: "moderate", validationAction: "warn" });
  const log = await shop.createCollection("log", { capped: true, size: 4096, max: 5 });
  for (const _id of [9, 3, 7, 1, 8, 2, 5]) await log.insertOne({ _id });
  const names = await shop.createCollection("names", { collation: { locale: "fr", strength: 2 } });
  await names.insertOne({ _id: "Élise" });
  await names.createIndex({ code: 1 }, { collation: { locale: "simple" } });
  await shop.createCollection("packed", { storageEngine: { wiredTiger: { configString: "block_compressor=zlib" } } });
  await shop.collection("sessions").insertOne({ seen: new Date() });
  await shop.collection("sessions").createIndex({ seen: 1 }, { expireAfterSeconds: 10 ** 9 });
  const readings = await shop.createCollection("readings", { timeseries: { timeField: "at", metaField: "sensor" }, expireAfterSeconds: CENTURY / 4 });
  await readings.insertMany([1, 2, 3].map(value => ({ at: new Date(), sensor: "a", value })));
  await readings.createIndex({ sensor: 1, at: -1 });
  await shop.createCollection("some", { viewOn: "orders", pipeline: [{ $limit: 3 }] });
  await shop.createCollection("fewer", { viewOn: "some", pipeline: [{ $limit: 1 }] });
  await shop.collection("system.js").insertOne({ _id: "double", value: new Code("function (x) { return 2 * x; }") });
  await shop.collection("it's \"größer\"\t*/%2F.\n").insertOne({});
}

/** @param {import("mongodb").MongoClient} client */
async function createAccounts(client) {
  const shop = client.db("shop"), admin = client.db("admin");
  await shop.command({ createRole: "clerk", privileges: [{ resource: { db: "shop", collection: "orders" }, actions: ["find", "insert"] }], roles: [] });
  await admin.command({ createRole: "staff", privileges: [], roles: [{ db: "shop", role: "clerk" }] });
  await admin.command({ createUser: "ada", pwd: "works", roles: ["staff"] });
  await admin.command({ createUser: "analyst", pwd: "counts", roles: [{ db: "samples", role: "read" }] });
  await shop.command({
    createUser: "app", pwd: "old-secret", roles: ["readWrite", "clerk"], customData: { team: Long.fromInt(7) },
    authenticationRestrictions: [{ clientSource: ["127.0.0.0/8"] }],
  });
  await client.db("$external").command({ createUser: "CN=client", roles: [{ db: "samples", role: "read" }] });
}

/** @param {import("mongodb").MongoClient} client */
exports.useFeatures = async client => {
  const shop = client.db("shop");
  await createCollections(shop);
  if ((await shop.command({ buildInfo: 1 })).versionArray[0] >= 6) {
    await shop.createCollection("events", { clusteredIndex: { key: { _id: 1 }, unique: true, name: "by time" }, expireAfterSeconds: 10 ** 9 });
    await shop.collection("events").insertOne({ _id: new Date() });
    await shop.createCollection("watched", { changeStreamPreAndPostImages: { enabled: true } });
  }
  await client.db("admin").collection("notes").insertOne({ text: "An application can use admin, too." });
  await createAccounts(client);
};

/** Creates the same names as `useFeatures`, but otherwise and without documents. @param {import("mongodb").Db} shop */
exports.runInitScript = async shop => {
  await shop.collection("orders").createIndex({ item: 1 }, { unique: true });
  await shop.createCollection("log");
  await shop.createCollection("readings", { timeseries: { timeField: "time" } });
  await shop.createCollection("some", { viewOn: "log", pipeline: [] });
  await shop.collection("system.js").insertOne({ _id: "double", value: new Code("function () {}") });
  await shop.command({ createRole: "clerk", privileges: [], roles: ["dbAdmin"] });
  await shop.command({ createUser: "app", pwd: "new-secret", roles: ["read"] });
};

/** mongodump holds up to 32 MiB of a collection, so it has not read all of this one when its first bytes arrive. @param {import("mongodb").Db} shop */
exports.addBallast = async shop => {
  const ballast = await shop.createCollection("ballast", { validator: { text: { $type: "string" } } });
  for (let _id = 0; _id < 56; _id++) await ballast.insertOne({ _id, text: "x".repeat(1 << 20) });
};

/** @param {import("mongodb").MongoClient} client */
exports.writeDuringDump = async client => {
  const shop = client.db("shop"), ballast = shop.collection("ballast");
  await ballast.updateOne({ _id: 1 }, { $set: { text: "changed after it was dumped" } });
  await ballast.deleteOne({ _id: 0 });
  await ballast.insertOne({ _id: 0, text: "dumped twice" });
  await ballast.updateOne({ _id: 55 }, { $set: { note: "deleted before it is dumped" } });
  await ballast.deleteOne({ _id: 55 });
  await shop.collection("customers").insertOne({ _id: 3 }, BYPASS);
  await shop.collection("log").insertMany([{ _id: 4 }, { _id: 0 }]);
  await shop.collection("readings").insertMany(["a", "b"].map(sensor => ({ at: new Date(), sensor, value: 4 })));
  await client.withSession(session => session.withTransaction(async () => {
    await shop.collection("orders").updateOne({ _id: 0 }, { $set: { item: "late" } }, { session });
    await client.db("samples").collection("movies").deleteOne({}, { session });
  }));
  await shop.createCollection("late", { validator: { a: 1 } });
  await shop.collection("late").insertOne({ a: 2 }, BYPASS);
  await shop.collection("late").createIndex({ a: 1 });
  await shop.createCollection("lateView", { viewOn: "late", pipeline: [] });
  await client.db("scratch").collection("work").insertOne({});
  await client.db("scratch").dropDatabase();
  await shop.command({ createUser: "late", pwd: "late", roles: ["read"] });
  await shop.command({ updateUser: "app", pwd: "changed" });
};
