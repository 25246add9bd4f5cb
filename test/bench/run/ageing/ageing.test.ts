// The phases of ageing in real processes, on sound engines and on engines with a planted bug.

import fs from "node:fs";
import path from "node:path";
import { expect, test, vi } from "vitest";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import { limitDiskUse } from "../../../../bench/run/ageing/limits.ts";
import { PHASE_NAMES } from "../../../../reports/analysis/ageing.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { AGEING_BENCHMARKS } from "../../../../workloads/ageing/phases.ts";
import { writeEngineVariant } from "../../../support/changed-engine.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cli, fakeCli } from "../../cli/run-cli.ts";

const TIMEOUT_MS = 120_000;

async function age(engines: string, benchmarks: readonly string[], ...flags: string[]) {
  const args = ["--engines", engines, "--benchmarks", benchmarks.join(), "--dir", newDir()];
  const { exit, out, err } = await cli("engines", "--suite", "ageing", ...args, ...flags, "--json");
  expect(out, err).not.toBe("");
  return { exit, err, rows: (JSON.parse(out) as Result).rows };
}

/** @param methods the source of the methods that replace those of `store` */
function plantEngine(methods: string): string {
  const changes = `{
    supports: { ...memoryModule.supports, threads: undefined },
    async open(options) {
      const store = await memoryModule.open(options);
      const methods = ${methods};
      const bind = (value) => (typeof value === "function" ? value.bind(store) : value);
      return new Proxy({}, { get: (_, name) => methods[name] ?? bind(store[name]) });
    },
  }`;
  return writeEngineVariant(newDir(), "planted", changes);
}

test("the reports know the phases of the suite", () => {
  expect(PHASE_NAMES).toEqual(AGEING_BENCHMARKS);
});

test(
  "our engines do the same operations in every phase, and pass its checks",
  async () => {
    // The wait of age-idle is covered by the test of the time limit.
    const names = AGEING_BENCHMARKS.filter((name) => name !== "age-idle");
    const { exit, err, rows } = await age("lsm,memory,hashlog", names, "--records", "1000");
    expect(exit, err).toBe(0);
    for (const own of Map.groupBy(rows, ({ engine }) => engine).values()) {
      expect(own.map(({ ageing }) => ageing)).toEqual(names.map((phase) => ({ phase })));
      const counted = own.filter(({ benchmark }) => !benchmark.startsWith("age-seek"));
      const counts = [1000, 1000, 1000, 1000, 20, 900, 900, 20, 20, 20, 1];
      expect(counted.map(({ operations }) => operations)).toEqual(counts);
      expect(new Set(own.map(({ checks }) => checks?.results?.verdict))).toEqual(
        new Set(["passed"]),
      );
      const find = (name: string) => own.find(({ benchmark }) => benchmark === name)!;
      expect(find("age-reopen").checks?.durability).toEqual({ verdict: "passed" });
      expect(find("age-reopen").reopenMs).toBeGreaterThan(0);
      expect(find("age-delete").liveBytes).toEqual({ start: 416_000, end: 41_600 });
      expect(find("age-refill").liveBytes).toEqual({ start: 41_600, end: 416_000 });
    }
  },
  TIMEOUT_MS,
);

// Both bugs need a store of this size, so that only the suite's own checks can find them.
const LARGE = ["--records", "5000"];

test(
  "a snapshot that shows later writes fails the check",
  async () => {
    const engine = plantEngine(`{
      get: (key, snapshot) => store.get(key, store.stats().keys === 5000 ? undefined : snapshot),
    }`);
    const { exit, rows } = await age(engine, ["age-snapshot"], ...LARGE);
    expect(rows[0]!.checks!.results).toEqual({
      verdict: "failed",
      reason: expect.stringMatching(/^\d+ of 100 reads from a snapshot did not return/),
    });
    expect(exit).toBe(1);
  },
  TIMEOUT_MS,
);

test(
  "one acknowledged write that is lost in the kill fails the check",
  async () => {
    // The 6,250th put is the last one before the kill.
    const engine = plantEngine(`{
      count: 0,
      put(key, value) {
        const isLost = ++methods.count === 6250 && store.stats().keys === 5000;
        return isLost ? undefined : store.put(key, value);
      },
    }`);
    const { exit, rows } = await age(engine, ["age-fill", "age-reopen"], ...LARGE);
    expect(rows[1]!.checks!.durability).toEqual({
      verdict: "failed",
      reason: "after a kill, 1 of 5,000 records lacked their last write",
    });
    expect(exit).toBe(1);
  },
  TIMEOUT_MS,
);

test(
  "a phase stops at its time limit, and the later ones run and say so",
  async () => {
    const names = ["age-fill", "age-reopen", "age-idle"];
    const { exit, err, rows } = await age("lsm", names, "--records", "5M", "--time", "100ms");
    expect(exit, err).toBe(0);
    expect(rows.map(({ ageing }) => ageing)).toEqual([
      { phase: "age-fill", stop: "time" },
      { phase: "age-reopen", stop: "time", stoppedIn: "age-fill" },
      { phase: "age-idle", stoppedIn: "age-fill" },
    ]);
    expect(rows[0]!.cutShortOf).toBe(5_000_000);
    expect(rows[1]!.checks!.durability).toEqual({ verdict: "passed" });
  },
  TIMEOUT_MS,
);

test("a phase may take half of the free disk space", () => {
  const polls: (() => void)[] = [];
  const after = (_: number, poll: () => void) => {
    polls.push(poll);
    return () => {};
  };
  const dir = newDir();
  const stats = fs.statfsSync(dir);
  const statfs = vi.spyOn(fs, "statfsSync");
  const isStoppedAt = (bavail: number) => {
    statfs.mockReturnValue({ ...stats, bavail } as never);
    polls.pop()?.();
    return disk.signal.aborted;
  };
  statfs.mockReturnValue({ ...stats, bavail: 1000 } as never);
  using disk = limitDiskUse(dir, { ...systemTimer, after });
  const stops = [900, 510, 490].map(isStoppedAt);
  statfs.mockRestore();
  expect(stops).toEqual([false, false, true]);
});

test("an engine without snapshots skips their phases, and says so", async () => {
  const changes = "{ supports: { ...memoryModule.supports, snapshot: false } }";
  const engine = writeEngineVariant(newDir(), "plain", changes);
  const { out, err } = await fakeCli(
    "engines",
    "--suite",
    "ageing",
    "--engines",
    engine,
    "--dry-run",
  );
  expect(err + out).toContain("skipping plain age-snapshot: it does not support snapshots");
});

test.each([
  [["--clients", "4"], "ageing has one client"],
  [["--rate", "100"], "ageing runs at full speed"],
  [["--operations", "5"], "ageing derives its operations from the records"],
  [["--durability", "memory"], "use durability os or stronger"],
  [["--benchmarks", "age-seek,age-fill"], "runs each phase once, as in age-fill,age-seek"],
  [["--batch", "10"], "has its own keys and calls"],
  [["--keep", "kept"], "ageing needs a new store"],
])("%s is refused", async (flags, reason) => {
  const { exit, err } = await fakeCli("engines", "--suite", "ageing", "--engines", "lsm", ...flags);
  expect(err).toContain(reason);
  expect(exit).not.toBe(0);
});

test("in an experiment, the workload ageing is all phases that the engine supports", async () => {
  const changes = "{ supports: { ...memoryModule.supports, compact: false } }";
  const engine = writeEngineVariant(newDir(), "plain", changes);
  const file = path.join(newDir(), "ageing.yaml");
  fs.writeFileSync(file, `engine: ${engine}\nworkload: {name: ageing, records: 1k}\n`);
  const { exit, out, err } = await fakeCli("run", file, "--json");
  expect(exit, err).toBe(0);
  expect((JSON.parse(out) as Result).rows.map((row) => row.benchmark)).toEqual(
    AGEING_BENCHMARKS.slice(0, -1),
  );
});
