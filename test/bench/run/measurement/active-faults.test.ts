import { expect, test } from "vitest";
import type { RunFault } from "../../../../bench/plan/planned-run.ts";
import { describeActiveFaults } from "../../../../bench/run/measurement/active-faults.ts";

const FAULTS: readonly RunFault[] = [
  { kind: "restart", of: ["n2"], atMs: 3000, forMs: 6000 },
  { kind: "restart", of: ["n3"], atMs: 8000 },
];

test.each([
  [2999, ""],
  [3000, "n2 down"],
  [8999, "n2 down, n3 restarted"],
  [9000, "n3 restarted"],
])("after %i ms, the faults are %j", (elapsedMs, text) => {
  expect(describeActiveFaults(FAULTS, elapsedMs)).toBe(text);
});
