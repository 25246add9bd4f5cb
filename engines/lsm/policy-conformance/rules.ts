// The rules that a compaction policy is tested against, under the names used in reports. P1 to P4
// are defined at the top of engines/lsm/policy.ts. The other rules are documented at the policy
// member or setting of the same name, except `keys`, which a store guarantees under any policy. A
// policy declares `runs`, the most sorted runs (tables) that it leaves in level 0, and `onlyRuns`,
// that all its tables stay in level 0.

import { ConformanceFailure } from "../../conformance/expect.ts";
import type { Outcome } from "../../conformance/suite.ts";

export const POLICY_RULES = {
  plan: "`plan` returns in time and does not throw",
  P1: "a plan selects distinct tables of one level, and writes to that level or a deeper one",
  P2:
    "merged level 0 tables are adjacent in age; if they move " +
    "down, so do all older overlapping tables",
  P3: "compaction terminates when there are no new writes",
  P4: "when no compaction is due, level 0 has at most `runs` tables",
  onlyRuns: "a policy that sets `onlyRuns` writes to level 0 only",
  debtBytes: "`debtBytes` returns a non-negative number",
  spacePercentMax:
    "when no compaction is due, nearly all data is in the deepest level, unless `onlyRuns` is set",
  keys: "a read returns the newest value of each key after any merge, and after a power loss",
} as const;

export type PolicyRule = keyof typeof POLICY_RULES;

/** Thrown when a policy violates a rule; the message describes how. */
export class PolicyRuleViolation extends ConformanceFailure {
  readonly rule: PolicyRule;

  constructor(rule: PolicyRule, message: string) {
    super(message);
    this.name = "PolicyRuleViolation";
    this.rule = rule;
  }
}

/** The outcome of each rule. A rule without an entry has passed. */
export type Findings = ReadonlyMap<PolicyRule, Outcome>;

/**
 * Describes a violation of `spacePercentMax`. `usedFraction` is the size of the unmerged data
 * divided by the space allowed for it.
 */
export function describeSpaceViolation(usedFraction: number): string {
  const percent = Math.round(100 * usedFraction);
  return `unmerged data uses ${percent} % of the space allowed for it, but no compaction is due`;
}
