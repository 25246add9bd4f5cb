// Checks that use data from the Linux kernel: the change of counters between two samples, and CPU
// settings.

import type { FileSystem } from "../../engines/storage/filesystem.ts";
import {
  formatBytes,
  formatCount,
  formatDigits,
  formatSharePercent,
} from "../../reports/format.ts";
import { sum } from "../../reports/sum.ts";
import { tryRead } from "../system/files.ts";
import { listGroupDirs } from "../system/process/job-memory.ts";
import { createGoodCheck, createPoorCheck, createUnknownCheck, type DoctorCheck } from "./check.ts";

type SystemFiles = Pick<FileSystem, "readFileSync" | "listSync">;

/** Largest acceptable CPU use of other processes, as a fraction of the machine's total CPU time. */
const OTHER_CPU_FRACTION_MAX = 0.1;
/** Largest acceptable steal time, as a fraction of the CPU time that this machine requested. */
const STOLEN_FRACTION_MAX = 0.01;
const MEMORY_STALL_FRACTION_MAX = 0.01;
/** Processes that use less than this many cores are not listed by name. */
const NAMED_CORES_MIN = 0.02;
const NAMED_MAX = 3;

export function runCounterChecks(before: Sample, after: Sample, elapsedNs: number): DoctorCheck[] {
  return [
    checkOtherProcesses(before, after),
    checkStolen(before, after),
    checkQuota(before, after),
    checkSwap(before, after),
    checkMemoryPressure(before, after, elapsedNs),
  ];
}

/** CPU time of all processes with the same name. */
interface ProcessLoad {
  readonly name: string;
  /** Process id of the busiest one. */
  readonly id: string;
  ticks: number;
}

function checkOtherProcesses(before: Sample, after: Sample): DoctorCheck {
  const name = "other processes";
  const total = (after.cpu?.total ?? 0) - (before.cpu?.total ?? 0);
  if (before.cpu === undefined || after.cpu === undefined || total <= 0) {
    return createUnknownCheck(name, "this system does not report CPU usage");
  }
  const ownTicks = countProcessTicks(before, after, after.ownId ?? "");
  const othersTicks = Math.max(0, after.cpu.busy - before.cpu.busy - ownTicks);
  const ticksPerCore = total / after.cpu.cores;
  const busiest = computeProcessLoads(before, after)
    .filter(({ ticks }) => ticks / ticksPerCore >= NAMED_CORES_MIN)
    .slice(0, NAMED_MAX);
  const names = busiest.map(
    (load) => `${load.name} ${formatSharePercent(load.ticks / ticksPerCore)}`,
  );
  const details = names.length === 0 ? "" : ` (in % of one core: ${names.join(", ")})`;
  const share = formatSharePercent(othersTicks / total);
  const found = `other processes use ${share} of all cores${details}`;
  if (othersTicks / total <= OTHER_CPU_FRACTION_MAX) return createGoodCheck(name, found);
  if (busiest.length === 0) {
    return createPoorCheck(
      name,
      `${found}, but they are not visible from here`,
      "look for the busy processes outside the container",
    );
  }
  const ids = busiest.map(({ id }) => id).join(",");
  return createPoorCheck(
    name,
    found,
    `stop them or wait for them to finish; list them with: ps -fp ${ids}`,
  );
}

/** Returns the CPU use of all other processes, grouped by name, the busiest first. */
function computeProcessLoads(before: Sample, after: Sample): ProcessLoad[] {
  const busiestFirst = (a: ProcessLoad, b: ProcessLoad) => b.ticks - a.ticks;
  const others = [...after.processes]
    .filter(([id]) => id !== after.ownId)
    .map(([id, { name }]) => ({ name, id, ticks: countProcessTicks(before, after, id) }))
    .sort(busiestFirst);
  const loads = new Map<string, ProcessLoad>();
  for (const other of others) {
    const load = loads.get(other.name);
    if (load === undefined) loads.set(other.name, other);
    else load.ticks += other.ticks;
  }
  return [...loads.values()].sort(busiestFirst);
}

/**
 * Returns the ticks that a process used between the samples. A process that is missing from
 * `before` started after it.
 */
function countProcessTicks(before: Sample, after: Sample, id: string): number {
  const ticks = after.processes.get(id)?.ticks ?? 0;
  return Math.max(0, ticks - (before.processes.get(id)?.ticks ?? 0));
}

function checkStolen(before: Sample, after: Sample): DoctorCheck {
  const name = "stolen time";
  const stolen = (after.cpu?.stolen ?? 0) - (before.cpu?.stolen ?? 0);
  const requested = (after.cpu?.busy ?? 0) - (before.cpu?.busy ?? 0) + stolen;
  if (before.cpu === undefined || after.cpu === undefined || requested <= 0) {
    return createUnknownCheck(name, "not reported by this system");
  }
  const found =
    `${formatSharePercent(stolen / requested)} of the requested CPU time ` +
    "went to other virtual machines";
  if (stolen / requested <= STOLEN_FRACTION_MAX) return createGoodCheck(name, found);
  return createPoorCheck(
    name,
    found,
    "use a dedicated machine or dedicated cores; this cannot be " +
      "fixed from inside the virtual machine",
  );
}

function checkQuota({ quota: before }: Sample, { quota: after }: Sample): DoctorCheck {
  const name = "CPU quota";
  if (before === undefined || after === undefined)
    return createUnknownCheck(name, "this system has no control groups");
  const times = after.timesThrottled - before.timesThrottled;
  if (after.cores === Number.POSITIVE_INFINITY && times === 0)
    return createGoodCheck(name, "no limit");
  const limit = `${formatDigits(after.cores)} cores`;
  if (times === 0) return createGoodCheck(name, `${limit}, never throttled`);
  const found = `throttled ${formatCount(times)} times`;
  const advice =
    "remove the CPU limit of the control group; for a container, do that on its host: use " +
    "--cpuset-cpus instead of --cpus";
  // In a container, the limit may belong to a control group that is visible only on the host.
  const isVisible = Number.isFinite(after.cores);
  return createPoorCheck(name, isVisible ? `${found}: the limit is ${limit}` : found, advice);
}

function checkSwap({ swap: before }: Sample, { swap: after }: Sample): DoctorCheck {
  const name = "swap";
  if (before === undefined || after === undefined)
    return createUnknownCheck(name, "not reported by this system");
  const pages = after.swappedPages - before.swappedPages;
  const used = after.usedBytes === 0 ? "none in use" : `${formatBytes(after.usedBytes)} in use`;
  // Swapped pages have no effect until they are accessed.
  if (pages === 0) return createGoodCheck(name, `${used}, no swapping`);
  return createPoorCheck(
    name,
    `${used}, ${formatCount(pages)} pages swapped in or out`,
    "sudo swapoff -a",
  );
}

function checkMemoryPressure(before: Sample, after: Sample, elapsedNs: number): DoctorCheck {
  const name = "memory pressure";
  if (before.memoryStallNs === undefined || after.memoryStallNs === undefined) {
    return createUnknownCheck(name, "not reported by this system");
  }
  const fraction = (after.memoryStallNs - before.memoryStallNs) / elapsedNs;
  const found = `processes waited for memory ${formatSharePercent(fraction)} of the time`;
  if (fraction <= MEMORY_STALL_FRACTION_MAX) return createGoodCheck(name, found);
  return createPoorCheck(
    name,
    found,
    "stop the processes that use the most memory: ps -eo rss,pid,args --sort=-rss | head",
  );
}

const CPU_SYSFS_DIR = "/sys/devices/system/cpu";

export function runSettingChecks(files: SystemFiles): DoctorCheck[] {
  return [checkTurbo(files), checkHyperThreading(files)];
}

function checkTurbo(files: SystemFiles): DoctorCheck {
  // Intel's driver has a switch that disables turbo; all other drivers have one that enables it.
  const switches = [
    { file: `${CPU_SYSFS_DIR}/intel_pstate/no_turbo`, on: "0", off: "1" },
    { file: `${CPU_SYSFS_DIR}/cpufreq/boost`, on: "1", off: "0" },
  ];
  for (const { file, on, off } of switches) {
    const value = readText(files, file);
    if (value === off) return createGoodCheck("turbo", "off");
    if (value !== on) continue;
    const found = "on: the clock rate depends on the temperature and on how many cores are busy";
    return createPoorCheck("turbo", found, `echo ${off} | sudo tee ${file}`);
  }
  return createUnknownCheck("turbo", "no turbo setting is visible on this system");
}

function checkHyperThreading(files: SystemFiles): DoctorCheck {
  const active = readText(files, `${CPU_SYSFS_DIR}/smt/active`);
  if (active === undefined)
    return createUnknownCheck("hyper-threading", "not reported by this system");
  if (active === "0")
    return createGoodCheck("hyper-threading", "off, or not visible on this system");
  const found = "on: two threads may share a core, and halve each other's speed";
  return createPoorCheck(
    "hyper-threading",
    found,
    `echo off | sudo tee ${CPU_SYSFS_DIR}/smt/control`,
  );
}

interface Sample {
  readonly cpu?: CpuTicks | undefined;
  /** Ticks by process id. */
  readonly processes: ReadonlyMap<string, ProcessTicks>;
  readonly ownId?: string | undefined;
  readonly quota?: CpuQuota | undefined;
  readonly swap?: { readonly swappedPages: number; readonly usedBytes: number } | undefined;
  /** Time during which at least one process waited for memory. */
  readonly memoryStallNs?: number | undefined;
}

/** Kernel clock ticks, summed over the cores on which this process may run. */
interface CpuTicks {
  readonly cores: number;
  readonly total: number;
  readonly busy: number;
  /** CPU time that this virtual machine requested, but the hypervisor gave to another. */
  readonly stolen: number;
}

interface ProcessTicks {
  readonly name: string;
  readonly ticks: number;
}

/** CPU limit of this process's control groups, and how often it was throttled. */
interface CpuQuota {
  /** The tightest limit, in cores; Infinity if there is no limit. */
  readonly cores: number;
  readonly timesThrottled: number;
}

/**
 * Reads the Linux kernel's machine-wide counters. The difference between two samples shows the
 * activity in between. Values that this system does not report are undefined.
 */
export function takeSample(files: SystemFiles): Sample {
  return {
    cpu: readCpuTicks(files),
    processes: readProcessTicks(files),
    ownId: readText(files, "/proc/self/stat")?.split(" ")[0],
    quota: readCpuQuota(files),
    swap: readSwapUsage(files),
    memoryStallNs: readMemoryStallNs(files),
  };
}

/** Returns undefined if the file does not exist or is not readable. */
function readText(files: SystemFiles, path: string): string | undefined {
  return tryRead(() => new TextDecoder().decode(files.readFileSync(path)).trim());
}

/** Parses the number that follows `name` at the start of a line. */
function parseField(text: string | undefined, name: string): number | undefined {
  const match = new RegExp(`^${name}[ :]+(\\d+)`, "m").exec(text ?? "");
  return match === null ? undefined : Number(match[1]);
}

/**
 * Returns the numbers of the cores on which this process may run, if they are fewer than the
 * `listedCount` that the system has counters for. A container sees the counters of its whole host,
 * unless lxcfs has already reduced and renumbered them.
 */
export function readAllowedCores(files: SystemFiles, listedCount: number): Set<number> | undefined {
  const list = /^Cpus_allowed_list:\s*(\S+)/m.exec(readText(files, "/proc/self/status") ?? "")?.[1];
  const cores = list?.split(",").flatMap((range) => {
    const [first = 0, last = first] = range.split("-").map(Number);
    return Array.from({ length: last - first + 1 }, (_, i) => first + i);
  });
  return cores !== undefined && cores.length < listedCount ? new Set(cores) : undefined;
}

function readCpuTicks(files: SystemFiles): CpuTicks | undefined {
  const lines = [...(readText(files, "/proc/stat") ?? "").matchAll(/^cpu(\d*) +(.*)$/gm)];
  // The first line has the sums of all cores.
  const [all, ...each] = lines;
  if (all === undefined) return undefined;
  const allowed = readAllowedCores(files, each.length);
  const own = allowed ? each.filter(([, core]) => allowed.has(Number(core))) : [all];
  const add = (field: number) => sum(own, ([, , ticks]) => Number(ticks!.split(" ")[field] ?? 0));
  // The guest time fields come next, but `user` and `nice` already include them.
  const [user = 0, nice = 0, system = 0, idle = 0, ioWait = 0, irq = 0, softIrq = 0, stolen = 0] =
    Array.from({ length: 8 }, (_, field) => add(field));
  const busy = user + nice + system + irq + softIrq;
  const cores = allowed?.size ?? Math.max(1, each.length);
  return { cores, total: busy + idle + ioWait + stolen, busy, stolen };
}

function readProcessTicks(files: SystemFiles): Map<string, ProcessTicks> {
  const processes = new Map<string, ProcessTicks>();
  for (const id of files.listSync("/proc")) {
    if (!/^\d+$/.test(id)) continue;
    const text = readText(files, `/proc/${id}/stat`);
    // The process may have ended in the meantime.
    if (text === undefined) continue;
    // The name is in parentheses, and may itself contain parentheses and spaces.
    const end = text.lastIndexOf(")");
    const fields = text.slice(end + 2).split(" ");
    const ticks = Number(fields[11]) + Number(fields[12]);
    processes.set(id, { name: text.slice(text.indexOf("(") + 1, end), ticks });
  }
  return processes;
}

/**
 * A group's limit also applies to its descendants, so read every group from this process up to the
 * root.
 */
function readCpuQuota(files: SystemFiles): CpuQuota | undefined {
  const groups = readText(files, "/proc/self/cgroup");
  if (groups === undefined) return undefined;
  const v2Dirs = listGroupDirs("", groups);
  const v1Dirs = listGroupDirs("cpu", groups);
  const cores = Math.min(
    ...v2Dirs.map((dir) => readCgroupV2Limit(files, dir)),
    ...v1Dirs.map((dir) => readCgroupV1Limit(files, dir)),
  );
  const timesThrottled = sum([...v2Dirs, ...v1Dirs], (dir) => {
    return parseField(readText(files, `${dir}/cpu.stat`), "nr_throttled") ?? 0;
  });
  return { cores, timesThrottled };
}

/**
 * Reads a cgroup v2 limit, such as `max 100000` or `150000 100000`: the CPU time allowed per
 * period, then the period, in microseconds.
 */
function readCgroupV2Limit(files: SystemFiles, dir: string): number {
  const [quota, period] = (readText(files, `${dir}/cpu.max`) ?? "max").split(" ").map(Number);
  return toCores(quota, period);
}

function readCgroupV1Limit(files: SystemFiles, dir: string): number {
  const quota = Number(readText(files, `${dir}/cpu.cfs_quota_us`));
  return toCores(quota, Number(readText(files, `${dir}/cpu.cfs_period_us`)));
}

function toCores(quota = Number.NaN, period = Number.NaN): number {
  return quota > 0 && period > 0 ? quota / period : Number.POSITIVE_INFINITY;
}

function readSwapUsage(files: SystemFiles): Sample["swap"] {
  const vmstat = readText(files, "/proc/vmstat");
  const memory = readText(files, "/proc/meminfo");
  const swappedIn = parseField(vmstat, "pswpin");
  const swappedOut = parseField(vmstat, "pswpout");
  if (swappedIn === undefined || swappedOut === undefined) return undefined;
  const usedKib = (parseField(memory, "SwapTotal") ?? 0) - (parseField(memory, "SwapFree") ?? 0);
  return { swappedPages: swappedIn + swappedOut, usedBytes: 1024 * usedKib };
}

function readMemoryStallNs(files: SystemFiles): number | undefined {
  const text = readText(files, "/proc/pressure/memory");
  const match = /^some .*total=(\d+)/m.exec(text ?? "");
  return match === null ? undefined : 1000 * Number(match[1]);
}
