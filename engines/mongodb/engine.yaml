about: MongoDB as a replica set, whose members come and go
versions:
- revision: "73ae29aa15edf1ed"
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /data/db}
needs:
- {word: replSet, write: "start mongod with --replSet NAME --bind_ip_all"}
- {word: MONGO_INITDB_ROOT_PASSWORD, if: [keyFile, --auth, MONGODB_ROOT_PASSWORD], write: "set it and MONGO_INITDB_ROOT_USERNAME to those of a user with the role root"}
- {not: requireTLS, write: "use --tlsMode preferTLS, because the hooks connect without TLS"}
- {port: 27017, write: let mongod listen there}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: MONGODB_INITIAL_PRIMARY_HOST, write: "remove it, and use the official image as in examples/mongodb: Bitnami's start script would add members, too"}
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], write: mount an emptyDir there}
