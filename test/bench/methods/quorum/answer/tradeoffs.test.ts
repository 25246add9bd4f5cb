// Tests what `quorum` says if no setting qualifies: the closest, the trade-offs and the conflict.

import { describe, expect, test } from "vitest";
import {
  type QuorumRequirements,
  recommendQuorum,
} from "../../../../../bench/methods/quorum/advice.ts";
import { composeAnswer } from "../../../../../bench/methods/quorum/answer/answer.ts";
import {
  describeConcession,
  listTradeoffs,
} from "../../../../../bench/methods/quorum/answer/tradeoffs.ts";
import type { QuorumRow } from "../../../../../reports/model/commands/quorum.ts";

const NO_LOSS = { nodes: 0, centres: 0 };
const ONE_LOSS = { nodes: 1, centres: 1 };
const FRAGILE = { survives: NO_LOSS };
const LOSSY = { durableAgainst: NO_LOSS };
const REQUIRED = { p99Ns: 20e6, staleness: 0, surviveCentres: 1, durable: true };

const toLatency = (ms: number) => ({ p50: ms * 1e6, p99: ms * 1e6, p999: ms * 1e6 });

function stale(fraction: number): Partial<QuorumRow> {
  const staleReadInterval: [number, number] = [0.9 * fraction, 1.1 * fraction];
  return { promisesFresh: false, staleReadFraction: fraction, staleReadInterval };
}

/** Without `changes`, the row meets `REQUIRED` if its latency does. */
function createRow(name: string, ms: number, ...changes: Partial<QuorumRow>[]): QuorumRow {
  const row = {
    ...{ n: 6, r: 4, w: 4, level: name, readLevel: name, writeLevel: name, opsPerSec: 1 },
    ...{ readLatencyNs: toLatency(ms), writeLatencyNs: toLatency(ms) },
    ...{ promisesFresh: true, staleReadFraction: 0, staleReadInterval: [0, 0] },
    ...{ survives: ONE_LOSS, durableAgainst: ONE_LOSS },
  };
  return Object.assign(row, ...changes);
}

function getTradeoffs(rows: readonly QuorumRow[], required: QuorumRequirements = REQUIRED) {
  return listTradeoffs(recommendQuorum(rows, required), required).map((checked) => {
    return `${checked.row.level}: ${describeConcession(checked)}`;
  });
}

describe("the closest setting", () => {
  const findClosest = (rows: readonly QuorumRow[], required: QuorumRequirements = REQUIRED) => {
    const [closest, reversed] = [rows, rows.toReversed()].map((each) => {
      return recommendQuorum(each, required).nearest!.row.level;
    });
    expect(reversed).toBe(closest);
    return closest;
  };

  test("misses the fewest requirements, counting reads and writes as one", () => {
    const two = createRow("two", 1, LOSSY, { writeLatencyNs: toLatency(21) });
    expect(findClosest([two, createRow("one", 900)])).toBe("one");
  });

  test("then misses them by the least", () => {
    expect(findClosest([createRow("far", 90), createRow("near", 30)])).toBe("near");
  });

  test("then has the fewest stale reads, the most spare nodes, and the lowest latency", () => {
    const fast = createRow("fast", 1, stale(0.4));
    const slow = createRow("slow", 9, stale(0.4));
    const spare = createRow("spare", 9, stale(0.4), { survives: { nodes: 2, centres: 1 } });
    const fresher = createRow("fresher", 9, stale(0.2));
    expect(findClosest([fast, slow, spare, fresher])).toBe("fresher");
    expect(findClosest([fast, slow, spare])).toBe("spare");
    expect(findClosest([fast, slow])).toBe("fast");
  });

  test("is one that may meet everything, and then there is nothing to give up", () => {
    const required = { ...REQUIRED, staleness: 0.1 };
    const readLatencyNs: QuorumRow["readLatencyNs"] = {
      ...toLatency(20),
      p99Interval: [19e6, 30e6],
    };
    const rows = [createRow("maybe", 1, stale(0.1), { readLatencyNs }), createRow("slow", 21)];
    expect(findClosest(rows, required)).toBe("maybe");
    expect(getTradeoffs(rows, required)).toEqual([]);
  });
});

describe("the trade-offs", () => {
  test("are none if a setting qualifies", () => {
    expect(getTradeoffs([createRow("good", 1), createRow("slow", 90)])).toEqual([]);
  });

  test("are the minimal sets of missed requirements, the smallest first", () => {
    const rows = [
      createRow("all", 90, stale(0.1), FRAGILE),
      createRow("far", 90, FRAGILE),
      createRow("lossy", 1, stale(0.1), LOSSY),
      createRow("local", 1, stale(0.4)),
    ];
    expect(getTradeoffs(rows)).toEqual([
      "local: stale reads",
      "far: slower requests, failed requests in an outage",
    ]);
  });

  test("each have the setting that misses by the least", () => {
    const slow = [90, 30, 60].map((ms) => createRow(`${ms} ms`, ms));
    const local = [0.4, 0.1, 0.2].map((share, i) => createRow(`${share}`, 1 + i, stale(share)));
    expect(getTradeoffs([...slow, ...local])).toEqual([
      "30 ms: slower requests",
      "0.1: stale reads",
    ]);
  });

  test.each<[string, Partial<QuorumRow>]>([
    ["slower reads", { readLatencyNs: toLatency(90) }],
    ["slower writes", { writeLatencyNs: toLatency(90) }],
    ["a lower rate", { overloaded: true }],
    ["lost writes in an outage", LOSSY],
    ["failed writes in an outage", { level: null, readsSurvive: ONE_LOSS, writesSurvive: NO_LOSS }],
  ])("name only what is given up: %s", (text, change) => {
    const { nearest } = recommendQuorum([createRow("a", 1, change)], REQUIRED);
    expect(describeConcession(nearest!)).toBe(text);
  });
});

describe("the conflict", () => {
  const LOCAL = createRow("local", 1, stale(0.4));
  const FAR = createRow("far", 84);
  const SLOW_OR_STALE =
    "no measured setting both meets the limit on p99 and has reads that are fresh enough";

  function answer(rows: readonly QuorumRow[], wanMs = 0, required: QuorumRequirements = REQUIRED) {
    const cluster = { replicas: { eu: 3, us: 3 }, wanMs };
    return composeAnswer(recommendQuorum(rows, required), required, cluster, [])!;
  }

  function explain(...args: Parameters<typeof answer>) {
    const text = answer(...args).text.replaceAll(/\s/g, " ");
    return /^No level meets all requirements: ([^.]*)\./.exec(text)?.[1];
  }

  test.each<[string, Partial<QuorumRow>]>([
    ["meets the limit on p99", { readLatencyNs: toLatency(90) }],
    ["keeps up with the load", { overloaded: true }],
    ["has reads that are fresh enough", stale(0.1)],
    ["keeps serving during the loss", FRAGILE],
    ["keeps all acknowledged writes", LOSSY],
  ])("is one requirement if no setting %s", (goal, change) => {
    const rows = [createRow("a", 1, change), createRow("b", 2, change)];
    expect(explain(rows)).toBe(`no measured setting ${goal}`);
  });

  test("is a pair, without the requirements that play no part in it", () => {
    expect(explain([createRow("far", 84, FRAGILE), LOCAL])).toBe(SLOW_OR_STALE);
  });

  test("is all requirements if each pair of them can be met", () => {
    expect(explain([FAR, LOCAL, createRow("fragile", 1, FRAGILE)])).toBe(
      "no measured setting meets the limit on p99, has reads that are fresh enough and keeps " +
        "serving during the loss",
    );
  });

  test("is the round trip if only settings that make it are fresh, or durable", () => {
    const need = "need a round trip between data centres (80 ms)";
    expect(explain([FAR, LOCAL], 40)).toBe(`fresh reads ${need}`);
    expect(explain([FAR, createRow("lossy", 1, LOSSY)], 40)).toBe(`durable writes ${need}`);
  });

  test("is not the round trip if a fresh setting is faster than that", () => {
    expect(explain([FAR, createRow("near", 30), LOCAL], 40)).toBe(SLOW_OR_STALE);
  });

  test("is not the round trip if the limit leaves room for it", () => {
    expect(explain([FAR, LOCAL], 1)).toBe(SLOW_OR_STALE);
  });

  test("is not the round trip if local settings are too slow as well", () => {
    expect(explain([FAR, LOCAL], 40, { ...REQUIRED, p99Ns: 0.5e6 })).toBe(
      "no measured setting meets the limit on p99",
    );
  });

  test("is followed by the closest setting only if there is no other trade-off", () => {
    expect(answer([FAR, createRow("farther", 90)]).text).toContain(". The closest is far, but ");
    const { text, about } = answer([FAR, LOCAL]);
    expect(text).not.toContain("closest");
    expect(about.slice(0, 2)).toEqual([
      "If you accept slower requests, take far.",
      "If you accept stale reads, take local.",
    ]);
  });
});
