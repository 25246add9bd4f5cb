// Grows thousands of model trees (key-tree.ts) by executing the plans of a policy, and records the
// first violation of each rule (rules.ts). A tree is abandoned at its first violation. P1 and P2
// require a plan to select tables of one level, adjacent in age in level 0; P3 that compaction
// terminates; P4 that an idle tree has at most `policy.runs` tables in level 0; and `keys` that
// reads stay correct.
//
// Each tree has its own write pattern, sizes, settings and flush rate: a memtable is flushed
// whenever no compaction is due, and sometimes during a compaction. Every third tree starts in a
// shape left by another policy, because a store may switch policies.

import { CaseRandom } from "../../conformance/bytes.ts";
import { describeError } from "../../conformance/expect.ts";
import type { Outcome } from "../../conformance/suite.ts";
import {
  type CompactionPlan,
  computeSpareUsageFromLevels,
  type PlanSettings,
  planCompaction,
} from "../compaction/compaction-plan.ts";
import type { CompactionChoice, CompactionPolicy, PolicyTree } from "../policy.ts";
import { findBrokenRule } from "../policy-rules.ts";
import { completeLsmSettings, type LsmSettings } from "../settings.ts";
import { KeyTree } from "./key-tree.ts";
import { WRITE_PATTERNS, type WritePattern } from "./loads.ts";
import {
  describeSpaceViolation,
  type Findings,
  POLICY_RULES,
  type PolicyRule,
  PolicyRuleViolation,
} from "./rules.ts";

const TREES = 2000;
const FLUSHES = 30;
/** Every thirtieth tree gets this many flushes, and therefore more levels. */
const LARGE_TREE_FLUSHES = 150;
/** Stop after this many failed trees: further trees would add little and may be slow. */
const FAILED_TREES_MAX = 200;

/** Returns the outcome of each rule. A failure reports where the rule was first violated. */
export function growTrees(policy: CompactionPolicy, seed: number): Findings {
  const findings = new Map<PolicyRule, Outcome>();
  let broken = 0;
  for (let number = 1; number <= TREES && broken < FAILED_TREES_MAX; number++) {
    const random = new CaseRandom(seed * TREES + number);
    const [name, load] = WRITE_PATTERNS[number % WRITE_PATTERNS.length]!;
    const grower = new TreeGrower(policy, load, random);
    try {
      if (number % 3 === 0) grower.randomiseShape();
      grower.grow(number % 30 === 0 ? LARGE_TREE_FLUSHES : FLUSHES);
    } catch (error) {
      if (!(error instanceof PolicyRuleViolation)) throw error;
      broken++;
      const at = `seed ${seed}, tree ${number} of ${name}, flush ${grower.flushes}`;
      const message = `${at}: ${error.message}`;
      if (!findings.has(error.rule)) findings.set(error.rule, { outcome: "failed", message });
    }
  }
  if (broken < FAILED_TREES_MAX) return findings;
  const reason = "inconclusive: too many trees were abandoned because they violated another rule";
  for (const rule of Object.keys(POLICY_RULES) as PolicyRule[]) {
    if (!findings.has(rule)) findings.set(rule, { outcome: "not-applicable", reason });
  }
  return findings;
}

/** Record sizes, chosen so that memtables range from tiny to tens of megabytes. */
const PUT_BYTES = [100, 10_000, 400_000, 5_000_000];
const KEY_BYTES = [2, 8, 24, 200];

class TreeGrower {
  readonly #tree: KeyTree;
  readonly #load: WritePattern;
  readonly #random: CaseRandom;
  readonly #policy: CompactionPolicy;
  readonly #settings: PlanSettings & Pick<LsmSettings, "spacePercentMax">;
  readonly #memtableWrites: number;
  /** A flush happens during this many out of four merges, on average. */
  readonly #flushesPerFourMerges: number;
  /** The tree most recently passed to the policy. `#choice` is the policy's result. */
  #lastPolicyInput: PolicyTree | undefined;
  #choice: CompactionChoice | undefined;
  #hasRandomShape = false;
  flushes = 0;

  constructor(policy: CompactionPolicy, load: WritePattern, random: CaseRandom) {
    this.#load = load;
    this.#random = random;
    this.#policy = policy;
    this.#memtableWrites = 4 + random.below(12);
    this.#flushesPerFourMerges = random.below(4);
    const putBytes = random.pick(PUT_BYTES);
    this.#tree = new KeyTree({ keyBytes: random.pick(KEY_BYTES), putBytes });
    const memtableBytes = this.#memtableWrites * putBytes;
    const sizeRatio = 4 + random.below(17);
    this.#settings = {
      policy: this.#wrapPolicy(policy),
      memtableBytes,
      levelBaseBytes: memtableBytes * (2 + random.below(15)),
      sizeRatio,
      level0Trigger: 2 + random.below(11),
      spacePercentMax: completeLsmSettings({ cacheBytes: 0, settings: { sizeRatio } })
        .spacePercentMax,
    };
  }

  /** Gives the tree a random legal shape, as another policy might have left it. */
  randomiseShape(): void {
    this.#hasRandomShape = true;
    const settings = { ...this.#settings, policy: createRandomPolicy(this.#random) };
    for (let steps = this.#random.below(24); steps > 0; steps--) {
      if (this.#acceptsWrites) this.#flush();
      const plan = planCompaction(this.#tree.version, settings);
      if (plan !== undefined) this.#executePlan(plan);
    }
  }

  /** Flushes the given number of memtables, and executes plans until no compaction is due. */
  grow(flushes: number): void {
    let plans = 0;
    for (let left = flushes; ;) {
      const plan = this.#planNext();
      const shouldFlush = plan === undefined || this.#random.below(4) < this.#flushesPerFourMerges;
      if (plan === undefined) {
        this.#checkIdleTree();
        if (left === 0) return;
      } else if (++plans > this.#plansMax) {
        throw new PolicyRuleViolation(
          "P3",
          `compaction has not finished after ${plans} plans since the last flush`,
        );
      }
      if (shouldFlush && left > 0 && this.#acceptsWrites) {
        this.#flush();
        left--;
        plans = 0;
      }
      if (plan !== undefined) this.#executePlan(plan);
    }
  }

  #flush(): void {
    this.flushes++;
    const { sequence } = this.#tree;
    const writes = Array.from({ length: this.#memtableWrites }, (_, i) => {
      return this.#load(this.#random, sequence + i);
    });
    this.#tree.flush(writes);
  }

  /** Whether level 0 is below the size at which writes stall (back-pressure.ts). */
  get #acceptsWrites(): boolean {
    return this.#tree.version.levels[0]!.length < 2 * Math.max(12, this.#policy.runs + 1);
  }

  /** Returns the plan that the store would derive from the policy's choice. */
  #planNext(): CompactionPlan | undefined {
    const { version } = this.#tree;
    let plan: CompactionPlan | undefined;
    try {
      plan = planCompaction(version, this.#settings);
    } catch (error) {
      const levels = version.levels.map((tables) => tables.map(({ metadata }) => metadata));
      const broken = this.#choice && findBrokenRule(levels, this.#choice);
      if (broken === undefined)
        throw new PolicyRuleViolation("plan", describeError(unwrapCause(error)));
      throw new PolicyRuleViolation(
        broken.startsWith("P1") ? "P1" : "P2",
        broken.slice("P1: ".length),
      );
    }
    if (plan !== undefined) this.#checkPlan(plan);
    return plan;
  }

  #checkPlan({ toLevel }: CompactionPlan): void {
    if (this.#policy.onlyRuns === true && toLevel > 0) {
      throw new PolicyRuleViolation("onlyRuns", `a plan writes to level ${toLevel}`);
    }
    let debtBytes: number;
    try {
      debtBytes = this.#policy.debtBytes?.(this.#lastPolicyInput!) ?? 0;
    } catch (error) {
      throw new PolicyRuleViolation("debtBytes", describeError(error));
    }
    if (!(debtBytes >= 0))
      throw new PolicyRuleViolation("debtBytes", `\`debtBytes\` returned ${debtBytes}`);
  }

  #checkIdleTree(): void {
    const { version } = this.#tree;
    const { runs } = this.#policy;
    const count = version.levels[0]!.length;
    if (count > runs) {
      throw new PolicyRuleViolation(
        "P4",
        `level 0 has ${count} tables and \`runs\` is ${runs}, but no compaction is due`,
      );
    }
    // The policy is not required to merge data that another policy spread over many levels.
    const levelBytes = version.levels.map((_, level) => version.sumLevelBytes(level));
    const usedFraction = this.#hasRandomShape
      ? 0
      : computeSpareUsageFromLevels(levelBytes, this.#settings);
    if (usedFraction > 1)
      throw new PolicyRuleViolation("spacePercentMax", describeSpaceViolation(usedFraction));
  }

  #executePlan(plan: CompactionPlan): void {
    const problem = this.#tree.executePlan(plan);
    if (problem !== undefined) throw new PolicyRuleViolation("keys", problem);
  }

  /** An upper bound on the number of plans that a tree of this size needs. */
  get #plansMax(): number {
    return 100 + 10 * this.#tree.version.tables().length;
  }

  /** Wraps the policy to record its latest input and result. */
  #wrapPolicy(policy: CompactionPolicy): CompactionPolicy {
    const { name, runs, onlyRuns = false } = policy;
    const plan = (tree: PolicyTree) => {
      this.#lastPolicyInput = tree;
      this.#choice = undefined;
      this.#choice = policy.plan(tree);
      return this.#choice;
    };
    return { name, runs, onlyRuns, plan };
  }
}

/** Creates a policy that makes random choices, constrained only by rules P1 and P2. */
function createRandomPolicy(random: CaseRandom): CompactionPolicy {
  const plan = ({ levels }: PolicyTree): CompactionChoice | undefined => {
    const used = levels.flatMap((tables, level) => (tables.length > 0 ? [level] : []));
    if (used.length === 0) return undefined;
    const level = random.pick(used);
    const tables = levels[level]!.map(({ id }) => id);
    const first = random.below(tables.length);
    const toLevel = Math.min(levels.length - 1, level + random.below(3));
    const end = level === 0 && toLevel > 0 ? tables.length : first + 1 + random.below(4);
    return { tables: tables.slice(first, end), toLevel };
  };
  return { name: "random", runs: 20, plan };
}

function unwrapCause(error: unknown): unknown {
  return error instanceof Error ? (error.cause ?? error) : error;
}
