// Rows of an open loop whose operations were sent late.

import type { Latency, Row } from "../../reports/model/result.ts";
import { makeRow } from "./fixture.ts";

export function createTail(p99: number): Latency {
  return { mean: p99 / 20, p50: 1000, p95: p99 / 2, p99, p999: p99, max: p99 };
}

/** @param generatorNs the part of the p99 that may be the generator's */
export function makeLateRow(p99: number, generatorNs: number, run = 1, engine = "lsm"): Row {
  const late = generatorNs > 0 && { generatorLatenessNs: createTail(generatorNs) };
  const load = { arrivals: "constant", ratePerSec: 1000, clients: 1, invalid: false } as const;
  const loop = { kind: "open", ...load, latenessNs: createTail(generatorNs), ...late } as const;
  return makeRow({ engine, run, loop, over: { latencyNs: createTail(p99 * (1 + run / 1000)) } });
}

export function makeLateRows(p99: number, generatorNs: number, runs = 10): Row[] {
  return Array.from({ length: runs }, (_, i) => makeLateRow(p99, generatorNs, i + 1));
}
