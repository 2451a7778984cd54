// The last part of a load. It prints a sentence for each warning.

/** @param {DumpedCollection} collection */
function finishTimeSeries({ database, name, options }) {
  const [found] = client.getDB(database).getCollectionInfos({ name });
  // The oplog may have dropped the collection, or changed its expiry.
  if (!found) return;
  if (found.type !== "timeseries") throw new Error(`An application has created ${database}.${name} during the load, so it is no time series.`);
  if (options.expireAfterSeconds && !("expireAfterSeconds" in found.options)) {
    client.getDB(database).runCommand({ collMod: name, expireAfterSeconds: EJSON.deserialize(options.expireAfterSeconds, { relaxed: false }) });
  }
}

logIn(true);
const marks = admin.getCollection(LOAD_MARKS);
try {
  for (const collection of JSON.parse(marks.findOne({ _id: onlyDatabase }).timeSeries)) finishTimeSeries(collection);
  restoreAccounts();
} finally {
  cleanUp();
}
// The load of one database does not complete another load that has failed.
marks.deleteMany(onlyDatabase ? { _id: onlyDatabase } : {});
if (!marks.findOne()) marks.drop();
