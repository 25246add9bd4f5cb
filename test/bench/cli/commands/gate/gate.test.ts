// Tests `ringbench gate`, the performance regression check, on result files, as a CI job would call
// it. "Base" is the result before a change, and "head" the result after it.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Row } from "../../../../../reports/model/result.ts";
import { Random } from "../../../../../workloads/random.ts";
import { makeResult, makeRow } from "../../../../reports/fixture.ts";
import { drawBoxMullerNormal } from "../../../methods/gate/noise.ts";
import { cli } from "../../run-cli.ts";

let dir = "";
const file = (name: string) => path.join(dir, name);

/** Writes a result as `engines --repeat RUNS` would, with its times multiplied by `slowdown`. */
function writeResult(
  name: string,
  seed: number,
  slowdown: number,
  runs = 10,
  overrides: Partial<Row> = {},
) {
  const random = new Random(seed);
  const rows = Array.from({ length: runs }, (_, index) => {
    const time = slowdown * Math.exp(0.04 * drawBoxMullerNormal(() => random.nextDouble()));
    return makeRow({
      run: index + 1,
      opsPerSec: 1e5 / time,
      medianNs: 4000 * time,
      over: overrides,
    });
  });
  fs.writeFileSync(file(name), JSON.stringify(makeResult(rows)));
}

/** Sorts the keys of all objects recursively, as `jq -S` does. */
function sortKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sortKeys);
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([name, child]) => [name, sortKeys(child)]));
}

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-gate-"));
  writeResult("base.json", 1, 1);
  writeResult("same.json", 5, 1);
  writeResult("slow.json", 3, 1.2);
});
afterAll(() => fs.rmSync(dir, { recursive: true }));

describe("gate compare", () => {
  test("exits with 0 for no change and 1 for a slowdown, and prints the verdicts", async () => {
    const same = await cli("gate", "compare", file("base.json"), file("same.json"), "--json");
    expect([same.exit, JSON.parse(same.out).verdict]).toEqual([0, "unchanged"]);
    const slow = await cli("gate", "compare", file("base.json"), file("slow.json"), "--json");
    expect(slow.exit).toBe(1);
    const { verdict, metrics } = JSON.parse(slow.out);
    expect(verdict).toBe("regressed");
    const [{ name, base, head, changePercent, ciPercent, p, verdict: metricVerdict }] = metrics;
    expect([name, metricVerdict]).toEqual(["hashlog workloada opsPerSec", "regressed"]);
    expect(head).toBeLessThan(base);
    expect(changePercent).toBeLessThan(-10);
    expect(ciPercent[0]).toBeLessThan(changePercent);
    expect(ciPercent[1]).toBeGreaterThan(changePercent);
    expect(p).toBeLessThan(0.001);
  });

  test("passes an improvement, and checks absolute limits without a base", async () => {
    const better = await cli("gate", "compare", file("slow.json"), file("base.json"), "--json");
    expect([better.exit, JSON.parse(better.out).verdict]).toEqual([0, "improved"]);
    const within = await cli("gate", "compare", file("base.json"), "--metrics", "p99.9 < 9 s");
    expect(within.exit, within.err).toBe(0);
    const beyond = await cli("gate", "compare", file("base.json"), "--metrics", "p50 < 1 µs");
    expect([beyond.exit, beyond.out]).toEqual([1, expect.stringContaining("limit < 1.00")]);
    expect(beyond.out, "there is no change without a base").toMatch(
      /^metric +median +runs +verdict\n/,
    );
    expect((await cli("gate", "compare", file("base.json"))).exit).toBe(64);
  });

  test("warns that two results were not interleaved, but not if it checks only one", async () => {
    const readNotes = async (...args: string[]) => {
      return JSON.parse((await cli("gate", "compare", ...args, "--json")).out).notes;
    };
    expect(await readNotes(file("base.json"), file("same.json"))).toEqual([
      expect.stringMatching(/^base and head were not measured in alternation, .* gate ab /),
    ]);
    expect(await readNotes(file("base.json"), "--metrics", "p99 < 9 s")).toEqual([]);
  });

  test.each([
    [["--metrics", "p50 < 1 us", "--metrics=opsPerSec > 1000"]],
    [["--metrics", "p50 < 5 s", "--metrics", "p50 < 1 us", "--metrics", "p50 < 6 s"]],
    [["--metrics", "p50 < 5 s, p50 < 1 us"]],
  ])("names the exceeded limit in every output: %j", async (metrics) => {
    const outputs = ["--json", "--summary", file("limits.md"), "--junit", file("limits.xml")];
    fs.rmSync(file("limits.md"), { force: true });
    const { exit, out } = await cli("gate", "compare", file("base.json"), ...metrics, ...outputs);
    expect([exit, JSON.parse(out).verdict]).toEqual([1, "regressed"]);
    const written = ["limits.md", "limits.xml"].map((name) => fs.readFileSync(file(name), "utf8"));
    for (const text of [out, ...written]) expect(text).toMatch(/violate the limit \S+ 1\.00\sµs/);
  });

  test("`gate calibrate` reports smaller detectable slowdowns for more runs", async () => {
    const args = ["--result", file("base.json"), "--json"];
    const { exit, out } = await cli("gate", "calibrate", ...args);
    expect(exit).toBe(0);
    const [{ variationPercent, smallestSlowdownPercent }] = JSON.parse(out).metrics;
    expect(variationPercent).toBeGreaterThan(2);
    expect(variationPercent).toBeLessThan(7);
    const detectableSlowdowns = Object.values(smallestSlowdownPercent) as number[];
    expect(detectableSlowdowns).toEqual([...detectableSlowdowns].sort((a, b) => b - a));
    // With many runs, the detectable slowdown is close to the 5 % threshold, but still above it.
    expect(detectableSlowdowns.at(-1)).toBeGreaterThan(5);
    expect(detectableSlowdowns.at(-1)).toBeLessThan(12);
    const unknown = await cli("gate", "calibrate", ...args, "--metrics", "p98");
    expect(unknown.exit).toBe(64);
  });

  test("accepts a baseline instead of a result, and writes the files for CI", async () => {
    const baseline = await cli("gate", "baseline", file("base.json"));
    fs.writeFileSync(file("baseline.json"), baseline.out);
    const flags = ["--junit", file("junit.xml"), "--summary", file("summary.md")];
    const found = await cli("gate", "compare", file("baseline.json"), file("slow.json"), ...flags);
    expect(found.exit).toBe(1);
    expect(found.out).toMatch(/^regressed: /m);
    expect(fs.readFileSync(file("junit.xml"), "utf8")).toContain("<failure");
    expect(fs.readFileSync(file("summary.md"), "utf8")).toContain("### ❌ regressed");
  });

  test("ignores the order of JSON keys when it selects metrics and compares settings", async () => {
    const settings = { engineSettings: { memtableBytes: 1, cacheBytes: 2 } };
    const loops = {
      closed: {},
      open: {
        loop: { kind: "open", arrivals: "poisson", ratePerSec: 1000, clients: 8, invalid: false },
      },
    } as const;
    for (const [loop, overrides] of Object.entries(loops)) {
      for (const [name, seed, slowdown] of [
        ["before", 1, 1],
        ["after", 3, 1.3],
      ] as const) {
        writeResult(`${name}.json`, seed, slowdown, 10, overrides);
        const result = JSON.parse(fs.readFileSync(file(`${name}.json`), "utf8"));
        fs.writeFileSync(file(`${name}.json`), JSON.stringify({ ...result, config: settings }));
      }
      const { out } = await cli("gate", "baseline", file("before.json"));
      fs.writeFileSync(file("plain.json"), out);
      fs.writeFileSync(file("sorted.json"), JSON.stringify(sortKeys(JSON.parse(out))));
      const result = JSON.parse(fs.readFileSync(file("before.json"), "utf8"));
      fs.writeFileSync(file("sorted-result.json"), JSON.stringify(sortKeys(result)));
      const listGatedMetrics = async (base: string) => {
        const found = await cli("gate", "compare", file(base), file("after.json"), "--json");
        expect(found.exit, `${loop} ${base}: ${found.err}`).toBe(1);
        return JSON.parse(found.out).metrics.map((metric: { name: string }) => metric.name);
      };
      const names = await listGatedMetrics("plain.json");
      expect(names[0]).toBe(`hashlog workloada ${loop === "open" ? "p99" : "opsPerSec"}`);
      expect(await listGatedMetrics("sorted.json")).toEqual(names);
      expect(await listGatedMetrics("sorted-result.json")).toEqual(names);
    }
  });

  test("exits with 64 for an invalid file, and with 2 for incomparable results", async () => {
    writeResult("one.json", 4, 1, 1);
    writeResult("synced.json", 4, 1, 10, { durability: "sync" });
    fs.writeFileSync(file("empty.json"), "");
    fs.writeFileSync(file("foreign.json"), '{"benchmarks": []}');
    fs.writeFileSync(file("text.json"), "ops 12");
    const text = fs.readFileSync(file("base.json"), "utf8");
    fs.writeFileSync(file("nan.json"), text.replace(/"opsPerSec":[\d.]+/, '"opsPerSec":NaN'));
    fs.writeFileSync(file("rowless.json"), JSON.stringify({ ...JSON.parse(text), rows: [] }));
    const cases = {
      "absent.json": [64, "does not exist"],
      "empty.json": [64, "is empty"],
      "foreign.json": [64, "not a ringbench result"],
      "text.json": [64, "is not valid JSON"],
      "nan.json": [2, "opsPerSec"],
      "rowless.json": [2, "has no usable runs"],
      "synced.json": [2, "durability os in base, durability sync in head"],
    } as const;
    for (const [name, [exit, message]] of Object.entries(cases)) {
      for (const sides of [
        [file(name), file("base.json")],
        [file("base.json"), file(name)],
      ]) {
        const found = await cli("gate", "compare", ...sides);
        expect([found.exit, found.out], found.err).toEqual([exit, ""]);
        if (sides[1] === file(name)) expect(found.err).toContain(message);
      }
    }
    const one = await cli("gate", "compare", file("base.json"), file("one.json"), "--json");
    expect([one.exit, JSON.parse(one.out).verdict]).toEqual([2, "insufficient"]);
    const sides = [file("base.json"), file("same.json")];
    const unknown = await cli("gate", "compare", ...sides, "--metrics", "p98");
    expect([unknown.exit, unknown.err]).toEqual([
      64,
      expect.stringContaining('no metric matches "p98"'),
    ]);
  });
});
