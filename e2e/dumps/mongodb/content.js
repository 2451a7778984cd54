// Describes a server by its own catalogues and checksums.
const { BSON } = require("mongodb");

/** @param {unknown} value @returns {string} */
const text = value => BSON.EJSON.stringify(value, { relaxed: false });

/** mongorestore reorders the options of an index. @param {object} fields @returns {object} */
const sorted = fields => Object.fromEntries(Object.entries(fields).sort(([a], [b]) => a < b ? -1 : 1));

/** @param {import("mongodb").Db} database @returns {Promise<string[]>} */
async function describeDatabase(database) {
  const lines = [];
  const { collections: hashes } = await database.command({ dbHash: 1 });
  for (const { name, type, options } of await database.listCollections({}, { promoteValues: false }).toArray()) {
    if (/^system\.(?!js$)/.test(name)) continue;
    const subject = `${database.databaseName}.${name.replace("\n", " ")}`;
    // collMod spells out the defaults.
    const defaults = options.validator ? { validationLevel: "strict", validationAction: "error" } : {};
    lines.push(`${subject} ${type} ${text(sorted({ ...defaults, ...options }))}`);
    if (type === "view") continue;
    const collection = database.collection(name);
    // dbHash reads a capped collection in the order of insertion, and leaves out time series.
    const data = type === "timeseries" ? await collection.find().sort({ _id: 1 }).map(sorted).toArray() : hashes[name];
    lines.push(`${subject} data ${require("crypto").createHash("sha256").update(text(data)).digest("hex")}`);
    for (const index of await collection.listIndexes().toArray()) lines.push(`${subject} index ${text(sorted(index))}`);
  }
  return lines;
}

/** @param {import("mongodb").MongoClient} client @returns {Promise<string>} */
exports.content = async client => {
  const admin = client.db("admin"), lines = [];
  for (const { name } of (await admin.command({ listDatabases: 1 })).databases) {
    if (name !== "config" && name !== "local") lines.push(...await describeDatabase(client.db(name)));
  }
  for (const name of ["system.users", "system.roles"]) {
    for (const { credentials, userId, ...account } of await admin.collection(name).find({}, { promoteValues: false }).toArray()) {
      lines.push(`account ${text(sorted({ ...account, roles: account.roles.map(({ db, role }) => `${db}.${role}`).sort() }))}`);
    }
  }
  return lines.sort().join("\n");
};
