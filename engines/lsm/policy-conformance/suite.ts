// The conformance cases for compaction policies. Each case reports on one rule (see rules.ts), but
// the work runs only once per topic: "trees" grows thousands of model trees (trees.ts), and "store"
// takes a real store through crash cycles (store.ts). Users select cases by name, so the names must
// stay stable.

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
  createTreesCase("plan", "thousands of them get an answer"),
  createTreesCase("P1", "plans name tables of one level, each once"),
  createTreesCase("P2", "merged tables of level 0 are neighbours in age"),
  createTreesCase("P3", "plans end when writes do"),
  createTreesCase("P4", "level 0 has no more tables than declared"),
  createTreesCase("onlyRuns", "a policy with only runs leaves the other levels alone"),
  createTreesCase("debtBytes", "the estimate of what is left to merge is a number"),
  createTreesCase("spacePercentMax", "what is not yet merged fits into its space"),
  createTreesCase("keys", "each merge keeps the newest value of each key"),
  createStoreCase("keys", "40 losses of power cost no acknowledged write"),
  createStoreCase("plan", "each plan gets an answer"),
  createStoreCase("P1", "plans name tables of one level, each once"),
  createStoreCase("P2", "merged tables of level 0 are neighbours in age"),
  createStoreCase("P3", "plans end when writes do"),
  createStoreCase("P4", "level 0 has no more tables than declared, after the last one"),
  createStoreCase(
    "spacePercentMax",
    "what is not yet merged fits into its space, after each of them",
  ),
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
