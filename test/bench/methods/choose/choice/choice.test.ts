import { expect, test } from "vitest";
import { buildChoice, isConclusive } from "../../../../../bench/methods/choose/choice/choice.ts";
import {
  parseRequirements,
  type Requirement,
} from "../../../../../bench/methods/choose/choice/requirements.ts";
import type {
  EngineRecord,
  TrialSample,
} from "../../../../../bench/methods/choose/engine-record.ts";
import { loadEngine } from "../../../../../engines/registry.ts";
import { findRivalEngines } from "../../../../../reports/analysis/choice/rivals.ts";
import { METHOD_VERSION } from "../../../../../reports/analysis/statistics/compare.ts";
import { type Choice, choiceSchema } from "../../../../../reports/model/choice.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { formatChoice } from "../../../../../reports/text/choice/format-choice.ts";
import { toPlainText } from "../../../../../reports/text/layout/table.ts";
import { makeResult, makeRow } from "../../../../reports/fixture.ts";
import { listNoteTexts } from "../../../../reports/list-note-texts.ts";

// Tests `buildChoice`, which turns the trials of several engines into a "choice": the ranking and
// recommendation that the `choose` command prints. The stored field `starts` holds the trials,
// `wishes` the verdict for each of the user's limits, and `misses` the limits that are violated.

const { supports } = await loadEngine("lsm");
const { intervals, perOperation } = makeRow({ intervals: 1, operations: ["READ"] });

interface EngineTraits {
  readonly errors?: number;
  /** The number of reads that found no record. */
  readonly missed?: number;
  /** The time spent on compactions after each trial. */
  readonly settleNs?: number;
  /** The compaction backlog that remains after each trial. */
  readonly leftBytes?: number;
  /** The number of operations in each interval of a trial. */
  readonly intervalOperations?: readonly number[];
  readonly persistent?: boolean;
  readonly isHeldUp?: true;
  /** The durability that the engine actually uses, if it differs from the requested one. */
  readonly durability?: string;
}

/** Creates the record of an engine with one trial for each of these rates. */
function createRecord(
  name: string,
  rates: readonly number[],
  traits: EngineTraits = {},
): EngineRecord {
  const { errors = 0, missed = 0, settleNs = 0, leftBytes = 0 } = traits;
  const { intervalOperations = [], persistent = true } = traits;
  const stats = traits.durability === undefined ? {} : { durability: traits.durability };
  const trials = rates.map((rate, i): TrialSample => {
    const returns = { OK: rate - missed, NOT_FOUND: missed };
    const ms = settleNs / 1e6;
    const overrides: Partial<Row> = {
      elapsedNs: 1e9,
      operations: rate,
      opsPerSec: rate,
      errors,
      stats,
      reopenMs: 5,
      ...(traits.isHeldUp && { isHeldUp: true }),
      ...(errors > 0 && { errorSamples: ["disk full"] }),
      ...(settleNs > 0 && { settled: { ms, opsPerSec: rate / (1 + ms / 1e3) } }),
      ...(leftBytes > 0 && { compactionLeftBytes: leftBytes }),
      perOperation: [{ ...perOperation[0]!, count: rate, returns }],
      intervals: intervalOperations.map((count) => ({
        ...intervals[0]!,
        durationMs: 100,
        warmup: false,
        operations: count,
      })),
    };
    const row = makeRow({ engine: name, benchmark: "mix", run: i + 1, over: overrides });
    return { rows: new Map([["mix", row]]) };
  });
  const record = { engine: { name, engine: name, settings: {} }, starts: trials };
  return { ...record, supports: { ...supports, persistent } };
}

const formatVerbose = (choice: Choice) => toPlainText(formatChoice(choice, undefined, true));
const listNotes = (mix: Choice) => listNoteTexts([makeResult([], { choices: { mix } })]);

const CHOICE_OPTIONS = { workload: "mix" };
const SLOW = createRecord("slow", [100, 101, 100, 101]);

test("recommends the fastest engine, and states its lead", () => {
  const { answer, pairs } = buildChoice(
    [SLOW, createRecord("fast", [200, 201, 201, 200])],
    CHOICE_OPTIONS,
  );
  const text = expect.stringMatching(
    /^Recommended: fast, 2\.00 times as fast as slow \(at least 1\.9\d\)\.$/,
  );
  expect(answer).toEqual({ engines: ["fast"], text, lossBoundPercent: 0 });
  expect(pairs).toHaveLength(1);
});

test("an engine whose clients were held up stays a candidate, and ends the race", () => {
  const held = createRecord("held", [50, 51, 50, 51], { isHeldUp: true });
  const choice = buildChoice([SLOW, held], CHOICE_OPTIONS);
  expect(choice.candidates).toEqual(["slow", "held"]);
  expect(choice.answer.text).toContain("only a lower bound");
  expect(isConclusive(choice)).toBe(true);
});

test("a single engine is not recommended, since nothing was compared", () => {
  const text = "slow reached 101 operations/s. No other engine was measured.";
  expect(buildChoice([SLOW], CHOICE_OPTIONS).answer).toEqual({ engines: ["slow"], text });
});

test("if another engine may be as fast, the leader is named but not recommended", () => {
  const shaky = createRecord("shaky", [130, 230, 120, 240]);
  const wild = createRecord("wild", [290, 150, 280, 140]);
  const { answer, undecided } = buildChoice(
    [shaky, wild, createRecord("last", [1, 1, 1, 1])],
    CHOICE_OPTIONS,
  );
  expect(undecided).toEqual([["shaky", "wild"]]);
  expect(answer.text).toMatch(/^wild was ahead, 1\.19 times shaky \(0\.33 to 4\.24\): too close/);
  expect(answer.lossBoundPercent).toBe(67);
  const requirements = parseRequirements("operations < 600") as readonly Requirement[];
  const all = [shaky, wild, createRecord("over", [900, 900, 900, 900])];
  expect(buildChoice(all, { ...CHOICE_OPTIONS, requirements }).answer.text).toMatch(
    /^Of those that qualify, wild was ahead, 1\.\d\d times shaky \(.*\): too close to call/,
  );
  expect(answer.text).toContain(". last is slower.");
});

test("an engine at another durability is labelled with it, and gets no ratio", () => {
  const safe = createRecord("safe", [50, 51, 50, 51], { durability: "group" });
  const choice = buildChoice([SLOW, safe, createRecord("last", [10, 10, 10, 10])], CHOICE_OPTIONS);
  expect(choice.answer.text).toBe("Recommended: slow, with 101 operations/s.");
  const text = formatVerbose(choice);
  expect(text).toMatch(/^last: beaten .*: slow was 10\.0 times as fast \(/m);
  expect(text).toMatch(/^safe \(group\) +50\.5 /m);
  expect(text).toMatch(/^safe \(group\): beaten .*: slower than slow$/m);
  expect(listNotes(choice)).toContainEqual(
    expect.stringMatching(/^safe .*: runs at durability group/),
  );
  const ahead = buildChoice(
    [SLOW, createRecord("safe", [200, 201, 200, 201], { durability: "group" })],
    CHOICE_OPTIONS,
  );
  expect(ahead.answer).toEqual({
    engines: ["safe"],
    lossBoundPercent: 0,
    text: "Recommended: safe (group), with 201 operations/s.",
  });
  expect(formatVerbose(ahead)).toMatch(/^slow: beaten .*: slower than safe \(group\)$/m);
});

test("a significant lead wins, even if its interval extends below the 5 % margin", () => {
  const ahead = createRecord("ahead", [107, 109, 108, 107]);
  const choice = buildChoice([SLOW, ahead], CHOICE_OPTIONS);
  expect(choice.pairs[0]!.ciPercent[0]).toBeLessThan(5);
  expect(choice.answer.text).toMatch(
    /^Recommended: ahead, 1\.07 times as fast as slow \(at least 1\.0/,
  );
  // A choice stored by an older version of the statistical method describes such a lead as
  // doubtful, so the slower engine must still be listed as possibly as fast.
  const old = { ...choice, method: undefined, candidates: undefined };
  expect(findRivalEngines(old, "ahead")).toEqual(["slow"]);
});

test("an inconclusive pair has its ratio, and the trials and seconds needed to decide", () => {
  const near = createRecord("near", [104, 118, 106, 120]);
  const choice = buildChoice([SLOW, near], { ...CHOICE_OPTIONS, estimateRoundSeconds: () => 7 });
  expect(choiceSchema.parse(choice)).toMatchObject({
    method: METHOD_VERSION,
    undecided: [["slow", "near"]],
    inconclusive: [{ ahead: "near", behind: "slow", ratio: expect.closeTo(1.112, 2) }],
  });
  expect(choice.inconclusive).toMatchObject([{ startsNeeded: 8, secondsNeeded: 60 }]);
  expect(choice.answer.text).toContain("--seconds 60 would probably decide");
  expect(formatVerbose(choice)).toMatch(
    /^slow: inconclusive against near, which was 1\.11 times as fast \(0\.9\d to 1\.3\d\)$/m,
  );
  expect(buildChoice([SLOW, near], CHOICE_OPTIONS).answer.text).not.toContain("--seconds");
});

test("pending compactions count against an engine if the traffic writes", () => {
  const lazy = createRecord("lazy", [150, 150, 151, 150], { settleNs: 1e9 });
  expect(buildChoice([SLOW, lazy], CHOICE_OPTIONS).answer.engines).toEqual(["slow"]);
  const [, row] = buildChoice([SLOW, lazy], CHOICE_OPTIONS).rows;
  expect(row).toMatchObject({ engine: "lazy", opsPerSecBusy: expect.closeTo(150, 0) });
});

test("an engine's pending compaction gets a note", () => {
  const choice = buildChoice(
    [SLOW, createRecord("behind", [50, 51, 50, 51], { leftBytes: 2 ** 30 })],
    CHOICE_OPTIONS,
  );
  expect(choice.rows.map((row) => row.compactionLeftBytes)).toEqual([undefined, 2 ** 30]);
  expect(listNotes(choice)).toContainEqual(
    expect.stringMatching(/^behind: .*1\.00\sGiB of compaction/),
  );
});

test("an engine that fails, loses records or persists nothing is not recommended", () => {
  const quick = [900, 900, 901, 900];
  const records = [
    SLOW,
    createRecord("full", quick, { errors: 3 }),
    createRecord("lossy", quick, { missed: 100 }),
    createRecord("stuck", [900, 0, 901, 900]),
    createRecord("null", quick, { persistent: false }),
  ];
  const { answer, rows, harness } = buildChoice(records, CHOICE_OPTIONS);
  expect(answer.engines).toEqual(["slow"]);
  expect(rows.map(({ engine, failure }) => [engine, failure])).toEqual([
    ["slow", undefined],
    ["full", "3 operations failed: disk full"],
    ["lossy", "not comparable: 12 % of the reads found no record"],
    ["stuck", "a trial completed no operations"],
  ]);
  // The null engine is not ranked, because it only measures the overhead of the harness.
  expect(harness!.engine).toBe("null");
});

test("the recommended engine meets the user's limits", () => {
  const fast = createRecord("fast", [200, 201, 201, 200]);
  const requirements = parseRequirements(
    "reopen < 1 s, operations < 150",
  ) as readonly Requirement[];
  const { answer, rows } = buildChoice([SLOW, fast], { ...CHOICE_OPTIONS, requirements });
  expect(answer).toEqual({
    engines: ["slow"],
    lossBoundPercent: 0,
    text:
      "Recommended: slow, the only engine that qualifies (101 operations/s). " +
      "slow meets reopen < 1 s and operations < 150. fast " +
      "was faster in the trials, but it does not meet operations < 150: measured 200/s to 201/s.",
  });
  const twins = [SLOW, { ...SLOW, engine: { ...SLOW.engine, name: "twin" } }];
  const both = buildChoice(twins, { ...CHOICE_OPTIONS, requirements }).answer.text;
  expect(both).toContain("slow and twin meet reopen < 1 s and operations < 150.");
  expect(buildChoice([fast], { ...CHOICE_OPTIONS, requirements }).answer.text).toBe(
    "No engine meets reopen < 1 s and operations < 150.",
  );
  const failed = [{ ...fast, failure: "out of space" }];
  expect(buildChoice(failed, { ...CHOICE_OPTIONS, requirements }).answer.text).toBe(
    "No engine could be measured.",
  );
  expect(rows[0]).toMatchObject({ engine: "fast", misses: ["operations < 150"] });
  const text = formatVerbose(buildChoice([fast], { ...CHOICE_OPTIONS, requirements }));
  expect(text).toMatch(/^fast: does not meet operations < 150: measured 200\/s to 201\/s$/m);
});

test("an engine that may or may not meet a limit is neither recommended nor rejected", () => {
  const requirements = parseRequirements("operations > 150") as readonly Requirement[];
  const shaky = createRecord("shaky", [130, 230, 120, 240]);
  const open = buildChoice([SLOW, shaky], { ...CHOICE_OPTIONS, requirements });
  expect(open.answer).toEqual({
    engines: [],
    text: expect.stringMatching(
      /^Inconclusive: shaky may or may not meet operations > 150: about \d+ trials of each/,
    ),
  });
  expect(isConclusive(open)).toBe(false);
  expect(
    open.rows.map(({ wishes: requirements, misses }) => [requirements![0]!.verdict, misses]),
  ).toEqual([
    ["undecided", undefined],
    ["broken", ["operations > 150"]],
  ]);
  expect(formatVerbose(open)).toMatch(/^shaky: may or may not meet operations > 150: measured \d/m);

  const sure = buildChoice([createRecord("sure", [160, 161, 160, 161]), shaky], {
    ...CHOICE_OPTIONS,
    requirements,
  });
  expect(sure.answer.engines).toEqual(["sure"]);
  expect(sure.answer.text).toMatch(
    /^sure reached .*, but a faster engine may qualify too: no verdict/,
  );
  expect(sure.answer.text).toContain(
    "sure meets operations > 150. shaky had higher throughput and may also meet",
  );
});

test("a limit on an unmeasured metric does not call for a longer run", () => {
  const requirements = parseRequirements("write p99 < 1 ms") as readonly Requirement[];
  const choice = buildChoice([SLOW], { ...CHOICE_OPTIONS, requirements });
  expect(choice.answer.text).toMatch(
    /^Inconclusive: slow may .*: this traffic does not produce the metric/,
  );
  expect(isConclusive(choice)).toBe(true);
});

test("metrics that rise within each trial are named, but do not prolong a decided race", () => {
  const level = [50, 50, 51, 50, 50, 51, 50, 50, 50, 51];
  const steady = createRecord("steady", [100, 101, 100, 101], { intervalOperations: level });
  const rising = createRecord("rising", [200, 201, 201, 200], {
    intervalOperations: level.map((count, i) => (i < 6 ? count : 2 * count)),
  });
  const { rows } = buildChoice([steady, rising, SLOW], CHOICE_OPTIONS);
  expect(rows.map(({ engine, steady, unsteady }) => [engine, steady, unsteady])).toEqual([
    ["rising", false, ["rate"]],
    ["steady", true, undefined],
    ["slow", undefined, undefined],
  ]);
  expect(isConclusive(buildChoice([steady, rising], CHOICE_OPTIONS))).toBe(true);
});
