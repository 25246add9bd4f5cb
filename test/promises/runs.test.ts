// `ringbench run` reuses the work of earlier releases. It finds kept stores (loaded stores that
// `--keep` saves for later runs) by the keys of their description, so none of these may change. A
// journal from before a7e8d31 is not continued, but its rows are shown.
//
// Each archive in runs/ has two experiment files, and what its release wrote for them:
//
//   ringbench run resumed.yaml --out resumed    only the journal, cut off within its last line
//   ringbench run kept.yaml --keep kept

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import type { PlannedTrial } from "../../bench/plan/planned-run.ts";
import type { ExecuteTrial } from "../../bench/run/execute-trial.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { cliWith } from "../bench/cli/run-cli.ts";
import { createFakeExecutor, executeInProcess } from "../support/fake-executor.ts";

const ARCHIVES_DIR = path.join(import.meta.dirname, "runs");

function unpack(archive: string): string {
  const dir = newDir();
  execFileSync("tar", ["-xzf", path.join(ARCHIVES_DIR, archive), "-C", dir]);
  return dir;
}

function readRows(out: string): Result["rows"] {
  return JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8")).rows;
}

describe.each(fs.readdirSync(ARCHIVES_DIR))("%s", (archive) => {
  test("an interrupted experiment is refused, and its finished runs are saved", async () => {
    const out = path.join(unpack(archive), "resumed");
    const lines = fs.readFileSync(path.join(out, "runs.jsonl"), "utf8").split("\n");
    // The first line is the plan, and the last line is incomplete. A row's `part` is the name of
    // its sub-experiment.
    const rows = lines.slice(1, -1).map((line): Row => JSON.parse(line).row);
    const recorded = new Map(rows.map((row) => [row.factors?.part, row]));
    expect(recorded.size).toBe(6);

    const executor = createFakeExecutor();
    const { exit, err } = await cliWith(executor, "run", `${out}.yaml`, "--out", out);
    expect([exit, executor.trials], err).toEqual([64, []]);
    const reported = new Map(readRows(out).map((row) => [row.factors?.part, row]));
    expect(new Set(reported.keys())).toEqual(new Set(recorded.keys()));
    for (const [part, row] of recorded) expect(reported.get(part)).toMatchObject(row);
  });

  test("kept stores are found by their descriptions, and read without a new load", async () => {
    const dir = unpack(archive);
    const kept = path.join(dir, "kept");
    const out = path.join(dir, "out");
    const trials: PlannedTrial[] = [];
    const executeTrial: ExecuteTrial = (trial, observer, host) => {
      trials.push(trial);
      return executeInProcess(trial, observer, host);
    };
    const flags = ["--keep", kept, "--out", out];
    const { exit, err } = await cliWith({ executeTrial }, "run", `${kept}.yaml`, ...flags);
    expect(exit, err).toBe(0);

    // `kept.changes` holds the numbers of records that earlier trials inserted and deleted. It is
    // set only if the store is already loaded, so that the trial skips the load phase.
    const used = Object.fromEntries(trials.map((trial) => [trial.runs[0]!.engine, trial.kept]));
    const changes = { inserted: 0, deleted: 0 };
    expect(used, err).toMatchObject({
      hashlog: { dir: path.join(kept, "hashlog-1", "data"), changes },
      lsm: { dir: path.join(kept, "lsm-1", "data"), changes },
    });
    const returns = readRows(out).map(({ perOperation }) => perOperation[0]?.returns);
    expect(returns).toEqual([{ OK: 100 }, { OK: 100 }]);
  });
});
