// Data that others have designed: Parse Server and Agenda create their own collections and indexes, and Vega has the sample data.
const fs = require("fs");
const { pipeline } = require("stream/promises");
const { GridFSBucket } = require("mongodb");

/** @param {string} name @returns {string} */
const samplePath = name => `${process.env.NODE_PATH}/vega-datasets/data/${name}`;

/** @param {string} name @returns {any} */
const sample = name => JSON.parse(fs.readFileSync(samplePath(name)));

/** @param {string} uri */
async function runParseServer(uri) {
  const { ParseServer } = require("parse-server");
  const serverURL = "http://127.0.0.1:6998/parse";
  await ParseServer.startApp({
    databaseURI: uri.replace("/?", "/parse?"), appId: "test", masterKey: "master", serverURL, host: "127.0.0.1", port: 6998, mountPath: "/parse",
    silent: true, logsFolder: null, allowClientClassCreation: true,
  });
  const { Parse } = globalThis;
  const user = await Parse.User.signUp("ada", "password", { email: "ada@example.com" });
  const role = new Parse.Role("editors", new Parse.ACL(user));
  role.getUsers().add(user);
  const place = new Parse.GeoPoint(-64.8, -64.1);
  const penguins = sample("penguins.json").slice(0, 20).map(({ Species, Island }) => new Parse.Object("Penguin", { Species, Island, place, user }));
  await Parse.Object.saveAll([role, ...penguins], { useMasterKey: true });
}

/** @param {string} uri */
async function runAgenda(uri) {
  const agenda = new (require("agenda"))({ db: { address: uri.replace("/?", "/agenda?") } });
  await new Promise(resolve => agenda.once("ready", resolve));
  await agenda.every("0 3 * * *", "send report", { to: "ada@example.com" });
}

/** @param {import("mongodb").Db} samples */
async function insertSamples(samples) {
  await samples.collection("movies").insertMany(sample("movies.json"));
  await samples.collection("movies").createIndex({ Title: "text", Director: "text" }, { weights: { Title: 5 } });
  await samples.collection("earthquakes").insertMany(sample("earthquakes.json").features);
  await samples.collection("earthquakes").createIndex({ geometry: "2dsphere" });
  const flights = await samples.createCollection("flights", { timeseries: { timeField: "date", metaField: "origin", granularity: "hours" } });
  await flights.insertMany(sample("flights-5k.json").slice(0, 1000).map(flight => ({ ...flight, date: new Date(flight.date) })));
  await pipeline(fs.createReadStream(samplePath("ffox.png")), new GridFSBucket(samples).openUploadStream("ffox.png", { chunkSizeBytes: 4096 }));
}

/** @param {import("mongodb").MongoClient} client @param {string} uri */
exports.runApplications = async (client, uri) => {
  await insertSamples(client.db("samples"));
  await client.db("admin").command({ createUser: "applications", pwd: "run", roles: ["parse", "agenda"].map(db => ({ db, role: "dbOwner" })) });
  const ownUri = uri.replace(/root:.*@/, "applications:run@");
  await runAgenda(ownUri);
  await runParseServer(ownUri);
};
