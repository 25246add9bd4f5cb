// Sends a few stores with known properties through the real commands. No verdict here depends on
// the speed of the machine: the runs are in virtual time, or their rows are unusable. A claim is an
// assertion about the results, written in the experiment file.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import type { Result } from "../../reports/model/result.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { cli, inProcessCli } from "../bench/cli/run-cli.ts";
import { writeEngineVariant } from "../support/changed-engine.ts";
import { writeCostProfile } from "../support/cost-profile.ts";

async function runExperiment(experiment: object) {
  const dir = newDir();
  const file = path.join(dir, "experiment.yaml");
  const out = path.join(dir, "out");
  fs.writeFileSync(file, JSON.stringify(experiment));
  const outcome = await inProcessCli("run", file, "--out", out);
  expect(outcome.exit, outcome.err).toBeLessThanOrEqual(2);
  const { claims = [] } = JSON.parse(read(out, "result.json")) as Result;
  return { ...outcome, dir: out, claims, verdicts: claims.map(({ verdict }) => verdict) };
}

function read(...parts: string[]): string {
  return fs.readFileSync(path.join(...parts), "utf8");
}

const IDENTICAL_ENTRIES = {
  target: "sim",
  engine: ["one", "two"].map((as) => ({ name: "memory", as })),
};

test("no output prefers one of two identical entries, and the result is publishable", async () => {
  // An error of the model would prevent any verdict, and costs of bytes would add pooled noise.
  const error = { throughput: 0, p50: 0, p99: 0 };
  const costs = writeCostProfile(newDir(), { error, independentError: error, kilobyteUs: 0 });
  const { out, dir, verdicts } = await runExperiment({
    ...IDENTICAL_ENTRIES,
    cluster: { costs },
    repeat: 3,
    claims: ["one opsPerSec > two"],
    workload: { name: "workloada", records: 50, operations: 200, value: [10, 11, 12] },
  });
  // The entries share the seed of each repeat, so their simulated runs are exactly equal.
  expect(verdicts).toEqual(["fails"]);
  expect(out).toContain("equivalent");
  expect(out).not.toMatch(/\b[Rr]ecommended: |\b(one|two) was the fastest/);
  expect(await cli("publish", dir, "--check")).toMatchObject({ exit: 0 });
});

test.each([1, 2])(
  "a single seed (%i) decides claims against a number, but not between entries",
  async (seed) => {
    const { claims } = await runExperiment({
      ...IDENTICAL_ENTRIES,
      seed,
      claims: ["one p99 < two", "one p99 < 1 s"],
      workload: { name: "workloada", records: 50, operations: 200, value: 100 },
    });
    expect(claims).toMatchObject([
      { verdict: "undecided", reason: expect.stringContaining("a single seed") },
      { verdict: "holds", reason: "with this seed" },
    ]);
  },
);

test("a strict quorum has no stale read, no lost write and no error", async () => {
  const { verdicts, exit } = await runExperiment({
    target: "sim",
    engine: "memory",
    consistency: { r: 2, w: 2 },
    workload: { name: "workloada", records: 50, operations: 200, value: 100 },
    claims: ["staleReads > 0", "lostWrites > 0", "errors > 0", "errors < 0", "lostWrites = 0"],
  });
  expect([verdicts, exit]).toEqual([["fails", "fails", "fails", "holds", "holds"], 1]);
});

test("a store that finds no keys is excluded in terminal, claims, report and charts", async () => {
  const open = `async (options) => {
    const engine = await memoryModule.open(options);
    const get = () => undefined;
    return Object.assign(engine, { get, getMany: (keys) => keys.map(get) });
  }`;
  const blind = writeEngineVariant(newDir(), "blind", `{ open: ${open} }`);
  const { out, dir, claims } = await runExperiment({
    engine: [{ name: blind, as: "blind" }, "memory"],
    repeat: 3,
    claims: ["blind opsPerSec > memory"],
    workload: { name: "workloadc", records: 50, operations: 200, value: 100 },
  });
  const reason = "not comparable: wrong result: a get found nothing instead of 100 bytes";
  expect(claims).toMatchObject([{ verdict: "undecided", reason }]);
  expect(out).toContain("Not ranked: blind (wrong result)");
  const page = read(dir, "report.html");
  expect(page).toContain("blind (wrong result)");
  expect(page).toContain(">wrong result: a get found nothing instead of 100 bytes<");
  const charts = path.join(dir, "charts");
  expect(await cli("charts", dir, "--out", charts)).toMatchObject({ exit: 0 });
  const tables = fs.readdirSync(charts).filter((name) => name.endsWith(".csv"));
  const lines = tables.flatMap((name) => read(charts, name).split("\n"));
  const blindLines = lines.filter((line) => line.includes("blind"));
  expect(blindLines.length).toBeGreaterThan(0);
  expect(blindLines.filter((line) => !line.includes("not comparable"))).toEqual([]);
});

test("a store that fails in a later run is not ranked by its earlier ones", async () => {
  const dir = newDir();
  const opened = JSON.stringify(path.join(dir, "opened"));
  // Each run reads in a new process, so the distinct PIDs in the file count the runs.
  const open = `async (options) => {
    const [engine, fs] = [await memoryModule.open(options), await import("node:fs")];
    // The check of durability has processes of its own.
    if (process.argv[1].includes("conformance")) return engine;
    const get = engine.get.bind(engine);
    return Object.assign(engine, { get(key) {
      fs.appendFileSync(${opened}, process.pid + "\\n");
      const readers = new Set(fs.readFileSync(${opened}, "utf8").trim().split("\\n"));
      if (readers.size > 3) process.kill(process.pid, "SIGKILL");
      return get(key);
    } });
  }`;
  const engines = `memory,${writeEngineVariant(dir, "crash", `{ open: ${open} }`)}`;
  const sizes = ["--records", "20", "--warmup", "0", "--repeat", "4", "--dir", dir];
  const { out } = await cli(
    "engines",
    "--engines",
    engines,
    "--benchmarks",
    "readrandom",
    ...sizes,
  );
  expect(out).toContain("Not ranked: crash (not comparable: the store failed after 3 of 4 runs)");
});

test("a claim about the only engine is decided when that engine is a user module", async () => {
  const { verdicts } = await runExperiment({
    engine: writeEngineVariant(newDir(), "mine", "{}"),
    claims: ["errors = 0"],
    workload: { name: "workloadc", records: 50, operations: 200, value: 100 },
  });
  expect(verdicts).toEqual(["holds"]);
});
