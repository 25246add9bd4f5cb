import { expect, test } from "vitest";
import {
  computeRoundTripMaxMs,
  createPresetWan,
  drawWan,
  WAN_NAMES,
} from "../../../../cluster/simulation/world/wan.ts";
import { Random } from "../../../../workloads/random.ts";

test("the one-way delays of a WAN preset are half of the measured round-trip times", () => {
  // The three data centres of this preset are in Virginia, Ireland and Frankfurt.
  const atlantic = createPresetWan("atlantic", ["v", "i", "f"]);
  const pairs = [
    ["v", "i", 40.5],
    ["v", "f", 44.5],
    ["i", "f", 10],
  ] as const;
  for (const [from, to, oneWayMs] of pairs) {
    expect(atlantic[from]![to]).toEqual({ oneWayMs, jitterMs: 1 });
    expect(atlantic[to]![from]).toEqual({ oneWayMs, jitterMs: 1 });
  }
  expect(atlantic.v!.v).toBeUndefined();
  expect(computeRoundTripMaxMs(atlantic)).toBe(91);
  for (const name of WAN_NAMES)
    expect(Object.keys(createPresetWan(name, ["a", "b"]).a!)).toEqual(["b"]);
});

test("randomly drawn WAN delays differ by direction", () => {
  const { a, b } = drawWan(new Random(1), ["a", "b"]);
  expect(b!.a!.oneWayMs).toBeGreaterThan(a!.b!.oneWayMs);
  expect(computeRoundTripMaxMs({})).toBe(0);
});
