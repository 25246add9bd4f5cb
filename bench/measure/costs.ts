// Measures what a part of a run cost this machine: processor time, memory, and bytes to and from
// the device. The figures are those of the whole process: the store with all its threads, and the
// harness.
//
//  - Memory is what /proc/self/status tells: anonymous memory (RssAnon), and pages that are shared
//    with files or other processes (RssFile and RssShmem, together SHR in `top`). The file that
//    lmdb maps is among the shared ones, and so is the program of Node itself.
//  - Device bytes are those of /proc/self/io, where the kernel counts whole pages. A write counts
//    when it changes a page in memory that was clean, although the device gets it later. If the
//    file is deleted before that, the device never does, and the kernel says so in another figure,
//    which we subtract: leveldb at `os` deletes up to half of what it wrote that early.
//  - File systems keep files in blocks of many pages, and the kernel counts a whole block when one
//    page of it changes. So written bytes are at most those that went through write calls, and one
//    page more for each call. What our own engines write through a mapping is among the calls
//    (mapped-tail.ts); what others write so is not.

import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../engines/storage/machine.ts";
import { countMappedWrites } from "../../engines/storage/mapped-tail.ts";
import type { Row } from "../../reports/model/result.ts";

export interface Costs {
  /** Processor time of the process with all its threads, user and system, in nanoseconds. */
  readonly cpuNs: number;
  /** Largest anonymous and shared memory seen, in bytes; absent where the system does not tell. */
  readonly peakAnonymousBytes?: number;
  readonly peakSharedBytes?: number;
  /** Bytes that the process caused to be read from and written to the device, where it tells. */
  readonly deviceBytesRead?: number;
  readonly deviceBytesWritten?: number;
  /** The device figures come from this file: "/proc/self/io". */
  readonly deviceSource?: string;
}

/** The system tells these figures of a process, in files like those of /proc/self. */
export interface ProcessAccounts {
  /** User and system time in microseconds, as `process.cpuUsage` returns them. */
  cpuUsage(): { readonly user: number; readonly system: number };
  readonly files: Pick<FileSystem, "readFileSync">;
}

const MEMORY = "/proc/self/status";
const DEVICE = "/proc/self/io";

/** Those of this process, with all that this thread has written. */
export const ownAccounts: ProcessAccounts = {
  cpuUsage: () => process.cpuUsage(),
  files: {
    readFileSync: (path) => {
      if (path === DEVICE) countMappedWrites();
      return nodeFileSystem.readFileSync(path);
    },
  },
};

const PAGE_BYTES = 4096;

interface DeviceBytes {
  readonly read: number;
  readonly written: number;
  /** Upper limit for the written bytes; undefined where the system does not tell. */
  readonly most: number | undefined;
}

/** Measures from its construction to `end`, which may be asked again and again. */
export class CostMeter {
  readonly #accounts: ProcessAccounts;
  readonly #cpuFromNs: number;
  readonly #deviceFrom: DeviceBytes | undefined;
  #anonymousBytes: number | undefined;
  #sharedBytes: number | undefined;

  constructor(accounts: ProcessAccounts = ownAccounts) {
    this.#accounts = accounts;
    this.sample();
    this.#deviceFrom = this.#deviceBytes();
    this.#cpuFromNs = this.#cpuNs();
  }

  /** Looks for a new peak of memory. Call it about ten times a second: it takes some 30 µs. */
  sample(): void {
    const memory = parseMemory(this.#read(MEMORY));
    if (memory === undefined) return;
    this.#anonymousBytes = Math.max(this.#anonymousBytes ?? 0, memory.anonymousBytes);
    this.#sharedBytes = Math.max(this.#sharedBytes ?? 0, memory.sharedBytes);
  }

  end(): Costs {
    const cpuNs = this.#cpuNs() - this.#cpuFromNs;
    const device = this.#deviceBytes();
    this.sample();
    return { cpuNs, ...this.#memoryCosts(), ...deviceCosts(this.#deviceFrom, device) };
  }

  #memoryCosts(): Pick<Costs, "peakAnonymousBytes" | "peakSharedBytes"> {
    if (this.#anonymousBytes === undefined || this.#sharedBytes === undefined) return {};
    return { peakAnonymousBytes: this.#anonymousBytes, peakSharedBytes: this.#sharedBytes };
  }

  #cpuNs(): number {
    const { user, system } = this.#accounts.cpuUsage();
    return 1000 * (user + system);
  }

  #deviceBytes(): DeviceBytes | undefined {
    const text = this.#read(DEVICE);
    const read = numberOf(text, "read_bytes");
    const written = numberOf(text, "write_bytes");
    const cancelled = numberOf(text, "cancelled_write_bytes");
    if (read === undefined || written === undefined || cancelled === undefined) return undefined;
    const passed = numberOf(text, "wchar");
    const calls = numberOf(text, "syscw");
    const isKnown = passed !== undefined && calls !== undefined;
    const most = isKnown ? passed + PAGE_BYTES * calls : undefined;
    return { read, written: written - cancelled, most };
  }

  /** Undefined where there is no such file, as on macOS, or it may not be read. */
  #read(path: string): string | undefined {
    try {
      return new TextDecoder().decode(this.#accounts.files.readFileSync(path));
    } catch {
      return undefined;
    }
  }
}

export interface ResidentMemory {
  readonly anonymousBytes: number;
  readonly sharedBytes: number;
}

/** Parses /proc/PID/status. A process that has exited has no memory there. */
export function parseMemory(status: string | undefined): ResidentMemory | undefined {
  const anonymous = numberOf(status, "RssAnon");
  const file = numberOf(status, "RssFile");
  const shared = numberOf(status, "RssShmem");
  if (anonymous === undefined || file === undefined || shared === undefined) return undefined;
  return { anonymousBytes: 1024 * anonymous, sharedBytes: 1024 * (file + shared) };
}

function deviceCosts(from: DeviceBytes | undefined, to: DeviceBytes | undefined): Partial<Costs> {
  if (from === undefined || to === undefined) return {};
  const most = to.most === undefined ? Number.POSITIVE_INFINITY : to.most - (from.most ?? 0);
  return {
    deviceBytesRead: to.read - from.read,
    // A part takes back what earlier ones wrote and it deletes, as later ones will with this one's.
    // In a long part both are small, since the kernel writes everything out within half a minute.
    deviceBytesWritten: Math.max(0, Math.min(most, to.written - from.written)),
    deviceSource: DEVICE,
  };
}

/** The number after a name at the start of a line. */
function numberOf(text: string | undefined, name: string): number | undefined {
  const match = new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(text ?? "");
  return match === null ? undefined : Number(match[1]);
}

/** The costs of a row, which also have the bytes that users wrote. */
type RowCosts = NonNullable<Row["costs"]>;

const PEAKS: readonly string[] = ["peakAnonymousBytes", "peakSharedBytes"];

/** Adds up what was spent, and takes the greatest memory. */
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

/** The part of a workload in what an engine did for several of them together. */
export function scaleCosts(costs: RowCosts, part: number): RowCosts {
  const scaled = Object.entries(costs).map(([name, value]) => {
    const isSpent = typeof value === "number" && !PEAKS.includes(name);
    return [name, isSpent ? Math.round(value * part) : value];
  });
  return Object.fromEntries(scaled) as RowCosts;
}
