// Tests that the gate looks at the p99 of every benchmark, and claims only what it has shown.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { makeResult, makeRow } from "../../../../reports/fixture.ts";
import { createTail } from "../../../../reports/late-rows.ts";
import { cli } from "../../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-inconclusive-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));

interface Version {
  readonly runs?: number;
  readonly benchmarks?: number;
  /** The factors of the first benchmark's time and of the last one's p99. */
  readonly slowdown?: number;
  readonly tail?: number;
  /** The relative step of that p99 from run to run. */
  readonly noise?: number;
  readonly hasLatency?: false;
}

let files = 0;
function write({
  runs = 10,
  benchmarks = 7,
  slowdown = 1,
  tail = 1,
  noise = 0.001,
  hasLatency,
}: Version) {
  const rows = Array.from({ length: runs * benchmarks }, (_, i) => {
    const run = 1 + Math.floor(i / benchmarks);
    const index = i % benchmarks;
    const factor = index === benchmarks - 1 ? tail * (1 + noise * run) : 1 + run / 1000;
    const opsPerSec = (1e5 + run) / (index === 0 ? slowdown : 1);
    const { latencyNs: __, ...row } = makeRow({
      run,
      opsPerSec,
      benchmark: `b${index}`,
      operations: ["READ"],
      intervals: 2,
    });
    return { ...row, ...(hasLatency ?? { latencyNs: createTail(1e4 * factor) }) };
  });
  const file = path.join(dir, `${files++}.json`);
  fs.writeFileSync(file, JSON.stringify(makeResult(rows)));
  return file;
}

async function compare(base: Version, head: Version, ...flags: string[]) {
  const { exit, out } = await cli("gate", "compare", write(base), write(head), ...flags);
  return { exit, out, headline: out.trimEnd().split("\n").at(-1) };
}

test("a tripled p99 of the last of seven benchmarks has regressed, with its interval", async () => {
  expect(await compare({}, { tail: 3 })).toMatchObject({
    exit: 1,
    headline: expect.stringMatching(/^regressed: hashlog b6 p99 \+200 % \(\+19\d to \+20\d\)$/),
  });
});

test("runs that just sufficed for five throughputs still do among twenty benchmarks", async () => {
  const size = { runs: 7, benchmarks: 20 };
  expect((await compare(size, { ...size, slowdown: 1.5 })).exit).toBe(1);
  const same = await compare(size, size, "--json");
  expect([same.exit, JSON.parse(same.out).verdict]).toEqual([0, "unchanged"]);
  expect(JSON.parse(same.out).inconclusive).toContain("hashlog b0 p99");
});

test("a noisy p99 passes as inconclusive in every output, unless --fail-on says so", async () => {
  const noisy = { noise: 0.05 };
  const summary = path.join(dir, "summary.md");
  const junit = path.join(dir, "junit.xml");
  const passed = await compare(noisy, noisy, "--summary", summary, "--junit", junit);
  expect(passed.exit).toBe(0);
  expect(passed.headline).toMatch(/^inconclusive: hashlog b6 p99; unchanged: 13 metrics, none /);
  expect(fs.readFileSync(summary, "utf8")).toMatch(/^### ❔ inconclusive: hashlog b6 p99;/);
  expect(fs.readFileSync(junit, "utf8")).toMatch(/b6 p99".*\s*<skipped message="inconclusive/);
  const failed = await compare(
    noisy,
    noisy,
    "--fail-on",
    "inconclusive",
    "--json",
    "--junit",
    junit,
  );
  expect(failed.exit).toBe(2);
  expect(JSON.parse(failed.out)).toMatchObject({
    verdict: "unchanged",
    inconclusive: ["hashlog b6 p99"],
  });
  expect(fs.readFileSync(junit, "utf8")).toContain('<failure message="inconclusive');
});

test("--fail-on inconclusive passes if every slowdown is ruled out", async () => {
  const { exit, headline } = await compare({}, {}, "--fail-on", "inconclusive");
  expect([exit, headline]).toEqual([0, expect.stringMatching(/^unchanged: 14 metrics/)]);
});

test("a base without latencies is compared by its throughput, with a note", async () => {
  const { exit, out } = await compare({ benchmarks: 1, hasLatency: false }, { benchmarks: 1 });
  expect([exit, out]).toEqual([0, expect.stringContaining("p99 is not gated, because")]);
});

test("a named benchmark that head has skipped in part is insufficient", async () => {
  const outputs = [["small", "big"], ["small"]].map((names, side) => {
    const runs = Array.from({ length: 10 }, (_, run) => {
      const lines = names.map((name) => `BenchmarkGet/${name} 1000 ${1000 + run} ns/op\n`);
      return `goos: linux\n${lines.join("")}PASS\n`;
    });
    const file = path.join(dir, `go-${side}.txt`);
    fs.writeFileSync(file, runs.join(""));
    return file;
  });
  const gate = (metrics: string) => cli("gate", "compare", ...outputs, "--metrics", metrics);
  const named = await gate("BenchmarkGet time");
  expect([named.exit, named.out]).toEqual([
    2,
    expect.stringMatching(/\ninsufficient: BenchmarkGet\/big time(;|\n)/),
  ]);
  expect((await gate("BenchmarkGet/small time")).exit).toBe(0);
  expect((await gate("time")).exit).toBe(2);
});
