// Runs random operations on a store with tiny levels, and checks every read against a map that
// serves as the model. Cursors and snapshots stay open across flushes and compactions, and are read
// later.

import path from "node:path";
import { expect } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type {
  Cursor,
  Engine,
  EngineEvent,
  ScanOptions,
  Snapshot,
} from "../../../engines/engine.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { bytes } from "../support/stores.ts";
import { RunTally } from "./run-tally.ts";
import {
  computeExpectedScan,
  decodeRunValue,
  drain,
  encodeRunValue,
  expectSame,
  type ModelState,
} from "./run-values.ts";
import {
  drainBackgroundWork,
  expectFilesMatchManifest,
  expectSettled,
  openTinyLsm,
  readTableLevels,
  type Settings,
} from "./tiny-levels.ts";

const KEYS = 900;

type Random = (below: number) => number;

/** An open cursor or snapshot, with the state of the model at the time it was opened. */
interface OpenView<T> {
  readonly handle: T;
  readonly state: ModelState;
  readonly options: ScanOptions;
  /** The records that the cursor has returned so far. */
  readonly seen: string[];
}

export interface RandomRunOptions {
  readonly fileSystem: FileSystem;
  readonly dir: string;
  readonly random: Random;
  readonly settings: Settings;
  readonly background: "inline" | "worker";
  readonly label: string;
}

function openRun(
  { fileSystem, dir, settings, background }: RandomRunOptions,
  tally: RunTally,
): Promise<Engine> {
  const onEvent = (event: EngineEvent) => tally.recordEvent(event);
  return openTinyLsm(fileSystem, { dir, settings, background, onEvent });
}

export class RandomRun {
  readonly #options: RandomRunOptions;
  readonly #model = new Map<string, string>();
  #engine: Engine;
  #snapshots: OpenView<Snapshot>[] = [];
  #cursors: OpenView<Cursor>[] = [];
  #step = 0;
  readonly tally: RunTally;

  private constructor(options: RandomRunOptions, engine: Engine, tally: RunTally) {
    this.#options = options;
    this.#engine = engine;
    this.tally = tally;
  }

  /** Starts a run on a new store. */
  static async start(options: RandomRunOptions): Promise<RandomRun> {
    const tally = new RunTally();
    return new RandomRun(options, await openRun(options, tally), tally);
  }

  /**
   * Runs `count` random steps. Then reads all keys, compacts, reads them again and verifies the
   * store.
   */
  async runSteps(count: number): Promise<void> {
    for (this.#step = 0; this.#step < count; this.#step++) await this.#runStep();
    await this.#readAll();
    for (const view of this.#cursors) await this.#endCursor(view);
    this.#cursors = [];
    for (const view of this.#snapshots) view.handle.close();
    this.#snapshots = [];
    await this.#waitFor(this.#engine.compact(), "compact");
    await drainBackgroundWork();
    await this.#readAll();
    expectFilesMatchManifest(
      this.#options.fileSystem,
      this.#formatLabel("compacted"),
      this.#options.dir,
    );
    expect((await this.#engine.verify()).problems, this.#formatLabel("verify")).toEqual([]);
    await this.#engine.close();
  }

  async #runStep(): Promise<void> {
    const random = this.#options.random;
    const action = random(1000);
    this.tally.recordLevels(readTableLevels(this.#options.fileSystem, this.#options.dir));
    if (action < 560) await this.#put();
    else if (action < 740) await this.#delete();
    else if (action < 790) await this.#batch();
    else if (action < 900) await this.#get();
    else if (action < 930) await this.#scan();
    else if (action < 950) this.#openCursor();
    else if (action < 965) await this.#stepCursor();
    else if (action < 975) this.#takeSnapshot();
    else if (action < 985) await this.#readSnapshot();
    else if (action < 987) void this.#engine.compact().catch(this.#expectClosedError);
    else if (action < 990) await this.#waitFor(this.#engine.compact(), "compact");
    else if (action < 994) await this.#reopen();
    else if (action < 996) await this.#checkpoint();
    else if (action < 998) await this.#engine.flush();
    else expect((await this.#engine.verify()).problems, this.#formatLabel("verify")).toEqual([]);
  }

  readonly #expectClosedError = (error: Error & { code?: string }) => {
    expect(error.code, this.#formatLabel(String(error))).toBe("ENGINE_CLOSED");
  };

  #formatLabel(operation: string): string {
    return `${this.#options.label}, step ${this.#step}: ${operation}`;
  }

  #randomKey(): string {
    const i = this.#options.random(KEYS);
    // Most keys are short and adjacent; a few are long, and one is empty.
    if (i === 0) return "";
    return `${"p".repeat(i % 50 === 1 ? 300 : 0)}key${String(i).padStart(4, "0")}`;
  }

  #randomValue(): string {
    return `${this.#step}+${[0, 20, 300, 900, 2500][this.#options.random(5)]}`;
  }

  /** Puts one key, or occasionally a burst of keys so that some writes stall. */
  async #put(): Promise<void> {
    const writes: (void | Promise<void>)[] = [];
    for (let i = this.#options.random(60) === 0 ? 120 : 1; i > 0; i--) {
      const key = this.#randomKey();
      const value = this.#randomValue();
      this.#model.set(key, value);
      writes.push(this.#engine.put(bytes(key), encodeRunValue(value)));
    }
    for (const write of writes) await this.#waitFor(write, "put");
  }

  /**
   * Waits for an operation. With inline background work, fails if the operation is still pending
   * when nothing is left to run. With a worker thread, a hang cannot be detected this way.
   */
  #waitFor<T>(promise: T | Promise<T>, what: string): T | Promise<T> {
    return this.#options.background === "worker"
      ? promise
      : expectSettled(promise, this.#formatLabel(what));
  }

  /** Deletes one key, or occasionally a range of adjacent keys. */
  async #delete(): Promise<void> {
    const first = this.#options.random(KEYS);
    const count = this.#options.random(20) === 0 ? 60 : 1;
    for (let i = first; i < first + count; i++) {
      const key = `key${String(i).padStart(4, "0")}`;
      this.#model.delete(key);
      await this.#waitFor(this.#engine.delete(bytes(key)), "delete");
    }
  }

  async #batch(): Promise<void> {
    const batch = new WriteBatch();
    for (let i = this.#options.random(12); i >= 0; i--) {
      const key = this.#randomKey();
      if (this.#options.random(3) === 0) {
        this.#model.delete(key);
        batch.delete(bytes(key));
      } else {
        const value = this.#randomValue();
        this.#model.set(key, value);
        batch.put(bytes(key), encodeRunValue(value));
      }
    }
    await this.#waitFor(this.#engine.batch(batch), "batch");
  }

  async #get(): Promise<void> {
    const key = this.#randomKey();
    const found = decodeRunValue(await this.#engine.get(bytes(key)));
    expect(found, this.#formatLabel(`get ${key}`)).toBe(this.#model.get(key));
  }

  #randomScanOptions(): ScanOptions {
    const ends = [this.#randomKey(), this.#randomKey()].sort();
    const low = bytes(ends[0]!);
    const high = bytes(ends[1]!);
    return {
      ...[{}, { gt: low }, { gte: low }][this.#options.random(3)],
      ...[{}, { lt: high }, { lte: high }][this.#options.random(3)],
      reverse: this.#options.random(2) === 0,
      limit: this.#options.random(3) === 0 ? this.#options.random(40) : -1,
    };
  }

  async #scan(): Promise<void> {
    const options = this.#randomScanOptions();
    const cursor = this.#engine.scan(options);
    const seen: string[] = [];
    await drain(cursor, seen);
    await cursor.close();
    expectSame(seen, computeExpectedScan(this.#model, options), this.#formatLabel("scan"));
  }

  #openCursor(): void {
    if (this.#cursors.length >= 4) return;
    const options = this.#randomScanOptions();
    const state = new Map(this.#model);
    this.#cursors.push({ handle: this.#engine.scan(options), state, options, seen: [] });
  }

  async #stepCursor(): Promise<void> {
    const at = this.#options.random(4);
    const view = this.#cursors[at];
    if (view === undefined) return;
    if (this.#options.random(2) === 0) await drain(view.handle, view.seen, 1);
    else {
      this.#cursors.splice(at, 1);
      await this.#endCursor(view);
    }
  }

  async #endCursor({ handle: cursor, state, options, seen }: OpenView<Cursor>): Promise<void> {
    await drain(cursor, seen);
    await cursor.close();
    expectSame(seen, computeExpectedScan(state, options), this.#formatLabel("long-lived cursor"));
  }

  #takeSnapshot(): void {
    if (this.#snapshots.length >= 3) this.#snapshots.shift()!.handle.close();
    const state = new Map(this.#model);
    this.#snapshots.push({ handle: this.#engine.snapshot(), state, options: {}, seen: [] });
  }

  async #readSnapshot(): Promise<void> {
    const view = this.#snapshots[this.#options.random(3)];
    if (view === undefined) return;
    const { handle: snapshot, state } = view;
    for (let i = 0; i < 30; i++) {
      const key = this.#randomKey();
      const found = decodeRunValue(await this.#engine.get(bytes(key), snapshot));
      expect(found, this.#formatLabel(`get ${key} from a snapshot`)).toBe(state.get(key));
    }
    const options = { ...this.#randomScanOptions(), snapshot };
    const seen: string[] = [];
    await drain(this.#engine.scan(options), seen);
    expectSame(seen, computeExpectedScan(state, options), this.#formatLabel("scan of a snapshot"));
  }

  async #reopen(): Promise<void> {
    for (const { handle } of this.#cursors) await handle.close();
    this.#cursors = [];
    this.#snapshots = [];
    await this.#engine.close();
    this.tally.reopenings++;
    expectFilesMatchManifest(
      this.#options.fileSystem,
      this.#formatLabel("closed"),
      this.#options.dir,
    );
    this.#engine = await openRun(this.#options, this.tally);
  }

  async #checkpoint(): Promise<void> {
    const dir = path.join(path.dirname(this.#options.dir), `copy${this.#step}`);
    const state = new Map(this.#model);
    await this.#engine.checkpoint(dir);
    const copy = await openTinyLsm(this.#options.fileSystem, {
      dir,
      settings: this.#options.settings,
    });
    const seen: string[] = [];
    await drain(copy.scan(), seen);
    expectSame(seen, computeExpectedScan(state, {}), this.#formatLabel("checkpoint"));
    await copy.close();
  }

  async #readAll(): Promise<void> {
    for (const reverse of [false, true]) {
      const seen: string[] = [];
      await drain(this.#engine.scan({ reverse }), seen);
      expectSame(seen, computeExpectedScan(this.#model, { reverse }), this.#formatLabel("all"));
    }
    for (let i = 0; i < KEYS; i++) {
      const key = `key${String(i).padStart(4, "0")}`;
      expect(decodeRunValue(await this.#engine.get(bytes(key))), key).toBe(this.#model.get(key));
    }
  }
}
