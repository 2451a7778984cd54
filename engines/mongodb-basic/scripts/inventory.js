// Prints the inventory.

/** @param {CollectionInfo} collection @returns {string} */
function collectionKind({ type, options }) {
  if (type !== "collection") return type === "view" ? "view" : "time series";
  return options.capped ? "capped collection" : options.clusteredIndex ? "clustered collection" : "collection";
}

/** @param {string} database @param {string} collection */
function reportIndexes(database, collection) {
  try {
    for (const index of client.getDB(database).getCollection(collection).getIndexes()) {
      const kind = "expireAfterSeconds" in index ? "TTL index" : index.unique ? "unique index" : "index";
      if (index.name !== "_id_" && !index.clustered) report("object", database, kind, `${collection}.${index.name}`);
    }
  } catch (error) {
    if (error.code !== NAMESPACE_NOT_FOUND) throw error;
  }
}

/** @param {string} database */
function reportDatabase(database) {
  const collections = userCollections(database);
  const storedFunctions = client.getDB(database).getCollection("system.js").find({}, { _id: 1 }).toArray();
  if (!collections.length && !storedFunctions.length) return;
  const { dataSize, objects } = client.getDB(database).runCommand({ dbStats: 1 });
  report("database", database, Math.round(Number(dataSize)), Number(objects));
  for (const collection of collections) {
    const { name, type, options } = collection;
    report("object", database, collectionKind(collection), name);
    if (Object.keys(options.validator ?? {}).length) report("object", database, "validator", name);
    if (options.collation) report("object", database, "collation", name);
    if (typeof options.expireAfterSeconds !== "string" && "expireAfterSeconds" in options) report("object", database, "expiry", name);
    if (type !== "view") reportIndexes(database, name);
  }
  for (const { _id } of storedFunctions) report("object", database, "stored function", _id);
}

/** @param {"account"|"role"} kind @param {string} collection */
function reportAccounts(kind, collection) {
  for (const { _id, roles, privileges } of admin.getCollection(collection).find({}, { roles: 1, privileges: 1 }).toArray()) {
    report("object", "", kind, _id);
    for (const { db, role } of roles) report("object", "", "grant", `${db}.${role} to ${kind} ${_id}`);
    for (const { resource, actions } of privileges ?? []) {
      const target = "db" in resource ? `${resource.db || "*"}.${resource.collection || resource.system_buckets || "*"}` : Object.keys(resource)[0];
      for (const action of actions) report("object", "", "grant", `${action} on ${target} to role ${_id}`);
    }
  }
}

logIn(false);
const databases = databaseNames();
// replSetInitiate creates this ID, and each later configuration keeps it.
if (admin.runCommand({ hello: 1 }).setName) report("identity", admin.runCommand({ replSetGetConfig: 1 }).config.settings.replicaSetId.toHexString());
report("version", admin.runCommand({ buildInfo: 1 }).version);
for (const database of databases) reportDatabase(database);
reportAccounts("account", "system.users");
reportAccounts("role", "system.roles");
