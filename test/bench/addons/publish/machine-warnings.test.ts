import { expect, test } from "vitest";
import { findResultGaps } from "../../../../bench/addons/publish/validate-result.ts";
import { listStoredNotes } from "../../../../reports/stored/rows.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";

test.each([
  ["the checkout has uncommitted changes", false],
  ["the checkout differs from its commit", false],
  ["the data is on fuse.checkout, which is slow", true],
])("whether the warning '%s' is about the machine: %s", (warning, isAboutMachine) => {
  const sound = makeResult([makeRow({ intervals: 2 })]);
  const result = { ...sound, environment: { ...sound.environment, warnings: [warning] } };
  expect(findResultGaps(result, undefined).join().includes(warning)).toBe(isAboutMachine);
  expect(listStoredNotes(result)[0]!.kind).toBe(isAboutMachine ? "machine" : "method");
});
