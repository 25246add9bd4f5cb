import { describe, expect, test } from "vitest";
import { ClosedRateTime } from "../../../../bench/measure/loops/rate-time.ts";
import { Recorder } from "../../../../bench/measure/record/recorder.ts";
import { Outcome } from "../../../../bench/measure/target.ts";
import {
  computeOperationRate,
  isRequestName,
} from "../../../../reports/analysis/metrics/latencies.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { OperationKind } from "../../../../workloads/workload.ts";
import { makeCostProfile } from "../../../support/cost-profile.ts";
import { offerRate, simulate } from "../simulate.ts";

const SLOW_TAIL = { network: "ymmr", cluster: { write: { count: 3 } } } as const;

function computeCycleRate({ concurrency, latencyNs }: Row, thinkMs = 0): number {
  return (concurrency * 1e9) / (latencyNs!.mean + 1e6 * thinkMs);
}

function computeWallRate({ succeeded, elapsedNs }: Row): number {
  return (succeeded! * 1e9) / elapsedNs;
}

describe("a closed loop", () => {
  test.each([
    { workload: { operations: 500 } },
    { workload: { operations: 3000, warmupOperations: 300 } },
    { workload: { operations: 0, seconds: 0.3 } },
    { workload: { operations: 640 }, offer: { kind: "closed", thinkMs: 10 } as const },
  ])("with a slow tail has the rate that its mean cycle time implies: %j", async (load) => {
    const row = await simulate({ ...SLOW_TAIL, ...load });
    const expected = computeCycleRate(row, load.offer?.thinkMs);
    expect(computeWallRate(row)).toBeLessThan(0.7 * expected);
    expect(row.opsPerSec / expected).toBeCloseTo(1, 1);
    const requests = row.perOperation.filter(({ operation }) => isRequestName(operation));
    const rates = requests.map((each) => computeOperationRate(row, each) ?? 0);
    expect(rates.reduce((a, b) => a + b)).toBeCloseTo(row.opsPerSec);
  });

  test("counts an outage of all nodes in full", async () => {
    const faults = [{ kind: "pause", atMs: 2, forMs: 300, of: ["n1", "n2", "n3"] }] as const;
    const row = await simulate({ faults });
    expect(row.elapsedNs).toBeGreaterThan(300e6);
    expect(row.opsPerSec / computeWallRate(row)).toBeCloseTo(1, 1);
  });

  /** A saturated store answers once per millisecond, first to client 0 and then to client 1. */
  function serveInTurn(firstOutcome: Outcome, firstMs: number): number {
    const options = { latency: false, openLoop: false, startNs: 0, notFoundFails: false };
    const recorder = new Recorder(options);
    const rateTime = new ClosedRateTime(recorder, 2);
    for (const [outcome, endMs] of [
      [firstOutcome, firstMs],
      [Outcome.ok, firstMs + 100],
    ] as const) {
      for (let i = 0; i < 100; i++) recorder.record(OperationKind.read, outcome, 0, 0, 0);
      rateTime.onClientFinished(1e6 * endMs, 0);
    }
    return (1e9 * recorder.succeeded) / rateTime.computeNs(1e6 * (firstMs + 100));
  }

  test("stays within the capacity of a store that favours some clients", () => {
    expect(serveInTurn(Outcome.ok, 100)).toBeCloseTo(1000);
  });

  test("gains nothing from clients that fail at once", () => {
    expect(serveInTurn(Outcome.error, 0)).toBeCloseTo(1000);
  });
});

describe("an open loop", () => {
  test("keeps its rate despite slow last responses", async () => {
    const workload = { operations: 2000, warmupOperations: 500 };
    const row = await simulate({ ...SLOW_TAIL, workload, clients: 500, offer: offerRate(5000) });
    expect(computeWallRate(row)).toBeLessThan(4000);
    expect(row.opsPerSec / 5000).toBeCloseTo(1, 1);
  });

  test("does not reach a rate beyond capacity, however many clients send it", async () => {
    const load = { profile: makeCostProfile({ messageUs: 100 }), workload: { operations: 600 } };
    // A request makes the three nodes receive five messages, and an update takes two requests.
    const capacity = 3e6 / (1.5 * 5 * 100);
    const row = await simulate({ ...load, clients: 600, offer: offerRate(2 * capacity) });
    expect(row.opsPerSec).toBeLessThan(capacity);
  });

  test("counts an outage that lasts beyond the time limit", async () => {
    const faults = [{ kind: "pause", atMs: 200, forMs: 300, of: ["n1", "n2", "n3"] }] as const;
    const workload = { operations: 0, seconds: 0.4 };
    const row = await simulate({ faults, workload, clients: 4, offer: offerRate(1000) });
    expect(row.opsPerSec).toBeLessThan(550);
  });
});
