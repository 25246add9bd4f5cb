// Checks that a user's engine is as durable as a run says, with the kill and power-loss cases of
// `ringbench conform`. They run in processes and folders of their own, and never on a database.

import {
  type SupervisedReport,
  superviseConformance,
} from "../../engines/conformance/supervisor.ts";
import type { Durability } from "../../engines/engine.ts";
import { loadEngine } from "../../engines/registry.ts";
import { listOmittedChecks, type RowCheck } from "../../reports/model/checks.ts";
import type { Row } from "../../reports/model/result.ts";
import { findDbBenchmark } from "../../workloads/db-bench/benchmarks.ts";
import { countRowOperations } from "../measure/result.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import { DataDir } from "../system/data-dir.ts";
import type { RunObserver } from "./run-observer.ts";
import { isExternal } from "./run-row.ts";
import { checkSyncs } from "./sync-check.ts";

/** A slow engine is not a wrong one, so the cases are given up before any reaches a deadline. */
const TIMEOUT_MS = 50_000;
/** The verdict for an engine that needs no other means than the syncs of `options.fileSystem`. */
const PASSED_BY_FILE_SYSTEM: RowCheck = { verdict: "passed" };
/** An engine may skip a write that changes nothing, so only this share of the syncs is required. */
const SYNC_SHARE_MIN = 0.25;

/** Maps the first word of a case's name to a description of the crash that it causes. */
const CRASHES: Readonly<Record<string, string>> = {
  power: "simulated a loss of power",
  crash: "killed the engine's process",
};

/** Checks each combination of an engine, its settings and a durability once. */
export class DurabilityChecks {
  readonly #checks = new Map<string, RowCheck>();

  async check(runs: readonly PlannedRun[], dir: string, { signal, progress }: RunObserver) {
    for (const run of runs) {
      const isDue = run.target === "engine" && isExternal(run) && run.durability !== "memory";
      if (!isDue || this.#checks.has(identify(run))) continue;
      const durability = await checkDurability(run, dir, signal);
      if (signal.aborted) return;
      this.#checks.set(identify(run), durability);
      const [omission] = listOmittedChecks({ durability });
      if (omission !== undefined) progress.reportSkipped(`${run.engine}: ${omission}`);
    }
  }

  addTo(row: Row, run: PlannedRun): Row {
    // An engine whose operations fail also fails the cases, but not for lack of durability.
    const check = row.errors > 0 ? undefined : this.#checks.get(identify(run));
    const durability = (check === PASSED_BY_FILE_SYSTEM && findMissingSyncs(row, run)) || check;
    return durability === undefined ? row : { ...row, checks: { ...row.checks, durability } };
  }
}

/**
 * The cases are short, so the run's own count of syncs is evaluated too. The engine supplies it: a
 * file system that counts would cost engines their worker threads (engines/options.ts).
 */
function findMissingSyncs(row: Row, run: PlannedRun): RowCheck | undefined {
  const { durability, clients, cores, workload } = run;
  const { syncs } = row.stats;
  // A batch needs one sync for many writes, and other threads may have counters of their own.
  const isBatched =
    row.storeCalls || (workload.dbBench && findDbBenchmark(workload.name).shape === "batches");
  if (durability === "os" || typeof syncs !== "number" || isBatched || cores !== undefined)
    return undefined;
  const writes = countRowOperations(row, ["INSERT", "UPDATE"]);
  const needed = durability === "sync" ? writes : writes / clients;
  if (syncs >= Math.floor(SYNC_SHARE_MIN * needed)) return undefined;
  const reason = `stats().syncs counted only ${syncs} syncs for the run's ${writes} writes`;
  return { verdict: "failed", reason };
}

function identify({ target, engine, engineSettings, durability, clients }: PlannedRun): string {
  return JSON.stringify([target, engine, engineSettings, durability, clients > 1]);
}

async function checkDurability(
  run: PlannedRun,
  dataParent: string,
  signal: AbortSignal,
): Promise<RowCheck> {
  const dataDir = new DataDir(dataParent);
  try {
    const { results, partial } = await runCases(run, dataDir.path, signal);
    const failed = results.find((result) => result.outcome === "failed");
    if (failed?.outcome === "failed") {
      const test = CRASHES[failed.name.split(":")[0]!] ?? "reopened the store";
      const remedy = await suggestLevel(run, dataDir.path, signal);
      return { verdict: "failed", reason: `a separate test ${test}: ${failed.message}${remedy}` };
    }
    if (partial) return { verdict: "not checked", reason: "it did not finish" };
    const skip = results.findLast((result) => result.outcome === "not-applicable");
    if (skip?.outcome !== "not-applicable") return PASSED_BY_FILE_SYSTEM;
    // The kills come last. If they have passed, only the simulated disk was bypassed.
    if (skip.name.startsWith("power:")) return await checkSyncs(run, dataDir.path, signal);
    return { verdict: "not checked", reason: skip.reason };
  } finally {
    dataDir.close();
  }
}

/**
 * Returns a clause with the nearest level that the engine keeps. One that buffers its writes at
 * `os` may well write them at `group`; `memory` promises nothing about a crash.
 */
async function suggestLevel(run: PlannedRun, dir: string, signal: AbortSignal): Promise<string> {
  const { supports } = await loadEngine(run.engine);
  const others: readonly Durability[] = run.durability === "os" ? ["group", "sync"] : ["os"];
  const durability = others.find((level) => supports.durability.includes(level));
  if (durability !== undefined) {
    const { results, partial } = await runCases({ ...run, durability }, dir, signal);
    const outcomes = results.map(({ outcome }) => outcome);
    const kept = durability === "os" ? "survives a killed process" : "keeps its writes";
    if (!partial && outcomes.includes("passed") && !outcomes.includes("failed"))
      return `; it ${kept} at durability ${durability}, so compare it at that level`;
  }
  const isVolatile = supports.durability.includes("memory");
  return isVolatile ? "; --durability memory compares it without that promise" : "";
}

function runCases(
  { engine, engineSettings, durability, clients }: PlannedRun,
  tempDir: string,
  signal: AbortSignal,
): Promise<Pick<SupervisedReport, "results" | "partial">> {
  // Most cases exist twice: for one client, and for writes that are grouped per tick.
  const otherGrouping = clients > 1 ? "one client" : "per tick";
  const timeout = new AbortController();
  const report = superviseConformance({
    specifier: engine,
    settings: engineSettings,
    // Runs open scratch stores (session.ts), and an engine might treat these differently.
    scratch: true,
    tempDir,
    seed: 1,
    deadlineMs: 6 * TIMEOUT_MS,
    signal: AbortSignal.any([signal, timeout.signal]),
    onLoaded: (_, cases) =>
      cases.filter(({ name, rule, claims }) => {
        const isForLevel = rule === "R6" && claims.includes(`durability ${durability}`);
        return isForLevel && !name.endsWith(otherGrouping);
      }),
    onBegin: () => AbortSignal.timeout(TIMEOUT_MS).addEventListener("abort", () => timeout.abort()),
    onResult() {},
  });
  // An engine that cannot be loaded fails in its run, with a better message.
  return report.catch(() => ({ results: [], partial: true }));
}
