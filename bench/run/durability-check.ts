// Checks that a user's engine is as durable as a run says, alone or in the nodes of a cluster.
//
//  1. Before it is measured, it must pass the kill and power-loss cases of `ringbench conform`.
//  2. Unless these have covered it, a small store with the run's workload gets the crash check.
//  3. After the first trial of a workload, the measured store gets that check (crash-check.ts).
//
// Each step is made once for an engine with its settings and a durability, and never on a database.
// Runs with batches also get the check of these before they are measured (batch-checks.ts).

import {
  type SupervisedReport,
  superviseConformance,
} from "../../engines/conformance/supervisor.ts";
import type { Durability } from "../../engines/engine.ts";
import { loadEngine } from "../../engines/registry.ts";
import { listOmittedChecks, type RowCheck } from "../../reports/model/checks.ts";
import type { Row } from "../../reports/model/result.ts";
import { countRowOperations } from "../measure/result.ts";
import { pickAccess } from "../plan/access.ts";
import type { PlannedRun, PlannedTrial } from "../plan/planned-run.ts";
import { DataDir } from "../system/data-dir.ts";
import { BatchChecks } from "./batch-checks.ts";
import { selectWorse } from "./crash-check.ts";
import type { TrialExecutor } from "./execute-run.ts";
import type { CrashVerdict, RunObserver } from "./run-observer.ts";
import { isExternal } from "./run-row.ts";
import { checkSmallStore } from "./small-store.ts";

/** A slow engine is not a wrong one, so the cases are given up before any reaches a deadline. */
const TIMEOUT_MS = 50_000;
const PASSED: RowCheck = { verdict: "passed" };
/** An engine may skip a write that changes nothing, so only this share of the syncs is required. */
const SYNC_SHARE_MIN = 0.25;

/** Maps the first word of a case's name to a description of the crash that it causes. */
const CRASHES: Readonly<Record<string, string>> = {
  power: "simulated a loss of power",
  crash: "killed the engine's process",
};

/** The verdict for an engine with its settings and a durability. It can only get worse. */
interface EngineVerdict {
  check: RowCheck;
  /** Whether the simulated disk of the cases has seen the engine's files, if it had to. */
  readonly isSimulated: boolean;
  /** The `checks` of the rows that have got it. Copies of a row share this object. */
  readonly rowChecks: NonNullable<Row["checks"]>[];
}

export class DurabilityChecks {
  readonly #verdicts = new Map<string, EngineVerdict>();
  /** The workloads whose crash check is done, on a small store and on their own. */
  readonly #checked = { small: new Set<string>(), own: new Set<string>() };
  readonly #batches: BatchChecks;
  readonly #dataParent: string;
  #lastCheck = Promise.resolve();

  /** @param dataParent the parent of the temporary folders */
  constructor(dataParent: string) {
    this.#dataParent = dataParent;
    this.#batches = new BatchChecks(dataParent);
  }

  /**
   * Makes the checks that need no measured store.
   * @param isKept whether the user keeps the store, which must then not be written or killed
   */
  checkBefore(runs: readonly PlannedRun[], isKept: boolean, observer: RunObserver): Promise<void> {
    // Simulations run in parallel, and must wait for the check that another has begun.
    const check = () => this.#checkBefore(runs, isKept, observer);
    this.#lastCheck = this.#lastCheck.then(check, check);
    return this.#lastCheck;
  }

  async #checkBefore(runs: readonly PlannedRun[], isKept: boolean, observer: RunObserver) {
    const { signal } = observer;
    for (const run of runs.filter(isDue)) {
      if (!this.#verdicts.has(identify(run))) {
        const { check, isSimulated } = await checkCases(run, this.#dataParent, signal);
        if (signal.aborted) return;
        this.#verdicts.set(identify(run), { check: PASSED, isSimulated, rowChecks: [] });
        this.#add({ run, check }, observer);
      }
      const { check, isSimulated } = this.#verdicts.get(identify(run))!;
      const hasOwnCheck = !isKept && run.target === "engine" && isSimulated;
      const key = identifyWorkload(run);
      if (hasOwnCheck || check.verdict === "failed" || this.#checked.small.has(key)) continue;
      this.#checked.small.add(key);
      this.#add({ run, check: await checkSmallStore(run, this.#dataParent, signal) }, observer);
    }
    for (const run of runs) await this.#batches.check(run, observer);
  }

  /**
   * Executes a trial, and has its own stores checked if it is the first of its workloads. The
   * verdict also reaches the rows that have been yielded before it.
   */
  async *checkAfter(
    trial: PlannedTrial,
    observer: RunObserver,
    execute: TrialExecutor,
  ): AsyncGenerator<Row, void, undefined> {
    const { own } = this.#checked;
    const isOpen = (run: PlannedRun) => {
      const { verdict } = this.#verdicts.get(identify(run))?.check ?? PASSED;
      // The syncs that a trace of the engine alone could not see would seem to be missing in nodes.
      const isDecided = run.target === "processes" ? verdict !== "passed" : verdict === "failed";
      return isDue(run) && canCrash(run) && !isDecided && !own.has(identifyWorkload(run));
    };
    if (trial.isUnmeasured || observer.onHistory || !trial.runs.some(isOpen))
      return yield* execute(trial, observer);
    const onCrashCheck: RunObserver["onCrashCheck"] = (verdicts) => {
      for (const verdict of verdicts) this.#add(verdict, observer);
    };
    yield* execute(trial, { ...observer, onCrashCheck });
    for (const run of trial.runs) own.add(identifyWorkload(run));
  }

  addTo(measured: Row, run: PlannedRun): Row {
    const row = this.#batches.addTo(measured, run);
    // An engine whose operations fail also fails the cases, but not for lack of durability.
    const isFailing = row.errors > 0 && run.faults.length === 0;
    const verdict = isFailing || !isDue(run) ? undefined : this.#verdicts.get(identify(run));
    if (verdict === undefined) return row;
    const isCounted = verdict.isSimulated && run.target === "engine";
    const counted = (isCounted && findMissingSyncs(row, run)) || PASSED;
    const ofBatches = row.checks?.durability ?? PASSED;
    const durability = selectWorse(ofBatches, selectWorse(verdict.check, counted));
    const checks = { ...row.checks, durability };
    verdict.rowChecks.push(checks);
    return { ...row, checks };
  }

  #add({ run, check }: CrashVerdict, { progress, signal }: RunObserver): void {
    const verdict = this.#verdicts.get(identify(run));
    if (verdict === undefined || signal.aborted) return;
    if (selectWorse(verdict.check, check) === verdict.check) return;
    verdict.check = check;
    for (const checks of verdict.rowChecks)
      checks.durability = selectWorse(checks.durability!, check);
    // The reason for a failure comes with the results.
    const [omission] = listOmittedChecks({ durability: check });
    const failure = `failed the check of durability ${run.durability}`;
    progress.reportSkipped(`${run.engine}: ${omission ?? failure}`);
  }
}

function isDue(run: PlannedRun): boolean {
  const { target, rival, durability } = run;
  return target !== "computed" && !rival && isExternal(run) && durability !== "memory";
}

/** After a fault, a loss could not be attributed to the kill. */
function canCrash({ target, faults, explain }: PlannedRun): boolean {
  return target !== "sim" && faults.length === 0 && explain === undefined;
}

/**
 * The checks are short, so the run's own count of syncs is evaluated too. The engine supplies it: a
 * file system that counts would cost engines their worker threads (engines/options.ts).
 */
function findMissingSyncs(row: Row, run: PlannedRun): RowCheck | undefined {
  const { durability, clients, cores } = run;
  const { syncs } = row.stats;
  // A step may write a batch of any size, and other threads may have counters of their own.
  if (durability === "os" || typeof syncs !== "number" || row.storeCalls || cores !== undefined)
    return undefined;
  const keys = countRowOperations(row, ["INSERT", "UPDATE"]);
  const writes = Math.floor(keys / (row.keysPerCall?.write ?? 1));
  const needed = durability === "sync" ? writes : writes / clients;
  if (syncs >= Math.floor(SYNC_SHARE_MIN * needed)) return undefined;
  const reason = `stats().syncs counted only ${syncs} syncs for the run's ${writes} writes`;
  return { verdict: "failed", reason };
}

/** Nodes group the writes of their clients, whatever their number is. */
function isGrouped({ clients, target }: PlannedRun): boolean {
  return clients > 1 || target !== "engine";
}

function identify(run: PlannedRun): string {
  return JSON.stringify([run.engine, run.engineSettings, run.durability, isGrouped(run)]);
}

function identifyWorkload(run: PlannedRun): string {
  const { name, records, valueBytes, properties, trace } = run.workload;
  const settings = [name, records, valueBytes, properties, trace, pickAccess(run.workload)];
  return identify(run) + JSON.stringify([run.target, ...settings]);
}

async function checkCases(run: PlannedRun, dataParent: string, signal: AbortSignal) {
  using dataDir = new DataDir(dataParent);
  const { results, partial } = await runCases(run, dataDir.path, signal);
  const failed = results.find((result) => result.outcome === "failed");
  const skip = results.findLast((result) => result.outcome === "not-applicable");
  let check = PASSED;
  if (failed?.outcome === "failed") {
    const test = CRASHES[failed.name.split(":")[0]!] ?? "reopened the store";
    const remedy = await suggestLevel(run, dataDir.path, signal);
    check = { verdict: "failed", reason: `a separate test ${test}: ${failed.message}${remedy}` };
  } else if (partial) check = { verdict: "not checked", reason: "it did not finish" };
  // The kills come last. If they have passed, only the simulated disk was bypassed.
  else if (skip?.outcome === "not-applicable" && !skip.name.startsWith("power:"))
    check = { verdict: "not checked", reason: skip.reason };
  return { check, isSimulated: skip === undefined && !partial };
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
  run: PlannedRun,
  tempDir: string,
  signal: AbortSignal,
): Promise<Pick<SupervisedReport, "results" | "partial">> {
  const { engine, engineSettings, durability } = run;
  // Most cases exist twice: for one client, and for writes that are grouped per tick.
  const otherGrouping = isGrouped(run) ? "one client" : "per tick";
  const timeout = new AbortController();
  const report = superviseConformance({
    specifier: engine,
    settings: engineSettings,
    // The small cache of the cases makes a store rotate its log, but settings may need the run's.
    ...(Object.keys(engineSettings).length > 0 && { cacheBytes: run.cacheBytes }),
    // Runs open scratch stores (session.ts), and an engine might treat these differently.
    scratch: true,
    tempDir,
    seed: 1,
    deadlineMs: 6 * TIMEOUT_MS,
    signal: AbortSignal.any([signal, timeout.signal]),
    onLoaded: (_, cases) =>
      cases.filter(({ name, rule, claims }) => {
        const isForLevel = rule === "R6" && claims.includes(`durability ${durability}`);
        // The measured store is killed in place of an old one, but it cannot lose power.
        const isReplaced = name.startsWith("crash: an old store");
        return isForLevel && !name.endsWith(otherGrouping) && !isReplaced;
      }),
    onBegin: () => AbortSignal.timeout(TIMEOUT_MS).addEventListener("abort", () => timeout.abort()),
    onResult() {},
  });
  // An engine that cannot be loaded fails in its run, with a better message.
  return report.catch(() => ({ results: [], partial: true }));
}
