// The load model (open or closed loop), and the schedule of operations that follows from it.

import {
  type ArrivalTimes,
  ChangingArrivals,
  ClientSchedules,
  ConstantArrivals,
  type Dispatch,
  PoissonArrivals,
  SharedQueue,
} from "./schedule.ts";

/**
 * A ramp of the rate that starts with the first operation. After the ramp, the rate is constant.
 */
interface RateChange {
  readonly toPerSec: number;
  readonly overMs: number;
  /**
   * Number of equal steps, at least 2, starting at the initial rate. The default is a linear ramp.
   */
  readonly steps?: number;
}

/** Open loop: operations arrive at a given rate, however fast the store is. */
export interface OpenLoadModel {
  readonly kind: "open";
  readonly arrivals: "constant" | "poisson";
  readonly ratePerSec: number;
  /** Change of the rate, only with a shared schedule; the default is a constant rate. */
  readonly change?: RateChange;
  /**
   * One schedule for all clients, or one for each (YCSB's -target; constant rate only). A `pool` is
   * shared too, but reuses the client that became free last, so that spare clients have no effect.
   */
  readonly schedule: "shared" | "pool" | "client";
  /**
   * If present, operations arrive at the recorded times of a trace, this many times as fast.
   * `ratePerSec` is then their mean rate, and `arrivals` does not apply.
   */
  readonly speed?: number;
}

/**
 * Closed loop: a client sends when its previous operation completes, immediately or after a think
 * time.
 */
interface ClosedLoadModel {
  readonly kind: "closed";
  /** Think time in milliseconds, a positive integer. The default is no think time. */
  readonly thinkMs?: number;
}

export type LoadModel = ClosedLoadModel | OpenLoadModel;

export function createClosedLoadModel(thinkMs = 0): ClosedLoadModel {
  return { kind: "closed", ...(thinkMs > 0 && { thinkMs }) };
}

/** Returns the speed at which a trace is replayed in time; undefined for any other load. */
export function getReplaySpeed(model: LoadModel | undefined): number | undefined {
  return model?.kind === "open" ? model.speed : undefined;
}

/**
 * Returns the offered load: the operations per second that clients would send to a store with zero
 * latency.
 */
export function computeOfferedRate(model: LoadModel, clients: number): number {
  return model.kind === "open" ? model.ratePerSec : (1000 * clients) / (model.thinkMs ?? 0);
}

interface DispatchOptions {
  /** Time of the first operation. */
  readonly startNs: number;
  /** Number of operations per client, including the warm-up; Infinity if unlimited. */
  readonly quotas: readonly number[];
  readonly seed: number;
}

export function createDispatch(model: OpenLoadModel, options: DispatchOptions): Dispatch {
  const { ratePerSec } = model;
  const { startNs, quotas, seed } = options;
  const count = quotas.length;
  if (model.schedule !== "client") {
    const total = quotas.reduce((sum, quota) => sum + quota, 0);
    const arrivals = createArrivals(model, startNs, seed);
    return new SharedQueue(arrivals, count, total, model.schedule === "pool");
  }
  // YCSB starts throttled clients at a random time within their first period. Spacing them evenly
  // instead gives the requested total rate from the start.
  const startTimesNs = quotas.map((_, client) => startNs + (client * 1e9) / ratePerSec);
  return new ClientSchedules(startTimesNs, ratePerSec / count, quotas);
}

function createArrivals(model: OpenLoadModel, startNs: number, seed: number): ArrivalTimes {
  const { ratePerSec, change } = model;
  const createAtRate = (beginNs: number, rate: number): ArrivalTimes =>
    model.arrivals === "constant"
      ? new ConstantArrivals(beginNs, rate)
      : new PoissonArrivals(beginNs, rate, seed);
  if (change === undefined) return createAtRate(startNs, ratePerSec);
  // At one arrival per nanosecond, each due time equals an operation count, which is the input that
  // ChangingArrivals expects.
  return new ChangingArrivals(createAtRate(0, 1e9), startNs, ratePerSec, change);
}

export function scaleLoadModel(model: LoadModel, fraction: number): LoadModel {
  if (model.kind === "closed") return model;
  const { ratePerSec, change } = model;
  const changing = change && { change: { ...change, toPerSec: change.toPerSec * fraction } };
  return { ...model, ratePerSec: ratePerSec * fraction, ...changing };
}
