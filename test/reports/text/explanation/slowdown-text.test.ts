// Checks the sentences on why a store is slower, with fixed profiles that have planted delays.

import { expect, test } from "vitest";
import type { Explanation, Layer } from "../../../../reports/model/explanation.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { reportHtml } from "../../../../reports/page/report-page.ts";
import { formatExplanations } from "../../../../reports/text/explanation/explanation-text.ts";
import {
  describeShortProfiles,
  describeSlowdowns,
} from "../../../../reports/text/explanation/slowdown-text.ts";
import { toPlainText } from "../../../../reports/text/layout/table.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { makeRace } from "../../race-fixture.ts";

/** Each stack is a list of `name|layer|file`, from the outside in. */
const STACKS = {
  loop: ["loop|harness|loop.ts"],
  get: ["get|engine|store.ts"],
  burn: ["get|engine|store.ts", "burnTime|engine|slow.mjs"],
  read: ["get|engine|store.ts", "readSync (node:fs)|engine", "read|native"],
  sync: ["fsyncSync (node:fs)|engine", "fsync|native", "(waiting in fsync)|waiting"],
  gc: ["(garbage collector)|gc"],
  addon: ["get|engine|store.ts", "(native call)|native"],
  probe: ["read (only with --explain)|harness|probes.ts", "readSync (node:fs)|harness"],
  core: ["(waiting for a core)|waiting"],
};

type Micros = Partial<Record<keyof typeof STACKS, number>>;
const BASE: Micros = { loop: 10, get: 30, read: 10 };

interface Store {
  /** The profile of the main thread. */
  readonly micros: Micros;
  /** The measured time per operation; by default, that of the profile. */
  readonly measuredUs?: number;
  readonly waitUs?: number;
  readonly sampleCount?: number;
  readonly over?: Partial<Row>;
}

function explain(engine: string, row: number, { micros, sampleCount = 4000 }: Store): Explanation {
  const frames: { parent: number; function: number; selfNs: number }[] = [];
  const functions = Object.entries(micros).flatMap(([key, us]) => {
    return STACKS[key as keyof Micros].map((text, i, stack) => {
      const [name, layer, file] = text.split("|") as [string, Layer, string?];
      const selfNs = i === stack.length - 1 ? us * 1e3 : 0;
      frames.push({ parent: i === 0 ? -1 : frames.length - 1, function: frames.length, selfNs });
      return { name, layer, selfNs, ...(file && { file, line: 2 }) };
    });
  });
  // Work in the background delays no operation by itself.
  const busy = [{ parent: -1, function: 0, selfNs: row * 1e6 }];
  const threads = [
    { name: "main", sampleCount, frames },
    { name: "worker 1", sampleCount, frames: busy },
  ];
  const layerNs = { harness: 1, engine: 1, cluster: 0, gc: 0, native: 0, waiting: 0 };
  const profile = { layerNs, functions, threads, hasInlining: true };
  const names = { row, label: engine, engine, benchmark: "workloada" };
  return { ...names, operations: 1e4, elapsedNs: 1e9, counters: {}, notes: [], profile };
}

function measure(slow: Store, fast: Store = { micros: BASE }, runs = 3): Result {
  const stores = Object.entries({ slow, fast });
  const rows = stores.flatMap(([engine, { micros, measuredUs, waitUs = 0, over }]) => {
    const us = measuredUs ?? Object.values(micros).reduce((sum, each) => sum + each);
    const settled = { ms: waitUs, opsPerSec: 1e6 / (us + waitUs) };
    return Array.from({ length: runs }, (_, i) => {
      return makeRow({ engine, run: i + 1, opsPerSec: 1e6 / us, over: { settled, ...over } });
    });
  });
  const explanations = stores.map(([engine, store], i) => explain(engine, i * runs, store));
  return makeResult(rows, { explanations });
}

const describe = (result: Result) =>
  describeSlowdowns(result)
    .join("\n")
    .replace(/\u202f/g, " ");
const PLANTED: Store = { micros: { ...BASE, read: 39, gc: 8, loop: 11 } };

test("names the planted delays with their sizes, and not the noise", () => {
  expect(describe(measure(PLANTED))).toBe(
    "workloada: slow takes 38.0 µs more per operation than fast; the profiles of the main " +
      "thread differ by 38.0 µs, with 29.0 µs more in reading files and " +
      "8.00 µs more in garbage collection.",
  );
});

test("names the function with a planted delay, and what offsets it", () => {
  expect(describe(measure({ micros: { ...BASE, burn: 40, read: 0 } }))).toContain(
    "40.0 µs more in the engine's JavaScript (above all burnTime, slow.mjs:2), " +
      "but 10.0 µs less in reading files.",
  );
});

test("a blocked sync counts as a sync, and the probes of the profiler do not count", () => {
  const text = describe(measure({ micros: { ...BASE, sync: 50, probe: 30 }, measuredUs: 100 }));
  expect(text).toContain("differ by 50.0 µs, with 50.0 µs more in syncing files.");
});

test("single runs establish no difference", () => {
  expect(describe(measure(PLANTED, undefined, 1))).toContain(
    "slow took 38.0 µs more per operation than fast in these runs (not a verdict);",
  );
});

test("the race of choose decides whether a difference is established", () => {
  const pair = { faster: "fast", slower: "slow", ratio: 2, ciPercent: [9, 99] as [number, number] };
  const race = (pairs: (typeof pair)[]) =>
    describe({ ...measure(PLANTED), choices: { workloada: { ...makeRace(), pairs } } });
  expect(race([])).toContain("not a verdict");
  expect(race([pair])).toContain("slow takes");
});

test("a part within the sampling error is not named", () => {
  const micros = { ...BASE, get: 35 };
  expect(describe(measure({ micros, sampleCount: 500 }))).toContain("within the sampling error");
  const many = { sampleCount: 1e5 };
  expect(describe(measure({ micros, ...many }, { micros: BASE, ...many }))).toContain(
    "5.00 µs more in",
  );
});

test.each([20, 51, 500])("profiles do not explain a run that took %i µs", (us) => {
  const text = describe(measure({ ...PLANTED, measuredUs: us }, undefined, 1));
  expect(text).toContain("the profiled runs did not reproduce that difference.");
});

test("native code is opaque, so the file calls of the other engine are no difference", () => {
  const native = (addon: number) => ({ micros: { loop: 10, addon } });
  expect(describe(measure(native(80)))).toContain(
    "with 40.0 µs more in the engine and its native code (the profiler cannot look into slow).",
  );
  expect(describe(measure({ micros: BASE }, native(20)))).toContain(
    "with 20.0 µs more in the engine and its native code (the profiler cannot look into fast).",
  );
});

test("names the wait for compactions after the run", () => {
  expect(describe(measure({ micros: BASE, waitUs: 25 }))).toMatch(
    /than fast; it waits 25.0 µs longer for compactions and syncs after the run\.$/,
  );
  expect(describe(measure({ ...PLANTED, waitUs: 25 }))).toMatch(/63.0 µs.+25.0 µs.+reading files/);
});

test("says that a lack of cores distorts the parts", () => {
  const text = describe(measure({ micros: { ...PLANTED.micros, core: 20 } }));
  expect(text).toContain("the cores were busy");
});

const NATIVE = { via: "driver", nativeClients: "threads" } as const;

test("layers that native clients hide are not shown as zero", () => {
  const result = measure(PLANTED);
  result.explanations![0]!.profile!.hasNativeClients = true;
  const lines = toPlainText(formatExplanations(result, 100));
  expect(lines).toMatch(/^slow +2\S*\sns( +1\S*\sns){2}( +–){3}$/m);
  expect(lines).toMatch(/^fast .*( +0\sns){3}$/m);
  expect(reportHtml([result]).match(/Waiting not measured/g)).toHaveLength(1);
});

test.each<[string, Store, Store?]>([
  ["an equivalent store", { micros: { ...BASE, get: 30.5 } }],
  ["a short profile", { ...PLANTED, sampleCount: 499 }],
  ["a short profile of the fastest store", PLANTED, { micros: BASE, sampleCount: 499 }],
  ["a store with native clients", { ...PLANTED, over: NATIVE }],
  ["a store behind one with native clients", PLANTED, { micros: BASE, over: NATIVE }],
  ["an unusable row", { ...PLANTED, over: { partial: true } }],
])("%s gets no sentence", (_, slow, fast) => {
  expect(describe(measure(slow, fast))).toBe("");
});

test("single runs with equal rates get no sentence", () => {
  expect(describe(measure({ micros: BASE }, undefined, 1))).toBe("");
});

test.each<Partial<Row>>([
  { cores: 2 },
  { loop: { kind: "open", ratePerSec: 1000, arrivals: "poisson" } as Row["loop"] },
])("the main thread does not limit a run with %j, so it gets no sentence", (over) => {
  expect(describe(measure({ ...PLANTED, over }, { micros: BASE, over }))).toBe("");
});

test("one warning names the short runs, and the operations that suffice for all", () => {
  const result = measure(PLANTED);
  expect(describeShortProfiles(result)).toEqual([]);
  result.explanations![0]!.operationsNeeded = 5000;
  result.explanations![1]!.operationsNeeded = 12_000;
  const warning = /too short to profile: slow, fast\. .*--operations 12000/;
  expect(toPlainText(formatExplanations(result, 100))).toMatch(warning);
  expect(reportHtml([result])).toMatch(warning);
  const advise = (name: string) =>
    describeShortProfiles({ ...result, command: ["ringbench", name] });
  expect(advise("ycsb")[0]).toContain("-p operationcount=12000");
  expect(advise("run")[0]).toContain('"operations: 12000"');
  result.explanations![0]!.benchmark = "readseq";
  expect(advise("engines")[0]).toMatch(/Use --records 5000 and --operations 12000\.$/);
});

test("the terminal and the report lead with the sentence", () => {
  const result = measure(PLANTED);
  expect(toPlainText(formatExplanations(result, 100)).split("\n")[2]).toContain("slow takes");
  expect(reportHtml([result])).toMatch(/<h2>Where the time goes<\/h2>\s*<p[^>]*>workloada: slow/);
});
