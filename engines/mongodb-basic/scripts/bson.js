// Takes BSON documents apart and puts them together, without decoding the values. So all that is not changed keeps its bytes.
const DOUBLE = 1, STRING = 2, DOCUMENT = 3, ARRAY = 4, BINARY = 5, BOOLEAN = 8, REGEX = 11, POINTER = 12, INT64 = 18;
const FIXED_SIZES = { [DOUBLE]: 8, 6: 0, 7: 12, [BOOLEAN]: 1, 9: 8, 10: 0, 16: 4, 17: 8, [INT64]: 8, 19: 16, 127: 0, 255: 0 };
// The other types begin with a length, which leaves out this many bytes.
const UNCOUNTED_BYTES = { [STRING]: 4, [DOCUMENT]: 0, [ARRAY]: 0, [BINARY]: 5, [POINTER]: 16, 13: 4, 14: 4, 15: 0 };
const DAMAGED = "it is truncated or damaged";

/** @typedef {Map<string, {type: number, bytes: Buffer}>} Fields */

/** @param {Buffer} document @returns {Fields} */
function parse(document) {
  const fields = new Map();
  for (let at = 4; at < document.length - 1;) {
    const type = document[at], start = document.indexOf(0, at + 1) + 1;
    const size = type === REGEX ? document.indexOf(0, document.indexOf(0, start) + 1) + 1 - start
      : FIXED_SIZES[type] ?? document.readInt32LE(start) + UNCOUNTED_BYTES[type];
    if (!(start > at && size >= 0 && start + size < document.length)) throw new Error(DAMAGED);
    fields.set(document.toString("utf8", at + 1, start - 1), { type, bytes: document.subarray(start, start + size) });
    at = start + size;
  }
  return fields;
}

/** @param {Iterable<[string|number, {type: number, bytes: Buffer}]>} fields @returns {Buffer} */
function serialize(fields) {
  const parts = [...fields].flatMap(([name, { type, bytes }]) => [Buffer.of(type), Buffer.from(`${name}\0`), bytes]);
  const document = Buffer.concat([Buffer.alloc(4), ...parts, Buffer.of(0)]);
  document.writeInt32LE(document.length);
  return document;
}

/** @param {Fields} fields @param {string} name @returns {string|undefined} */
function textOf(fields, name) {
  const field = fields.get(name);
  return field?.type === STRING ? field.bytes.toString("utf8", 4, field.bytes.length - 1) : undefined;
}

/** @param {string} text @returns {{type: number, bytes: Buffer}} */
function textField(text) {
  const bytes = Buffer.from(`\0\0\0\0${text}\0`);
  bytes.writeInt32LE(bytes.length - 4);
  return { type: STRING, bytes };
}
