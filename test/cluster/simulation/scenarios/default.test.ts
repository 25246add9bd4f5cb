import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { guaranteesRegularReads } from "../../../../cluster/simulation/cluster/plan.ts";
import { defaultScenario } from "../../../../cluster/simulation/scenarios/default.ts";
import { hintsScenario } from "../../../../cluster/simulation/scenarios/hints.ts";
import { lateRetries } from "../../../../cluster/simulation/scenarios/late-retries.ts";
import { selectPlanSubset } from "../../../../cluster/simulation/shrink.ts";
import {
  drawPlan,
  type SimulationOptions,
  type SimulationResult,
} from "../../../../cluster/simulation/simulate.ts";
import { Random } from "../../../../workloads/random.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

const SHORT_MINUTES = 0.1;

function run(options: Partial<SimulationOptions>): Promise<SimulationResult> {
  return runScenario(defaultScenario, { seeds: [7], minutes: SHORT_MINUTES, ...options });
}

/**
 * A probe mark is a coverage label that counts how often a simulation reaches a code path. No
 * scenario reaches these two (a request that arrives during startup, and a failure to restore hints
 * to a new engine): a simulated node starts instantly, and its disk always has space for a few
 * hints.
 */
const UNREACHED_MARKS = [
  "a client came before the node was open",
  "hints could not be written again",
];

describe("the default scenario", () => {
  test("gives the same digest for one seed, and a different one for another", async () => {
    const first = await run({});
    expect(first).toEqual(await run({}));
    expect((await run({ seeds: [8] })).digest).not.toBe(first.digest);
  });

  test("violates no guarantee in short runs of a few seeds", async () => {
    const { violations, checked, operations, virtualHours } = await run({
      seeds: upTo(isNightly ? 8 : 4),
    });
    expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
    expect(operations / virtualHours / 3600).toBeGreaterThan(20);
    // The checkers that ran. "answers" checks the replicas that a response names, "many" multi-key
    // reads, "processes" unexpected errors, "regular" regular-register semantics, and "sessions"
    // session guarantees.
    expect(Object.keys(checked).sort()).toEqual([
      ...["answers", "convergence", "hints", "liveness", "lost-writes", "many", "processes"],
      ...["regular", "sessions", "siblings"],
    ]);
  });

  test("varies every setting across seeds", () => {
    const seen = new Map<string, Set<string>>();
    const add = (name: string, value: unknown): void => {
      seen.set(name, (seen.get(name) ?? new Set()).add(JSON.stringify(value)));
    };
    for (const seed of upTo(20)) {
      const { shape, nodes, faults } = drawPlan(
        defaultScenario,
        new Random(seed),
        SHORT_MINUTES,
      ) as never as {
        shape: Parameters<typeof guaranteesRegularReads>[0];
        nodes: { engine: string }[];
        faults: { kind: string }[];
      };
      const { keyspace, requestSettings, ringNodes } = shape;
      add("nodes", nodes.length);
      add("centres", new Set(ringNodes.map(({ dc }) => dc)).size);
      for (const { engine } of nodes) add("engines", engine);
      for (const n of Object.values(keyspace.replicas)) add("replicas", n);
      add("conflicts", keyspace.conflicts);
      add("quorum", keyspace.quorum);
      add("durability", keyspace.durability);
      add("repair", requestSettings.mode.repair);
      add("fanOut", requestSettings.mode.fanOut);
      add("pending", shape.pendingNode !== undefined);
      add("regular", guaranteesRegularReads(shape));
      if (requestSettings.write.level !== undefined)
        add("write level", requestSettings.write.level);
      if (requestSettings.read.level !== undefined) add("read level", requestSettings.read.level);
      for (const { kind } of faults) add("fault", kind);
    }
    const counts = Object.fromEntries([...seen].map(([name, values]) => [name, values.size]));
    expect(counts).toMatchObject({ centres: 3, engines: 3, conflicts: 3, quorum: 2, repair: 3 });
    expect(counts).toMatchObject({ fanOut: 2, pending: 2, regular: 2 });
    for (const name of ["durability", "nodes", "replicas", "write level", "read level"]) {
      expect(counts[name], name).toBeGreaterThan(2);
    }
    expect(counts.fault).toBeGreaterThan(12);
  });

  test("and two other scenarios list every probe mark in the production code", () => {
    const folders = ["", "replication", "versioning", "client"];
    const files = folders.flatMap((folder) => {
      const dir = path.join("cluster", folder);
      return fs.readdirSync(dir).map((name) => path.join(dir, name));
    });
    const found = new Set<string>();
    for (const file of files.filter((name) => name.endsWith(".ts"))) {
      const text = fs.readFileSync(file, "utf8");
      for (const [, site, name] of text.matchAll(/\.(mark|buggify)\(\s*"([^"]+)"/g)) {
        found.add(site === "buggify" ? `buggify ${name}` : name!);
      }
    }
    const listed = new Set([
      ...defaultScenario.marks!,
      ...hintsScenario.marks!,
      ...lateRetries.marks!,
      ...UNREACHED_MARKS,
    ]);
    expect([...found].sort()).toEqual([...listed].sort());
  });

  test.skipIf(!isNightly)(
    "shrinks a failing plan to a smaller one that fails the same checker (nightly)",
    async () => {
      // With this bug, a read waits for one replica too few. `kept` is the subset of the plan's
      // faults and operations that still fails.
      const planted = { seeds: [1], planted: "read-one-less" };
      const { violations } = await run({ ...planted, shrinkAttemptsMax: 6 });
      const { plan, kept, checker } = violations.find(
        (violation) => violation.checker === "answers",
      )!;
      const smaller = selectPlanSubset(plan, kept!);
      expect(smaller.operations.length).toBeLessThan(plan.operations.length / 10);
      const again = await run({ ...planted, kept: kept! });
      expect(again.violations.map((violation) => violation.checker)).toContain(checker);
    },
  );

  test.skipIf(!isNightly)(
    "passes 200 one-minute seeds, which reach every fault kind and mark (nightly)",
    async () => {
      let fewest = Number.POSITIVE_INFINITY;
      const { violations, faultsByKind, marks } = await run({
        seeds: upTo(200),
        minutes: 1,
        onSeed: (_seed, outcome) => {
          fewest = Math.min(fewest, outcome.operations);
        },
      });
      expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
      expect(fewest).toBeGreaterThanOrEqual(2000);
      expect(Object.keys(faultsByKind).length).toBeGreaterThanOrEqual(15);
      for (const [kind, count] of Object.entries(faultsByKind)) {
        expect(count, kind).toBeGreaterThanOrEqual(200);
      }
      const unreached = Object.entries(marks).filter(([, count]) => count === 0);
      expect(unreached).toEqual([]);
    },
  );
});
