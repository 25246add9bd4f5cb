// For tests of how `SideBySide` evaluates its trials. It compares engines in rounds, and each round
// has one trial (a run in a new process) of every remaining engine.
//
// Only the first round really runs, because each trial starts a process and takes a second.
// test/bench/methods/choose/race/trials.test.ts runs real trials.

import { vi } from "vitest";
import { listRemaining } from "../../bench/methods/choose/engine-record.ts";
import { SideBySide } from "../../bench/methods/choose/race/trials.ts";
import { stopAfter } from "../../bench/run/scheduler.ts";

/**
 * Makes later rounds repeat the rows of the first, until `vi.restoreAllMocks`. Each round counts as
 * 1 s.
 */
export function repeatFirstTrials(): void {
  const { runRounds } = SideBySide.prototype;
  const spy = vi.spyOn(SideBySide.prototype, "runRounds");
  spy.mockImplementation(async function (this: SideBySide, rule) {
    if (rule({ rounds: 0, roundMs: 0 }) <= 0) return;
    await runRounds.call(this, stopAfter(1));
    for (let rounds = 1; rule({ rounds, roundMs: 1000 }) > 0; rounds++) {
      // `starts` are the trials of one engine so far.
      for (const { starts } of listRemaining(this.records)) {
        const rows = [...starts[0]!.rows].map(([name, row]) => {
          return [name, { ...row, run: starts.length + 1 }] as const;
        });
        starts.push({ ...starts[0]!, rows: new Map(rows) });
      }
    }
  });
}
