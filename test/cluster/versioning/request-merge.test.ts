// When a retried request is coordinated twice, its two events count as one write. In a put, `by` is
// the coordinating node and `number` is the client's request number. `requestMemory` is the number
// of request IDs that a set remembers per actor after they were overwritten.

import { describe, expect, it } from "vitest";
import { type DvvSet, EMPTY_SET } from "../../../cluster/versioning/dvv-set.ts";
import { createPolicy } from "../../../cluster/versioning/policy.ts";
import { put, readSiblingTexts } from "./writes.ts";

const SIBLING_POLICIES = ["dvv", "vector-clock"] as const;

describe.each(SIBLING_POLICIES)("%s: a request that was coordinated by two nodes", (name) => {
  const policy = createPolicy(name);
  const retried = { value: "v", number: 1 };
  const atA = put(policy, undefined, { ...retried, by: "a" });
  const atB = put(policy, undefined, { ...retried, by: "b" });
  const { context } = policy.read(atA);

  it("is one sibling, in either merge order", () => {
    for (const set of [policy.merge(atA, atB), policy.merge(atB, atA)]) {
      expect(readSiblingTexts(policy, set)).toEqual(["v"]);
      expect(policy.merge(policy.merge(set, atA), atB)).toEqual(set);
    }
  });

  it("is overwritten by a write that saw only one of its events, on any coordinator", () => {
    const overwrite = { value: "w", context, number: 2, client: 2 };
    // A replica always holds the events that it created, so not every actor can have every stored
    // set.
    const coordinators = [
      { stored: atA, actors: ["a", "c"] },
      { stored: atB, actors: ["b", "c"] },
      // With plain vector clocks, the context of one event does not cover the merged clock.
      ...(name === "dvv" ? [{ stored: policy.merge(atA, atB), actors: ["a", "b", "c"] }] : []),
      { stored: EMPTY_SET, actors: ["c"] },
    ];
    for (const { stored, actors } of coordinators) {
      for (const by of actors) {
        const written = put(policy, stored, { ...overwrite, by });
        const merges = [atA, atB, policy.merge(atA, atB)].flatMap((set) => [
          policy.merge(written, set),
          policy.merge(set, written),
        ]);
        for (const set of merges) expect(readSiblingTexts(policy, set)).toEqual(["w"]);
      }
    }
  });

  it("stays overwritten when its second event arrives after two more writes", () => {
    const second = put(policy, atA, { value: "w", context, by: "a", number: 2, client: 2 });
    const seen = policy.read(second).context;
    const third = put(policy, second, { value: "x", context: seen, by: "a", number: 3 });
    expect(readSiblingTexts(policy, policy.merge(third, atB))).toEqual(["x"]);
    expect(readSiblingTexts(policy, policy.merge(atB, third))).toEqual(["x"]);
  });

  it("stays overwritten in a merge with both events, however many writes followed", () => {
    const both = policy.merge(atA, atB);
    let set = put(policy, atA, { value: "w2", context, by: "a", number: 2, client: 2 });
    for (let number = 3; number < 12; number++) {
      expect(readSiblingTexts(policy, policy.merge(set, both))).toEqual([`w${number - 1}`]);
      expect(readSiblingTexts(policy, policy.merge(both, set))).toEqual([`w${number - 1}`]);
      const seen = policy.read(set).context;
      set = put(policy, set, { value: `w${number}`, context: seen, by: "a", number });
    }
  });

  it("stays overwritten in a merge with both events, even if no IDs are remembered", () => {
    const forgetful = createPolicy(name, { requestMemory: 0 });
    const set = put(forgetful, atA, { value: "w", context, by: "a", number: 2, client: 2 });
    expect(readSiblingTexts(forgetful, forgetful.merge(set, policy.merge(atA, atB)))).toEqual([
      "w",
    ]);
  });

  it("counts once among many siblings, and is overwritten as one write", () => {
    const remembering = createPolicy(name, { requestMemory: 100 });
    let here = EMPTY_SET as DvvSet;
    let there = EMPTY_SET as DvvSet;
    for (let number = 0; number < 60; number++) {
      here = put(remembering, here, { value: `v${number}`, by: "a", number });
      there = put(remembering, there, { value: `v${number}`, by: "b", number });
    }
    expect(remembering.read(remembering.merge(here, there)).siblings).toHaveLength(60);
    const seen = remembering.read(here).context;
    const overwrite = put(remembering, here, { value: "r", context: seen, by: "a", number: 99 });
    expect(readSiblingTexts(remembering, remembering.merge(overwrite, there))).toEqual(["r"]);
  });
});
