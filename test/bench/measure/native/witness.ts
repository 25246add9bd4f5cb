// Loads stores for the tests of native clients, and finds the results that they must have.

import { CheckedEngine } from "../../../../bench/measure/checks/checked-engine.ts";
import { KeySample } from "../../../../bench/measure/checks/key-sample.ts";
import { loadInBatches } from "../../../../bench/measure/load.ts";
import type { RunOptions, RunOutcome } from "../../../../bench/measure/phase.ts";
import { scanEngine } from "../../../../bench/measure/steps/backend.ts";
import { newOperation } from "../../../../bench/measure/target.ts";
import type { Engine } from "../../../../engines/engine.ts";
import type { Workload } from "../../../../workloads/workload.ts";
import { createPhase, type Faults, openForTest, run } from "./planted.ts";

export function countReturns({ perOperation }: RunOutcome) {
  return Object.fromEntries(perOperation.map(({ operation, returns }) => [operation, returns]));
}

export async function readContents(engine: Engine): Promise<string[][]> {
  const entries = await scanEngine(engine, { gte: new Uint8Array(0), limit: 1e6 });
  return entries.map(({ key, value }) => [key, value].map((it) => Buffer.from(it).toString("hex")));
}

/** Returns a store with the workload's records, and the sample that checks it. */
export async function load(name: string, workload: Workload, faults: Faults = {}) {
  const plain = await openForTest(name, faults);
  const sample = new KeySample({ salt: 1, mask: 0, beganEmpty: true, keys: [] }, false);
  await loadInBatches(createPhase(new CheckedEngine(plain, sample), workload));
  sample.beginRun();
  return { plain, sample, engine: new CheckedEngine(plain, sample) };
}

/** The witness: the loop in JavaScript makes the clients' operations one at a time on `lsm`. */
export async function runSerially(
  workload: Workload,
  clients: number,
  own: Partial<RunOptions> = {},
) {
  const { plain, engine } = await load("lsm", workload);
  const all = Array.from({ length: clients }, (_, i) => workload.runClient(i, clients));
  let count = 0;
  const inTurn = { next: (operation = newOperation()) => all[count++ % clients]!.next(operation) };
  const outcome = await run(engine, workload, { runClients: [inTurn], ...own });
  return { returns: countReturns(outcome), contents: await readContents(plain), plain };
}
