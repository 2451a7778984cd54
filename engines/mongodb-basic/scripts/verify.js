// Prints the number of documents that the database has or had, and then the summary.
logIn(false);
const databases = databaseNames();
requireFinishedLoad();
let documents = 0, collections = 0, canExpire = false;
for (const database of databases) {
  for (const { name, type, options } of userCollections(database)) {
    if (type === "view") continue;
    const collection = client.getDB(database).getCollection(name);
    const result = collection.validate();
    if (!result.valid) fail(`The database is damaged: ${database}.${name}: ${result.errors[0]}`);
    // The records of a time series are its buckets.
    documents += type === "timeseries" ? collection.countDocuments() : Number(result.nrecords);
    collections++;
    if (!documents && !canExpire) canExpire = [options, ...collection.getIndexes()].some(settings => "expireAfterSeconds" in settings);
  }
}
// A backup whose documents have all expired since is not empty.
const expired = !documents && canExpire ? Number(admin.serverStatus().metrics.ttl.deletedDocuments) : 0;
report(`${documents + expired} ${documents} documents in ${collections} collections${expired ? `, after ${expired} have expired` : ""}`);
