// Journals, results and the gate identify a trace by its content, and still accept older data.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { formatBaseline, parseBaseline } from "../../../../bench/methods/gate/baseline-file.ts";
import { addToHistory, readHistory } from "../../../../bench/methods/gate/history/run-history.ts";
import { toRunSet } from "../../../../bench/methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../../../bench/methods/gate/verdict/evaluation.ts";
import { statFiles } from "../../../../bench/run/journal/resume.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { parseResult } from "../../../../reports/stored/read.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { cliWith, fakeCli } from "../../cli/run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-trace-identity-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));

/** Traces with different keys have the same sizes. */
function writeTrace(name: string, key: string): string {
  const file = path.join(dir, name);
  fs.writeFileSync(file, `op,key,size\n${`set,${key},10\nget,${key},10\n`.repeat(20)}`);
  return file;
}

const SHORT = ["--operations", "40", "--records", "10"];

let runCount = 0;

async function replay(command: "engines" | "run", trace: string): Promise<Result> {
  const file = path.join(dir, "experiment.json");
  const workload = { name: "trace", trace };
  fs.writeFileSync(
    file,
    JSON.stringify({ target: "engine", engine: "memory", repeat: 1, workload }),
  );
  const args =
    command === "run"
      ? [file, "--out", path.join(dir, `run-${runCount++}`)]
      : ["--engines", "memory", "--trace", trace, "--repeat", "1", ...SHORT];
  return parseResult((await fakeCli(command, ...args, "--json")).out);
}

test.each(["engines", "run"] as const)("the gate knows a trace of %s", async (command) => {
  const first = await replay(command, writeTrace("t.csv", "a"));
  const moved = await replay(command, writeTrace("moved.csv", "a"));
  const changed = await replay(command, writeTrace("t.csv", "b"));
  const { traces: _, ...old } = first;
  const listDifferences = (base: Result, head: Result) => {
    const baseline = parseBaseline(JSON.parse(formatBaseline(toRunSet(base))), "base.json");
    const options = { rules: DEFAULT_RULES, allowDifferent: true, wanted: undefined };
    return evaluateRunSets(baseline, toRunSet(head), options).differences;
  };
  expect(listDifferences(first, moved)).toEqual([]);
  expect(listDifferences(old, first)).toEqual([]);
  expect(listDifferences(first, changed)).toEqual([expect.stringMatching(/^trace content: SHA/)]);

  const history = path.join(dir, `${command}.db`);
  const sets = [old, first, moved, changed].map((result, i) => {
    return { ...toRunSet(result), startedAt: `2025-01-0${i + 1}T00:00:00.000Z` };
  });
  addToHistory(history, sets);
  const rates = readHistory(history).filter(({ metricName }) => metricName === "opsPerSec");
  const series = rates.map(({ configuration }) => configuration);
  expect(series.map((each) => series.indexOf(each))).toEqual([0, 0, 0, 3]);
});

/** Returns a command whose second trial has failed, and its trace and journal. */
async function interrupt(name: string, trace = writeTrace(`${name}.csv`, "a")) {
  const out = path.join(dir, name);
  const args = ["engines", "--engines", "memory", "--trace", trace, "--repeat", "2", "--out", out];
  args.push(...SHORT);
  const onRun = ({ repeat }: { repeat: number }) => {
    if (repeat === 2) throw new Error("planted");
  };
  await cliWith(createFakeExecutor({ onRun }), ...args);
  return { args, trace, journal: path.join(out, "runs.jsonl") };
}

test("engines resumes with a copy of its trace, but not with other content", async () => {
  const { args, trace } = await interrupt("new");
  writeTrace("new.csv", "b");
  expect((await fakeCli(...args)).err).toContain("another experiment");
  fs.utimesSync(writeTrace("new.csv", "a"), 1, 1);
  expect((await fakeCli(...args)).err, trace).toContain("already complete");
});

test("a result is repeated with the same part of its trace, and only with that trace", async () => {
  const trace = writeTrace("again.csv", "a");
  const [first, second, third] = ["first", "second", "third"].map((name) => path.join(dir, name));
  const args = ["--engines", "memory", "--workload", trace, "--records", "10", "--json"];
  const original = await fakeCli("engines", ...args, "--out", first!);
  const supply = ["--supply", `again.csv=${trace}`];
  const repeat = await fakeCli("run", first!, ...supply, "--json", "--out", second!);
  const counts = [original, repeat].map(({ out }) => parseResult(out).rows[0]!.operations);
  expect(counts).toEqual([10, 10]);
  writeTrace("again.csv", "b");
  const { exit, err } = await fakeCli("run", first!, ...supply, "--out", third!);
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining("has changed since") });
});

test("the sets of an experiment with several traces are named after them", async () => {
  const other = path.join(dir, "other.csv");
  fs.writeFileSync(other, "op,key,size\nget,a,10\nget,b,10\n");
  const file = path.join(dir, "two.json");
  fs.writeFileSync(file, JSON.stringify({ workload: [writeTrace("one.csv", "a"), other] }));
  const { out } = await fakeCli("run", file, "--out", path.join(dir, "two"));
  for (const name of ["one", "other"])
    expect(out).toMatch(new RegExp(`^trace · .*${name}.csv`, "m"));
});

function writeCapture(name: string): string {
  const file = path.join(dir, name);
  fs.writeFileSync(file, '1.0 [0 lua] "SET" "a" "1"\n1.0 [0 lua] "HGET" "h" "f"\n'.repeat(20));
  return file;
}

test("the gate and a repeat compare no results of two mappings of Redis's commands", async () => {
  const capture = writeCapture("gate.log");
  const supply = ["--supply", `gate.log=${capture}`];
  const current = await replay("engines", capture);
  const { traces, ...unhashed } = current;
  expect(traces).toMatchObject([{ mapping: 2 }]);
  const unversioned = { ...current, traces: traces!.map(({ mapping: _, ...rest }) => rest) };
  const options = { rules: DEFAULT_RULES, allowDifferent: false, wanted: undefined };
  expect(evaluateRunSets(toRunSet(current), toRunSet(current), options).differences).toEqual([]);
  for (const [i, old] of [unhashed, unversioned].entries()) {
    const compare = () => evaluateRunSets(toRunSet(old), toRunSet(current), options);
    expect(compare).toThrow(/Redis mapping 2.*same release/);
    const file = path.join(dir, `mapping-${i}.json`);
    fs.writeFileSync(file, JSON.stringify(old));
    const { exit, err } = await fakeCli(
      "run",
      file,
      ...supply,
      "--out",
      path.join(dir, `mapping-${i}`),
    );
    expect([exit, err]).toEqual([0, expect.stringContaining("replayed other Redis commands")]);
  }
});

test.each([
  ["the hash", (line: string) => line.replace(/,"mapping":\d+/, "")],
  ["no hash", (line: string) => line.replace(/"code":\[.*?\],/, "")],
])("an experiment reuses no rows of another mapping, in a journal with %s", async (name, age) => {
  const file = path.join(dir, "mapped.json");
  const out = path.join(dir, name);
  const workload = writeCapture("journal.log");
  fs.writeFileSync(file, JSON.stringify({ engine: "memory", repeat: 1, workload }));
  const countTrials = async () => {
    const { executeTrial, trials } = createFakeExecutor();
    await cliWith({ executeTrial }, "run", file, "--out", out);
    return trials.length;
  };
  const first = await countTrials();
  const second = await countTrials();
  const journal = path.join(out, "runs.jsonl");
  fs.writeFileSync(journal, age(fs.readFileSync(journal, "utf8")));
  expect([second < first, await countTrials()]).toEqual([true, first]);
});

test("a capture's journal that has only its size and time is not resumed", async () => {
  const { args, trace, journal } = await interrupt("former", writeCapture("former.log"));
  const [header, ...lines] = fs.readFileSync(journal, "utf8").split("\n");
  const { code: _, ...plan } = JSON.parse(header!);
  plan.spec.inputs.files = statFiles([trace]);
  fs.writeFileSync(journal, [JSON.stringify(plan), ...lines].join("\n"));
  expect((await fakeCli(...args)).err).toContain("another experiment");
});
