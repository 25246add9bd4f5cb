// Checks where each kind of report puts its notes, and that their links lead to the glossary.

import { describe, expect, test } from "vitest";
import type { Result } from "../../../../reports/model/result.ts";
import { addNotes, createNote, type NoteKind } from "../../../../reports/model/row/row-notes.ts";
import { reportHtml } from "../../../../reports/page/report-page.ts";
import { makeComparison, makeResult } from "../../fixture.ts";
import { makeMixedRows, makeThreeRuns } from "../../mixed-fixture.ts";
import { makeQuorumResult, makeStartResult } from "../../quorum-fixture.ts";
import { sliceBetween } from "../../slice-between.ts";

const CRITICAL = "its options take six times the memory budget";
const MINOR = "the governor is powersave";
const EXPLAINED: readonly NoteKind[] = [
  "page-cache",
  "durability",
  "binding",
  "simulation",
  "lost-updates",
];

function makeSweep(): Result {
  const rows = [64, 256, 1024].flatMap((valueBytes) => {
    return ["lsm", "hashlog"].flatMap((engine, i) => {
      const factors = { engine, valueBytes };
      return makeThreeRuns(engine, 1000 * (i + 1), { valueBytes, factors });
    });
  });
  return makeResult(rows);
}

/** Returns the page without its scripts, which hold the data of the charts. */
function renderMain(result: Result): string {
  return sliceBetween(reportHtml([result]), "<main>", "</main>");
}

/** Returns the element `#verdict`, up to the tag that closes it. */
function readVerdict(page: string): string {
  const rest = sliceBetween(page, 'id="verdict"');
  let depth = 1;
  for (const { 0: tag, index } of rest.matchAll(/<\/?div\b/g)) {
    depth += tag === "<div" ? 1 : -1;
    if (depth === 0) return rest.slice(0, index);
  }
  throw new Error("#verdict is not closed");
}

const count = (text: string, part: string) => text.split(part).length - 1;

describe.each([
  ["engines", makeComparison(2, ["workloada", "workloadb"], 3), 'class="leaderboard"'],
  ["quorums", makeQuorumResult(1), 'id="quorum-overview"'],
  ["a sweep", makeSweep(), 'id="study-1"'],
  ["mixed stores", makeResult(makeMixedRows({})), 'class="overview works"'],
  ["`start`", makeStartResult(), 'class="leaderboard"'],
])("a report of %s", (_name, result, layout) => {
  const note = createNote("memory-budget", CRITICAL);
  const rows = result.rows.map((row) => {
    return row.engine === result.rows[0]!.engine ? addNotes(row, [note]) : row;
  });

  test.each([
    ["the result", { typedNotes: [note] }],
    ["a run", { rows }],
  ])("has a critical note of %s beside its answer, and nowhere else", (_source, noted) => {
    const page = renderMain({ ...result, ...noted });
    const aboveValues = sliceBetween(readVerdict(page), 'class="answer"', layout);
    expect(sliceBetween(aboveValues, 'id="alerts"', "</ul>")).toContain(CRITICAL);
    expect(count(page, 'id="alerts"')).toBe(1);
    expect(count(page, CRITICAL)).toBe(1);
  });

  test("has other notes below its answer", () => {
    const page = renderMain({ ...result, typedNotes: [createNote("machine", MINOR)] });
    expect(count(readVerdict(page), MINOR)).toBe(0);
    expect(sliceBetween(page, 'id="warnings"', "</ul>")).toContain(MINOR);
  });

  test("has one target for each link to a term", () => {
    const typedNotes = EXPLAINED.map((kind) => createNote(kind, `a note on ${kind}`));
    const linked = renderMain({ ...result, typedNotes });
    const terms = new Set([...linked.matchAll(/href="#(term-[^"]*)"/g)].map(([, id]) => id));
    expect(terms.size).toBeGreaterThanOrEqual(EXPLAINED.length);
    expect([...terms].filter((id) => count(linked, ` id="${id}"`) !== 1)).toEqual([]);
  });
});
