import { expect, test } from "vitest";
import type { Row } from "../../../reports/model/result.ts";
import { renderMethodSection } from "../../../reports/page/method-section.ts";
import { makeResult, makeRow } from "../fixture.ts";

/** The table of settings and the sentence under it, as text. */
function settingsOf(rows: readonly Row[], command: string[]): string {
  const page = renderMethodSection([makeResult(rows, { command })], ["one"]).text;
  const top = page.slice(0, page.indexOf('id="command"'));
  return top.replaceAll(/<[^>]+>|\s+/g, " ").replaceAll(/ +/g, " ");
}

const ROWS = [1, 4].map((concurrency) => {
  const row = { ...makeRow({ benchmark: "workloadb" }), concurrency };
  return { ...row, records: 5000, valueBytes: 100, durability: "sync" as const, elapsedNs: 2e9 };
});

test("the settings of an experiment are those of its runs", () => {
  const text = settingsOf(ROWS, ["ringbench", "run", "mine.yaml", "--out", "x"]);
  for (const wanted of [
    ...["run mine.yaml", "workload workloadb", "records 5,000", "value 100 B", "durability sync"],
    ...["clients 1, 4", "time of a run 2.00 s", "Everything else is as the file says"],
  ]) {
    expect(text).toContain(wanted);
  }
});

test("without a file, what no flag set had its default", () => {
  const text = settingsOf(ROWS, ["ringbench", "engines", "--records", "5000"]);
  expect(text).toContain("records 5000 Everything else had its default.");
});

test("a flag without a value does not take the next flag for it", () => {
  const words = ["ringbench", "engines", "--engines", "lsm", "--cold", "--out", "x"];
  const text = settingsOf(ROWS, words);
  expect(text).toContain("engines lsm cold yes Everything else had its default.");
});
