// Measures the resources that a part of a run used on this machine: CPU time, memory, and bytes
// read from and written to the storage device. The values cover the whole process: the store with
// all its threads and helper processes, and the harness. Only the load generator of native clients
// is left out.
//
// - Memory comes from /proc/self/status: anonymous memory (RssAnon), and pages that are shared with
//   files or other processes (RssFile and RssShmem, together SHR in `top`). The shared pages
//   include the file that lmdb maps, and the Node executable itself. Anonymous pages that forked
//   helpers share count once.
// - Device bytes come from /proc/self/io, where the kernel counts complete pages. A write is
//   counted when it dirties a clean page, although the page reaches the device later. If the file
//   is deleted first, the page is never written, and the kernel reports it in
//   `cancelled_write_bytes`, which we subtract: at durability `os`, leveldb deletes up to half of
//   its writes that early.
// - File systems cache files in blocks of many pages, and the kernel counts the entire block when
//   one of its pages changes. Written bytes are therefore capped at the bytes passed to write
//   calls, plus one page per call. The memory-mapped writes of our own engines (`MappedTail`) and
//   of `lmdb-native` and `badger` are included in those calls; those of others are not.

import v8 from "node:v8";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { countMappedWrites } from "../../../engines/storage/mapped-tail.ts";
import type { Row } from "../../../reports/model/result.ts";
import { tryRead } from "../../system/files.ts";
import { listDescendants, readProcFile } from "../../system/process/process-tree.ts";
import { sumGeneratorBytes } from "./generator-memory.ts";
import { HeapShare } from "./heap-share.ts";

export interface Costs {
  /** Processor time of the process with all its threads, user and system, in nanoseconds. */
  readonly cpuNs: number;
  /** Peak anonymous and shared memory in bytes; absent if the system does not report them. */
  readonly peakAnonymousBytes?: number;
  readonly peakSharedBytes?: number;
  /** The peak of the anonymous memory without V8's heap, in which a driver has nothing. */
  readonly peakNativeBytes?: number;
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
  /** Returns the processes whose memory and I/O count too. Default: none. */
  listHelpers?(): readonly number[];
  /** Returns the part of this memory that is this thread's JavaScript heap. Default: unknown. */
  readHeapBytes?(anonymousBytes: number): number;
  /** Returns the memory of the load generator's buffers, which does not count. Default: 0. */
  readGeneratorBytes?(): number;
}

/** The CPU time of the native clients' generator, which is not the engine's. */
export interface HarnessCosts {
  /** Returns a counter of its CPU time. */
  readonly readCpuNs: () => number;
}

const IO_PATH = "/proc/self/io";

/** The counters of this process, including the memory-mapped writes of this thread. */
const ownProcessCounters: ProcessCounters = {
  cpuUsage: () => process.cpuUsage(),
  readGeneratorBytes: sumGeneratorBytes,
  files: {
    readFileSync: (path) => {
      if (path === IO_PATH) countMappedWrites();
      return nodeFileSystem.readFileSync(path);
    },
  },
};

/** The unit of /proc/PID/stat, USER_HZ, is 1/100 s on all platforms that Node supports. */
const TICK_US = 1e4;

/** Parses the microseconds of a process, and of its ended children. Missing fields count as 0. */
export function parseCpuTimes(stat: string): Record<"own" | "ended", NodeJS.CpuUsage> {
  // They are fields 14 to 17 of proc_pid_stat(5). Field 2, the name, may contain spaces and
  // parentheses, and ends with the last one.
  const fields = stat.split(")").at(-1)!.split(" ").slice(12, 16);
  const [user = 0, system = 0, endedUser = 0, endedSystem = 0] = fields.map(
    (n) => TICK_US * Number(n),
  );
  return { own: { user, system }, ended: { user: endedUser, system: endedSystem } };
}

const heapShare = new HeapShare();

/** The counters of this process and all its descendants, which make up an engine. */
export const processTreeCounters: ProcessCounters = {
  ...ownProcessCounters,
  listHelpers: listDescendants,
  readHeapBytes: (anonymousBytes) =>
    heapShare.update(v8.getHeapStatistics().total_physical_size, anonymousBytes),
  cpuUsage() {
    let { user, system } = process.cpuUsage();
    for (const pid of [process.pid, ...listDescendants()]) {
      const { own, ended } = parseCpuTimes(readProcFile(`${pid}/stat`));
      const isHelper = pid !== process.pid;
      user += ended.user + (isHelper ? own.user : 0);
      system += ended.system + (isHelper ? own.system : 0);
    }
    return { user, system };
  },
};

/**
 * Returns a function that sums a field of `/proc/self/NAME` over the process and its helpers. Its
 * result is undefined if the system does not report the field.
 */
export function readTreeFile(
  { files, listHelpers }: ProcessCounters,
  name: "status" | "io" | "smaps_rollup",
) {
  const texts = ["self", ...(listHelpers?.() ?? [])].map((pid) => {
    return tryRead(() => new TextDecoder().decode(files.readFileSync(`/proc/${pid}/${name}`)));
  });
  return (field: string): number | undefined => {
    const [own, ...others] = texts.map((text) => parseField(text, field));
    return own === undefined ? undefined : others.reduce((sum: number, n = 0) => sum + n, own);
  };
}

const PAGE_BYTES = 4096;

interface DeviceBytes {
  readonly read: number;
  readonly written: number;
  /** Upper bound for the written bytes; undefined if the system does not report write calls. */
  readonly writtenMax: number | undefined;
}

/** Measures resource usage from its construction until `end`, which may be called repeatedly. */
export class CostMeter {
  /** The anonymous memory in the latest sample. */
  anonymousBytes: number | undefined;
  readonly #counters: ProcessCounters;
  readonly #harness: HarnessCosts | undefined;
  readonly #cpuAtStartNs: number;
  readonly #deviceAtStart: DeviceBytes | undefined;
  #peakAnonymousBytes: number | undefined;
  #peakSharedBytes: number | undefined;
  #peakNativeBytes = 0;
  /** The anonymous memory that the processes count more than once, and the helpers at that time. */
  #forked = { helpers: "", bytes: 0 };

  constructor(counters: ProcessCounters = ownProcessCounters, harness?: HarnessCosts) {
    this.#counters = counters;
    this.#harness = harness;
    this.sample();
    this.#deviceAtStart = this.#readDeviceBytes();
    this.#cpuAtStartNs = this.#cpuNs();
  }

  /** Updates the peak memory. Call it about ten times per second; it takes about 30 µs. */
  sample(): void {
    const memory = toResidentMemory(readTreeFile(this.#counters, "status"));
    if (memory === undefined) return;
    const generatorBytes = this.#counters.readGeneratorBytes?.() ?? 0;
    this.anonymousBytes = memory.anonymousBytes - this.#getForkedBytes() - generatorBytes;
    this.#peakAnonymousBytes = Math.max(this.#peakAnonymousBytes ?? 0, this.anonymousBytes);
    this.#peakSharedBytes = Math.max(this.#peakSharedBytes ?? 0, memory.sharedBytes);
    const heapBytes =
      this.#counters.readHeapBytes?.(this.anonymousBytes) ?? Number.POSITIVE_INFINITY;
    this.#peakNativeBytes = Math.max(this.#peakNativeBytes, this.anonymousBytes - heapBytes);
  }

  end(): Costs {
    const cpuNs = Math.max(0, this.#cpuNs() - this.#cpuAtStartNs);
    const device = this.#readDeviceBytes();
    // Writes since the fork have copied pages.
    this.#forked = { helpers: "", bytes: 0 };
    this.sample();
    return { cpuNs, ...this.#getMemoryCosts(), ...computeDeviceCosts(this.#deviceAtStart, device) };
  }

  /**
   * `Pss_Anon` divides each page among the processes that map it (proc_pid_smaps(5)). Reading it
   * walks all page tables, so that is done only when the helpers have changed.
   */
  #getForkedBytes(): number {
    const helpers = this.#counters.listHelpers?.().join() ?? "";
    if (helpers === this.#forked.helpers) return this.#forked.bytes;
    const readField = readTreeFile(this.#counters, "smaps_rollup");
    const all = readField("Anonymous");
    const once = readField("Pss_Anon");
    const bytes = all === undefined || once === undefined ? 0 : 1024 * (all - once);
    this.#forked = { helpers, bytes };
    return bytes;
  }

  #getMemoryCosts(): Partial<Costs> {
    if (this.#peakAnonymousBytes === undefined || this.#peakSharedBytes === undefined) return {};
    return {
      peakAnonymousBytes: this.#peakAnonymousBytes,
      peakSharedBytes: this.#peakSharedBytes,
      ...(this.#peakNativeBytes > 0 && { peakNativeBytes: this.#peakNativeBytes }),
    };
  }

  #cpuNs(): number {
    const { user, system } = this.#counters.cpuUsage();
    return 1000 * (user + system) - Math.round(this.#harness?.readCpuNs() ?? 0);
  }

  #readDeviceBytes(): DeviceBytes | undefined {
    const readField = readTreeFile(this.#counters, "io");
    const read = readField("read_bytes");
    const written = readField("write_bytes");
    const cancelled = readField("cancelled_write_bytes");
    if (read === undefined || written === undefined || cancelled === undefined) return undefined;
    const writeCallBytes = readField("wchar");
    const calls = readField("syscw");
    const isKnown = writeCallBytes !== undefined && calls !== undefined;
    const writtenMax = isKnown ? writeCallBytes + PAGE_BYTES * calls : undefined;
    return { read, written: written - cancelled, writtenMax };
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
  return toResidentMemory((field) => parseField(status, field));
}

function toResidentMemory(
  readField: (name: string) => number | undefined,
): ResidentMemory | undefined {
  const anonymous = readField("RssAnon");
  const file = readField("RssFile");
  const shared = readField("RssShmem");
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

const PEAKS: readonly string[] = [
  ...["peakAnonymousBytes", "peakSharedBytes", "peakNativeBytes"],
  ...["engineMemoryBytes", "mappedBytes"],
];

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
