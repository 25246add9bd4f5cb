// Checks the worked examples of cluster/repair/README.md against the code that they describe.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import type { ClosedIndex } from "../../../cluster/repair/index-folder.ts";
import { KeyHashIndex, Partition } from "../../../cluster/repair/key-index.ts";
import {
  decodeRepairMessage as decode,
  encodeRepairMessage as encode,
} from "../../../cluster/repair/repair-messages.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk.ts";
import { bytes, openIndexFolder } from "./small-network.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const DOCS = fs.readFileSync(path.join(ROOT, "docs", "internals", "repair.md"), "utf8");

/** Parses the hex bytes of a code block. On each line, text after two spaces is a comment. */
function readHexBlock(name: string): Uint8Array {
  const found = DOCS.match(new RegExp(`\`\`\`${name}\n([^\`]*)\`\`\``));
  const lines = found![1]!.split("\n").map((line) => line.split("  ")[0]!);
  return Buffer.from(lines.join("").replaceAll(" ", ""), "hex");
}

describe("the examples of cluster/repair/README.md", () => {
  test("the index entry matches the encoding", async () => {
    const fileSystem = new MemoryDisk().mount();
    const options = completeOptions({ dir: "/index", fileSystem, durability: "memory" });
    const engine = await (await loadEngine("memory")).open(options);
    const probes = { buggify: () => false, mark: () => {}, isPlanted: () => false };
    const index = new KeyHashIndex(engine, { probes, timers: { after: () => () => {} } }, () => {});
    index.put(0x0a0b0c0d, bytes("k7"), 0x1122334455aa);
    const chunk = (await engine.scan().next())!;
    const hexParts = [chunk.key(0), chunk.value(0)].map((part) =>
      Buffer.from(part).toString("hex"),
    );
    expect(DOCS).toContain(`\`\`\`entry\n${hexParts.join(" = ")}\n`);
  });

  test("the TREES file decodes and re-encodes to the same bytes", () => {
    const files = new MemoryDisk(new Map([["/index/TREES", readHexBlock("trees")]])).mount();
    const folder = openIndexFolder(files);
    // `claim` loads the saved trees, and `release` saves them.
    const [tree, ...others] = (folder.claim() as ClosedIndex).trees;
    expect(others).toEqual([]);
    expect(tree!.partition.isSame(new Partition(9, 100))).toBe(true);
    expect([tree!.keys, tree!.level, tree!.leaf(0), tree!.leaf(1)]).toEqual([2, 1, 7, 256]);
    folder.release({ trees: [tree!] });
    expect(Buffer.from(files.readFileSync("/index/TREES"))).toEqual(readHexBlock("trees"));
  });

  test("the hash list request and its response decode as documented", () => {
    const request = decode(readHexBlock("list"));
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
    const response = decode(readHexBlock("listed"));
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
