// client.js URI CODE runs the body of an async function with MongoDB's driver, and prints its result. That starts faster than mongosh.
const mongodb = require("mongodb");

/** @param {() => Promise<unknown>} isTrue */
async function until(isTrue) {
  while (!await isTrue()) await new Promise(resolve => setTimeout(resolve, 100));
}

/** @param {string} uri @param {string} code */
async function main(uri, code) {
  const client = await mongodb.MongoClient.connect(uri);
  const scope = {
    uri, client, admin: client.db("admin"), shop: client.db("shop"), until, assert: require("assert/strict"),
    ...require("./features.js"), ...require("./applications.js"), ...require("./content.js"),
  };
  const result = await new main.constructor(...Object.keys(scope), code)(...Object.values(scope));
  // Parse Server keeps its connections open.
  process.stdout.write(result === undefined ? "" : `${result}\n`, () => process.exit(0));
}

main(process.argv[2], process.argv[3]);
