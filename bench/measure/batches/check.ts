// Checks that an engine commits batches like those of a run (shapes.ts) completely and atomically.
//
//  1. Each client writes a batch, and every key of it is read.
//  2. A process writes batches to a new store without a pause, and is killed at any moment.
//  3. The next process reopens that store. Each batch must have all of its writes or none, and all
//     if it was acknowledged. It then continues with step 2.
//
// No moment of a kill can fail a sound engine. One that commits a batch in halves is caught by
// each kill that falls between them, so the kills are many.

import type { Capabilities } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { formatBytes, formatCount } from "../../../reports/format.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import { systemTimer } from "../time/timer.ts";
import type {
  BatchFinding,
  BatchRound,
  BatchShape,
  BatchTask,
  KillPlan,
  WritingNote,
} from "./messages.ts";
import { BatchWorkers } from "./workers.ts";

/**
 * The kills for each shape. About a third of them fall between the halves of a batch. Slow batches
 * get fewer: their time is nearly all spent in the commits, so that half of the kills do.
 *
 * The threads of a fast driver mostly wait for their next batch, so that few kills find them in
 * one. They therefore get only every third kill, and there are more.
 */
const KILLS = { max: 24, maxWithThreads: 36, min: 12, slowWritingMs: 1000 };
/** Timers are not precise enough to spread the kills over less. */
const PERIOD_MS_MIN = 3;
/** Multiples of this, modulo 1, are spread evenly however many there are. */
const GOLDEN_FRACTION = (Math.sqrt(5) - 1) / 2;
const PROBE_TIMEOUT_MS = 20_000;

/** A check that has passed is absent. */
export interface BatchVerdict {
  readonly results?: RowCheck;
  readonly durability?: RowCheck;
}

export async function findShapes(workers: BatchWorkers): Promise<BatchShape[]> {
  return (await workers.current.request("listShapes", { dir: workers.renewDir() })).shapes;
}

export function describeShape({ keyLengths, bytes }: BatchShape): string {
  return `${formatCount(keyLengths.length)} writes (${formatBytes(bytes)})`;
}

/**
 * Resolves to the first of a run's batches for which the engine throws ENGINE_LIMIT. The engine
 * gets each batch once on an empty store, so that it can be skipped before anything is loaded.
 */
export async function findRefusedBatch(task: BatchTask, dataParent: string) {
  await using workers = new BatchWorkers(task, { dataParent, timeoutMs: PROBE_TIMEOUT_MS });
  // Any other error also occurs in the run, which reports it better.
  for (const shape of await findShapes(workers).catch(() => [])) {
    try {
      await workers.current.request("probe", { dir: workers.renewDir(), shape });
    } catch (error) {
      if (error instanceof EngineError && error.code === "ENGINE_LIMIT") return { shape, error };
    }
  }
  return undefined;
}

/** Rejects if the engine cannot write the batches, or if the workers are stopped. */
export async function checkShape(
  workers: BatchWorkers,
  shape: BatchShape,
  { atomicBatch, persistent, threads }: Capabilities,
): Promise<BatchVerdict> {
  const round = { dir: workers.renewDir(), shape };
  const { finding } = await workers.current.request("writeAndRead", round);
  if (finding !== undefined) {
    return { results: { verdict: "failed", reason: describeFinding(finding, shape) } };
  }
  if (!atomicBatch || !persistent) return {};
  const killsMax = threads === "all" ? KILLS.maxWithThreads : KILLS.max;
  let writingMs = 0;
  for (let kills = 0; kills < killsMax; kills++) {
    if (kills >= KILLS.min && writingMs > KILLS.slowWritingMs) break;
    workers.renewDir();
    const plan = { fraction: (kills * GOLDEN_FRACTION) % 1, isLean: kills % 3 !== 2 };
    writingMs += await writeAndKill(workers, round, plan);
    const reason = await inspectStore(workers, round);
    if (reason !== undefined) return { durability: { verdict: "failed", reason } };
  }
  return {};
}

/** Resolves to the period of the writer, in milliseconds. */
async function writeAndKill(workers: BatchWorkers, round: BatchRound, plan: KillPlan) {
  const due = Promise.withResolvers<void>();
  let periodMs = 0;
  let cancel = () => {};
  const writing = workers.current.request("write", { ...round, ...plan }, (note) => {
    periodMs = Math.max(PERIOD_MS_MIN, (note as WritingNote).periodMs);
    cancel = systemTimer.after((1 + plan.fraction * periodMs) * 1e6, due.resolve);
  });
  try {
    await Promise.race([due.promise, writing]);
  } finally {
    cancel();
  }
  await workers.replaceCurrent();
  return periodMs;
}

/** Resolves to what is wrong with the store of a killed writer. */
async function inspectStore(workers: BatchWorkers, round: BatchRound) {
  try {
    const { finding } = await workers.current.request("inspect", round);
    return finding && `after a kill, ${describeFinding(finding, round.shape)}`;
  } catch (error) {
    const isDiskFull = error instanceof EngineError && error.code === "ENGINE_NO_SPACE";
    if (workers.isStopped || isDiskFull) throw error;
    return `after a kill during a batch, the store could not be read: ${(error as Error).message}`;
  }
}

function describeFinding(finding: BatchFinding, { keyLengths }: BatchShape): string {
  const { kind, noun, missingCount, firstMissing } = finding;
  const batch = `batch of ${formatCount(keyLengths.length)} ${noun}`;
  if (kind === "torn") {
    const applied = formatCount(keyLengths.length - missingCount);
    return `a ${batch} had applied only ${applied} of them, so its batches are not atomic`;
  }
  const position = `number ${formatCount(firstMissing)}`;
  const missing = missingCount === 1 ? position : `${formatCount(missingCount)}, from ${position}`;
  return `an acknowledged ${batch} had lost ${missing}`;
}
