// Runs before mongodump, which silently leaves out what its login cannot see. Prints the login, and then a sentence for each thing that a dump lacks.
const SERVER_COLLECTIONS = {
  local: /^(system\.|replset\.|oplog\.|startup_log$|temp_oplog_buffer$)/,
  config: /^(system\.|cache\.|(transactions|image_collection|settings|version|clusterParameters|external_validation_keys)$)|^(sampledQueries|analyzeShardKey|query|tenantMigration)/,
};

/** Reports what `find` returns, or that the login may not ask. @param {string} subject @param {() => string[]} find */
function reportOmissions(subject, find) {
  try {
    for (const name of find()) report(`The dump lacks ${name}.`);
  } catch (error) {
    report(`The dump lacks ${subject}, and it is unknown whether there are any: ${error.codeName ?? error.message}.`);
  }
}

report(logIn(false));
databaseNames();
if (!mayReplace) requireFinishedLoad();

for (const [database, isOfServer] of Object.entries(SERVER_COLLECTIONS)) {
  reportOmissions(`the collections of applications in the database ${database}`, () => {
    const names = allCollections(database).map(({ name }) => name).filter(name => !isOfServer.test(name) && hasDocuments(database, name));
    return names.map(name => `the collection ${database}.${name}, because the database ${database} belongs to the server`);
  });
}
reportOmissions("the cluster parameters", () => {
  const parameters = client.getDB("config").clusterParameters.find({}, { _id: 1 }).toArray();
  return parameters.map(({ _id }) => `the cluster parameter ${_id}`);
});
reportOmissions("the defaults of setDefaultRWConcern", () => {
  const defaults = client.getDB("config").settings.findOne({ _id: "ReadWriteConcernDefaults" }) ?? {};
  return ["defaultReadConcern", "defaultWriteConcern"].filter(name => defaults[name]).map(name => `the ${name} that setDefaultRWConcern has set`);
});
reportOmissions("the search indexes", () => {
  const { mongotHost } = admin.runCommand({ getParameter: "*" });
  return mongotHost ? ["the search indexes and vector search indexes of mongot"] : [];
});
