// `quorum` recommends nothing on an engine that has failed a check. The failures are planted.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { systemTimer } from "../../../../../bench/measure/time/timer.ts";
import { prepareQuorum } from "../../../../../bench/methods/quorum/method.ts";
import { QUORUM_FIELDS } from "../../../../../bench/methods/quorum/spec.ts";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { runBenchmark } from "../../../../../bench/run/lifecycle.ts";
import { findWrongWork } from "../../../../../reports/analysis/validity.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { makeCostProfile } from "../../../../support/cost-profile.ts";
import { createFakeExecutor, type FakeOptions } from "../../../../support/fake-executor.ts";
import { newDir } from "../../new-dir.ts";
import { cliWith } from "../../run-cli.ts";

const FAILED = { verdict: "failed", reason: "7 reads were stale" } as const;
const PASSED = { verdict: "passed" } as const;
const STALENESS: NonNullable<Row["staleness"]> = {
  ...{ reads: 1000, staleReads: 0, interval: [0, 0.004], versionsBehindMax: 0, writes: 1000 },
  ...{ writesMissed: 0, lostUpdates: 0, ownWritesMissed: 0, readsGoneBack: 0 },
};
const ONE = "--read-level ONE --write-level ONE";

type Selector = (run: PlannedRun) => unknown;
const isStrongest: Selector = ({ cluster }) => cluster!.read.count! + cluster!.write.count! === 4;

function plant(fails: Selector, check = "results", options: FakeOptions = {}) {
  const costProfile = { name: "planted", digest: "0", error: makeCostProfile().error };
  return createFakeExecutor({
    opsPerSec: () => 1e5,
    amendRow: (row, run) => ({
      ...row,
      cluster: { ...row.cluster!, costProfile },
      staleness: { ...STALENESS, ...(run.cluster!.wanMs > 0 && { oneWayMs: run.cluster!.wanMs }) },
      checks: { [check]: fails(run) ? FAILED : PASSED },
    }),
    ...options,
  });
}

function runQuorum(line: string, ...planted: Parameters<typeof plant>) {
  return cliWith(plant(...planted), ...`quorum --n 2 --operations 200 ${line}`.split(" "));
}

test.each([
  ["results", "--p99 50", "wrong result"],
  ["results", "--verbose", "wrong result"],
  ["durability", "--p99 50 --nodes 2", "not durable"],
])("a failed check of %s rules out weaker settings too: %s", async (check, line, label) => {
  const dir = path.join(newDir(), "out");
  const { exit, out } = await runQuorum(`${line} --out ${dir}`, isStrongest, check);
  const reason = `The engine lsm failed a check at R=2 W=2: ${label}: 7 reads were stale.`;
  expect([exit, out]).toEqual([1, expect.stringContaining(reason)]);
  expect(out).not.toMatch(/Recommended|if you accept|no update was lost/);
  const result = parseResult(fs.readFileSync(path.join(dir, "result.json"), "utf8"));
  expect(result.answer!.text).toContain(reason);
  const settings = (result.quorumAdvice ?? []).flatMap((advice) => advice.settings);
  expect(settings.filter(({ status }) => status !== "rejected")).toEqual([]);
});

test.each<[string, string, Selector]>([
  ["paced", `--dc a:1,b:1 --wan 40ms ${ONE} --p99 50`, ({ offer }) => "thinkMs" in offer],
  [
    "partitioned",
    `${ONE} --staleness 0.1 --survive nodes=1`,
    ({ faults }) => faults[0]?.kind === "partition",
  ],
  ["degraded", "--n 3 --survive nodes=1", ({ faults }) => faults[0]?.kind === "kill"],
  ["trade-off", `${ONE} --p99 0.001 --survive nodes=1`, ({ faults }) => faults.length > 0],
  [
    "faster",
    `${ONE} --rate 1000 --p99 50`,
    ({ offer }) => offer.kind === "open" && offer.ratePerSec > 1000,
  ],
])("a failure in the %s run of a setting is kept", async (_, line, fails) => {
  const { exit, out } = await runQuorum(`${line} --json`, fails);
  const { advice, durableAdvice = null, nearest, failedCheck, rows } = JSON.parse(out);
  expect([exit, advice, durableAdvice, nearest]).toEqual([1, null, null, undefined]);
  const reason = /wrong result: in a (further run|run without n\d), 7 reads/;
  expect(failedCheck).toMatch(reason);
  expect(rows).toContainEqual(expect.objectContaining({ failedCheck: expect.any(String) }));
});

test("an engine that fails once is out for all workloads and nodes, and others stay", async () => {
  const line = "--engine lsm,hashlog --nodes 2,3 --workload workloadc,workloada --rate 1000";
  const limit = `${ONE} --p99 50 --operations 300`;
  const { exit, out } = await runQuorum(`${line} ${limit} --json`, (run) => {
    return (
      run.engine === "lsm" && run.workload.name === "workloada" && run.cluster!.nodes.dc1 === 3
    );
  });
  const { sizing, answers } = JSON.parse(out);
  const expected = {
    ...{ status: "met", nodes: 2, engines: [{ engine: "hashlog" }] },
    text: expect.stringMatching(/The engine lsm failed a check at ONE \(.*workloada/),
  };
  expect([exit, sizing]).toMatchObject([1, [expected, expected]]);
  for (const { factors, advice } of answers) expect(advice === null).toBe(factors.engine === "lsm");
});

test("the closing table withdraws an answer that was printed before the failure", async () => {
  const line = `--workload workloadc,workloada ${ONE} --p99 50`;
  const { exit, out } = await runQuorum(line, ({ workload }) => workload.name === "workloada");
  expect([exit, out]).toEqual([1, expect.stringMatching(/^workloadc +none \(the engine failed/m)]);
});

test("a failure in the journal counts after resuming", async () => {
  const out = path.join(newDir(), "out");
  const spec = QUORUM_FIELDS.parse({
    n: 2,
    operations: 200,
    p99: 50,
    target: "process",
    repeat: 2,
  });
  const measure = (fails: Selector, interrupts: Selector) => {
    const controller = new AbortController();
    const onRun = (run: PlannedRun) => void (interrupts(run) && controller.abort());
    return runBenchmark((session) => prepareQuorum(spec, { dir: newDir() }, session), {
      ...plant(fails, "results", { onRun }),
      ...{ timer: systemTimer, signal: controller.signal, argv: ["quorum"], out },
      emit: () => {},
      allowMemoryLimits: async () => {},
    });
  };
  const isSecond: Selector = ({ repeat }) => repeat === 2;
  expect(await measure(({ index }) => index === 0, isSecond)).toMatchObject({ canResume: true });
  const never = () => false;
  const { result, details } = await measure(never, never);
  expect(result.rows.filter(findWrongWork)).toHaveLength(1);
  expect(details.document).toMatchObject({ partial: false, advice: null });
});
