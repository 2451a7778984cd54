// What all backup tasks need in mongosh: the login, and the collections of the user.
const NAMESPACE_NOT_FOUND = 26;
// These collections in admin exist only during a load, or after one that has failed. Unlike a file, they reach all members, and outlast their pods.
const LOAD_MARKS = "guardian.incompleteLoads";
const STAGED = { "system.users": "guardian.stagedUsers", "system.roles": "guardian.stagedRoles" };
const BOOKKEEPING = [LOAD_MARKS, ...Object.values(STAGED)];
const REPLAY_ROLE = "guardianOplogReplay";
const mayReplace = env.GUARDIAN_REPLACE === "true";
const onlyDatabase = env.GUARDIAN_DATABASE ?? "";
let client, admin;

/** Prints a line of fields. @param {...(string|number)} fields */
function report(...fields) {
  fs.writeFileSync(4, fields.map(field => String(field).replace(/[\t\r\n]/g, " ")).join("\t") + "\n");
}

/** Connects as the root user of the image, or with the key file if that user lacks the role root. @param {boolean} prefersKey */
function logIn(prefersKey) {
  const open = () => {
    client = thisMember();
    admin = client.getDB("admin");
    return admin.runCommand({ connectionStatus: 1 }).authInfo;
  };
  let login = open();
  const password = env.LOGIN_PASSWORD;
  if (password && env.LOGIN_KEY_FILE && (prefersKey || !login.authenticatedUserRoles.some(({ role }) => role === "root"))) {
    env.LOGIN_PASSWORD = "";
    login = open();
    env.LOGIN_PASSWORD = password;
    if (!login.authenticatedUsers.length) login = open();
  }
  const [user] = login.authenticatedUsers;
  return !user ? "none" : user.db === "local" ? "key" : "password";
}

/** Adds the subject to an error. @template T @param {string} subject @param {() => T} read @returns {T} */
function inspect(subject, read) {
  try {
    // mongosh does not wait for a call that is returned directly, so `catch` would miss its error.
    const result = read();
    return result;
  } catch (error) {
    const reason = error.codeName === "Unauthorized" ? "the login lacks the role root" : error.message;
    throw new Error(`${subject} in MongoDB cannot be read: ${reason}`);
  }
}

/** By default, MongoDB lists only the databases that the login may use. This fails instead. @returns {string[]} */
function databaseNames() {
  const command = { listDatabases: 1, nameOnly: true, authorizedDatabases: false };
  const { databases } = inspect("The list of databases", () => admin.runCommand(command));
  return databases.map(({ name }) => name).filter(name => name !== "config" && name !== "local");
}

/** @typedef {{name: string, type: string, options: object}} CollectionInfo */

/** @param {string} database @returns {CollectionInfo[]} */
function allCollections(database) {
  return inspect(`The database ${database}`, () => client.getDB(database).getCollectionInfos());
}

/** Includes time series and views, but not the temporary collections of $out. @param {string} database */
function userCollections(database) {
  const isOurs = name => database === "admin" && BOOKKEEPING.includes(name);
  return allCollections(database).filter(({ name, options }) => !name.startsWith("system.") && !options.temp && !isOurs(name));
}

/** @param {string} database @param {string} name @returns {boolean} */
function hasDocuments(database, name) {
  return inspect(`The collection ${database}.${name}`, () => client.getDB(database).getCollection(name).findOne({}, { _id: 1 }) !== null);
}

function requireFinishedLoad() {
  if (hasDocuments("admin", LOAD_MARKS)) {
    fail(`The database is incomplete, because the task load has failed or is still running: it has the collection admin.${LOAD_MARKS}.`);
  }
}

function cleanUp() {
  for (const name of Object.values(STAGED)) admin.getCollection(name).drop();
  if (admin.getRole(REPLAY_ROLE)) admin.dropRole(REPLAY_ROLE);
}
