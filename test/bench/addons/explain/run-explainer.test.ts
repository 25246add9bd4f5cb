import { expect, test } from "vitest";
import { RunExplainer } from "../../../../bench/addons/explain/run-explainer.ts";
import type { RunOutcome } from "../../../../bench/measure/phase.ts";
import type { MeasuredStore } from "../../../../bench/measure/store.ts";

test.each([
  ["native clients", { nativeClients: "threads" }, false],
  ["a workload file", {}, true],
])("whether garbage collection can delay %s on a driver", async (_, fields, isCause) => {
  const store = { name: "fjall", durability: "os", stats: () => ({}) } as MeasuredStore;
  const clock = { now: () => 0 };
  const explainer = await RunExplainer.start({ store, clock, hasInlining: true, nodes: undefined });
  explainer.beginMeasurement();
  for (let ns = 0; ns < 1000; ns++) explainer.onOperation(ns, ns, ns + 1);
  explainer.endMeasurement();
  const outcome = { operations: 1000, elapsedNs: 1000, ...fields } as RunOutcome;
  const { explanation } = await explainer.stop(outcome);
  expect("gc" in explanation.tail!.causeNs).toBe(isCause);
});
