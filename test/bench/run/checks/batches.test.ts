import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import type { Result } from "../../../../reports/model/result.ts";
import { STOPS_HALFWAY, writeBatchVariant } from "../../../support/planted-batches.ts";
import { cli } from "../../cli/run-cli.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-batch-checks-"));
afterAll(() => fs.rmSync(root, { recursive: true }));

/** At `memory`, the other checks of durability make no kills, which take time. */
async function measure(engine: string, batches: string) {
  const dir = `${engine}-result`;
  fs.writeFileSync(
    `${engine}.yaml`,
    `repeat: 1\nengine: ${engine}\ndurability: memory\nload: {clients: 2}\n` +
      `workload: {name: overwrite, records: 200, operations: 400, batch: ${batches}}\n`,
  );
  const { exit, out, err } = await cli("run", `${engine}.yaml`, "--out", dir);
  expect(fs.existsSync(dir), err).toBe(true);
  const { rows } = JSON.parse(fs.readFileSync(path.join(dir, "result.json"), "utf8")) as Result;
  return { exit, text: (out + err).replace(/\s+/g, " "), rows };
}

test("an engine that splits batches is unusable with them, and usable without", async () => {
  const engine = writeBatchVariant(root, "halves", STOPS_HALFWAY);
  const { exit, text, rows } = await measure(engine, "[1, 20]");
  const verdicts = rows.map((row) => [
    row.keysPerCall?.write ?? 1,
    row.checks?.durability?.verdict,
  ]);
  expect(Object.fromEntries(verdicts)).toEqual({ 1: "passed", 20: "failed" });
  expect(text).toContain("a batch of 20 puts had applied only 10 of them");
  expect(exit).toBe(1);
}, 120_000);

const LIMITED = `if (given.count > 50) throw new EngineError("ENGINE_LIMIT", "at most 50 writes");
  return real.batch(given);`;

test("a batch for which an engine throws ENGINE_LIMIT is refused with that cause", async () => {
  const engine = writeBatchVariant(root, "undeclared", LIMITED);
  const flags = ["--workload", "overwrite", "--batch", "51", "--records", "40", "--repeat", "1"];
  const { out, err } = await cli("engines", "--engines", `${engine},memory`, ...flags, "--json");
  expect(err.replace(/\s+/g, " ")).toMatch(/refuses batches of 51 writes .*: at most 50 writes; /);
  expect((JSON.parse(out) as Result).rows.map((row) => row.engine)).toEqual(["memory"]);
}, 120_000);

test("records are loaded within the limit that an engine declares", async () => {
  const engine = writeBatchVariant(root, "declared", LIMITED, "{ maxBatchWrites: 50 }");
  expect((await measure(engine, "1")).exit).toBe(0);
}, 120_000);
