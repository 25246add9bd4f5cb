// The conformance cases for compaction policies. Each case reports on one rule (see rules.ts), but
// the work runs only once per topic: "trees" grows thousands of model trees (trees.ts), and "store"
// takes a real store through crash cycles (store.ts). Users select cases by name. A policy declares
// `runs`, the most sorted runs (tables) that it leaves in level 0, and `onlyRuns`, that all its
// tables stay in level 0.

import type { Outcome } from "../../conformance/suite.ts";
import type { CompactionPolicy } from "../policy.ts";
import type { Findings, PolicyRule } from "./rules.ts";
import { runPolicyCrashCycles } from "./store.ts";
import { growTrees } from "./trees.ts";

interface PolicyCase {
  /** A unique name of the form `topic: requirement`. */
  readonly name: string;
  readonly rule: PolicyRule;
  readonly topic: "trees" | "store";
}

const createTreesCase = (rule: PolicyRule, requirement: string): PolicyCase => {
  return { name: `trees: ${requirement}`, rule, topic: "trees" };
};
const createStoreCase = (rule: PolicyRule, requirement: string): PolicyCase => {
  return { name: `store: ${requirement}`, rule, topic: "store" };
};

export const POLICY_CASES: readonly PolicyCase[] = [
  createTreesCase("plan", "`plan` returns a result for thousands of trees"),
  createTreesCase("P1", "plans select distinct tables of one level"),
  createTreesCase("P2", "merged level 0 tables are adjacent in age"),
  createTreesCase("P3", "compaction terminates when writes stop"),
  createTreesCase("P4", "level 0 has at most `runs` tables when idle"),
  createTreesCase("onlyRuns", "a policy with `onlyRuns` writes to level 0 only"),
  createTreesCase("debtBytes", "`debtBytes` returns a non-negative number"),
  createTreesCase("spacePercentMax", "unmerged data stays within the space limit"),
  createTreesCase("keys", "each merge keeps the newest value of each key"),
  createStoreCase("keys", "no acknowledged write is lost in 40 power losses"),
  createStoreCase("plan", "every call of `plan` returns a result"),
  createStoreCase("P1", "plans select distinct tables of one level"),
  createStoreCase("P2", "merged level 0 tables are adjacent in age"),
  createStoreCase("P3", "compaction terminates when writes stop"),
  createStoreCase("P4", "level 0 has at most `runs` tables when idle after recovery"),
  createStoreCase("spacePercentMax", "unmerged data stays within the space limit after recovery"),
];

/** Runs the cases against one policy, and caches the findings of each topic. */
export class PolicyCaseRunner {
  readonly #policy: CompactionPolicy;
  readonly #compaction: string;
  readonly #seed: number;
  readonly #findings = new Map<PolicyCase["topic"], Findings>();

  /** @param compaction the value of the `compaction` setting that selects the policy */
  constructor(policy: CompactionPolicy, compaction: string, seed: number) {
    this.#policy = policy;
    this.#compaction = compaction;
    this.#seed = seed;
  }

  async run({ topic, rule }: PolicyCase): Promise<Outcome> {
    const findings = this.#findings.get(topic) ?? (await this.#runTopic(topic));
    this.#findings.set(topic, findings);
    return findings.get(rule) ?? { outcome: "passed" };
  }

  async #runTopic(topic: PolicyCase["topic"]): Promise<Findings> {
    if (topic === "trees") return growTrees(this.#policy, this.#seed);
    return runPolicyCrashCycles(this.#policy, this.#compaction, this.#seed);
  }
}
