import { describe, expect, test } from "vitest";
import {
  checkHintLedgers,
  type HintCheckContext,
  HintLedger,
} from "../../../../cluster/simulation/cluster/hint-ledger.ts";
import { createPolicy } from "../../../../cluster/versioning/policy.ts";

describe("the account of hints", () => {
  const hint = { target: "n2", keyspace: "data", key: Buffer.from("k") };
  const messages = (ledger: HintLedger): string[] =>
    checkHintLedgers([ledger]).violations.map(({ message }) => message);

  test("what was kept is found again, or was taken away", () => {
    const ledger = new HintLedger(
      "n1",
      async () => undefined,
      () => 0,
    );
    ledger.begin(false);
    ledger.loaded();
    ledger.kept(hint);
    expect(messages(ledger)).toEqual(["n1 still has a hint of key k for n2"]);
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
    expect(messages(ledger)).toEqual(["n1 forgot the hint of key k for n2"]);
    expect(ledger.pending).toEqual([]);
  });

  test("with a disk go its hints", () => {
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

  /** A version that n1 holds. */
  function written() {
    const policy = createPolicy("dvv");
    const first = policy.update(undefined, {
      value: Buffer.from("v"),
      request: { client: 1, number: 1 },
      nowWallMs: 0,
      actor: { node: "n1", epoch: 1 },
    });
    if (first.outcome === "refused") throw new Error("the first write is taken");
    const set = policy.encode(first.set);
    const held = new Map([["n1", set]]);
    const facts: HintCheckContext = {
      hasIntactDisk: () => true,
      wasNeverFull: () => true,
      findOwners: () => ["n1", "n2", "n3"],
    };
    return { policy, held, set, facts };
  }

  test("the target has what was kept for it when the hint goes", async () => {
    const { policy, held, set, facts } = written();
    const ledger = new HintLedger(
      "n1",
      async (node) => held.get(node),
      () => 0,
    );
    ledger.begin(false);
    ledger.kept(hint);
    await Promise.resolve(); // It has looked at what the node holds.
    ledger.removed(hint, "delivered");
    await ledger.checkTargets(policy, { ...facts, hasIntactDisk: () => false });
    await ledger.checkTargets(policy, { ...facts, wasNeverFull: () => false });
    expect(messages(ledger)).toEqual([]);
    await ledger.checkTargets(policy, facts);
    expect(messages(ledger)).toEqual(["n1 took its hint of key k for n2 away, which lacks it"]);
    ledger.violations.length = 0;
    held.set("n2", set);
    await ledger.checkTargets(policy, facts);
    expect(messages(ledger)).toEqual([]);
    // That the node itself has lost it since is no excuse: it was durable.
    held.clear();
    await ledger.checkTargets(policy, facts);
    expect(messages(ledger)).toEqual(["n1 took its hint of key k for n2 away, which lacks it"]);
  });

  test("of one that has expired, the other owners have what was kept", async () => {
    const { policy, held, set, facts } = written();
    const ledger = new HintLedger(
      "n1",
      async (node) => held.get(node),
      () => 0,
    );
    ledger.begin(false);
    ledger.kept(hint);
    await Promise.resolve();
    ledger.removed(hint, "expired");
    await Promise.resolve();
    // The node that kept it is no owner.
    await ledger.checkTargets(policy, { ...facts, findOwners: () => ["n2", "n3"] });
    expect(messages(ledger)).toEqual(["n1 took its hint of key k for n2 away, which lacks it"]);
    ledger.violations.length = 0;
    held.set("n3", set);
    await ledger.checkTargets(policy, { ...facts, findOwners: () => ["n2", "n3"] });
    expect(messages(ledger)).toEqual([]);
  });
});
