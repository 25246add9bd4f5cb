// Checks that a user's engine does the work of a run, alone or in the nodes of a cluster.
//
//  1. Before it is measured, it must pass the kill and power-loss cases of `ringbench conform`, and
//     the cases for the calls of the workload (calls.ts).
//  2. A small store with the run's workload gets the crash check (crash-check.ts), which ends with
//     a clean close. Another one is killed, unless step 3 does that and the cases saw its files.
//  3. The measured store gets that check too: with a kill after the first trial of a workload, and
//     with a clean close after the next.
//
// Each step is made once for an engine with its settings and a durability, and never on a database.
// Runs with batches also get the check of these before they are measured (batches.ts).

import type { ConformanceCase } from "../../../engines/conformance/case.ts";
import type { Durability } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import type { Row } from "../../../reports/model/result.ts";
import { listOmittedChecks, type RowCheck } from "../../../reports/model/row/checks.ts";
import { countRowOperations } from "../../measure/result.ts";
import { pickAccess } from "../../plan/access.ts";
import type { PlannedRun, PlannedTrial } from "../../plan/planned-run.ts";
import type { TrialExecutor } from "../execute-run.ts";
import { isExternal } from "../measurement/run-row.ts";
import type { CrashVerdict, Ending, RunObserver } from "../run-observer.ts";
import { promisesWrites, selectWorse } from "../verify/crash-check.ts";
import { BatchChecks } from "./batches.ts";
import { buildWorkload, describeUsage, mayWrite } from "./call-usage.ts";
import { CallChecks } from "./calls.ts";
import { type CaseResult, getWriteGrouping, listCases, runCases } from "./case-runs.ts";
import { checkSmallStore } from "./small-store.ts";

const TIMEOUT_MS = 50_000;
const PASSED: RowCheck = { verdict: "passed" };
const ENDINGS: readonly Ending[] = ["kill", "close"];
/** An engine may skip a write that changes nothing, so only this share of the syncs is required. */
const SYNC_SHARE_MIN = 0.25;

const CRASHES = { power: "simulated a loss of power", kill: "killed the engine's process" };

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
  /** The checks that the calls of a workload have not passed. */
  readonly #ofCalls = new Map<string, Row["checks"]>();
  /** The workloads whose own store has had each ending. */
  readonly #ended = { kill: new Set<string>(), close: new Set<string>() };
  readonly #calls: CallChecks;
  readonly #batches: BatchChecks;
  readonly #dataParent: string;
  #lastCheck = Promise.resolve();

  /** @param dataParent the parent of the temporary folders */
  constructor(dataParent: string) {
    this.#dataParent = dataParent;
    this.#calls = new CallChecks(dataParent);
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
      if (this.#ofCalls.has(identifyWorkload(run))) continue;
      // Nothing is timed now, so these may share the machine.
      const [, { closed, failed }] = await Promise.all([
        this.#checkLevel(run, isKept, observer),
        this.#checkWorkload(run, observer),
      ]);
      if (signal.aborted) return;
      this.#ofCalls.set(identifyWorkload(run), failed);
      this.#add({ run, check: closed }, observer);
    }
    for (const run of runs) await this.#batches.check(run, observer);
  }

  async #checkLevel(run: PlannedRun, isKept: boolean, observer: RunObserver): Promise<void> {
    const { signal } = observer;
    if (!this.#verdicts.has(identify(run))) {
      const { check, isSimulated } = await checkCases(run, this.#dataParent, signal);
      if (signal.aborted) return;
      this.#verdicts.set(identify(run), { check: PASSED, isSimulated, rowChecks: [] });
      this.#add({ run, check }, observer);
    }
    const { check, isSimulated } = this.#verdicts.get(identify(run))!;
    const hasOwnKill = !isKept && run.target === "engine" && isSimulated;
    if (hasOwnKill || check.verdict === "failed" || !promisesWrites(run, "kill")) return;
    const killed = await checkSmallStore(run, "kill", this.#dataParent, signal);
    this.#add({ run, check: killed.check }, observer);
  }

  async #checkWorkload(run: PlannedRun, observer: RunObserver) {
    const workload = await buildWorkload(run);
    const { check: closed, storeCalls } = mayWrite(run, workload)
      ? await checkSmallStore(run, "close", this.#dataParent, observer.signal)
      : { check: PASSED };
    const usage = describeUsage(run, workload, storeCalls);
    return { closed, failed: await this.#calls.check(run, usage, observer.signal) };
  }

  /**
   * Executes a trial, and has its own stores checked if one of their endings is still due. The
   * verdict also reaches the rows that have been yielded before it.
   */
  async *checkAfter(
    trial: PlannedTrial,
    observer: RunObserver,
    execute: TrialExecutor,
  ): AsyncGenerator<Row, void, undefined> {
    const isOpen = (run: PlannedRun, ending: Ending) => {
      const { verdict } = this.#verdicts.get(identify(run))?.check ?? PASSED;
      // The syncs that a trace of the engine alone could not see would seem to be missing in nodes.
      const isDecided = run.target === "processes" ? verdict !== "passed" : verdict === "failed";
      const isDone = isDecided || this.#ended[ending].has(identifyWorkload(run));
      return isDue(run) && canEnd(run, ending) && !isDone;
    };
    const ending = ENDINGS.find((each) => trial.runs.some((run) => isOpen(run, each)));
    if (trial.isUnmeasured || observer.onHistory || ending === undefined)
      return yield* execute(trial, observer);
    const onCrashCheck: RunObserver["onCrashCheck"] = (verdicts) => {
      for (const verdict of verdicts) this.#add(verdict, observer);
    };
    yield* execute(trial, { ...observer, onCrashCheck, ending });
    for (const run of trial.runs) this.#ended[ending].add(identifyWorkload(run));
  }

  addTo(measured: Row, run: PlannedRun): Row {
    const row = this.#batches.addTo(measured, run);
    // An engine whose operations fail also fails the cases, but not for lack of durability.
    const isFailing = row.errors > 0 && run.faults.length === 0;
    const verdict = isFailing || !isDue(run) ? undefined : this.#verdicts.get(identify(run));
    if (verdict === undefined) return row;
    const isCounted = verdict.isSimulated && run.target === "engine";
    const counted = (isCounted && findMissingSyncs(row, run)) || PASSED;
    const ofCalls = this.#ofCalls.get(identifyWorkload(run));
    const all = [row.checks?.durability, verdict.check, counted, ofCalls?.durability];
    const durability = all.filter((check) => check !== undefined).reduce(selectWorse);
    // An example from the run itself says more than a case does.
    const results = row.checks?.results?.verdict === "failed" ? undefined : ofCalls?.results;
    const checks = { ...row.checks, ...(results && { results }), durability };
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
  return run.target !== "computed" && !run.rival && isExternal(run);
}

/**
 * After a fault, a loss could not be attributed to the ending. An aged store is never closed, since
 * its next trial times the recovery.
 */
function canEnd(run: PlannedRun, ending: Ending): boolean {
  const { target, faults, explain, isAged } = run;
  const isPossible = ending === "kill" ? target !== "sim" : target === "engine" && !isAged;
  return isPossible && promisesWrites(run, ending) && faults.length === 0 && explain === undefined;
}

/**
 * The checks are short, so the run's own count of syncs is evaluated too. The engine supplies it: a
 * file system that counts would cost engines their worker threads (engines/options.ts).
 */
function findMissingSyncs(row: Row, run: PlannedRun): RowCheck | undefined {
  const { durability, clients, cores } = run;
  const { syncs } = row.stats;
  // A step may write a batch of any size, and other threads may have counters of their own.
  const isSynced = durability === "group" || durability === "sync";
  if (!isSynced || typeof syncs !== "number" || row.storeCalls || cores !== undefined)
    return undefined;
  const keys = countRowOperations(row, ["INSERT", "UPDATE"]);
  const writes = Math.floor(keys / (row.keysPerCall?.write ?? 1));
  const needed = durability === "sync" ? writes : writes / clients;
  if (syncs >= Math.floor(SYNC_SHARE_MIN * needed)) return undefined;
  const reason = `stats().syncs counted only ${syncs} syncs for the run's ${writes} writes`;
  return { verdict: "failed", reason };
}

function identify(run: PlannedRun): string {
  return JSON.stringify([run.engine, run.engineSettings, run.durability, getWriteGrouping(run)]);
}

function identifyWorkload(run: PlannedRun): string {
  const { name, records, valueBytes, properties, trace } = run.workload;
  const settings = [name, records, valueBytes, properties, trace, pickAccess(run.workload)];
  return (
    identify(run) + JSON.stringify([run.target, run.clients, run.cores, run.isLoad, ...settings])
  );
}

async function checkCases(run: PlannedRun, dataParent: string, signal: AbortSignal) {
  const { results, isPartial } = await runLevelCases(run, dataParent, signal);
  const failed = results.find((result) => result.outcome === "failed");
  const skip = results.findLast((result) => result.outcome === "not-applicable");
  let check = PASSED;
  if (failed?.outcome === "failed") {
    const test = CRASHES[failed.testCase.crash!.kind];
    const remedy = await suggestLevel(run, dataParent, signal);
    check = { verdict: "failed", reason: `a separate test ${test}: ${failed.message}${remedy}` };
  } else if (isPartial) check = { verdict: "not checked", reason: "it did not finish" };
  // The kills come last. If they have passed, only the simulated disk was bypassed.
  else if (skip?.outcome === "not-applicable" && skip.testCase.crash!.kind === "kill")
    check = { verdict: "not checked", reason: skip.reason };
  return { check, isSimulated: skip === undefined && !isPartial };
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
    const { results, isPartial } = await runLevelCases({ ...run, durability }, dir, signal);
    const outcomes = results.map(({ outcome }) => outcome);
    const kept = durability === "os" ? "survives a killed process" : "keeps its writes";
    if (!isPartial && outcomes.includes("passed") && !outcomes.includes("failed"))
      return `; it ${kept} at durability ${durability}, so compare it at that level`;
  }
  const isVolatile = supports.durability.includes("memory");
  return isVolatile ? "; --durability memory compares it without that promise" : "";
}

async function runLevelCases(
  run: PlannedRun,
  dataParent: string,
  signal: AbortSignal,
): Promise<{ results: CaseResult[]; isPartial: boolean }> {
  const grouping = getWriteGrouping(run);
  const isForRun = ({ rule, durability, crash, isSlow }: ConformanceCase) => {
    const isForLevel = rule === "R6" && durability === run.durability;
    return isForLevel && (crash?.writeGrouping ?? grouping) === grouping && !isSlow;
  };
  const cases = promisesWrites(run, "kill") ? (await listCases()).filter(isForRun) : [];
  const results = await runCases(run, cases, { dataParent, timeoutMs: TIMEOUT_MS, signal });
  return { results, isPartial: results.length < cases.length };
}
