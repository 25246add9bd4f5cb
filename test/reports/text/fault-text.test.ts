// Goal: the output of `engines --suite faults` makes claims only about cases that were run.

import { expect, test } from "vitest";
import type { FaultResult, FaultRow } from "../../../reports/model/commands/fault-result.ts";
import { describeFaultVerdict, formatFaultResult } from "../../../reports/text/fault-text.ts";

/** The number of cases with each outcome. `prefix` means that only the last writes were lost. */
const counts = { detected: 0, recovered: 0, prefix: 0, wrongValue: 0, missingKey: 0 };
const row: FaultRow = {
  engine: "x",
  engineVersion: "1",
  durability: "os",
  fault: "full disk",
  cases: 0,
  ...counts,
  resurrected: 0,
  crash: 0,
  hang: 0,
  note: "not tried: why",
};

test("a row without cases is reported with the reason", () => {
  const rows = [row, { ...row, engine: "y" }];
  const text = formatFaultResult({ rows, skipped: [], seed: 7 } as unknown as FaultResult);
  expect(text).toBe("No cases were run.\nSeed: 7\n\nNote: x, y: full disk: not tried: why\n");
});

test("the verdict covers only engines for which cases were run", () => {
  const tried = { ...row, engine: "y", cases: 3, recovered: 3 };
  expect(describeFaultVerdict([row, tried])).toBe(
    "No crash, hang, or undetected wrong or missing data in these cases: y.",
  );
  const losesData = { ...tried, engine: "z", missingKey: 1 };
  expect(describeFaultVerdict([row, tried, losesData])).toMatch(/: z\. None of these: y\.$/);
});

test("the verdict tells wrong data that breaks a declaration from other wrong data", () => {
  const excused = { ...row, cases: 3, missingKey: 3, violations: 0 };
  expect(describeFaultVerdict([excused])).toMatch(/: x\. No engine broke a guarantee that it/);
  const broken = { ...excused, engine: "y", violations: 2 };
  expect(describeFaultVerdict([excused, broken])).toMatch(/guarantee: y \(full disk: 2\)\.$/);
});

test("the verdict mentions lost last writes, which are permitted but undetected", () => {
  const truncated = { ...row, engine: "y", cases: 3, recovered: 2, prefix: 1 };
  const exception = ", apart from the permitted loss of the last writes (prefix): y.";
  expect(describeFaultVerdict([truncated])).toContain(`in these cases${exception}`);
  const losesData = { ...row, engine: "z", cases: 1, missingKey: 1 };
  expect(describeFaultVerdict([truncated, losesData])).toContain(`None of these${exception}`);
});
