// A conformance case, with the rule that it tests and the capabilities that it requires. Its
// context provides the engine's module, directories, a seeded random generator, and engines that
// are always closed when the case ends.

import path from "node:path";
import type {
  Capabilities,
  Cursor,
  Durability,
  Engine,
  EngineModule,
  EngineOptions,
  ScanChunk,
  ScanOptions,
} from "../engine.ts";
import { completeOptions } from "../options.ts";
import type { FileSystem } from "../storage/filesystem.ts";
import { nodeFileSystem } from "../storage/machine.ts";
import { CaseRandom } from "./bytes.ts";
import { expect, formatBytesPreview, sameBytes } from "./expect.ts";
import type { Model, ModelRecord } from "./model.ts";

// The rules of the engine contract, as named in reports. The numbered rules are defined at the top
// of engines/engine.ts; the others are named after the method, option or capability that documents
// them there.

export const RULES = {
  R1:
    "keys and values up to the size limits are accepted, in bytewise " +
    "order; longer ones throw ENGINE_LIMIT",
  R2: "an engine copies any argument data that it needs before the call returns",
  R3: "the caller owns the buffer that get returns",
  R5: "a write is visible once it has been appended, and writes apply in call order",
  R6:
    "an acknowledged write is as durable as the durability level " +
    "guarantees, and so is every earlier write",
  R7: "data read from a file is never returned unless it was verified",
  R8: "every error that a user can encounter is an EngineError with a stable code",
  R9:
    "other threads see every acknowledged write, see batches atomically, and can exit without " +
    "affecting other users of the store",
  supports:
    "the manifest declares the engine's capabilities, and all others throw ENGINE_UNSUPPORTED",
  open: "open locks the folder, and rejects a folder that is in use or contains other data",
  close: "close makes earlier writes durable, releases the folder, and may be called twice",
  getMany: "getMany returns values in the order of the keys, with undefined for absent keys",
  batch: "the writes of a batch become visible and durable together; the last write to a key wins",
  scan: "a scan returns the records between the bounds, in order, up to the limit",
  snapshot: "a snapshot is a view of the engine that later writes do not change",
  compact: "compact reclaims dead space, and loses no live record",
  verify: "verify reads and checks every byte, and lists any corruption",
  checkpoint: "a checkpoint is a copy of the state at the time of the call, and opens as a store",
  flush: "flush makes every earlier write as durable as at level sync, and it stays durable",
  model: "any sequence of calls gives the same results as a persistent sorted map",
  stats:
    "stats use the same names for all engines; a value that an " +
    "engine cannot measure is absent, never 0",
  onEvent: "each event begins and ends exactly once, under a unique id",
  profiles:
    "an engine has at most eight tuning profiles, each with a unique name, a description of " +
    "the workloads that it helps, and declared settings that work",
} as const;

export type Rule = keyof typeof RULES;

/** A capability in the manifest, or something that the caller of the suite must provide. */
type CaseRequirement =
  | "scan"
  | "snapshot"
  | "scanIsolation"
  | "atomicBatch"
  | "verify"
  | "checkpoint"
  | "compact"
  | "verifiesReads"
  | "persistent"
  | "emptyKey"
  | "longestKey"
  | "processes"
  | "threads";

/** A method of an engine. `share` stands for its use by other threads. */
export type EngineCall = keyof Pick<
  Engine,
  | ("get" | "getMany" | "scan" | "put" | "delete" | "batch")
  | ("snapshot" | "compact" | "verify" | "checkpoint" | "flush" | "share")
>;

export const WRITE_CALLS: readonly EngineCall[] = ["put", "delete", "batch"];

/** The largest key, value and batch of some calls. */
export interface CallSizes {
  readonly keyBytes: number;
  readonly valueBytes: number;
  readonly batchWrites: number;
}

export interface ConformanceCase {
  /** Unique in the suite, in the form `topic: requirement`. */
  readonly name: string;
  /** The rule of the contract that a failure violates. */
  readonly rule: Rule;
  readonly needs: readonly CaseRequirement[];
  /** The durability level that the case requires. */
  readonly durability?: Durability;
  /**
   * The calls whose behaviour the case tests, without those that only prepare or inspect its store.
   * A user's engine must pass it to be measured with any of them. It is empty for a case about
   * opening, closing or describing a store.
   */
  readonly calls?: readonly EngineCall[];
  /** Present if the case is about empty (0) or large arguments, which few workloads have. */
  readonly sizes?: Partial<CallSizes>;
  /** Whether the case takes too long to precede a measurement. Default: false. */
  readonly isSlow?: boolean;
  /** Present if the case crashes a store. Some do so only with one grouping of writes. */
  readonly crash?: {
    readonly kind: "kill" | "power";
    readonly writeGrouping?: EngineOptions["writeGrouping"];
  };
  /**
   * Throws if the engine does not conform, or InconclusiveError if conformance cannot be observed.
   */
  run(context: CaseContext): Promise<void>;
}

const LONGEST_KEY_BYTES = 65_535;

const MANIFEST_CAPABILITIES: ReadonlySet<CaseRequirement> = new Set([
  "scan",
  "snapshot",
  "scanIsolation",
  "atomicBatch",
  "verify",
  "checkpoint",
  "compact",
  "verifiesReads",
  "threads",
]);

/**
 * Returns the capabilities that the case tests, as named in the manifest: "scanIsolation",
 * "durability sync". Empty for requirements that apply to all engines.
 */
export function listTestedCapabilities({ needs, durability }: ConformanceCase): string[] {
  const capabilities: string[] = needs.filter((need) => MANIFEST_CAPABILITIES.has(need));
  if (durability !== undefined) capabilities.push(`durability ${durability}`);
  return capabilities;
}

/** Returns why the case does not apply to the engine, or undefined if it does apply. */
export function findSkipReason(
  { needs, durability }: ConformanceCase,
  supports: Capabilities,
  options: ConformanceOptions,
): string | undefined {
  if (durability !== undefined && !supports.durability.includes(durability)) {
    return `supports.durability does not include ${durability}`;
  }
  for (const need of needs) {
    if (need === "processes") {
      if (options.specifier === undefined)
        return "requires a specifier with which another process can load the engine";
    } else if (need === "threads") {
      if ((supports.threads ?? "none") === "none") return "supports.threads is none";
      if (options.specifier === undefined)
        return "requires a specifier with which another thread can load the engine";
      if (options.fileSystem !== nodeFileSystem) return "threads require the real file system";
    } else if (need === "emptyKey") {
      if (supports.minKeyBytes > 0)
        return `the engine's keys are at least ${supports.minKeyBytes} bytes`;
    } else if (need === "longestKey") {
      if (supports.maxKeyBytes < LONGEST_KEY_BYTES) {
        return `the engine's keys are at most ${supports.maxKeyBytes} bytes`;
      }
    } else if (!supports[need]) return `supports.${need} is false`;
  }
  return undefined;
}

export interface ConformanceOptions {
  readonly fileSystem: FileSystem;
  /** An empty folder for the data of all cases. The caller removes it. */
  readonly tempDir: string;
  /** Default: 1. */
  readonly seed?: number;
  /** Default: 1 MiB, which is small enough that engines use the disk. */
  readonly cacheBytes?: number;
  /**
   * Whether writes are logged one by one (`one`, the default) or grouped per event-loop tick
   * (`tick`). The crash cases run with both values.
   */
  readonly writeGrouping?: EngineOptions["writeGrouping"];
  readonly settings?: EngineOptions["settings"];
  /** Whether the stores are scratch stores. Not all cases hold for these. Default: false. */
  readonly scratch?: boolean;
  /**
   * The name, path or package with which another process loads the engine through the registry.
   * Without it, cases with other processes do not apply.
   */
  readonly specifier?: string;
  /** Present if the cases precede a measurement. They then avoid empty keys and values. */
  readonly measured?: MeasuredCalls;
}

export interface MeasuredCalls {
  /** The level for cases about writes. Others keep to `os`, at which they fill a store sooner. */
  readonly durability: Durability;
  /** The length of values in the cases on who owns a buffer, since an engine may copy only some. */
  readonly valueBytes: number;
}

export type OpenOverrides = Partial<Omit<EngineOptions, "dir">>;

export class CaseContext {
  readonly module: EngineModule;
  readonly options: ConformanceOptions;
  readonly random: CaseRandom;
  readonly seed: number;
  readonly #name: string;
  readonly #isAboutWrites: boolean;
  readonly #opened: Engine[] = [];
  readonly #dirs = new WeakMap<Engine, string>();
  readonly #cleanups: (() => void)[] = [];
  #dirCount = 0;

  constructor(
    module: EngineModule,
    options: ConformanceOptions,
    caseName: string,
    calls: readonly EngineCall[] = [],
  ) {
    this.#isAboutWrites = calls.some((call) => WRITE_CALLS.includes(call));
    this.module = module;
    this.options = options;
    this.seed = options.seed ?? 1;
    this.random = new CaseRandom(this.seed);
    this.#name = caseName.replaceAll(/[^a-z0-9]+/gi, "-");
  }

  get supports(): Capabilities {
    return this.module.supports;
  }

  /** The lengths of the shortest and the longest key that a case about other things may use. */
  get keyBytes(): readonly [min: number, max: number] {
    const { minKeyBytes, maxKeyBytes } = this.supports;
    return [Math.max(minKeyBytes, this.options.measured ? 1 : 0), maxKeyBytes];
  }

  get fileSystem(): FileSystem {
    return this.options.fileSystem;
  }

  /** The measured level for a case about writes; otherwise `os`, or else the engine's first. */
  get durability(): Durability {
    if (this.options.measured && this.#isAboutWrites) return this.options.measured.durability;
    const levels = this.supports.durability;
    return levels.includes("os") ? "os" : levels[0]!;
  }

  /** Returns the path of a folder that does not exist yet. */
  newDir(): string {
    return path.join(this.options.tempDir, this.#name, `d${this.#dirCount++}`);
  }

  engineOptions(dir: string, overrides: OpenOverrides = {}): EngineOptions {
    return completeOptions({
      dir,
      durability: this.durability,
      fileSystem: this.fileSystem,
      cacheBytes: this.options.cacheBytes ?? 1024 * 1024,
      writeGrouping: this.options.writeGrouping ?? "one",
      settings: this.options.settings ?? {},
      ...(this.options.scratch && { scratch: true }),
      ...overrides,
    });
  }

  /** Opens the engine, and closes it at the end of the case if the case did not. */
  async open(dir: string = this.newDir(), overrides: OpenOverrides = {}): Promise<Engine> {
    const engine = await this.module.open(this.engineOptions(dir, overrides));
    this.#opened.push(engine);
    this.#dirs.set(engine, dir);
    return engine;
  }

  /** Closes an engine only once, so that a fault in a second `close` does not fail the case. */
  close(engine: Engine): Promise<void> {
    this.#opened.splice(this.#opened.indexOf(engine), 1);
    return engine.close();
  }

  /** Closes an engine, and opens its folder again without overrides. */
  async reopen(engine: Engine): Promise<Engine> {
    await this.close(engine);
    return this.open(this.#dirs.get(engine)!);
  }

  /** Registers a cleanup for the end of the case, even if it fails. */
  onFinish(cleanup: () => void): void {
    this.#cleanups.push(cleanup);
  }

  /** Closes all engines of the case, then throws the first error of closing them. */
  async finish(): Promise<void> {
    for (const cleanup of this.#cleanups) cleanup();
    let firstError: unknown;
    for (const engine of this.#opened) {
      try {
        await engine.close();
      } catch (error) {
        firstError ??= error;
      }
    }
    if (firstError !== undefined) throw firstError;
  }
}

/** Returns a copy of record `i`. `slice` of a Node.js Buffer would only create a view. */
export function copyRecord(chunk: ScanChunk, i: number): ModelRecord {
  return { key: Uint8Array.from(chunk.key(i)), value: Uint8Array.from(chunk.value(i)) };
}

/** Returns all records of a scan, copied from its chunks. */
export async function collectRecords(
  engine: Engine,
  options: ScanOptions = {},
): Promise<ModelRecord[]> {
  return drainCursor(engine.scan(options));
}

/** Copies the remaining records of a cursor, and closes it. */
export async function drainCursor(cursor: Cursor): Promise<ModelRecord[]> {
  const records: ModelRecord[] = [];
  try {
    for (;;) {
      const chunk = await cursor.next();
      if (chunk === undefined) return records;
      expect(
        chunk.count > 0,
        () => "a scan returned an empty chunk; every chunk must hold at least 1 record",
      );
      for (let i = 0; i < chunk.count; i++) {
        records.push(copyRecord(chunk, i));
      }
    }
  } finally {
    await cursor.close();
  }
}

/** Compares the records of a scan with the expected ones, in order. */
export function expectRecords(
  actual: readonly ModelRecord[],
  expected: readonly ModelRecord[],
  label: () => string,
  keysOnly = false,
): void {
  const common = Math.min(actual.length, expected.length);
  for (let i = 0; i < common; i++) {
    const got = actual[i]!;
    const wanted = expected[i]!;
    expect(
      sameBytes(got.key, wanted.key),
      () =>
        `${label()}: record ${i}: expected key ${formatBytesPreview(wanted.key)}, got ` +
        `${formatBytesPreview(got.key)}`,
    );
    const value = keysOnly ? new Uint8Array(0) : wanted.value;
    expect(
      sameBytes(got.value, value),
      () =>
        `${label()}: record ${i}, key ${formatBytesPreview(wanted.key)}: expected value ` +
        `${formatBytesPreview(value)}, got ${formatBytesPreview(got.value)}`,
    );
  }
  expect(
    actual.length === expected.length,
    () => `${label()}: expected ${expected.length} records, got ${actual.length}`,
  );
}

/**
 * Compares the results of `get`, and of `scan` if supported, with the model. The scan cases test
 * the order of a scan; this function does not.
 */
export async function expectState(engine: Engine, model: Model, label: string): Promise<void> {
  for (const { key, value } of model.records) {
    const got = await engine.get(key);
    expect(
      sameBytes(got, value),
      () =>
        `${label}: get ${formatBytesPreview(key)}: expected ${formatBytesPreview(value)}, ` +
        `got ${formatBytesPreview(got)}`,
    );
  }
  if (engine.supports.scan) {
    const found = await collectRecords(engine);
    found.sort((a, b) => Buffer.compare(a.key, b.key));
    expectRecords(found, model.records, () => `${label}: full scan`);
  }
}
