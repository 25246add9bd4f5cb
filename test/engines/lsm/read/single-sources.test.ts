// Tests the merge of sorted sources (memtables or tables) that each hold at most one version of a
// key. Source 0 is the newest.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SingleVersionMerger } from "../../../../engines/lsm/read/single-sources.ts";
import { BlockBuilder } from "../../../../engines/lsm/table/block.ts";
import type { EntryRun } from "../../../../engines/lsm/table/entry-run.ts";
import { EntrySource } from "../../../../engines/lsm/table/entry-source.ts";

/** Creates a source with `perBlock` keys in each block. Every value is the source's `number`. */
function createSource(keys: readonly Buffer[], number: number, perBlock: number, reverse: boolean) {
  const blocks: Uint8Array[] = [];
  for (let from = 0; from < keys.length; from += perBlock) {
    const builder = new BlockBuilder();
    for (const key of keys.slice(from, from + perBlock)) {
      builder.add(key, 0, key.length, 2, 0, Uint8Array.of(number), 0, 1);
    }
    blocks.push(builder.finish());
  }
  const fill = (run: EntryRun) => {
    const block = reverse ? blocks.pop() : blocks.shift();
    if (block !== undefined) run.decode(block, 0);
    return block !== undefined;
  };
  return new EntrySource({ fill, origin: { deletesSkipped: 0 } }, reverse, undefined);
}

// With few prefixes and byte values, keys are often equal, are prefixes of each other, or share the
// leading bytes (the head) that the merger compares first.
const key = fc
  .tuple(
    fc.constantFrom("", "aaaaaaaa", "aaaaaaaz", "aazzzzzzzzzz", "z"),
    fc.array(fc.constantFrom(0, 1, 128, 255), { maxLength: 6 }),
  )
  .map(([prefix, rest]) => Buffer.concat([Buffer.from(prefix), Buffer.from(rest)]));

const keys = fc
  .uniqueArray(key, { selector: (each) => each.toString("hex"), maxLength: 60, size: "max" })
  .map((each) => each.sort(Buffer.compare));

test.each([false, true])(
  "yields each key once, from its newest source (reverse: %s)",
  async (reverse) => {
    const sizes = fc.integer({ min: 1, max: 9 });
    const checkMerge = (parts: Buffer[][], perBlock: number, recomputeInterval: number) => {
      const newest = new Map<string, number>();
      for (const [number, part] of [...parts.entries()].reverse()) {
        for (const each of part) newest.set(each.toString("hex"), number);
      }
      const expected = [...newest].sort(([a], [b]) => (a < b === reverse ? 1 : -1));
      const sources = parts.map((part, number) => createSource(part, number, perBlock, reverse));
      const merged = new SingleVersionMerger(sources, reverse, () => {});
      const found: [string, number][] = [];
      for (let top = merged.top; top !== undefined; top = merged.top) {
        const bytes = top.run.keys.subarray(top.keyStart, top.keyStart + top.keyLength);
        found.push([Buffer.from(bytes).toString("hex"), top.run.values[top.valueStart]!]);
        merged.advance();
        if (found.length % recomputeInterval === 0) merged.recomputeHeads();
      }
      expect(found).toEqual(expected);
    };
    await fc.assert(fc.property(fc.array(keys, { maxLength: 5 }), sizes, sizes, checkMerge), {
      seed: 1,
    });
  },
);
