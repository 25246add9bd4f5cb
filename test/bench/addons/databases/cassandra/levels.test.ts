import { describe, expect, test } from "vitest";
import {
  CASSANDRA_READ_LEVELS,
  CASSANDRA_WRITE_LEVELS,
  getLevelCode,
  hasEnoughReplicas,
  seesWrites,
} from "../../../../../bench/addons/databases/cassandra/levels.ts";

// `near` is the number of replicas in the client's data centre.
const ONE_CENTRE = { near: 3, perCentre: [3] };
const TWO_CENTRES = { near: 3, perCentre: [3, 3] };

test("consistency level codes match those of the driver", async () => {
  const { consistencies } = (await import("cassandra-driver")).types;
  const numbers = new Map(
    Object.entries(consistencies).map(([name, number]) => [
      name.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase(),
      number,
    ]),
  );
  for (const level of new Set([...CASSANDRA_READ_LEVELS, ...CASSANDRA_WRITE_LEVELS])) {
    expect(getLevelCode(level), level).toBe(numbers.get(level === "LWT" ? "QUORUM" : level));
  }
});

test("levels TWO and THREE require that many replicas, and the other levels one", () => {
  const listUsableLevels = (count: number) =>
    CASSANDRA_READ_LEVELS.filter((level) =>
      hasEnoughReplicas(level, { near: count, perCentre: [count] }),
    );
  expect(CASSANDRA_READ_LEVELS.filter((level) => !listUsableLevels(1).includes(level))).toEqual([
    "TWO",
    "THREE",
  ]);
  expect(CASSANDRA_READ_LEVELS.filter((level) => !listUsableLevels(2).includes(level))).toEqual([
    "THREE",
  ]);
  expect(listUsableLevels(3)).toEqual(CASSANDRA_READ_LEVELS);
});

describe("a read sees the last acknowledged write", () => {
  test.each([
    ["LOCAL_QUORUM", "LOCAL_QUORUM", true, true],
    ["ONE", "ALL", true, true],
    ["ALL", "ONE", true, true],
    ["ALL", "ANY", false, false],
    ["ONE", "QUORUM", false, false],
    ["TWO", "TWO", true, false],
    ["QUORUM", "QUORUM", true, true],
    ["QUORUM", "LOCAL_QUORUM", true, false],
    ["LOCAL_QUORUM", "EACH_QUORUM", true, true],
    ["LOCAL_ONE", "LOCAL_QUORUM", false, false],
    ["SERIAL", "LWT", true, true],
    ["LOCAL_SERIAL", "LWT", true, false],
  ])("reads %s, writes %s: %s in one data centre, %s in two", (read, write, inOne, inTwo) => {
    expect(seesWrites(read, write, ONE_CENTRE)).toBe(inOne);
    expect(seesWrites(read, write, TWO_CENTRES)).toBe(inTwo);
  });
});
