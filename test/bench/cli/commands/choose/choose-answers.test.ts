import { expect, test } from "vitest";
import {
  type Answered,
  answersText,
  answerText,
  reportOf,
} from "../../../../../bench/cli/commands/choose/answers.ts";
import { chooseCommand, questionsOf } from "../../../../../bench/cli/commands/choose/flags.ts";
import { processContext } from "../../../../../bench/cli/context.ts";
import { OPS_PER_SEC } from "../../../../../reports/analysis/metrics.ts";
import { findProblem } from "../../../../../reports/analysis/validity.ts";
import type { Choice } from "../../../../../reports/model/choice.ts";
import { makeRow } from "../../../../reports/fixture.ts";

const ask = (...words: string[]) => {
  const command = chooseCommand().action(() => {});
  return questionsOf(processContext([]), command.parse(words, { from: "user" }).opts());
};

test("each value is combined with each other, and some texts have commas of their own", () => {
  const words = ["--clients", "1,16", "--value", "400,4KiB", "--durability", "os,os"];
  const shared = [
    "--need",
    "disk < 1 GB, cpu < 1 ms",
    "--engines",
    "lsm,lmdb",
    "--memory",
    "1GB,2GB",
  ];
  const asked = ask(...words, ...shared);
  expect(asked.map(({ factors }) => factors)).toEqual([
    { value: "400", clients: "1" },
    { value: "400", clients: "16" },
    { value: "4KiB", clients: "1" },
    { value: "4KiB", clients: "16" },
  ]);
  const { run, workload, wishes, engines, bounds } = asked[3]!;
  expect([run.load.clients, workload.valueBytes]).toEqual([16, 4096]);
  expect([wishes, engines, bounds].map(({ length }) => length)).toEqual([2, 2, 2]);
  expect(ask().map(({ factors }) => factors)).toEqual([{}]);
});

function answered(value: string, over: Partial<Choice>): Answered {
  const [asked] = ask();
  const rows = ["lsm", "lmdb"].map((engine) => ({ engine, opsPerSec: 90 }));
  const choice = { answer: { engines: ["lsm"], text: "Take it." }, rows, starts: 4 };
  return {
    asked: { ...asked!, factors: { value }, skipped: [] },
    choice: { ...choice, pairs: [], equal: [], undecided: [], ...over },
    ...{ rows: [], exit: 0 },
  };
}

test("a row that missed its records stays unusable under the name of its question", () => {
  const row = makeRow({ benchmark: "mix", intervals: 2, operations: ["READ"] });
  const perOperation = row.perOperation.map((each) => {
    return { ...each, returns: { NOT_FOUND: each.count } };
  });
  const { rows } = reportOf([{ ...answered("1", {}), rows: [row, { ...row, perOperation }] }]);
  expect(rows.map((each) => [each.benchmark, findProblem([each], OPS_PER_SEC)?.kind])).toEqual([
    ["value 1", undefined],
    ["value 1", "not comparable"],
  ]);
});

test("each answer has its settings above it, and the table at the end says how sure it is", () => {
  const none = { engines: [], text: "No engine keeps it." };
  const answers = [
    answered("1", {}),
    answered("2", { undecided: [["lmdb", "lsm"]] }),
    answered("3", { rows: [{ engine: "lsm" }] }),
    answered("4", { answer: none }),
  ];
  expect(answerText(answers[0]!)).toMatch(/^value 1:\nTake it\.\n/);
  const lines = answersText(answers).trimEnd().split("\n");
  expect(lines.map((line) => line.trim().split(/ {2,}/))).toEqual([
    ["value", "answer", "how sure"],
    ["1", "lsm", "sure"],
    ["2", "lsm", "lmdb may be as fast"],
    ["3", "lsm", "measured alone"],
    ["4", "none", "sure"],
  ]);
});
