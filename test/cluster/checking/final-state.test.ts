// Tests the lost-write and sibling checkers on short histories and the final state of the replicas.
// Histories are written in the notation that compact-history.ts defines.

import { describe, expect, test } from "vitest";
import { checkLostWrites, type ReplicaState } from "../../../cluster/checking/lost-writes.ts";
import { checkSiblings } from "../../../cluster/checking/siblings.ts";
import { parseCompactHistory } from "./compact-history.ts";

/**
 * Parses the final state of key x. `1,2|1` means that one replica holds the values 1 and 2, and
 * another holds 1. An empty part is a replica without a value.
 */
function parseFinalState(text: string): Map<string, ReplicaState[]> {
  const replicas = text.split("|").map((values, i) => ({
    replica: `n${i + 1}`,
    siblings: values.split(",").filter((value) => value !== ""),
  }));
  return new Map([["x", replicas]]);
}

const BLIND_WRITES = "a?put:x=1 a! b?put:x=2 b!";
const OVERWRITE = "a?put:x=1 a!>c b?put:x=2<c b!";
const DELETED = "a?put:x=1 a!>c b?delete:x<c b!";

describe("the lost-write checker, with siblings", () => {
  test.each([
    ["accepts two concurrent writes that both survive", BLIND_WRITES, "1,2|1,2", 0, 0],
    ["reports a write that is missing from all replicas", BLIND_WRITES, "2|2", 1, 1],
    ["reports a write that is missing from one replica", BLIND_WRITES, "1,2|2", 1, 0],
    ["accepts a missing write that was overwritten", OVERWRITE, "2|2", 0, 0],
    ["reports replicas that hold only the overwritten value", OVERWRITE, "1|1", 1, 1],
    ["accepts a missing write of unknown outcome", "a?put:x=1 a~", "|", 0, 0],
    [
      "reports a write whose successor of unknown outcome is missing too",
      "a?put:x=1 a!>c b?put:x=2<c b~",
      "|",
      1,
      1,
    ],
    ["accepts a missing write that was deleted", DELETED, "|", 0, 0],
    [
      "reports a write removed by a delete that had not seen it",
      "a?put:x=1 a! b?delete:x b!",
      "|",
      1,
      1,
    ],
    ["reports a deleted value that reappears", DELETED, "|1", 1, 0],
  ])("%s", (_, text, final, violations, lostUpdates) => {
    const options = { conflicts: "siblings", final: parseFinalState(final) } as const;
    const verdict = checkLostWrites(parseCompactHistory(text), options);
    expect(verdict.violations, JSON.stringify(verdict)).toHaveLength(violations);
    expect(verdict.lostUpdates).toBe(lostUpdates);
  });

  test("reports every write to a key that no replica holds", () => {
    const options = { conflicts: "siblings", final: new Map() } as const;
    const { violations } = checkLostWrites(parseCompactHistory(BLIND_WRITES), options);
    expect(violations).toHaveLength(2);
    expect(violations[0]!.message).toBe(
      'the acknowledged put "1" (line 1) is lost: no replica holds the key',
    );
  });

  test("names each replica that has lost a write", () => {
    const options = { conflicts: "siblings", final: parseFinalState("|") } as const;
    const { violations } = checkLostWrites(parseCompactHistory(BLIND_WRITES), options);
    expect(violations[1]!.message).toBe(
      'the acknowledged put "2" (line 3) is lost: ' +
        "replica n1 holds nothing; replica n2 holds nothing",
    );
  });
});

describe("the lost-write checker, with last-write-wins", () => {
  test.each([
    [
      "counts the loser of two blind writes as a lost update, not a violation",
      BLIND_WRITES,
      "2|2",
      0,
      1,
    ],
    ["does not count an overwritten value as a lost update", OVERWRITE, "2|2", 0, 0],
    ["reports an overwritten value that reappears", OVERWRITE, "1|1", 1, 1],
    ["reports a replica that holds no value", BLIND_WRITES, "|2", 2, 1],
    ["accepts empty replicas after a delete", DELETED, "|", 0, 0],
    [
      "counts a write removed by a blind delete as a lost update",
      "a?put:x=1 a! b?delete:x b!",
      "|",
      0,
      1,
    ],
    ["reports a deleted value that reappears", DELETED, "1|", 1, 0],
  ])("%s", (_, text, final, violations, lostUpdates) => {
    const options = { conflicts: "last-write-wins", final: parseFinalState(final) } as const;
    const verdict = checkLostWrites(parseCompactHistory(text), options);
    expect(verdict.violations, JSON.stringify(verdict)).toHaveLength(violations);
    expect(verdict.lostUpdates).toBe(lostUpdates);
  });
});

describe("the sibling checker", () => {
  test.each([
    ["accepts concurrent writes as siblings", `${BLIND_WRITES} a?get:x a!=1,2`, 0],
    ["reports a value returned with the value that it overwrote", `${OVERWRITE} a?get:x a!=1,2`, 1],
    ["reports a duplicate value", `${BLIND_WRITES} a?get:x a!=1,1`, 1],
    ["reports a value that was never written", `${BLIND_WRITES} a?get:x a!=3`, 1],
    ["reports the value of a later write", "b?get:x b!=1 a?put:x=1 a!", 1],
    ["reports the value of a failed write", "a?put:x=1 a- b?get:x b!=1", 1],
    ["leaves a stale value without siblings to other checkers", `${OVERWRITE} a?get:x a!=1`, 0],
  ])("%s", (_, text, violations) => {
    expect(checkSiblings(parseCompactHistory(text)).violations).toHaveLength(violations);
  });

  test.each([
    ["accepts replicas that hold the latest value", OVERWRITE, "2|2", 0],
    ["reports an overwritten value that reappears", OVERWRITE, "2|1", 1],
    ["reports a value held with the value that overwrote it", OVERWRITE, "1,2|2", 1],
    ["reports a deleted value that reappears", DELETED, "1|", 1],
    [
      "accepts a value overwritten by a write of unknown outcome",
      "a?put:x=1 a!>c b?put:x=2<c b~",
      "1|2",
      0,
    ],
  ])("in the final state, %s", (_, text, final, violations) => {
    const verdict = checkSiblings(parseCompactHistory(text), { final: parseFinalState(final) });
    expect(verdict.violations, JSON.stringify(verdict)).toHaveLength(violations);
  });
});
