// Rows of a cluster in which n2 is killed at 1 s, returns at 3.4 s, and has caught up at 4.8 s.

import type { Row } from "../../reports/model/result.ts";
import type { Outage, Recovery } from "../../reports/model/row/recovery.ts";
import { makeRow, type RowOptions } from "./fixture.ts";

/** A field that is set to undefined is left out. */
export type OutageChanges = { [Name in keyof Outage]?: Outage[Name] | undefined };

export function makeOutage(changes: OutageChanges = {}): Outage {
  const outage = {
    ...{ kind: "kill", nodes: ["n2"], startMs: 1000, detectedMs: 2200, returnedMs: 3400 },
    ...{ drainedMs: 4000, caughtUpMs: 4800, observedUntilMs: 6000 },
    ...{ pendingHints: 0, deliveredHints: 3012, readRepairs: 40, antiEntropyRepairs: 0 },
  };
  return JSON.parse(JSON.stringify({ ...outage, ...changes }));
}

export function makeRecoveryRow(recovery: Partial<Recovery> = {}, options: RowOptions = {}): Row {
  const samples = [
    [0, 0, 0, 0],
    [1000, 0, 0, 0],
    [3400, 3012, 0, 0],
    [4000, 0, 3012, 40],
    [6250, 0, 3012, 40],
  ].map(([atMs = 0, pendingHints = 0, deliveredHints = 0, readRepairs = 0]) => {
    return { atMs, pendingHints, deliveredHints, readRepairs, antiEntropyRepairs: 0 };
  });
  const switches = { storesHints: true, schedulesAntiEntropy: true };
  return makeRow({
    engine: "memory",
    ...options,
    over: {
      target: "processes",
      cluster: { nodes: 3, n: 3, level: "QUORUM", conflicts: "dvv" },
      faults: [{ kind: "kill", of: ["n2"], atMs: 1000, forMs: 2000 }],
      recovery: { ...switches, samples, outages: [makeOutage()], ...recovery },
      ...options.over,
    },
  });
}
