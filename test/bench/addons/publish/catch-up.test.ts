import { expect, test } from "vitest";
import { findResultContradictions } from "../../../../bench/addons/publish/validate-result.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { createSiteResult } from "./results.ts";

/** Each rate is based on a time that is a tenth longer than the run. */
function findContradictions(catchUpShare: number): string[] {
  const result = createSiteResult({ day: 1 });
  const rows = result.rows.map((row): Row => {
    const opsPerSec = row.opsPerSec / 1.1;
    const slices = [{ opsPerSec, catchUpMs: (catchUpShare * row.elapsedNs) / 1e6 }];
    const rounds = { cluster: "a", batch: "a", slices };
    return { ...row, opsPerSec, rateNs: 1.1 * row.elapsedNs, rounds };
  });
  return findResultContradictions({ ...result, rows });
}

test("a rate may include the time in which replicas caught up, but no more", () => {
  expect(findContradictions(0.1)).toEqual([]);
  expect(findContradictions(0.05)[0]).toMatch(/opsPerSec is \d+/);
});
