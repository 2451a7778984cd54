// Rewrites the oplog of an archive. mongorestore can replay only a whole oplog, and validates the documents while it does so. But a document may
// have bypassed its validator, or be invalid halfway through the replay. So a validator is switched off while its collection gets entries.
class Oplog {
  read = new Checksum();
  written = new Checksum();
  /** The namespaces whose validators are switched off. @type {Set<string>} */
  suspended = new Set();

  /** @param {Selection} selection @param {Output} output */
  constructor(selection, output) {
    Object.assign(this, { selection, output });
  }

  /** @param {Buffer} entry */
  pass(entry) {
    this.read.add(entry);
    const rewritten = this.rewrite(entry);
    if (rewritten) this.write(rewritten);
  }

  /** Writes the last block. @param {Fields} header */
  close(header) {
    if (!this.read.bytes().equals(header.get("CRC").bytes)) throw new Error(DAMAGED);
    if (this.suspended.size) {
      this.output.write(serialize(new Map(header).set("EOF", { type: BOOLEAN, bytes: Buffer.of(0) })));
      this.resumeValidators();
      this.output.write(TERMINATOR);
    }
    this.output.write(serialize(header.set("CRC", { type: INT64, bytes: this.written.bytes() })));
  }

  /** @param {Buffer} entry */
  write(entry) {
    this.written.add(entry);
    this.output.write(entry);
  }

  /** @param {Buffer} entry @returns {Buffer|null} */
  rewrite(entry) {
    const fields = parse(entry), namespace = textOf(fields, "ns"), operation = textOf(fields, "op");
    if (operation === "n") return null;
    const [database, collection] = splitNamespace(namespace);
    if (operation === "c") return this.rewriteCommand(database, fields);
    const destination = this.selection.destination(database, collection);
    if (!destination) return null;
    if (destination !== collection) return serialize(fields.set("ns", textField(`${database}.${destination}`)));
    if ((this.selection.validationLevels.get(namespace) ?? "off") !== "off" && !this.suspended.has(namespace)) {
      this.setValidationLevel(namespace, "off");
      this.suspended.add(namespace);
    }
    return entry;
  }

  /** @param {string} database @param {Fields} fields @returns {Buffer|null} */
  rewriteCommand(database, fields) {
    const command = parse(fields.get("o").bytes), [name] = command.keys(), collection = textOf(command, name);
    if (name === "applyOps") {
      const entries = [...parse(command.get(name).bytes).values()].map(({ bytes }) => this.rewrite(bytes)).filter(Boolean);
      command.set(name, { type: ARRAY, bytes: serialize(entries.map((bytes, index) => [index, { type: DOCUMENT, bytes }])) });
      return serialize(fields.set("o", { type: DOCUMENT, bytes: serialize(command) }));
    }
    if (name.endsWith("Transaction")) return serialize(fields);
    const namespace = `${database}.${collection}`, levels = this.selection.validationLevels;
    if (name === "create" && command.has("temp")) this.selection.temporary.add(namespace);
    if (collection === undefined ? !this.selection.hasDatabase(database) : this.selection.destination(database, collection) !== collection) return null;
    if (["create", "collMod", "drop", "dropDatabase"].includes(name)) this.resumeValidators();
    if (name === "drop") levels.delete(namespace);
    if (name === "dropDatabase") for (const known of levels.keys()) if (known.startsWith(`${database}.`)) levels.delete(known);
    if ((command.has("validator") || command.has("validationLevel")) && !command.has("encryptedFields") && !collection.startsWith("system.")) {
      levels.set(namespace, textOf(command, "validationLevel") ?? levels.get(namespace) ?? "strict");
    }
    return serialize(fields);
  }

  resumeValidators() {
    for (const namespace of this.suspended) this.setValidationLevel(namespace, this.selection.validationLevels.get(namespace));
    this.suspended.clear();
  }

  /** @param {string} namespace @param {string} level */
  setValidationLevel(namespace, level) {
    const [database, collection] = splitNamespace(namespace);
    const command = serialize([["collMod", textField(collection)], ["validationLevel", textField(level)]]);
    this.write(serialize([["op", textField("c")], ["ns", textField(`${database}.$cmd`)], ["o", { type: DOCUMENT, bytes: command }]]));
  }
}

/** @param {string} namespace @returns {[string, string]} */
function splitNamespace(namespace) {
  const dot = namespace.indexOf(".");
  return [namespace.slice(0, dot), namespace.slice(dot + 1)];
}
