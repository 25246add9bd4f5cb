// The table and the sentences of ageing, in the terminal and in the report.

import { expect, test } from "vitest";
import { printResult } from "../../../bench/cli/terminal/print-result.ts";
import { PHASE_NAMES, type PhaseName } from "../../../reports/analysis/ageing.ts";
import { P99 } from "../../../reports/analysis/metrics/metrics.ts";
import { COSTS_REVISION } from "../../../reports/analysis/metrics/revisions.ts";
import { findProblem } from "../../../reports/analysis/validity.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { LineChart } from "../../../reports/page/chart-spec.ts";
import { reportCharts, reportHtml } from "../../../reports/page/report-page.ts";
import { makeResult, makeRow } from "../fixture.ts";
import { sliceBetween } from "../slice-between.ts";

const MIB = 2 ** 20;
const TEMPLATE = makeRow({ intervals: 2 });

interface Values {
  readonly disk?: number;
  readonly memory?: number;
  readonly medianNs?: number;
  readonly p99Ns?: number;
  readonly over?: Partial<Row>;
}

/** A size lasts until a later phase has another one. */
function makeStore(engine: string, changes: Partial<Record<PhaseName, Values>> = {}): Row[] {
  let disk = 50;
  return PHASE_NAMES.map((phase): Row => {
    const { memory = 40, medianNs = 2000, p99Ns = 9000, over } = changes[phase] ?? {};
    const diskBytesBefore = disk * MIB;
    disk = changes[phase]?.disk ?? disk;
    return {
      ...TEMPLATE,
      ...{ engine, benchmark: phase, ageing: { phase }, operations: 2000, succeeded: 2000 },
      latencyNs: { ...TEMPLATE.latencyNs!, p50: medianNs, p99: p99Ns },
      costs: { ...TEMPLATE.costs!, engineMemoryBytes: memory * MIB },
      ...{ costsRevision: COSTS_REVISION, diskBytesBefore, valueBytes: 400 },
      ...(phase === "age-reopen" && { reopenMs: 12 }),
      ...over,
      stats: { diskBytes: disk * MIB, ...over?.stats },
    };
  });
}

function print(...stores: Row[][]): string {
  let text = "";
  const context = { out: (part: string) => (text += part) };
  const outcome = { result: makeResult(stores.flat()), failures: [] };
  printResult(context as never, outcome as never, { json: false });
  return text.replaceAll("\u202f", " ");
}

const flatten = (text: string) => text.replace(/\s+/g, " ");

test("each engine has a row of sizes and one of its other values, and none wins", () => {
  const text = print(makeStore("steady"), makeStore("other"));
  expect(text).toMatch(/^steady( +50\.0){7}\nother /m);
  expect(text).toMatch(/^steady +40\.0 +9\.00 µs +12\.0 ms +2\.00 µs\nother /m);
  expect(text.match(/^engine /gm)).toHaveLength(2);
  expect(text).toContain("Ageing had no large effect on steady and other.");
  expect(text).toContain("After the deletes and a wait, all still had over half of the size");
  expect(text).not.toMatch(/fastest|ahead|rank/);
  expect(Math.max(...text.split("\n").map(({ length }) => length))).toBeLessThanOrEqual(100);
});

test("the table shows whether the restart or the deletes have freed space", () => {
  const text = print(makeStore("logs", { "age-reopen": { disk: 30 }, "age-delete": { disk: 28 } }));
  expect(text).toMatch(/^engine +filled +aged +reopened +deleted /m);
  expect(text).toMatch(/^logs +50\.0 +50\.0 +30\.0 +28\.0 /m);
});

test.each<[Partial<Record<PhaseName, Values>>, string]>([
  [{ "age-overwrite-1": { disk: 120 } }, "overwrites took its disk from 50.0 MiB to 120 MiB"],
  [
    { "age-overwrite-2": { memory: 60 }, "age-overwrite-3": { memory: 80 } },
    "its memory rose with each round of overwrites: 40.0 MiB, 60.0 MiB and 80.0 MiB",
  ],
  [
    { "age-overwrite-2": { p99Ns: 30_000 }, "age-overwrite-3": { p99Ns: 90_000 } },
    "its p99 rose from 9.00 µs to 90.0 µs",
  ],
  [{ "age-reopen": { over: { reopenMs: 3000 } } }, "reopening after a kill took 3.00 s, with 40.0"],
  [
    { "age-seek": { medianNs: 18e6 } },
    "finding the first key took 18.0 ms instead of 2.00 µs, and 2.00 µs after a wait",
  ],
  [{ "age-refill": { disk: 95 } }, "90 % of the records took its disk from 50.0 MiB to 95.0 MiB"],
  [{ "age-snapshot": { disk: 610 } }, "2,000 commits under a held snapshot added 560 MiB"],
  [{ "age-release": { medianNs: 1.2e6 } }, "was released, a put took 1.20 ms instead of 2.00 µs"],
  [{ compact: { disk: 20 } }, "and freed 30.0 MiB"],
])("%j is a large effect", (changes, sentence) => {
  const text = flatten(print(makeStore("aged", changes), makeStore("steady")));
  expect(text).toContain("Ageing had large effects on aged.");
  expect(text).toContain(sentence);
  expect(text).not.toContain("steady:");
});

test("a phase shows its effect without the others, and no effect that it did not have", () => {
  const rows = makeStore("aged", { "age-refill": { disk: 95 }, "age-snapshot": { disk: 610 } });
  const printOnly = (...names: string[]) => {
    return flatten(print(rows.filter(({ benchmark }) => names.includes(benchmark))));
  };
  expect(printOnly("age-snapshot")).toContain("under a held snapshot added 515 MiB");
  expect(printOnly("age-fill", "age-refill")).toContain(
    "The phases that ran show no large effect.",
  );
});

test("a stopped phase says how far it got, and the later sizes are not compared", () => {
  const rows = makeStore("hog", { "age-snapshot": { disk: 9000 }, compact: { disk: 30 } });
  const stopped = rows.map((row, i): Row => {
    if (i < 11) return row;
    if (i > 11) return { ...row, ageing: { ...row.ageing!, stoppedIn: "age-snapshot" } };
    return { ...row, cutShortOf: 5000, ageing: { ...row.ageing!, stop: "disk" } };
  });
  const text = print(stopped, makeStore("steady"));
  expect(text).toMatch(/^hog( +50\.0){5} +\(9000\) +–$/m);
  expect(flatten(text)).toContain(
    "hog: age-snapshot stopped after 2,000 of 5,000 operations, to keep the disk from filling",
  );
  expect(text).toContain("hog did not get through all phases.");
  expect(text).not.toContain("freed");
});

test("the times after a stopped phase are unusable too", () => {
  const ageing = { phase: "age-seek", stoppedIn: "age-delete" };
  expect(findProblem([makeRow({ over: { ageing } })], P99)?.reason).toContain("was stopped");
});

test("an engine that fails is never said to have no large effect", () => {
  const skipped = [{ engine: "broken", reason: "corrupt log" }];
  const page = reportHtml([makeResult(makeStore("broken").slice(0, 4), { skipped })]);
  expect(page).toContain("broken did not get through all phases.");
  expect(page).toContain("broken: it failed after age-overwrite-3 (corrupt log).");
});

test("the answer names each measure that has acted, and the engines that lack a phase", () => {
  const stats = { measures: { "syncFreelist=true": "did not store the free list" } };
  const helped = makeStore("bbolt", { "age-delete": { over: { stats } } }).slice(0, -1);
  const text = flatten(print(helped, makeStore("steady")));
  expect(text).toContain("bbolt: did not store the free list (off: syncFreelist=true).");
  expect(text).toContain("bbolt ran without compact.");
  expect(print(makeStore("steady"))).not.toContain("drivers");
});

test("the report begins with disk and memory across the phases, and has the sentences", () => {
  const result = makeResult(makeStore("aged", { "age-snapshot": { disk: 610 } }));
  const [disk, memory] = reportCharts([result]) as LineChart[];
  expect([disk!.title, memory!.title]).toEqual(["Size on disk by phase", "Memory by phase"]);
  const at = disk!.xScale!.texts.indexOf("snapshot");
  expect(disk!.series[0]!.points.slice(2 * at - 1, 2 * at + 2)).toEqual([
    50 * MIB,
    at + 1,
    610 * MIB,
  ]);
  const opening = sliceBetween(reportHtml([result]), "</header>", "<section");
  expect(opening).toContain("2,000 commits under a held snapshot added 560");
});
