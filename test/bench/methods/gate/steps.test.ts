import { expect, test } from "vitest";
import { formatBaseline, parseBaseline } from "../../../../bench/methods/gate/baseline-file.ts";
import { type RunSet, toRunSet } from "../../../../bench/methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../../../bench/methods/gate/verdict/evaluation.ts";
import { parseMetricRequest } from "../../../../bench/methods/gate/verdict/metric-request.ts";
import { makeResult } from "../../../reports/fixture.ts";
import { makeStepRow, makeStepRows } from "../../../reports/step-fixture.ts";

function makeSet(options: Parameters<typeof makeStepRow>[0] = {}, changedFile = ""): RunSet {
  const modules = ["./shop.ts", "./keys.ts", "./engine.ts"].map((path) => ({
    path,
    sha256: (path === changedFile ? "b" : "a").repeat(64),
    ...(path === "./shop.ts" && { imports: ["./keys.ts"] }),
  }));
  return toRunSet({ ...makeResult(makeStepRows(8, options)), modules });
}

function gate(head: RunSet, text?: string, base = makeSet()) {
  const wanted = text === undefined ? undefined : [parseMetricRequest(text)!];
  return evaluateRunSets(base, head, { rules: DEFAULT_RULES, wanted, allowDifferent: false });
}

test.each([
  ["steps.checkout.p99 < 5 ms", "unchanged"],
  ["steps.checkout.p99.9 < 4 ms", "regressed"],
  ["lsm ./shop.ts steps.checkout.p99 within 10 %", "regressed"],
  ["steps.checkout.p99 within 30 %", "unchanged"],
  ["steps.browse.p99", "unchanged"],
  ["steps.checkout.errors = 0", "unchanged"],
])("with a checkout that is 20 percent slower, %s is %s", (text, verdict) => {
  expect(gate(makeSet({ p99Ns: 2.4e6 }), text).verdict).toBe(verdict);
});

test("steps are gated only by name, and a note says so", () => {
  const { verdict, notes } = gate(makeSet({ p99Ns: 4e6 }));
  expect(verdict).toBe("unchanged");
  expect(notes).toContainEqual(expect.stringContaining("steps are not gated by default"));
});

test("a baseline keeps the steps", () => {
  const stored = JSON.parse(formatBaseline(makeSet()));
  const base = parseBaseline(stored, "baseline.json");
  expect(gate(makeSet({ p99Ns: 4e6 }), "steps.checkout.p99", base).verdict).toBe("regressed");
});

const faults = [{ kind: "kill", atMs: 0, of: ["n1"] }];

test.each([
  { count: 99 },
  { failed: 2000 },
  { failed: 1500, over: { faults } },
  { failed: 2000, over: { faults } },
])("a step with %j does not pass a limit", (options) => {
  const set = makeSet(options);
  expect(gate(set, "steps.checkout.p99 < 5 ms", set).verdict).toBe("insufficient");
});

test("a step is not comparable if its reads find far fewer keys", () => {
  const storeCalls = { ...makeStepRow().storeCalls!, keysFound: 0 };
  const { metrics } = gate(makeSet({ p99Ns: 1e6, over: { storeCalls } }), "steps.checkout.p99");
  expect(metrics).toMatchObject([
    { verdict: "insufficient", reason: expect.stringContaining("0 % of the reads found") },
  ]);
});

test("a change of the workload file or its imports is refused, unlike one of the engine", () => {
  for (const file of ["./shop.ts", "./keys.ts"]) {
    expect(() => gate(makeSet({}, file))).toThrow(`workload file ${file}: SHA-256 aaaaaaaaaaaa in`);
  }
  expect(gate(makeSet({}, "./engine.ts")).verdict).toBe("unchanged");
});

test.each([
  ["steps.chekout.p99 < 5 ms", 'unknown step "chekout"; did you mean "checkout"?'],
  ["steps.checkout.maen < 5 ms", 'did you mean "mean"?'],
  ["absent p99", "steps.browse.*, steps.checkout.* for"],
])("%s is rejected", (text, message) => {
  expect(() => gate(makeSet(), text)).toThrow(message);
});

test("a path with spaces selects its benchmark", () => {
  const over = { benchmark: "../my shop/a.ts" };
  const text = "../my shop/a.ts steps.checkout.p99";
  expect(gate(makeSet({ p99Ns: 4e6, over }), text, makeSet({ over })).verdict).toBe("regressed");
});
