import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { type ExecuteTrial, executeTrial } from "../../../../bench/run/execute-trial.ts";
import { resultSchema } from "../../../../reports/model/result.ts";
import { expectRecordedPlan } from "../../../promises/plans.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { repeatFirstTrials } from "../../../support/repeated-trials.ts";
import { cli, cliWith } from "../run-cli.ts";

afterEach(() => void vi.restoreAllMocks());

const fake = createFakeExecutor();

/** The notes of real node processes vary from run to run. */
const executeWithoutNodes: ExecuteTrial = (trial, ...rest) => {
  const isGrid = trial.runs[0]!.target === "processes";
  return (isGrid ? fake.executeTrial : executeTrial)(trial, ...rest);
};

test("start reports YCSB A, C and E in order, then each quorum pair R and W", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-start-"));
  repeatFirstTrials();
  try {
    const out = path.join(dir, "out");
    const args = [
      "--engines",
      "memory,null",
      "--seconds",
      "1",
      "--quorum-operations",
      "200",
      "--out",
      out,
    ];
    const outcome = await cliWith({ executeTrial: executeWithoutNodes }, "start", ...args);
    expect(outcome.exit).toBe(0);
    expect(outcome.out).toContain(`report: ${path.join(out, "report.html")}\n`);
    expect(outcome.out).toMatch(
      /^Quorums of N=3, .*\nRecommended: R=2 W=2, .*\nFastest: R=1 W=1, .*, but /m,
    );
    const text = fs.readFileSync(path.join(out, "result.json"), "utf8");
    const result = resultSchema.parse(JSON.parse(text));
    // Compares with a golden file. `isTimed` omits the operation counts, which vary in a timed run.
    expectRecordedPlan("start", { exit: outcome.exit, document: result, isTimed: true });
    const { rows: all, config, choices } = result;
    const rows = all.filter(({ target }) => target === undefined);
    const quorums = all.filter(({ target }) => target === "sim");
    expect(quorums.map(({ cluster }) => `${cluster!.r}${cluster!.w}`).join(" ")).toBe(
      "11 12 13 21 22 23 31 32 33",
    );
    expect(quorums[0]!.staleness!.staleReads).toBeGreaterThan(0);
    const letters = ["a", "c", "e"];
    expect(rows.map(({ engine, benchmark, run }) => `${engine} ${benchmark} ${run}`)).toEqual(
      ["memory", "null"].flatMap((engine) =>
        letters.flatMap((letter) => [1, 2, 3].map((run) => `${engine} workload${letter} ${run}`)),
      ),
    );
    // Only workloads that wrote are charged for the syncs and compactions at the end of a trial,
    // which `settled` records.
    for (const { engine, perOperation, settled } of rows) {
      if (engine === "null") continue;
      const wrote = perOperation.some(({ operation }) => /UPDATE|INSERT/.test(operation));
      expect(settled !== undefined).toBe(wrote);
    }
    expect(outcome.out.match(/\b[A-F](?=: )/g)).toEqual([..."ACE"]);
    expect(outcome.out).toMatch(
      /^engine .*\nmemory( +[\d.]+){3}\nmemory: .*\nOnly memory was measured\.$/m,
    );
    // The null engine only measures the harness overhead, so it is never recommended.
    expect(await cli("publish", "--check", out)).toMatchObject({ exit: 0 });
    const page = fs.readFileSync(path.join(out, "report.html"), "utf8");
    expect(page).toContain("Only memory was measured.");
    expect(config.benchmarks).toEqual(letters.map((letter) => `workload${letter}`));
    expect((config.runningOrder as string[])[0]).toBe("workloadc");
    // `choices` holds the engine recommendation for each workload.
    expect(Object.keys(choices!)).toEqual(config.benchmarks);
    for (const { answer, rows } of Object.values(choices!)) {
      expect(answer.engines).toEqual([rows[0]!.engine]);
    }
    expect(fs.readdirSync(dir)).toEqual(["out"]);
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
});
