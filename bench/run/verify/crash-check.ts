// Checks the durability of a store after its last run, with the writes of its own workloads.
//
//  1. Each workload that writes continues briefly, with its own clients and threads
//     (continue-run.ts). Before a kill at `group` and `sync`, strace is attached for the first of
//     these writes, and each must be synced (sync-trace.ts).
//  2. Directly after the last acknowledgement, the processes that hold the store are killed, or the
//     store is closed. The observer selects this ending.
//  3. The store is reopened, and a sample of its keys is read.
//
// An engine must return the last write of each key. What a cluster keeps of several writes depends
// on its conflict policy, so it must return what all of its replicas together held before the kill.

import { selectWorse } from "../../../reports/analysis/engine-checks.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import {
  computeDigest,
  describeDifference,
  type SavedKey,
} from "../../measure/checks/key-sample.ts";
import { observeWrites, spreadWrites, WriteLog } from "../../measure/checks/observed-writes.ts";
import { findDriverEngine } from "../../measure/native/native-clients.ts";
import type { MeasuredStore } from "../../measure/store.ts";
import { sleep } from "../../measure/time/timer.ts";
import type { PlannedRun, RecordChanges } from "../../plan/planned-run.ts";
import type { RunTarget } from "../../targets/run-target.ts";
import type {
  CrashVerdict,
  Ending,
  LastWrites,
  RunObserver,
  StoreActivity,
} from "../run-observer.ts";
import { type ContinuedPart, ContinuedRun } from "./continue-run.ts";
import { SyncTracer } from "./sync-tracer.ts";
import type { WorkCheck } from "./work-check.ts";

const TRACED: ContinuedPart = { rounds: 4, operations: 48, seconds: 0.25 };
const UNTRACED: ContinuedPart = { rounds: 2, operations: 400, seconds: 0.15 };
/** A read might save the writes that an engine has held back, so none comes last. */
const LAST: ContinuedPart = { rounds: 1, operations: 16, seconds: 0.05, isOnlyWrites: true };
/** This many keys are read however slow the store is, and more until the time is up. */
const KEYS_MIN = 64;
const READ_TIME_LIMIT_NS = 3e8;
/** The nodes of a restarted cluster need a moment to find each other, and to elect leaders. */
const READ_ATTEMPTS_MAX = 20;
const RETRY_DELAY_NS = 2.5e8;

const PASSED: RowCheck = { verdict: "passed" };
const AFTER: Readonly<Record<Ending, string>> = {
  kill: "after a kill",
  close: "after a clean close",
};

interface CrashedStore {
  readonly target: RunTarget;
  readonly check: WorkCheck;
  /** The continuation adds its own inserts and deletes. */
  readonly activity: StoreActivity & { -readonly [Key in keyof RecordChanges]: number };
  readonly tempDir: string;
}

/** Does nothing unless the observer asks for the check. In a worker, it may kill this process. */
export async function checkCrash(
  runs: readonly PlannedRun[],
  crashed: CrashedStore,
  observer: RunObserver,
): Promise<void> {
  const { signal, onCrashCheck, crash, ending = "kill" } = observer;
  if (onCrashCheck === undefined || signal.aborted) return;
  const { target, check, activity } = crashed;
  const verdicts: CrashVerdict[] = [];
  const written = new WriteLog();
  let store: MeasuredStore | undefined;
  for (const run of runs.filter((each) => promisesWrites(each, ending))) {
    const continued = new ContinuedRun(run, crashed, observer);
    // An aged store must not be closed, so it is killed even if it has only been read.
    if (!continued.isWriting && run.isAged !== true) continue;
    store = await target.open(run.durability);
    if (!store.supports.persistent) return;
    const sampled = check.begin(observeWrites(addThreads(store, target), written));
    const isTraced = ending === "kill" && run.durability !== "os";
    const syncs = await continueWrites(continued, sampled, isTraced && written, crashed).catch(
      (error: Error): RowCheck => {
        return {
          verdict: "not checked",
          reason: `the workload failed to continue: ${error.message}`,
        };
      },
    );
    verdicts.push({ run, check: syncs });
  }
  if (store === undefined || signal.aborted) return;
  const records =
    "newTarget" in store
      ? await readRecords(store, [...written.listKeys(), ...listKeys(check)], target)
      : check.sample!.listKnownKeys();
  check.save();
  const writes = { verdicts, records, dir: target.dir, activity };
  if (ending === "kill" && target.nodes === undefined) return crash!(writes);
  const reopened = await (ending === "kill"
    ? restartNodes(store, records, target)
    : reopenCleanly(store, records, target));
  if (!signal.aborted) onCrashCheck(combineVerdicts(writes, reopened));
}

/** Whether the writes of a run must survive this ending. */
export function promisesWrites({ durability }: PlannedRun, ending: Ending): boolean {
  return ending === "close" || durability !== "memory";
}

/** A driver's writes go to its native clients instead (continue-run.ts). */
function addThreads(store: MeasuredStore, { listOtherThreads }: RunTarget): MeasuredStore {
  if ("newTarget" in store || !listOtherThreads || findDriverEngine(store)) return store;
  return spreadWrites(store, listOtherThreads(store));
}

function restartNodes(store: MeasuredStore, records: readonly SavedKey[], target: RunTarget) {
  return target.nodes!.crashAndRestart().then(
    () => compareRecords(store, records, target),
    ({ message }: Error): RowCheck => ({
      verdict: "not checked",
      reason: `the nodes did not restart: ${message}`,
    }),
  );
}

async function reopenCleanly(
  { durability }: MeasuredStore,
  records: readonly SavedKey[],
  target: RunTarget,
): Promise<RowCheck> {
  try {
    await target.closeTemporarily!();
    return await compareRecords(await target.open(durability), records, target, "close");
  } catch (error) {
    const reason = `the store could not be closed and read again: ${(error as Error).message}`;
    return { verdict: "failed", reason };
  }
}

function listKeys({ sample }: WorkCheck): Uint8Array[] {
  return sample?.listKeys().map(({ key }) => key) ?? [];
}

/**
 * Resolves to the verdict on the syncs.
 * @param traced the log of the store's writes, if their syncs are to be checked
 */
async function continueWrites(
  continued: ContinuedRun,
  store: MeasuredStore,
  traced: WriteLog | false,
  crashed: CrashedStore,
): Promise<RowCheck> {
  if (!continued.isWriting) return PASSED;
  const syncs = traced ? await traceWrites(continued, store, traced, crashed) : PASSED;
  for (const part of [UNTRACED, LAST]) await continued.write(store, continued.run.clients, part);
  return syncs;
}

async function traceWrites(
  continued: ContinuedRun,
  store: MeasuredStore,
  written: WriteLog,
  { target, tempDir }: CrashedStore,
): Promise<RowCheck> {
  const tracer = await SyncTracer.attach(target.nodes?.listProcessIds(), tempDir);
  if ("verdict" in tracer) return tracer;
  written.getPosition = () => tracer.position;
  try {
    // With several clients, the sync of one kind of write would pass for that of another.
    for (const count of new Set([1, continued.run.clients])) {
      written.hasOneClient = count === 1;
      await continued.write(store, count, TRACED);
    }
    return await tracer.evaluate(written.takeTracedWrites());
  } finally {
    written.getPosition = undefined;
    await tracer.detach();
  }
}

/** Returns the verdicts on the syncs, unless that on the reopened store is worse. */
export function combineVerdicts({ verdicts }: LastWrites, reopened: RowCheck): CrashVerdict[] {
  return verdicts.map(({ run, check }) => ({ run, check: selectWorse(reopened, check) }));
}

type Time = Pick<RunTarget, "clock" | "timer">;

/** Evaluates a store that was reopened. Rejects with the errors of an engine. */
export async function compareRecords(
  store: MeasuredStore,
  records: readonly SavedKey[],
  time: Time,
  ending: Ending = "kill",
): Promise<RowCheck> {
  // A key of the sample may also be among those that were written last.
  const expected = [...new Map(records)];
  const keys = expected.map(([text]) => Buffer.from(text, "base64"));
  const found = new Map(await readRecords(store, keys, time));
  const wrong = expected.flatMap(([key, digests]) => {
    const [digest] = found.get(key) ?? [];
    if (digest === undefined || digests.includes(digest)) return [];
    return [describeDifference(digest, digests.at(-1)!)];
  });
  if (wrong.length > 0) {
    const share = `${wrong.length} of ${found.size} sampled keys had lost their last write`;
    return { verdict: "failed", reason: `${AFTER[ending]}, ${share}; a get ${wrong[0]}` };
  }
  const reason = `no record with known contents was read ${AFTER[ending]}`;
  return found.size > 0 ? PASSED : { verdict: "not checked", reason };
}

/** Reads keys until the time is up, or until a cluster cannot answer. */
async function readRecords(
  store: MeasuredStore,
  keys: readonly Uint8Array[],
  time: Time,
): Promise<SavedKey[]> {
  const records: SavedKey[] = [];
  const endNs = time.clock.now() + READ_TIME_LIMIT_NS;
  const queue = keys.values();
  const read = async (): Promise<void> => {
    for (const key of queue) {
      if (records.length >= KEYS_MIN && time.clock.now() > endNs) return;
      const digest = await readDigest(store, key, time);
      if (digest === undefined) return;
      records.push([Buffer.from(key).toString("base64"), [digest]]);
    }
  };
  await Promise.all(Array.from({ length: "newTarget" in store ? 16 : 1 }, read));
  return records;
}

async function readDigest(store: MeasuredStore, key: Uint8Array, { timer }: Time) {
  if (!("newTarget" in store)) return computeDigest(await store.get(key));
  const client = store.getClient!();
  for (let attempt = 0; attempt < READ_ATTEMPTS_MAX; attempt++) {
    const found = await client.getFromAll(key).catch(() => undefined);
    if (found?.values.length === 0) return computeDigest(undefined);
    if (found) return computeDigest(Buffer.concat(found.values.toSorted(Buffer.compare)));
    await sleep(timer, RETRY_DELAY_NS);
  }
  return undefined;
}
