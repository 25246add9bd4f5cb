// Refuses a benchmark whose records cannot fit, before it spends hours loading them.
//
// The estimate is a lower bound, so that nothing is refused that would work: it assumes the best
// compression, and counts neither indexes nor compactions.

import fs from "node:fs";
import { isBuiltInEngine, loadEngine } from "../../../engines/registry.ts";
import { formatBytes } from "../../../reports/format.ts";
import { isLocallyOpened } from "../../plan/engine-defaults.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { sumCentreCounts } from "../../stores/cluster/measured-cluster.ts";
import { findExistingAncestor } from "../../system/data-dir.ts";
import { measureDiskUsage, ZFS_TYPE } from "../../system/data-files.ts";
import { readJobMemory } from "../../system/process/job-memory.ts";
import { UsageError } from "../../system/usage.ts";
import { isAttached, isCalculated, isDatabase, isEmbedded, isSimulated } from "../../targets.ts";
import { getFreeDiskBytes } from "./capacity.ts";
import { LoadSizes } from "./load-size.ts";

/** How a benchmark uses its data folder. */
export interface DiskUse {
  /** Whether the stores of all runs exist at the same time. Default: false. */
  readonly keepsAll?: boolean;
  /** Whether the folder has stores that may be reused or replaced. Default: false. */
  readonly reusesFolder?: boolean;
}

export const KEPT_STORES: DiskUse = { keepsAll: true, reusesFolder: true };

const UNCOMPRESSED_ENGINES: readonly string[] = ["hashlog", "memory", "lmdb", "sqlite"];
/** The types of Btrfs and ZFS in statfs(2). */
const COMPRESSING_FILE_SYSTEMS: readonly number[] = [0x9123683e, ZFS_TYPE];

interface Store {
  readonly run: PlannedRun;
  readonly records: number;
  readonly copies: number;
  /** The size of all copies. */
  readonly bytes: number;
}

/** Throws UsageError if the records of the runs cannot fit into `dir`, or into a simulation. */
export async function checkDataFits(
  runs: readonly PlannedRun[],
  dir: string,
  signal: AbortSignal,
  { keepsAll = false, reusesFolder = false }: DiskUse = {},
): Promise<void> {
  const stores = (await listStores(runs, dir, signal)).toSorted((a, b) => b.bytes - a.bytes);
  const { usableBytes } = readJobMemory();
  const simulated = stores.find(({ run }) => isSimulated(run));
  if (simulated !== undefined && simulated.bytes > usableBytes) {
    const limit = `a simulation keeps them in memory, which is ${formatBytes(usableBytes)}`;
    throw new UsageError(
      `${describeNeed([simulated])}, but ${limit}; use fewer or smaller records`,
    );
  }
  const real = stores.filter(({ run, bytes }) => {
    return !isSimulated(run) && (run.store?.start !== "redis" || bytes > usableBytes);
  });
  const kept = keepsAll ? real.filter(({ run }) => isEmbedded(run)) : [];
  const together = sumBytes(kept) > (real[0]?.bytes ?? 0) ? kept : real.slice(0, 1);
  const neededBytes = sumBytes(together);
  if (neededBytes === 0 || neededBytes <= getFreeDiskBytes(dir)) return;
  const heldBytes = reusesFolder && fs.existsSync(dir) ? measureDiskUsage(dir).allocatedBytes : 0;
  checkFreeSpace(dir, neededBytes - heldBytes, describeNeed(together), [
    "use fewer or smaller records, or a folder on a larger disk",
  ]);
}

/**
 * Throws UsageError unless the disk of `dir` has this much free space.
 *
 * @param need says what needs how much
 */
export function checkFreeSpace(
  dir: string,
  neededBytes: number,
  need: string,
  suggestions: readonly string[],
): void {
  const freeBytes = getFreeDiskBytes(dir);
  if (neededBytes <= freeBytes) return;
  const limit = `the disk of ${findExistingAncestor(dir)} has ${formatBytes(freeBytes)} free`;
  throw new UsageError([`${need}, but ${limit}`, ...suggestions].join("; "));
}

function sumBytes(stores: readonly Store[]): number {
  return stores.reduce((sum, { bytes }) => sum + bytes, 0);
}

function describeNeed(stores: readonly Store[]): string {
  const { run, records, copies } = stores[0]!;
  const one = `${records} records in ${run.engine}${copies > 1 ? `, in ${copies} copies,` : ""}`;
  const subject = stores.length > 1 ? `${stores.length} stores that exist at the same time` : one;
  return `${subject} need at least ${formatBytes(sumBytes(stores))}`;
}

/** Returns the stores that the runs fill on this machine. Runs that can share a store have one. */
async function listStores(
  runs: readonly PlannedRun[],
  dir: string,
  signal: AbortSignal,
): Promise<Store[]> {
  const sizes = new LoadSizes(signal);
  const stores = new Map<string, Store>();
  const { type } = fs.statfsSync(findExistingAncestor(dir));
  for (const run of runs) {
    const copies = countCopies(run);
    const size = copies === 0 ? undefined : await sizes.estimate(run);
    if (size === undefined || !(await storesRecords(run))) continue;
    const isPlain =
      UNCOMPRESSED_ENGINES.includes(run.engine) && !COMPRESSING_FILE_SYSTEMS.includes(type);
    const { records } = size;
    const bytes = copies * (isPlain ? size.plainBytes : size.compressedBytes);
    const { target, engine, engineSettings, workload } = run;
    const key = JSON.stringify([
      target,
      engine,
      engineSettings,
      workload.records,
      workload.valueBytes,
    ]);
    if (bytes > (stores.get(key)?.bytes ?? 0)) stores.set(key, { run, records, copies, bytes });
  }
  return [...stores.values()];
}

/** Returns 0 if the records are stored elsewhere, or nowhere. */
function countCopies({ target, cluster, store }: PlannedRun): number {
  if (isCalculated(target) || isAttached(target)) return 0;
  if (isDatabase(target)) return store?.start === undefined ? 0 : 1 + store.replicas;
  return cluster === undefined ? 1 : sumCentreCounts(cluster.replicas);
}

async function storesRecords(run: PlannedRun): Promise<boolean> {
  if (isSimulated(run) || !isLocallyOpened(run)) return true;
  if (isBuiltInEngine(run.engine)) return run.engine !== "null";
  return (await loadEngine(run.engine)).supports.persistent;
}
