// Finds the shapes of the batches that a workload writes. Of each kind it takes the largest, since
// an engine that splits or refuses a batch does so beyond some size.

import { openEngine } from "../../../engines/registry.ts";
import { createWorkloadByName } from "../../../workloads/catalogue.ts";
import { isDbBenchmark } from "../../../workloads/db-bench/benchmarks.ts";
import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import {
  type Operation,
  OperationKind,
  type Workload,
  type WorkloadClient,
} from "../../../workloads/workload.ts";
import {
  createFileWorkload,
  isWorkloadFile,
  loadWorkloadFiles,
} from "../../system/input/workload-file.ts";
import { createEngineDriver, type KeyWrite } from "../steps/backend.ts";
import { StepStore } from "../steps/step-store.ts";
import { createStoreCalls } from "../steps/step-target.ts";
import { newOperation } from "../target.ts";
import { type BatchShape, type BatchTask, NO_VALUE } from "./messages.ts";

/** A kind of batch, or a step, that is rarer than one in so many operations may be missed. */
const DRAWS_MAX = 100_000;
/** The search ends once it has seen so many writes, of built-in workloads or of each step. */
const WRITES_MAX = 200_000;
/** Large batches are drawn at least so often, to find each of their kinds. */
const BATCHES_MIN = 8;
/** A workload file gets a small store, and each of its steps runs so often. */
const STEPS = { recordsMax: 1000, dataBytesMax: 8 << 20, runs: 200 };

/** @param dir a new folder, for the store on which the steps of a workload file run */
export async function listShapes(task: BatchTask, dir: string): Promise<BatchShape[]> {
  const { workloadName: name, workloadOptions: options } = task;
  if (isWorkloadFile(name)) return listStepShapes(task, dir);
  const { compressionRatio: _, ...sizes } = options;
  const isPlain = isDbBenchmark(name) && Object.keys(options.properties ?? {}).length === 0;
  return listDrawnShapes(
    isPlain
      ? new DbBenchWorkload({ ...sizes, benchmark: name })
      : createWorkloadByName(name, options),
  );
}

function listDrawnShapes(workload: Workload): BatchShape[] {
  const largest = new Map<OperationKind, BatchShape>();
  const client = workload.runClient(0, 1);
  const operation = newOperation();
  const batchesMax = Math.max(BATCHES_MIN, WRITES_MAX / (workload.access?.batch ?? 1));
  for (let draws = 0, batches = 0; draws < DRAWS_MAX && batches < batchesMax; draws++) {
    client.next(operation);
    const { kind, group } = operation;
    if (group === undefined || kind === OperationKind.read) continue;
    batches++;
    const writes = group.keys.slice(0, group.count).map((key, i) => {
      return { key, value: kind === OperationKind.delete ? undefined : group.values[i] };
    });
    const shape = toShape(writes, kind !== OperationKind.insert);
    if (shape.bytes > (largest.get(kind)?.bytes ?? 0)) largest.set(kind, shape);
    if (kind !== OperationKind.insert) continue;
    for (let i = 0; i < group.count; i++) workload.acknowledge(group.keyNumbers[i]!);
  }
  return [...largest.values()];
}

/** Returns the batches with the most writes, the most bytes and the most deletes. */
async function listStepShapes(task: BatchTask, dir: string): Promise<BatchShape[]> {
  const { workloadName: file, workloadOptions: options } = task;
  await loadWorkloadFiles([file]);
  const fitting = Math.ceil(STEPS.dataBytesMax / Math.max(1, options.valueBytes));
  const records = Math.min(options.records, STEPS.recordsMax, fitting);
  const workload = createFileWorkload(file, { ...options, records });
  const engine = await openEngine("memory", { dir, durability: "memory", scratch: true });
  const backend = createEngineDriver(engine).createBackend(0);
  let shapes: BatchShape[] = [];
  let writeCount = 0;
  const batch = (writes: readonly KeyWrite[]) => {
    writeCount += writes.length;
    if (writes.length > 1) shapes = selectLargest([...shapes, toShape(writes, true)]);
    return backend.batch(writes);
  };
  const store = new StepStore({
    backend: { ...backend, batch },
    calls: createStoreCalls(),
    checkScan() {},
    onError() {},
    onLateCall() {},
  });
  await loadRecords(store, workload.loadClient(0, 1), workload.loadCount(0, 1));
  // The load is not measured.
  shapes = [];
  const client = workload.runClient(0, task.clients);
  const operation = newOperation();
  const totals = new Map<number, { runs: number; writes: number }>();
  for (let draws = 0; draws < DRAWS_MAX; draws++) {
    client.next(operation);
    const { runs, writes } = totals.get(operation.kind) ?? { runs: 0, writes: 0 };
    if (runs >= STEPS.runs || writes >= WRITES_MAX) continue;
    writeCount = 0;
    await runStep(store, operation);
    totals.set(operation.kind, { runs: runs + 1, writes: writes + writeCount });
  }
  await engine.close();
  return shapes;
}

async function loadRecords(store: StepStore, loader: WorkloadClient, count: number) {
  const operation = newOperation();
  for (let i = 0; i < count; i++) {
    loader.next(operation);
    await runStep(store, operation);
  }
}

async function runStep(store: StepStore, operation: Operation): Promise<void> {
  try {
    await operation.step!(store.beginStep());
  } catch {
    // The run reports the errors of its steps, and this one may only lack a record.
  }
  if (!store.isIdle) await store.waitUntilIdle();
  store.endStep("succeeded");
}

function selectLargest(shapes: readonly BatchShape[]): BatchShape[] {
  const measures = [
    ({ keyLengths }: BatchShape) => keyLengths.length,
    ({ bytes }: BatchShape) => bytes,
    ({ valueLengths }: BatchShape) => valueLengths.filter((each) => each === NO_VALUE).length,
  ];
  const largest = measures.flatMap((measure) => {
    const sorted = shapes.toSorted((a, b) => measure(b) - measure(a) || b.bytes - a.bytes);
    return measure(sorted[0]!) > 0 ? sorted[0]! : [];
  });
  return [...new Set(largest)];
}

function toShape(writes: readonly KeyWrite[], changesRecords: boolean): BatchShape {
  return {
    keyLengths: Int32Array.from(writes, ({ key }) => key.length),
    valueLengths: Int32Array.from(writes, ({ value }) => value?.length ?? NO_VALUE),
    bytes: writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0),
    changesRecords,
    isSorted: writes.every(({ key }, i) => i === 0 || Buffer.compare(writes[i - 1]!.key, key) < 0),
  };
}
