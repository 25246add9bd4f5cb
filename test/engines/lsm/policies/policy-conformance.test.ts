// Goal: the conformance cases for compaction policies detect each kind of bug, and report the rule
// that it violates. Method: policies with one deliberate bug each, and plans and disks that violate
// the guarantees of a store. `growTrees` runs a policy on simulated LSM trees.
//
// The rules (engines/lsm/policy.ts and policy-conformance/suite.ts):
//  - P1: a plan selects distinct tables of one level.
//  - P2: merged level 0 tables are adjacent in age, and leave no older overlapping table above
//    them.
//  - P3: compaction terminates when writes stop.
//  - P4: level 0 has at most `runs` tables when no compaction is due.
//  - plan: the policy's `plan` function does not throw.
//  - keys: no key is lost, stale or resurrected.
//  - onlyRuns: a policy that sets `onlyRuns` writes to level 0 only.
//  - debtBytes: the policy's estimate of pending compaction work is not negative.
//  - spacePercentMax: unmerged data stays within the space limit.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import type { CompactionPlan } from "../../../../engines/lsm/compaction/compaction-plan.ts";
import { findLoadedPolicy, loadPolicy } from "../../../../engines/lsm/policies/load.ts";
import type { CompactionPolicy, PolicyTree } from "../../../../engines/lsm/policy.ts";
import { KeyTree } from "../../../../engines/lsm/policy-conformance/key-tree.ts";
import type { Findings, PolicyRule } from "../../../../engines/lsm/policy-conformance/rules.ts";
import { runPolicyCrashCycles } from "../../../../engines/lsm/policy-conformance/store.ts";
import {
  POLICY_CASES,
  PolicyCaseRunner,
} from "../../../../engines/lsm/policy-conformance/suite.ts";
import { growTrees } from "../../../../engines/lsm/policy-conformance/trees.ts";
import { MemoryDisk } from "../../../../engines/storage/memory-disk/memory-disk.ts";

const SEED = 1;
const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-policies-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));

const ids = (tables: readonly { readonly id: number }[]) => tables.map(({ id }) => id);

/** A correct plan function that violates no rule: it merges all of level 0 into level 1. */
function planCorrectly({ levels }: PolicyTree) {
  return levels[0]!.length > 4 ? { tables: ids(levels[0]!), toLevel: 1 } : undefined;
}

const hasLongKey = ({ levels }: PolicyTree): boolean => {
  return levels[0]!.some(({ smallest }) => smallest.length > 4);
};

const createFaultyPolicy = (change: Partial<CompactionPolicy>): CompactionPolicy => {
  return { name: "faulty", runs: 4, plan: planCorrectly, ...change };
};

/** Returns the failure message of each violated rule. */
function getViolations(findings: Findings): Record<string, string> {
  const failures = [...findings].flatMap(([rule, found]) => {
    return found.outcome === "failed" ? [[rule, found.message]] : [];
  });
  return Object.fromEntries(failures);
}

describe("a deliberate bug is reported under the rule that it violates", () => {
  // Each row has the rule, a fragment of the expected message, and the bug. `JSON.parse` is used to
  // throw an error that contains the fragment.
  it.each<[PolicyRule, string, Partial<CompactionPolicy>]>([
    ["plan", "no idea", { plan: () => JSON.parse("no idea") }],
    [
      "plan",
      "long",
      { plan: (tree) => (hasLongKey(tree) ? JSON.parse("long") : planCorrectly(tree)) },
    ],
    ["P1", "the plan is a promise", { plan: (async () => undefined) as never }],
    [
      "P1",
      "twice",
      {
        plan: (tree) => {
          const choice = planCorrectly(tree);
          return choice && { ...choice, tables: [...choice.tables, choice.tables[0]!] };
        },
      },
    ],
    [
      "P2",
      "the plan skips table",
      {
        plan: (tree) => {
          const choice = planCorrectly(tree);
          return choice && { tables: choice.tables.filter((_, i) => i !== 2), toLevel: 0 };
        },
      },
    ],
    [
      "P2",
      "the plan skips table",
      {
        plan: (tree) => {
          const choice = planCorrectly(tree);
          const isLarge = tree.levels[0]!.some(({ bytes }) => bytes > 1_000_000);
          return (
            choice && { ...choice, tables: choice.tables.filter((_, i) => !isLarge || i !== 2) }
          );
        },
      },
    ],
    [
      "P2",
      "older and overlaps",
      {
        plan: (tree) => {
          const choice = planCorrectly(tree);
          return choice && { ...choice, tables: choice.tables.slice(0, -1) };
        },
      },
    ],
    [
      "P3",
      "compaction has not finished",
      {
        plan: ({ levels: [runs] }) => {
          return runs!.length > 0 ? { tables: ids(runs!).slice(0, 1), toLevel: 0 } : undefined;
        },
      },
    ],
    ["P4", "level 0 has", { runs: 3 }],
    ["P4", "level 0 has", { plan: () => undefined }],
    ["onlyRuns", "writes to level 1", { onlyRuns: true }],
    ["debtBytes", "returned -1", { debtBytes: () => -1 }],
    [
      "spacePercentMax",
      "of the space allowed",
      { ...findLoadedPolicy("tiered")!, onlyRuns: false },
    ],
  ])("%s: %s", (rule, message, change) => {
    expect(getViolations(growTrees(createFaultyPolicy(change), SEED))).toEqual({
      [rule]: expect.stringMatching(`^seed 1, tree \\d+ of .*${message}`),
    });
  });
});

const writePolicyModule = (name: string, plan: string): string => {
  const file = path.join(dir, `${name}.mjs`);
  const code = `export const policy = { name: "${name}", runs: 4, plan: ${plan} };`;
  fs.writeFileSync(file, `const ids = ${ids}; ${code}`);
  return file;
};
const CORRECT_POLICY_FILE = writePolicyModule(
  "sound",
  String(planCorrectly).replace(/^function \w+/, "function"),
);

describe("a correct policy", () => {
  it("passes every case", async () => {
    const runner = new PolicyCaseRunner(
      (await loadPolicy(CORRECT_POLICY_FILE))!,
      CORRECT_POLICY_FILE,
      SEED,
    );
    for (const policyCase of POLICY_CASES) {
      expect({ ...policyCase, ...(await runner.run(policyCase)) }).toEqual({
        ...policyCase,
        outcome: "passed",
      });
    }
  });

  it.each(["leveled", "tiered", "lazy-leveled"])(
    "violates no rule on simulated trees: built-in %s",
    (name) => {
      expect(growTrees(findLoadedPolicy(name)!, SEED)).toEqual(new Map());
    },
  );
});

describe("the crash cycles on a real store", () => {
  it("detect a key that is lost in a power loss", async () => {
    const policy = (await loadPolicy(CORRECT_POLICY_FILE))!;
    const seen: string[] = [];
    for (let seed = 1; seed <= 8; seed++) {
      const disk = new MemoryDisk();
      disk.syncMode = "lying";
      const found = getViolations(
        await runPolicyCrashCycles(policy, CORRECT_POLICY_FILE, seed, disk),
      );
      expect(Object.keys(found), `seed ${seed}`).toEqual(["keys"]);
      seen.push(found.keys!);
    }
    // With some seeds the store fails to open instead.
    expect(seen.join()).toContain("is absent, expected");
  });

  it("detect a level 0 with too many tables", async () => {
    const withNoRunsAllowed = { ...(await loadPolicy(CORRECT_POLICY_FILE))!, runs: 0 };
    const found = await runPolicyCrashCycles(withNoRunsAllowed, CORRECT_POLICY_FILE, SEED);
    expect(Object.keys(getViolations(found))).toEqual(["P4"]);
  });

  it("detect too much unmerged data", async () => {
    const withSpaceLimit = { ...findLoadedPolicy("tiered")!, onlyRuns: false };
    const found = await runPolicyCrashCycles(withSpaceLimit, "tiered", SEED);
    expect(Object.keys(getViolations(found))).toEqual(["spacePercentMax"]);
  });

  it.each([
    ["plan", "long", "({ levels: [[t]] }) => { if (t?.largest.length > 4) throw Error('long'); }"],
    ["P1", "wrong", "() => ({ tables: [999], toLevel: 1 })"],
    [
      "P2",
      "gap",
      `({ levels: [runs] }) => {
        const tables = ids(runs.filter(({ bytes }, i) => i !== 2 || bytes < 10_000));
        return runs.length > 4 ? { tables, toLevel: 1 } : undefined;
      }`,
    ],
    ["P3", "endless", "({ levels: [[t]] }) => t && { tables: [t.id], toLevel: 0 }"],
    ["P4", "idle", "() => undefined"],
  ])(
    "report a policy that violates %s under that rule, and lose no key",
    async (rule, name, plan) => {
      const file = writePolicyModule(name, plan);
      const found = await runPolicyCrashCycles((await loadPolicy(file))!, file, SEED);
      const message = rule === "plan" ? "failed: long" : `violates rule ${rule}`;
      expect(getViolations(found)).toEqual({ [rule]: expect.stringContaining(message) });
    },
  );
});

describe("KeyTree detects the effect of an incorrect merge", () => {
  const put = (key: number) => ({ key, isDelete: false });
  const remove = (key: number) => ({ key, isDelete: true });
  /** Flushes three tables, and merges those from `first` to `end` while ignoring the rest. */
  function mergeTables(first: number, end: number, toLevel: number): string | undefined {
    const tree = new KeyTree({ keyBytes: 2, putBytes: 100 });
    tree.flush([put(1), put(2)]);
    tree.flush([put(1), remove(2)]);
    tree.flush([put(3), remove(2)]);
    const groups = tree.version.levels[0]!.slice(first, end).map((table) => [table]);
    const plan: CompactionPlan = {
      fromLevel: 0,
      toLevel,
      groups,
      older: [],
      isMove: false,
      splits: toLevel > 0,
    };
    return tree.executePlan(plan);
  }

  it.each([
    [0, 3, 1, undefined],
    [0, 2, 0, "key 2 reappeared after it was deleted"],
    [1, 2, 1, "key 1 has a stale value"],
  ] as const)("when merging tables %i to %i into level %i", (first, end, toLevel, problem) => {
    expect(mergeTables(first, end, toLevel)).toBe(problem);
  });
});
