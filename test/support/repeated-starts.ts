// For tests of what a comparison makes of its trials: only the first round is real, since each
// trial takes a process and a second. test/bench/methods/choose/trials.test.ts has real ones.

import { vi } from "vitest";
import { listRemaining, SideBySide } from "../../bench/methods/choose/trials.ts";
import { stopAfter } from "../../bench/run/scheduler.ts";

/** Later rounds repeat the samples of the first, until `vi.restoreAllMocks`. Each counts as 1 s. */
export function repeatFirstStarts(): void {
  const { runRounds } = SideBySide.prototype;
  const spy = vi.spyOn(SideBySide.prototype, "runRounds");
  spy.mockImplementation(async function (this: SideBySide, rule) {
    await runRounds.call(this, stopAfter(1));
    for (let rounds = 1; rule({ rounds, roundMs: 1000 }) > 0; rounds++) {
      for (const { starts } of listRemaining(this.records)) {
        const rows = [...starts[0]!.rows].map(([name, row]) => {
          return [name, { ...row, run: starts.length + 1 }] as const;
        });
        starts.push({ ...starts[0]!, rows: new Map(rows) });
      }
    }
  });
}
