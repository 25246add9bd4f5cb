// Measures the cost of finding d differences among n keys: the bytes of requests and responses,
// excluding the versions that are then transferred. The test prints a table and asserts its growth.

import { describe, expect, test } from "vitest";
import { Random } from "../../../workloads/random.ts";
import { bytes, type EntropyNode, SmallNetwork } from "./small-network.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const SIZES = isNightly ? [1000, 16_000, 256_000, 1_000_000] : [500, 4000, 32_000];
const DIFFERENCES = isNightly ? [0, 1, 10, 100, 1000, 10_000] : [0, 1, 10, 100];

/** Writes directly to the engine and the index, because a million client writes take too long. */
function load(
  node: EntropyNode,
  record: (i: number) => Uint8Array,
  numbers: Iterable<number>,
): void {
  for (const i of numbers) {
    const key = bytes(`user${String(i).padStart(12, "0")}`);
    const stored = node.data.get(key) as Uint8Array | undefined;
    const written = node.data.put(key, record(i));
    node.index.storing(key, stored, record(i));
    node.index.stored(written);
  }
}

function createRecordFactory(node: EntropyNode, number: number): (i: number) => Uint8Array {
  return (i) => {
    const written = node.policy.update(undefined, {
      request: { client: 2 ** 45 + i, number },
      // Each `number` gives a different actor epoch, so the new version is a sibling of earlier
      // ones.
      actor: { node: node.id, epoch: 2 ** 44 + number * 2 ** 30 + i },
      nowWallMs: 1,
      value: bytes("value"),
    });
    if (written.outcome === "refused") throw new Error("refused");
    return new Uint8Array([0, ...node.policy.encode(written.set)]);
  };
}

describe("the cost of finding differences", () => {
  test(isNightly ? "nightly: grows like d log n" : "grows like d log n", async () => {
    const rows: string[] = [];
    const cost = new Map<string, number>();
    for (const keys of SIZES) {
      const network = new SmallNetwork({ seed: keys, tokens: [0] });
      const a = await network.open("a");
      const b = await network.open("b");
      for (const node of [a, b]) {
        await network.waitUntilReady(node);
        for (let first = 0; first < keys; first += 1000) {
          const batch = Array.from({ length: Math.min(1000, keys - first) }, (_, i) => first + i);
          load(node, createRecordFactory(a, 1), batch);
          await network.runUntil(network.sleep(1));
        }
        await network.runUntil(network.sleep(10_000));
        await network.waitUntilReady(node);
      }
      for (const differences of DIFFERENCES.filter((count) => count <= keys / 4)) {
        const random = new Random(differences);
        const numbers = new Set<number>();
        while (numbers.size < differences) numbers.add(random.nextBelow(keys));
        load(a, createRecordFactory(a, 2 + differences), numbers);
        await network.runUntil(network.sleep(1000));
        const report = await network.runUntil(
          a.entropy.compare("exchange", "b", network.partitions[0]!),
        );
        expect(report.keysDiffering).toBe(differences);
        const { treeBytes, keysCompared } = report;
        cost.set(`${keys} ${differences}`, treeBytes);
        rows.push([keys, differences, treeBytes, keysCompared].join("\t"));
      }
    }
    console.info(`keys\tdiffering\tbytes to find them\tkeys listed\n${rows.join("\n")}`);
    const getCost = (keys: number, differences: number): number =>
      cost.get(`${keys} ${differences}`)!;
    for (const keys of SIZES) {
      expect(getCost(keys, 0), "equal replicas").toBeLessThan(100);
      for (const differences of DIFFERENCES.filter((count) => count > 0 && count <= keys / 4)) {
        // Each difference costs one path down the tree: 16 sums of 6 bytes per level (fan-out 16),
        // 8 bytes for each key of the leaf, and the differing key itself.
        const levels = Math.max(1, Math.ceil(Math.log2(keys / 16) / 4));
        const bound = 100 + differences * (levels * (16 * 6 + 40) + 32 * 9 + 150);
        expect(getCost(keys, differences), `${differences} of ${keys}`).toBeLessThan(bound);
      }
    }
    const smallest = SIZES[0]!;
    const largest = SIZES.at(-1)!;
    // With 64 times as many keys (1000 times in the nightly run), the tree has only one or two more
    // levels.
    expect(getCost(largest, 1) / getCost(smallest, 1)).toBeLessThan(
      Math.log(largest) / Math.log(smallest) + 1,
    );
    if (isNightly) expect(getCost(1_000_000, 10_000)).toBeLessThan(5_000_000);
  });
});
