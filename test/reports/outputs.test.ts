// Records what people read of the results that a release wrote, so that a change of the wording
// shows up in a diff, and a refactoring is seen to change nothing.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { printResult } from "../../bench/cli/terminal/print-result.ts";
import type { Result } from "../../reports/model/result.ts";
import { reportHtml } from "../../reports/page/report-page.ts";
import { parseResult } from "../../reports/stored/read.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { RELEASES, unpackRelease } from "../promises/releases.ts";
import { expectRecorded } from "../support/recorded.ts";
import { sliceBetween } from "./slice-between.ts";

/** Returns the page up to its section on the method, with a line for each block or table row. */
function readPage(result: Result): string {
  const page = sliceBetween(reportHtml([result]), "<main>", '<section id="method"');
  const blocks = page.split(/<\/(?:h\d|p|li|tr|dd|summary|caption|figcaption)>/);
  const lines = blocks.map((block) => block.replace(/(?:<[^>]*>|\s)+/g, " ").trim());
  return `${lines.filter(Boolean).join("\n")}\n`;
}

function readTerminal(result: Result): string {
  let text = "";
  const context = { out: (part: string) => (text += part) };
  printResult(context as never, { result, failures: [] } as never, { json: false });
  return text;
}

test("the results of 081efee read as recorded", () => {
  const dir = newDir();
  unpackRelease(RELEASES.find(({ commit }) => commit === "081efee")!, dir);
  for (const name of ["choose", "first", "quorum"]) {
    const file = path.join(dir, "results", name, "result.json");
    const result = parseResult(fs.readFileSync(file, "utf8"));
    expect(JSON.parse(fs.readFileSync(file, "utf8")).rows[0]).not.toHaveProperty("store");
    expectRecorded(`test/reports/outputs/${name}-page.txt`, readPage(result));
    if (result.choices === undefined)
      expectRecorded(`test/reports/outputs/${name}-terminal.txt`, readTerminal(result));
  }
});
