// Describes the machine on which a measurement runs, and any reasons to distrust its results.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { nodeFileSystem, wallClockMs } from "../../engines/storage/machine.ts";
import type { Environment } from "../../reports/model/result.ts";
import { sum } from "../../reports/sum.ts";
import { measureClock } from "../measure/time/clock.ts";
import { findExistingAncestor } from "../system/data-dir.ts";
import { readTextOrEmpty } from "../system/files.ts";
import { getGitState, getRingbenchVersion } from "../system/package-info.ts";
import { readJobMemory } from "../system/process/job-memory.ts";
import { createGoodCheck, createPoorCheck, createUnknownCheck, type DoctorCheck } from "./check.ts";
import { readAllowedCores } from "./kernel-checks.ts";
import { type CpuReading, checkLoad, createLoadMeter } from "./machine-load.ts";

const GOVERNOR_FILE = "/sys/devices/system/cpu/cpu0/cpufreq/scaling_governor";
const HUGE_PAGES_FILE = "/sys/kernel/mm/transparent_hugepage/enabled";
const MOUNTS_FILE = "/proc/self/mounts";

/** @param dataDir the engines' data directory, which need not exist yet */
export function captureEnvironment(dataDir: string): Environment {
  const cores = Math.max(1, os.availableParallelism());
  // This comes first, because the processes of git below would count as other programs.
  const load = checkLoad(measureTakenCores(cores), cores);
  const cpus = os.cpus();
  const clock = measureClock();
  const governor = readTextOrEmpty(GOVERNOR_FILE).trim() || undefined;
  const hugePages = /\[(\w+)\]/.exec(readTextOrEmpty(HUGE_PAGES_FILE))?.[1];
  const fileSystem = findFileSystemType(dataDir);
  const memory = readJobMemory();
  const info = {
    cpuModel: cpus[0]?.model.trim() || "unknown",
    cores,
    // Baselines, histories and the addresses of results identify a machine by all of its memory.
    memoryBytes: memory.machineBytes,
    ...(memory.isLimited && { memoryLimitBytes: memory.usableBytes }),
    platform: `${os.platform()} ${os.arch()}`,
    kernel: `${os.type()} ${os.release()}`,
    ...(governor === undefined ? {} : { governor }),
    ...(hugePages === undefined ? {} : { hugePages }),
    ...(fileSystem === undefined ? {} : { fileSystem }),
    node: process.version,
    v8: process.versions.v8,
    ringbench: getRingbenchVersion(),
    ...getGitState(),
    clockCostNs: clock.costNs,
    clockStepNs: clock.stepNs,
    loadAverage: os.loadavg()[0] ?? 0,
  };
  return { ...info, warnings: listWarnings(info, load) };
}

function readCounters(): CpuReading {
  const all = os.cpus();
  const allowed = readAllowedCores(nodeFileSystem, all.length);
  const own = all.filter((_, core) => allowed?.has(core) ?? true);
  const busyMs = sum(own, ({ times }) => times.user + times.nice + times.sys + times.irq);
  const { user, system } = process.cpuUsage();
  return { atMs: wallClockMs(), cores: own.length, othersMs: busyMs - (user + system) / 1000 };
}

export const measureTakenCores = createLoadMeter({
  read: readCounters,
  pause: (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
});

/** Returns the bytes available to this user on the file system that contains `dir`. */
export function readFreeBytes(dir: string): number {
  const { bavail, frsize } = fs.statfsSync(dir);
  // Blocks are counted in units of `frsize` (statvfs(3)).
  return bavail * frsize;
}

/** Returns the type of the file system that contains a path, or its nearest existing parent. */
function findFileSystemType(target: string): string | undefined {
  const real = fs.realpathSync(findExistingAncestor(path.resolve(target)));
  let longest = -1;
  let type: string | undefined;
  for (const line of readTextOrEmpty(MOUNTS_FILE).split("\n")) {
    const [, point, kind] = line.split(" ");
    if (point === undefined || kind === undefined) continue;
    const mount = point.replace(/\\(\d{3})/g, (_, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    );
    const inside = real === mount || real.startsWith(mount.endsWith("/") ? mount : `${mount}/`);
    // If two file systems are mounted on the same path, the later mount hides the earlier one.
    if (inside && mount.length >= longest) {
      longest = mount.length;
      type = kind;
    }
  }
  return type;
}

// Checks of the environment, used both for the warnings of a report and by `doctor`.

type MachineInfo = Omit<Environment, "warnings">;

/** File systems in memory, which do not survive a power failure. */
const IN_MEMORY: ReadonlySet<string> = new Set(["tmpfs", "ramfs"]);
/**
 * The root file systems of containers. `podman run --rm` mounts them `volatile`, so a sync does
 * nothing.
 */
const OVERLAYS: ReadonlySet<string> = new Set(["overlay", "fuse.fuse-overlayfs"]);
/** The types of network and cluster file systems, as /proc/self/mounts names them. */
const NETWORK: ReadonlySet<string> = new Set([
  ...["nfs", "nfs4", "cifs", "smb3", "9p", "afs", "ceph", "lustre", "gpfs", "beegfs", "panfs"],
  ...["wekafs", "fuse.sshfs", "fuse.glusterfs", "fuse.ceph-fuse", "fuse.juicefs", "fuse.s3fs"],
]);
const CLOCK_STEP_MAX_NS = 1000;

/** Returns one warning for each reason to distrust the results. */
function listWarnings(info: MachineInfo, load: DoctorCheck): string[] {
  const warnings = [load, ...runEnvironmentChecks(info)]
    .filter(({ state }) => state === "poor")
    .map(({ found }) => found);
  if (info.gitDirty === true) warnings.push("the checkout has uncommitted changes");
  return warnings;
}

export function runEnvironmentChecks(info: MachineInfo): DoctorCheck[] {
  return [
    checkGovernor(info),
    reportLoadAverage(info),
    checkCores(info),
    checkFileSystem(info),
    checkClock(info),
  ];
}

/** The load average still shows programs that have ended, so "other processes" has the verdict. */
function reportLoadAverage({ loadAverage, cores }: MachineInfo): DoctorCheck {
  const found = `${loadAverage.toFixed(1)} on ${cores} cores, including programs that have ended`;
  return createGoodCheck("load average", found);
}

function checkGovernor({ governor }: MachineInfo): DoctorCheck {
  if (governor === undefined)
    return createUnknownCheck("governor", "no CPU governor is visible on this system");
  if (governor === "performance") return createGoodCheck("governor", governor);
  return createPoorCheck(
    "governor",
    `the CPU governor is ${governor}: the clock rate varies with the load`,
    "echo performance | sudo tee /sys/devices/system/cpu/cpu*/cpufreq/scaling_governor",
  );
}

function checkCores({ cores }: MachineInfo): DoctorCheck {
  if (cores > 1) return createGoodCheck("cores", `${cores}`);
  return createPoorCheck(
    "cores",
    "only one core: the engines' background work competes with the load generator",
    "use a machine with at least two cores",
  );
}

function checkFileSystem({ fileSystem }: MachineInfo): DoctorCheck {
  if (fileSystem === undefined)
    return createUnknownCheck("file system", "cannot determine the file system type");
  if (OVERLAYS.has(fileSystem)) {
    return createPoorCheck(
      "file system",
      `the data is on ${fileSystem}, not on a volume: writes are slower, and syncs may be ignored`,
      "mount a volume in the container (-v ringbench:/data), and select it with --dir",
    );
  }
  if (NETWORK.has(fileSystem)) return createNetworkCheck(fileSystem);
  if (!IN_MEMORY.has(fileSystem)) return createGoodCheck("file system", fileSystem);
  return createPoorCheck(
    "file system",
    `the data is on ${fileSystem}, which is in memory: durability levels have no effect there`,
    "use --dir to select a directory on a disk; list the file systems with: df -hT",
  );
}

function createNetworkCheck(fileSystem: string): DoctorCheck {
  return createPoorCheck(
    "file system",
    `the data is on ${fileSystem}, a network file system: the runs measure the network and its ` +
      "other users",
    NETWORK_FIX,
  );
}

const NETWORK_FIX = "use --dir to select a directory on a local disk";

/** Returns a warning if the directory is on a network file system. */
export function findNetworkWarning(dataDir: string): string | undefined {
  const fileSystem = findFileSystemType(dataDir) ?? "";
  if (!NETWORK.has(fileSystem)) return undefined;
  return `${createNetworkCheck(fileSystem).found}; ${NETWORK_FIX}`;
}

function checkClock({ clockStepNs }: MachineInfo): DoctorCheck {
  const found = `the clock resolution is ${Math.round(clockStepNs)} ns`;
  if (clockStepNs <= CLOCK_STEP_MAX_NS) return createGoodCheck("clock", found);
  return createPoorCheck(
    "clock",
    found,
    "echo tsc | sudo tee /sys/devices/system/clocksource/clocksource0/current_clocksource",
  );
}
