import { expect, test } from "vitest";
import { groupIntoCells } from "../../../../bench/addons/claims/cells.ts";
import { evaluateClaims } from "../../../../bench/addons/claims/evaluate-claims.ts";
import { LIMIT_CASES } from "../../limits/cases.ts";

test.each(LIMIT_CASES)("%s is the same for a claim", (_, claim, rows, outcome) => {
  const verdict = { met: "holds", violated: "fails", undecided: "undecided" }[outcome];
  expect(evaluateClaims([{ claim }], groupIntoCells(rows))[0]!.verdict).toBe(verdict);
});
