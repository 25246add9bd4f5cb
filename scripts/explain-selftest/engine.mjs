// An append-only log with a write buffer, a Map index and a read cache. It starts empty.
import fs from "node:fs";
import { join } from "node:path";

const HEADER = 16,
  MAGIC = 0xb7,
  BUFFER_BYTES = 64 * 1024,
  VALUE_MAX = 32 * 1024;
const SYNC_BYTES = 4 * 1024 * 1024;
const CACHE_ENTRIES = 4096;
const supports = {
  durability: ["memory"],
  persistent: false,
  atomicBatch: false,
  synchronous: true,
  scan: false,
  scanIsolation: false,
  snapshot: false,
  compact: false,
  checkpoint: false,
  verify: false,
  verifiesReads: true,
  minKeyBytes: 0,
  maxKeyBytes: 1024,
  maxValueBytes: VALUE_MAX,
};
function fail(code, message, details) {
  throw Object.assign(new Error(`minilog: ${message}`), { code }, details);
}
function keyToString(key) {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1");
}
function checksum(view, start, end) {
  let hash = 0x811c9dc5 | 0,
    i = start;
  for (; i + 4 <= end; i += 4) hash = Math.imul(hash ^ view.getInt32(i, true), 0x01000193);
  for (; i < end; i++) hash = Math.imul(hash ^ view.getUint8(i), 0x01000193);
  return hash;
}
function copyValue(value) {
  const copy = Buffer.allocUnsafe(value.length);
  copy.set(value);
  return copy;
}
function encodeRecord(db, key, value) {
  const { buffer, view, used: at } = db,
    valueLength = value === undefined ? 0 : value.length;
  const valueAt = at + HEADER + key.length,
    end = valueAt + valueLength;
  if (key.length > supports.maxKeyBytes)
    fail("ENGINE_LIMIT", `key of ${key.length} bytes, limit ${supports.maxKeyBytes}`, {
      path: db.path,
      length: key.length,
    });
  if (valueLength > VALUE_MAX)
    fail("ENGINE_LIMIT", `value of ${valueLength} bytes, limit ${VALUE_MAX}`, {
      path: db.path,
      length: valueLength,
    });
  if (end > buffer.length)
    fail("ENGINE_IO", `record ${at}..${end} overruns ${buffer.length} bytes`, {
      path: db.path,
      offset: db.flushed + at,
    });
  view.setUint8(at + 4, MAGIC);
  view.setUint8(at + 5, value === undefined ? 1 : 0);
  view.setUint16(at + 6, key.length, true);
  view.setUint32(at + 8, valueLength, true);
  view.setUint32(at + 12, ++db.sequence, true);
  buffer.set(key, at + HEADER);
  if (value !== undefined) buffer.set(value, valueAt);
  view.setInt32(at, checksum(view, at + 4, end), true);
  return end - at;
}
function decodeRecord(db, bytes, view, at, entry) {
  const keyLength = view.getUint16(at + 6, true),
    valueLength = view.getUint32(at + 8, true);
  const valueAt = at + HEADER + keyLength,
    end = valueAt + valueLength,
    sequence = view.getUint32(at + 12, true);
  if (bytes[at + 4] !== MAGIC)
    fail("ENGINE_CORRUPTION", `bad magic ${bytes[at + 4]} at ${entry.offset}`, {
      path: db.path,
      offset: entry.offset,
    });
  if (end - at !== entry.size)
    fail("ENGINE_CORRUPTION", `size ${end - at}, expected ${entry.size}`, {
      path: db.path,
      offset: entry.offset,
    });
  if (sequence > db.sequence)
    fail("ENGINE_CORRUPTION", `sequence ${sequence} is after ${db.sequence}`, {
      path: db.path,
      offset: entry.offset,
    });
  const stored = view.getInt32(at, true),
    actual = checksum(view, at + 4, end);
  if (stored !== actual)
    fail("ENGINE_CORRUPTION", `checksum ${actual.toString(16)}, expected ${stored.toString(16)}`, {
      path: db.path,
      offset: entry.offset,
    });
  return copyValue(bytes.subarray(valueAt, end));
}
function syncLog(db) {
  fs.fdatasyncSync(db.fd);
  db.syncs++;
  db.synced = db.flushed;
}
function flushBuffer(db) {
  for (let done = 0; done < db.used;)
    done += fs.writeSync(db.fd, db.buffer, done, db.used - done, db.flushed + done);
  db.flushed += db.used;
  db.used = 0;
  if (db.flushed - db.synced >= SYNC_BYTES) syncLog(db);
}
function cacheInsert(db, entry, value) {
  const victim = db.ring[db.hand];
  if (victim !== undefined) victim.cached = undefined;
  db.ring[db.hand] = entry;
  db.hand = (db.hand + 1) % CACHE_ENTRIES;
  entry.cached = value;
}
function writeRecord(db, key, value) {
  if (db.closed)
    fail("ENGINE_CLOSED", `${db.path} was closed after ${db.sequence} writes`, { path: db.path });
  if (!(key instanceof Uint8Array))
    fail("ENGINE_TYPE", `the key is a ${typeof key}`, { path: db.path });
  if (value !== undefined && !(value instanceof Uint8Array))
    fail("ENGINE_TYPE", `the value is a ${typeof value}`, { path: db.path });
  if (db.used + HEADER + key.length + (value?.length ?? 0) > BUFFER_BYTES) flushBuffer(db);
  const name = keyToString(key),
    offset = db.flushed + db.used,
    size = encodeRecord(db, key, value);
  const entry = db.index.get(name);
  db.used += size;
  db.userBytesWritten += key.length + (value?.length ?? 0);
  if (entry !== undefined) db.deadBytes += entry.size;
  if (value === undefined) db.index.delete(name);
  else if (entry === undefined) db.index.set(name, { offset, size, cached: undefined });
  else {
    entry.offset = offset;
    entry.size = size;
    if (entry.cached?.length === value.length) entry.cached.set(value);
    else entry.cached = undefined;
  }
}
function readValue(db, key) {
  if (db.closed)
    fail("ENGINE_CLOSED", `${db.path} was closed after ${db.sequence} writes`, { path: db.path });
  if (!(key instanceof Uint8Array))
    fail("ENGINE_TYPE", `the key is a ${typeof key}`, { path: db.path });
  const name = keyToString(key),
    entry = db.index.get(name);
  if (entry === undefined) return undefined;
  let value = entry.cached;
  if (value !== undefined) db.cacheHits++;
  else {
    db.cacheMisses++;
    if (entry.offset >= db.flushed)
      value = decodeRecord(db, db.buffer, db.view, entry.offset - db.flushed, entry);
    else {
      const count = fs.readSync(db.fd, db.scratch, 0, entry.size, entry.offset);
      if (count !== entry.size)
        fail("ENGINE_CORRUPTION", `read ${count} of ${entry.size} bytes at ${entry.offset}`, {
          path: db.path,
          offset: entry.offset,
        });
      value = decodeRecord(db, db.scratch, db.scratchView, 0, entry);
    }
    cacheInsert(db, entry, value);
  }
  db.userBytesRead += key.length + value.length;
  return copyValue(value);
}
function openLog({ dir, durability }) {
  fs.mkdirSync(dir, { recursive: true });
  const path = join(dir, "data.log"),
    buffer = Buffer.alloc(BUFFER_BYTES),
    scratch = Buffer.alloc(BUFFER_BYTES);
  const db = {
    path,
    fd: fs.openSync(path, "w+"),
    buffer,
    view: new DataView(buffer.buffer),
    scratch,
    scratchView: new DataView(scratch.buffer),
    index: new Map(),
    ring: new Array(CACHE_ENTRIES).fill(undefined),
    hand: 0,
    used: 0,
    flushed: 0,
    synced: 0,
    sequence: 0,
    syncs: 0,
    cacheHits: 0,
    cacheMisses: 0,
    userBytesWritten: 0,
    userBytesRead: 0,
    deadBytes: 0,
    closed: false,
  };
  const refuse = () => fail("ENGINE_UNSUPPORTED", "not supported");
  const flush = () => {
    flushBuffer(db);
    syncLog(db);
  };
  return {
    name: "minilog",
    supports,
    durability,
    flush,
    scan: refuse,
    snapshot: refuse,
    get: (key) => readValue(db, key),
    getMany: (keys) => keys.map((key) => readValue(db, key)),
    put: (key, value) => writeRecord(db, key, value),
    delete: (key) => writeRecord(db, key, undefined),
    batch: (batch) => batch.forEach((key, value) => void writeRecord(db, key, value)),
    stats: () => ({
      keys: db.index.size,
      syncs: db.syncs,
      cacheHits: db.cacheHits,
      cacheMisses: db.cacheMisses,
      bytesWritten: { log: db.flushed },
      userBytesWritten: db.userBytesWritten,
      userBytesRead: db.userBytesRead,
      deadBytes: db.deadBytes,
      diskBytes: db.flushed,
      compactionDebtBytes: 0,
    }),
    compact: async () => refuse(),
    verify: async () => refuse(),
    checkpoint: async () => refuse(),
    close: async () => {
      if (db.closed) return;
      flush();
      db.closed = true;
      fs.closeSync(db.fd);
    },
  };
}
export const engine = {
  name: "minilog",
  version: () => "1",
  description: "a log, a Map and a cache",
  supports,
  open: async (options) => openLog(options),
};
