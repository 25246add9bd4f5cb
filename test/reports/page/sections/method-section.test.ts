import { expect, test } from "vitest";
import type { Row } from "../../../../reports/model/result.ts";
import { renderMethodSection } from "../../../../reports/page/sections/method-section.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { sliceBetween } from "../../slice-between.ts";

/** Returns the settings table and the sentence below it as plain text. */
function renderSettingsText(rows: readonly Row[], command: string[]): string {
  const page = renderMethodSection([makeResult(rows, { command })], ["one"]).text;
  const top = sliceBetween(page, "", 'id="command"');
  return top.replaceAll(/<[^>]+>|\s+/g, " ").replaceAll(/ +/g, " ");
}

const ROWS = [1, 4].map((concurrency) => {
  const row = { ...makeRow({ benchmark: "workloadb" }), concurrency };
  return { ...row, records: 5000, valueBytes: 100, durability: "sync" as const, elapsedNs: 2e9 };
});

test("the settings of an experiment file are taken from its runs", () => {
  const text = renderSettingsText(ROWS, ["ringbench", "run", "mine.yaml", "--out", "x"]);
  for (const wanted of [
    ...["run mine.yaml", "workload workloadb", "records 5,000", "value 100 B", "durability sync"],
    ...["clients 1, 4", "run duration 2.00 s", "All other settings come from the file"],
  ]) {
    expect(text).toContain(wanted);
  }
});

test("without an experiment file, notes that all other settings had their defaults", () => {
  const text = renderSettingsText(ROWS, ["ringbench", "engines", "--records", "5000"]);
  expect(text).toContain("records 5000 All other settings had their default values.");
});

test("a boolean flag does not consume the next flag as its value", () => {
  const args = ["ringbench", "engines", "--engines", "lsm", "--cold", "--out", "x"];
  const text = renderSettingsText(ROWS, args);
  expect(text).toContain("engines lsm cold yes All other settings had their default values.");
});
