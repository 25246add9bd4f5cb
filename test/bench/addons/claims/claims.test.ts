// Tests the claims of an experiment file end to end, from the command line to the exit code. A
// claim is an assertion about the results: "r=2 staleReads < 1 %" selects the rows with R = 2 and
// bounds a metric, and "safe p99 > fast" compares a metric between two named settings.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { isDeepStrictEqual } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import { computeWilsonInterval } from "../../../../bench/staleness/confidence.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { writeEngineVariant } from "../../../support/changed-engine.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { withOneDataSet } from "../../cli/one-data-set.ts";
import { cli, cliWith, fakeCli, inProcessCli } from "../../cli/run-cli.ts";

let dir: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-claims-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function writeExperiment(name: string, claims: readonly string[]): string {
  const file = path.join(dir, name);
  // Virtual time has no noise, so a single run of each setting is conclusive.
  const lines = [
    "target: sim",
    "engine: memory",
    "consistency: [{r: 1, w: 1, repair: off}, {r: 2, w: 2, repair: off}]",
    "workload: {name: write-read, records: 100, operations: 4000, value: 100}",
    "claims:",
    ...claims.map((claim) => `  - ${claim}`),
  ];
  fs.writeFileSync(file, `${lines.join("\n")}\n`);
  return file;
}

function readsOneReplica({ cluster }: PlannedRun): boolean {
  return isDeepStrictEqual(cluster!.read, { count: 1 });
}

test("`run` and `report` evaluate the claims, and set the exit code accordingly", async () => {
  const out = path.join(dir, "run");
  const file = writeExperiment("all.yaml", ["r=2 staleReads < 1 %", "r=1 staleReads > 1 %"]);
  const outcome = await cli("run", file, "--out", out);
  expect(outcome).toMatchObject({ exit: 0 });
  expect(outcome.out).toMatch(/^r=1 staleReads > 1 % +holds/m);
  const result = JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8")) as Result;
  expect(result.claims!.map(({ verdict }) => verdict)).toEqual(["holds", "holds"]);
  expect(fs.readFileSync(path.join(out, "report.html"), "utf8")).toContain("<h2>Claims</h2>");
  expect(fs.readFileSync(path.join(out, "claims.md"), "utf8")).toContain("| holds |");

  const otherClaims = writeExperiment("others.yaml", [
    "{claim: r=1 staleReads < 1 %, published: 0 %}",
  ]);
  const reported = await cli(
    "report",
    out,
    "--claims",
    otherClaims,
    "--out",
    path.join(dir, "other"),
  );
  expect(reported).toMatchObject({ exit: 1, out: expect.stringMatching(/fails .* 0 %$/m) });
  const junit = fs.readFileSync(path.join(dir, "other", "claims.xml"), "utf8");
  expect(junit).toContain('tests="1" failures="1"');
});

test("`as` aliases label rows and claims, and distinguish identical settings", async () => {
  const file = path.join(dir, "names.yaml");
  const lines = [
    "target: sim",
    "repeat: 5",
    "engine: memory",
    "workload: {as: pairs, name: write-read, records: 100, operations: 4000, value: 100}",
    "consistency: [{as: fast, r: 1, w: 1}, {as: safe, r: 2, w: 2}]",
    "load: [{as: few, clients: 2}, {as: many, clients: 16}, {as: more, clients: 16}]",
    "claims: [safe p99 > fast, many opsPerSec > 2x few, pairs more opsPerSec within 9 % of many]",
  ];
  fs.writeFileSync(file, lines.join("\n"));
  const fake = withOneDataSet(
    createFakeExecutor({
      opsPerSec: ({ clients }) => 1000 * clients,
      latencyNs: (run) => (readsOneReplica(run) ? 1e6 : 2e6),
    }),
  );
  const args = ["run", file, "--out", path.join(dir, "names"), "--json"];
  const { exit, out } = await cliWith(fake, ...args);
  const { rows, claims } = JSON.parse(out) as Result;
  expect({ exit, verdicts: claims!.map(({ verdict }) => verdict) }).toEqual({
    exit: 0,
    verdicts: ["holds", "holds", "holds"],
  });
  expect(rows.map(({ engine, benchmark, factors }) => [engine, benchmark, factors!.load])).toEqual(
    expect.arrayContaining([
      ["memory fast", "pairs", "many"],
      ["memory fast", "pairs", "more"],
    ]),
  );
  expect(rows).toHaveLength(30);
  // The aliases replace the individual settings as factors.
  expect(Object.keys(rows[0]!.factors!).sort()).toEqual(["consistency", "load", "workload"]);
});

test("`run RESULT` detects that an engine writes 30 % more than before", async () => {
  // The factor is read from a file, because a rerun would reject a modified module.
  const factorFile = path.join(dir, "counted.txt");
  const setWriteFactor = (factor: number) => fs.writeFileSync(factorFile, String(factor));
  const overrides = `{ async open(options) {
    const { readFileSync } = process.getBuiltinModule("fs");
    const factor = Number(readFileSync(${JSON.stringify(factorFile)}, "utf8"));
    const engine = await memoryModule.open(options);
    const stats = engine.stats.bind(engine);
    engine.stats = () => {
      const all = stats();
      const written = Object.entries(all.bytesWritten).map(([of, bytes]) => [of, factor * bytes]);
      return { ...all, bytesWritten: Object.fromEntries(written) };
    };
    return engine;
  } }`;
  const file = path.join(dir, "writes.yaml");
  const engine = writeEngineVariant(dir, "writes", overrides);
  const workload = "{name: workloada, records: 500, operations: 2000}";
  fs.writeFileSync(file, `{repeat: 3, engine: ${engine}, workload: ${workload}}`);
  const first = path.join(dir, "writes");
  setWriteFactor(1);
  expect(await inProcessCli("run", file, "--out", first)).toMatchObject({ exit: 0 });
  const again = (name: string) => {
    const supply = ["--supply", `${path.basename(engine)}=${engine}`];
    return inProcessCli(
      "run",
      first,
      "--allow-code",
      ...supply,
      "--out",
      path.join(dir, `writes-${name}`),
    );
  };
  const same = await again("same");
  expect(same).toMatchObject({ exit: 0, out: expect.stringMatching(/^writeAmpl.* holds/m) });
  setWriteFactor(1.3);
  const more = await again("more");
  expect(more).toMatchObject({ exit: 1, out: expect.stringMatching(/^writeAmpl.* fails/m) });
});

/** Adds staleness to a row: 10 % of the reads are stale with R = 1, and none otherwise. */
function addStaleReads(row: Row, run: PlannedRun): Row {
  const reads = 20_000;
  const staleReads = readsOneReplica(run) ? 2000 : 0;
  const staleness = {
    reads,
    staleReads,
    interval: computeWilsonInterval(staleReads, reads),
    versionsBehindMax: Math.sign(staleReads),
    writes: reads,
    writesMissed: staleReads,
    lostUpdates: 0,
    ownWritesMissed: staleReads,
    // Violations of monotonic reads.
    readsGoneBack: 0,
  };
  return { ...row, staleness };
}

test("`run RESULT` reruns the experiment, and reports which metrics agree", async () => {
  const fake = withOneDataSet(createFakeExecutor({ amendRow: addStaleReads }));
  const run = (source: string, out: string) => cliWith(fake, "run", source, "--out", out);
  const first = path.join(dir, "first");
  const again = path.join(dir, "again");
  const file = writeExperiment("again.yaml", ["r=2 staleReads < 1 %", "r=2 staleReads > 50 %"]);
  expect(await run(file, first)).toMatchObject({ exit: 1 });
  fs.rmSync(file);
  const outcome = await run(first, again);
  expect(outcome).toMatchObject({ exit: 0 });
  expect(outcome.out).toMatch(/^r=1 w=1 staleReads within 2 points of [\d.]+ % +holds/m);
  // A claim that failed before and fails again agrees with the earlier result.
  expect(outcome.out).toMatch(/^r=2 staleReads > 50 % \(also failed before\) +fails/m);
  expect(outcome.out).toMatch(/^\d of \d claims hold, 1 fails \(as before\)\.$/m);

  // Alters the first result, as if it had been measured on a different engine or machine.
  const document = path.join(first, "result.json");
  const result = JSON.parse(fs.readFileSync(document, "utf8")) as Result;
  result.rows[0]!.staleness!.staleReads *= 2;
  fs.writeFileSync(document, JSON.stringify(result));
  const other = await run(first, path.join(dir, "other-again"));
  expect(other).toMatchObject({ exit: 1, out: expect.stringMatching(/^r=1 .* fails/m) });
});

test("a result that contains code prints it, and runs only with --allow-code", async () => {
  const engineFile = path.join(dir, "mine.mjs");
  // The checkout may lie in a home folder, whose path would keep the code out of the result.
  fs.symlinkSync(path.resolve("engines"), path.join(dir, "engines"));
  const memory = pathToFileURL(path.join(dir, "engines/memory/memory.ts")).href;
  fs.writeFileSync(engineFile, `export { memoryModule as engine } from "${memory}";\n`);
  const file = path.join(dir, "mine.yaml");
  const workload = "workload: {name: workloada, records: 50, operations: 50}";
  // At any other durability, the engine would first go through the crash cases of `conform`.
  fs.writeFileSync(file, `engine: ${engineFile}\ndurability: memory\n${workload}`);
  const out = path.join(dir, "mine");
  expect(await fakeCli("run", file, "--with-code", "--out", out)).toMatchObject({ exit: 0 });
  fs.rmSync(engineFile);
  const refused = await cli("run", out, "--out", path.join(dir, "refused"));
  expect(refused).toMatchObject({ exit: 64, err: expect.stringContaining("--allow-code") });
  expect(refused.out).toContain("export { memoryModule as engine }");
  const allowed = await cli("run", out, "--allow-code", "--out", path.join(dir, "allowed"));
  expect(allowed).toMatchObject({ exit: 0 });

  // Removes the list of modules, so that the result conceals its code.
  const document = path.join(out, "result.json");
  const { modules: _, ...result } = JSON.parse(fs.readFileSync(document, "utf8")) as Result;
  fs.writeFileSync(document, JSON.stringify(result));
  const markerFile = path.join(dir, "ran");
  const code = `process.getBuiltinModule("fs").writeFileSync(${JSON.stringify(markerFile)}, "");\n`;
  fs.writeFileSync(engineFile, `${code}export { memoryModule as engine } from "${memory}";\n`);
  const concealed = await cli(
    "run",
    out,
    "--supply",
    `mine.mjs=${engineFile}`,
    "--out",
    path.join(dir, "concealed"),
  );
  expect(concealed).toMatchObject({ exit: 64, err: expect.stringContaining("--allow-code") });
  expect(fs.existsSync(markerFile)).toBe(false);
});

test("an invalid claim is rejected with its line and column before anything runs", async () => {
  const file = writeExperiment("wrong.yaml", ["r=1 staleReads > 1 %", "r=3 staleReads > 1 %"]);
  const { exit, err } = await cli("run", file, "--out", path.join(dir, "wrong"));
  expect([exit, err]).toEqual([
    64,
    expect.stringContaining('wrong.yaml:7:5: unknown value of r "3"; expected one of 1, 2'),
  ]);
  expect(fs.existsSync(path.join(dir, "wrong"))).toBe(false);
});

test("a single claim needs no list, and requires no repeats in virtual time", async () => {
  const lines = ["engine: memory", "workload: {name: workloada, records: 10, operations: 10}"];
  const dryRun = async (...more: readonly string[]) => {
    const file = path.join(dir, "alone.yaml");
    fs.writeFileSync(file, `${[...lines, "claims: p99 < 5 ms", ...more].join("\n")}\n`);
    const { exit, out } = await cli("run", file, "--dry-run", "--out", dir);
    return { exit, needsRepeats: /claims: .* requires \d+ repeats/.test(out) };
  };
  expect(await dryRun()).toEqual({ exit: 0, needsRepeats: true });
  expect(await dryRun("target: sim")).toEqual({ exit: 0, needsRepeats: false });
});
