// Measures the resource usage of other processes: cluster nodes and external benchmark programs.
// Only Linux reports it.

import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { sum } from "../../../engines/sum.ts";
import { tryRead } from "../../system/files.ts";
import {
  CostMeter,
  type Costs,
  type ProcessCounters,
  parseCpuTimes,
  parseMemory,
  type ResidentMemory,
} from "./costs.ts";

export interface ProcessUsage extends ResidentMemory {
  /** CPU time since the process started. */
  readonly cpuNs: number;
}

/**
 * Sums the usage of a process and its descendants, since a script may start the program that does
 * the work. Returns undefined when the process has exited, and on systems without /proc.
 */
export function readProcessTree(
  pid: number,
  files: ProcessCounters["files"] = nodeFileSystem,
): ProcessUsage | undefined {
  const decode = (name: string) => {
    return new TextDecoder().decode(tryRead(() => files.readFileSync(`/proc/${pid}/${name}`)));
  };
  const stat = decode("stat");
  const memory = parseMemory(decode("status"));
  if (stat === "" || memory === undefined) return undefined;
  const { own, ended } = parseCpuTimes(stat);
  const usage = { ...memory, cpuNs: 1000 * (own.user + own.system + ended.user + ended.system) };
  for (const child of decode(`task/${pid}/children`).match(/\d+/g) ?? []) {
    const childUsage = readProcessTree(Number(child), files);
    usage.cpuNs += childUsage?.cpuNs ?? 0;
    usage.anonymousBytes += childUsage?.anonymousBytes ?? 0;
    usage.sharedBytes += childUsage?.sharedBytes ?? 0;
  }
  return usage;
}

/**
 * Returns the resource counters of another process. `cpuUsage` throws after the process has exited.
 */
export function createProcessCounters(
  pid: number,
  system: ProcessCounters["files"] = nodeFileSystem,
): ProcessCounters {
  const readFileSync = (path: string) =>
    system.readFileSync(path.replace("/proc/self/", `/proc/${pid}/`));
  return {
    files: { readFileSync },
    cpuUsage: () => parseCpuTimes(new TextDecoder().decode(readFileSync("/proc/self/stat"))).own,
  };
}

/** Measures the resource usage of several processes from its construction until `end`. */
export class ProcessCosts {
  /** Undefined if one of the processes had already exited. */
  readonly #meters: readonly CostMeter[] | undefined;

  constructor(processes: readonly ProcessCounters[]) {
    this.#meters = tryRead(() => processes.map((counters) => new CostMeter(counters)));
  }

  /** The anonymous memory of all processes in the latest sample. */
  get anonymousBytes(): number | undefined {
    return sum(this.#meters ?? [], (meter) => meter.anonymousBytes ?? 0) || undefined;
  }

  sample(): void {
    for (const meter of this.#meters ?? []) meter.sample();
  }

  /**
   * Returns the sums over all processes; the memory peaks may have occurred at different times. A
   * metric is omitted if any process does not report it. Returns undefined if a process has exited,
   * because its usage is then unknown.
   */
  end(): Costs | undefined {
    const all = tryRead(() => this.#meters?.map((meter) => meter.end())) ?? [];
    const [first, ...others] = all;
    return first && others.reduce(addCosts, first);
  }
}

function addCosts(a: Costs, b: Costs): Costs {
  const total: Record<string, number | string> = {};
  for (const [name, value] of Object.entries(a)) {
    const other = b[name as keyof Costs];
    if (typeof value === "number" && typeof other === "number") total[name] = value + other;
    else if (value === other) total[name] = value;
  }
  return total as unknown as Costs;
}
