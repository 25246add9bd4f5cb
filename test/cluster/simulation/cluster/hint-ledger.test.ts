import { describe, expect, test } from "vitest";
import {
  checkHintLedgers,
  type HintCheckContext,
  HintLedger,
} from "../../../../cluster/simulation/cluster/hint-ledger.ts";
import { createPolicy } from "../../../../cluster/versioning/policy.ts";

// A hint ledger records the events of one node's hints for the checker: `begin(isNewDisk)` when the
// node starts, `found` for each hint that it loads, `loaded` when it has loaded all, `kept` when it
// stores a hint, and `removed` when it deletes one.
describe("the hint ledger", () => {
  const hint = { target: "n2", keyspace: "data", key: Buffer.from("k") };
  const listViolations = (ledger: HintLedger): string[] =>
    checkHintLedgers([ledger]).violations.map(({ message }) => message);

  test("requires a stored hint to survive restarts until it is removed", () => {
    const ledger = new HintLedger(
      "n1",
      async () => undefined,
      () => 0,
    );
    ledger.begin(false);
    ledger.loaded();
    ledger.kept(hint);
    expect(listViolations(ledger)).toEqual(["n1 still has a hint of key k for n2"]);
    ledger.begin(false);
    ledger.found(hint);
    ledger.loaded();
    ledger.removed(hint, "delivered");
    ledger.begin(false);
    ledger.loaded();
    expect(checkHintLedgers([ledger])).toMatchObject({ operations: 1, violations: [] });
    ledger.kept(hint);
    ledger.begin(false);
    ledger.loaded();
    expect(listViolations(ledger)).toEqual(["n1 lost its hint of key k for n2 in a restart"]);
    expect(ledger.pending).toEqual([]);
  });

  test("accepts that hints are lost with the disk", () => {
    const ledger = new HintLedger(
      "n1",
      async () => undefined,
      () => 0,
    );
    ledger.begin(false);
    ledger.kept(hint);
    ledger.begin(true);
    ledger.loaded();
    expect(checkHintLedgers([ledger])).toMatchObject({ operations: 1, violations: [] });
  });

  /** Returns a fixture in which n1 holds one version of the key. */
  function createFixture() {
    const policy = createPolicy("dvv");
    const first = policy.update(undefined, {
      value: Buffer.from("v"),
      request: { client: 1, number: 1 },
      nowWallMs: 0,
      actor: { node: "n1", epoch: 1 },
    });
    if (first.outcome === "refused") throw new Error("the first write must be accepted");
    const set = policy.encode(first.set);
    const versionsByNode = new Map([["n1", set]]);
    const context: HintCheckContext = {
      hasIntactDisk: () => true,
      wasNeverFull: () => true,
      findOwners: () => ["n1", "n2", "n3"],
    };
    return { policy, held: versionsByNode, set, context };
  }

  test("requires the target to have the write once its hint is removed", async () => {
    const { policy, held: versionsByNode, set, context } = createFixture();
    const ledger = new HintLedger(
      "n1",
      async (node) => versionsByNode.get(node),
      () => 0,
    );
    ledger.begin(false);
    ledger.kept(hint);
    await Promise.resolve(); // Lets the ledger read the node's version.
    ledger.removed(hint, "delivered");
    await ledger.checkTargets(policy, { ...context, hasIntactDisk: () => false });
    await ledger.checkTargets(policy, { ...context, wasNeverFull: () => false });
    expect(listViolations(ledger)).toEqual([]);
    await ledger.checkTargets(policy, context);
    expect(listViolations(ledger)).toEqual([
      "n1 removed its hint of key k before n2 had the write",
    ]);
    ledger.violations.length = 0;
    versionsByNode.set("n2", set);
    await ledger.checkTargets(policy, context);
    expect(listViolations(ledger)).toEqual([]);
    // It is still a violation if n1 has since lost the write too, because the write was durable.
    versionsByNode.clear();
    await ledger.checkTargets(policy, context);
    expect(listViolations(ledger)).toEqual([
      "n1 removed its hint of key k before n2 had the write",
    ]);
  });

  test("requires the other owners to have the write of an expired hint", async () => {
    const { policy, held: versionsByNode, set, context } = createFixture();
    const ledger = new HintLedger(
      "n1",
      async (node) => versionsByNode.get(node),
      () => 0,
    );
    ledger.begin(false);
    ledger.kept(hint);
    await Promise.resolve();
    ledger.removed(hint, "expired");
    await Promise.resolve();
    // The node that held the hint is not an owner.
    await ledger.checkTargets(policy, { ...context, findOwners: () => ["n2", "n3"] });
    expect(listViolations(ledger)).toEqual([
      "n1 removed its hint of key k before n2 had the write",
    ]);
    ledger.violations.length = 0;
    versionsByNode.set("n3", set);
    await ledger.checkTargets(policy, { ...context, findOwners: () => ["n2", "n3"] });
    expect(listViolations(ledger)).toEqual([]);
  });
});
