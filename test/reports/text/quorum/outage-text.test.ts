import { expect, test } from "vitest";
import type { Row } from "../../../../reports/model/result.ts";
import type { Recovery } from "../../../../reports/model/row/recovery.ts";
import { describeOutage, summarizeOutages } from "../../../../reports/text/quorum/outage-text.ts";
import { buildComparisonSet } from "../../page/drawn-lines.ts";
import { makeOutage, makeRecoveryRow, type OutageChanges } from "../../recovery-fixture.ts";

function describeFirst(
  changes: OutageChanges,
  recovery: Partial<Recovery> = {},
  over: Partial<Row> = {},
): string {
  const row = makeRecoveryRow({ outages: [makeOutage(changes)], ...recovery }, { over });
  return describeOutage(row, row.recovery!.outages[0]!);
}

const DOWN = "n2 was down for 2.4 s";
const REPAIRS = "3,012 hints and 40 read repairs";
const CAUGHT_UP = `caught up within 1.4 s of its return, from ${REPAIRS}`;
const RECEIVED = `${DOWN} and received ${REPAIRS} by the end of the run`;
const BEHIND = `had not caught up when the run ended 2.6 s later, after ${REPAIRS}`;
const OPEN = { caughtUpMs: undefined, drainedMs: undefined };
const NOTHING = { deliveredHints: 0, readRepairs: 0 };

test.each<[string, OutageChanges, string]>([
  ["a recovery", {}, `${DOWN} and ${CAUGHT_UP}.`],
  ["a bound, which is rounded up", { caughtUpMs: 4701 }, `${DOWN} and ${CAUGHT_UP}.`],
  ["a slow start", { startupMs: 900 }, `${DOWN} (including 0.9 s to start) and ${CAUGHT_UP}.`],
  [
    "overlapping faults",
    { kind: "kill+pause" },
    `Overlapping faults (kill, pause) affected n2 for 2.4 s, and n2 ${CAUGHT_UP}.`,
  ],
  ["a pause", { kind: "pause" }, `n2 was paused for 2.4 s and ${CAUGHT_UP}.`],
  [
    "a short restart",
    { kind: "restart", detectedMs: undefined, ...NOTHING },
    `${DOWN} and caught up within 1.4 s of its return, with no hints or repairs; ` +
      "no other node saw it as down.",
  ],
  [
    "a lost disk",
    { kind: "disk-loss", ...NOTHING, antiEntropyRepairs: 1 },
    "n2 lost its disk, was down for 2.4 s and caught up within 1.4 s of its return, " +
      "from 1 repair by anti-entropy or the rebuild.",
  ],
  [
    "a partition",
    { kind: "partition", nodes: ["n1", "n2"], ...OPEN, keysBehind: 7 },
    `n1 and n2 were cut off for 2.4 s, and the cluster ${BEHIND}; ` +
      "7 keys were behind, counted once for each replica.",
  ],
  [
    "no return",
    { ...OPEN, ...NOTHING, returnedMs: undefined, pendingHints: 1200 },
    "n2 was down for 5.0 s and had not returned by the end of the run; " +
      "1,200 hints were still pending.",
  ],
  [
    "drained hints without a comparison",
    { caughtUpMs: undefined },
    `${RECEIVED}; the replicas were not compared; ` +
      "the hints were delivered within 0.6 s of its return.",
  ],
  [
    "an incomplete comparison",
    { ...OPEN, keysBehind: 1, isCheckIncomplete: true },
    `${DOWN} and ${BEHIND}; at least 1 key was behind.`,
  ],
  [
    "an incomplete comparison that found nothing",
    { ...OPEN, keysBehind: 0, isCheckIncomplete: true },
    `${RECEIVED}; the comparison of the replicas did not finish.`,
  ],
  [
    "equal replicas with pending hints",
    { ...OPEN, keysBehind: 0, pendingHints: 1 },
    `${RECEIVED}; a comparison found no key behind; 1 hint was still pending.`,
  ],
  [
    "a comparison without a node",
    { ...OPEN, keysBehind: 0, skippedNodes: ["n3"] },
    `${RECEIVED}; a comparison found no key behind; the comparison left out n3, which was away.`,
  ],
])("describes %s", (_, changes, text) => {
  expect(describeFirst(changes)).toBe(text);
});

test("says that the next fault ended the observation", () => {
  // The recorder reads the clock twice, so the two times may differ.
  const first = makeOutage({ ...OPEN, observedUntilMs: 4999 });
  const next = (node: string) => ({
    outages: [first, makeOutage({ nodes: [node], startMs: 5000 })],
  });
  expect(describeFirst({}, next("n2"))).toBe(
    `At 1.0 s, ${DOWN} and received ${REPAIRS} by the next fault; the replicas were not compared.`,
  );
  expect(describeFirst({}, next("n3"))).toContain("by the end of the run");
});

test("names the mechanisms that were off, and does not credit them", () => {
  const off = { schedulesAntiEntropy: false };
  expect(describeFirst({}, { storesHints: false })).toMatch(/; hints were off\.$/);
  expect(describeFirst({}, { storesHints: false, ...off })).toMatch(/hints and anti-entropy were/);
  expect(describeFirst({ antiEntropyRepairs: 5 }, off)).toMatch(
    /and 5 repairs by rebuilds or ring changes; anti-entropy was off\.$/,
  );
});

test("says nothing of detection or anti-entropy in a simulation", () => {
  const off = { schedulesAntiEntropy: false };
  const text = describeFirst({ detectedMs: undefined }, off, { target: "sim" });
  expect(text).toBe(`${DOWN} and ${CAUGHT_UP}.`);
});

test("claims nothing about a linearizable keyspace", () => {
  const cluster = { nodes: 3, n: 3, conflicts: "linearizable" };
  expect(describeFirst({ caughtUpMs: undefined, ...NOTHING }, {}, { cluster })).toBe(
    `${DOWN}; a linearizable keyspace has no hints or read repair, and is not compared.`,
  );
});

test("of repeated runs, names the median run and a run for each other outcome", () => {
  const rows = [1, 2, 3].map((run) => {
    const outages = [makeOutage(run === 3 ? { ...OPEN, keysBehind: 7 } : {})];
    return makeRecoveryRow({ outages }, { run, opsPerSec: 1000 * run });
  });
  const summaries = summarizeOutages(buildComparisonSet(rows).groups[0]!);
  expect(summaries.map(({ name }) => name)).toEqual(["memory, run 2", "memory, run 3"]);
});

test("replicas that agree do not hide that the run lost writes", () => {
  const staleness = { gone: 29, goneEarlier: 79 } as NonNullable<Row["staleness"]>;
  expect(describeFirst({}, {}, { staleness })).toContain("the run lost 108 acknowledged writes");
});
