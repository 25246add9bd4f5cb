// Runs the db_bench suite on an instrumented engine, and checks how the engine is opened, emptied
// and filled, and which rows result.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Watch } from "../../../bench/measure/record/watch.ts";
import { StoreSession } from "../../../bench/measure/session.ts";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import { planRuns } from "../../../bench/plan/plan.ts";
import { executeRealTimeTrial } from "../../../bench/run/execute-run.ts";
import type { RunObserver } from "../../../bench/run/run-observer.ts";
import { parseExperiment } from "../../../bench/spec/experiment-file.ts";
import { DataDir } from "../../../bench/system/data-dir.ts";
import type { Capabilities } from "../../../engines/engine.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import type { Row } from "../../../reports/model/result.ts";
import { DB_BENCHMARK_NAMES } from "../../../workloads/db-bench/benchmarks.ts";
import { createModelModule } from "../../engines/conformance/model-module.ts";
import { planYamlLines } from "./plans.ts";

let parent = "";
let modules = "";

beforeAll(() => {
  modules = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-models-"));
  parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-suite-"));
});

afterAll(() => {
  expect(fs.readdirSync(parent)).toEqual([]);
  for (const dir of [parent, modules]) fs.rmSync(dir, { recursive: true });
});

interface SuiteOutcome {
  readonly rows: Row[];
  /** The durability levels at which the engine was opened, in order. */
  readonly opened: string[];
  /** The phase labels and skip messages that were reported as progress. */
  readonly labels: string[];
}

async function run(
  { benchmarks = DB_BENCHMARK_NAMES }: { readonly benchmarks?: readonly string[] },
  capabilities: Partial<Capabilities> = {},
  settle?: RunObserver["settle"],
): Promise<SuiteOutcome> {
  const supports = { ...createModelModule("none").supports, ...capabilities };
  const labels: string[] = [];
  const recordLabel = (label: string) => void labels.push(label);
  const progress = { begin: recordLabel, update() {}, end() {}, reportSkipped: recordLabel };
  const engine = writeInstrumentedModel(supports);
  const workload = { name: benchmarks, sequence: true, records: 2000, value: 100, warmup: 0 };
  // `null` supports every benchmark, so the file is valid even if the model skips some.
  const file = { engine: [engine, "null"], workload, cache: "1MiB", load: { clients: 1 } };
  const engines = new Map([
    [engine, supports],
    ["null", createModelModule("none").supports],
  ]);
  const plan = await planRuns(parseExperiment(JSON.stringify(file)), engines, parent);
  labels.push(...plan.leftOut.map((reason) => reason.replace(engine, "model")));
  const trial = plan.trials.find(({ runs }) => runs[0]!.engine === engine)!;
  const observer = { signal: new AbortController().signal, progress, ...(settle && { settle }) };
  const real = { clock: systemClock, timer: systemTimer, dataParent: parent };
  const rows: Row[] = [];
  for await (const row of executeRealTimeTrial({ runs: trial.runs }, observer, real))
    rows.push(row);
  return { rows, opened: openings.openedLevels.splice(0), labels };
}

/** This state is global because the engine module is loaded separately from this file. */
const openings = globalThis as unknown as { openedLevels: string[] };
openings.openedLevels = [];

let modelCount = 0;

/**
 * Writes an engine module that wraps the in-memory reference engine (the "model") and records the
 * durability level of each open. Returns its path.
 */
function writeInstrumentedModel(supports: Capabilities): string {
  const file = path.join(modules, `model-${++modelCount}.mjs`);
  const source = JSON.stringify(path.resolve("test/engines/conformance/model-module.ts"));
  fs.writeFileSync(
    file,
    `import { createModelModule } from ${source};
     const model = createModelModule("none");
     export const engine = { ...model, supports: ${JSON.stringify(supports)},
       open: (options) => {
         globalThis.openedLevels.push(options.durability);
         return model.open(options);
       } };`,
  );
  return file;
}

describe("the full suite", () => {
  let outcome: SuiteOutcome;
  const findRow = (name: string) => outcome.rows.find(({ benchmark }) => benchmark === name)!;

  beforeAll(async () => {
    outcome = await run({});
  });

  test("produces one row per benchmark, in the given order, without errors", () => {
    expect(outcome.rows.map(({ benchmark }) => benchmark)).toEqual(DB_BENCHMARK_NAMES);
    for (const row of outcome.rows) {
      expect(row.errors, row.benchmark).toBe(0);
      expect(row.partial, row.benchmark).toBe(false);
      expect(row.latencyNs!.max, row.benchmark).toBeGreaterThan(0);
    }
    expect(outcome.labels.filter((label) => / load$/.test(label))).toEqual([]);
  });

  test("runs the number of operations that each benchmark defines", () => {
    const operations = Object.fromEntries(
      outcome.rows.map((row) => [row.benchmark, row.operations]),
    );
    expect(operations).toMatchObject({ fillsync: 2, fillbatch: 2000, compact: 1, mixgraph: 2000 });
    expect(operations).toMatchObject({ readwhilewriting: 2000, deleterandom: 2000 });
    // A full scan sees the keys that fillrandom and overwrite wrote: 1 - e^-2 of the key range.
    expect(operations.readseq! / 2000).toBeCloseTo(1 - Math.exp(-2), 1);
    expect(operations.readreverse).toBe(operations.readseq);
  });

  test("runs fillsync at durability sync, with a note, and the rest as configured", () => {
    expect(findRow("fillsync").durability).toBe("sync");
    expect(findRow("fillsync").notes.join()).toMatch(
      /uses durability sync, although the run was configured with os/,
    );
    for (const { benchmark, durability } of outcome.rows.slice(1)) {
      expect(durability, benchmark).toBe("os");
    }
    expect(outcome.opened[0]).toBe("sync");
    expect(outcome.opened.slice(1).every((level) => level === "os")).toBe(true);
  });

  test("each row's engine statistics cover only its own benchmark", () => {
    const bytes = Object.fromEntries(
      outcome.rows.map(({ benchmark, stats }) => [benchmark, stats.userBytesWritten]),
    );
    expect(bytes).toMatchObject({ fillbatch: 2000 * 116, fillrandom: 2000 * 116 });
    expect(bytes).toMatchObject({ overwrite: 2000 * 116, readrandom: 0, readseq: 0, compact: 0 });
    // The bytes of the concurrent writer match the count in the row's note.
    const notes = findRow("readwhilewriting").notes.join();
    const [, count] = /overwrote ([\d,]+) keys/.exec(notes)!;
    expect(bytes.readwhilewriting).toBe(Number(count!.replaceAll(",", "")) * 116);
  });

  test("mixgraph reads, puts and scans, and counts what its gets found", () => {
    const kinds = new Map(findRow("mixgraph").perOperation.map((each) => [each.operation, each]));
    expect(kinds.get("READ")!.count / 2000).toBeCloseTo(0.83, 1);
    expect(kinds.get("UPDATE")!.count / 2000).toBeCloseTo(0.14, 1);
    expect(kinds.get("SCAN")!.count).toBeGreaterThan(20);
    const found = kinds.get("READ")!.returns.OK!;
    expect(findRow("mixgraph").notes).toContain(
      `${found} of ${kinds.get("READ")!.count} gets found`,
    );
  });
});

test("benchmarks that the engine does not support are skipped, with the reason", async () => {
  const limited = { scan: false, compact: false, durability: ["os"] as const };
  const { rows, labels } = await run({}, limited);
  const executed = rows.map(({ benchmark }) => benchmark);
  const skipped = DB_BENCHMARK_NAMES.filter((name) => !executed.includes(name as never));
  expect(skipped).toEqual([
    ...["fillsync", "readseq", "readreverse", "seekrandom", "mixgraph", "compact"],
  ]);
  expect(labels).toContain("compact requires compaction, which model does not support");
  expect(labels).toContain("mixgraph requires scans, which model does not support");
  expect(labels).toContain("fillsync requires durability sync, which model does not support");
});

test("the store is reloaded for reads after fillsync, which writes few keys", async () => {
  const { rows, labels } = await run({ benchmarks: ["fillsync", "readrandom", "readseq"] });
  expect(labels).toContain("model readrandom, loading");
  expect(rows[1]!.perOperation[0]!.returns).toEqual({ OK: 2000 });
  expect(rows[2]!.operations).toBe(2000);
});

test("a session reopens its engine on the same data at the requested durability", async () => {
  const model = createModelModule("none");
  const dataDir = new DataDir(parent);
  const watch = new Watch(systemClock);
  const common = { module: model, durability: "os", cacheBytes: 0, writeGrouping: "one" } as const;
  const session = new StoreSession({
    ...common,
    settings: {},
    dir: dataDir.emptyDir("model"),
    watch,
  });
  const key = new Uint8Array([1]);
  const first = await session.getEngine();
  await first.put(key, key);
  expect(first.durability).toBe("os");
  expect(await session.getEngine()).toBe(first);
  const synced = await session.getEngine("sync");
  expect(synced.durability).toBe("sync");
  expect(await synced.get(key)).toEqual(key);
  expect((await session.getEngine()).durability).toBe("os");
  await session.close();
  dataDir.close();
});

test("benchmarks wait for compactions, except right before and after readafterwrites", async () => {
  const calls: string[] = [];
  const benchmarks = ["fillrandom", "readafterwrites", "readrandom"];
  await run({ benchmarks }, {}, async (_engine, isUnsettled) => {
    calls.push(isUnsettled === true ? "unsettled" : "settled");
    return undefined;
  });
  expect(calls).toEqual(["settled", "unsettled", "unsettled", "settled", "settled", "settled"]);
});

test.each([
  ["workload: {name: readrandom, records: 0}", "must be at least 1"],
  ["workload: readrandm", 'did you mean "readrandom"?'],
])("%s is rejected before anything runs", async (line, message) => {
  await expect(planYamlLines(line)).rejects.toThrow(message);
});
