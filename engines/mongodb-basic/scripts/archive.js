// Reads and writes an archive of mongodump in constant memory. After a magic number, it has blocks: a header, documents, and a terminator. The
// first block lists the collections. Each other one has documents of one collection, or ends that collection with a checksum.
const MAGIC = Buffer.from("6de29981", "hex"), TERMINATOR = Buffer.from("ffffffff", "hex");
const LARGEST_DOCUMENT = 17 << 20, CHUNK = 1 << 18;

/** Repeats a read or write on a descriptor that does not block. @param {() => number} transfer @returns {number} */
function patiently(transfer) {
  for (;;) {
    try {
      return transfer();
    } catch (error) {
      if (error.code !== "EAGAIN") throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    }
  }
}

class Input {
  buffer = Buffer.allocUnsafeSlow(LARGEST_DOCUMENT + CHUNK);
  start = 0;
  end = 0;

  /** @param {number} size @returns {boolean} whether the input has that many more bytes */
  has(size) {
    if (this.end - this.start >= size) return true;
    this.end = this.buffer.copy(this.buffer, 0, this.start, this.end);
    this.start = 0;
    while (this.end < size) {
      const count = patiently(() => fs.readSync(3, this.buffer, this.end, CHUNK, null));
      if (!count) return false;
      this.end += count;
    }
    return true;
  }

  /** @param {number} size @returns {Buffer} bytes that are valid until the next call */
  take(size) {
    if (size < 4 || size > LARGEST_DOCUMENT || !this.has(size)) throw new Error(DAMAGED);
    return this.buffer.subarray(this.start, this.start += size);
  }

  /** @returns {Buffer|null} the next document, or null for a terminator */
  document() {
    if (!this.has(4)) throw new Error(DAMAGED);
    const size = this.buffer.readInt32LE(this.start);
    if (size !== -1) return this.take(size);
    this.start += 4;
    return null;
  }

  /** @returns {Fields} */
  header() {
    const document = this.document();
    if (!document) throw new Error(DAMAGED);
    return parse(Buffer.from(document));
  }
}

class Output {
  buffer = Buffer.allocUnsafeSlow(CHUNK);
  size = 0;

  /** @param {Buffer} bytes */
  write(bytes) {
    if (this.size + bytes.length > CHUNK) this.flush();
    if (bytes.length > CHUNK) this.send(bytes); else this.size += bytes.copy(this.buffer, this.size);
  }

  flush() {
    this.send(this.buffer.subarray(0, this.size));
    this.size = 0;
  }

  /** @param {Buffer} bytes */
  send(bytes) {
    for (let at = 0; at < bytes.length;) at += patiently(() => fs.writeSync(4, bytes, at));
  }
}

// CRC-64/XZ. The table has the low and the high half of each entry.
const CRC_TABLE = new Int32Array(512);
for (let byte = 0; byte < 256; byte++) {
  let entry = BigInt(byte);
  for (let bit = 0; bit < 8; bit++) entry = entry >> 1n ^ (entry & 1n ? 0xc96c5795d7870f42n : 0n);
  CRC_TABLE.set([Number(entry & 0xffffffffn), Number(entry >> 32n)], 2 * byte);
}

class Checksum {
  low = -1;
  high = -1;

  /** @param {Buffer} bytes */
  add(bytes) {
    let { low, high } = this;
    for (let at = 0; at < bytes.length; at++) {
      const entry = 2 * ((low ^ bytes[at]) & 255);
      low = (low >>> 8 | high << 24) ^ CRC_TABLE[entry];
      high = high >>> 8 ^ CRC_TABLE[entry + 1];
    }
    Object.assign(this, { low, high });
  }

  /** @returns {Buffer} */
  bytes() {
    const bytes = Buffer.alloc(8);
    bytes.writeInt32LE(~this.low);
    bytes.writeInt32LE(~this.high, 4);
    return bytes;
  }
}
