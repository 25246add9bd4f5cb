// Plans the workload of one question of `quorum`, and refuses those that cannot answer it.

import { isCatalogueName } from "../../../workloads/catalogue.ts";
import { WorkloadError } from "../../../workloads/errors.ts";
import { WRITE_READ } from "../../../workloads/patterns/steady.ts";
import { insertExpiryDeletes } from "../../../workloads/traces/expiries.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { makeWorkload } from "../../measure/shared-workload.ts";
import { findAccessProblem } from "../../plan/access.ts";
import { getSingleCombination, getSingleRun } from "../../plan/combinations.ts";
import { describeEmptiedStore } from "../../plan/emptied-store.ts";
import { findBatchProblem } from "../../plan/engine-limits.ts";
import { withModelDraw } from "../../plan/trace-timing.ts";
import type { Spec } from "../../spec/fields.ts";
import { expandData, expandTraffic } from "../../spec/traffic-fields.ts";
import { mergeSizes, parseWorkloadFlag, type WorkloadSource } from "../../spec/workload-source.ts";
import type { TraceCache } from "../../system/input/trace-source.ts";
import { loadWorkloadFiles } from "../../system/input/workload-file.ts";
import { UsageError } from "../../system/usage.ts";
import { toSharedWorkload } from "../../targets/run-target.ts";
import type { TargetKind } from "../../targets.ts";
import { isDatabase } from "../../targets.ts";
import { computeRateDefaults, countShortenedOperations, isShortened } from "./rate.ts";
import { DEFAULT_VALUE, QUORUM_FIELDS, type QuorumValues } from "./spec.ts";

interface WorkloadContext {
  readonly target: TargetKind;
  readonly traces: TraceCache;
  /** The longest latency that the limits allow, or that the network causes. */
  readonly expectedMs: number;
}

/** Rejects with UsageError or WorkloadError. */
export async function planWorkload(given: QuorumValues, context: WorkloadContext) {
  const mixed = expandTraffic(given as unknown as Spec, ["workload"]);
  const values = mixed as unknown as QuorumValues;
  const planned = await planWithDefaults(values, context, {});
  const { offer, workload } = planned.baseRun;
  if (offer.kind === "closed") {
    const run = { workload, target: context.target };
    const sizes = isShortened(run) && { operations: countShortenedOperations(run) };
    const fitted = sizes ? await planWithDefaults(values, context, sizes) : planned;
    return { ...fitted, clientsNeeded: undefined };
  }
  const needed = computeRateDefaults(offer.ratePerSec, context.expectedMs, context.target);
  const { clients, operations } = needed;
  // In some workloads each client owns records, so there must be more of them, or fewer clients.
  const records = Math.max(workload.records, clients);
  const fewer = Math.min(workload.records, clients);
  for (const sizes of [{ clients }, { clients, records }, { clients: fewer }]) {
    try {
      const fitted = await planWithDefaults(values, context, { operations, ...sizes });
      return { ...fitted, clientsNeeded: clients };
    } catch (error) {
      if (!(error instanceof WorkloadError)) throw error;
    }
  }
  return { ...(await planWithDefaults(values, context, { operations })), clientsNeeded: clients };
}

/** @param defaults sizes that apply unless the user or the workload's file sets them */
async function planWithDefaults(
  values: QuorumValues,
  { target, traces }: WorkloadContext,
  defaults: Readonly<Record<string, number>>,
) {
  const source = withTraceSizes(parseWorkloadFlag(values.workload, values.property), traces);
  checkSource(source, values);
  const { given, name, trace, properties } = source;
  const texts = Object.fromEntries(Object.entries(defaults).map(([key, n]) => [key, `${n}`]));
  const withDefaults = { ...source, sizes: { ...texts, ...source.sizes } };
  const own = { ...values, ...(values.data && { records: values.data }) };
  const sizes = mergeSizes([withDefaults], own);
  // A timed file without a number of operations lasts its time, as in YCSB.
  const isTimed = values.time ?? (source.sizes.operations ? undefined : sizes.time);
  const workload = { name, ...(trace !== undefined && { trace }) };
  const property = Object.entries(properties).map((entry) => entry.join("="));
  const sized = expandData({ ...sizes, ...values, property } as unknown as Spec, DEFAULT_VALUE);
  const part = QUORUM_FIELDS.readSettings(sized, { workload }, target);
  const { seed } = part;
  const run = getSingleRun(part, target);
  const loaded = source.kind === "trace" && traces.open(given).listKeysToLoad(run.clients);
  const records = loaded ? loaded.length : run.workload.records;
  const baseRun = withModelDraw({
    ...run,
    // If clients took turns, their number would decide how soon each reads its own write.
    ...(run.offer.kind === "open" &&
      name === WRITE_READ.name && { offer: { ...run.offer, schedule: "pool" as const } }),
    workload: {
      ...run.workload,
      records,
      warmupOperations: 0,
      ...(isTimed && !("operations" in values) && { operations: 0 }),
    },
  });
  await loadWorkloadFiles([name]);
  const sample = makeWorkload(toSharedWorkload({ ...baseRun, seed }), undefined, traces.open);
  const problem = findBatchProblem({ target }, sample, { atomicBatch: false }, "a cluster");
  if (problem !== undefined) throw new UsageError(`${problem}, which ${given} requires`);
  const emptied = describeEmptiedStore(sample, records, baseRun.workload.operations);
  if (emptied !== undefined) throw new WorkloadError("WORKLOAD_VALUE", emptied);
  const planned = { ...baseRun, target };
  const refusal = findAccessProblem(planned, sample, { atomicBatch: false }, "a cluster");
  if (refusal !== undefined) throw new UsageError(refusal.reason);
  if (isDatabase(target) && sample.kinds.includes(OperationKind.scan))
    throw new UsageError(`Cassandra cannot scan keys in order, which ${given} requires`);
  checkLimitedSides(values, sample.kinds, given);
  const notes = source.kind === "trace" ? insertExpiryDeletes(traces.open(given)).notes : [];
  const warnings = [...source.warnings, ...notes];
  return {
    baseRun,
    seed,
    part,
    source: { ...source, warnings },
    combination: getSingleCombination(part),
    hasBothSides: sample.kinds.some(isRead) && !sample.kinds.every(isRead),
  };
}

function isRead(kind: OperationKind): boolean {
  return kind === OperationKind.read || kind === OperationKind.scan;
}

/** Throws UsageError if the workload cannot show what the user asks for. */
function checkLimitedSides(values: QuorumValues, kinds: readonly OperationKind[], name: string) {
  const refuse = (flag: string, side: string) => {
    return new UsageError(`${name} has no ${side}; remove ${flag}, or choose another workload`);
  };
  if (values.readP99 !== undefined && !kinds.some(isRead)) throw refuse("--read-p99", "reads");
  if (values.writeP99 !== undefined && kinds.every(isRead)) throw refuse("--write-p99", "writes");
  if (values.conflicts !== "linearizable" || !kinds.includes(OperationKind.scan)) return;
  throw new UsageError(
    `a linearizable keyspace cannot scan, which ${name} needs; change --conflicts`,
  );
}

/** As in the other commands, the whole trace is replayed by default. */
function withTraceSizes(source: WorkloadSource, traces: TraceCache): WorkloadSource {
  if (source.kind !== "trace") return source;
  const { kinds, table } = insertExpiryDeletes(traces.open(source.given));
  return { ...source, sizes: { records: String(table.count), operations: String(kinds.length) } };
}

function checkSource(source: WorkloadSource, values: QuorumValues): void {
  const { given, kind, name } = source;
  if (kind === "name" && !isCatalogueName(name)) {
    throw new UsageError(
      `db_bench's ${name} does not measure reads and writes together, which a choice of R and W ` +
        "needs; use --workload workloada or mixgraph",
    );
  }
  const size = ["records", "data"].find((flag) => flag in values);
  if (kind === "trace" && size !== undefined)
    throw new UsageError(`the trace ${given} defines the records; remove --${size}`);
  if (kind !== "code") return;
  if ((values.readP99 ?? values.writeP99) !== undefined) {
    const flag = values.readP99 === undefined ? "--write-p99" : "--read-p99";
    throw new UsageError(`the steps of ${given} are timed as a whole; replace ${flag} with --p99`);
  }
  if (Number.parseFloat(values.staleness?.replace(",", ".") ?? "0") > 0) {
    throw new UsageError(
      `stale reads cannot be counted in the steps of ${given}; use --staleness 0, which ` +
        "overlapping quorums guarantee, or a trace as --workload",
    );
  }
}
