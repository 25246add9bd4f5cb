import { expect, test } from "vitest";
import { formatAnswer, formatAnswerTable } from "../../../../../bench/cli/commands/choose/text.ts";
import {
  type AnsweredQuestion,
  describeResult,
} from "../../../../../bench/methods/choose/answers.ts";
import { OPS_PER_SEC } from "../../../../../reports/analysis/metrics/metrics.ts";
import { findProblem } from "../../../../../reports/analysis/validity.ts";
import type { Choice } from "../../../../../reports/model/choice.ts";
import { toPlainText } from "../../../../../reports/text/layout/table.ts";
import { makeRow } from "../../../../reports/fixture.ts";
import { parseChooseArgs } from "./parse-choose-args.ts";

// A question is one configuration for which `choose` recommends an engine. Its `factors` are the
// values of the swept flags, and its `Choice` is the stored answer, in which `starts` counts the
// trials. A question's `bounds` are its memory limits.
const parseQuestions = (...args: string[]) => parseChooseArgs(args, "results");

test("lists expand to all combinations, except for --need, --engines and --memory", () => {
  const sweptArgs = ["--clients", "1,16", "--value", "400,4KiB", "--durability", "os,os"];
  const sharedArgs = [
    "--need",
    "disk < 1 GB, cpu < 1 ms",
    "--engines",
    "lsm,lmdb",
    "--memory",
    "1GB,2GB",
  ];
  const questions = parseQuestions(...sweptArgs, ...sharedArgs);
  expect(questions.map(({ factors }) => factors)).toEqual([
    { value: "400", clients: "1" },
    { value: "400", clients: "16" },
    { value: "4KiB", clients: "1" },
    { value: "4KiB", clients: "16" },
  ]);
  const { run, workload, requirements, engines, bounds } = questions[3]!;
  expect([run.load.clients, workload.valueBytes]).toEqual([16, 4096]);
  expect([requirements, engines, bounds].map(({ length }) => length)).toEqual([2, 2, 2]);
  expect(parseQuestions().map(({ factors }) => factors)).toEqual([{}]);
});

test("factors keep their command-line order, because row names are built from them", () => {
  const [first] = parseQuestions("--clients", "1,16", "--data", "1MB,2MB");
  expect(Object.keys(first!.factors)).toEqual(["clients", "data"]);
});

function createAnsweredQuestion(value: string, overrides: Partial<Choice>): AnsweredQuestion {
  const [asked] = parseQuestions();
  const rows = ["lsm", "lmdb"].map((engine) => ({ engine, opsPerSec: 90 }));
  const choice = { answer: { engines: ["lsm"], text: "Recommended: lsm." }, rows, starts: 4 };
  return {
    asked: { ...asked!, factors: { value }, skipped: [] },
    choice: { ...choice, pairs: [], equal: [], undecided: [], ...overrides },
    rows: [],
  };
}

test("the title has the measured size of the values, not the default of --value", () => {
  const rows = [makeRow({ intervals: 2, over: { meanValueBytes: 40 } })];
  const answered = createAnsweredQuestion("400", {});
  const asked = { ...answered.asked, factors: {} };
  expect(describeResult([{ ...answered, asked, rows }]).title).toMatch(/in values of 40.B$/);
});

test("a row whose reads found no records stays unusable after it is renamed", () => {
  const row = makeRow({ benchmark: "mix", intervals: 2, operations: ["READ"] });
  const perOperation = row.perOperation.map((each) => {
    return { ...each, returns: { NOT_FOUND: each.count } };
  });
  const { rows } = describeResult([
    { ...createAnsweredQuestion("1", {}), rows: [row, { ...row, perOperation }] },
  ]);
  expect(rows.map((each) => [each.benchmark, findProblem([each], OPS_PER_SEC)?.kind])).toEqual([
    ["value 1", undefined],
    ["value 1", "not comparable"],
  ]);
});

test("each answer is headed by its settings, and the summary table shows its lead", () => {
  const none = { engines: [], text: "No engine meets the requirements." };
  const answers = [
    createAnsweredQuestion("1", {
      pairs: [{ faster: "lsm", slower: "lmdb", ratio: 2, ciPercent: [80, 120] }],
    }),
    createAnsweredQuestion("2", {
      candidates: ["lsm", "lmdb"],
      undecided: [["lmdb", "lsm"]],
      inconclusive: [{ ahead: "lsm", behind: "lmdb", ratio: 1.1, ciPercent: [-14, 40] }],
    }),
    createAnsweredQuestion("3", { rows: [{ engine: "lsm" }] }),
    createAnsweredQuestion("4", { answer: none }),
  ];
  expect(toPlainText(formatAnswer(answers[0]!, 100, false))).toMatch(
    /^value 1:\n.* os · cache 32.0.MiB\nengine .*\nlsm .*\nlmdb .*\n\nRecommended: lsm, /,
  );
  expect(toPlainText(formatAnswer(answers[0]!, 100, false))).toMatch(
    / 1 client · durability os · cache /,
  );
  const lines = toPlainText(formatAnswerTable(answers)).trimEnd().split("\n");
  expect(lines.map((line) => line.trim().split(/ {2,}/))).toEqual([
    ["value", "answer", "lead"],
    ["1", "lsm", "2.00 times lmdb (1.80 to 2.20)"],
    ["2", "undecided", "lsm: 1.10 times lmdb (0.86 to 1.40)"],
    ["3", "lsm", "compared with no other engine"],
    ["4", "none qualifies"],
  ]);
});
