// Restores the users and roles from their staging collections. Those that exist keep their passwords.

/** @typedef {{_id: string, db: string, roles: {db: string, role: string}[], privileges?: {resource: {db?: string}}[]}} Account */

/** @param {{db: string, role: string}} granted @returns {string} */
const roleId = ({ db, role }) => `${db}.${role}`;

/** Returns the accounts that belong to onlyDatabase or have rights on it, and their roles. @param {Account[]} users @param {Account[]} roles */
function neededAccounts(users, roles) {
  const byId = new Map(roles.map(role => [role._id, role]));
  const withInherited = account => {
    const found = new Set([account]);
    for (const holder of found) for (const granted of holder.roles) if (byId.has(roleId(granted))) found.add(byId.get(roleId(granted)));
    return [...found];
  };
  const namesDatabase = ({ db, roles: granted, privileges }) =>
    [db, ...granted.map(role => role.db), ...(privileges ?? []).map(({ resource }) => resource.db)].includes(onlyDatabase);
  return new Set([...users, ...roles].map(withInherited).filter(accounts => accounts.some(namesDatabase)).flat());
}

/** Gives an existing user what the dump has. Administrators lose no access, because the hooks and the chart log in as them. @param {Account} user */
function updateUser(user, present) {
  const update = { roles: user.roles, customData: user.customData, authenticationRestrictions: user.authenticationRestrictions };
  if (present._id === `admin.${env.LOGIN_USER}` || present.roles.some(granted => roleId(granted) === "admin.root")) {
    update.roles = [...new Map([...user.roles, ...present.roles].map(granted => [roleId(granted), granted])).values()];
    update.authenticationRestrictions = present.authenticationRestrictions;
    if (JSON.stringify(user.authenticationRestrictions ?? []) !== JSON.stringify(present.authenticationRestrictions ?? [])) {
      report(`The administrator ${user._id} keeps the authenticationRestrictions of this installation, and has not got those of the dump.`);
    }
  }
  if (present.customData) update.customData ??= {};
  if (present.authenticationRestrictions) update.authenticationRestrictions ??= [];
  client.getDB(user.db).runCommand({ updateUser: user.user, ...Object.fromEntries(Object.entries(update).filter(([, value]) => value)) });
}

/** @param {Account} role @param {Account} present */
function updateRole({ db, role, privileges, roles, authenticationRestrictions }, present) {
  const restrictions = authenticationRestrictions ?? (present.authenticationRestrictions && []);
  client.getDB(db).runCommand({ updateRole: role, privileges, roles, ...(restrictions && { authenticationRestrictions: restrictions }) });
}

function restoreAccounts() {
  // Without this option, numbers in customData would change their types.
  const read = name => admin.getCollection(name).find({}, {}, { promoteValues: false }).toArray();
  const kinds = [["system.roles", updateRole], ["system.users", updateUser]].map(([name, update]) => ({ name, update }));
  for (const kind of kinds) {
    kind.dumped = read(STAGED[kind.name]);
    kind.present = new Map(read(kind.name).map(account => [account._id, account]));
  }
  const needed = onlyDatabase && neededAccounts(kinds[1].dumped, kinds[0].dumped);
  for (const kind of kinds) {
    kind.missing = kind.dumped.filter(account => !kind.present.has(account._id) && (!needed || needed.has(account))).map(({ _id }) => _id);
    admin.getCollection(STAGED[kind.name]).deleteMany({ _id: { $nin: kind.missing } });
  }
  // mongorestore uses this command, too. It only logs an account that it cannot add.
  const [tempUsersCollection, tempRolesCollection] = ["system.users", "system.roles"].map(name => `admin.${STAGED[name]}`);
  admin.runCommand({ _mergeAuthzCollections: 1, tempUsersCollection, tempRolesCollection, drop: false, db: "" });
  for (const { name, update, dumped, present, missing } of kinds) {
    const added = new Set(admin.getCollection(name).distinct("_id"));
    for (const id of missing) if (!added.has(id)) throw new Error(`MongoDB has rejected ${id} in admin.${name}. Its log has the reason.`);
    if (!onlyDatabase) for (const account of dumped) if (present.has(account._id)) update(account, present.get(account._id));
  }
}
