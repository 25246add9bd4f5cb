// Checks the index and the hash trees of a node by recomputing them from its data engine.

import assert from "node:assert";
import { expect } from "vitest";
import { positionOf } from "../../../cluster/ring/position.ts";
import { computeRecordHash } from "../../../cluster/versioning/codec.ts";
import type { EntropyNode } from "./small-network.ts";

const HASH_BOUND = 2 ** 48;

const hex = (key: Uint8Array): string => Buffer.from(key).toString("hex");

/** Throws if an index entry, a tree sum or a key count does not match the data engine. */
export async function expectIndexMatchesData(node: EntropyNode, label: string): Promise<void> {
  const { index, data } = node;
  expect(index.isReady, `${label}: ready`).toBe(true);
  const expected = new Map<string, number>();
  const cursor = data.scan();
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    for (let i = 0; i < chunk.count; i++) {
      const key = chunk.key(i).slice();
      expected.set(hex(key), computeRecordHash(key, chunk.value(i)));
    }
  }
  await cursor.close();
  const found = new Map<string, number>();
  for (const partition of index.partitions) {
    const tree = index.treeOf(partition)!;
    const sums = new Array<bigint>(2 ** tree.level).fill(0n);
    let keys = 0;
    let last = -1;
    const visited = index.visit(partition, [partition.all], ({ position, offset, key, hash }) => {
      assert.strictEqual(position, positionOf(key));
      assert(offset >= last && offset < partition.size, `${label}: order of the entries`);
      last = offset;
      keys++;
      found.set(hex(key), hash);
      return true;
    });
    await node.network.runUntil(visited);
    for (const [key, hash] of expected) {
      const offset = partition.offsetOf(positionOf(Buffer.from(key, "hex")));
      if (offset < partition.size) sums[partition.nodeOf(offset, tree.level)]! += BigInt(hash);
    }
    expect(tree.keys, `${label}: keys of ${partition}`).toBe(keys);
    expect(
      Array.from(sums, (_, leaf) => tree.leaf(leaf)),
      `${label}: leaves of ${partition}`,
    ).toEqual(sums.map((sum) => Number(sum % BigInt(HASH_BOUND))));
  }
  const allKeys = new Set([...found.keys(), ...expected.keys()]);
  const differing = [...allKeys].filter((key) => found.get(key) !== expected.get(key));
  expect(differing, `${label}: entries`).toEqual([]);
}
