// A case of the suite, with the rule that it tests and the abilities that it requires. Its context
// provides the engine's module, folders, a seeded generator, and engines that are always closed at
// the end.

import path from "node:path";
import type {
  Capabilities,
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
import { expect, sameBytes, show } from "./expect.ts";
import type { Model, ModelRecord } from "./model.ts";

// The rules of the contract, as named in reports. R1 to R8 are at the top of engine.ts; the others
// have the name of the method, option or ability that documents them there.

export const RULES = {
  R1: "keys and values up to the limits, in bytewise order; what is longer throws ENGINE_LIMIT",
  R2: "an engine copies what it needs of its arguments before the call returns",
  R3: "what get returned belongs to the caller",
  R5: "a write is visible once it was appended, in the order of the calls",
  R6: "an acknowledged write is as safe as the level says, and so is every write before it",
  R7: "nothing that comes from a file is handed out unless it was verified",
  R8: "errors that a user can meet are EngineError with a stable code",
  R9: "other threads see every acknowledged write, batches whole, and harm nobody when they end",
  supports: "the manifest says what the engine can do, and the rest throws ENGINE_UNSUPPORTED",
  open: "open locks the folder, and refuses one that is in use or holds something else",
  close: "close makes earlier writes safe, lets go of the folder, and may be called twice",
  getMany: "values in the order of the keys, undefined where absent",
  batch: "writes that become visible and durable together; the last write to a key wins",
  scan: "the records between the bounds, in order, as many as the limit says",
  snapshot: "a state of the engine that later writes do not change",
  compact: "dead space is given back, and no live record is lost",
  verify: "every byte is read and checked, and damage is listed",
  checkpoint: "a copy of the state as of the call that opens as a store",
  flush: "every earlier write is as durable as sync makes it, and stays so",
  model: "any calls, in any order, give what a sorted map in a file would give",
  stats: "the same words for all engines; what an engine cannot know is absent, never 0",
  onEvent: "each event begins and ends once, under a number of its own",
  profiles: "at most eight, with a name of their own and a reason, of declared settings that work",
} as const;

export type Rule = keyof typeof RULES;

/** An ability in the manifest, or something that the caller of the suite must provide. */
type Need =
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

export interface ConformanceCase {
  /** Unique in the suite, in the form `topic: requirement`. */
  readonly name: string;
  /** The rule of the contract that a failure violates. */
  readonly rule: Rule;
  readonly needs: readonly Need[];
  /** The durability level that the case requires. */
  readonly durability?: Durability;
  /** Throws when the engine does not conform, and CannotTell when this cannot be observed. */
  run(context: CaseContext): Promise<void>;
}

const LONGEST_KEY_BYTES = 65_535;

const CLAIMS: ReadonlySet<Need> = new Set([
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
 * The abilities that the case tests, as named in the manifest: "scanIsolation", "durability sync".
 * Empty for requirements of all engines.
 */
export function claimsOf({ needs, durability }: ConformanceCase): string[] {
  const claims: string[] = needs.filter((need) => CLAIMS.has(need));
  if (durability !== undefined) claims.push(`durability ${durability}`);
  return claims;
}

/** The reason why the case does not apply to the engine; undefined when it does. */
export function inapplicable(
  { needs, durability }: ConformanceCase,
  supports: Capabilities,
  options: ConformanceOptions,
): string | undefined {
  if (durability !== undefined && !supports.durability.includes(durability)) {
    return `supports.durability lacks ${durability}`;
  }
  for (const need of needs) {
    if (need === "processes") {
      if (options.specifier === undefined) return "no specifier by which a process could load it";
    } else if (need === "threads") {
      if ((supports.threads ?? "none") === "none") return "supports.threads is none";
      if (options.specifier === undefined) return "no specifier by which a thread could load it";
      if (options.fileSystem !== nodeFileSystem) return "threads need the real file system";
    } else if (need === "emptyKey") {
      if (supports.minKeyBytes > 0) return `keys are at least ${supports.minKeyBytes} bytes`;
    } else if (need === "longestKey") {
      if (supports.maxKeyBytes < LONGEST_KEY_BYTES) {
        return `keys are at most ${supports.maxKeyBytes} bytes`;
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
  /** Default: `one`. The crash cases run with both values. */
  readonly writeGrouping?: EngineOptions["writeGrouping"];
  readonly settings?: EngineOptions["settings"];
  /**
   * The name, path or package with which another process loads the engine through the registry.
   * Without it, cases with other processes do not apply.
   */
  readonly specifier?: string;
}

export type OpenOverrides = Partial<Omit<EngineOptions, "dir">>;

export class CaseContext {
  readonly module: EngineModule;
  readonly options: ConformanceOptions;
  readonly random: CaseRandom;
  readonly seed: number;
  readonly #name: string;
  readonly #opened: Engine[] = [];
  readonly #cleanups: (() => void)[] = [];
  #dirs = 0;

  constructor(module: EngineModule, options: ConformanceOptions, caseName: string) {
    this.module = module;
    this.options = options;
    this.seed = options.seed ?? 1;
    this.random = new CaseRandom(this.seed);
    this.#name = caseName.replaceAll(/[^a-z0-9]+/gi, "-");
  }

  get supports(): Capabilities {
    return this.module.supports;
  }

  get fileSystem(): FileSystem {
    return this.options.fileSystem;
  }

  /** `os` if the engine supports it, else its first level. */
  get durability(): Durability {
    const levels = this.supports.durability;
    return levels.includes("os") ? "os" : levels[0]!;
  }

  /** The path of a folder that does not exist yet. */
  newDir(): string {
    return path.join(this.options.tempDir, this.#name, `d${this.#dirs++}`);
  }

  engineOptions(dir: string, overrides: OpenOverrides = {}): EngineOptions {
    return completeOptions({
      dir,
      durability: this.durability,
      fileSystem: this.fileSystem,
      cacheBytes: this.options.cacheBytes ?? 1024 * 1024,
      writeGrouping: this.options.writeGrouping ?? "one",
      settings: this.options.settings ?? {},
      ...overrides,
    });
  }

  /** Opens the engine, and closes it at the end of the case if the case did not. */
  async open(dir: string = this.newDir(), overrides: OpenOverrides = {}): Promise<Engine> {
    const engine = await this.module.open(this.engineOptions(dir, overrides));
    this.#opened.push(engine);
    return engine;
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

/** A copy of the record. `slice` of a Node buffer would only create a view. */
export function copyRecord(chunk: ScanChunk, i: number): ModelRecord {
  return { key: Uint8Array.from(chunk.key(i)), value: Uint8Array.from(chunk.value(i)) };
}

/** All records of a scan, copied from its chunks. */
export async function collect(engine: Engine, options: ScanOptions = {}): Promise<ModelRecord[]> {
  const cursor = engine.scan(options);
  const records: ModelRecord[] = [];
  try {
    for (;;) {
      const chunk = await cursor.next();
      if (chunk === undefined) return records;
      expect(chunk.count > 0, () => "a chunk of a scan is empty; it must hold at least 1 record");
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
  what: () => string,
  keysOnly = false,
): void {
  const common = Math.min(actual.length, expected.length);
  for (let i = 0; i < common; i++) {
    const got = actual[i]!;
    const wanted = expected[i]!;
    expect(
      sameBytes(got.key, wanted.key),
      () => `${what()}: record ${i}: expected key ${show(wanted.key)}, got ${show(got.key)}`,
    );
    const value = keysOnly ? new Uint8Array(0) : wanted.value;
    expect(
      sameBytes(got.value, value),
      () =>
        `${what()}: record ${i}, key ${show(wanted.key)}: expected value ${show(value)}, ` +
        `got ${show(got.value)}`,
    );
  }
  expect(
    actual.length === expected.length,
    () => `${what()}: expected ${expected.length} records, got ${actual.length}`,
  );
}

/**
 * Compares the results of `get`, and of `scan` if supported, with the model. The order of a scan is
 * tested by the cases of scans.
 */
export async function expectState(engine: Engine, model: Model, what: string): Promise<void> {
  for (const { key, value } of model.records) {
    const got = await engine.get(key);
    expect(
      sameBytes(got, value),
      () => `${what}: get ${show(key)}: expected ${show(value)}, got ${show(got)}`,
    );
  }
  if (engine.supports.scan) {
    const found = await collect(engine);
    found.sort((a, b) => Buffer.compare(a.key, b.key));
    expectRecords(found, model.records, () => `${what}: full scan`);
  }
}
