// Passes on the part of an archive that is restored. Users and roles go to staging collections, from which accounts.js takes them.

/** @typedef {{database: string, name: string, options: object}} DumpedCollection - The options are in canonical Extended JSON. */

class Selection {
  input = new Input();
  output = new Output();
  /** @type {DumpedCollection[]} */
  collections = [];
  /** The databases of the whole archive. @type {Set<string>} */
  databases = new Set();
  /** @type {Map<string, string>} */
  validationLevels = new Map();
  /** The namespaces that $out was filling during the dump. @type {Set<string>} */
  temporary = new Set();

  /** Reads the list of collections. @param {{onlyDatabase: string, staged: Object<string, string>, bookkeeping: string[]}} settings */
  constructor(settings) {
    Object.assign(this, settings);
    if (!this.input.take(4).equals(MAGIC)) throw new Error(DAMAGED);
    this.prelude = [MAGIC, serialize(this.input.header())];
    for (let document; (document = this.input.document());) this.addCollection(parse(document));
    this.prelude.push(TERMINATOR);
  }

  /** @param {string} database @returns {boolean} */
  hasDatabase(database) {
    return this.onlyDatabase ? database === this.onlyDatabase : database !== "config" && database !== "local";
  }

  /** @param {string} database @param {string} collection @returns {string|null} the name under which a collection is restored */
  destination(database, collection) {
    if (database === "admin" && Object.hasOwn(this.staged, collection)) return this.staged[collection];
    if (database === "admin" && this.bookkeeping.includes(collection)) return null;
    if (collection.startsWith("system.") && !/^system\.(js$|views$|buckets\.)/.test(collection)) return null;
    return this.hasDatabase(database) && !this.temporary.has(`${database}.${collection}`) ? collection : null;
  }

  /** @param {Fields} fields */
  addCollection(fields) {
    const database = textOf(fields, "db"), name = textOf(fields, "collection"), metadata = textOf(fields, "metadata");
    if (!database) return void this.prelude.push(serialize(fields));
    const options = JSON.parse(metadata || "{}").options ?? {}, namespace = `${database}.${name}`;
    if (options.temp) this.temporary.add(namespace).add(`${database}.system.buckets.${name}`);
    if (database !== "config" && (name === "system.js" || !name.startsWith("system."))) this.databases.add(database);
    const destination = this.destination(database, name);
    if (!destination) return;
    if (destination !== name) {
      fields.set("collection", textField(destination)).set("metadata", textField(JSON.stringify({ indexes: [] })));
    } else {
      this.collections.push({ database, name, options });
      if (options.validator && !options.encryptedFields) this.validationLevels.set(namespace, options.validationLevel ?? "strict");
      // No bucket of a time series may expire before the oplog has updated it. finish.js sets the expiry.
      if (options.timeseries && options.expireAfterSeconds) fields.set("metadata", textField(metadata.replace(/,"expireAfterSeconds":\{[^}]*\}/, "")));
    }
    this.prelude.push(serialize(fields));
  }

  passOn() {
    const { input, output } = this, oplog = new Oplog(this, output);
    for (const part of this.prelude) output.write(part);
    output.flush();
    while (input.has(1)) {
      const header = input.header(), database = textOf(header, "db"), collection = textOf(header, "collection");
      const isOplog = database === "", destination = isOplog ? collection : this.destination(database, collection);
      if (isOplog && header.get("EOF").bytes[0]) oplog.close(header);
      else if (destination) output.write(serialize(header.set("collection", textField(destination))));
      for (let document; (document = input.document());) {
        if (isOplog) oplog.pass(document); else if (destination) output.write(document);
      }
      if (destination) output.write(TERMINATOR);
    }
    output.flush();
  }
}
