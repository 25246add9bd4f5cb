// Tests the explanation of a regression with seeded synthetic profiles, from a machine whose speed
// varies twofold between processes, and with versions that cannot be profiled.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { explainVersions } from "../../../../../bench/addons/explain/gate/explanation.ts";
import { formatExplanationMarkdown } from "../../../../../bench/addons/explain/gate/format.ts";
import {
  findSuspects,
  resolveInlining,
  type Sample,
} from "../../../../../bench/addons/explain/gate/suspects.ts";
import { Random } from "../../../../../workloads/random.ts";

const TIMES_NS = { get: 150, hash: 50, builtIn: 50, a: 300, b: 200, c: 100, d: 100, e: 50 };

interface Version {
  readonly timesNs?: Partial<typeof TIMES_NS>;
  /** The probability that a process inlines `hash` into `get`. */
  readonly inlining?: number;
  readonly syncs?: number;
}

/** `get` calls `hash`, and `a` calls a built-in function. */
function createSample(random: Random, { timesNs, inlining = 0, syncs = 1 }: Version): Sample {
  const times = { ...TIMES_NS, ...timesNs };
  if (random.nextDouble() < inlining)
    Object.assign(times, { get: times.get + times.hash, hash: 0 });
  const { builtIn, ...own } = times;
  const slowness = 1 + random.nextDouble();
  const functions = Object.entries({ ...own, builtIn }).map(([name, timeNs]) => ({
    name,
    ...(name !== "builtIn" && { file: "engine.ts", line: 1 + random.nextBelow(9) }),
    layer: "engine" as const,
    selfNs: timeNs * slowness * (0.85 + 0.3 * random.nextDouble()),
  }));
  const frames = functions.map(({ name, selfNs }, index) => {
    return { parent: { hash: 0, builtIn: 2 }[name] ?? -1, function: index, selfNs };
  });
  const layerNs = { harness: 0, engine: 0, cluster: 0, gc: 0, native: 0, waiting: 0 };
  const threads = [{ name: "main", sampleCount: 1000, frames }];
  return {
    profile: { layerNs, functions, threads, hasInlining: inlining > 0 },
    counters: { syncs },
  };
}

function createSets(seed: number, base: Version, head: Version) {
  const random = new Random(seed);
  const draw = (version: Version) => Array.from({ length: 8 }, () => createSample(random, version));
  return [{ label: "lsm readrandom", base: draw(base), head: draw(head) }];
}

/** Counts in how many of 200 gates the first suspect has this name, or any name. */
function countFirst(base: Version, head: Version, name?: string): number {
  const firsts = Array.from({ length: 200 }, (_, seed) => {
    return findSuspects(createSets(seed, base, head), 0.005).suspects[0];
  });
  return firsts.filter((first) => first && first.name === (name ?? first.name)).length;
}

test.each([0, 0.5])(
  "equal versions have a suspect in at most 2 of 200 gates (inlining %d)",
  (inlining) => {
    expect(countFirst({ inlining }, { inlining })).toBeLessThanOrEqual(2);
  },
);

test("finds a slowdown of 15 %, and charges a built-in function to its caller", () => {
  expect(countFirst({}, { timesNs: { c: 250 } }, "c")).toBeGreaterThan(190);
  expect(countFirst({}, { timesNs: { builtIn: 200 } }, "a")).toBeGreaterThan(170);
});

test("does not name a function whose share rose because another became faster", () => {
  expect(countFirst({}, { timesNs: { a: 10 } })).toBeLessThan(20);
});

test("names a counter that rose, but not one that fell", () => {
  const find = (syncs: number) => findSuspects(createSets(1, {}, { syncs }), 0.005).counters;
  expect(find(2)).toMatchObject([{ name: "syncs", base: 1, head: 2 }]);
  expect(find(0.5)).toEqual([]);
});

test("names an inlined callee only if it accounts for the rise", () => {
  const resolve = (timesNs: Partial<typeof TIMES_NS>) => {
    const { suspects } = findSuspects(
      createSets(1, { inlining: 1 }, { timesNs, inlining: 1 }),
      0.005,
    );
    return resolveInlining(suspects, createSets(2, {}, { timesNs }));
  };
  expect(resolve({ hash: 200 })).toMatchObject([{ name: "hash", inlinedInto: { name: "get" } }]);
  expect(resolve({ get: 300 }).map((rise) => [rise.name, rise.inlinedInto])).toEqual([
    ["get", undefined],
  ]);
});

test("a version that fails is not profiled, and an interrupt becomes a note", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-suspects-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  const program = path.join(dir, "failing.js");
  fs.writeFileSync(program, `console.error("planted"); process.exitCode = 70;`);
  const version = { dir, program, args: ["engines"], env: {} };
  const versions = { base: version, head: version };
  expect((await explainVersions({ versions })).explanation).toMatchObject({
    outcome: "not profiled",
    notes: [expect.stringMatching(/^Profiling stopped: .* exited with code 70 .*planted/)],
  });
  const { explanation } = await explainVersions({ versions, signal: AbortSignal.abort() });
  expect(explanation.notes).toEqual(["Profiling was interrupted."]);
});

test("names stay text in Markdown", () => {
  const suspect = { name: "<b>[x](y)", file: "a_b.js", line: 3, label: "l", baseNs: 1, headNs: 2 };
  const suspects = [{ ...suspect, kind: "function" as const, p: 0 }];
  const explanation = { outcome: "found" as const, samples: 8, suspects, counters: [], notes: [] };
  expect(formatExplanationMarkdown(explanation)).toContain("1. &lt;b&gt;\\[x\\](y) (a\\_b.js:3)");
});

type ExactFunction = readonly [name: string, timeNs: number, line?: number];

/** Compares versions on a machine of constant speed. */
function findExactly(base: readonly ExactFunction[], head: readonly ExactFunction[], seed = 1) {
  const random = new Random(seed);
  const draw = (given: readonly ExactFunction[]) =>
    Array.from({ length: 8 }, (): Sample => {
      const functions = given.map(([name, timeNs, line = 1]) => {
        const selfNs = timeNs * (0.97 + 0.06 * random.nextDouble());
        return { name, file: "engine.ts", line, layer: "engine" as const, selfNs };
      });
      const frames = functions.map(({ selfNs }, index) => ({
        parent: -1,
        function: index,
        selfNs,
      }));
      const threads = [{ name: "main", sampleCount: 1000, frames }];
      return { profile: { ...createSample(random, {}).profile, functions, threads }, counters: {} };
    });
  return findSuspects([{ label: "", base: draw(base), head: draw(head) }], 0.005).suspects;
}

const listFunctions = (timeNs: number, ...names: string[]) =>
  names.map((name): ExactFunction => [name, timeNs]);

test("a change of most functions is not mistaken for the speed of the machine", () => {
  const version = (timeNs: number) => [
    ...listFunctions(timeNs, "a", "b", "c"),
    ...listFunctions(400, "same", "other"),
  ];
  const slower = findExactly(version(200), version(400));
  expect(slower.map(({ name }) => name).sort()).toEqual(["a", "b", "c"]);
  const seeds = Array.from({ length: 20 }, (_, seed) => seed);
  expect(seeds.flatMap((seed) => findExactly(version(200), version(100), seed))).toEqual([]);
});

test("a renamed function ranks last, and functions of one name keep their lines", () => {
  const others = listFunctions(200, "x", "y", "z");
  expect(
    findExactly(
      [...others, ["old", 400], ["(anonymous)", 500, 10], ["(anonymous)", 50, 90]],
      [...others, ["new", 400], ["(anonymous)", 500, 10], ["(anonymous)", 250, 90]],
    ),
  ).toMatchObject([
    { name: "(anonymous)", line: 10, otherLines: [90] },
    { name: "new", replaces: "old" },
  ]);
});
