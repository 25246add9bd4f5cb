// The test vectors of Voldemort's VectorClockTest. `clock(1, 1, 2)` is a clock
// with two events of node 1 and one of node 2. An epoch is an incarnation number of a node.

import { describe, expect, it } from "vitest";
import { compareActors, getActorCounter } from "../../../cluster/versioning/dvv-set.ts";
import { compareClocks } from "../../../cluster/versioning/vector-clock.ts";
import { clock } from "./notation.ts";

describe("vector clocks", () => {
  it.each([
    [clock(), clock(), "equal"],
    [clock(1, 1, 2), clock(1, 1, 2, 3), "before"],
    [clock(1), clock(2), "concurrent"],
    [clock(1, 1, 2), clock(1, 1, 3), "concurrent"],
    [clock(1, 2, 3, 3), clock(1, 1, 2, 3), "concurrent"],
    [clock(2, 2), clock(1, 2, 2, 3), "before"],
    [clock(1, 2, 2, 3), clock(2, 2), "after"],
  ])("compares %j with %j: %s", (a, b, order) => {
    expect(compareClocks(a, b)).toBe(order);
  });

  it("keeps counters above 32767", () => {
    const high = [{ node: "1", epoch: 0, counter: 32_768 }];
    expect(compareClocks(high, clock(1))).toBe("after");
    expect(getActorCounter(high, high[0]!)).toBe(32_768);
  });

  it("distinguishes the epochs of one node", () => {
    const first = { node: "a", epoch: 1, counter: 5 };
    const second = { node: "a", epoch: 2, counter: 1 };
    expect(compareClocks([first], [second])).toBe("concurrent");
    expect(compareActors(first, { node: "b", epoch: 0 })).toBeLessThan(0);
  });

  // Two events of one actor with the same parent get the same clock, so an actor must create its
  // events serially.
  it("cannot distinguish two events with the same counter", () => {
    expect(compareClocks(clock(1, 1), clock(1, 1))).toBe("equal");
  });
});
