import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { formatAnswers } from "../../../../../bench/cli/commands/quorum/output.ts";
import type { Findings } from "../../../../../bench/methods/quorum/findings.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { toPlainText } from "../../../../../reports/text/layout/table.ts";
import { expectRecordedPlan } from "../../../../promises/plans.ts";
import { newDir } from "../../new-dir.ts";
import { cli } from "../../run-cli.ts";

const TWO_REPLICAS = ["--n", "2", "--operations", "600", "--latency", "lnkd-disk"];

test("a sweep has a row for each R and W, and recommends the cheapest adequate one", async () => {
  const out = path.join(newDir(), "report");
  const requirements = ["--staleness", "0", "--survive", "nodes=0", "--out", out];
  const run = await cli("quorum", ...TWO_REPLICAS, "--costs", "none", ...requirements, "--json");
  expect(run.exit).toBe(0);
  const document = JSON.parse(run.out);
  expectRecordedPlan("quorum", { exit: run.exit, document });
  const pairs = document.rows.map(({ r, w }: Record<string, number>) => [r, w]);
  expect(pairs).toEqual([[1, 1], [1, 2], [2, 1], [2, 2]]); // biome-ignore format: one line
  const [weakest, ...strict] = document.rows;
  expect(weakest.staleReadFraction).toBeGreaterThan(0.05);
  for (const row of strict) expect(row).toMatchObject({ staleReadFraction: 0, lostUpdates: 0 });
  // Writes are slow in this latency model, so waiting for two reads is cheaper than for two
  // writes.
  expect(document.advice).toEqual({ r: 2, w: 1 });
  const survey = { settings: 4, listRuns: () => [], summarize: () => [weakest] };
  const question = { factors: {}, source: {}, run: { workload: {} } };
  const partial = { question, survey } as unknown as Findings;
  const layout = { width: 100, isVerbose: false };
  const interrupted = toPlainText(formatAnswers([partial], layout)).split("\n");
  expect(interrupted).toHaveLength(7);
  expect(interrupted[5]).toBe("only 1 of 4 settings were measured: too few for a recommendation");
  const [name] = fs.readdirSync(out).filter((file) => file.endsWith(".json"));
  const result = parseResult(fs.readFileSync(path.join(out, name!), "utf8"));
  expect(result.kind).toBe("quorum");
  for (const row of [...document.rows, ...result.rows]) expect(row).not.toHaveProperty("costs");
  expect(result.rows.map(({ staleness }) => staleness!.reads > 0)).toEqual([
    true,
    true,
    true,
    true,
  ]);
});
