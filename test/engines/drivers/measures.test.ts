// These tests check the measures that the drivers take against ageing, and how they report them.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { addStatsDeltas } from "../../../bench/measure/record/stats-delta.ts";
import { sumStats } from "../../../bench/stores/sum-stats.ts";
import { DRIVER_NAMES } from "../../../engines/drivers/catalog.ts";
import type { EngineStats } from "../../../engines/engine.ts";
import type { Result } from "../../../reports/model/result.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { cli } from "../../bench/cli/run-cli.ts";

const CHILD = fileURLToPath(new URL("./measures-child.ts", import.meta.url));
const SLOW = { timeout: 120_000 };

function runCase(engine: string, name: string): void {
  const args = [CHILD, engine, name, newDir()];
  const child = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 100_000 });
  expect(child.status, child.stderr).toBe(0);
}

test("the measures of several rounds or nodes are united", () => {
  const parts: EngineStats[] = [
    { measures: { "a=false": "did a" } },
    { measures: { "b=true": "did b" } },
    {},
  ];
  const measures = { "a=false": "did a", "b=true": "did b" };
  expect(parts.reduce(addStatsDeltas)).toEqual({ measures });
  expect(sumStats(parts)).toEqual({ measures });
});

describe.skipIf(!process.env.RINGBENCH_DRIVERS)("measures (needs RINGBENCH_DRIVERS)", SLOW, () => {
  test.for(DRIVER_NAMES)("%s: a held snapshot keeps its values, and delays no put", (name) => {
    runCase(name, "snapshot");
  });

  test.for([
    ["bbolt", "freelist"],
    ["badger", "collector"],
    ["pebble", "youngBlobs"],
    ["rocksdb-native", "lastLevel"],
    ["rocksdb-native", "blobCollection"],
    ["fjall", "hiddenCompact"],
    ["sqlite-native", "checkpoints"],
    ["sqlite-native", "logLimit"],
    ["sqlite-native", "truncation"],
  ] as const)("%s, %s: is named once it acts, and its setting turns it off", ([engine, name]) => {
    runCase(engine, name);
  });

  test("a row has the measures that native clients caused", async () => {
    const out = path.join(newDir(), "out");
    const sizes = ["--records", "2000", "--clients", "2", "--repeat", "1"];
    const args = ["--engines", "bbolt,sqlite-native", "--benchmarks", "fillrandom", ...sizes];
    const { exit, err } = await cli("engines", ...args, "--dir", newDir(), "--out", out);
    expect(exit, err).toBe(0);
    const { rows }: Result = JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8"));
    const readMeasures = (name: string) => rows.find((row) => row.engine === name)!.stats.measures;
    expect(readMeasures("bbolt")).toEqual({
      "freelist=array": "kept the free list in a hash map",
      "syncFreelist=true": "did not store the free list",
    });
    expect(readMeasures("sqlite-native")).toEqual({
      "waitingCheckpoints=false": "ran checkpoints that wait for readers",
    });
  });

  test("fjall without its hidden API skips the benchmark compact", async () => {
    const args = ["--engines", "fjall", "--setting", "fjall.hiddenCompact=false"];
    const sizes = ["--benchmarks", "fillrandom,compact", "--records", "100", "--repeat", "1"];
    const dirs = ["--dir", newDir(), "--out", path.join(newDir(), "out")];
    const { err } = await cli("engines", ...args, ...sizes, ...dirs);
    expect(err).toContain("skipping fjall compact: it does not support compaction");
  });
});
