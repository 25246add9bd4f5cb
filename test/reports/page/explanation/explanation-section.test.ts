// Checks the section on explanations and the differential page, as text and in a real browser.

import { describe, expect, test } from "vitest";
import { renderDifferentialPage } from "../../../../reports/addons/explain/differential.ts";
import type { Explanation, Profile } from "../../../../reports/model/explanation.ts";
import { buildFlameSpec } from "../../../../reports/page/explanation/flame-graph.ts";
import { reportHtml } from "../../../../reports/page/report-page.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { findChromium } from "../browser.ts";
import { setUpReportPages } from "../browser-page.ts";

const MARKUP = "</script><img src=x onerror=alert(1)>";

function makeProfile({ hashNs = 300, line = 7, name = "hash", file = "p/1.cpuprofile" } = {}) {
  const frames = [
    { parent: -1, function: 0, selfNs: 100 },
    { parent: 0, function: 1, selfNs: 600 },
    { parent: 1, function: 2, selfNs: hashNs },
    { parent: -1, function: 3, selfNs: 1000 },
  ];
  const idle = [{ parent: -1, function: 3, selfNs: 9000 }];
  return {
    layerNs: { harness: 100, engine: 600 + hashNs, cluster: 0, gc: 0, native: 0, waiting: 1e4 },
    functions: [
      { name: "loop", file: "loop.ts", line: 1, layer: "harness", selfNs: 100 },
      { name: "put", file: "store.ts", line, layer: "engine", selfNs: 600 },
      { name, file: `${name}.ts`, line, layer: "engine", selfNs: hashNs },
      { name: "(idle)", layer: "waiting", selfNs: 1e4 },
    ],
    threads: [
      { name: "worker 1", sampleCount: 9, frames: idle },
      { name: "main", sampleCount: 9, file, frames },
    ],
    hasInlining: true,
  } satisfies Profile;
}

function makeExplained(...profiles: Profile[]) {
  const timeline = [
    { startMs: 100, durationNs: 2e6, causeNs: { gc: 1.5e6, unexplained: 5e5 } },
    { startMs: 700, durationNs: 8e6, causeNs: { stall: 8e6, unexplained: 0 } },
  ];
  const sums = { percentile: 99, thresholdNs: 1e6, count: 2, totalNs: 1e7 };
  const tail = { ...sums, causeNs: { stall: 8e6, gc: 2e6 }, higher: [], background: [], timeline };
  const engines = ["lsm", "leveldb", "hashlog"].slice(0, profiles.length);
  const explanations = engines.map((engine, row): Explanation => {
    const names = { row, label: engine, engine, benchmark: "overwrite", notes: ["A note."] };
    return {
      ...names,
      operations: 200,
      elapsedNs: 1e9,
      counters: {},
      profile: profiles[row],
      tail,
    };
  });
  const rows = engines.map((engine) => makeRow({ engine }));
  return makeResult(rows, { explanations });
}

test("a report without explanations has none of their markup, styles or scripts", () => {
  expect(reportHtml([makeResult([makeRow()])])).not.toMatch(/flame|spike-plot|#explanation/);
});

test("the bars of a benchmark share one scale, without waiting", () => {
  const page = reportHtml([makeExplained(makeProfile(), makeProfile({ hashNs: 1300 }))]);
  const widths = [...page.matchAll(/class="layer-\w+" style="width:([\d.]+)%/g)];
  expect(widths.map((match) => Number(match[1]))).toEqual([5, 45, 5, 95]);
});

test("only a plain relative path becomes a link", () => {
  const isLinked = (file: string) =>
    reportHtml([makeExplained(makeProfile({ file }))]).includes(" download>main</a>");
  const files = ["p/1.cpuprofile", "javascript:f()", "/a", "//a/b", "../a", "a/../b", "a\\b", ""];
  expect(files.filter(isLinked)).toEqual(["p/1.cpuprofile"]);
});

test("bad indexes, cycles and very deep stacks keep their time in a bounded graph", () => {
  const frames = Array.from({ length: 50_000 }, (_, i) => ({
    parent: i - 1,
    function: 0,
    selfNs: 1,
  }));
  frames[0] = { parent: 1, function: 99, selfNs: 1 };
  const profile = { ...makeProfile(), threads: [{ name: "main", sampleCount: 1, frames }] };
  const { threads, functions } = buildFlameSpec([profile]);
  expect(threads[0]!.frames[0]).toEqual([0, -1, 50_000]);
  expect([threads[0]!.frames.length, threads[0]!.omittedCount]).toEqual([201, 49_800]);
  expect(functions[0]!.name).toBe("(unknown)");
});

test("a thread that is a single box comes last, however busy it is", () => {
  const profile: Profile = makeProfile();
  const frames = [{ parent: -1, function: 2, selfNs: 1e6 }];
  profile.threads[0] = { name: "native threads", sampleCount: 0, frames };
  const names = buildFlameSpec([profile]).threads.map(({ name }) => name);
  expect(names).toEqual(["main", "native threads"]);
});

test("a comparison takes means, and matches functions whose lines shifted", () => {
  const head = [500, 700].map((hashNs) => makeProfile({ hashNs, line: 9 }));
  const { threads, functions } = buildFlameSpec(head, [makeProfile()]);
  const hash = threads[0]!.frames.find(([, index]) => functions[index]?.location === "hash.ts:9");
  expect(hash?.slice(2)).toEqual([600, 300]);
});

const executable = findChromium();

describe.skipIf(!executable)("explanations in a browser (needs Chromium)", () => {
  const pages = setUpReportPages(executable);
  const listTexts = (selector: string) => pages.page.locator(selector).allTextContents();

  test("a flame graph starts with the busy thread, and can be zoomed and searched", async () => {
    await pages.load([makeExplained(makeProfile())]);
    const { page } = pages;
    expect(await listTexts(".flame-frames button")).toEqual(["main", "loop", "put", "hash"]);
    await page.locator(".flame-frames button", { hasText: "put" }).click();
    expect(await listTexts(".caller")).toEqual(["loop", "main"]);
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("Enter");
    expect(await listTexts(".caller")).toEqual(["put", "loop", "main"]);
    await page.keyboard.press("Escape");
    expect(await listTexts(".caller")).toEqual([]);
    await page.locator(".flame [type=search]").fill("HASH");
    expect(await listTexts(".match")).toEqual(["hash"]);
    expect((await listTexts(".flame-matches"))[0]).toContain("30.0 %");
    await page.locator(".flame [type=checkbox]").check();
    expect((await listTexts(".flame-matches"))[0]).toContain("15.0 %");
  });

  test("a selected spike shows its causes, and absent ones as not measured", async () => {
    await pages.load([makeExplained(makeProfile())]);
    expect(await listTexts("i.selected.cause-stall")).toHaveLength(1);
    await pages.page.locator("i.cause-gc").click();
    expect((await listTexts(".spikes tr:has(.cause-gc)"))[0]).toContain("75.0 %");
    expect((await listTexts(".spikes tr:has(.cause-core)"))[0]).toContain("not measured");
  });

  test("a link below the latency chart leads to the explanation", async () => {
    await pages.open([makeExplained(makeProfile())]);
    await pages.page.locator("#set-1-latency-text a").click();
    expect(await pages.page.evaluate("location.hash")).toBe("#explanation-1");
  });

  test("names and paths stay text", async () => {
    await pages.load([makeExplained(makeProfile({ name: MARKUP, file: MARKUP }))]);
    expect(await listTexts(".flame-frames button")).toContain(MARKUP);
    expect(await pages.page.locator("img").count()).toBe(0);
  });

  test("the differential page colours slower and faster stacks", async () => {
    const [fast, slow] = [300, 600].map((hashNs) => [makeProfile({ hashNs, name: MARKUP })]);
    const slower = { label: MARKUP, base: fast!, head: slow! };
    await pages.load(renderDifferentialPage([slower, { label: "b", base: slow!, head: fast! }]));
    expect(await listTexts("section:first-of-type button.slower-3")).toContain(MARKUP);
    expect(await listTexts("section:last-of-type button.faster-3")).toContain(MARKUP);
    expect(await pages.page.locator("img").count()).toBe(0);
  });
});
