import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { formatOptionsFile } from "../../../engines/drivers/rocksdb-export.ts";
import { parseOptionsFile } from "../../../engines/drivers/rocksdb-options.ts";
import { readRequest } from "../../../engines/drivers/rocksdb-request.ts";
import { addBudgetComment } from "../../../engines/export-budget.ts";
import { newDir } from "../../bench/cli/new-dir.ts";

const MIB = 2 ** 20;

const formatFile = (version: string, memtableBytes = 8 * MIB) =>
  `[Version]\nrocksdb_version=${version}\n[DBOptions]\n` +
  `[CFOptions "default"]\nwrite_buffer_size=${memtableBytes}\n`;

/** Exports a store that RocksDB 11.8 has run with a clock cache. */
function exportStore(usersFile?: string, bytes = 32 * MIB): string {
  const optionsFile = usersFile === undefined ? "" : path.join(newDir(), "OPTIONS");
  if (usersFile !== undefined) fs.writeFileSync(optionsFile, usersFile);
  const settings = { optionsFile, options: "", columnFamily: "", largeValueBytes: 0 };
  return formatOptionsFile(readRequest(settings, bytes), {
    file: parseOptionsFile(formatFile("11.8.1", bytes / 4), "options"),
    cache: { bytes, isClock: true, chargesMemtables: true },
    isSynced: false,
  });
}

test.each(["6.29.5", "7.8.3", "8.7.0", "9.10.0", "10.6.2"])(
  "the export of a file of RocksDB %s does not name the clock cache",
  (version) => {
    const text = exportStore(formatFile(version));
    expect(text).toContain("cache = NewLRUCache(33554432)");
    expect(text).not.toContain("HyperClock");
  },
);

test.each(["10.7.0", "10.10.1", undefined])(
  "the export for version %s offers the clock cache, with the release that it needs",
  (version) => {
    expect(exportStore(version && formatFile(version))).toMatch(
      /cache = NewLRUCache.*\n.*only from RocksDB 10.7 on: HyperClockCacheOptions\(33554432, 0\)/,
    );
  },
);

test("an export says if the budget made its memtables smaller than RocksDB's", () => {
  const note = "the budget limits write_buffer_size";
  expect(exportStore()).toContain(`${note} to 8388608`);
  expect(exportStore(undefined, 256 * MIB)).not.toContain(note);
  expect(exportStore(formatFile("7.8.3"))).not.toContain(note);
});

test("an export says if the user's memtables left only a quarter of the budget", () => {
  const file = parseOptionsFile(formatFile("7.8.3", 64 * MIB), "options");
  const request = { defaults: [], options: [], changes: [], assumptions: [], file };
  const exportWith = (bytes: number) => {
    const cache = { bytes, isClock: false, chargesMemtables: false };
    return formatOptionsFile(request, { file, cache, isSynced: false });
  };
  expect(exportWith(8 * MIB)).toContain("memtables take 134217728 bytes");
  expect(exportWith(128 * MIB)).not.toContain("memtables take");
});

test("the export of an export has only the new budget", () => {
  const text = exportStore(formatFile("7.8.3"));
  expect(exportStore(addBudgetComment({ extension: "ini", text }, "32 MiB"))).toBe(text);
});
