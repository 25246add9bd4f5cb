import { describe, expect, test } from "vitest";
import {
  Ballot,
  BallotSource,
  ballot,
  compareBallots,
  NO_BALLOT,
} from "../../../cluster/consensus/ballot.ts";
import { decodeAs, encodeAs } from "../../../cluster/wire/description.ts";
import { Random } from "../../../workloads/random.ts";

/** Ballots in ascending order. */
const ASCENDING_BALLOTS = [
  NO_BALLOT,
  new Ballot(1, "a", 5, 0),
  new Ballot(1, "a", 5, 1),
  new Ballot(1, "a", 6, 0),
  new Ballot(1, "b", 1, 0),
  new Ballot(2, "a", 1, 0),
  new Ballot(2, "a", 1, 7),
  new Ballot(10, "a", 0, 0),
];

describe("ballots", () => {
  test("are ordered by counter, node, attempt and step", () => {
    for (const [i, a] of ASCENDING_BALLOTS.entries()) {
      for (const [j, b] of ASCENDING_BALLOTS.entries()) {
        expect(Math.sign(compareBallots(a, b)), `${i} and ${j}`).toBe(Math.sign(i - j));
      }
    }
  });

  test("survive encoding and decoding", () => {
    for (const original of ASCENDING_BALLOTS)
      expect(decodeAs(ballot, encodeAs(ballot, original))).toEqual(original);
  });

  test("are rejected when decoded if their counter exceeds 2^52", () => {
    const encodeWithCounter = (counter: number) => encodeAs(ballot, new Ballot(counter, "a", 1, 0));
    expect(decodeAs(ballot, encodeWithCounter(2 ** 52)).counter).toBe(2 ** 52);
    expect(() => decodeAs(ballot, encodeWithCounter(2 ** 52 + 1))).toThrow(
      "the ballot counter exceeds 2^52",
    );
  });

  test("of a node are unique, even across restarts", () => {
    const seen = new Set<string>();
    for (let run = 0; run < 50; run++) {
      const source = new BallotSource("a", new Random(run));
      for (let i = 0; i < 20; i++) {
        const created = source.createAbove(3);
        expect(created).toMatchObject({ counter: 4, node: "a", step: 0 });
        expect(compareBallots(created.nextStep(), created)).toBeGreaterThan(0);
        seen.add(JSON.stringify(created));
      }
    }
    expect(seen.size).toBe(1000);
  });
});
