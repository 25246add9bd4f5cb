// Compares the two placement strategies of the ring: `npm run -s ring:report`. The table on balance
// in docs/results/cluster.md is an excerpt. The tables are deterministic, except for the timings.

import { fixedPartitions } from "../cluster/ring/fixed-partitions.ts";
import type { PlacementRules, RingNode } from "../cluster/ring/nodes.ts";
import { idealShare, movedShare, plan, type RingPlan } from "../cluster/ring/plan.ts";
import { positionOf } from "../cluster/ring/position.ts";
import { PreferenceLists } from "../cluster/ring/preference-list.ts";
import { randomTokens } from "../cluster/ring/random-tokens.ts";
import type { RingStrategy } from "../cluster/ring/strategy.ts";
import { systemClock } from "../engines/storage/machine.ts";
import { sum } from "../engines/sum.ts";
import { Random } from "../workloads/random.ts";
import { RIAK_MOVES, RIAK_STEPS } from "./riak-claim.ts";

const RULES: PlacementRules = { replicas: { a: 3 } };
const SEEDS = [1, 2, 3];

const STRATEGIES: readonly (readonly [string, RingStrategy])[] = [
  ["fixed-partitions, 1024", fixedPartitions(1024)],
  ["fixed-partitions, 8192", fixedPartitions(8192)],
  ["random-tokens, 4 per node", randomTokens(4)],
  ["random-tokens, 16 per node", randomTokens(16)],
  ["random-tokens, 64 per node", randomTokens(64)],
];

/** Creates nodes of capacity 1 in one data centre; `counts` is the number of nodes per rack. */
function createRacks(counts: readonly number[], dc = "a"): RingNode[] {
  return counts.flatMap((count, rack) =>
    Array.from({ length: count }, (_, i) => {
      return { id: `${dc}${rack}-${i}`, capacity: 1, rack: `rack${rack}`, dc };
    }),
  );
}

const EQUAL_NODES = createRacks([4, 4, 4, 4, 4, 4]);
const WEIGHTED_NODES = EQUAL_NODES.map((node, i) => ({ ...node, capacity: 0.25 + (i % 7) * 0.25 }));
const MULTI_DC_NODES = [
  ...EQUAL_NODES.slice(0, 12),
  ...createRacks([2, 2, 2, 2], "b"),
  ...createRacks([2, 1, 1], "c"),
];

const CLUSTERS: readonly (readonly [string, readonly RingNode[], PlacementRules])[] = [
  ["24 equal nodes, 6 racks", EQUAL_NODES, RULES],
  ["24 nodes, capacity 25 to 175 %", WEIGHTED_NODES, RULES],
  ["3 data centres, 24 nodes", MULTI_DC_NODES, { replicas: { a: 2, b: 3, c: 2 } }],
];

function printTable(
  title: string,
  header: readonly string[],
  rows: readonly (readonly string[])[],
) {
  console.log(`\n### ${title}\n`);
  console.log(`| ${header.join(" | ")} |\n|${"---|".repeat(header.length)}`);
  for (const row of rows) console.log(`| ${row.join(" | ")} |`);
}

const formatPercent = (fraction: number) => `${(fraction * 100).toFixed(1)} %`;
const formatRange = ({ lightest, heaviest }: { lightest: number; heaviest: number }) =>
  `${lightest.toFixed(3)} to ${heaviest.toFixed(3)}`;

function median(numbers: readonly number[]): number {
  return [...numbers].sort((a, b) => a - b)[numbers.length >> 1]!;
}

function measureTime<T>(run: () => T): { result: T; ms: number } {
  const startNs = systemClock.now();
  const result = run();
  return { result, ms: (systemClock.now() - startNs) / 1e6 };
}

function printBalance(): void {
  const rows = CLUSTERS.flatMap(([cluster, nodes, rules]) =>
    STRATEGIES.map(([name, strategy]) => {
      const runs = SEEDS.map((seed) =>
        measureTime(() => plan(undefined, nodes, rules, strategy, new Random(seed))),
      );
      const { imbalance, violations, ring } = runs[0]!.result;
      const { node, rack, dc } = violations;
      return [
        ...[cluster, name, String(ring.tokens.length), formatRange(imbalance.ownership)],
        ...[formatRange(imbalance.replicas), `${node}, ${rack}, ${dc}`],
        median(runs.map(({ ms }) => ms)).toFixed(0),
      ];
    }),
  );
  const header = [
    "cluster",
    "strategy",
    "vnodes",
    "ownership / fair share",
    "replicas / fair share",
  ];
  printTable(
    "Balance of the initial plan",
    [...header, "violations (node, rack, dc)", "plan, ms"],
    rows,
  );
}

const CHANGES: readonly (readonly [string, readonly RingNode[]])[] = [
  ["a node joins", [...EQUAL_NODES, { id: "new", capacity: 1, rack: "rack0", dc: "a" }]],
  ["a node leaves", EQUAL_NODES.slice(1)],
  ["a node is replaced", [{ ...EQUAL_NODES[0]!, id: "new" }, ...EQUAL_NODES.slice(1)]],
  ["a node doubles its capacity", [{ ...EQUAL_NODES[0]!, capacity: 2 }, ...EQUAL_NODES.slice(1)]],
  ["a rack of four joins", [...EQUAL_NODES, ...createRacks([0, 0, 0, 0, 0, 0, 4])]],
  ["a rack of four leaves", EQUAL_NODES.slice(4)],
];

function printChanges(): void {
  const rows = CHANGES.flatMap(([change, nodes]) =>
    STRATEGIES.map(([name, strategy]) => {
      const runs = SEEDS.map((seed) => {
        const first = plan(undefined, EQUAL_NODES, RULES, strategy, new Random(seed));
        const random = new Random(seed + 100);
        return measureTime(() => plan(first.ring, nodes, RULES, strategy, random));
      });
      // The fraction of the data that moved. `idealShare` is the minimum fraction that had to move.
      const moved = median(runs.map(({ result }) => movedShare(result.moves)));
      const { imbalance, violations } = runs[0]!.result;
      return [
        ...[change, name, formatPercent(moved), formatPercent(idealShare(EQUAL_NODES, nodes))],
        ...[formatRange(imbalance.replicas), `${violations.node}, ${violations.rack}`],
        median(runs.map(({ ms }) => ms)).toFixed(0),
      ];
    }),
  );
  const header = [
    "change to a ring of 24 nodes",
    "strategy",
    "moved",
    "minimum to move",
    "replicas / fair share afterwards",
  ];
  printTable(
    "Data moved by a membership change",
    [...header, "violations (node, rack)", "plan, ms"],
    rows,
  );
}

function printScenario(): void {
  const rows = RIAK_MOVES.map(([size, riak]) => {
    let last: RingPlan | undefined;
    const random = new Random(1);
    const { result: moves, ms } = measureTime(() =>
      RIAK_STEPS.map((config, step) => {
        const nodes = createRacks(config);
        const rules = { replicas: { a: 4 } };
        last = plan(last?.ring, nodes, rules, fixedPartitions(size), random.split(step));
        return last.moves.length;
      }),
    );
    const minimumMoves = RIAK_STEPS.map((config, step) => {
      if (step === 0) return 0;
      return step === 1 ? size - Math.ceil(size / 8) : Math.floor(size / sum(config));
    });
    return [
      ...[size, moves.join(" "), sum(moves), sum(minimumMoves), sum(riak)].map(String),
      (ms / RIAK_STEPS.length).toFixed(0),
    ];
  });
  const header = ["partitions", "moves per step", "total", "minimum", "riak_core", "ms per plan"];
  printTable("From 1 to 16 nodes in 1 to 6 racks, N=4", header, rows);
}

function printGrowth(): void {
  const rows = [4, 16, 64].map((tokens) => {
    const strategy = randomTokens(tokens);
    const createNodes = (count: number) =>
      Array.from({ length: count }, (_, i) => ({
        id: `n${i}`,
        capacity: 1,
        rack: `r${i}`,
        dc: "a",
      }));
    const first = plan(undefined, createNodes(40), RULES, strategy, new Random(1));
    const shrunk = plan(first.ring, createNodes(36), RULES, strategy, new Random(2));
    const regrown = plan(shrunk.ring, createNodes(40), RULES, strategy, new Random(3));
    let grown = plan(undefined, createNodes(1), RULES, strategy, new Random(1));
    let heaviest = 0;
    for (let count = 2; count <= 24; count++) {
      grown = plan(grown.ring, createNodes(count), RULES, strategy, new Random(count));
      heaviest = Math.max(heaviest, grown.imbalance.replicas.heaviest);
    }
    const peakLoads = [first, shrunk, regrown].map((result) => result.imbalance.replicas.heaviest);
    // The last column is the load bound from the tests of Cassandra's token allocator.
    return [tokens, ...[...peakLoads, heaviest, 1 + 4 / (tokens * 3)].map((x) => x.toFixed(3))].map(
      String,
    );
  });
  const header = ["tokens per node", "40 nodes at once", "after removing 4", "after adding 4 back"];
  printTable(
    "Most loaded node, replicas / fair share",
    [...header, "growing from 1 to 24", "bound"],
    rows,
  );
}

function printSpeed(): void {
  const keys = Array.from({ length: 4096 }, (_, i) => new TextEncoder().encode(`user${i * 7919}`));
  const rows = STRATEGIES.map(([name, strategy]) => {
    const { ring } = plan(undefined, EQUAL_NODES, RULES, strategy, new Random(1));
    const { result: lists, ms } = measureTime(() => new PreferenceLists(ring, RULES.replicas));
    const positions = Uint32Array.from(keys, positionOf);
    const measureNsPerCall = (run: (i: number) => unknown) => {
      const runs = Array.from({ length: 7 }, () => {
        return measureTime(() => {
          for (let i = 0; i < 1_000_000; i++) run(i & 4095);
        }).ms;
      });
      return median(runs).toFixed(1);
    };
    return [
      name,
      measureNsPerCall((i) => ring.lookup(positions[i]!)),
      measureNsPerCall((i) => lists.of(positions[i]!)),
      measureNsPerCall((i) => lists.of(positionOf(keys[i]!))),
      ms.toFixed(1),
    ];
  });
  const header = [
    "strategy",
    "lookup, ns",
    "preference list by position, ns",
    "preference list by key, ns",
  ];
  printTable("Speed on 24 nodes", [...header, "building all lists, ms"], rows);
}

console.log(
  `3 replicas in one data centre unless stated otherwise. Medians of seeds ${SEEDS.join(", ")}.`,
);
printBalance();
printChanges();
printScenario();
printGrowth();
printSpeed();
