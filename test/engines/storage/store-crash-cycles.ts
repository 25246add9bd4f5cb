// Runs a store on a MemoryDisk through crash cycles. Each cycle opens the store, checks its
// contents, writes, and ends with a kill or a power loss.
//
// The model is the sequence of the store's states, one after each write. The contents found after a
// crash must equal one of these states, and must include every guaranteed write: one that was
// acknowledged at a durability level that survives that kind of crash.

import { expect } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Durability, Engine, EngineModule } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import type { Random } from "../../../workloads/random.ts";
import { bytes, getSmallFileSettings, open, readContents } from "../support/stores.ts";
import { STORE_DIR } from "../support/tiny-store.ts";

const KEYS = 12;
const VALUE_BYTES_MAX = 3000;
const WRITES_MAX = 70;
/** More microtask ticks than any operation of these stores needs. */
const TICKS_MAX = 200_000;

type State = ReadonlyMap<string, string>;
type CrashKind = "kill" | "power loss";

export interface StoreCrashCycleOptions {
  readonly module: EngineModule;
  readonly durability: Durability;
  readonly random: Random;
  /** The prefix of every failure message. */
  readonly what: string;
  /** Breaks a guarantee that the engine relies on, to test the checks themselves. */
  readonly sabotage?: (fileSystem: FileSystem, disk: MemoryDisk) => FileSystem;
}

/** Event counts, so that a test can assert that the cycles were not trivial. */
export interface CrashCycleCounts {
  cycles: number;
  /** Cycles in which a scheduled crash interrupted an operation. */
  crashes: number;
  /** Crashes that lost writes that were not guaranteed. */
  losses: number;
  /** Crashes after which the store reported corruption, at a durability level that allows it. */
  corruptions: number;
}

export class StoreCrashCycles {
  readonly #options: StoreCrashCycleOptions;
  readonly #random: Random;
  readonly #disk = new MemoryDisk();
  #states: State[] = [new Map()];
  /** For each kind of crash, the index of the oldest state that the store may recover to. */
  #guaranteed: Record<CrashKind, number> = { kill: 0, "power loss": 0 };
  /** The most severe kind of crash since the store last passed its check. */
  #worstCrash: CrashKind = "kill";
  /** The completion callbacks of pending syncs and reads. */
  #pendingIo: (() => void)[] = [];
  #isCycleOver = false;
  /** Whether syncs were made to fail in this cycle. */
  #isFailing = false;
  readonly tally: CrashCycleCounts = { cycles: 0, crashes: 0, losses: 0, corruptions: 0 };

  constructor(options: StoreCrashCycleOptions) {
    this.#options = options;
    this.#random = options.random;
  }

  /** Runs one cycle: opens the store, checks its contents, writes, and crashes. */
  async runCycle(): Promise<void> {
    this.tally.cycles++;
    const engine = await this.#openAndCheck();
    if (engine !== undefined) {
      await this.#write(engine);
      if (!this.#isCycleOver && this.#random.nextBelow(4) === 0) await this.#close(engine);
    }
    this.#crash();
  }

  /** Runs a final cycle without faults. */
  async finish(): Promise<void> {
    const engine = await this.#open(this.#mount());
    this.#expectGuaranteedState(await this.#drive(readContents(engine), "contents"));
    await this.#drive(engine.close(), "close");
    this.#disk.kill();
  }

  /** Opens and checks the store. Returns undefined if that crashed, or failed in an allowed way. */
  async #openAndCheck(): Promise<Engine | undefined> {
    if (this.#random.nextBelow(3) === 0) this.#planCrash();
    let engine: Engine | undefined;
    try {
      engine = await this.#open(this.#mount());
      const found = await this.#drive(readContents(engine), "contents");
      this.#expectGuaranteedState(found);
      const { problems } = await this.#drive(engine.verify(), "verify");
      expect(problems, this.#options.what).toEqual([]);
    } catch (error) {
      if (!this.#disk.hasCrashed) this.#expectAllowedCorruption(error);
      this.#isCycleOver = true;
      return undefined;
    }
    // End some cycles here, so that a freshly recovered store is recovered again.
    if (this.#random.nextBelow(4) === 0) this.#isCycleOver = true;
    else if (!this.#isCycleOver && this.#random.nextBelow(2) === 0) this.#planCrash();
    return engine;
  }

  #planCrash(): void {
    this.#disk.crashAt(1 + this.#random.nextBelow(120), this.#random.nextDouble());
  }

  #mount(): FileSystem {
    this.#pendingIo = [];
    this.#isCycleOver = false;
    const pendingIo = this.#pendingIo;
    const fileSystem = this.#disk.mount({ settle: (_kind, _bytes, done) => pendingIo.push(done) });
    return this.#options.sabotage?.(fileSystem, this.#disk) ?? fileSystem;
  }

  #open(fileSystem: FileSystem): Promise<Engine> {
    const { module, durability } = this.#options;
    const settings = getSmallFileSettings(module);
    return this.#drive(open(module, STORE_DIR, { durability, fileSystem, settings }), "open");
  }

  async #write(engine: Engine): Promise<void> {
    const bursts = this.#random.nextBelow(30);
    for (let burst = 0; burst < bursts && !this.#isCycleOver; burst++) {
      const count = 1 + this.#random.nextBelow(WRITES_MAX / 10);
      for (let i = 0; i < count && !this.#isCycleOver; i++) this.#writeOne(engine);
      // Wait a random number of ticks, so that some writes and syncs complete and others stay
      // pending.
      for (let ticks = this.#random.nextBelow(40); ticks > 0; ticks--) await this.#tick();
      if (this.#isCycleOver || this.#disk.hasCrashed) break;
      if (this.#random.nextBelow(12) === 0) await this.#flush(engine);
      else if (this.#random.nextBelow(25) === 0) {
        await this.#attempt(engine.compact(), "compact");
      } else if (this.#random.nextBelow(60) === 0) this.#failSyncs();
    }
  }

  #failSyncs(): void {
    this.#disk.syncMode = "failing";
    this.#isFailing = true;
  }

  #writeOne(engine: Engine): void {
    const random = this.#random;
    const next = new Map(this.#states.at(-1));
    const key = `key${random.nextBelow(KEYS)}`;
    const value = `${this.#states.length}:${"x".repeat(random.nextBelow(VALUE_BYTES_MAX))}`;
    const kind = random.nextBelow(8);
    const other = `key${random.nextBelow(KEYS)}`;
    if (kind === 0) next.delete(key);
    else next.set(key, value);
    if (kind === 1) next.delete(other);
    this.#states.push(next);
    const index = this.#states.length - 1;
    try {
      const done =
        kind === 0
          ? engine.delete(bytes(key))
          : kind > 1
            ? engine.put(bytes(key), bytes(value))
            : engine.batch(new WriteBatch().put(bytes(key), bytes(value)).delete(bytes(other)));
      if (done === undefined) this.#acknowledge(index);
      else
        done.then(
          this.#whileAlive(() => this.#acknowledge(index)),
          this.#whileAlive(this.#stop),
        );
    } catch (error) {
      this.#stop(error);
    }
  }

  #acknowledge(index: number): void {
    const { durability } = this.#options;
    if (durability !== "memory") this.#guarantee("kill", index);
    if (durability === "group" || durability === "sync") this.#guarantee("power loss", index);
  }

  #guarantee(end: CrashKind, index: number): void {
    this.#guaranteed[end] = Math.max(this.#guaranteed[end], index);
  }

  async #flush(engine: Engine): Promise<void> {
    const index = this.#states.length - 1;
    if (!(await this.#attempt(Promise.resolve(engine.flush()), "flush"))) return;
    this.#guarantee("kill", index);
    this.#guarantee("power loss", index);
  }

  async #close(engine: Engine): Promise<void> {
    const index = this.#states.length - 1;
    // Closing guarantees nothing about writes that failed in the meantime.
    const isClosed = await this.#attempt(engine.close(), "close");
    if (isClosed && !this.#isCycleOver && !this.#disk.hasCrashed) this.#acknowledge(index);
  }

  /**
   * Returns whether the work succeeded. A failure must be an EngineError, or be caused by a crash.
   */
  async #attempt(work: Promise<unknown>, what: string): Promise<boolean> {
    try {
      await this.#drive(work, what);
      return true;
    } catch (error) {
      this.#stop(error);
      return false;
    }
  }

  /**
   * Handles a failed write: the engine accepts no more writes, and the outcome of this one is
   * unknown.
   */
  readonly #stop = (error: unknown): void => {
    this.#isCycleOver = true;
    const isExpected = error instanceof EngineError || this.#disk.hasCrashed;
    if (!isExpected) throw new Error(`${this.#options.what}: ${error}`, { cause: error });
  };

  /** Wraps a callback so that it is ignored once the current cycle has ended. */
  #whileAlive<T>(run: (value: T) => void): (value: T) => void {
    const pendingIo = this.#pendingIo;
    return (value) => {
      if (pendingIo === this.#pendingIo) run(value);
    };
  }

  #crash(): void {
    if (this.#disk.hasCrashed) this.tally.crashes++;
    this.#pendingIo = [];
    this.#disk.syncMode = "honest";
    // After a failed sync, data may exist only in the page cache, and a later process cannot
    // distinguish it from durable data. The machine must be restarted, so the cycle ends in a power
    // loss.
    const end = (this.#isFailing ? 2 : 0) + this.#random.nextBelow(this.#isFailing ? 2 : 4);
    this.#isFailing = false;
    if (end >= 2) this.#worstCrash = "power loss";
    if (end < 2) this.#disk.kill();
    else this.#disk.losePower(end === 2 ? undefined : this.#random);
  }

  #expectGuaranteedState(found: State): void {
    const { what } = this.#options;
    const index = this.#states.findLastIndex((state) => isSame(state, found));
    const label = `${what}, cycle ${this.tally.cycles}, after a ${this.#worstCrash}`;
    expect(index, `${label}: not a state that the store had`).toBeGreaterThanOrEqual(0);
    const guaranteed = this.#guaranteed[this.#worstCrash];
    expect(index, `${label}: a guaranteed write was lost`).toBeGreaterThanOrEqual(guaranteed);
    if (index < this.#states.length - 1) this.tally.losses++;
    this.#states.length = index + 1;
    this.#worstCrash = "kill";
    // The recovered state is in the page cache, so it survives a kill.
    this.#guaranteed = {
      kill: index,
      "power loss": Math.min(index, this.#guaranteed["power loss"]),
    };
  }

  /**
   * Accepts a corruption error only after a power loss at `memory` or `os`, and resets the store.
   */
  #expectAllowedCorruption(error: unknown): void {
    const { durability, what } = this.#options;
    const allowsCorruption = durability === "memory" || durability === "os";
    const isCorruption = error instanceof EngineError && error.code === "ENGINE_CORRUPTION";
    if (!isCorruption || !allowsCorruption || this.#worstCrash !== "power loss") {
      throw new Error(`${what}, cycle ${this.tally.cycles}: ${error}`, { cause: error });
    }
    this.tally.corruptions++;
    this.#disk.wipe();
    this.#states = [new Map()];
    this.#guaranteed = { kill: 0, "power loss": 0 };
    this.#worstCrash = "kill";
  }

  /** Awaits the work while completing pending syncs and reads in random order. */
  async #drive<T>(work: T | Promise<T>, what: string): Promise<T> {
    if (!(work instanceof Promise)) return work;
    let isSettled = false;
    const markSettled = () => {
      isSettled = true;
    };
    work.then(markSettled, markSettled);
    for (let tick = 0; tick < TICKS_MAX && !isSettled; tick++) await this.#tick();
    if (!isSettled) throw new Error(`${this.#options.what}: ${what} hangs`);
    return work;
  }

  async #tick(): Promise<void> {
    if (this.#pendingIo.length > 0 && this.#random.nextBelow(3) === 0) {
      const [done] = this.#pendingIo.splice(this.#random.nextBelow(this.#pendingIo.length), 1);
      done?.();
    }
    await undefined;
  }
}

function isSame(a: State, b: State): boolean {
  if (a.size !== b.size) return false;
  for (const [key, value] of a) if (b.get(key) !== value) return false;
  return true;
}
