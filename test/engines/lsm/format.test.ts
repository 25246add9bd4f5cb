// Checks that the engine reads the example table and manifest in FORMAT.md, and writes the same
// bytes.

import fs from "node:fs";
import { describe, expect, it } from "vitest";
import { LSM_IDENTITY } from "../../../engines/lsm/recovery.ts";
import { getTablePath, readTableMetadata } from "../../../engines/lsm/table/table-file.ts";
import { getValueFilePath } from "../../../engines/lsm/table/value-file.ts";
import { readManifest, writeManifest } from "../../../engines/storage/manifest.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, text } from "../support/stores.ts";
import { STORE_DIR } from "../support/tiny-store.ts";
import { formatTestEntry, openTable, put, readGroups, tombstone, writeTable } from "./entries.ts";

const PAGE = fs.readFileSync(new URL("../../../engines/lsm/FORMAT.md", import.meta.url), "utf8");
const ID = 3;
const ENTRIES = [
  put(bytes("key1"), 9, bytes("apple")),
  put(bytes("key1"), 7, bytes("pear")),
  put(bytes("key2"), 0, bytes("0123456789abcdef0123456789abcdef")),
  tombstone(bytes("kiwi"), 8),
];

/** Returns the contents of the page's first code block with the given language tag. */
function readCodeBlock(tag: string): string {
  return new RegExp(`\`\`\`${tag}\\n([\\s\\S]*?)\`\`\``).exec(PAGE)![1]!;
}

function parseExampleFile(tag = "hex"): Uint8Array {
  const digits = readCodeBlock(tag)
    .replaceAll(/^[0-9a-f]{4} {2}/gm, "")
    .replaceAll(/\s/g, "");
  return Uint8Array.from(Buffer.from(digits, "hex"));
}

describe("the FORMAT.md of lsm", () => {
  it("has an example table that decodes as described", () => {
    const content = parseExampleFile();
    const fileSystem = new MemoryFileSystem(new Map([[getTablePath(STORE_DIR, ID), content]]));
    const file = fileSystem.openSync(getTablePath(STORE_DIR, ID), "read");
    const metadata = readTableMetadata(file, ID);
    expect(metadata).toMatchObject({
      indexOffset: 161,
      indexLength: 25,
      filterOffset: 92,
      filterLength: 69,
      filterProbes: 7,
      blockCount: 2,
      keyCount: 3,
      entryCount: 4,
      deleteCount: 1,
      keyBytes: 16,
      valueBytes: 41,
      baseSequence: 7,
      maxSequence: 9,
    });
    expect([text(metadata.smallest), text(metadata.largest)]).toEqual(["key1", "kiwi"]);
    const table = openTable(fileSystem, metadata);
    expect(readGroups([[table]]).map(formatTestEntry)).toEqual(ENTRIES.map(formatTestEntry));
    expect(table.loadIndexAndFilter().index.offsets).toEqual(Float64Array.of(0, 0x47, 0x5c));
  });

  it("has an example table that the engine writes byte for byte", () => {
    const fileSystem = new MemoryFileSystem();
    writeTable(fileSystem, ID, ENTRIES, { blockBytes: 64, filterBitsPerKey: 10, compress: false });
    expect(fileSystem.readFileSync(getTablePath(STORE_DIR, ID))).toEqual(parseExampleFile());
  });

  it("lists the correct bytes at each offset", () => {
    const content = parseExampleFile();
    const rows = [...PAGE.matchAll(/^\| 0x([0-9a-f]+) +\| (.*?) +\|/gm)];
    expect(rows.length).toBeGreaterThan(12);
    for (const [row, offset, cell] of rows) {
      let at = Number.parseInt(offset!, 16);
      for (const [, shown] of cell!.matchAll(/`([^`]*)`/g)) {
        const hex = shown!.replaceAll(/[ .]/g, "");
        const actual = Buffer.from(content.subarray(at, at + hex.length / 2)).toString("hex");
        expect(actual, row).toBe(hex);
        // The offsets after an ellipsis are unknown.
        if (shown!.includes("...")) break;
        at += hex.length / 2;
      }
    }
  });

  it("has an example manifest that round-trips", () => {
    const example = readCodeBlock("manifest");
    const fileSystem = new MemoryFileSystem(new Map([[`${STORE_DIR}/MANIFEST`, bytes(example)]]));
    const entries = readManifest(fileSystem, STORE_DIR)!;
    expect(entries).toEqual([
      { name: "000003.sst", sizeBytes: parseExampleFile().length, level: 1 },
      { name: "000005.log", sizeBytes: 65_536 },
      { name: "000006.log", sizeBytes: undefined },
    ]);
    writeManifest(fileSystem, STORE_DIR, entries);
    expect(text(fileSystem.readFileSync(`${STORE_DIR}/MANIFEST`))).toBe(example);
  });

  it("shows a value file and its pointer entry as the engine writes them", () => {
    const fileSystem = new MemoryFileSystem();
    const options = { blockBytes: 64, filterBitsPerKey: 0, compress: false, largeValueBytes: 16 };
    writeTable(fileSystem, ID, [put(bytes("key1"), 9, bytes("0123456789abcdef"))], options);
    const written = fileSystem.readFileSync(getValueFilePath(STORE_DIR, ID));
    expect(written).toEqual(parseExampleFile("values"));
    const [, entry] = /The entry of its table is `([0-9a-f ]+)`/.exec(PAGE)!;
    const table = Buffer.from(fileSystem.readFileSync(getTablePath(STORE_DIR, ID))).toString("hex");
    expect(table.startsWith(entry!.replaceAll(" ", ""))).toBe(true);
  });

  it("names the format versions that the engine writes", () => {
    expect(PAGE).toContain("`ringbench-engine lsm 1`, or `2` once there is a value file");
    expect(PAGE).toContain(`or \`${LSM_IDENTITY.formatMax}\` once there is a fuse filter`);
  });
});
