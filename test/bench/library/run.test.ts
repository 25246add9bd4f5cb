// Tests the `ringbench/bench` library API from inside a Vitest test, with real processes.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  BenchError,
  type BenchEvent,
  choose,
  type ExperimentSpec,
  plan,
  quorum,
  type Row,
  readResult,
  run,
  writeReport,
} from "../../../bench/public.ts";
import { writeEngineVariant } from "../../support/changed-engine.ts";
import { cli } from "../cli/run-cli.ts";

let dir: string;

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-library-"));
});

afterEach(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

const WORKLOAD = { name: "workloadb", records: 50, operations: 200 } as const;
const SPEC = { engine: ["lsm", "hashlog"], workload: WORKLOAD } as const;
/** A spec that needs no child process and finishes immediately. */
const IN_PROCESS = { target: "process", engine: "memory", workload: WORKLOAD, repeat: 3 } as const;

function describeRow({ engine, benchmark, run, factors, operations, perOperation }: Row) {
  const counts = perOperation.map(({ operation, count }) => [operation, count]);
  return { engine, benchmark, run, factors, operations, counts };
}

async function catchError(work: Promise<unknown>): Promise<BenchError> {
  const error = await work.then(
    () => expect.fail("the promise resolved, but was expected to reject"),
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(BenchError);
  return error as BenchError;
}

test("run() yields the same rows as the CLI, and leaves the caller's state unchanged", async () => {
  const snapshot = () => ({
    env: { ...process.env },
    listeners: ["SIGINT", "SIGTERM", "SIGHUP"].map((name) => process.listenerCount(name)),
  });
  const before = snapshot();
  const events: BenchEvent[] = [];
  const onEvent = (event: BenchEvent) => {
    events.push(event);
    expect(snapshot()).toEqual(before);
  };
  const result = await run(SPEC, { dir, onEvent });
  expect(fs.readdirSync(dir)).toEqual([]);
  const rows = events.flatMap((event) => (event.type === "row" ? [event.row] : []));
  expect(new Set(rows)).toEqual(new Set(result.rows));
  expect(events).toContainEqual({ type: "plan", runCount: 2 });

  const file = path.join(dir, "same.yaml");
  fs.writeFileSync(file, JSON.stringify(SPEC));
  const { out } = await cli("run", file, "--json", "--out", path.join(dir, "command"));
  const expected = JSON.parse(out);
  expect(result.rows.map(describeRow)).toEqual(expected.rows.map(describeRow));
  expect(result.rows).toHaveLength(2);
  expect(result.experiment).toEqual(expected.experiment);
});

test("a written report can be read back, and the CLI can rerun its experiment", async () => {
  const result = await run({ ...IN_PROCESS, repeat: 1 }, { dir });
  const folder = path.join(dir, "report");
  expect(await writeReport(result, folder)).toBe(path.join(folder, "report.html"));
  expect(await readResult(folder)).toEqual(JSON.parse(JSON.stringify(result)));
  await writeReport(await readResult(folder), folder);
  const refused = await catchError(writeReport({ ...result, title: "another" }, folder));
  expect(refused.message).toContain("result.json contains a different result");
  expect((await readResult(folder)).title).toBe(result.title);
  const { out } = await cli("run", folder, "--json", "--out", path.join(dir, "again"));
  expect(JSON.parse(out).rows.map(describeRow)).toEqual(result.rows.map(describeRow));
});

test.each([
  [
    { workload: "workloada", repaet: 3 },
    'repaet: unknown setting "repaet"; did you mean "repeat"?',
  ],
  [{ workload: "workloada", load: { clients: [1, 0] } }, "load.clients[1]: 0 must be at least 1"],
  [{ workload: { name: "workloada", record: 1 } }, /^workload\.record: .* did you mean "records"/],
  [{ workload: "workloada", engine: ["lsm", "hashlg"] }, /^engine\[1\]: .* did you mean "hashlog"/],
  [{ workload: "worklaoda" }, /^workload: .* did you mean "workloada"/],
  [{ workload: "workloada", parts: { a: { cache: "big" } } }, /^parts\.a\.cache: "big" is not/],
  [{ workload: "workloada", claims: ["lsm p98x < 1 ms"] }, /^claims\[0\]: /],
  [
    { workload: "workloada", repeat: Number.NaN },
    "repeat: expected a string, a number, a list or a plain object, got NaN",
  ],
  [{ workload: "workloada", engine: { name: "a", open() {} } }, /^engine\.open: .* by its path$/],
  [{ workload: "workloada", out: "x" }, "out: this is an option"],
  [{}, 'setting "workload" is missing'],
  ["quorum", "the spec must be an object"],
])("rejects the invalid spec %j before anything runs", async (spec, message) => {
  const events: BenchEvent[] = [];
  const options = { dir, onEvent: (event: BenchEvent) => void events.push(event) };
  const error = await catchError(run(spec as ExperimentSpec, options));
  expect(error.message).toMatch(message);
  expect(error).toMatchObject({ code: "USAGE", exitCode: 64 });
  expect([events, fs.readdirSync(dir)]).toEqual([[], []]);
});

test.each([
  [() => run(SPEC, { singal: undefined } as object), 'did you mean "signal"?'],
  [() => run(SPEC, { signal: new AbortController() } as object), "must be an AbortSignal"],
  [() => choose({ enignes: "lsm" } as object), /^enignes: .* did you mean "engines"/],
  [() => choose({ scanLength: 0, scans: "5%" }, { dir }), /^`scanLength`/],
  [() => choose({ try: "yes" } as object), "try: expected true or false"],
  [() => run(SPEC, { out: "" }), "the option out is empty"],
  [() => choose({ reads: 1 }), 'write "100%" or "1%"'],
  [() => quorum({ n: 10 }), /^`n`/],
  [() => readResult(dir), "cannot find result.json"],
  [() => writeReport(Promise.resolve() as never, dir), "must be a result"],
])("rejects an invalid argument with an error that names it: %#", async (call, message) => {
  const error = await catchError(call());
  expect(error.message).toMatch(message);
  expect(error.code).toBe("USAGE");
});

test("command faults require allowCommands, and the error names that option", async () => {
  const faults = [{ kind: "command", at: "1ms", run: ["true"] }] as const;
  const error = await catchError(run({ ...IN_PROCESS, target: "processes", faults }, { dir }));
  expect(error.message).toContain("use `allowCommands`");
});

test("a damaged result fails with the same error code as in the CLI", async () => {
  fs.writeFileSync(path.join(dir, "result.json"), "{");
  expect(await catchError(readResult(dir))).toMatchObject({ code: "REPORT_JSON", exitCode: 70 });
});

test("a failed run rejects with an error that holds the rows of all runs", async () => {
  const engine = writeEngineVariant(
    dir,
    "dying",
    `{ async open(options) {
      const engine = await memoryModule.open(options);
      engine.get = () => process.exit(3);
      return engine;
    } }`,
  );
  const error = await catchError(run({ ...SPEC, engine: ["memory", engine] }, { dir }));
  expect(error).toMatchObject({ code: "RUN_FAILED", exitCode: 70 });
  expect(error.result!.rows.map(({ failure }) => failure !== undefined)).toEqual([false, true]);
  expect(Object.keys(error)).not.toContain("result");
});

test("an aborted experiment is partial, and resumes in the same directory", async () => {
  const out = path.join(dir, "out");
  const controller = new AbortController();
  const onEvent = ({ type }: BenchEvent) => type === "row" && controller.abort();
  const first = await run(IN_PROCESS, { out, signal: controller.signal, onEvent });
  expect([first.partial, first.rows.length]).toEqual([true, 1]);
  const second = await run(IN_PROCESS, { out });
  expect([second.partial, second.rows.length]).toEqual([false, 3]);
  expect(second.rows[0]!.elapsedNs).toBe(first.rows[0]!.elapsedNs);
  expect((await readResult(out)).rows).toHaveLength(3);
});

test("concurrent calls run one at a time, and an aborted call does not wait", async () => {
  const order: string[] = [];
  const start = async (name: string, signal?: AbortSignal) => {
    const onEvent = ({ type }: BenchEvent) => type === "row" && order.push(name);
    const { rows, partial } = await run(IN_PROCESS, { dir, onEvent, signal });
    order.push(`${name} ${partial ? "partial" : "complete"} with ${rows.length}`);
  };
  await Promise.all([start("a"), start("b"), start("c", AbortSignal.abort())]);
  expect(order.filter((name) => name.length === 1).join("")).toBe("aaabbb");
  expect(order.indexOf("c partial with 0")).toBeLessThan(order.indexOf("b"));
  expect(order).toContain("c partial with 0");
  expect(order.at(-1)).toBe("b complete with 3");
});

test("an error from the listener ends the benchmark and rejects the call", async () => {
  const planted = new Error("planted");
  let rows = 0;
  const onEvent = ({ type }: BenchEvent) => {
    if (type === "row" && ++rows === 1) throw planted;
  };
  await expect(run(IN_PROCESS, { dir, onEvent })).rejects.toBe(planted);
  expect([rows, fs.readdirSync(dir)]).toEqual([1, []]);
  await expect(run(IN_PROCESS, { dir, onEvent: () => Promise.reject(planted) })).rejects.toBe(
    planted,
  );
});

test("changing a spec after the call does not affect its benchmark", async () => {
  const spec = { engine: "memory", workload: WORKLOAD };
  const planned = plan(spec, { dir });
  spec.engine = "lsm";
  expect((await planned).runs.map(({ engine }) => engine)).toEqual(["memory"]);
});

test("rejects an engine whose file was edited after an earlier call", async () => {
  const engine = writeEngineVariant(dir, "mine", "{}");
  const spec = { ...IN_PROCESS, engine, claims: "p50 < 100000 s" };
  expect((await run(spec, { dir })).claims).toMatchObject([{ verdict: "holds" }]);
  fs.appendFileSync(engine, "// edited\n");
  expect((await catchError(run(spec, { dir }))).message).toContain("start a new process");
});

test("runs are measured again after their latency file has changed", async () => {
  const latency = path.join(dir, "latency.csv");
  const measure = async (ms: number) => {
    // The four one-way latencies: write (W), acknowledgement (A), read (R) and read response (S).
    const lines = [..."WARS"].map((leg) => `${leg},0,${ms}\n${leg},1,${ms}\n`);
    fs.writeFileSync(latency, `leg,quantile,latencyMs\n${lines.join("")}`);
    const spec = { ...IN_PROCESS, target: "sim", cluster: { latency }, repeat: 1 } as const;
    return (await run(spec, { out: path.join(dir, "out") })).rows[0]!.latencyNs!.p50;
  };
  expect(await measure(1)).toBeLessThan(20e6);
  expect(await measure(100)).toBeGreaterThan(100e6);
});

test("a write-only trace yields a report and a readable result", async () => {
  const trace = path.join(dir, "puts.csv");
  fs.writeFileSync(trace, `operation,key,size\n${"put,a,100\nput,b,100\n".repeat(20)}`);
  const out = path.join(dir, "out");
  await run(
    { engine: "memory", workload: { name: "trace", trace }, load: { clients: 1 } },
    { out },
  );
  expect((await readResult(out)).rows).toHaveLength(1);
});

test("resuming from a journal does not overwrite another benchmark's result", async () => {
  const out = path.join(dir, "out");
  const spec = { n: 2, operations: 200, records: 100 };
  const controller = new AbortController();
  const onEvent = ({ type }: BenchEvent) => type === "row" && controller.abort();
  await quorum(spec, { out, onEvent, signal: controller.signal });
  const other = { ...(await readResult(out)), partial: false, experiment: { choose: {} } };
  fs.writeFileSync(path.join(out, "result.json"), JSON.stringify(other));
  expect((await catchError(quorum(spec, { out }))).message).toContain("already contains a result");
});

test("a report replaces no file of another kind, and is refused before anything runs", async () => {
  const own = path.join(dir, "own");
  const out = path.join(dir, "out");
  const spec = { n: 1, operations: 200, records: 100 };
  await quorum(spec, { out: own });
  fs.mkdirSync(out);
  fs.writeFileSync(path.join(out, "events.csv"), "op,key\nget,a\n");
  const refusal = { code: "USAGE", message: expect.stringContaining("is not a table") };
  expect(await catchError(quorum(spec, { out }))).toMatchObject(refusal);
  expect(await catchError(writeReport(await readResult(own), out))).toMatchObject(refusal);
  expect(fs.readdirSync(out)).toEqual(["events.csv"]);
});

test("a plan lists the runs without measuring them", async () => {
  // `leftOut` lists the runs that would be skipped.
  const { runs, leftOut, estimatedMs } = await plan({ ...SPEC, repeat: 2 }, { dir });
  const names = runs.map(({ engine, workload, run }) => `${run} ${engine} ${workload}`);
  expect(names.toSorted()).toEqual(
    ["1 hashlog", "1 lsm", "2 hashlog", "2 lsm"].map((name) => `${name} workloadb`),
  );
  expect(estimatedMs).toBeGreaterThan(0);
  expect([leftOut, fs.readdirSync(dir)]).toEqual([[], []]);
});

test("quorum() returns the same document as the quorum command", async () => {
  const { sweeps, result } = await quorum({ n: 2, operations: 200, records: 100, p99: "1s" });
  const args = ["--n", "2", "--operations", "200", "--records", "100", "--p99", "1s", "--json"];
  const expected = JSON.parse((await cli("quorum", ...args)).out);
  expect(JSON.parse(JSON.stringify(sweeps))).toEqual([{ ...expected, factors: {} }]);
  expect(result.rows).toHaveLength(4);
});

test("choose() returns a recommendation, and its result records the spec", async () => {
  const spec = { engines: ["memory"], reads: "100%", data: "100KB", seconds: 1 } as const;
  // `choices` holds the engine recommendations, and `tunings` the results of the `try` option.
  const { choices, tunings, result } = await choose(spec, { dir });
  expect([choices.map(({ answer }) => answer.engines), tunings]).toEqual([[["memory"]], []]);
  expect(result.experiment).toMatchObject({ choose: { engines: "memory", reads: "100%" } });
  expect(fs.readdirSync(dir)).toEqual([]);
});
