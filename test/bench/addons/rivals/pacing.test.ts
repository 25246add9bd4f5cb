// Tests `--rate` for rivals: the rows of a paced program, and the refusal of one that is not.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import {
  type NativePacing,
  readPacing,
  toPacedRow,
} from "../../../../bench/addons/rivals/db-bench/pacing.ts";
import { planDbBench } from "../../../../bench/addons/rivals/db-bench/plan.ts";
import { type Row, resultSchema } from "../../../../reports/model/result.ts";
import { fakeCli, inProcessCli } from "../../cli/run-cli.ts";
import { writeFakeRival } from "./fake-rival.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-pacing-"));
const program = writeFakeRival(dir);
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

/** The fake rival always reports 500,000 operations per second. */
function compare(run: typeof fakeCli, mode: string, ...more: string[]) {
  return run(
    ...["engines", "--engines", "memory", "--records", "20000", "--rate", "500000"],
    ...["--dir", path.join(dir, "data"), "--rival", `"${program}" ${mode}`, ...more],
  );
}

describe("a rival at a fixed rate", () => {
  test("gets open-loop rows with p99.99 wherever the engines do", async () => {
    const flags = ["--benchmarks", "overwrite,readseq", "--json"];
    const { exit, out, err } = await compare(inProcessCli, "paces", ...flags);
    expect(exit, err).toBe(0);
    const { rows } = resultSchema.parse(JSON.parse(out));
    const kinds = rows.map(({ loop, latencyNs }) => [loop.kind, latencyNs?.p9999 !== undefined]);
    const expected = [
      ["open", true],
      ["closed", false],
    ];
    expect(kinds).toEqual([...expected, ...expected]);
    expect(rows[2]).toMatchObject({
      loop: { ratePerSec: 500_000, invalid: false, latenessNs: { p99: 40 } },
      latencyNs: { p99: 1000, p999: 1500, p9999: 2000 },
      perOperation: [{ operation: "UPDATE", service: { max: 900 }, response: { p999: 1500 } }],
    });
  });

  test("shares a table with the engines, which has a column for p99.99", async () => {
    const { out } = await compare(inProcessCli, "paces", "--benchmarks", "overwrite");
    expect(out.match(/p99\.9 +p99\.99 +max/g)).toHaveLength(1);
    expect(out).toMatch(/^mock .* 1\.50.µs +2\.00.µs +900.µs +0.B$/m);
  });

  test("is skipped unless its version lists the flag", async () => {
    const { exit, err } = await compare(fakeCli, "plain", "--benchmarks", "fillseq");
    expect(exit).toBe(0);
    expect(err).toMatch(/skipping engine mock: .* open-loop load; rebuild an included rival/);
  });

  test("is killed and gets no row if it ignores the rate", async () => {
    const flags = ["--benchmarks", "overwrite", "--json"];
    const { exit, out, err } = await compare(fakeCli, "ignores-rate", ...flags);
    expect(exit).toBe(70);
    expect(err).toContain("ENGINE_IO: mock did not confirm that it ran overwrite at a fixed rate");
    const { rows } = resultSchema.parse(JSON.parse(out));
    expect(rows.map(({ engine }) => engine)).toEqual(["memory"]);
  });

  test("is skipped with Poisson arrivals", async () => {
    const flags = ["--benchmarks", "fillseq", "--arrivals", "poisson"];
    const { err } = await compare(fakeCli, "paces", ...flags);
    expect(err).toContain("skipping engine mock: it supports only a fixed rate");
  });
});

test("the untimed fill is not paced", () => {
  const workload = { records: 10, operations: 10 };
  const others = { clients: 1, durability: "os", seed: 1 } as const;
  const settings = {
    benchmarks: ["overwrite"],
    workload: { ...workload, valueBytes: 1 },
    ...others,
  };
  const processes = planDbBench({ ...settings, ratePerSec: 5 }, dir, 0);
  expect(processes.map(({ flags }) => flags.includes("--ops_per_sec=5"))).toEqual([false, true]);
});

describe("the output for 1000 operations at 1000 per second", () => {
  const PACED = "Paced: 1000 ops/sec, timed from the intended start";
  const HISTOGRAMS = ["response", "service", "lateness"].map((name) => {
    return `Nanoseconds of ${name}: 50:1000`;
  });

  function convert(lines: readonly string[], seconds = 1, hasLatency = true): Row {
    const pacing: NativePacing = {};
    for (const line of lines) readPacing(pacing, line);
    const row = { operations: 1000, elapsedNs: seconds * 1e9, perOperation: [], notes: [] };
    return toPacedRow(row as unknown as Row, pacing, 1000, hasLatency);
  }

  test.each([
    ['no "Paced:" line', HISTOGRAMS, 1],
    ["a rate of 100 instead of 1000", [PACED.replace("1000", "100"), ...HISTOGRAMS], 1],
    ['no valid "Nanoseconds of response:"', [PACED, "Nanoseconds of response: 5:1000 -1:x"], 1],
    ["999 service times", [PACED, ...HISTOGRAMS, "Nanoseconds of service: 5:999"], 1],
    ["finished before its last operation was due", [PACED, ...HISTOGRAMS], 0.99],
    ["fell further behind the schedule", [PACED, ...HISTOGRAMS], 1.01],
  ])("is refused with the reason: %s", (reason, lines, seconds) => {
    expect(() => convert(lines, seconds)).toThrow(reason);
  });

  test("may fall behind if the response times show it", () => {
    const row = convert([PACED, ...HISTOGRAMS, "Nanoseconds of response: 1001000000:1000"], 2);
    expect(row.loop).toMatchObject({ kind: "open", invalid: false });
  });

  test("is invalid if the program's own lateness dominates the response times", () => {
    const late = ["response", "lateness"].map((name) => `Nanoseconds of ${name}: 900000:1000`);
    expect(convert([PACED, ...HISTOGRAMS, ...late]).loop).toMatchObject({ invalid: true });
  });

  test("gives no latencies with --latency off", () => {
    expect(convert([PACED, ...HISTOGRAMS], 1, false).latencyNs).toBeUndefined();
  });
});
