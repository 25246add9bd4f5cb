// Finds the rivals of an experiment, and checks what they can run. A rival is an external program
// that accepts db_bench's flags, such as db_bench itself.

import { isDbBenchmark } from "../../../workloads/db-bench/benchmarks.ts";
import type { FoundRivals, NamedRival } from "../../addon-stores.ts";
import { ACCESS_SETTING_NAMES } from "../../plan/access.ts";
import type { RunSettings } from "../../plan/combinations.ts";
import type { Incompatibility } from "../../plan/settings-validator.ts";
import type { SkippedEngine } from "../../spec/engine-list.ts";
import { DB_BENCH } from "../../spec/external-stores.ts";
import { parseBytes } from "../../spec/numbers.ts";
import type { PartSettings } from "../../spec/table.ts";
import { toFlag, UsageError } from "../../system/usage.ts";
import { PACING_ADVICE } from "./db-bench/pacing.ts";
import { findDbBench, findRival, readDbBenchCacheBytes } from "./db-bench/program.ts";

const NOT_ON_PATH = "db_bench is not on the PATH (Debian package: rocksdb-tools)";
const UNKNOWN_CACHE_SIZE = "db_bench does not report its default cache size";

export function findRivals(
  { rival: entries = [], engine }: PartSettings,
  label: string,
): FoundRivals {
  const rivals: NamedRival[] = [];
  const skipped: SkippedEngine[] = [];
  const taken = new Set(engine.map(({ name, as }) => as ?? name));
  for (const [position, { command, cache, as }] of entries.entries()) {
    const isDbBench = command === DB_BENCH;
    const program = isDbBench ? findDbBench() : findRival(command);
    if (typeof program === "string") throw new UsageError(`${label} "${command}" ${program}`);
    const base = as ?? `${program?.name ?? DB_BENCH}${cache === undefined ? "" : `-${cache}`}`;
    let name = base;
    // The rows of another program must not pass for those of RocksDB's own db_bench.
    const isTaken = () => taken.has(name) || (name === DB_BENCH && !isDbBench);
    for (let number = 2; isTaken(); number++) name = `${base}#${number}`;
    taken.add(name);
    const cacheBytes = cache === "default" ? readDbBenchCacheBytes() : parseCache(cache);
    if (program === undefined) skipped.push({ engine: name, reason: NOT_ON_PATH });
    else if (cache !== undefined && cacheBytes === undefined) {
      skipped.push({ engine: name, reason: UNKNOWN_CACHE_SIZE });
    } else {
      const rival = { program, ...(cacheBytes !== undefined && { cacheBytes }) };
      rivals.push({ name, rival, position });
    }
  }
  return { rivals, skipped };
}

function parseCache(cache: string | undefined): number | undefined {
  return cache === undefined ? undefined : parseBytes("cache", cache, { min: 0 });
}

export function checkRival(run: RunSettings, isRateSearched: boolean): Incompatibility | undefined {
  const problem = isRateSearched ? "cannot search for the highest rate" : findRivalProblem(run);
  if (problem === undefined) return undefined;
  return { reason: `${run.engine} ${problem}`, at: "rival" };
}

function findRivalProblem(run: RunSettings): string | undefined {
  const { offer, clients, waitForCompactions, cold, rival, workload } = run;
  if (!isDbBenchmark(workload.name))
    return `runs only the benchmarks of db_bench, not ${workload.name}`;
  if (Object.keys(workload.properties).length > 0) return "does not accept properties";
  const setting = ACCESS_SETTING_NAMES.find((name) => workload[name] !== undefined);
  if (setting !== undefined) return `does not accept ${toFlag(setting)}`;
  if (workload.name === "multireadrandom") return "cannot be told how many keys a read gets";
  if (cold) return "cannot start on a cold store";
  if (waitForCompactions) return "cannot make its writes wait for compactions";
  if (offer.kind === "closed") {
    return offer.thinkMs === undefined ? undefined : "does not support think time";
  }
  const { canPace, name } = rival!.program;
  if (!canPace) {
    const reason = "does not support open-loop load";
    return name === DB_BENCH ? reason : `${reason}; ${PACING_ADVICE}`;
  }
  const isFixed = offer.arrivals === "constant" && offer.change === undefined && clients === 1;
  return isFixed ? undefined : "supports only a fixed rate, with constant arrivals and one client";
}
