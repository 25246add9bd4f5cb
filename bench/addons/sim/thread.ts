// The worker thread on which `ringbench sim` runs its seeds, since a checker can block its thread
// for seconds.

import fs from "node:fs";
import path from "node:path";
import type { HistoryEvent, HistoryFunction } from "../../../cluster/checking/history.ts";
import type { SeedOutcome } from "../../../cluster/simulation/outcome.ts";
import { SCENARIOS } from "../../../cluster/simulation/scenarios.ts";
import type { PlanSubset } from "../../../cluster/simulation/shrink.ts";
import {
  type ShrinkAttempt,
  type SimulationResult,
  simulate,
} from "../../../cluster/simulation/simulate.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { countSucceeded } from "../../../reports/analysis/metrics/latencies.ts";
import { formatCountWithNoun } from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";
import { Random } from "../../../workloads/random.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { Recorder } from "../../measure/record/recorder.ts";
import { toLatencyFields } from "../../measure/result.ts";
import { Outcome } from "../../measure/target.ts";
import { serveTasks } from "../../run/worker/work-thread.ts";
import { getRingbenchVersion } from "../../system/package-info.ts";

export interface SimTask {
  /** Name of a scenario. */
  readonly scenario: string;
  readonly firstSeed: number;
  readonly seeds: number;
  /** Virtual minutes of faults per seed. */
  readonly minutes: number;
  /** Name of a known bug to inject, in order to test the checkers. */
  readonly planted: string | undefined;
  /** The subset of the seed's planned faults and operations to run; undefined for all. */
  readonly kept: PlanSubset | undefined;
  readonly shrinkAttemptsMax: number;
  /** Folder for client histories. */
  readonly histories: string | undefined;
  /** Number of seeds, from the first, that get a row in the report. */
  readonly rowsMax: number;
}

/** Messages that the thread sends during a run. */
export type SimThreadMessage =
  | { readonly kind: "violated"; readonly seed: number; readonly checkers: readonly string[] }
  | { readonly kind: "attempt"; readonly line: string }
  | { readonly kind: "seed"; readonly done: number }
  | { readonly kind: "time"; readonly seed: number; readonly virtualMs: number }
  | { readonly kind: "row"; readonly row: Row };

const KINDS: Readonly<Record<HistoryFunction, OperationKind>> = {
  get: OperationKind.read,
  put: OperationKind.update,
  cas: OperationKind.readModifyWrite,
  delete: OperationKind.delete,
};
const TICK_INTERVAL_NS = 1e8;

/** Only every tenth shrinking attempt, and every tenth seed, is reported. */
const REPORT_EVERY = 10;

serveTasks<SimTask, SimThreadMessage, SimulationResult>((task, { signal, notify }) => {
  const { scenario, firstSeed, seeds, minutes, planted, kept, shrinkAttemptsMax, histories } = task;
  let done = 0;
  return simulate({
    scenario: SCENARIOS.find(({ name }) => name === scenario)!,
    seeds: Array.from({ length: seeds }, (_, i) => firstSeed + i),
    minutes,
    ...(planted === undefined ? {} : { planted }),
    ...(kept === undefined ? {} : { kept }),
    shrinkAttemptsMax,
    createRandom: (seed) => new Random(seed),
    onSeed: (seed, outcome) => {
      const { verdicts, history } = outcome;
      if (done < task.rowsMax) notify({ kind: "row", row: buildSeedRow(scenario, seed, outcome) });
      if (histories !== undefined) writeHistory(histories, seed, history);
      const broken = verdicts.filter(({ violations }) => violations.length > 0);
      if (broken.length > 0) {
        notify({ kind: "violated", seed, checkers: broken.map(({ checker }) => checker) });
      }
      if (++done % REPORT_EVERY === 0 && seeds > 1) notify({ kind: "seed", done });
    },
    onAttempt: (attempt) => {
      if (attempt.attempts % REPORT_EVERY !== 0) return;
      notify({ kind: "attempt", line: formatShrinkAttempt(attempt, shrinkAttemptsMax) });
    },
    onTime: (seed, virtualMs) => notify({ kind: "time", seed, virtualMs }),
    now: () => systemClock.now(),
    isInterrupted: () => signal.aborted,
  });
});

/** Formats the progress of shrinking a failing plan, which may take many runs. */
function formatShrinkAttempt(
  { seed, checker, attempts, plan, isFailing }: ShrinkAttempt,
  attemptsMax: number,
): string {
  const faults = formatCountWithNoun(plan.faults.length, "fault");
  const size = `${faults} and ${formatCountWithNoun(plan.operations.length, "operation")}`;
  const result = isFailing ? "still fails" : "does not fail";
  const counter = `run ${attempts} of at most ${attemptsMax}`;
  return `seed ${seed}: ${checker} with ${size} ${result}, ${counter}`;
}

/** Writes one event per line, in the format of `check-history --format jsonl`. */
function writeHistory(dir: string, seed: number, history: readonly HistoryEvent[]): void {
  fs.mkdirSync(dir, { recursive: true });
  const lines = history.map((event) => `${JSON.stringify(event)}\n`);
  // "wx" refuses to overwrite a file that another run created in the meantime.
  fs.writeFileSync(path.join(dir, `history-${seed}.jsonl`), lines.join(""), { flag: "wx" });
}

/** One operation, with times in nanoseconds since the start of the run. */
interface CompletedOperation {
  readonly kind: OperationKind;
  readonly outcome: Outcome;
  readonly sentNs: number;
  readonly doneNs: number;
}

/**
 * Converts the history of a seed to a row of a result, so that reports can show operations over
 * virtual time, with faults and events below.
 */
function buildSeedRow(scenario: string, seed: number, seedOutcome: SeedOutcome): Row {
  const { history, timeline = [], virtualMs } = seedOutcome;
  const completed = listCompletedOperations(history);
  const options = { latency: true, openLoop: false, startNs: 0, notFoundFails: false };
  const recorder = new Recorder(options);
  let nextTickNs = TICK_INTERVAL_NS;
  for (const { kind, outcome, sentNs, doneNs } of completed) {
    for (; nextTickNs <= doneNs; nextTickNs += TICK_INTERVAL_NS) recorder.onHeartbeat(nextTickNs);
    recorder.record(kind, outcome, sentNs, sentNs, doneNs);
  }
  const recording = recorder.finish(virtualMs * 1e6);
  const { operations, elapsedNs, latencyNs: _, latencies: __, errorSamples, ...rest } = recording;
  const succeeded = countSucceeded(recording);
  const sessions = new Set(history.map(({ session, process }) => session ?? process));
  return {
    engine: "cluster",
    engineVersion: getRingbenchVersion(),
    benchmark: `seed ${seed}`,
    run: 1,
    durability: "group",
    records: new Set(history.map(({ key }) => key)).size,
    operations,
    concurrency: Math.max(1, sessions.size),
    valueBytes: 0,
    cacheBytes: 0,
    elapsedNs,
    loop: { kind: "closed", clients: Math.max(1, sessions.size) },
    opsPerSec: elapsedNs > 0 ? (succeeded * 1e9) / elapsedNs : 0,
    ...toLatencyFields(recording),
    ...rest,
    succeeded,
    partial: false,
    notes: [
      `scenario ${scenario} in virtual time: throughput is the load that the clients offered`,
    ],
    events: timeline.map((event) => ({ ...event })),
    stats: { ...seedOutcome.faultsByKind },
  };
}

/** Returns the completed operations, ordered by completion time. */
function listCompletedOperations(history: readonly HistoryEvent[]): CompletedOperation[] {
  const pending = new Map<number, HistoryEvent>();
  const completed: CompletedOperation[] = [];
  for (const event of history) {
    if (event.type === "invoke") {
      pending.set(event.process, event);
      continue;
    }
    const invocation = pending.get(event.process);
    if (invocation === undefined) continue;
    pending.delete(event.process);
    const outcome = event.type === "ok" ? Outcome.ok : Outcome.error;
    const times = { sentNs: invocation.time, doneNs: event.time };
    completed.push({ kind: KINDS[event.f], outcome, ...times });
  }
  return completed.sort((a, b) => a.doneNs - b.doneNs);
}
