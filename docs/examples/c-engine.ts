// An engine written in C. This module calls the shared library compiled from c-engine.c. R1 and R3
// are rules of the engine contract (docs/extend/own-engine.md, engines/engine.ts).
import { constants } from "node:os";
import { join } from "node:path";
import { getSystemErrorName } from "node:util";
import type { Batch, Capabilities, Engine, EngineModule, EngineOptions } from "ringbench";
import { claimFolder, corruption, EngineError, ioError } from "ringbench";

// biome-ignore format: Declared features are tested; all others must throw ENGINE_UNSUPPORTED.
const supports: Capabilities = {
  durability: ["os", "sync"], persistent: true, atomicBatch: true, synchronous: true,
  scan: false, scanIsolation: false, snapshot: false, compact: false, checkpoint: false,
  verify: false, verifiesReads: true,
  minKeyBytes: 0, maxKeyBytes: 65_535, maxValueBytes: 16 * 1024 * 1024,
};
const fail = (code: EngineError["code"], message: string): never => {
  throw new EngineError(code, `c-engine: ${message}`);
};
const unsupported = () => fail("ENGINE_UNSUPPORTED", "this feature is not supported");

// biome-ignore format: a line for each function
const FUNCTIONS = {
  engine_open: { return: "int32", arguments: ["string", "string", "buffer"] },
  engine_get: { return: "int32", arguments: ["pointer", "buffer", "uint16", "buffer"] },
  engine_write: { return: "int32",
    arguments: ["pointer", "buffer", "uint16", "buffer", "uint32", "uint16"] },
  engine_sync: { return: "int32", arguments: ["pointer"] },
  engine_close: { return: "int32", arguments: ["pointer"] },
  engine_keys: { return: "double", arguments: ["pointer"] },
  engine_log_length: { return: "double", arguments: ["pointer"] },
  engine_damaged_at: { return: "double", arguments: [] },
} as const;

function load() {
  const ffi = process.getBuiltinModule("node:ffi");
  if (ffi === undefined) {
    const advice = "use 26.9 or newer, or set NODE_OPTIONS=--experimental-ffi on 26.1 or newer";
    fail("ENGINE_UNAVAILABLE", `Node ${process.versions.node} runs without node:ffi; ${advice}`);
  }
  const library = import.meta.filename.replace(/\.\w+$/, ".so");
  try {
    return ffi.dlopen(library, FUNCTIONS).functions;
  } catch (cause) {
    const build = `cc -O2 -shared -fPIC -o ${library} ${library.replace(/so$/, "c")}`;
    return fail(
      "ENGINE_UNAVAILABLE",
      `${(cause as Error).message}; build the library with: ${build}`,
    );
  }
}
const native = load();
const DELETED = 0xffff_ffff; // the value length that marks a tombstone
const { EBADMSG, ENOENT, EROFS } = constants.errno;
/** Large enough for the longest record: its header, key and value. */
const readBuffer = new Uint8Array(16 + supports.maxKeyBytes + supports.maxValueBytes);

/** Returns a non-negative result unchanged, and throws for a negative errno value. */
function checkResult(result: number, path: string): number {
  if (result >= 0) return result;
  if (result === -EROFS) fail("ENGINE_READ_ONLY", "an earlier write failed; reopen the store");
  if (result === -EBADMSG) throw corruption(path, native.engine_damaged_at(), "invalid record");
  const code = getSystemErrorName(result);
  throw ioError(Object.assign(new Error(code), { code }), `cannot use ${path}`, path);
}

function openC(options: EngineOptions): Engine {
  const { dir, durability, fileSystem, settings } = options;
  for (const name of Object.keys(settings)) fail("ENGINE_OPTION", `unknown setting ${name}`);
  if (!supports.durability.includes(durability)) unsupported();
  // Locks and marks the folder. Throws if it is in use or contains other data.
  const lock = claimFolder(fileSystem, dir, { engine: "c", format: 1 }, options.errorIfMissing);
  const path = join(dir, "log");
  const check = (result: number) => checkResult(result, path);
  const opened = new BigUint64Array(1);
  let store = 0n;
  try {
    check(native.engine_open(path, join(dir, "synced"), opened));
    store = opened[0]!;
    fileSystem.syncDirSync(dir); // makes the new files' directory entries durable
  } catch (error) {
    lock.release();
    throw error;
  }
  let closing: Promise<void> | undefined;
  const validate = (key?: Uint8Array, value?: Uint8Array): void => {
    if (closing !== undefined) fail("ENGINE_CLOSED", "the store is closed");
    const { maxKeyBytes, maxValueBytes } = supports;
    if ((key?.length ?? 0) > maxKeyBytes || (value?.length ?? 0) > maxValueBytes) {
      fail("ENGINE_LIMIT", "the key or value is too long");
    }
  };
  const get = (key: Uint8Array): Uint8Array | undefined => {
    validate(key);
    const length = native.engine_get(store, key, key.length, readBuffer);
    return length === -ENOENT ? undefined : readBuffer.slice(0, check(length)); // a copy (R3)
  };
  const write = (key: Uint8Array, value: Uint8Array | undefined, more: number): void => {
    const length = value?.length ?? DELETED;
    check(native.engine_write(store, key, key.length, value ?? key, length, more));
    if (more === 0 && durability === "sync") check(native.engine_sync(store));
  };
  const writeOne = (key: Uint8Array, value?: Uint8Array): void => {
    validate(key, value);
    write(key, value, 0);
  };
  const writeBatch = (batch: Batch): void => {
    validate();
    batch.forEach(validate); // validates the entire batch before writing any of it (R1)
    let remaining = batch.count;
    batch.forEach((key, value) => void write(key, value, --remaining > 0 ? 1 : 0));
  };
  const close = async (): Promise<void> => {
    try {
      check(native.engine_close(store));
    } finally {
      lock.release();
    }
  };
  // biome-ignore format: a line for each kind of call
  return {
    name: "c", supports, durability,
    get, getMany: (keys) => keys.map(get),
    put: writeOne, delete: (key) => writeOne(key), batch: writeBatch,
    flush: () => { validate(); check(native.engine_sync(store)); },
    stats: () => closing !== undefined ? {} :
      { keys: native.engine_keys(store), diskBytes: native.engine_log_length(store), files: 1 },
    scan: unsupported, snapshot: unsupported,
    compact: async () => unsupported(), verify: async () => unsupported(),
    checkpoint: async () => unsupported(),
    close: () => (closing ??= close()),
  };
}

// biome-ignore format: a line for each group of properties
export const engine: EngineModule = {
  name: "c", version: () => "1", description: "a log and a hash table, in C",
  supports, open: async (options) => openC(options),
};
