// Goal: no command uses a row that was measured with a faulty clock.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { type Result, resultSchema } from "../../../reports/model/result.ts";
import { inTempDir } from "../../engines/support/stores.ts";
import { cli, fakeCli } from "../cli/run-cli.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const SLOW_CLOCK =
  "const now = performance.now.bind(performance); performance.now = () => now() * 2 / 3;";
const REASON =
  /the row is invalid:\s+the measurement's clock counted .+ passed on an independent\s+clock/;
const SIZES = "--records 20000 --benchmarks fillrandom,readrandom --repeat 3";

/** Runs a command whose processes all have a clock that loses a third of the time. */
function runWithSlowClock(dir: string, command: string) {
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(SLOW_CLOCK)}`;
  const env = { ...process.env, NODE_OPTIONS };
  const args = [MAIN, ...command.split(" ")];
  return spawnSync(process.execPath, args, { cwd: dir, encoding: "utf8", env });
}

function readResult(dir: string): Result {
  return resultSchema.parse(JSON.parse(fs.readFileSync(path.join(dir, "result.json"), "utf8")));
}

test("with a slow clock, `engines` fails, and gate and publish reject its rows", async () => {
  await inTempDir(async (dir) => {
    const finished = runWithSlowClock(dir, `engines --engines memory,hashlog ${SIZES} --out out`);
    expect(finished.status).toBe(70);
    expect(finished.stdout).toMatch(REASON);
    expect(finished.stdout + finished.stderr).not.toMatch(/ops\/s| led | won |fastest/);
    const { rows } = readResult(path.join(dir, "out"));
    expect(rows.map(({ invalid }) => invalid)).toEqual(new Array(12).fill(true));
    const gate = await cli("gate", "compare", path.join(dir, "out"), "--metrics", "opsPerSec>1");
    expect(gate.exit).not.toBe(0);
    expect(gate.err).toMatch(REASON);
    const site = ["--to", path.join(dir, "site"), "--by", "a test"];
    const published = await cli("publish", path.join(dir, "out"), ...site);
    expect(published.exit).not.toBe(0);
    expect(published.out + published.err).toMatch(REASON);
  });
}, 120_000);

test.each([
  "engines --engines memory --benchmarks readrandom --records 20000 --clients 2 --cores 2",
  "choose --engines memory,hashlog --data 1MB --seconds 1",
  "quorum --target process --read-level ONE --write-level ONE --operations 2000 --records 64",
  "ycsb load --engine memory --dir data -p recordcount=5000",
])(
  "%s fails with a slow clock, and reports the reason",
  async (command) => {
    await inTempDir(async (dir) => {
      const { status, stdout, stderr } = runWithSlowClock(dir, command);
      expect(stdout + stderr).toMatch(REASON);
      expect(stdout).not.toContain("Throughput(ops/sec)");
      expect(status).not.toBe(0);
    });
  },
  120_000,
);

test("a stored row without elapsed time is not ranked, and passes no gate", async () => {
  await inTempDir(async (dir) => {
    const out = path.join(dir, "out");
    await fakeCli(...`engines --engines memory,hashlog ${SIZES} --out`.split(" "), out);
    const result = readResult(out);
    for (const row of result.rows) {
      if (row.engine === "memory") Object.assign(row, { elapsedNs: 0, opsPerSec: 0 });
    }
    fs.writeFileSync(path.join(out, "result.json"), JSON.stringify(result));
    await cli("report", out, "--out", path.join(dir, "report"));
    const page = fs.readFileSync(path.join(dir, "report", "report.html"), "utf8");
    expect(page).toContain("memory (invalid: no elapsed time was recorded for the operations)");
    const gate = await cli("gate", "compare", out, "--metrics", "p99<1s");
    expect(gate.out + gate.err).toContain("no elapsed time was recorded");
    expect(gate.exit).not.toBe(0);
  });
}, 120_000);
