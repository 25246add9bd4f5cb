// For tests of what a comparison makes of its starts: only the first start of each engine is a real
// one, since each takes a process and a second. `test/trials.test.ts` has real ones.

import { vi } from "vitest";
import { SideBySide } from "../../bench/methods/choose/trials.ts";
import { systemClock } from "../../engines/storage/machine.ts";

/** Later starts repeat the figures of the first, until `vi.restoreAllMocks`. */
export function repeatFirstStarts(): void {
  const { start } = SideBySide.prototype;
  const now = systemClock.now.bind(systemClock);
  let passedNs = 0;
  vi.spyOn(systemClock, "now").mockImplementation(() => now() + passedNs);
  vi.spyOn(SideBySide.prototype, "start").mockImplementation(async function (this: SideBySide) {
    passedNs += 1e9;
    if (this.records.some(({ starts }) => starts.length === 0)) return start.call(this);
    for (const { starts } of this.records) {
      const rows = [...starts[0]!.rows].map(([name, row]) => {
        return [name, { ...row, run: starts.length + 1 }] as const;
      });
      starts.push({ ...starts[0]!, rows: new Map(rows) });
    }
  });
}
