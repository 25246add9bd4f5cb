// Finds out and describes the conditions under which a page's results were measured.

import fs from "node:fs";
import path from "node:path";
import { systemClock } from "../../engines/storage/machine.ts";
import { compareEnvironments } from "../../reports/analysis/provenance.ts";
import { formatBytes, formatNanoseconds } from "../../reports/format.ts";
import type { Row } from "../../reports/model/result.ts";
import { getLibraryFacts } from "../../reports/model/row/library.ts";
import type { PublishedData } from "./data-files.ts";
import { getEngineName } from "./result-ranking.ts";

const SYNC_COUNT = 501;

/** x86 processors report a hypervisor in CPUID, which Linux shows as a flag. */
export function isVirtualMachine(): boolean {
  const file = "/proc/cpuinfo";
  return fs.existsSync(file) && /^flags\b.*\bhypervisor\b/m.test(fs.readFileSync(file, "utf8"));
}

/** Returns the median time to append 4 KiB to a file in the folder and to sync it. */
export function measureSyncNs(dir: string): number {
  const file = path.join(dir, "sync-probe");
  const fd = fs.openSync(file, "w");
  const block = Buffer.alloc(4096, 1);
  try {
    const times = Array.from({ length: SYNC_COUNT }, () => {
      const startNs = systemClock.now();
      fs.writeSync(fd, block);
      fs.fdatasyncSync(fd);
      return Math.round(systemClock.now() - startNs);
    });
    return times.sort((a, b) => a - b)[SYNC_COUNT >> 1]!;
  } finally {
    fs.closeSync(fd);
    fs.rmSync(file);
  }
}

export function listDistinct(texts: readonly string[], separator: string): string {
  return [...new Set(texts)].join(separator);
}

/** Of the builds that ringbench uses, only the one from source computes checksums in hardware. */
function describeDriver(row: Row): string {
  const version = /\d[\d.]*/.exec(row.engineVersion)?.[0] ?? "";
  const hasHardwareCrc = getLibraryFacts(row)?.hasHardwareCrc;
  const build = hasHardwareCrc ? " (built from source)" : " (with checksums in software)";
  return `${getEngineName(row)} ${version}${hasHardwareCrc === undefined ? "" : build}`;
}

export function describeMachine(all: readonly PublishedData[]): string {
  if (all.length === 0) return "Nothing has been measured yet.";
  if (new Set(all.map(({ publication }) => publication.conditionsKey)).size > 1)
    return "**These tables were measured under different conditions: measure them again.**";
  const results = all.map(({ result }) => result);
  const { cpuModel, cores, memoryBytes, fileSystem, kernel, node } = results[0]!.environment;
  const days = results.flatMap((each) => [each.startedAt, each.finishedAt]).sort();
  const period = listDistinct([days[0]!.slice(0, 10), days.at(-1)!.slice(0, 10)], " to ");
  const commits = results.map(({ environment }) => {
    const isChanged = compareEnvironments(environment, { ...environment, gitChanges: {} }).length;
    const code = environment.gitCommit?.slice(0, 8) ?? environment.ringbench;
    return isChanged > 0 ? `${code} (modified)` : code;
  });
  const kind = all[0]!.publication.isVirtual ? "a virtual machine" : "a machine";
  const parts = [cpuModel, `${cores} cores`, formatBytes(memoryBytes), fileSystem, kernel];
  const syncs = all.map(({ publication }) => publication.syncNs).sort((a, b) => a - b);
  const sync = listDistinct([syncs[0]!, syncs.at(-1)!].map(formatNanoseconds), " to ");
  const drivers = results.flatMap(({ rows }) => rows.filter(({ via }) => via === "driver"));
  const versions = listDistinct([`Node ${node}`, ...drivers.map(describeDriver)], ", ");
  return (
    `Measured on ${period} at commit ${listDistinct(commits, " and ")}, on ${kind}: ` +
    `${parts.filter(Boolean).join(", ")}. Its disk took ${sync} to append and sync 4 KiB. ` +
    `Versions: ${versions}.`
  );
}
