// Tests the code around simulation runs: interruption, plans (the faults and operations of a seed)
// with an operation removed, and reporting.

import { expect, test } from "vitest";
import { buildSimDocument, formatSimDocument } from "../../../bench/addons/sim/document.ts";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import type { HistoryEvent } from "../../../cluster/checking/history.ts";
import { checkRequestLiveness } from "../../../cluster/simulation/checkers/liveness.ts";
import type { ClusterPlan } from "../../../cluster/simulation/cluster/plan.ts";
import type { Scenario } from "../../../cluster/simulation/scenario.ts";
import { registerScenario } from "../../../cluster/simulation/scenarios/register.ts";
import { drawPlan } from "../../../cluster/simulation/simulate.ts";
import { Random } from "../../../workloads/random.ts";
import { runScenario } from "./run-scenario.ts";

test("an interrupted run stops at once, and its seed is not counted", async () => {
  const reachedTimesMs: number[] = [];
  const checkedSeeds: number[] = [];
  let shouldStop = false;
  const { seeds, violations } = await runScenario(registerScenario, {
    seeds: [7, 8, 9],
    minutes: 0.2,
    onSeed: (seed) => checkedSeeds.push(seed),
    onTime: (seed, virtualMs) => {
      if (seed === 8) reachedTimesMs.push(virtualMs);
      shouldStop = seed === 8 && virtualMs > 2000;
    },
    isInterrupted: () => shouldStop,
  });
  expect({ seeds, checkedSeeds, violations }).toEqual({
    seeds: 1,
    checkedSeeds: [7],
    violations: [],
  });
  expect(reachedTimesMs.at(-1)).toBeLessThan(12_000);
  expect(reachedTimesMs).toEqual([...reachedTimesMs].sort((a, b) => a - b));
});

test("a signal that arrives while the checkers run is handled before the next seed", async () => {
  let isSignalled = false;
  const startedSeeds = new Set<number>();
  const scenario: Scenario = {
    ...registerScenario,
    run: async (...args) => {
      const outcome = await registerScenario.run(...args);
      // Like a real signal, this is delivered in the next event-loop tick.
      systemTimer.nextTurn(() => {
        isSignalled = true;
      });
      return outcome;
    },
  };
  const { seeds } = await runScenario(scenario, {
    seeds: [7, 8, 9],
    minutes: 0.02,
    isInterrupted: () => isSignalled,
    createRandom: (seed) => {
      startedSeeds.add(seed);
      return new Random(seed);
    },
  });
  expect({ seeds, begun: [...startedSeeds] }).toEqual({ seeds: 1, begun: [7] });
});

test("removing an operation does not change the random choices of the others", async () => {
  const plan = drawPlan(registerScenario, new Random(7), 0.05) as ClusterPlan;
  const listRequests = async (operations: ClusterPlan["operations"]) => {
    const random = new Random(7).split("run");
    const { history } = await registerScenario.run({ ...plan, faults: [], operations }, random, "");
    const first = history.filter(({ type, session }) => type === "invoke" && session === "s0");
    return first.map(({ f, key }) => `${f} ${key}`);
  };
  const allRequests = await listRequests(plan.operations);
  expect(allRequests.length).toBeGreaterThan(10);
  const removedIndex = plan.operations.findIndex(({ session }) => session === 0);
  expect(await listRequests(plan.operations.toSpliced(removedIndex, 1))).toEqual(
    allRequests.slice(1),
  );
});

test("a run that throws is reported as a violation, and later seeds still run", async () => {
  const scenario: Scenario = {
    ...registerScenario,
    run: (plan, random, planted) => {
      if (plan.nodes.length === nodeCountOfSeed8) throw new Error("a checker failed");
      return registerScenario.run(plan, random, planted);
    },
  };
  const nodeCountOfSeed8 = drawPlan(scenario, new Random(8), 0.02).nodes.length;
  const options = { seeds: [7, 8, 9], minutes: 0.02 };
  const { seeds, violations } = await runScenario(scenario, options);
  expect(seeds).toBe(3);
  // The "processes" checker reports unexpected errors.
  expect(violations.map(({ seed, checker }) => [seed, checker])).toEqual([[8, "processes"]]);
  expect(violations[0]!.message).toContain("a checker failed");
});

test("a liveness violation names the session of the request", () => {
  const event = { index: 0, time: 5e6, process: 0, type: "invoke", f: "get", key: "k" } as const;
  const getMessage = (overrides: Partial<HistoryEvent>): string =>
    checkRequestLiveness([{ ...event, ...overrides }], 1).violations[0]!.message;
  expect(getMessage({ session: "s1" })).toContain("sent by s1 at 5 ms");
});

test("seeds without a successful read during the faults are reported", async () => {
  let seeds = 0;
  const scenario: Scenario = {
    ...registerScenario,
    draw: (random, virtualMs) => {
      const plan = { ...registerScenario.draw(random, virtualMs), faults: [] };
      if (++seeds !== 2) return plan;
      const kill = { kind: "kill", atMs: 1, forMs: virtualMs - 1 } as const;
      return { ...plan, faults: plan.nodes.map(({ id }) => ({ ...kill, node: id })) };
    },
  };
  const task = { firstSeed: 7, seeds: 3, minutes: 0.02, planted: undefined };
  const result = await runScenario(scenario, { seeds: [7, 8, 9], minutes: task.minutes });
  const document = buildSimDocument(scenario, result, {
    realSeconds: 1,
    command: "",
    flags: "",
    task,
  });
  expect(document.seedsWithoutReads).toEqual([8]);
  expect(formatSimDocument(document)).toContain(
    "untested    1 of 3 seeds had no successful read during the faults (seed 8)",
  );
});
