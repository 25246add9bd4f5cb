// Checks the durability of a store after its last run, with the writes of its own workloads.
//
//  1. Each workload that writes continues briefly (continue-run.ts). At `group` and `sync`, strace
//     is attached for the first of these writes, and each must be synced (sync-trace.ts).
//  2. The processes that hold the store are killed, directly after the last acknowledgement.
//  3. The store is reopened, and a sample of its keys is read.
//
// An engine must return the last write of each key. What a cluster keeps of several writes depends
// on its conflict policy, so it must return what all of its replicas together held before the kill.

import type { RowCheck } from "../../reports/model/checks.ts";
import { computeDigest, describeDifference, type SavedKey } from "../measure/checks/key-sample.ts";
import { observeWrites, WriteLog } from "../measure/checks/observed-writes.ts";
import type { MeasuredStore } from "../measure/store.ts";
import type { PlannedRun, RecordChanges } from "../plan/planned-run.ts";
import type { RunTarget } from "../targets/run-target.ts";
import { ContinuedRun } from "./continue-run.ts";
import type { CrashVerdict, LastWrites, RunObserver, StoreActivity } from "./run-observer.ts";
import { SyncTracer } from "./sync-tracer.ts";
import type { WorkCheck } from "./work-check.ts";

/** The sizes of the parts of a continuation. Each also ends when its time is up. */
const TRACED = { operations: 48, seconds: 0.25 };
const UNTRACED = { operations: 400, seconds: 0.15 };
/** This many keys are read however slow the store is, and more until the time is up. */
const KEYS_MIN = 64;
const READ_TIME_LIMIT_NS = 3e8;
/** The nodes of a restarted cluster need a moment to find each other, and to elect leaders. */
const READ_ATTEMPTS_MAX = 20;
const RETRY_DELAY_NS = 2.5e8;

const PASSED: RowCheck = { verdict: "passed" };
const NO_STRACE: RowCheck = {
  verdict: "not checked",
  reason: "its syncs cannot be seen without a working strace",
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
  const { signal, onCrashCheck, crash } = observer;
  if (onCrashCheck === undefined || signal.aborted) return;
  const { target, check, activity } = crashed;
  const verdicts: CrashVerdict[] = [];
  const written = new WriteLog();
  let store: MeasuredStore | undefined;
  for (const run of runs.filter(({ durability }) => durability !== "memory")) {
    const continued = new ContinuedRun(run, crashed, observer);
    // An aged store must not be closed, so it is killed even if it has only been read.
    if (!continued.isWriting && run.isAged !== true) continue;
    store = await target.open(run.durability);
    if (!store.supports.persistent) return;
    const sampled = check.begin(observeWrites(store, written));
    const syncs = await continueWrites(continued, sampled, written, crashed).catch(
      (error: Error): RowCheck => {
        return {
          verdict: "not checked",
          reason: `the workload failed to continue: ${error.message}`,
        };
      },
    );
    verdicts.push({ run: continued.run, check: syncs });
  }
  if (store === undefined || signal.aborted) return;
  const records =
    "newTarget" in store
      ? await readRecords(store, [...written.listKeys(), ...listKeys(check)], target)
      : check.sample!.listKnownKeys();
  check.save();
  const writes = { verdicts, records, dir: target.dir, activity };
  if (target.nodes === undefined) return crash!(writes);
  const reopened = await target.nodes.crashAndRestart().then(
    () => compareRecords(store, records, target),
    ({ message }: Error): RowCheck => ({
      verdict: "not checked",
      reason: `the nodes did not restart: ${message}`,
    }),
  );
  if (!signal.aborted) onCrashCheck(combineVerdicts(writes, reopened));
}

function listKeys({ sample }: WorkCheck): Uint8Array[] {
  return sample?.listKeys().map(({ key }) => key) ?? [];
}

/** Resolves to the verdict on the syncs. */
async function continueWrites(
  continued: ContinuedRun,
  store: MeasuredStore,
  written: WriteLog,
  { target, tempDir }: CrashedStore,
): Promise<RowCheck> {
  if (!continued.isWriting) return PASSED;
  const { durability, clients } = continued.run;
  let syncs = PASSED;
  if (durability !== "os") {
    const tracer = await SyncTracer.attach(target.nodes?.listProcessIds(), tempDir);
    syncs = NO_STRACE;
    if (tracer !== undefined) {
      written.getPosition = () => tracer.position;
      try {
        // With several clients, the sync of one kind of write would pass for that of another.
        for (const count of new Set([1, clients])) {
          written.hasOneClient = count === 1;
          await continued.write(store, count, TRACED);
        }
      } finally {
        written.getPosition = undefined;
        syncs = await tracer.detachAndEvaluate(written.takeTracedWrites());
      }
    }
    // Nodes may forbid tracing, and their engine has already been traced alone.
    if (target.nodes !== undefined && syncs.verdict === "not checked") syncs = PASSED;
  }
  await continued.write(store, clients, UNTRACED);
  return syncs;
}

/** Returns the verdicts on the syncs, unless that on the reopened store is worse. */
export function combineVerdicts({ verdicts }: LastWrites, reopened: RowCheck): CrashVerdict[] {
  return verdicts.map(({ run, check }) => ({ run, check: selectWorse(reopened, check) }));
}

const SEVERITIES: readonly RowCheck["verdict"][] = ["passed", "not checked", "failed"];

export function selectWorse(first: RowCheck, second: RowCheck): RowCheck {
  return SEVERITIES.indexOf(second.verdict) > SEVERITIES.indexOf(first.verdict) ? second : first;
}

type Time = Pick<RunTarget, "clock" | "timer">;

/** Evaluates a store that was reopened after a crash. Rejects with the errors of an engine. */
export async function compareRecords(
  store: MeasuredStore,
  records: readonly SavedKey[],
  time: Time,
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
    return { verdict: "failed", reason: `after a kill, ${share}; a get ${wrong[0]}` };
  }
  const reason = "no record with known contents was read after a kill";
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
    await new Promise<void>((resolve) => void timer.after(RETRY_DELAY_NS, resolve));
  }
  return undefined;
}
