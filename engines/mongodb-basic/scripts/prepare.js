// The first part of a load. It prints reports for `follow_preparation`, and then the archive for mongorestore.
const NAMESPACE_EXISTS = 48;

/** Ends with a report of this kind if the step fails. @template T @param {string} kind @param {() => T} run @returns {T} */
function step(kind, run) {
  try {
    const result = run();
    return result;
  } catch (error) {
    report(kind, error.message);
    quit(1);
  }
}

/** Decodes canonical Extended JSON. EJSON alone would take the operator $regex for a value. @param {*} value @returns {*} */
function decode(value) {
  if (Array.isArray(value)) return value.map(decode);
  if (value === null || typeof value !== "object") return value;
  const isValue = /^\$(number(Int|Long|Double|Decimal)|date|oid|binary|regularExpression|timestamp|m(in|ax)Key|code|symbol)$/.test(Object.keys(value)[0]);
  return isValue ? EJSON.deserialize(value, { relaxed: false }) : Object.fromEntries(Object.entries(value).map(([key, part]) => [key, decode(part)]));
}

/** @returns {Map<string, CollectionInfo[]>} the collections of each database that the load concerns */
function inspectServer() {
  const names = databaseNames().filter(name => !onlyDatabase || name === onlyDatabase);
  const existing = new Map();
  for (const database of names) {
    existing.set(database, userCollections(database));
    for (const { name, type } of existing.get(database)) {
      if (type === "view" || !hasDocuments(database, name) || mayReplace) continue;
      report("data", `the MongoDB collection ${database}.${name}`);
      quit(1);
    }
  }
  return existing;
}

// After the rename, no application can write between the check and the drop. A time series cannot be renamed.
/** @param {string} database @param {CollectionInfo} info */
function dropIfEmpty(database, { name, type, options }) {
  const rename = (from, to) => admin.runCommand({ renameCollection: `${database}.${from}`, to: `${database}.${to}` });
  const checked = type === "collection" && !options.encryptedFields ? `guardian.${new ObjectId().toHexString()}` : name;
  if (checked !== name) rename(name, checked);
  if (type !== "view" && hasDocuments(database, checked)) {
    const failure = `an application has written to the collection ${database}.${name} meanwhile`;
    try {
      if (checked !== name) rename(checked, name);
    } catch {
      throw new Error(`${failure}, and some of its documents are in ${checked} now`);
    }
    throw new Error(failure);
  }
  client.getDB(database).runCommand({ drop: checked });
}

/** mongorestore would keep the options and indexes of a collection that exists. @param {string} database @param {CollectionInfo[]} collections */
function clear(database, collections) {
  const handle = client.getDB(database);
  for (const collection of collections) {
    if (mayReplace) handle.getCollection(collection.name).drop(); else dropIfEmpty(database, collection);
  }
  handle.getCollection("system.js").deleteMany({});
  // The profiler has a collection that no dump carries.
  const isRest = ({ name }) => name === "system.js" || name === "system.views";
  if (mayReplace && database !== "admin" && allCollections(database).every(isRest)) handle.dropDatabase();
}

/** Creates a collection at once, before an insert of the application creates it without its options. @param {DumpedCollection} collection */
function create({ database, name, options }) {
  const { autoIndexId, ...settings } = decode(options);
  const createAs = collection => client.getDB(database).runCommand({ create: collection, ...settings });
  try {
    createAs(name);
  } catch (error) {
    if (error.code !== NAMESPACE_EXISTS) throw new Error(`the collection ${database}.${name} cannot be created (${error.message})`);
    if (!mayReplace) throw new Error(`an application has created the collection ${database}.${name} meanwhile`);
    const substitute = `guardian.${new ObjectId().toHexString()}`;
    createAs(substitute);
    admin.runCommand({ renameCollection: `${database}.${substitute}`, to: `${database}.${name}`, dropTarget: true });
  }
}

const archive = step("unreadable", () => {
  const Selection = require("vm").runInThisContext(`fs => { ${env.ARCHIVE_CODE} return Selection; }`)(require("fs"));
  return new Selection({ onlyDatabase, staged: STAGED, bookkeeping: BOOKKEEPING });
});
if (onlyDatabase && !archive.databases.has(onlyDatabase)) {
  report("absent", `${JSON.stringify(onlyDatabase)}. It has: ${[...archive.databases].sort().join(", ") || "none"}`);
  quit(1);
}
const login = step("unknown", () => logIn(true));
const existing = step("unknown", inspectServer);

report("begin");
while (!fs.existsSync(env.BEGUN_FILE)) sleep(10);
step("failure", () => {
  const timeSeries = archive.collections.filter(({ options }) => options.timeseries);
  const marks = admin.getCollection(LOAD_MARKS);
  marks.replaceOne({ _id: onlyDatabase }, { timeSeries: JSON.stringify(timeSeries) }, { upsert: true });
  cleanUp();
  // Replaying an oplog can need more privileges than root has. The key file has them all.
  if (login === "password" && env.HAS_OPLOG) {
    admin.createRole({ role: REPLAY_ROLE, privileges: [{ resource: { anyResource: true }, actions: ["anyAction"] }], roles: [] });
    admin.grantRolesToUser(env.LOGIN_USER, [REPLAY_ROLE]);
  }
  for (const name of Object.values(STAGED)) admin.createCollection(name);
  for (const [database, collections] of existing) {
    if (mayReplace || archive.databases.has(database)) clear(database, collections);
  }
  // mongorestore insists on creating time series itself.
  for (const collection of archive.collections) {
    const { options } = collection;
    if (Object.keys(options).length && !options.timeseries && !options.viewOn) create(collection);
  }
});

report("archive", login);
try {
  archive.passOn();
} catch (error) {
  // If mongorestore has ended, it has the reason.
  if (error.code === "EPIPE") quit(1);
  fail(`The dump of MongoDB cannot be read: ${error.message}.`);
}
