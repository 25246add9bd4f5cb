// Writes the options of an open store as a file for RocksDB's LoadOptionsFromFile.
//
// The file that RocksDB writes itself has every option of its release, so no earlier release loads
// it. The export is therefore the user's file, or an empty one, with only the changed lines edited.

import { BUDGET_TITLE } from "../export-budget.ts";
import {
  flattenOptions,
  type OptionsFile,
  parseOptionsFile,
  type SectionKind,
  TABLE,
  UNVERIFIABLE,
} from "./rocksdb-options.ts";
import {
  DEFAULT_MEMTABLE_BYTES,
  FILTER,
  findLaterVersion,
  getMemtableBytes,
  getNumber,
  isEarlierVersion,
  type OptionValues,
  type RocksRequest,
} from "./rocksdb-request.ts";

export interface MeasuredStore {
  /** The file that RocksDB wrote when it opened the store. */
  readonly file: OptionsFile;
  readonly cache: {
    readonly bytes: number;
    readonly isClock: boolean;
    readonly chargesMemtables: boolean;
  };
  readonly isSynced: boolean;
}

interface Change {
  readonly section: SectionKind;
  readonly value: string;
}

const TITLE = "Measured with RocksDB";

/**
 * HISTORY.md calls HyperClockCache without an estimated size of its entries ready for production in
 * this release. It is experimental from 8.7, and before that its table has next to no slots.
 */
const CLOCK_CACHE_VERSION = "10.7";

export function formatOptionsFile(request: RocksRequest, store: MeasuredStore): string {
  const base = request.file ?? createEmptyFile(store.file.version);
  const changes = resolveChanges(request, store.file);
  const edited = removeEarlierComments(editLines(base, changes));
  const lines = [...describeRest(request, store), "", ...edited];
  return `${lines.join("\n").trimEnd()}\n`;
}

/** The comments of an earlier export describe another measurement. */
function removeEarlierComments(lines: readonly string[]): readonly string[] {
  const isOurs = [TITLE, BUDGET_TITLE].some((title) => lines[0]?.startsWith(`# ${title}`));
  const end = lines.findIndex((line) => line.trim() === "");
  return isOurs && end >= 0 ? removeEarlierComments(lines.slice(end + 1)) : lines;
}

function createEmptyFile(version: string | undefined): OptionsFile {
  const lines = [
    ...["[Version]", `  rocksdb_version=${version}`, "  options_file_version=1.1", ""],
    ...["[DBOptions]", "  create_if_missing=true"],
  ];
  return parseOptionsFile(lines.join("\n"), "options");
}

/** RocksDB's own file tells the section of each option, and the whole of a changed structure. */
function resolveChanges({ changes }: RocksRequest, written: OptionsFile): Map<string, Change> {
  const resolved = new Map<string, Change>();
  for (const change of changes) {
    const path = change.name === "memtable" ? "memtable_factory" : change.name;
    const used = written.options.find(({ name }) => `${path}.`.startsWith(`${name}.`));
    if (used !== undefined) {
      const isWhole = used.name === path && !change.value.includes("=");
      const value = isWhole ? change.value.replace(/^\{([^{}]*)\}$/, "$1") : used.value;
      resolved.set(used.name, { section: used.section, value });
    } else if (UNVERIFIABLE.test(path)) {
      resolved.set(path, { section: "DBOptions", value: change.value });
    }
  }
  return resolved;
}

function editLines(file: OptionsFile, changes: ReadonlyMap<string, Change>): string[] {
  // An element holds a line of the file and those that are inserted after it.
  const lines = file.lines.map((line) => [line]);
  const titles = {
    DBOptions: "[DBOptions]",
    CFOptions: `[CFOptions "${file.family}"]`,
    TableOptions: `[TableOptions/BlockBasedTable "${file.family}"]`,
  };
  for (const [section, title] of Object.entries(titles) as [SectionKind, string][]) {
    const added: string[] = [];
    for (const [name, change] of changes) {
      if (change.section !== section) continue;
      const value = change.value.replaceAll(/[#\\]/g, "\\$&");
      const text = `  ${name.replace(`${TABLE}.`, "")}=${value}`;
      const existing = file.options.filter((option) => option.name === name);
      for (const { line } of existing) lines[line - 1]![0] = text;
      if (existing.length === 0) added.push(text);
    }
    const titleLine = file.titleLines[section];
    if (titleLine !== undefined) lines[titleLine - 1]!.push(...added);
    // RocksDB requires the first two sections.
    else if (added.length > 0 || section !== "TableOptions") lines.push(["", title, ...added]);
  }
  return lines.flat();
}

/** Returns a comment with what a file of options cannot hold. */
function describeRest(
  { file, defaults, changes, assumptions }: RocksRequest,
  store: MeasuredStore,
): string[] {
  const { chargesMemtables } = store.cache;
  const used = flattenOptions(store.file.options);
  const limitBytes = used.get("db_write_buffer_size") ?? 0;
  const manager = `std::make_shared<WriteBufferManager>(${limitBytes}, cache)`;
  const family = file?.family ?? "default";
  const isOld = Number.parseInt(file?.version ?? "", 10) < 7;
  const filter = used.get(FILTER) ?? "nullptr";
  const later = changes.flatMap(({ name }) => {
    const version = findLaterVersion(name, file);
    return version === undefined ? [] : [`${name} requires RocksDB ${version} or later.`];
  });
  const lines = [
    `${TITLE} ${store.file.version}, for the column family "${family}".`,
    "After LoadOptionsFromFile, set what this file cannot hold:",
    ...describeCache(store.cache, file?.version),
    "  BlockBasedTableOptions::block_cache = cache",
    used.get("enable_blob_files") === "true" && "  ColumnFamilyOptions::blob_cache = cache",
    chargesMemtables && `  DBOptions::write_buffer_manager = ${manager}`,
    `  WriteOptions::sync = ${store.isSynced}`,
    isOld &&
      filter !== "nullptr" &&
      `RocksDB before 7.0 takes its filter from your code. The measured one was ${filter}.`,
    describeMemtables(defaults, used, store.cache),
    ...assumptions.map((text) => `Note: ${text.split("; ")[0]}.`),
    ...later,
  ];
  return lines.flatMap((line) => (line === false ? [] : `# ${line}`));
}

/**
 * Earlier releases load the file too, and its version may be that of the measured library. So the
 * first line is safe in all of them.
 */
function describeCache({ bytes, isClock }: MeasuredStore["cache"], version?: string): string[] {
  const lru = `  cache = NewLRUCache(${bytes})`;
  if (!isClock) return [lru];
  const clock = `HyperClockCacheOptions(${bytes}, 0).MakeSharedCache()`;
  return version !== undefined && isEarlierVersion(version, CLOCK_CACHE_VERSION)
    ? [lru, `    The measured cache was of a kind that needs RocksDB ${CLOCK_CACHE_VERSION}.`]
    : [lru, `    or as measured, but only from RocksDB ${CLOCK_CACHE_VERSION} on: ${clock}`];
}

/** Returns a note if the budget was too small for RocksDB's own memtables, or for the user's. */
function describeMemtables(
  defaults: RocksRequest["defaults"],
  used: OptionValues,
  cache: MeasuredStore["cache"],
): string | false {
  const bytes = getMemtableBytes(used);
  const totalBytes = bytes * getNumber(used, "max_write_buffer_number", 2);
  // driver.c keeps a quarter of the budget for blocks.
  if (!cache.chargesMemtables && totalBytes > 3 * cache.bytes)
    return `Note: memtables take ${totalBytes} bytes, so the cache got a quarter of the budget.`;
  const isOurs = defaults.some(({ name, value }) => {
    return name === "write_buffer_size" && Number(value) === bytes;
  });
  return (
    isOurs &&
    bytes < DEFAULT_MEMTABLE_BYTES &&
    `Note: the budget limits write_buffer_size to ${bytes}. RocksDB's default is 64 MiB.`
  );
}
