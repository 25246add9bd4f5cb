import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { choiceSchema } from "../../../../../reports/model/choice.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { expectRecordedPlan } from "../../../../promises/plans.ts";
import { newDir } from "../../new-dir.ts";
import { cli } from "../../run-cli.ts";

test("choose prints its answer as one JSON document, and saves it in the report", async () => {
  const dir = newDir();
  const out = path.join(dir, "report");
  const args = ["--reads", "100%", "--data", "1MB", "--seconds", "1", "--engines", "lmdb"];
  const keep = path.join(dir, "stores");
  const run = await cli("choose", ...args, "--keep", keep, "--out", out, "--json");
  expect(run).toMatchObject({ exit: 0, err: expect.stringContaining("contains 1 store") });
  const choice = choiceSchema.parse(JSON.parse(run.out));
  expect(choice.answer.engines).toEqual(["lmdb"]);
  // `starts` is the number of trials, and `harness` holds the overhead of the benchmark itself.
  expect(choice.starts).toBeGreaterThanOrEqual(4);
  const [row] = choice.rows;
  expect(row!.opsPerSec).toBeGreaterThan(0);
  expect(row!.readP99Ns).toBeGreaterThan(choice.harness!.readP99Ns!);
  const saved = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  expect(saved.choices).toEqual({ mix: choice });
  // Compares with a golden file. `isTimed` omits the operation counts, which vary in a timed run.
  expectRecordedPlan("choose", { exit: run.exit, document: saved, isTimed: true });
  expect(saved.rows.map(({ run }) => run)).toEqual(saved.rows.map((_, trial) => trial + 1));
  expect(fs.readdirSync(dir)).toEqual(["report", "stores"]);
  expect(fs.readdirSync(keep).toSorted()).toEqual(["LOCK", "lmdb-1", "ringbench-stores"]);
});
