// Estimates the CPU time that the engines of a process have used: those of data, indexes, hints and
// votes. It is the sum of two parts:
//
//  1. The calls on this thread. A write includes the microtasks that it queues, because engines
//     commit there. Two samples each take one call in SAMPLE_PERIOD, which counts that many times.
//     The `short` one counts the wall time up to SHORT_CALL_NS_MAX. The `long` one corrects that
//     for longer calls by the thread's CPU time, since they may have waited for a disk or a core.
//     It cannot serve alone, because reading that time makes the next call slower by up to a half.
//  2. All other threads except those of V8: the engines' own, and libuv's, which runs their syncs
//     and asynchronous calls.
//
// Not included are callbacks that an engine runs on this thread in a later tick of the event loop,
// and the work of V8's helper threads for an engine in JavaScript.

import type { CpuTimes } from "../../cluster/activity.ts";
import type {
  Batch,
  Cursor,
  Engine,
  EngineModule,
  ScanOptions,
  Snapshot,
} from "../../engines/engine.ts";
import { type Clock, systemClock } from "../../engines/storage/machine.ts";
import { BackgroundTimes, readOwnThreadCpuNs } from "../measure/costs/thread-times.ts";
import type { Timer } from "../measure/time/timer.ts";

const SAMPLE_BITS = 6;
const SAMPLE_PERIOD = 2 ** SAMPLE_BITS;
/**
 * 2^32 divided by the golden ratio. Its multiples spread evenly, so that calls which alternate in a
 * fixed pattern are all sampled (Knuth, The Art of Computer Programming, vol. 3, section 6.4).
 */
const GOLDEN_STEP = 0x9e3779b9;
/** Waits for a disk or a core are rarely shorter than this. */
const SHORT_CALL_NS_MAX = 50_000;

/** The clocks of a process, in nanoseconds. */
export interface CpuClocks {
  readonly wall: Clock;
  readThreadNs(): number;
  /** `backgroundNs` is part 2, and undefined if the system does not report it. */
  readProcess(): { readonly totalNs: number; readonly backgroundNs: number | undefined };
}

function createSystemClocks(): CpuClocks {
  const times = new BackgroundTimes();
  return { wall: systemClock, readThreadNs: readOwnThreadCpuNs, readProcess: () => times.read() };
}

export class EngineMeter {
  readonly #timer: Pick<Timer, "microtask">;
  readonly #clocks: CpuClocks;
  #phase = 0;
  /** The sample of the call that is being timed. */
  #sample: "short" | "long" | undefined;
  #startNs = 0;
  #startCpuNs = 0;
  #sampledNs = 0;

  constructor(timer: Pick<Timer, "microtask">, clocks = createSystemClocks()) {
    this.#timer = timer;
    this.#clocks = clocks;
  }

  /** Returns the part of a module that nodes use, with metered engines. */
  wrap(module: EngineModule): EngineModule {
    const { name, description, supports } = module;
    return {
      ...{ name, description, supports, version: (settings) => module.version(settings) },
      open: async (options) => new MeteredEngine(await module.open(options), this),
    };
  }

  /** Only the difference between two readings has a meaning. */
  read(): CpuTimes {
    const { totalNs, backgroundNs } = this.#clocks.readProcess();
    if (backgroundNs === undefined) return { totalNs };
    return { totalNs, engineNs: backgroundNs + SAMPLE_PERIOD * this.#sampledNs };
  }

  /** Returns whether this call is timed. If so, `endCall` must follow with the same argument. */
  beginCall(isWrite: boolean): boolean {
    this.#phase = (this.#phase + GOLDEN_STEP) | 0;
    const slot = this.#phase >>> (32 - SAMPLE_BITS);
    if (slot > 1 || this.#sample !== undefined) return false;
    const start = slot === 0 ? this.#startShort : this.#startLong;
    // Microtasks run in order, so those of the call lie between this one and that of `endCall`.
    if (isWrite) this.#timer.microtask(start);
    start();
    return true;
  }

  endCall(isWrite: boolean): void {
    this.#stop();
    if (isWrite) this.#timer.microtask(this.#stop);
  }

  readonly #startShort = (): void => {
    this.#sample = "short";
    this.#startNs = this.#clocks.wall.now();
  };

  readonly #startLong = (): void => {
    this.#sample = "long";
    this.#startCpuNs = this.#clocks.readThreadNs();
    this.#startNs = this.#clocks.wall.now();
  };

  readonly #stop = (): void => {
    const wallNs = this.#clocks.wall.now() - this.#startNs;
    if (this.#sample === "short") this.#sampledNs += Math.min(wallNs, SHORT_CALL_NS_MAX);
    else if (wallNs > SHORT_CALL_NS_MAX) {
      const cpuNs = Math.min(wallNs, this.#clocks.readThreadNs() - this.#startCpuNs);
      this.#sampledNs += cpuNs - SHORT_CALL_NS_MAX;
    }
    this.#sample = undefined;
  };
}

/** The methods for single keys do without `#call`, for which each would allocate a closure. */
class MeteredEngine implements Engine {
  readonly name: Engine["name"];
  readonly supports: Engine["supports"];
  readonly durability: Engine["durability"];
  readonly #engine: Engine;
  readonly #meter: EngineMeter;

  constructor(engine: Engine, meter: EngineMeter) {
    this.#engine = engine;
    this.#meter = meter;
    this.name = engine.name;
    this.supports = engine.supports;
    this.durability = engine.durability;
  }

  get showsWrites(): boolean {
    return this.#engine.showsWrites === true;
  }

  get(key: Uint8Array, snapshot?: Snapshot) {
    const isTimed = this.#meter.beginCall(false);
    try {
      return this.#engine.get(key, snapshot);
    } finally {
      if (isTimed) this.#meter.endCall(false);
    }
  }

  put(key: Uint8Array, value: Uint8Array) {
    const isTimed = this.#meter.beginCall(true);
    try {
      return this.#engine.put(key, value);
    } finally {
      if (isTimed) this.#meter.endCall(true);
    }
  }

  delete(key: Uint8Array) {
    const isTimed = this.#meter.beginCall(true);
    try {
      return this.#engine.delete(key);
    } finally {
      if (isTimed) this.#meter.endCall(true);
    }
  }

  batch(batch: Batch) {
    return this.#call(true, () => this.#engine.batch(batch));
  }

  getMany(keys: readonly Uint8Array[], snapshot?: Snapshot) {
    return this.#call(false, () => this.#engine.getMany(keys, snapshot));
  }

  scan(options?: ScanOptions): Cursor {
    const cursor = this.#call(false, () => this.#engine.scan(options));
    const next = () => cursor.next();
    const close = () => cursor.close();
    return { next: () => this.#call(false, next), close: () => this.#call(false, close) };
  }

  flush() {
    return this.#call(true, () => this.#engine.flush());
  }

  snapshot() {
    return this.#engine.snapshot();
  }

  compact() {
    return this.#engine.compact();
  }

  verify() {
    return this.#engine.verify();
  }

  checkpoint(dir: string) {
    return this.#engine.checkpoint(dir);
  }

  stats() {
    return this.#engine.stats();
  }

  close() {
    return this.#engine.close();
  }

  #call<T>(isWrite: boolean, call: () => T): T {
    const isTimed = this.#meter.beginCall(isWrite);
    try {
      return call();
    } finally {
      if (isTimed) this.#meter.endCall(isWrite);
    }
  }
}
