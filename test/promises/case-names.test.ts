// `conform --filter` keeps accepting the case names of earlier releases.

import { expect, test } from "vitest";
import formerNames from "../../bench/cli/commands/conform/former-case-names.json" with {
  type: "json",
};
import { selectCases } from "../../bench/cli/commands/conform/select-cases.ts";
import { conformanceCases } from "../../engines/conformance/suite.ts";
import { POLICY_CASES } from "../../engines/lsm/policy-conformance/suite.ts";

const CASES = [...conformanceCases(), ...POLICY_CASES];

const selectNames = (filter: string) => selectCases(CASES, filter).map(({ name }) => name);

test("a substring of a former name selects the renamed case", () => {
  expect(selectNames("awkward keys stay apart")).toEqual([
    "basics: edge-case keys stay distinct (0xFF, zeros, prefixes, invalid UTF-8)",
  ]);
});

test("every former name selects a case that still exists", () => {
  for (const [name, former] of Object.entries(formerNames)) {
    expect(selectNames(former)).toContain(name);
  }
});
