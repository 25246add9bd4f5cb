// Checks the figures that `charts` writes by measuring their SVG files.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { measureSvg, type TextBox } from "../../../reports/files/measure-svg.ts";
import { makeComparison, makeResult, makeRow } from "../../../reports/fixture.ts";
import { makeQuorumResult } from "../../../reports/quorum-fixture.ts";
import { cli } from "../../cli/run-cli.ts";

const home = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-figures-"));
afterAll(() => fs.rmSync(home, { recursive: true }));

async function draw(result: Result, ...args: string[]) {
  const dir = fs.mkdtempSync(path.join(home, "case-"));
  const file = path.join(dir, "result.json");
  fs.writeFileSync(file, JSON.stringify(result));
  const { exit, out, err } = await cli("charts", file, "--out", dir, ...args);
  const read = (name: string) => fs.readFileSync(path.join(dir, name), "utf8");
  const measure = (id: string) => measureSvg(read(`${id}.svg`));
  const listTexts = (id: string) => measure(id).texts.map(({ text }) => text);
  return { exit, out, err, read, measure, listTexts };
}

function makeSweep(engines: readonly string[], sizes = [64, 256, 1024]): Result {
  const rows = engines.flatMap((engine, index) => {
    return sizes.map((valueBytes) => {
      const over = { factors: { engine, valueBytes }, stats: { writeAmplification: 2 + index } };
      return makeRow({ engine, opsPerSec: 1000 * (index + 1), intervals: 2, over });
    });
  });
  return makeResult(rows);
}

function makeEventRow(engine: string): Row {
  const events = ["flush", "compaction"].map((kind) => ({ kind, startMs: 1000, endMs: 2000 }));
  const samples = [0, 1000, 2000].map((atMs) => ({ atMs, stats: { diskBytes: 5e5 * atMs } }));
  return makeRow({ engine, over: { events, samples } });
}

function overlap(a: TextBox, b: TextBox): boolean {
  const across = Math.min(a.right, b.right) - Math.max(a.left, b.left);
  return across > 0.5 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 0.5;
}

const LONG = "with a name that is much longer than one column of a paper is wide, by some way";
const TWO_STORES = makeComparison(2, ["workloada"], 1);
const TUNED = makeSweep(["lsm bloom=10 policy=leveled", "lsm bloom=10 policy=tiered"]);
const UNEVEN = makeSweep(["lsm", "hashlog"], [0, 100, 110, 120, 5000]);
const SWEEP_ONLY = ["--figure", "ops"];

const CASES: [string, Result, ...string[]][] = [
  ["seven engines", makeComparison(7, ["workloada"], 2)],
  ["one engine", makeComparison(1, ["workloada"], 1)],
  ["quorums", makeQuorumResult(1)],
  ["events of long names", makeResult([`first ${LONG}`, `second ${LONG}`].map(makeEventRow))],
  ["a sweep of settings", TUNED, "--figure", "Write amplification"],
  ["a sweep of long names", makeSweep([..."ABCD"].map((n) => `${n} ${LONG}`)), ...SWEEP_ONLY],
  ["a sweep of uneven values", UNEVEN, ...SWEEP_ONLY],
  ["long axis titles", TWO_STORES, "--x-label", `x ${LONG}`, "--y-label", `y ${LONG}`],
];

describe.each(CASES)("at 85 mm, each figure of %s", (_, result, ...args) => {
  test("has legible text inside the page, and 60 % of its area for the plot", async () => {
    const { exit, out, measure } = await draw(result, "--json", ...args);
    expect(exit).toBe(0);
    const files = (JSON.parse(out).files as string[]).filter((file) => file.endsWith(".svg"));
    expect(files.length).toBeGreaterThan(0);
    const faults = files.flatMap((file) => {
      const id = path.basename(file, ".svg");
      const { width, height, texts, plotShare } = measure(id);
      expect(texts.length).toBeGreaterThan(3);
      const textFaults = texts.flatMap((box, index) => {
        const isInside =
          box.left >= 0 && box.top >= 0 && box.right <= width && box.bottom <= height;
        const covered = texts.slice(0, index).filter((other) => overlap(box, other));
        return [
          ...(isInside ? [] : [`"${box.text}" is cut off`]),
          ...(box.points >= 7 ? [] : [`"${box.text}" has ${box.points} points`]),
          ...covered.map(({ text }) => `"${box.text}" overlaps "${text}"`),
        ];
      });
      const plotFaults = plotShare >= 0.6 ? [] : [`the plot has ${plotShare} of the area`];
      return [...textFaults, ...plotFaults].map((fault) => `${id}: ${fault}`);
    });
    expect(faults).toEqual([]);
  });
});

test("a legend has only what differs, and the CSV keeps the full names", async () => {
  const { listTexts, read } = await draw(TUNED, ...SWEEP_ONLY);
  const labels = listTexts("sweep-1-ops").filter((text) => /lsm|=/.test(text));
  expect(labels).toEqual(["policy=leveled", "policy=tiered"]);
  expect(read("sweep-1-ops.csv")).toContain("\nlsm bloom=10 policy=leveled,64,");
});

test("only logarithmic axes say that they are, also under a title of the user", async () => {
  const { listTexts } = await draw(TWO_STORES, "--y-label", "Delay");
  expect(listTexts("set-1-percentiles")).toEqual(
    expect.arrayContaining(["Percentile (log scale)", "Delay (log scale)"]),
  );
  expect(listTexts("set-1-heat")).toContain("Delay (log scale)");
  expect(listTexts("set-1-throughput").join()).not.toContain("log scale");
});

test("each file has a telling name, and a copy under a short one", async () => {
  const { out, read } = await draw(TUNED, "--figure", "Write amplification", "--json");
  const { files, namedFiles } = JSON.parse(out) as Record<string, string[]>;
  const [before, named] = [files!, namedFiles!].map((all) => all.map((f) => path.basename(f)));
  const extend = (name: string) => ["svg", "pdf", "csv"].map((ending) => `${name}.${ending}`);
  expect(before).toEqual(extend("sweep-1-write-amplification"));
  expect(named).toEqual(extend("write-amplification-by-value-size-workloada"));
  expect(named!.map(read)).toEqual(before!.map(read));
});

test("flags set the height, the axis titles and labels, by full or short name", async () => {
  const { read, listTexts, err } = await draw(
    TUNED,
    ...[...SWEEP_ONLY, "--height", "70mm", "--x-label", "Bytes", "--y-label", "Speed"],
    ...["--label", "policy=leveled=T=10", "--label", "lsm bloom=10 policy=tiered=Tiering"],
  );
  expect(read("sweep-1-ops.svg")).toContain('width="85mm" height="70mm"');
  expect(listTexts("sweep-1-ops")).toEqual(
    expect.arrayContaining(["Bytes (log scale)", "Speed", "T=10", "Tiering"]),
  );
  expect(err).toBe("");
});

test("a label of the user does not hide that a series is unusable", async () => {
  const blind = makeRow({ engine: "blind", over: { incomparable: "it found 0 keys" } });
  const { listTexts } = await draw(makeResult([makeRow(), blind]), "--label", "blind=Ours");
  for (const id of ["set-1-bars", "set-1-percentiles", "set-1-latency"]) {
    expect(listTexts(id), id).toContain("Ours (not comparable)");
  }
});

test("--only selects charts by a part of their name", async () => {
  const { out } = await draw(TWO_STORES, "--only", "by-percentile", "--json");
  const names = (JSON.parse(out).files as string[]).map((file) => path.parse(file).name);
  expect(new Set(names)).toEqual(new Set(["set-1-percentiles"]));
});

test.each([
  // U+0378 is unassigned, so no font on any machine has it.
  [["--x-label", "a \u0378 µ"], /the font lacks \u0378 \(U\+0378\) in .*--font/],
  [["--height", "25"], /the plot has less than 60 % of the area in .*--height/],
  [["--x-label", LONG.repeat(4)], /text was shortened in .*--x-label/],
])("%j gives a warning with a fix", async (args, warning) => {
  const { exit, err } = await draw(TUNED, ...SWEEP_ONLY, ...args);
  expect({ exit, err }).toEqual({ exit: 0, err: expect.stringMatching(warning) });
});

test.each([
  [["--label", "lmdb=x"], /names no line or bar: .*"policy=tiered"/],
  [["--only", "nothing"], /matches no chart: .*by-value-size/],
  [["--font", "No Such Font"], /is not installed/],
  [["--height", "0"], /--height/],
])("%j is refused", async (args, message) => {
  const { exit, err } = await draw(TUNED, ...SWEEP_ONLY, ...args);
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringMatching(message) });
});
