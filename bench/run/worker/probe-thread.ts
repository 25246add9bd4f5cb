// Runs a sample of a workload file on a store in memory, to learn what the file does not declare.
//
//  1. The load of a few records gives their size.
//  2. The same steps run twice on equal stores. If they use different keys, they depend on state
//     that earlier steps left in the module.
//  3. They also run on an empty store before and after the load, which shows state that it left.
//  4. A run that continues the sequence of `keys.sequential` shows whether it numbers new keys.
//  5. A longer run shows whether the steps empty the store.

import { deflateRawSync } from "node:zlib";
import type { WorkloadOptions } from "../../../workloads/catalogue.ts";
import { WorkloadError } from "../../../workloads/errors.ts";
import type { WorkloadClient } from "../../../workloads/workload.ts";
import type { KeyWrite, ScanRequest } from "../../measure/steps/backend.ts";
import { describeStepError } from "../../measure/steps/step-error.ts";
import { StepStore } from "../../measure/steps/step-store.ts";
import { createStoreCalls } from "../../measure/steps/step-target.ts";
import { newOperation } from "../../measure/target.ts";
import { createFileWorkload, loadWorkloadFiles } from "../../system/input/workload-file.ts";
import { serveTasks } from "./work-thread.ts";

export interface ProbeTask {
  readonly file: string;
  readonly options: WorkloadOptions;
  /** Whether to stop after step 1. The result then reports nothing about the steps. */
  readonly isLoadOnly?: boolean;
}

export interface ProbeResult {
  /** The bytes of the keys and values that `load` writes for one record; 0 without a load. */
  readonly recordBytes: number;
  /** The size of its values after compression. */
  readonly compressedRecordBytes: number;
  readonly meanValueBytes: number;
  readonly isWriting: boolean;
  readonly hasState: boolean;
  /** Whether the steps delete most of the loaded records, without adding others. */
  readonly isDraining: boolean;
}

/** The keys are in latin1, which keeps their order. */
type Records = Map<string, Uint8Array>;

const SAMPLE = { records: 200, steps: 200, compressedBytes: 256 * 1024 };

/** Enough for a rare delete to reach most records. Equal puts and deletes leave half of them. */
const AGING_STEPS = 25 * SAMPLE.records;
const DRAINED_FRACTION = 1 / 4;

/** A step may search until it finds a record, which an empty store does not have. */
const STEP_CALLS_MAX = 1000 * SAMPLE.steps;

serveTasks<ProbeTask, number, ProbeResult>(async ({ file, options, isLoadOnly }, { notify }) => {
  await loadWorkloadFiles([file]);
  const records = Math.min(options.records, SAMPLE.records);
  const create = () => createFileWorkload(file, { ...options, records });
  const workload = create();
  const onCall = () => notify(workload.timeoutMs);
  const runSteps = async (store: Records, instance = create()) => {
    const client = instance.runClient(0, options.clients);
    return (await execute(client, SAMPLE.steps, new Map(store), onCall, STEP_CALLS_MAX)).log;
  };
  const beforeLoad = isLoadOnly ? [] : await runSteps(new Map());
  const loaded: Records = new Map();
  const count = workload.loadCount(0, 1);
  const { errors, log } = await execute(workload.loadClient(0, 1), count, loaded, onCall);
  if (errors.length > 0) {
    throw new WorkloadError("WORKLOAD_STEP", `load failed: ${describeStepError(errors[0], file)}`);
  }
  const sizes = measureSizes(loaded, records, options.valueBytes);
  if (isLoadOnly) return { ...sizes, isDraining: false, isWriting: false, hasState: false };
  const first = await runSteps(loaded, workload);
  const second = await runSteps(loaded);
  const known = new Set([...log, ...first]);
  const continued = await runSteps(loaded, workload);
  const aged = new Map(loaded);
  await execute(workload.runClient(0, options.clients), AGING_STEPS, aged, onCall, STEP_CALLS_MAX);
  return {
    ...sizes,
    isDraining: aged.size < DRAINED_FRACTION * loaded.size,
    isWriting: first.some((call) => !call.startsWith("read")),
    hasState:
      `${first}` !== `${second}` ||
      `${beforeLoad}` !== `${await runSteps(new Map())}` ||
      continued.some((call) => call.startsWith("put") && !known.has(call)),
  };
});

function measureSizes(loaded: Records, records: number, defaultValueBytes: number) {
  const sum = (sizes: Iterable<{ length: number }>) => [...sizes].reduce((n, x) => n + x.length, 0);
  const valueBytes = sum(loaded.values());
  const sample = Buffer.concat([...loaded.values()], Math.min(valueBytes, SAMPLE.compressedBytes));
  const ratio = Math.min(1, deflateRawSync(sample).length / sample.length);
  return {
    recordBytes: (sum(loaded.keys()) + valueBytes) / records,
    compressedRecordBytes: (ratio * valueBytes) / records,
    meanValueBytes: Math.round(valueBytes / loaded.size) || defaultValueBytes,
  };
}

async function execute(
  client: WorkloadClient,
  count: number,
  store: Records,
  onCall: () => void,
  callsMax = Number.POSITIVE_INFINITY,
) {
  const log: string[] = [];
  const use = (kind: string, key: Uint8Array) => {
    const text = Buffer.from(key).toString("latin1");
    if (log.length >= callsMax) throw new RangeError("too many calls");
    log.push(`${kind} ${text}`);
    return text;
  };
  const get = (key: Uint8Array) => store.get(use("read", key));
  const put = (key: Uint8Array, value: Uint8Array) => {
    store.set(use("put", key), Uint8Array.from(value));
  };
  const remove = (key: Uint8Array) => void store.delete(use("delete", key));
  const backend = {
    get,
    put,
    delete: remove,
    getMany: (keys: readonly Uint8Array[]) => keys.map(get),
    batch(writes: readonly KeyWrite[]) {
      for (const { key, value } of writes) value === undefined ? remove(key) : put(key, value);
    },
    async scan({ gte = new Uint8Array(0), lt, limit, reverse }: ScanRequest) {
      const start = use("read", gte);
      const end = lt && use("read", lt);
      const isInRange = (key: string) => key >= start && (end === undefined || key < end);
      const keys = [...store.keys()].filter(isInRange).sort();
      if (reverse) keys.reverse();
      const toEntry = (key: string) => ({
        key: Buffer.from(key, "latin1"),
        value: store.get(key)!,
      });
      return keys.slice(0, limit).map(toEntry);
    },
  };
  // The trials report mistakes in the steps.
  const ignore = () => {};
  const checks = { checkScan: ignore, onError: ignore, onLateCall: ignore };
  const steps = new StepStore({ backend, calls: createStoreCalls(), ...checks });
  const operation = newOperation();
  const errors: unknown[] = [];
  for (let i = 0; i < count; i++) {
    onCall();
    client.next(operation);
    try {
      await operation.step!(steps.beginStep());
    } catch (error) {
      errors.push(error);
    }
  }
  return { log, errors };
}
