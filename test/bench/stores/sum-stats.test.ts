import { expect, test } from "vitest";
import { sumStats } from "../../../bench/stores/sum-stats.ts";

test("engine statistics are summed, and those that no engine reports are omitted", () => {
  const sum = sumStats([
    { userBytesWritten: 1, diskBytes: 1, bytesWritten: { log: 10 }, writeAmplification: 10 },
    { diskBytes: 2, bytesWritten: { log: 5, table: 7 }, stalls: 3 },
  ]);
  expect(sum).toEqual({ diskBytes: 3, bytesWritten: { log: 15, table: 7 }, stalls: 3 });
  expect(sumStats([])).toEqual({});
  const recovery = { backgroundFailure: "no space left" };
  const withRecovery = [{ recovery: { ms: 1 } }, { recovery: { ms: 2, ...recovery } }];
  expect(sumStats(withRecovery)).toEqual({ recovery });
});
