// A simulated machine: a persistent disk, an inaccurate wall clock, and the current process.
//
// Invariants:
//  I1. A dead process does nothing: its timers, datagrams, syncs and promises are ignored.
//  I2. Only one process runs at a time, and it inherits only the disk from the previous one.

import assert from "node:assert";
import { isDeepStrictEqual } from "node:util";
import {
  LOG_HEADER_BYTES,
  LogWindow,
  readRecordLength,
} from "../../../engines/storage/log/log-file.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { keyLengthAt, RECORD_HEADER_BYTES } from "../../../engines/storage/record.ts";
import type { NodeId, NodeProbes, RandomStream, Runtime } from "../../runtime.ts";
import type { FaultCounts, KeySubset } from "./faults.ts";
import { type DelayTable, drawDelayUs, type SimulatedNetwork, SYNC_DELAY } from "./network.ts";
import type { Scheduler } from "./scheduler.ts";
import { hashBytes } from "./trace.ts";

/** The interface between a process and its machine. */
export interface Process {
  /** Opens the store and sets the handlers; rejects on failure. */
  start(): Promise<void>;
  /** Shuts down gracefully, which may take time. A process without `stop` exits immediately. */
  stop?(): Promise<void>;
}

/**
 * Creates a process. It must pass the promises of its background work to `watch`, which reports a
 * rejection as a bug, unless a crash of the machine caused it.
 */
export type Boot = (runtime: Runtime, watch: (work: Promise<unknown>) => void) => Process;

interface MachineOptions {
  readonly id: NodeId;
  readonly scheduler: Scheduler;
  readonly network: SimulatedNetwork;
  readonly random: RandomStream;
  readonly probes: NodeProbes;
  readonly counts: FaultCounts;
  readonly boot: Boot;
  readonly skewMaxMs?: number | undefined;
  readonly syncDelay?: DelayTable | undefined;
  /** Called with each unexpected error of a live process. */
  readonly onError: (error: unknown) => void;
  /** Called with each event for the trace. */
  readonly onEvent: (kind: MachineEvent, payload: number) => void;
}

/** The kinds of events in the trace. Their numbers are part of the digest. */
const MachineEvent = { start: 1, death: 2, datagram: 3, timer: 4, sync: 5 } as const;
type MachineEvent = (typeof MachineEvent)[keyof typeof MachineEvent];

export class SimulatedMachine {
  readonly id: NodeId;
  readonly disk = new MemoryDisk();
  readonly wallClock: WallClock;
  readonly #options: MachineOptions;
  /** Incremented whenever a process starts or ends, so it is odd while a process is running. */
  #generation = 0;
  /** The number of processes started so far. */
  starts = 0;
  /** Whether the machine is switched off, so that the end of a fault does not start it. */
  #isOff = false;
  /** The multiplier for the duration of syncs. */
  #diskSlowness = 1;
  #corruptions = 0;
  #diskCopy: ReadonlyMap<string, Uint8Array> = new Map();
  #process: Process | undefined;
  #isStopping = false;
  #onDatagram: ((from: NodeId, datagram: Uint8Array) => void) | undefined;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.id = options.id;
    const skewRandom = options.random.split("skew");
    this.wallClock = new WallClock(skewRandom, options.counts, options.skewMaxMs);
    options.network.attach(options.id, (from, datagram) => this.#receive(from, datagram));
  }

  get isRunning(): boolean {
    return this.#generation % 2 === 1;
  }

  /** Whether the process is in a graceful shutdown. */
  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Starts a process, which may die before it is ready. */
  start(): void {
    assert(!this.isRunning, "a process is already running on this machine (invariant I2)");
    this.#generation++;
    this.starts++;
    this.#options.onEvent(MachineEvent.start, this.starts);
    const generation = this.#generation;
    const watch = (work: Promise<unknown>): void => {
      work.catch((error) => this.#handleError(generation, error));
    };
    this.#process = this.#options.boot(this.#createRuntime(), watch);
    watch(this.#process.start());
  }

  /** Begins a graceful shutdown; the process may keep running for a while. */
  stop(): void {
    if (!this.isRunning || this.#isStopping) return;
    this.#isStopping = true;
    const generation = this.#generation;
    const onStopped = (): void => {
      if (generation !== this.#generation) return;
      this.#options.counts.add("restart");
      this.#end();
      this.disk.kill();
    };
    const onFailed = (error: unknown): void => this.#handleError(generation, error);
    (this.#process?.stop?.() ?? Promise.resolve()).then(onStopped).catch(onFailed);
  }

  get isOff(): boolean {
    return this.#isOff;
  }

  switchOn(): void {
    this.#isOff = false;
    this.start();
  }

  /** Switches the machine off and erases its disk. The end of a fault does not restart it. */
  switchOff(): void {
    if (this.isRunning) this.#end();
    this.#isOff = true;
    this.disk.wipe();
  }

  /** Adds to the multiplier for the duration of syncs; a negative value reverts this. */
  addDiskSlowness(times: number): void {
    this.#diskSlowness += times;
  }

  /** Limits the free space on the disk to `freeBytes`. */
  limitDisk(freeBytes: number): void {
    let usedBytes = 0;
    for (const bytes of this.disk.files().values()) usedBytes += bytes.length;
    this.disk.capacityBytes = usedBytes + freeBytes;
  }

  receiveNoise(datagram: Uint8Array): void {
    if (this.#receive("nobody", datagram)) this.#options.counts.add("noise");
  }

  /** Ends any crash fault on the machine, and starts a process if none is running. */
  recover(): void {
    if (this.#isOff) return;
    if (this.#isStopping) this.kill();
    if (this.isRunning) this.#handleCrashInWrite();
    this.disk.crashAt(Number.POSITIVE_INFINITY);
    if (!this.isRunning) this.start();
  }

  /** Kills the process; all its writes survive. */
  kill(): void {
    if (!this.isRunning) return;
    this.#options.counts.add("kill");
    this.#end();
    this.disk.kill();
  }

  /** Kills the process and drops unsynced writes. If no data is lost, this counts as a kill. */
  losePower(): void {
    if (!this.isRunning) return;
    this.#end();
    const before = this.disk.files();
    this.disk.losePower(this.#options.random.split(`power ${this.starts}`));
    this.#options.counts.add(isDeepStrictEqual(before, this.disk.files()) ? "kill" : "power-loss");
  }

  /** Kills the process and empties its disk. If the disk was empty, this counts as a kill. */
  loseDisk(): void {
    if (this.disk.files().size > 0) this.#options.counts.add("disk-loss");
    else if (this.isRunning) this.#options.counts.add("kill");
    if (this.isRunning) this.#end();
    this.disk.wipe();
  }

  /** Copies the disk like a snapshot of the file system, whether or not a process is running. */
  copyDisk(): void {
    this.#diskCopy = this.disk.files();
  }

  /** Kills the process, and replaces the disk with the last copy. */
  restoreDisk(): void {
    this.#options.counts.add("restore");
    if (this.isRunning) this.#end();
    this.disk.wipe(this.#diskCopy);
  }

  /** Flips bits in the machine's files; if `keys` is given, only in the records of those keys. */
  corruptDisk(bits: number, keys?: KeySubset): void {
    const random = this.#options.random.split(`corruption ${this.#corruptions++}`);
    const changed =
      keys === undefined
        ? corruptAnywhere(this.disk, random, bits)
        : corruptKeys(this.disk, random, bits, keys);
    if (changed > 0) this.#options.counts.add("corruption");
  }

  /** Kills the process during the n-th modification of its disk from now on. */
  killInWrite(n: number, writtenFraction: number): void {
    if (this.isRunning) this.disk.crashAt(n, writtenFraction);
  }

  /** Reports unexpected errors, except those of a dead process or of a kill during a write. */
  #handleError(generation: number, error: unknown): void {
    if (generation === this.#generation && !this.#handleCrashInWrite())
      this.#options.onError(error);
  }

  /**
   * Ends the process if a `killInWrite` fault has fired, regardless of how the process handled the
   * disk error. Returns whether it had fired.
   */
  #handleCrashInWrite(): boolean {
    if (!this.disk.hasCrashed) return false;
    this.#options.counts.add("kill-in-write");
    this.#end();
    this.disk.kill();
    return true;
  }

  #end(): void {
    this.#options.onEvent(MachineEvent.death, this.starts);
    this.#generation++;
    this.#isStopping = false;
    this.#onDatagram = undefined;
  }

  #receive(from: NodeId, datagram: Uint8Array): boolean {
    if (this.isRunning) this.#handleCrashInWrite();
    if (this.#onDatagram === undefined) return false;
    this.#options.onEvent(MachineEvent.datagram, hashBytes(datagram));
    this.#runCatchingErrors(() => this.#onDatagram?.(from, datagram));
    return true;
  }

  #runCatchingErrors(callback: () => void): void {
    const generation = this.#generation;
    try {
      callback();
    } catch (error) {
      this.#handleError(generation, error);
    }
  }

  #createRuntime(): Runtime {
    const { id, scheduler, network, random, probes, counts } = this.#options;
    const { syncDelay = SYNC_DELAY } = this.#options;
    const generation = this.#generation;
    const processRandom = random.split(this.starts);
    const latency = processRandom.split("disk");
    return {
      nodeId: id,
      clock: {
        nowMs: () => scheduler.nowUs / 1000,
        wallMs: () => this.wallClock.readMs(scheduler.nowUs),
      },
      timers: {
        after: (delayMs, callback) => {
          const handle = scheduler.schedule(delayMs * 1000, () => {
            if (generation !== this.#generation || this.#handleCrashInWrite()) return;
            this.#options.onEvent(MachineEvent.timer, 0);
            this.#runCatchingErrors(callback);
          });
          return () => scheduler.cancel(handle);
        },
      },
      random: processRandom.split("node"),
      files: this.disk.mount({
        onFull: () => counts.add("full-disk"),
        settle: (_kind, bytes, done) => {
          const delayUs = drawDelayUs(latency, syncDelay) * this.#diskSlowness;
          if (this.#diskSlowness > 1) counts.add("slow-disk");
          scheduler.schedule(delayUs, () => {
            if (generation !== this.#generation) return;
            this.#options.onEvent(MachineEvent.sync, bytes);
            done();
          });
        },
      }),
      network: {
        send: (to, datagram) => {
          // A process killed during a disk write is already dead, although the current event has
          // not ended.
          if (generation === this.#generation && !this.disk.hasCrashed)
            network.send(id, to, datagram);
        },
        onDatagram: (handler) => {
          if (generation === this.#generation) this.#onDatagram = handler;
        },
      },
      probes,
    };
  }
}

/** All clocks start at 2026-01-01, with a random offset. */
const START_US = 1_767_225_600_000_000;
/** The maximum initial offset, and the maximum drift in both directions. */
const SKEW_MAX_MS = 500;
const DRIFT_MAX_PPM = 200;

class WallClock {
  readonly #counts: FaultCounts;
  #offsetUs: number;
  readonly #driftPpm: number;
  /** A jump counts as a fault only when the clock is read after it. */
  #hasUnreadJump = false;

  /** @param skewMaxMs 0 makes the clock exact */
  constructor(random: RandomStream, counts: FaultCounts, skewMaxMs = SKEW_MAX_MS) {
    this.#counts = counts;
    this.#offsetUs = (random.nextBelow(2 * skewMaxMs + 1) - skewMaxMs) * 1000;
    const driftPpm = random.nextBelow(2 * DRIFT_MAX_PPM + 1) - DRIFT_MAX_PPM;
    this.#driftPpm = skewMaxMs === 0 ? 0 : driftPpm;
  }

  jump(byUs: number): void {
    this.#offsetUs += byUs;
    this.#hasUnreadJump = true;
  }

  /** The clock's time in milliseconds since 1970. */
  readMs(nowUs: number): number {
    if (this.#hasUnreadJump) this.#counts.add("clock-jump");
    this.#hasUnreadJump = false;
    const elapsedUs = nowUs * (1 + this.#driftPpm / 1e6);
    return (START_US + Math.floor(elapsedUs) + this.#offsetUs) / 1000;
  }
}

/**
 * The size of the log tail that is never corrupted, because corruption there looks like a torn
 * write after a crash and cannot be detected. It exceeds the size of any group commit.
 */
const LOG_TAIL_BYTES = 8 * 1024;
const DATA_FILE_PATTERN = /\/keyspaces\/.*\/data\/(\d+)\.(log|snap)$/;

/** Flips bits anywhere except in log tails. Returns the number of flipped bits. */
function corruptAnywhere(disk: MemoryDisk, random: RandomStream, bits: number): number {
  const countCorruptibleBytes = (file: string, sizeBytes: number): number => {
    return file.endsWith(".log") ? Math.max(0, sizeBytes - LOG_TAIL_BYTES) : sizeBytes;
  };
  return disk.rot(random, bits, "", countCorruptibleBytes).length;
}

/**
 * Flips bits only in the records of the given keys, in engines with a log. This lets several disks
 * be corrupted at once without corrupting any key on all of them. Returns the number of flipped
 * bits.
 */
function corruptKeys(
  disk: MemoryDisk,
  random: RandomStream,
  bits: number,
  keys: KeySubset,
): number {
  const records = findRecords(disk, keys);
  let changed = 0;
  for (let i = 0; i < bits && records.length > 0; i++) {
    const { file, offset, length } = records[random.nextBelow(records.length)]!;
    const at = offset + random.nextBelow(length);
    if (disk.flip(file, at, random.nextBelow(8))) changed++;
  }
  return changed;
}

interface RecordLocation {
  readonly file: string;
  readonly offset: number;
  readonly length: number;
}

function findRecords(disk: MemoryDisk, [remainder, divisor]: KeySubset): RecordLocation[] {
  const found: RecordLocation[] = [];
  const files = disk.files();
  const copy = new MemoryDisk(files).mount();
  for (const file of files.keys()) {
    const id = Number(DATA_FILE_PATTERN.exec(file)?.[1] ?? 0);
    if (id === 0) continue;
    const window = new LogWindow(copy.openSync(file, "read"));
    const end = window.sizeBytes - (file.endsWith(".log") ? LOG_TAIL_BYTES : 0);
    for (let offset = LOG_HEADER_BYTES; offset < end;) {
      const length = readRecordLength(window, id, offset);
      if (length > 0) {
        const at = window.locate(offset, length) + RECORD_HEADER_BYTES;
        const { bytes } = window.buffer;
        const key = bytes.subarray(at, at + keyLengthAt(window.buffer, at - RECORD_HEADER_BYTES));
        const isSelected = key.length > 0 && hashBytes(key) % divisor === remainder;
        if (isSelected && offset + length <= end) found.push({ file, offset, length });
      }
      offset += Math.max(4, length);
    }
  }
  return found;
}
