// Checks that a user's engine keeps its writes, alone or in the nodes of a cluster.
//
//  1. Before it is measured, it must pass the kill and power-loss cases of `ringbench conform`.
//  2. A small store with the run's workload gets the crash check (crash-check.ts), which ends with
//     a clean close. Another one is killed, unless step 3 does that and the cases saw its files.
//  3. The measured store gets that check too: with a kill after the first trial of a workload, and
//     with a clean close after the next.
//
// The verdict of these steps concerns the engine with its settings and a durability. Rows carry it
// in `engineCheck`, by which it reaches the earlier ones (reports/analysis/engine-checks.ts).

import type { ConformanceCase } from "../../../engines/conformance/case.ts";
import type { Durability } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import {
  addEngineCheck,
  hasOwnErrors,
  selectWorse,
} from "../../../reports/analysis/engine-checks.ts";
import type { Row } from "../../../reports/model/result.ts";
import { listOmittedChecks, type RowCheck } from "../../../reports/model/row/checks.ts";
import { countRowOperations } from "../../measure/result.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { isEmbedded, isSimulated, startsNodeProcesses } from "../../targets.ts";
import type { Ending } from "../run-observer.ts";
import { promisesWrites } from "../verify/crash-check.ts";
import { type CaseResult, listCases, runCases } from "./case-runs.ts";
import type { Check, CheckContext, CrashObserver } from "./check.ts";
import { checkSmallStore, closeSmallStore } from "./small-store.ts";
import { getWriteGrouping, hashEngine, identifyEngine, identifyWorkload } from "./users-engine.ts";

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
}

interface Finding {
  /** All workloads of the engine share this object. */
  readonly engine: EngineVerdict;
  /** The endings that a measured store of this workload has been given. */
  readonly ended: Set<Ending>;
}

export const DURABILITY_CHECK: Check<Finding> = {
  sharesMachine: true,
  identify: identifyWorkload,

  async before(run, context) {
    const steps = [checkLevel(run, context), closeSmallStore(run, context)] as const;
    const [engine, closed] = await Promise.all(steps);
    worsen(engine, closed.check, run, context);
    return { engine, ended: new Set() };
  },

  observe(find, context) {
    const { runs } = context.trial;
    // An even repeat prefers the close, as it would get after the odd one in another session.
    const endings = runs[0]!.repeat % 2 === 0 ? ENDINGS.toReversed() : ENDINGS;
    const ending = endings.find((each) => runs.some((run) => isDue(each, run, find(run))));
    if (ending === undefined) return undefined;
    for (const run of runs) find(run)?.ended.add(ending);
    const onCrashCheck: CrashObserver["onCrashCheck"] = (verdicts) => {
      for (const { run, check } of verdicts) worsen(find(run)!.engine, check, run, context);
    };
    return { ending, onCrashCheck };
  },

  after(measured, { run, finding }) {
    if (finding === undefined) return measured;
    const { check } = finding.engine;
    const row = addEngineCheck(measured, { id: hashEngine(run), ...check });
    const isCounted = finding.engine.isSimulated && isEmbedded(run) && !hasOwnErrors(row);
    const missing = isCounted && findMissingSyncs(row, run);
    if (!missing) return row;
    const durability = selectWorse(row.checks!.durability!, missing);
    return { ...row, checks: { ...row.checks, durability } };
  },
};

async function checkLevel(run: PlannedRun, context: CheckContext): Promise<EngineVerdict> {
  const engine = await context.once(["durability", identifyEngine(run)], async () => {
    const { check, isSimulated } = await checkCases(run, context.dataParent, context.signal);
    const verdict = { check: PASSED, isSimulated };
    worsen(verdict, check, run, context);
    return verdict;
  });
  const hasOwnKill = context.origin === "own" && isEmbedded(run) && engine.isSimulated;
  if (!hasOwnKill && engine.check.verdict !== "failed" && promisesWrites(run, "kill"))
    worsen(engine, (await checkSmallStore(run, "kill", context)).check, run, context);
  return engine;
}

function worsen(engine: EngineVerdict, check: RowCheck, run: PlannedRun, context: CheckContext) {
  if (context.signal.aborted || selectWorse(engine.check, check) === engine.check) return;
  engine.check = check;
  // The reason for a failure comes with the results.
  const [omission] = listOmittedChecks({ durability: check });
  const failure = `failed the check of durability ${run.durability}`;
  context.notify(`${run.engine}: ${omission ?? failure}`);
}

function isDue(ending: Ending, run: PlannedRun, finding: Finding | undefined): boolean {
  if (finding === undefined || finding.ended.has(ending) || !canEnd(run, ending)) return false;
  const { verdict } = finding.engine.check;
  // The syncs that a trace of the engine alone could not see would seem to be missing in nodes.
  return startsNodeProcesses(run) ? verdict === "passed" : verdict !== "failed";
}

/**
 * After a fault, a loss could not be attributed to the ending. An aged store is never closed, since
 * its next trial times the recovery.
 */
function canEnd(run: PlannedRun, ending: Ending): boolean {
  const { target, faults, explain, isAged } = run;
  const isPossible = ending === "kill" ? !isSimulated(target) : isEmbedded(target) && !isAged;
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
  return isVolatile ? "; durability memory compares it without that promise" : "";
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
