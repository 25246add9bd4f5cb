// Defines the store interface behind the steps of a workload file, and implements it for engines.
// Clusters and databases implement it in bench/stores/client-backend.ts.

import { WriteBatch } from "../../../engines/batch.ts";
import type { Engine, MaybePromise, ScanChunk, ScanOptions } from "../../../engines/engine.ts";
import type { StoreCalls } from "../../../reports/model/result.ts";
import type { Entry } from "../../../workloads/steps/public.ts";
import { isFatalEngineError } from "../store.ts";

/** A delete has no value. */
export interface KeyWrite {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** The only options of an engine's scan that the check of results knows (checks/scan-check.ts). */
export type ScanRequest = Pick<ScanOptions, "gte" | "lt" | "reverse" | "keysOnly"> & {
  readonly limit: number;
};

/** The store of one client. Each method must copy its arguments before it returns. */
export interface StepBackend {
  /** Called before each step. */
  reset?(): void;
  get(key: Uint8Array): MaybePromise<Uint8Array | undefined>;
  getMany(keys: readonly Uint8Array[]): MaybePromise<(Uint8Array | undefined)[]>;
  put(key: Uint8Array, value: Uint8Array): MaybePromise<void>;
  delete(key: Uint8Array): MaybePromise<void>;
  batch(writes: readonly KeyWrite[]): MaybePromise<void>;
  scan(request: ScanRequest): Promise<Entry[]>;
}

export interface StepDriver {
  /** Whether the clients are in several data centres. Default: false. */
  readonly hasCentres?: boolean;
  /** Whether the store runs in other processes. */
  readonly isElsewhere: boolean;
  createBackend(client: number): StepBackend;
  /** Whether no operation can succeed after this error of a backend. */
  isFatal(error: unknown): boolean;
  /** Describes how the store has served these calls, where that differs from an engine. */
  listNotes(calls: StoreCalls): string[];
}

export function createEngineDriver(engine: Engine): StepDriver {
  const batch = new WriteBatch();
  const backend: StepBackend = {
    get: (key) => engine.get(key),
    getMany: (keys) => engine.getMany(keys),
    put: (key, value) => engine.put(key, value),
    delete: (key) => engine.delete(key),
    batch(writes) {
      batch.clear();
      for (const { key, value } of writes) {
        if (value === undefined) batch.delete(key);
        else batch.put(key, value);
      }
      return engine.batch(batch);
    },
    scan: (request) => scanEngine(engine, request),
  };
  return {
    isElsewhere: false,
    createBackend: () => backend,
    isFatal: isFatalEngineError,
    listNotes: () => [],
  };
}

export async function scanEngine(engine: Engine, request: ScanRequest): Promise<Entry[]> {
  const entries: Entry[] = [];
  const cursor = engine.scan(request);
  try {
    for (;;) {
      // Awaiting a chunk that is already there would let other clients run within this call.
      const next = cursor.next();
      const chunk = next instanceof Promise ? await next : next;
      if (chunk === undefined) return entries;
      copyEntries(chunk, entries);
    }
  } finally {
    await cursor.close();
  }
}

/** The views of a chunk are valid only until the next call on its cursor. */
function copyEntries(chunk: ScanChunk, entries: Entry[]): void {
  for (let i = 0; i < chunk.count; i++) {
    entries.push({ key: Buffer.from(chunk.key(i)), value: Buffer.from(chunk.value(i)) });
  }
}
