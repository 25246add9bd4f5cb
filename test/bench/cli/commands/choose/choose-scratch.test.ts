// `choose` recommends an engine only at a durability that it has. `risky` and `rash` declare
// `osOnceFlushed`, as LMDB does, and are far faster than the built-in engines.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { findResultContradictions } from "../../../../../bench/addons/publish/validate-result.ts";
import { listQuestions } from "../../../../../bench/methods/choose/questions/questions.ts";
import { CHOOSE_FIELDS } from "../../../../../bench/methods/choose/questions/spec.ts";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { formatStoredChoice } from "../../../../../reports/text/choice/answer.ts";
import { listNotes } from "../../../../../reports/text/notes.ts";
import { writeEngineVariant } from "../../../../support/changed-engine.ts";
import type { FakeOptions } from "../../../../support/fake-executor.ts";
import { createTimedExecutor } from "../../../../support/timed-executor.ts";
import { newDir } from "../../new-dir.ts";
import { withOneDataSet } from "../../one-data-set.ts";
import { cliWith } from "../../run-cli.ts";

const SPEEDS: Readonly<Record<string, number>> = { risky: 900, rash: 300, lsm: 100, hashlog: 20 };
const SCRATCH_ONLY = `{
  supports: { ...memoryModule.supports, osOnceFlushed: "group" },
  profiles: () => [{ name: "quick", why: "it is faster", settings: { quick: true } }],
  open: ({ settings, ...options }) => memoryModule.open({ ...options, settings: {} }),
}`;
const NOTE = "the measured writes did not sync";

const getName = ({ engine }: PlannedRun) => path.parse(engine).name;
const toPlain = (text: string) => text.replaceAll(/\s+/g, " ");

interface Case extends Pick<FakeOptions, "latencyNs"> {
  readonly command?: string;
  readonly engines?: readonly string[];
  readonly changeSpeed?: (run: PlannedRun) => number | undefined;
}

async function measure(args: readonly string[], options: Case = {}) {
  const { command = "choose", engines = Object.keys(SPEEDS), changeSpeed } = options;
  const dir = newDir();
  const list = engines.map((name) => {
    return name.startsWith("r") ? `${name}=${writeEngineVariant(dir, name, SCRATCH_ONLY)}` : name;
  });
  const opsPerSec = (run: PlannedRun) => {
    return (changeSpeed?.(run) ?? SPEEDS[getName(run)] ?? 1000) * (1 + (run.repeat % 3) / 100);
  };
  const fake = withOneDataSet(createTimedExecutor({ ...options, opsPerSec }));
  const sizes = command === "choose" ? ["--data", "10kB", "--seconds", "30"] : [];
  const common = ["--engines", list.join(), "--out", `${dir}/out`, ...sizes];
  const { exit, out, err } = await cliWith(fake, command, ...common, ...args);
  expect(exit, err).toBe(0);
  const result = parseResult(fs.readFileSync(`${dir}/out/result.json`, "utf8"));
  const page = toPlain(fs.readFileSync(`${dir}/out/report.html`, "utf8"));
  const choice = Object.values(result.choices!)[0]!;
  const marks = choice.rows.map(({ scratchOnly }) => scratchOnly);
  return { out: toPlain(out), result, page, choice, marks, fake };
}

test("the others are ordered and confirmed, and the fastest of each kind is named", async () => {
  const { out, page, choice, marks, result } = await measure([]);
  expect(marks).toEqual(["passed-over", "passed-over", undefined, undefined]);
  expect(choice).toMatchObject({ answer: { engines: ["lsm"] }, leaders: ["lsm"] });
  expect(choice.rows.map(({ trials, beaten }) => [trials, beaten?.by])).toEqual([
    [4, undefined],
    [2, undefined],
    [4, undefined],
    [2, "lsm"],
  ]);
  for (const text of [out, page, toPlain(choice.answer.text)]) {
    expect(text).toMatch(/Recommended: lsm, 5\.00 times as fast as hashlog/);
    expect(text).toMatch(/risky reached 9\d\d operations\/s, but only as a scratch store/);
    expect(text).toContain("add --allow-scratch");
    expect(text).not.toContain(NOTE);
  }
  for (const text of [out, page]) expect(text).toContain("scratch only");
  expect(findResultContradictions(result)).toEqual([]);
  // A page of several results has no answer that would state the risk.
  expect(JSON.stringify(listNotes([result, result], ["a", "b"]))).toContain(NOTE);
});

test("--allow-scratch accepts the risk, also in a saved command", async () => {
  const file = path.join(newDir(), "saved.yaml");
  const { choice, marks, out, fake } = await measure(["--allow-scratch", "--save", file]);
  expect([choice.answer.engines, marks[0]]).toEqual([["risky"], "accepted"]);
  expect(out).toMatch(
    /Recommended: risky, .*a scratch store.* Of the safer engines, lsm was ahead/,
  );
  const again = await cliWith(fake, "choose", file, "--json", "--dir", newDir());
  expect(JSON.parse(again.out).answer.engines).toEqual(["risky"]);
});

test("the library accepts the risk with allowScratch", () => {
  const risks = [true, false, undefined].map((allowScratch) => {
    return listQuestions(CHOOSE_FIELDS.parse({ allowScratch }), newDir())[0]!.scratchRisk;
  });
  expect(risks).toEqual(["accepted", "declined", "declined"]);
});

test("each question of a list has its own rule, and only writes at os are at risk", async () => {
  const lists = ["--reads", "50%,100%", "--durability", "os,group"];
  const { result, page, out } = await measure(lists, { engines: ["risky", "lsm"] });
  const answers = Object.values(result.choices!).map(({ answer }) => answer.engines[0]);
  expect(answers).toEqual(["lsm", "risky", "risky", "risky"]);
  expect(out).toContain("50% os lsm no other engine qualifies");
  expect(page).toMatch(/durability os: risky reached/);
});

test("the summary of a list marks a scratch-only answer", async () => {
  const { out } = await measure(["--clients", "1,2"], { engines: ["risky", "rash"] });
  expect(out).toContain("2 risky (scratch only) 3.00 times rash");
});

const isSustained = ({ workload }: PlannedRun) => workload.seconds! > 4;

test.each<[string, string[], Case]>([
  ["miss a limit", ["--need", "operations > 200"], {}],
  ["are below the rate", ["--rate", "200"], {}],
  [
    "fall in their sustained runs",
    [],
    { changeSpeed: (run) => (isSustained(run) && !getName(run).startsWith("r") ? 2 : undefined) },
  ],
])("if the others %s, the scratch-only engines race", async (_, args, options) => {
  const { choice, marks, out, result } = await measure(args, options);
  expect([choice.answer.engines, marks[0]]).toEqual([["risky"], "fallback"]);
  expect(choice.rows[0]!.sustained).toBeDefined();
  expect(out).toMatch(/Recommended: risky\b.* No safer engine was shown to qualify/);
  expect(findResultContradictions(result)).toEqual([]);
});

test("engines that were passed over get further trials when they come back", async () => {
  const { choice } = await measure([], {
    engines: ["risky", "rash", "lsm"],
    changeSpeed: (run) =>
      ({ rash: run.repeat % 2 ? 700 : 1000, lsm: isSustained(run) ? 2 : 100 })[getName(run)],
  });
  expect(choice.rows[1]!.trials).toBeGreaterThan(4);
});

test("a scratch-only engine does not beat one whose limit is still undecided", async () => {
  const { choice, marks } = await measure(["--need", "operations > 101"]);
  const lsm = choice.rows.find(({ engine }) => engine === "lsm")!;
  expect(lsm).toMatchObject({ wishes: [{ verdict: "undecided" }], trials: choice.starts });
  expect(choice).toMatchObject({ candidates: ["risky", "lsm"], answer: { engines: ["risky"] } });
  expect(marks[0]).toBe("fallback");
});

test("with --try, the sustained run that confirms a gain does not outrun the answer", async () => {
  const { choice } = await measure(["--try", "--profiles", "quick"], {
    engines: ["risky", "lsm"],
    changeSpeed: ({ engineSettings }) => (engineSettings?.quick ? 2000 : undefined),
  });
  expect(choice.tunings![0]).toMatchObject({ best: "risky (tuned)", isGainConfirmed: true });
  expect(choice.answer.engines).toEqual(["lsm"]);
  expect(choice.answer.text).toMatch(/^Recommended: lsm, .* risky \(tuned\) reached/);
});

test("--try with one engine has no other to prefer, and warns of the risk", async () => {
  const { out } = await measure(["--try"], { engines: ["risky"] });
  expect(out).toContain(NOTE);
});

test("start names the fastest engine with its risk, and does not recommend it", async () => {
  const args = ["--seconds", "10", "--quorum-operations", "0"];
  const options = { command: "start", engines: ["risky", "lsm"] };
  const { out, page, choice, marks } = await measure(args, options);
  for (const text of [out, page]) {
    expect(text).toContain("risky was the fastest in all three workloads.");
    expect(text).toContain(NOTE);
  }
  // An answer without marks, as earlier releases stored them, keeps its verdict.
  expect(marks).toEqual([undefined, undefined]);
  expect(formatStoredChoice(choice)).toMatch(/^Recommended: risky/);
});

test("the flag is named for an engine that is passed over, but may be as fast", async () => {
  const changeSpeed = (run: PlannedRun) => (getName(run) === "risky" ? 99 : undefined);
  const { out, choice } = await measure([], { engines: ["risky", "lsm"], changeSpeed });
  expect(choice.rows.map(({ engine }) => engine)).toEqual(["lsm", "risky"]);
  expect(out).toContain("add --allow-scratch");
});
