// Gives each user in ACCOUNT_0, ACCOUNT_1 and so on the password in PASSWORD_0, PASSWORD_1 and so on. This file has no single quotes.
const client = thisMember(), lacking = [];
if (!client.getDB("admin").runCommand({ connectionStatus: 1 }).authInfo.authenticatedUsers.length) fail(env.NO_LOGIN);
for (let i = 0; env[`ACCOUNT_${i}`]; i++) {
  const [name, ...parts] = env[`ACCOUNT_${i}`].split("."), database = client.getDB(name), user = parts.join(".");
  const [present] = database.runCommand({ usersInfo: { user, db: name } }).users;
  if (present) {
    database.runCommand({ updateUser: user, pwd: env[`PASSWORD_${i}`], mechanisms: present.mechanisms });
    print(`The server has stored the password that this pod has for ${name}.${user}.`);
  } else {
    lacking.push(`${name}.${user}`);
  }
}
if (lacking.length) fail(`The server has no user ${lacking.join(", ")}. Create it with db.createUser(), or remove its variables from the pod.`);
