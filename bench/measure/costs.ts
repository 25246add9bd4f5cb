// Measures the resources that a part of a run used on this machine: CPU time, memory, and bytes
// read from and written to the storage device. The values cover the whole process: the store with
// all its threads, and the harness. Only the load generator of native clients is left out.
//
// - Memory comes from /proc/self/status: anonymous memory (RssAnon), and pages that are shared with
//   files or other processes (RssFile and RssShmem, together SHR in `top`). The shared pages
//   include the file that lmdb maps, and the Node executable itself.
// - Device bytes come from /proc/self/io, where the kernel counts complete pages. A write is
//   counted when it dirties a clean page, although the page reaches the device later. If the file
//   is deleted first, the page is never written, and the kernel reports it in
//   `cancelled_write_bytes`, which we subtract: at durability `os`, leveldb deletes up to half of
//   its writes that early.
// - File systems cache files in blocks of many pages, and the kernel counts the entire block when
//   one of its pages changes. Written bytes are therefore capped at the bytes passed to write
//   calls, plus one page per call. The memory-mapped writes of our own engines (`MappedTail`) and
//   of `lmdb-native` are included in those calls; those of other engines are not.

import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { countMappedWrites, nodeFileSystem } from "../../engines/storage/machine.ts";
import type { Row } from "../../reports/model/result.ts";

export interface Costs {
  /** Processor time of the process with all its threads, user and system, in nanoseconds. */
  readonly cpuNs: number;
  /** Peak anonymous and shared memory in bytes; absent if the system does not report them. */
  readonly peakAnonymousBytes?: number;
  readonly peakSharedBytes?: number;
  /**
   * Bytes that the process caused to be read from and written to the device, if the system reports
   * them.
   */
  readonly deviceBytesRead?: number;
  readonly deviceBytesWritten?: number;
  /** The file that the device bytes were read from: "/proc/self/io". */
  readonly deviceSource?: string;
}

/** Access to the resource counters of a process: its CPU time, and its files under /proc/self. */
export interface ProcessCounters {
  /** User and system time in microseconds, as `process.cpuUsage` returns them. */
  cpuUsage(): { readonly user: number; readonly system: number };
  readonly files: Pick<FileSystem, "readFileSync">;
}

/** The CPU time and memory of the native clients' generator, which are not the engine's. */
export interface HarnessCosts {
  /** Returns a counter of its CPU time. */
  readonly readCpuNs: () => number;
  readonly readResidentBytes: () => number;
}

const STATUS_PATH = "/proc/self/status";
const IO_PATH = "/proc/self/io";

/** The counters of this process, including the memory-mapped writes of this thread. */
export const ownProcessCounters: ProcessCounters = {
  cpuUsage: () => process.cpuUsage(),
  files: {
    readFileSync: (path) => {
      if (path === IO_PATH) countMappedWrites();
      return nodeFileSystem.readFileSync(path);
    },
  },
};

const PAGE_BYTES = 4096;

interface DeviceBytes {
  readonly read: number;
  readonly written: number;
  /** Upper bound for the written bytes; undefined if the system does not report write calls. */
  readonly writtenMax: number | undefined;
}

/** Measures resource usage from its construction until `end`, which may be called repeatedly. */
export class CostMeter {
  readonly #counters: ProcessCounters;
  readonly #harness: HarnessCosts | undefined;
  readonly #cpuAtStartNs: number;
  readonly #deviceAtStart: DeviceBytes | undefined;
  #anonymousBytes: number | undefined;
  #sharedBytes: number | undefined;

  constructor(counters: ProcessCounters = ownProcessCounters, harness?: HarnessCosts) {
    this.#counters = counters;
    this.#harness = harness;
    this.sample();
    this.#deviceAtStart = this.#readDeviceBytes();
    this.#cpuAtStartNs = this.#cpuNs();
  }

  /** Updates the peak memory. Call it about ten times per second; it takes about 30 µs. */
  sample(): void {
    const memory = parseMemory(this.#read(STATUS_PATH));
    if (memory === undefined) return;
    const anonymousBytes = memory.anonymousBytes - (this.#harness?.readResidentBytes() ?? 0);
    this.#anonymousBytes = Math.max(this.#anonymousBytes ?? 0, anonymousBytes);
    this.#sharedBytes = Math.max(this.#sharedBytes ?? 0, memory.sharedBytes);
  }

  end(): Costs {
    const cpuNs = Math.max(0, this.#cpuNs() - this.#cpuAtStartNs);
    const device = this.#readDeviceBytes();
    this.sample();
    return { cpuNs, ...this.#getMemoryCosts(), ...computeDeviceCosts(this.#deviceAtStart, device) };
  }

  #getMemoryCosts(): Pick<Costs, "peakAnonymousBytes" | "peakSharedBytes"> {
    if (this.#anonymousBytes === undefined || this.#sharedBytes === undefined) return {};
    return { peakAnonymousBytes: this.#anonymousBytes, peakSharedBytes: this.#sharedBytes };
  }

  #cpuNs(): number {
    const { user, system } = this.#counters.cpuUsage();
    return 1000 * (user + system) - Math.round(this.#harness?.readCpuNs() ?? 0);
  }

  #readDeviceBytes(): DeviceBytes | undefined {
    const text = this.#read(IO_PATH);
    const read = parseField(text, "read_bytes");
    const written = parseField(text, "write_bytes");
    const cancelled = parseField(text, "cancelled_write_bytes");
    if (read === undefined || written === undefined || cancelled === undefined) return undefined;
    const writeCallBytes = parseField(text, "wchar");
    const calls = parseField(text, "syscw");
    const isKnown = writeCallBytes !== undefined && calls !== undefined;
    const writtenMax = isKnown ? writeCallBytes + PAGE_BYTES * calls : undefined;
    return { read, written: written - cancelled, writtenMax };
  }

  /** Returns undefined if the file does not exist, as on macOS, or is not readable. */
  #read(path: string): string | undefined {
    try {
      return new TextDecoder().decode(this.#counters.files.readFileSync(path));
    } catch {
      return undefined;
    }
  }
}

export interface ResidentMemory {
  readonly anonymousBytes: number;
  readonly sharedBytes: number;
}

/**
 * Parses /proc/PID/status. Returns undefined if it has no memory fields, as for an exited process.
 */
export function parseMemory(status: string | undefined): ResidentMemory | undefined {
  const anonymous = parseField(status, "RssAnon");
  const file = parseField(status, "RssFile");
  const shared = parseField(status, "RssShmem");
  if (anonymous === undefined || file === undefined || shared === undefined) return undefined;
  return { anonymousBytes: 1024 * anonymous, sharedBytes: 1024 * (file + shared) };
}

function computeDeviceCosts(
  from: DeviceBytes | undefined,
  to: DeviceBytes | undefined,
): Partial<Costs> {
  if (from === undefined || to === undefined) return {};
  const writtenMax =
    to.writtenMax === undefined ? Number.POSITIVE_INFINITY : to.writtenMax - (from.writtenMax ?? 0);
  return {
    deviceBytesRead: to.read - from.read,
    // Deleting a file cancels writes made before this measurement, just as later deletes cancel
    // writes made during it. In a long measurement both errors are small, because the kernel writes
    // dirty pages back within half a minute.
    deviceBytesWritten: Math.max(0, Math.min(writtenMax, to.written - from.written)),
    deviceSource: IO_PATH,
  };
}

/** Parses the number in a line of the form "name: 123". */
function parseField(text: string | undefined, name: string): number | undefined {
  const match = new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(text ?? "");
  return match === null ? undefined : Number(match[1]);
}

/** The costs in a result row, which also include the bytes that clients wrote. */
type RowCosts = NonNullable<Row["costs"]>;

const PEAKS: readonly string[] = ["peakAnonymousBytes", "peakSharedBytes"];

/** Merges costs: counters are summed, and memory peaks take the maximum. */
export function mergeCosts(all: readonly RowCosts[]): RowCosts {
  const merged: Record<string, number | string> = {};
  for (const [name, value] of all.flatMap((costs) =>
    Object.entries(costs as Record<string, number | string>),
  )) {
    const before = merged[name];
    if (typeof before !== "number" || typeof value !== "number") merged[name] = value;
    else merged[name] = PEAKS.includes(name) ? Math.max(before, value) : before + value;
  }
  return merged as unknown as RowCosts;
}

/**
 * Scales the counters, but not the memory peaks, to attribute a fraction of shared work to one
 * workload.
 */
export function scaleCosts(costs: RowCosts, fraction: number): RowCosts {
  const scaled = Object.entries(costs).map(([name, value]) => {
    const isCounter = typeof value === "number" && !PEAKS.includes(name);
    return [name, isCounter ? Math.round(value * fraction) : value];
  });
  return Object.fromEntries(scaled) as RowCosts;
}
