// A simulated machine: a persistent disk, an inaccurate wall clock, and the current process.
//
// Invariants:
//  I1. A dead process does nothing: its timers, datagrams, syncs and promises are ignored.
//  I2. Only one process runs at a time, and it inherits only the disk from the previous one.

import assert from "node:assert";
import { isDeepStrictEqual } from "node:util";
import { LOG_HEADER_BYTES, LogWindow, recordLength } from "../../../engines/storage/log-file.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk.ts";
import { keyLengthAt, RECORD_HEADER_BYTES } from "../../../engines/storage/record.ts";
import type { NodeId, NodeProbes, RandomStream, Runtime } from "../../runtime.ts";
import type { FaultCounts, KeyShare } from "./faults.ts";
import { drawDelayUs, type SimulatedNetwork, SYNC_DELAY } from "./network.ts";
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
 * Creates a process. It must pass its background work to `watch`, which distinguishes failures
 * caused by bugs from failures caused by a crash of the machine.
 */
export type Boot = (runtime: Runtime, watch: (work: Promise<unknown>) => void) => Process;

interface MachineParts {
  readonly id: NodeId;
  readonly scheduler: Scheduler;
  readonly network: SimulatedNetwork;
  readonly random: RandomStream;
  readonly probes: NodeProbes;
  readonly counts: FaultCounts;
  readonly boot: Boot;
  readonly skewMaxMs?: number | undefined;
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
  readonly #parts: MachineParts;
  /** Incremented whenever a process starts or ends, so it is odd while a process is running. */
  #run = 0;
  /** The number of processes started so far. */
  starts = 0;
  /** Whether the machine is switched off, so that the end of a fault does not start it. */
  #isOff = false;
  /** The multiplier for the duration of syncs. */
  #diskSlowness = 1;
  #corruptions = 0;
  #process: Process | undefined;
  #isStopping = false;
  #onDatagram: ((from: NodeId, datagram: Uint8Array) => void) | undefined;

  constructor(parts: MachineParts) {
    this.#parts = parts;
    this.id = parts.id;
    const chance = parts.random.split("skew");
    this.wallClock = new WallClock(chance, parts.counts, parts.skewMaxMs);
    parts.network.attach(parts.id, (from, datagram) => this.#receive(from, datagram));
  }

  get isRunning(): boolean {
    return this.#run % 2 === 1;
  }

  /** Whether the process is in a graceful shutdown. */
  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Starts a process, which may die before it is ready. */
  start(): void {
    assert(!this.isRunning, "a process is already running on this machine (invariant I2)");
    this.#run++;
    this.starts++;
    this.#parts.onEvent(MachineEvent.start, this.starts);
    const run = this.#run;
    const watch = (work: Promise<unknown>): void => {
      work.catch((error) => this.#failed(run, error));
    };
    this.#process = this.#parts.boot(this.#runtime(), watch);
    watch(this.#process.start());
  }

  /** Begins a graceful shutdown; the process may keep running for a while. */
  stop(): void {
    if (!this.isRunning || this.#isStopping) return;
    this.#isStopping = true;
    const run = this.#run;
    const stopped = (): void => {
      if (run !== this.#run) return;
      this.#parts.counts.add("restart");
      this.#end();
      this.disk.kill();
    };
    const failed = (error: unknown): void => this.#failed(run, error);
    (this.#process?.stop?.() ?? Promise.resolve()).then(stopped).catch(failed);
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
    if (this.#receive("nobody", datagram)) this.#parts.counts.add("noise");
  }

  /** Ends any crash fault on the machine, and starts a process if none is running. */
  recover(): void {
    if (this.#isOff) return;
    if (this.#isStopping) this.kill();
    if (this.isRunning) this.#diedInWrite();
    this.disk.crashAt(Number.POSITIVE_INFINITY);
    if (!this.isRunning) this.start();
  }

  /** Kills the process; all its writes survive. */
  kill(): void {
    if (!this.isRunning) return;
    this.#parts.counts.add("kill");
    this.#end();
    this.disk.kill();
  }

  /** Kills the process and drops unsynced writes. If no data is lost, this counts as a kill. */
  losePower(): void {
    if (!this.isRunning) return;
    this.#end();
    const before = this.disk.files();
    this.disk.losePower(this.#parts.random.split(`power ${this.starts}`));
    this.#parts.counts.add(isDeepStrictEqual(before, this.disk.files()) ? "kill" : "power-loss");
  }

  /** Kills the process and empties its disk. If the disk was empty, this counts as a kill. */
  loseDisk(): void {
    if (this.disk.files().size > 0) this.#parts.counts.add("disk-loss");
    else if (this.isRunning) this.#parts.counts.add("kill");
    if (this.isRunning) this.#end();
    this.disk.wipe();
  }

  /** Flips bits in the machine's files; if `keys` is given, only in the records of those keys. */
  corruptDisk(bits: number, share?: KeyShare): void {
    const random = this.#parts.random.split(`corruption ${this.#corruptions++}`);
    const changed =
      share === undefined
        ? rotAnywhere(this.disk, random, bits)
        : rotShare(this.disk, random, bits, share);
    if (changed > 0) this.#parts.counts.add("corruption");
  }

  /** Kills the process during the n-th modification of its disk from now on. */
  killInWrite(n: number, writtenShare: number): void {
    if (this.isRunning) this.disk.crashAt(n, writtenShare);
  }

  /** Reports unexpected errors, except those of a dead process or of a kill during a write. */
  #failed(run: number, error: unknown): void {
    if (run === this.#run && !this.#diedInWrite()) this.#parts.onError(error);
  }

  /**
   * Ends the process if a `killInWrite` fault has fired, regardless of how the process handled the
   * disk error. Returns whether it had fired.
   */
  #diedInWrite(): boolean {
    if (!this.disk.hasCrashed) return false;
    this.#parts.counts.add("kill-in-write");
    this.#end();
    this.disk.kill();
    return true;
  }

  #end(): void {
    this.#parts.onEvent(MachineEvent.death, this.starts);
    this.#run++;
    this.#isStopping = false;
    this.#onDatagram = undefined;
  }

  #receive(from: NodeId, datagram: Uint8Array): boolean {
    if (this.isRunning) this.#diedInWrite();
    if (this.#onDatagram === undefined) return false;
    this.#parts.onEvent(MachineEvent.datagram, hashBytes(datagram));
    this.#guarded(() => this.#onDatagram?.(from, datagram));
    return true;
  }

  #guarded(callback: () => void): void {
    const run = this.#run;
    try {
      callback();
    } catch (error) {
      this.#failed(run, error);
    }
  }

  #runtime(): Runtime {
    const { id, scheduler, network, random, probes, counts } = this.#parts;
    const run = this.#run;
    const own = random.split(this.starts);
    const latency = own.split("disk");
    return {
      nodeId: id,
      clock: {
        nowMs: () => scheduler.nowUs / 1000,
        wallMs: () => this.wallClock.readMs(scheduler.nowUs),
      },
      timers: {
        after: (delayMs, callback) => {
          const handle = scheduler.schedule(delayMs * 1000, () => {
            if (run !== this.#run || this.#diedInWrite()) return;
            this.#parts.onEvent(MachineEvent.timer, 0);
            this.#guarded(callback);
          });
          return () => scheduler.cancel(handle);
        },
      },
      random: own.split("node"),
      files: this.disk.mount({
        onFull: () => counts.add("full-disk"),
        settle: (_kind, bytes, done) => {
          const delayUs = drawDelayUs(latency, SYNC_DELAY) * this.#diskSlowness;
          if (this.#diskSlowness > 1) counts.add("slow-disk");
          scheduler.schedule(delayUs, () => {
            if (run !== this.#run) return;
            this.#parts.onEvent(MachineEvent.sync, bytes);
            done();
          });
        },
      }),
      network: {
        send: (to, datagram) => {
          // A process killed during a disk write is already dead, although the current event has
          // not ended.
          if (run === this.#run && !this.disk.hasCrashed) network.send(id, to, datagram);
        },
        onDatagram: (handler) => {
          if (run === this.#run) this.#onDatagram = handler;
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
  #jumpedUnseen = false;

  /** @param skewMaxMs 0 makes the clock exact */
  constructor(random: RandomStream, counts: FaultCounts, skewMaxMs = SKEW_MAX_MS) {
    this.#counts = counts;
    this.#offsetUs = (random.nextBelow(2 * skewMaxMs + 1) - skewMaxMs) * 1000;
    const driftPpm = random.nextBelow(2 * DRIFT_MAX_PPM + 1) - DRIFT_MAX_PPM;
    this.#driftPpm = skewMaxMs === 0 ? 0 : driftPpm;
  }

  jump(byUs: number): void {
    this.#offsetUs += byUs;
    this.#jumpedUnseen = true;
  }

  /** The clock's time in milliseconds since 1970. */
  readMs(nowUs: number): number {
    if (this.#jumpedUnseen) this.#counts.add("clock-jump");
    this.#jumpedUnseen = false;
    const passedUs = nowUs * (1 + this.#driftPpm / 1e6);
    return (START_US + Math.floor(passedUs) + this.#offsetUs) / 1000;
  }
}

/**
 * The size of the log tail that is never corrupted, because corruption there looks like a torn
 * write after a crash and cannot be detected. It exceeds the size of any group commit.
 */
const LOG_END_BYTES = 8 * 1024;
const LOG_OF_DATA = /\/keyspaces\/.*\/data\/(\d+)\.(log|snap)$/;

/** Flips bits anywhere except in log tails. Returns the number of flipped bits. */
function rotAnywhere(disk: MemoryDisk, random: RandomStream, bits: number): number {
  const bytesOf = (file: string, sizeBytes: number): number => {
    return file.endsWith(".log") ? Math.max(0, sizeBytes - LOG_END_BYTES) : sizeBytes;
  };
  return disk.rot(random, bits, "", bytesOf).length;
}

/**
 * Flips bits only in the records of the given keys, in engines with a log. This lets several disks
 * be corrupted at once without corrupting any key on all of them. Returns the number of flipped
 * bits.
 */
function rotShare(disk: MemoryDisk, random: RandomStream, bits: number, share: KeyShare): number {
  const records = recordsOf(disk, share);
  let changed = 0;
  for (let i = 0; i < bits && records.length > 0; i++) {
    const { file, offset, length } = records[random.nextBelow(records.length)]!;
    const at = offset + random.nextBelow(length);
    if (disk.flip(file, at, random.nextBelow(8))) changed++;
  }
  return changed;
}

interface RecordPlace {
  readonly file: string;
  readonly offset: number;
  readonly length: number;
}

function recordsOf(disk: MemoryDisk, [remainder, divisor]: KeyShare): RecordPlace[] {
  const found: RecordPlace[] = [];
  const files = disk.files();
  const copy = new MemoryDisk(files).mount();
  for (const file of files.keys()) {
    const id = Number(LOG_OF_DATA.exec(file)?.[1] ?? 0);
    if (id === 0) continue;
    const window = new LogWindow(copy.openSync(file, "read"));
    const end = window.sizeBytes - (file.endsWith(".log") ? LOG_END_BYTES : 0);
    for (let offset = LOG_HEADER_BYTES; offset < end; ) {
      const length = recordLength(window, id, offset);
      if (length > 0) {
        const at = window.locate(offset, length) + RECORD_HEADER_BYTES;
        const { bytes } = window.buffer;
        const key = bytes.subarray(at, at + keyLengthAt(window.buffer, at - RECORD_HEADER_BYTES));
        const isOurs = key.length > 0 && hashBytes(key) % divisor === remainder;
        if (isOurs && offset + length <= end) found.push({ file, offset, length });
      }
      offset += Math.max(4, length);
    }
  }
  return found;
}
