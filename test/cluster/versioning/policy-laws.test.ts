// Checks that merging is idempotent, commutative and associative, and compares the surviving
// versions with a model that tracks causal histories as plain sets.

import * as fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { compareSets } from "../../../cluster/versioning/dvv-set.ts";
import { createPolicy, type PolicyName } from "../../../cluster/versioning/policy.ts";
import { arbitraryStepLists, Execution, type Step } from "./causal-histories.ts";

const POLICY_NAMES: readonly PolicyName[] = ["dvv", "vector-clock", "lww"];
const IS_NIGHTLY = process.env.RINGBENCH_NIGHTLY === "1";
vi.setConfig({ testTimeout: IS_NIGHTLY ? 600_000 : 60_000 });
const RUNS = IS_NIGHTLY ? 10_000 : 300;
/**
 * A value for `requestMemory`, the number of request IDs that a set remembers per actor to
 * recognise retries. It is large enough for every request of an execution.
 */
const REMEMBER_ALL = 1000;

function execute(name: PolicyName, steps: readonly Step[], requestMemory?: number): Execution {
  const options = requestMemory === undefined ? {} : { requestMemory };
  const execution = new Execution(createPolicy(name, { siblingsMax: 1000, ...options }));
  for (const step of steps) execution.run(step);
  return execution;
}

function expectLaws({ policy, sets }: Execution): void {
  const expectSame = (a: (typeof sets)[number], b: (typeof sets)[number]) => {
    const bytes = policy.encode(a);
    if (Buffer.compare(bytes, policy.encode(b)) !== 0) expect(a).toEqual(b);
  };
  for (const a of sets) {
    expectSame(policy.merge(a, a), a);
    for (const b of sets) {
      const both = policy.merge(a, b);
      expectSame(policy.merge(b, a), both);
      expectSame(policy.merge(both, a), both);
      for (const c of sets) expectSame(policy.merge(both, c), policy.merge(a, policy.merge(b, c)));
    }
  }
}

function isSubset(a: ReadonlySet<number>, b: ReadonlySet<number>): boolean {
  for (const member of a) if (!b.has(member)) return false;
  return true;
}

describe.each(POLICY_NAMES)("%s", (name) => {
  it("merges in any order to the same bytes", async () => {
    await fc.assert(
      fc.property(arbitraryStepLists({ retries: false }), (steps) =>
        expectLaws(execute(name, steps)),
      ),
      { numRuns: RUNS / 2 },
    );
  });

  it("merges in any order with retries too, if all requests are remembered", async () => {
    await fc.assert(
      fc.property(arbitraryStepLists({ retries: true }), (steps) =>
        expectLaws(execute(name, steps, REMEMBER_ALL)),
      ),
      { numRuns: RUNS / 2 },
    );
  });
});

// vector-clock is excluded: its clock does not always advance for a sibling (see policy.ts), so it
// carries less ordering information.
describe.each(["dvv", "lww"] as const)("%s", (name) => {
  it("orders two sets as their causal histories are ordered", async () => {
    await fc.assert(
      fc.property(arbitraryStepLists({ retries: false }), (steps) => {
        const { sets, known } = execute(name, steps);
        for (const [i, a] of sets.entries()) {
          for (const [k, b] of sets.entries()) {
            const isContained = isSubset(known[i]!, known[k]!);
            const isContaining = isSubset(known[k]!, known[i]!);
            const order = isContained
              ? isContaining
                ? "equal"
                : "before"
              : isContaining
                ? "after"
                : "concurrent";
            expect(compareSets(a, b)).toBe(order);
          }
        }
      }),
      { numRuns: RUNS },
    );
  });
});

describe("dvv", () => {
  const expectMaximal = (steps: readonly Step[], requestMemory?: number) => {
    const execution = execute("dvv", [], requestMemory);
    for (const step of steps) {
      execution.run(step);
      for (const replica of execution.sets.keys()) {
        const siblings = execution.listSiblings(replica).join();
        if (siblings !== execution.listMaximalRequests(replica).join()) {
          expect(siblings, `siblings at ${replica}`).toBe(
            execution.listMaximalRequests(replica).join(),
          );
        }
      }
    }
  };

  it("keeps exactly the writes that no other write has seen", async () => {
    await fc.assert(
      fc.property(arbitraryStepLists({ retries: false }), (steps) => expectMaximal(steps)),
      { numRuns: RUNS },
    );
  });

  it("treats a request that was coordinated several times as one write", async () => {
    await fc.assert(
      fc.property(arbitraryStepLists({ retries: true }), (steps) =>
        expectMaximal(steps, REMEMBER_ALL),
      ),
      { numRuns: RUNS },
    );
  });
});

describe.each(["dvv", "vector-clock"] as const)("%s", (name) => {
  it.each([0, 1, 2])("loses no write when it remembers %i requests per actor", async (memory) => {
    await fc.assert(
      fc.property(arbitraryStepLists({ retries: true }), (steps) => {
        const execution = execute(name, [], memory);
        for (const step of steps) {
          execution.run(step);
          for (const replica of execution.sets.keys()) {
            const siblings = new Set(execution.listSiblings(replica));
            const lost = execution
              .listMaximalRequests(replica)
              .filter((request) => !siblings.has(request));
            if (lost.length > 0) expect.fail(`replica ${replica} lost ${lost.join()}`);
            if (!isSubset(siblings, execution.known[replica]!))
              expect.fail("a replica holds a sibling that it never received");
          }
        }
      }),
      { numRuns: RUNS / 2 },
    );
  });
});
