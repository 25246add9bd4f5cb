// Tests experiments that compute their metrics instead of measuring them, from the file to the
// report. The `placement` computation assigns keys to the nodes of a hash ring, and reports how
// evenly they are spread: `spread` is the relative standard deviation of the nodes' shares, and
// `efficiency` is the mean share divided by the largest. A claim is an assertion about the results,
// and a part is a named sub-experiment.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  listPresetNames,
  PUBLISHED_PRESETS_DIR,
} from "../../../../../bench/spec/experiment-input.ts";
import type { Result } from "../../../../../reports/model/result.ts";
import { cli, inProcessCli } from "../../../cli/run-cli.ts";

let dir: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-computed-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function writeExperiment(name: string, ...lines: string[]): string {
  const file = path.join(dir, name);
  fs.writeFileSync(file, `${lines.join("\n")}\n`);
  return file;
}

const PLACEMENT = "placement: {strategy: [plain-random, random-tokens], nodes: 10, tokens: 4}";

test("computed metrics appear in all outputs without latencies, and can be rerun", async () => {
  const claim = "claims: random-tokens efficiency > plain-random";
  const file = writeExperiment("placement.yaml", "repeat: 5", PLACEMENT, claim);
  const out = path.join(dir, "placement");
  const outcome = await cli("run", file, "--out", out);
  expect(outcome).toMatchObject({ exit: 0 });
  expect(outcome.out).toMatch(/^Placement of keys on nodes: computed, not measured$/m);
  expect(outcome.out).toMatch(/^strategy +runs +spread +efficiency$/m);
  expect(outcome.out).not.toMatch(/p99|ops\/s|Nothing was measured/);
  const readOutput = (name: string) => fs.readFileSync(path.join(out, name), "utf8");
  const { rows } = JSON.parse(readOutput("result.json")) as Result;
  expect(rows).toHaveLength(10);
  // Each repeat has its own ring. (`figures` holds the computed metrics of a row.)
  expect(new Set(rows.map(({ figures }) => figures!.spread)).size).toBe(10);
  const columns = "result,kind,startedAt,seed,engine,benchmark";
  const metricColumns = "factorStrategy,spread,efficiency";
  expect(readOutput("rows.csv").split("\n")[0]).toBe(`${columns},run,${metricColumns}`);
  expect(readOutput("medians.csv").split("\n")).toHaveLength(1 + 2 + 1);
  const page = readOutput("report.html");
  expect(page).toContain("<h2>Placement of keys on nodes: computed, not measured</h2>");
  expect(page).not.toContain("<th>p99</th>");

  const again = await cli("run", out, "--out", path.join(dir, "again"));
  expect(again).toMatchObject({ exit: 0 });
  expect(again.out).toMatch(/^strategy=random-tokens efficiency within 10 % of 100.00 % +holds/m);
});

test("one experiment can have both a computed and a measured part", async () => {
  const file = writeExperiment(
    "parts.yaml",
    "workload: {name: workloada, records: 10, operations: 10}",
    "parts:",
    "  measured: {engine: memory}",
    "  computed: {placement: random-tokens}",
  );
  const outcome = await inProcessCli("run", file, "--out", path.join(dir, "parts"));
  expect(outcome).toMatchObject({ exit: 0 });
  expect(outcome.out).toMatch(/computed, not measured.*^engine +runs +ops\/s/ms);
});

test.each([
  [
    "p99 < 5 ms",
    "placement is a computation and does not produce p99; its metrics are spread, efficiency",
  ],
  [
    "firstPing < 2",
    "placement is a computation and does not produce firstPing; its metrics are spread, efficiency",
  ],
])("the claim %s is rejected before anything runs", async (claim, reason) => {
  const file = writeExperiment("wrong.yaml", PLACEMENT, "claims:", `  - ${claim}`);
  const { exit, err } = await cli("run", file, "--out", path.join(dir, "wrong"));
  expect([exit, err]).toEqual([64, expect.stringContaining(`wrong.yaml:3:5: ${reason}`)]);
  expect(fs.existsSync(path.join(dir, "wrong"))).toBe(false);
});

test("a claim about a computed metric is rejected for a measured run", async () => {
  const file = writeExperiment(
    "store.yaml",
    "workload: workloada",
    "claims:",
    "  - efficiency > 90 %",
  );
  const { exit, err } = await cli("run", file, "--dry-run", "--out", dir);
  const reason =
    "store.yaml:3:5: workloada does not produce efficiency, which is a metric of placement";
  expect([exit, err]).toEqual([64, expect.stringContaining(reason)]);
});

test.each(listPresetNames(PUBLISHED_PRESETS_DIR))("preset %s has valid claims", async (name) => {
  expect(await cli("run", name, "--dry-run", "--json", "--out", dir)).toMatchObject({ exit: 0 });
});
