// Finds the batches and multi-gets that are too large for an engine, or for ringbench's clients.

import type { Capabilities } from "../../engines/engine.ts";
import { formatBytes, formatCount } from "../../reports/format.ts";
import { OperationKind, type Workload } from "../../workloads/workload.ts";
import { newOperation } from "../measure/target.ts";
import type { PlannedRun } from "./planned-run.ts";

/**
 * An engine may gather the batches of all clients in one WriteBatch. That holds 1 GiB, including
 * its padding, and every built-in engine and driver can commit it.
 */
const IN_FLIGHT_BYTES_MAX = 1000 * 2 ** 20;
/** The clients need about 1 KiB for each key of a call, and the heap of Node is limited. */
const IN_FLIGHT_KEYS_MAX = 2_000_000;
/** The mean size of a record is taken from so many. */
const SAMPLED_RECORDS = 1000;
const SAMPLED_BYTES_MAX = 16 * 2 ** 20;

export type BatchLimits = Pick<Capabilities, "maxBatchWrites" | "maxBatchBytes">;
export type CallLoad = Pick<PlannedRun, "clients" | "memoryBytes">;

export interface CallExcess {
  readonly setting: "batch" | "multiGet";
  /** What a store would have to support: `batches of 5,000 writes`. */
  readonly missing: string;
  /** A clause that names the limit. */
  readonly limit: string;
  /** The largest value of the setting that is within this limit. */
  readonly sizeMax: number;
  /** Whether fewer clients would help too. */
  readonly isShared: boolean;
}

interface RecordSizes {
  readonly keyBytes: number;
  readonly valueBytes: number;
}

/** Planning meets each workload once for every engine. */
const meanSizes = new WeakMap<Workload, RecordSizes>();

/** Returns the strictest limit that a batch exceeds, or else a multi-get. */
export function findCallExcess(
  load: CallLoad,
  workload: Workload,
  limits: BatchLimits,
  store: string,
): CallExcess | undefined {
  const { batch = 1, multiGet = 1 } = workload.access ?? {};
  if (batch === 1 && multiGet === 1) return undefined;
  const { keyBytes, valueBytes } = measureMeanSizes(workload);
  const { update, insert } = OperationKind;
  const hasPuts = workload.kinds.some((kind) => kind === update || kind === insert);
  const writeBytes = keyBytes + (hasPuts ? valueBytes : 0);
  const ofBatches = [
    ...listEngineLimits(batch, writeBytes, limits, store),
    ...listClientLimits("batch", batch, writeBytes, load),
  ];
  const ofReads = listClientLimits("multiGet", multiGet, keyBytes + valueBytes, load);
  return findStrictest(ofBatches, batch) ?? findStrictest(ofReads, multiGet);
}

function findStrictest(limits: readonly CallExcess[], size: number): CallExcess | undefined {
  const [strictest] = limits.toSorted((a, b) => a.sizeMax - b.sizeMax);
  return size > Math.max(1, strictest!.sizeMax) ? strictest : undefined;
}

function listEngineLimits(
  size: number,
  writeBytes: number,
  { maxBatchWrites = Infinity, maxBatchBytes = Infinity }: BatchLimits,
  store: string,
): CallExcess[] {
  const common = { setting: "batch", isShared: false } as const;
  return [
    {
      ...common,
      missing: `batches of ${formatCount(size)} writes`,
      limit: `${store} takes at most ${formatCount(maxBatchWrites)}`,
      sizeMax: maxBatchWrites,
    },
    {
      ...common,
      missing: `batches of ${formatBytes(size * writeBytes)}`,
      limit: `${store} takes at most ${formatBytes(maxBatchBytes)}`,
      sizeMax: Math.floor(maxBatchBytes / writeBytes),
    },
  ];
}

function listClientLimits(
  setting: CallExcess["setting"],
  size: number,
  recordBytes: number,
  { clients, memoryBytes = Infinity }: CallLoad,
): CallExcess[] {
  const common = { setting, isShared: clients > 1 };
  const calls = setting === "batch" ? "batches" : "multi-gets";
  const scope = clients > 1 ? ` for ${formatCount(clients)} clients together` : "";
  const ofBytes = `${calls} of ${formatBytes(clients * size * recordBytes)}${scope}`;
  return [
    {
      ...common,
      missing: `${calls} of ${formatCount(clients * size)} keys${scope}`,
      limit: `ringbench holds at most ${formatCount(IN_FLIGHT_KEYS_MAX)}`,
      sizeMax: Math.floor(IN_FLIGHT_KEYS_MAX / clients),
    },
    {
      ...common,
      missing: ofBytes,
      limit: `ringbench holds at most ${formatBytes(IN_FLIGHT_BYTES_MAX)}`,
      sizeMax: Math.floor(IN_FLIGHT_BYTES_MAX / clients / recordBytes),
    },
    {
      // A synchronous engine has only one call in flight.
      setting,
      isShared: false,
      missing: `${calls} of ${formatBytes(size * recordBytes)}`,
      limit: `the memory limit is ${formatBytes(memoryBytes)}`,
      sizeMax: Math.floor(memoryBytes / recordBytes),
    },
  ];
}

/** The largest size would overstate a call by far if sizes have a long tail. */
export function measureMeanSizes(workload: Workload): RecordSizes {
  const known = meanSizes.get(workload);
  if (known !== undefined) return known;
  const client = workload.loadClient(0, 1);
  const countMax = Math.max(1, Math.min(SAMPLED_RECORDS, workload.loadCount(0, 1)));
  const operation = newOperation();
  const totals = { count: 0, keyBytes: 0, valueBytes: 0 };
  while (totals.count < countMax && totals.valueBytes < SAMPLED_BYTES_MAX) {
    client.next(operation);
    totals.count++;
    totals.keyBytes += operation.key.length;
    totals.valueBytes += operation.value.length;
  }
  const { count, keyBytes, valueBytes } = totals;
  const sizes = { keyBytes: keyBytes / count, valueBytes: valueBytes / count };
  meanSizes.set(workload, sizes);
  return sizes;
}
