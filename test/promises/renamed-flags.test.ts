// Saved commands of early releases may hold flags that the command line no longer has.

import fs from "node:fs";
import path from "node:path";
import { Command } from "commander";
import { expect, test } from "vitest";
import { renameFlags } from "../../bench/cli/flags/renamed-flags.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { fakeCli } from "../bench/cli/run-cli.ts";

test("a saved command with renamed flags plans the same runs as with today's", async () => {
  const plan = async (flags: object) => {
    const file = path.join(newDir(), "saved.yaml");
    const engines = { engines: "memory", benchmarks: "readrandom", ...flags };
    fs.writeFileSync(file, JSON.stringify({ engines }));
    const { exit, out, err } = await fakeCli("run", file, "--dry-run", "--json");
    expect(exit, err).toBe(0);
    return JSON.parse(out).runs;
  };
  const former = { "max-time": 2, "value-size": [10, 20], concurrency: 3, "cache-bytes": "9MiB" };
  const current = { time: "2s", value: [10, 20], clients: 3, cache: "9MiB" };
  expect(await plan(former)).toEqual(await plan(current));
});

test("the command that a saved gate measures is translated too", () => {
  const gate = new Command("ab").argument("[command...]");
  const args = renameFlags(gate, ["--", "engines", "--max-time=2", "--reads", "ONE"]);
  expect(args).toEqual(["--", "engines", "--time", "2s", "--read-level", "ONE"]);
});
