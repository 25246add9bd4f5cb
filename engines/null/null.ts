// Engine `null` stores nothing, and returns the same value immediately for every read. It measures
// the overhead of the harness, so its throughput is an upper bound for any engine.
//
// It uses no files, so it takes no lock and all durability levels behave the same. All reads return
// the same array, which callers must not modify; this is an exception to rule R3 in
// engines/engine.ts.

import { WriteBatch } from "../batch.ts";
import { checkBatch, checkBounds, checkBytes } from "../check-bytes.ts";
import {
  type Batch,
  type Capabilities,
  type Cursor,
  DURABILITIES,
  type Engine,
  type EngineHandle,
  type EngineModule,
  type EngineOptions,
  type EngineStats,
  KEY_BYTES_MAX,
  type ScanChunk,
  type ScanOptions,
  type Snapshot,
  VALUE_BYTES_MIN_SUPPORTED,
  type VerifyReport,
} from "../engine.ts";
import { EngineError } from "../errors.ts";
import { completeOptions, readSettings } from "../options.ts";
import { attachTo } from "../threads/attached-engine.ts";
import { OwnedEngine } from "../threads/owner.ts";

const NAME = "null";

const supports: Capabilities = {
  durability: DURABILITIES,
  scan: true,
  snapshot: true,
  scanIsolation: true,
  atomicBatch: true,
  synchronous: true,
  verify: false,
  checkpoint: false,
  compact: false,
  verifiesReads: true,
  persistent: false,
  threads: "all",
  minKeyBytes: 0,
  maxKeyBytes: KEY_BYTES_MAX,
  maxValueBytes: VALUE_BYTES_MIN_SUPPORTED,
};

/** The default number of records returned by a scan without a limit. */
const SCAN_RECORDS_DEFAULT = 100;
const CHUNK_RECORDS_MAX = 256;

const SETTINGS = {
  valueBytes: {
    kind: "integer",
    default: 100,
    min: 0,
    max: VALUE_BYTES_MIN_SUPPORTED,
    meaning: "size of the value that every read returns",
  },
  scanRecords: {
    kind: "integer",
    default: SCAN_RECORDS_DEFAULT,
    min: 0,
    max: 1_000_000,
    meaning: "number of records that a scan without a limit returns",
  },
} as const;

/** A chunk with `count` copies of one record. */
class ConstantChunk implements ScanChunk {
  readonly #key: Uint8Array;
  readonly #value: Uint8Array;
  count = 0;

  constructor(key: Uint8Array, value: Uint8Array) {
    this.#key = key;
    this.#value = value;
  }

  key(): Uint8Array {
    return this.#key;
  }

  value(): Uint8Array {
    return this.#value;
  }
}

const EMPTY = new Uint8Array(0);

class NullEngine implements Engine {
  readonly name = NAME;
  readonly supports = supports;
  readonly durability: EngineOptions["durability"];
  readonly #value: Uint8Array;
  readonly #scanRecords: number;
  readonly #options: EngineOptions;
  #owned: OwnedEngine | undefined;
  #closed = false;

  constructor(options: EngineOptions) {
    this.#options = options;
    const settings = readSettings(NAME, options.settings, SETTINGS);
    this.durability = options.durability;
    this.#value = new Uint8Array(settings.valueBytes).fill(0x78);
    this.#scanRecords = settings.scanRecords;
  }

  get(key: Uint8Array): Uint8Array {
    if (this.#closed) throw createClosedError();
    checkBytes("key", key);
    return this.#value;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    if (this.#closed) throw createClosedError();
    checkBytes("key", key);
    checkBytes("value", value);
  }

  delete(key: Uint8Array): void {
    if (this.#closed) throw createClosedError();
    checkBytes("key", key);
  }

  batch(batch: Batch): void {
    if (this.#closed) throw createClosedError();
    // The harness passes a WriteBatch, which has already validated its operations.
    if (batch instanceof WriteBatch) return;
    checkBatch(batch);
    batch.forEach(checkOperation);
  }

  getMany(keys: readonly Uint8Array[]): Uint8Array[] {
    if (this.#closed) throw createClosedError();
    return keys.map((key) => this.get(key));
  }

  /** Returns `limit` or `scanRecords` records, with the lower bound as key and a constant value. */
  scan(options: ScanOptions = {}): Cursor {
    if (this.#closed) throw createClosedError();
    checkBounds(options);
    const limit = options.limit ?? -1;
    let left = limit < 0 ? this.#scanRecords : limit;
    const key = options.gt ?? options.gte ?? options.lt ?? options.lte ?? EMPTY;
    const chunk = new ConstantChunk(key, options.keysOnly === true ? EMPTY : this.#value);
    return {
      next: () => {
        if (this.#closed) throw createClosedError();
        if (left === 0) return undefined;
        chunk.count = Math.min(left, CHUNK_RECORDS_MAX);
        left -= chunk.count;
        return chunk;
      },
      close: () => {
        left = 0;
      },
    };
  }

  snapshot(): Snapshot {
    if (this.#closed) throw createClosedError();
    return { close: () => {} };
  }

  flush(): void {
    if (this.#closed) throw createClosedError();
  }

  async compact(): Promise<void> {
    throw createUnsupportedError("compact");
  }

  async verify(): Promise<VerifyReport> {
    throw createUnsupportedError("verify");
  }

  async checkpoint(_dir: string): Promise<void> {
    throw createUnsupportedError("checkpoint");
  }

  stats(): EngineStats {
    return {};
  }

  share(): EngineHandle {
    if (this.#closed) throw createClosedError();
    this.#owned ??= new OwnedEngine(this, this.#options);
    return this.#owned.handle;
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#owned?.close();
  }
}

function checkOperation(key: Uint8Array, value: Uint8Array | undefined): void {
  checkBytes("key", key);
  if (value !== undefined) checkBytes("value", value);
}

function createClosedError(): EngineError {
  return new EngineError("ENGINE_CLOSED", `engine ${NAME} is closed`);
}

function createUnsupportedError(what: string): EngineError {
  return new EngineError("ENGINE_UNSUPPORTED", `engine ${NAME} does not support ${what}`);
}

export const nullModule: EngineModule = {
  name: NAME,
  description: "stores nothing and returns immediately: measures harness overhead",
  version: () => "1",
  supports,
  settings: () => SETTINGS,
  defaults: () => readSettings(NAME, {}, SETTINGS),
  open: async (options) => new NullEngine(options),
  attach: (handle) => {
    return attachTo(handle, () => {
      const local = new NullEngine(completeOptions(handle.options));
      return { local, writer: local };
    });
  },
};
