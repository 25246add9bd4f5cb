import { describe, expect, test } from "vitest";
import { newOperation } from "../../../bench/measure/target.ts";
import type { WorkloadOptions } from "../../../workloads/catalogue.ts";
import { Random } from "../../../workloads/random.ts";
import { createKeyDistributions } from "../../../workloads/steps/key-distributions.ts";
import type { StepContext, Store, Workload } from "../../../workloads/steps/public.ts";
import { StepWorkload } from "../../../workloads/steps/step-workload.ts";
import type { WorkloadClient } from "../../../workloads/workload.ts";

function create(definition: Workload, options: Partial<WorkloadOptions> = {}): StepWorkload {
  const defaults = { records: 100, operations: 0, valueBytes: 50, seed: 1, clients: 4 };
  return new StepWorkload("./a.ts", definition, { ...defaults, ...options });
}

/** Runs the next steps of a client, which must not call the store. */
function runSteps(client: WorkloadClient, count: number): unknown[] {
  const operation = newOperation();
  return Array.from({ length: count }, () => {
    client.next(operation);
    return operation.step!({} as Store);
  });
}

/** Defines a synchronous step, so that tests can read its result directly. */
function defineStep(read: (context: StepContext) => unknown, weight = 1) {
  return { weight, run: (_: Store, context: StepContext) => read(context) as Promise<unknown> };
}

test("steps are chosen by their weights, and never with the weight 0", () => {
  const steps = {
    a: defineStep(() => "a", 3),
    b: defineStep(() => "b"),
    c: defineStep(() => 0, 0),
  };
  const chosen = runSteps(create({ steps }).runClient(0, 1), 10_000);
  expect(new Set(chosen)).toEqual(new Set(["a", "b"]));
  expect(chosen.filter((name) => name === "a").length / 10_000).toBeCloseTo(0.75, 1);
});

test("a client's draws depend only on the seed and on its number", () => {
  const draw = ({ keys, random, client }: StepContext) => [
    client,
    keys.zipfian(),
    random.nextInt32(),
  ];
  const steps = { draw: defineStep(draw) };
  const run = (seed: number, client: number) =>
    runSteps(create({ steps }, { seed }).runClient(client, 4), 20);
  expect(run(1, 2)).toEqual(run(1, 2));
  expect(run(1, 2)).not.toEqual(run(2, 2));
  expect(run(1, 2).map((each) => (each as number[])[2])).not.toEqual(
    run(1, 3).map((each) => (each as number[])[2]),
  );
});

test("each record is loaded once and with the same data, however many clients load", () => {
  const load = (clients: number) => {
    const workload = create({
      steps: { a: defineStep(() => {}) },
      // The large value grows the pool, earlier or later depending on the order of the records.
      load: (_, record, { value, keys }) => {
        const bytes = Buffer.from(value(record === 1 ? 200_000 : 20).subarray(0, 20));
        return `${record} ${keys.uniform()} ${bytes}` as never;
      },
    });
    const indexes = Array.from({ length: clients }, (_, i) => i);
    return indexes
      .flatMap((i) => runSteps(workload.loadClient(i, clients), workload.loadCount(i, clients)))
      .sort();
  };
  expect(new Set(load(1)).size).toBe(100);
  expect(load(7)).toEqual(load(1));
});

describe("parameters", () => {
  const definition: Workload = {
    parameters: { size: 10, mode: "a", isHot: false },
    steps: { a: { ...defineStep(({ parameters }) => parameters), weight: (p) => Number(p.size) } },
  };

  test("are overridden by properties, and keep the type of their default", () => {
    const workload = create(definition, { properties: { size: "2.5", isHot: "true" } });
    expect(runSteps(workload.runClient(0, 1), 1)).toEqual([{ size: 2.5, mode: "a", isHot: true }]);
  });

  test.each([
    [{ sise: "1" }, 'did you mean "size"?'],
    [{ size: "many" }, 'property size: "many" is not a number'],
    [{ size: "-1" }, "steps.a.weight must return a number of at least 0, got -1"],
    [{ size: "0" }, "all steps have the weight 0"],
  ])("%o are refused", (properties, message) => {
    expect(() => create(definition, { properties })).toThrow(message);
  });
});

describe("key distributions", () => {
  const createKeys = () => createKeyDistributions(new Random(1), 1000, { next: 0, stride: 1 });
  const drawMany = (draw: () => number) => Array.from({ length: 20_000 }, () => draw());
  const share = (draw: () => number, test: (key: number) => boolean) =>
    drawMany(draw).filter(test).length / 20_000;
  const names = Object.keys(createKeys()) as (keyof ReturnType<typeof createKeys>)[];

  test.each(names)("%s covers the given count, and refuses an invalid one", (name) => {
    const keys = createKeys();
    expect(new Set(drawMany(() => keys[name](5)))).toEqual(new Set([0, 1, 2, 3, 4]));
    expect(() => keys[name](0)).toThrow("count must be an integer from 1 to 2^52, got 0");
  });

  test("have their shapes", () => {
    const { uniform, zipfian, latest, hotspot, exponential, sequential } = createKeys();
    expect(share(uniform, (key) => key < 200)).toBeCloseTo(0.2, 1);
    expect(share(hotspot, (key) => key < 200)).toBeCloseTo(0.8, 1);
    // The first of 1000 ranks has the probability 1 / zeta(1000, 0.99).
    expect(share(latest, (key) => key === 999)).toBeCloseTo(0.129, 1);
    const counts = [...Map.groupBy(drawMany(zipfian), (key) => key).values()];
    const [mostPopular] = counts.sort((a, b) => b.length - a.length);
    expect(mostPopular!.length / 20_000).toBeCloseTo(0.129, 1);
    expect(mostPopular![0]).not.toBe(0);
    const recent = () => exponential(1000, 0.1);
    expect(share(recent, (key) => key >= 900)).toBeCloseTo(0.95, 1);
    expect([sequential(2), sequential(2), sequential(2)]).toEqual([0, 1, 0]);
  });
});
