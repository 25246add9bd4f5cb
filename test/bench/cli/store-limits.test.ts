// Tests that keys and values above an engine's size limits are detected before anything is loaded.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { cli } from "./run-cli.ts";

let dir: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-limits-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function replay(engines: string, ...lines: string[]) {
  const file = path.join(dir, "trace.csv");
  fs.writeFileSync(file, lines.join("\n"));
  const trace = ["--suite", "patterns", "--trace", file, "--dir", dir, "--json"];
  return cli("engines", "--engines", engines, ...trace);
}

test("a trace with an oversized value is rejected with its line number", async () => {
  const { exit, out, err } = await replay("hashlog", "set,a,5", "set,b,100000000");
  const line = `line 2 of ${path.join(dir, "trace.csv")}`;
  expect(err).toContain(
    "ringbench: ENGINE_UNSUPPORTED: engine hashlog: it supports values of up to 64 MiB, " +
      `but ${line} requires 100000000 bytes`,
  );
  expect([exit, out]).toEqual([64, ""]);
});

test("of several engines, only the one whose limit is exceeded is skipped", async () => {
  const { exit, out, err } = await replay("lmdb,null", "get,a,5", `get,${"k".repeat(5000)},5`);
  expect(err).toMatch(/skipping engine lmdb: it supports keys of up to \d+ bytes, but line 2 of/);
  expect(exit).toBe(0);
  const { rows } = JSON.parse(out) as { rows: { engine: string }[] };
  expect(rows.map(({ engine }) => engine)).toEqual(["null"]);
});

test.for<string[]>([
  ["engines", "--engines", "memory", "--value", "65MiB"],
  ["ycsb", "load", "--engine", "memory", "-p", "recordcount=1", "-p", "fieldlength=7000000"],
])("%j is rejected for its value size", async (argv) => {
  const { exit, err } = await cli(...argv, "--dir", path.join(dir, "data"));
  expect([exit, err]).toEqual([64, expect.stringContaining("it supports values of up to 64 MiB")]);
});
