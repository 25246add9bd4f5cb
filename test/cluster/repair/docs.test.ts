// Checks the worked examples in the headers of cluster/repair/ against the code that they describe.

import fs from "node:fs";
import { describe, expect, test } from "vitest";
import type { ClosedIndex } from "../../../cluster/repair/index/folder.ts";
import { KeyHashIndex, Partition } from "../../../cluster/repair/index/key-index.ts";
import {
  decodeRepairMessage as decode,
  encodeRepairMessage as encode,
} from "../../../cluster/repair/repair-messages.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { bytes, openIndexFolder } from "./small-network.ts";

const readSource = (file: string): string =>
  fs.readFileSync(new URL(`../../../cluster/repair/${file}`, import.meta.url), "utf8");

const parseHex = (text: string): Uint8Array => Buffer.from(text.replaceAll(" ", ""), "hex");

/** Returns the hexadecimal bytes that the header of a file quotes in backticks, in order. */
function readQuotedHex(file: string): Uint8Array[] {
  const quotes = readSource(file).matchAll(/`((?:[0-9a-f]{2} )+[0-9a-f]{2})`/g);
  return [...quotes].map(([, hex]) => parseHex(hex!));
}

/** Parses the indented bytes in the header of a file. Text after two spaces is a comment. */
function readHexBlock(file: string): Uint8Array {
  const lines = readSource(file).matchAll(/^\/\/ {3}((?:[0-9a-f]{2} ?)+) {2}/gm);
  return parseHex([...lines].map(([, hex]) => hex).join(""));
}

describe("the examples in the headers of cluster/repair/", () => {
  test("the index entry matches the encoding", async () => {
    const fileSystem = new MemoryDisk().mount();
    const options = completeOptions({ dir: "/index", fileSystem, durability: "memory" });
    const engine = await (await loadEngine("memory")).open(options);
    const probes = { buggify: () => false, mark: () => {}, isPlanted: () => false };
    const index = new KeyHashIndex(engine, { probes, timers: { after: () => () => {} } }, () => {});
    index.put(0x0a0b0c0d, bytes("k7"), 0x1122334455aa);
    const chunk = (await engine.scan().next())!;
    const entry = [chunk.key(0), chunk.value(0)].map((part) => Buffer.from(part));
    expect(readQuotedHex("index/key-index.ts")).toEqual(entry);
  });

  test("the TREES file decodes and re-encodes to the same bytes", () => {
    const saved = () => readHexBlock("index/folder.ts");
    const files = new MemoryDisk(new Map([["/index/TREES", saved()]])).mount();
    const folder = openIndexFolder(files);
    // `claim` loads the saved trees, and `release` saves them.
    const [tree, ...others] = (folder.claim() as ClosedIndex).trees;
    expect(others).toEqual([]);
    expect(tree!.partition.isSame(new Partition(9, 100))).toBe(true);
    expect([tree!.keys, tree!.level, tree!.leaf(0), tree!.leaf(1)]).toEqual([2, 1, 7, 256]);
    folder.release({ trees: [tree!] });
    expect(Buffer.from(files.readFileSync("/index/TREES"))).toEqual(saved());
  });

  test("the hash list request and its response decode as documented", () => {
    const request = decode(readQuotedHex("repair-messages.ts")[0]!);
    expect(request).toEqual({
      kind: "list",
      number: 7,
      // The epoch of the ring, and the hash of the replication rule.
      plan: { epoch: 5, rule: 99 },
      partition: new Partition(9, 100),
      spans: [
        { start: 0, end: 16 },
        { start: 20, end: 24 },
      ],
    });
    const response = decode(readHexBlock("repair-messages.ts"));
    expect(response).toEqual({
      kind: "listAnswer",
      number: 7,
      end: 24,
      entries: [
        { offset: 3, hash: 0x1122334455aa },
        { offset: 21, hash: 1 },
      ],
    });
    for (const message of [request, response]) expect(decode(encode(message))).toEqual(message);
  });
});
