import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { buildChoice } from "../../../../../bench/methods/choose/choice/choice.ts";
import { measureRounds } from "../../../../../bench/methods/choose/race/measure.ts";
import {
  listResultRows,
  SideBySide,
  type SideBySideOptions,
} from "../../../../../bench/methods/choose/race/trials.ts";
import { stopAfter } from "../../../../../bench/run/scheduler.ts";
import { measureDiskUsage } from "../../../../../bench/system/data-files.ts";
import { DISK_BYTES } from "../../../../../reports/analysis/metrics/metrics.ts";
import { choiceSchema } from "../../../../../reports/model/choice.ts";
import { formatChoice } from "../../../../../reports/text/choice/format-choice.ts";
import { toPlainText } from "../../../../../reports/text/layout/table.ts";
import { hasGnuDd, hasProc } from "../../../../skips/skips.ts";
import { createHost, withFlags } from "../../../../support/side-by-side.ts";

// Tests `SideBySide`, which compares real engines in rounds of one trial each. A record's `starts`
// are its trials, and a "choice" is the ranking and recommendation that is built from them.

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-side-"));
const CHURN = {
  readproportion: "60",
  updateproportion: "10",
  insertproportion: "20",
  deleteproportion: "10",
};
const OPTIONS: SideBySideOptions = {
  engines: [
    { name: "hashlog", engine: "hashlog", settings: {} },
    { name: "broken", engine: "lsm", settings: { noSuchSetting: 1 } },
    { name: "memory", engine: "memory", settings: {} },
  ],
  workloads: [{ name: "mix", records: 500, valueBytes: 100, properties: CHURN }],
  shape: { warmupSeconds: 0.1, seconds: 0.2 },
  ...withFlags({ clients: 4 }),
  durability: "os",
  cacheBytes: 2 ** 20,
  seed: 1,
  dir,
  ...createHost(),
};
let run: SideBySide;
const labels: string[] = [];

function recordLabels(into: string[]) {
  return createHost({ emit: (event) => event.type === "phase-start" && into.push(event.label) });
}

beforeAll(async () => {
  run = new SideBySide({ ...OPTIONS, ...recordLabels(labels), continuesStores: true });
  await run.load();
  await run.runRounds(stopAfter(2));
});
afterAll(async () => {
  await run.close();
  fs.rmSync(dir, { recursive: true });
});

test("each trial finds the records that the previous trial wrote before kill -9", async () => {
  const [hashlog] = run.records;
  expect(hashlog!.failure).toBeUndefined();
  expect(run.getStore(hashlog!).changes!.inserted).toBeGreaterThan(0);
  for (const { rows } of hashlog!.starts) {
    const { errors, perOperation } = rows.get("mix")!;
    expect(errors).toBe(0);
    // Nothing is missing: each read found its record.
    const read = perOperation.find(({ operation }) => operation === "READ");
    expect(read!.returns).toEqual({ OK: read!.count });
  }
});

test("the choice shows the median disk size and reopen time of the measured rows", () => {
  const { rows } = buildChoice(run.records, { workload: "mix" });
  const shown = rows.find(({ engine }) => engine === "hashlog")!;
  const measured = listResultRows(run.records.slice(0, 1), ["mix"]);
  const { diskBytes, reservedDiskBytes = 0 } = measured.at(-1)!.stats;
  const { usedBytes } = measureDiskUsage(path.join(dir, "hashlog"));
  expect(Number(diskBytes) + Number(reservedDiskBytes)).toBe(usedBytes);
  expect(shown.diskBytes).toBe(
    (DISK_BYTES.read(measured[0]!)! + DISK_BYTES.read(measured[1]!)!) / 2,
  );
  expect(shown.reopenMs).toBeCloseTo((measured[0]!.reopenMs! + measured[1]!.reopenMs!) / 2);
});

test("every trial finds the records that two threads inserted at different speeds", async () => {
  const properties = { readproportion: "50", insertproportion: "50", skew: "0" };
  const shared = new SideBySide({
    ...OPTIONS,
    engines: [{ name: "shared", engine: "hashlog", settings: {} }],
    workloads: [{ name: "mix", records: 10, valueBytes: 100, properties }],
    // One thread runs two clients, and the other thread runs one.
    ...withFlags({ clients: 3, cores: 2 }),
  });
  await shared.load();
  await shared.runRounds(stopAfter(1));
  await shared.close();
  const { perOperation } = shared.records[0]!.starts[0]!.rows.get("mix")!;
  const read = perOperation.find(({ operation }) => operation === "READ");
  expect(read!.returns).toEqual({ OK: read!.count });
});

// The null engine has no files, so it is measured normally and is not marked as cold.
test.skipIf(!hasGnuDd())("a cold start has no warm-up (needs GNU dd)", async () => {
  const engines = ["lsm", "null"].map((name) => ({
    name: `${name} cold`,
    engine: name,
    settings: {},
  }));
  const flags = withFlags({ clients: 4, waitForCompactions: true }, { cold: true });
  const cold = new SideBySide({ ...OPTIONS, engines, ...flags });
  await cold.load();
  await cold.runRounds(stopAfter(1));
  await cold.close();
  const rows = cold.records.map(({ starts }) => starts[0]!.rows.get("mix")!);
  expect(rows.map(({ waitForCompactions }) => waitForCompactions)).toEqual([true, true]);
  expect(rows.map((row) => [row.cold, row.notes])).toEqual([
    [true, [expect.stringMatching(/\bcold\b/)]],
    [undefined, [expect.stringContaining("did not wait for compactions")]],
  ]);
});

test("progress names the engine that is loaded, and then each trial", () => {
  expect(labels).toEqual([
    "loading 1 of 3: hashlog",
    "loading 2 of 3: broken",
    "loading 3 of 3: memory",
    "trial 1: memory",
    "trial 1: hashlog",
    "trial 2: hashlog",
    "trial 2: memory",
  ]);
});

test("reuses a store that an earlier command kept, without loading it again", async () => {
  const { changes } = run.getStore(run.records[0]!);
  const kept = { dir: path.join(dir, "hashlog"), changes: changes! };
  const shown: string[] = [];
  const later = new SideBySide({
    ...OPTIONS,
    engines: [{ ...OPTIONS.engines[0]!, kept }],
    ...recordLabels(shown),
  });
  await later.load();
  await later.runRounds(stopAfter(1));
  await later.close();
  expect(shown).toEqual(["trial 1: hashlog"]);
  const { perOperation } = later.records[0]!.starts[0]!.rows.get("mix")!;
  const read = perOperation.find(({ operation }) => operation === "READ");
  expect(read!.returns).toEqual({ OK: read!.count });
});

test("an engine that cannot run reports why, and the other engines continue", () => {
  const { rows, answer } = buildChoice(run.records, { workload: "mix" });
  expect(rows.find(({ engine }) => engine === "broken")!.failure).toContain("noSuchSetting");
  expect(answer.engines.length).toBeGreaterThan(0);
});

test("the choice matches its schema, and its text names each engine", async () => {
  const choice = buildChoice(run.records, { workload: "mix" });
  expect(choiceSchema.strict().parse(choice)).toEqual(choice);
  const text = toPlainText(formatChoice(choice));
  for (const name of ["hashlog", "memory", "broken"]) expect(text).toContain(name);
  const rows = listResultRows(run.records, ["mix"]);
  expect(rows.map(({ engine, run }) => `${engine} ${run}`)).toEqual([
    ...["hashlog 1", "hashlog 2", "memory 1", "memory 2"],
  ]);
  for (const row of rows) expect(row.operations).toBe(sumCounts(row.perOperation));
});

test("the measurement ends when no engine is left", async () => {
  const failing = new SideBySide({ ...OPTIONS, engines: [OPTIONS.engines[1]!] });
  await failing.load();
  const options = { seconds: 60, spend: () => 0, isDecided: () => false };
  expect((await measureRounds(failing, options)).rounds).toBe(0);
  await failing.close();
  expect(buildChoice(failing.records, { workload: "mix" }).answer.engines).toEqual([]);
});

test("no process is left running after close", async () => {
  await run.close();
  const commands = listCommandLines();
  expect(commands.filter((command) => command.includes(dir))).toEqual([]);
});

function sumCounts(operations: readonly { operation: string; count: number }[]): number {
  return operations.reduce((sum, { count }) => sum + count, 0);
}

/**
 * Lists the command lines of all processes. Small Linux images have no `ps`, and macOS has no
 * /proc.
 */
function listCommandLines(): string[] {
  if (!hasProc())
    return execFileSync("ps", ["-Aww", "-o", "args="], { encoding: "utf8" }).split("\n");
  return fs
    .readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map((id) => readCommandLine(id));
}

function readCommandLine(id: string): string {
  try {
    return fs.readFileSync(`/proc/${id}/cmdline`, "utf8");
  } catch {
    return "";
  }
}
