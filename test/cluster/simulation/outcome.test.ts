import { describe, expect, test } from "vitest";
import { addMeasures, type Counts } from "../../../cluster/simulation/outcome.ts";

function sumCounts(a: Counts, b: Counts): Counts | undefined {
  return addMeasures({ counts: a }, { counts: b }).counts;
}

describe("the counts of a scenario", () => {
  test("are summed by name, including nested groups", () => {
    const a = { reads: 2, sides: { minority: { sent: 3 } } };
    const b = { reads: 5, sides: { minority: { sent: 4, succeeded: 1 }, majority: { sent: 9 } } };
    const sum = {
      reads: 7,
      sides: { minority: { sent: 7, succeeded: 1 }, majority: { sent: 9 } },
    };
    expect(sumCounts(a, b)).toEqual(sum);
    expect(sumCounts(b, a)).toEqual(sum);
    expect(a.sides).toEqual({ minority: { sent: 3 } });
  });

  test("are absent from the sum if neither outcome has any", () => {
    expect(addMeasures({}, { lostUpdates: 1 })).toEqual({ lostUpdates: 1 });
    expect(addMeasures({}, { counts: { reads: 1 } })).toEqual({ counts: { reads: 1 } });
  });

  test("cannot add a count and a group of the same name", () => {
    expect(() => sumCounts({ reads: 1 }, { reads: { all: 1 } })).toThrow("cannot add the group");
    expect(() => sumCounts({ reads: { all: 1 } }, { reads: 1 })).toThrow("cannot add the count");
  });
});
