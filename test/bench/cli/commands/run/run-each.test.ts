import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { runEach } from "../../../../../bench/cli/commands/run/run-each.ts";
import { createProcessContext } from "../../../../../bench/cli/context.ts";
import { Exit } from "../../../../../bench/system/usage.ts";
import type { Result } from "../../../../../reports/model/result.ts";
import { fakeCli } from "../../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-each-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

test("runEach prints one document, and a failed claim determines the exit code", async () => {
  const common = "engine: memory\nworkload: {name: workloada, records: 50, operations: 50}\n";
  // A claim is an assertion about the results. A single run leaves it undecided in real time (the
  // file "open"), but decides it in virtual time (the file "wrong").
  const files = { open: "claims: opsPerSec > 1", wrong: "target: sim\nclaims: opsPerSec < 1" };
  for (const [name, extraLines] of Object.entries(files)) {
    fs.writeFileSync(path.join(dir, `${name}.yaml`), `${common}${extraLines}\n`);
  }
  let stdout = "";
  const context = { ...createProcessContext([]), out: (text: string) => void (stdout += text) };
  const exit = await runEach(context, Object.keys(files), true, async (name, { out }) => {
    const file = path.join(dir, `${name}.yaml`);
    const outcome = await fakeCli("run", file, "--json", "--out", path.join(dir, name));
    out(outcome.out);
    return outcome.exit;
  });
  const results = Object.entries(JSON.parse(stdout) as Readonly<Record<string, Result>>);
  expect(results.map(([name, { claims }]) => [name, claims![0]!.verdict])).toEqual([
    ["open", "undecided"],
    ["wrong", "fails"],
  ]);
  expect(exit).toBe(Exit.bad);
});
