// Divides the load of a run into parts. Each part is plain data, from which one load generator
// builds its workload.

import { systemClock } from "../../engines/storage/machine.ts";
import { encodeBase64 } from "../../reports/hdr/codec.ts";
import type { Lane, Workload, WorkloadClient } from "../../workloads/workload.ts";
import { withSample } from "../measure/checks/checked-engine.ts";
import { KeySample, type SavedSample } from "../measure/checks/key-sample.ts";
import { scaleLoadModel } from "../measure/loops/load-model.ts";
import { divideOperations } from "../measure/loops/loop.ts";
import { type RunOptions, runPhase } from "../measure/phase.ts";
import { makeWorkload, type SharedWorkload } from "../measure/shared-workload.ts";
import type { MeasuredStore } from "../measure/store.ts";
import { systemTimer } from "../measure/time/timer.ts";
import { loadTraceReaders } from "../system/input/run-trace.ts";
import type { GeneratorPart } from "./merge-generators.ts";

export interface LoadPart {
  readonly workload: SharedWorkload;
  /** The index of this part's load generator, and the number of generators. */
  readonly lane: Lane;
  /** This part's range of logical clients, and the total number in the run. */
  readonly clients: { readonly first: number; readonly count: number; readonly all: number };
  /** The sample of the store's keys. It is absent if this part needs no check of its own. */
  readonly sample?: SavedSample | undefined;
  /** The options of the phase. `offer` is the load model: open or closed loop. */
  readonly phase: Pick<
    RunOptions,
    | ("operations" | "warmupOperations" | "latency" | "notFoundFails" | "maxSeconds" | "offer")
    | ("spin" | "keepsFailed" | "toleratesPauses")
  >;
}

/** Divides the clients among `count` generators, in order, and the operations among the clients. */
export function divideLoad(
  options: RunOptions<MeasuredStore>,
  workload: SharedWorkload,
  count: number,
): LoadPart[] {
  const { clients: all, operations, warmupOperations } = options;
  const { latency, notFoundFails, maxSeconds, offer, spin, keepsFailed } = options;
  const sample = options.sample?.fork();
  let next = 0;
  return divideOperations(all, count).map((clients, index) => {
    const first = next;
    next += clients;
    const countForPart = (total: number) => {
      const shares = divideOperations(total, all).slice(first, next);
      return shares.reduce((sum, quota) => sum + quota, 0);
    };
    return {
      workload,
      ...(sample && { sample }),
      lane: { index, count },
      clients: { first, count: clients, all },
      phase: {
        latency,
        notFoundFails,
        operations: countForPart(operations),
        warmupOperations: countForPart(warmupOperations),
        ...(maxSeconds === undefined ? {} : { maxSeconds }),
        ...(spin === true ? { spin } : {}),
        ...(keepsFailed === true ? { keepsFailed } : {}),
        ...(options.toleratesPauses && { toleratesPauses: true }),
        offer: scaleLoadModel(offer, clients / all),
      },
    };
  });
}

type LocalRunOptions = Pick<RunOptions<MeasuredStore>, "engine"> &
  Partial<
    Pick<
      RunOptions,
      "clock" | "timer" | "signal" | "watch" | "onProgress" | "status" | "warmupFinished" | "take"
    >
  >;

/**
 * Runs load parts on this thread. Clients continue their sequences across runs of the same
 * workload.
 */
export class PartRunner {
  readonly #running = new Map<string, { workload: Workload; runClients: WorkloadClient[] }>();

  /** Builds the workload and its clients, which may take some time. */
  async prepare({ workload: shared, lane, clients }: LoadPart) {
    const key = JSON.stringify(shared);
    const cached = this.#running.get(key);
    if (cached !== undefined) return cached;
    await loadTraceReaders([shared]);
    const workload = makeWorkload(shared, lane);
    const runClients = Array.from({ length: clients.count }, (_, i) => {
      return workload.runClient(clients.first + i, clients.all);
    });
    this.#running.set(key, { workload, runClients });
    return { workload, runClients };
  }

  async run(part: LoadPart, localOptions: LocalRunOptions): Promise<GeneratorPart> {
    const prepared = await this.prepare(part);
    const { engine } = localOptions;
    const isElsewhere = "isElsewhere" in engine;
    const sample = part.sample && new KeySample(part.sample, part.sample.isFresh !== true);
    sample?.fork();
    const before = performance.eventLoopUtilization();
    const { latencies, ...outcome } = await runPhase({
      clock: systemClock,
      timer: systemTimer,
      signal: new AbortController().signal,
      phase: "run",
      clients: part.clients.count,
      lane: part.lane,
      ...part.phase,
      ...localOptions,
      ...(sample && { engine: withSample(engine, sample) }),
      ...prepared,
    });
    const busy = performance.eventLoopUtilization(before).utilization;
    const encoded = latencies && encodeBase64(latencies);
    return { outcome, latencies: encoded, busy, isElsewhere, sample: sample?.report() };
  }
}
