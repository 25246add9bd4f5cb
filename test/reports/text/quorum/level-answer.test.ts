import { describe, expect, test } from "vitest";
import {
  buildComparisonSets,
  labelResults,
  listReportSubjects,
} from "../../../../reports/analysis/groups.ts";
import { findFreshLeader } from "../../../../reports/analysis/quorum/leader.ts";
import { buildQuorumLines } from "../../../../reports/analysis/quorum/quorums.ts";
import type { Row, Staleness } from "../../../../reports/model/result.ts";
import { composeLevelAnswer } from "../../../../reports/text/quorum/level-answer.ts";
import { findLeadingGrids } from "../../../../reports/text/quorum/level-grid.ts";
import { Random } from "../../../../workloads/random.ts";
import { makeResult, makeRow } from "../../fixture.ts";

const LEVELS = { ONE: 1, QUORUM: 1.3, ALL: 1.43 } as const;
const TEMPLATE = makeRow({ intervals: 2 });

interface Cluster {
  readonly engine: string;
  /** How many times as long every request takes. Default: 1. */
  readonly slowness?: number;
  readonly levels?: Readonly<Record<string, number>>;
  readonly staleReads?: Readonly<Record<string, number>>;
  readonly batch?: string;
  readonly run?: number;
}

/** The machine drifts from round to round, and each slice has some noise of its own. */
function makeRows(clusters: readonly Cluster[], random = new Random(1), noise = 0.02): Row[] {
  const draw = (deviation: number) =>
    Math.exp(deviation * Math.sqrt(12) * (random.nextDouble() - 0.5));
  const drift = Array.from({ length: 12 }, () => draw(0.2));
  return clusters.flatMap(
    ({ engine, slowness = 1, levels = LEVELS, batch = "b", run = 1, ...rest }) => {
      return Object.entries(levels).map(([level, factor]) => {
        const slices = drift.map((speed) => {
          const latencyNs = 1e6 * slowness * factor * speed * draw(noise);
          return { latencyNs, opsPerSec: 4e9 / latencyNs, catchUpMs: 0 };
        });
        const staleReads = (rest.staleReads ?? { ONE: 20 })[level] ?? 0;
        return {
          ...TEMPLATE,
          engine: `${engine} x3 ${level}`,
          store: { engine },
          run,
          target: "processes",
          cluster: { nodes: 3, n: 3, level, conflicts: "lww" },
          staleness: { reads: 1000, staleReads, interval: [0, 1], lostUpdates: 0 } as Staleness,
          rounds: { cluster: `${engine} ${run}`, batch, slices },
        } as Row;
      });
    },
  );
}

function analyse(rows: readonly Row[]) {
  const results = [makeResult(rows)];
  const subjects = listReportSubjects(results, labelResults(results));
  return { results, subjects, sets: buildComparisonSets(results, subjects) };
}

function answer(rows: readonly Row[]): string[] {
  const { results, sets, subjects } = analyse(rows);
  const grids = findLeadingGrids(results, sets, subjects);
  const { sentences, notes, advice } = composeLevelAnswer(grids)!;
  return [...sentences, ...notes, ...advice].map((text) => text.replaceAll(/\s/g, " "));
}

test("the answer says what each level costs and buys, and where the nodes ran", () => {
  expect(answer(makeRows([{ engine: "a" }, { engine: "b" }]))).toEqual([
    "QUORUM takes 1.30 times as long as ONE (1.26 to 1.34), and no read is stale " +
      "(2.00 % overall at ONE).",
    expect.stringMatching(/^ALL takes 1\.\d\d times .*\d\), and fails while a node is down\.$/),
    "This run cannot rank the engines.",
    "The factors compare median latencies.",
    "These nodes share one machine.",
    expect.stringContaining("--wan"),
  ]);
});

test("levels get no allowance for the difference between clusters, but engines do", () => {
  const levels = { ONE: 1, QUORUM: 1.1 };
  const [cost, engines] = answer(
    makeRows([
      { engine: "a", levels },
      { engine: "b", levels, slowness: 1.1 },
    ]),
  );
  expect(cost).not.toContain("inconclusive");
  expect(engines).toBe("This run cannot rank the engines.");
});

test("an engine is named if its lead exceeds that allowance, which repeats reduce", () => {
  const rank = (slowness: number, runs: readonly number[]) => {
    const clusters = runs.flatMap((run) => [
      { engine: "a", run },
      { engine: "b", run, slowness },
    ]);
    return answer(makeRows(clusters))[2];
  };
  expect(rank(1.5, [1])).toMatch(/^a has the highest rate, 1\.\d\d times that of b \(1\.[23]/);
  expect(rank(1.1, [1, 2, 3, 4])).toMatch(/^a has the highest rate/);
});

test("a clear loser is named, although the leaders cannot be ranked", () => {
  const rows = makeRows([{ engine: "a" }, { engine: "b" }, { engine: "c", slowness: 2 }]);
  expect(answer(rows)[2]).toMatch(/^c is slower than [ab] and [ab], whose order is undecided\.$/);
});

test("engines that did not alternate are not ranked by their rounds", () => {
  const rows = makeRows([{ engine: "a" }, { engine: "b", slowness: 3, batch: "later" }]);
  expect(answer(rows)[2]).toBe("This run cannot rank the engines.");
});

test("a cost that depends on the engine is given as a range", () => {
  const rows = makeRows([{ engine: "a" }, { engine: "b", levels: { ONE: 1, QUORUM: 2 } }]);
  expect(answer(rows)[0]).toMatch(
    /^QUORUM takes 1\.\d+ to [12]\.\d+ times .*depending on the engine/,
  );
});

test("a difference within the noise is inconclusive", () => {
  const rows = makeRows([{ engine: "a", levels: { ONE: 1, QUORUM: 1 } }], new Random(1), 0.3);
  expect(answer(rows)[0]).toContain("; inconclusive)");
});

test("if single engines are too noisy for a verdict, their mean can have one", () => {
  const clusters = [..."abcd"].map((engine) => ({ engine, levels: { ONE: 1, QUORUM: 1.25 } }));
  const rows = makeRows(clusters, new Random(1), 0.3);
  expect(answer(rows)[0]).toMatch(/^QUORUM takes 1\.\d+ times as long as ONE on average \(1\./);
});

test("the mean over engines rarely shows a difference between equal levels", () => {
  const clusters = [..."abc"].map((engine) => ({ engine, levels: { ONE: 1, QUORUM: 1 } }));
  const seeds = Array.from({ length: 200 }, (_, i) => i + 1);
  const wrong = seeds.filter((seed) => {
    return answer(makeRows(clusters, new Random(seed), 0.3))[0]!.includes("on average");
  });
  // At an error rate of 5 %, more than 18 of 200 have a chance of under 1 %.
  expect(wrong.length, `seeds ${wrong}`).toBeLessThanOrEqual(18);
});

describe("fresh reads", () => {
  const findLeader = (staleReads: Record<string, number>) => {
    const { results, sets, subjects } = analyse(makeRows([{ engine: "a", staleReads }]));
    return findFreshLeader(buildQuorumLines(results, sets, subjects))!.line.rows[0]!.cluster!.level;
  };

  test("are not guaranteed by a measurement without stale reads", () => {
    expect(findLeader({})).toBe("QUORUM");
    expect(answer(makeRows([{ engine: "a", staleReads: {} }]))[0]).toMatch(
      /guarantees fresh reads\.$/,
    );
  });

  test("are refuted by one stale read", () => {
    expect(findLeader({ QUORUM: 1 })).toBe("ALL");
    const rows = makeRows([{ engine: "a" }, { engine: "b", staleReads: { QUORUM: 1 } }]);
    expect(answer(rows)[0]).toContain("0.050 % of its reads were stale in spite of its guarantee");
  });
});

test("equal engines and equal levels seldom get a verdict (seed 7)", () => {
  const random = new Random(7);
  const levels = { ONE: 1, QUORUM: 1, ALL: 1 };
  const texts = Array.from({ length: 200 }, () => {
    // Equal clusters differ by about 5 %.
    const draw = () => Math.exp(0.17 * (random.nextDouble() - 0.5));
    const clusters = ["a", "b", "c"].map((engine) => ({ engine, levels, slowness: draw() }));
    return answer(makeRows(clusters, random, 0.1));
  });
  const count = (index: number, pattern: RegExp) => texts.filter((it) => !pattern.test(it[index]!));
  expect(count(2, /cannot rank the engines/).length).toBeLessThanOrEqual(10);
  expect(count(0, /inconclusive|as long as ONE \(within/).length).toBeLessThanOrEqual(10);
});
