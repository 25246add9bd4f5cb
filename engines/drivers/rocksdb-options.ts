// Reads a user's options for RocksDB, and checks them against those that RocksDB then uses.
//
// The formats are those of options/options_parser.cc (OPTIONS files) and of `StringToMap` in
// options/options_helper.cc (option strings). A file becomes a list of assignments as well, so that
// both take the same way into RocksDB, and neither can smuggle in a path.

import { EngineError } from "../errors.ts";

export interface RocksOption {
  /** An option of the table format has the prefix `block_based_table_factory.`. */
  readonly name: string;
  readonly value: string;
  /** The file and the line, for messages. They are absent in the setting `options`. */
  readonly source?: OptionSource;
  readonly line?: number;
}

/** Where options come from, as messages name it. */
export type OptionSource = "options" | `optionsFile ${string}`;

export const TABLE = "block_based_table_factory";

/** These describe the store that a file came from, and not how it was tuned. */
const FOLDER_OPTIONS = new Set([
  ...["wal_dir", "db_log_dir", "db_paths", "cf_paths", "db_host_id"],
  ...["create_if_missing", "error_if_exists"],
]);

const OFF = /^(?:false|0)$/;
const NULL = /^(?:nullptr|)$/;
const NEVER = /(?!)/;
const SIZED_BY_CACHE = "its size comes from --cache";

/** The values that an option may have, what any other would do, and the fix if not removal. */
type Restriction = readonly [allowed: RegExp, reason: string, fix?: string];

const RESTRICTIONS: Readonly<Record<string, Restriction>> = {
  manual_wal_flush: [OFF, "acknowledged writes would not survive a killed process"],
  best_efforts_recovery: [OFF, "recovery would ignore the log"],
  wal_recovery_mode: [/^(?!kSkipAny)/, "recovery would keep later writes without earlier ones"],
  wal_filter: [NULL, "recovery could drop acknowledged writes"],
  allow_mmap_writes: [OFF, "RocksDB could not sync its log"],
  compaction_style: [/^(?!kCompactionStyleFIFO)/, "compactions would delete live records"],
  compaction_filter: [NULL, "compactions could delete live records"],
  compaction_filter_factory: [NULL, "compactions could delete live records"],
  unordered_write: [OFF, "snapshots and scans would see later writes"],
  inplace_update_support: [OFF, "snapshots and scans would see later writes"],
  comparator: [/^leveldb\.BytewiseComparator$/, "keys must be ordered by their bytes"],
  table_factory: [/^BlockBasedTable$/, "the other table formats cannot scan in both directions"],
  plain_table_factory: [NEVER, "plain tables cannot scan in both directions"],
  env: [NEVER, "the store must be in the given folder"],
  statistics: [NEVER, "the engine has a setting of its own for that"],
  blob_cache: [NEVER, SIZED_BY_CACHE],
  [`${TABLE}.block_cache`]: [NEVER, SIZED_BY_CACHE],
  [`${TABLE}.filter_policy`]: [
    /^(?!rocksdb\.BuiltinBloomFilter)/,
    "it builds no filters",
    "write the bits per key, as in bloomfilter:10",
  ],
};

export function createOptionError(source: OptionSource, problem: string): EngineError {
  return new EngineError("ENGINE_OPTION", `setting ${source}: ${problem}`);
}

/** Parses `a=1;b={c=2;d=3}`. Throws ENGINE_OPTION. */
export function parseOptionString(text: string, source: OptionSource = "options"): RocksOption[] {
  const items = splitAssignments(text.replaceAll(/\s*[\r\n]\s*/g, " "));
  if (items === undefined || text.includes("\0")) {
    throw createOptionError(source, `"${text}" has unbalanced braces or a NUL character`);
  }
  return items.flatMap((item) => {
    const option = parseAssignment(item);
    if (option === undefined) {
      throw createOptionError(source, `"${item}" is not name=value; separate options with ";"`);
    }
    if (option.name !== TABLE) return [option];
    const members = parseOptionString(removeBraces(option.value), source);
    return members.map(({ name, value }) => ({ name: `${TABLE}.${name}`, value }));
  });
}

export type SectionKind = "Version" | "DBOptions" | "CFOptions" | "TableOptions";

interface FileOption extends RocksOption {
  readonly section: SectionKind;
  readonly line: number;
}

export interface OptionsFile {
  readonly lines: readonly string[];
  /** The version of RocksDB that wrote the file. */
  readonly version: string | undefined;
  /** The name of the selected column family. */
  readonly family: string;
  /** The line numbers of the titles of the sections that apply to this family. */
  readonly titleLines: Readonly<Partial<Record<SectionKind, number>>>;
  /** The options of these sections, without those that describe the folder. */
  readonly options: readonly FileOption[];
}

const TITLE = /^\[\s*(?:(Version|DBOptions)|(CFOptions|TableOptions\/\w+)\s+"(.*)")\s*\]$/;

/**
 * Throws ENGINE_OPTION.
 *
 * @param selected the column family to read; it may be empty if the file has only one
 */
export function parseOptionsFile(text: string, source: OptionSource, selected = ""): OptionsFile {
  const lines = text.split("\n");
  const statements = lines.map((raw) => {
    const statement = raw.replace(/(?<!\\)#.*/s, "").trim();
    return statement.replaceAll(/\\([#:\\])/g, "$1");
  });
  const family = selectFamily(statements, source, selected);
  const all: FileOption[] = [];
  const titleLines: Partial<Record<SectionKind, number>> = {};
  let section: SectionKind | "skipped" | undefined;
  for (const [i, line] of statements.entries()) {
    const createError = (problem: string) => createOptionError(source, `line ${i + 1} ${problem}`);
    if (line.startsWith("[")) {
      const [, shared, own, name = family] = TITLE.exec(line) ?? [];
      const [kind, format = "BlockBasedTable"] = (shared ?? own)?.split("/") ?? [];
      if (kind === undefined || (name === family && format !== "BlockBasedTable")) {
        const fix = "use only Version, DBOptions, CFOptions and TableOptions/BlockBasedTable";
        throw createError(`has the section ${line}, which would not be used; ${fix}`);
      }
      section = name === family ? (kind as SectionKind) : "skipped";
      if (section !== "skipped") titleLines[section] = i + 1;
      continue;
    }
    if (line === "" || section === "skipped") continue;
    const option = parseAssignment(line);
    if (option === undefined || section === undefined || line.includes("\0")) {
      throw createError("is not name=value within a section, such as [DBOptions]");
    }
    if (splitAssignments(option.value) === undefined) throw createError("has unbalanced braces");
    const name = section === "TableOptions" ? `${TABLE}.${option.name}` : option.name;
    all.push({ name, value: option.value, section, line: i + 1 });
  }
  const options = all.filter(({ name, section }) => {
    return section !== "Version" && !FOLDER_OPTIONS.has(name);
  });
  if (all.every(({ section }) => section === "Version")) {
    throw createOptionError(source, "it has no options");
  }
  const version = all.find(({ name }) => name === "rocksdb_version")?.value;
  return { lines, version, family, titleLines, options };
}

/** `default` is often empty if there are others, so it is never chosen for the user. */
function selectFamily(statements: readonly string[], source: OptionSource, selected: string) {
  const names = [...new Set(statements.flatMap((line) => TITLE.exec(line)?.[3] ?? []))];
  if (names.length === 0) names.push("default");
  if (selected === "" ? names.length === 1 : names.includes(selected)) return selected || names[0]!;
  const problem = selected === "" ? "several column families" : `no column family "${selected}"`;
  const fix = `set columnFamily to one of ${names.map((name) => `"${name}"`).join(", ")}`;
  throw createOptionError(source, `it has ${problem}; ${fix}`);
}

/** Throws ENGINE_OPTION for an option that would break the contract of an engine. */
export function checkAllowed(options: readonly RocksOption[], source: OptionSource): void {
  for (const { name, value } of options) {
    // RocksDB also reaches the members of an option as `option.member`.
    const key = [name, name.split(".")[0]!].find((each) => Object.hasOwn(RESTRICTIONS, each));
    const [allowed, reason, fix = "remove it"] = FOLDER_OPTIONS.has(name)
      ? [NEVER, "ringbench manages the store's folder"]
      : (RESTRICTIONS[key ?? ""] ?? []);
    if (allowed === undefined || allowed.test(removeBraces(value))) continue;
    throw createOptionError(source, `${name}=${value} is not allowed, because ${reason}; ${fix}`);
  }
}

/** Formats the options for the driver: one option string a line. */
export function formatOptions(options: readonly RocksOption[]): string {
  // Naming the table format again would replace the factory that has the cache.
  const lines = options
    .filter(({ name }) => name !== "table_factory")
    .map(({ name, value }) => {
      // A file can have a list such as `{a=1}:{b=2}`, which a string must enclose.
      const isOneItem = !/[;{]/.test(value) || removeBraces(value) !== value;
      const text = isOneItem ? value : `{${value}}`;
      const isMember = name.startsWith(`${TABLE}.`);
      return isMember ? `${TABLE}={${name.slice(TABLE.length + 1)}=${text}}` : `${name}=${text}`;
    });
  return lines.join("\n");
}

/** Returns the value of each option, and of each member of a structure as `option.member`. */
export function flattenOptions(options: readonly RocksOption[]): Map<string, string> {
  const flatten = ({ name, value }: RocksOption): [string, string][] => {
    const text = removeBraces(value);
    const members = splitAssignments(text)?.map(parseAssignment) ?? [];
    if (members.length === 0 || members.includes(undefined)) return [[name, text]];
    return members.flatMap((each) => {
      // An object without members is written as its bare id.
      return flatten({ ...each!, name: each!.name === "id" ? name : `${name}.${each!.name}` });
    });
  };
  return new Map(options.flatMap(flatten));
}

/** RocksDB applies these, but omits them from its file, or writes `-14:3:0` as a structure. */
export const UNVERIFIABLE = /^(?:rate_limiter_bytes_per_sec|(?:bottommost_)?compression_opts)$/;

const PICK_DEFAULT = "18446744073709551614";

/** The values with which RocksDB chooses (include/rocksdb/options.h and advanced_options.h). */
const AUTOMATIC = new Set([
  ...["arena_block_size=0", "max_compaction_bytes=0", "max_write_buffer_size_to_maintain=-1"],
  // A rate limiter sets both of these, and universal compaction takes its period from `ttl`.
  ...["delayed_write_rate=0", "bytes_per_sync=0", "periodic_compaction_seconds=0"],
  ...[`ttl=${PICK_DEFAULT}`, `periodic_compaction_seconds=${PICK_DEFAULT}`],
]);

/** Describes each requested option that is not among the effective ones, or has another value. */
export function listDroppedOptions(
  requested: ReadonlyMap<string, string>,
  effective: ReadonlyMap<string, string>,
): string[] {
  return [...requested].flatMap(([name, value]) => {
    const used = effective.get(name === "memtable" ? "memtable_factory" : name);
    if (used === undefined) {
      return NULL.test(value) || UNVERIFIABLE.test(name) ? [] : [`${name}=${value} (ignored)`];
    }
    // A memtable's short name may not resemble its class, but an unknown one leaves the default.
    if (/^memtable(?:_factory)?$/.test(name) && used !== "SkipListFactory") return [];
    if (AUTOMATIC.has(`${name}=${value}`)) return [];
    // RocksDB before 6.15 wrote the next field into the upper half, which later ones discard
    // (table/block_based/block_based_table_factory.cc).
    const isWide = name === `${TABLE}.read_amp_bytes_per_bit` && /^\d+$/.test(value);
    const parsed = isWide ? String(BigInt.asUintN(32, BigInt(value))) : value;
    return isSameValue(parsed, used) ? [] : [`${name}=${value} (it uses ${used || "nothing"})`];
  });
}

function isSameValue(requested: string, used: string): boolean {
  if (requested === used) return true;
  if (NULL.test(requested) || NULL.test(used)) return NULL.test(requested) && NULL.test(used);
  const wanted = parseNumber(requested);
  const got = parseNumber(used);
  // Files have six decimals. An unsigned option stores -1 as its largest value.
  if (wanted === -1 && (got === 2 ** 64 || got === 2 ** 32 - 1)) return true;
  if (wanted !== undefined && got !== undefined) return Math.abs(wanted - got) < 1e-6;
  const wantedItems = splitList(requested);
  const gotItems = splitList(used);
  if (wantedItems.length > 1 && wantedItems.every((item) => /^(?:k[A-Z]|[-\d])/.test(item))) {
    const isSameLength = wantedItems.length === gotItems.length;
    return isSameLength && wantedItems.every((item, i) => isSameValue(item, gotItems[i]!));
  }
  if (wanted !== undefined || /^k[A-Z]/.test(requested)) return false;
  // RocksDB writes the full name of an object: `fixed:8` becomes `rocksdb.FixedPrefix.8`.
  const simplify = (text: string) => text.toLowerCase().replaceAll(/^rocksdb\.|_/g, "");
  const parts = simplify(requested).split(/[:.]/);
  return parts.every((part) => simplify(used).includes(part));
}

/** Splits a list of plain values. RocksDB 6.11 to 6.22 write `1:{1}:{1}` for `1:1:1`. */
export function splitList(value: string): string[] {
  return value.split(":").map((item) => removeBraces(item.trim()));
}

/** Parses a boolean, or a number with an optional binary unit (util/string_util.cc). */
export function parseNumber(text: string): number | undefined {
  if (text === "true" || text === "false") return text === "true" ? 1 : 0;
  const [, digits, unit = ""] = /^(-?[\d.]+(?:e-?\d+)?)(?:([kmgt])i?b?)?$/i.exec(text) ?? [];
  return digits ? Number(digits) * 1024 ** " kmgt".indexOf(unit.toLowerCase()) : undefined;
}

function parseAssignment(text: string): RocksOption | undefined {
  const [, name, value] = /^([A-Za-z][\w.]*)\s*=\s*(.*)$/.exec(text) ?? [];
  return name === undefined ? undefined : { name, value: value! };
}

/** Splits at the semicolons outside braces. Returns undefined if the braces are unbalanced. */
function splitAssignments(text: string): string[] | undefined {
  const items = [""];
  let depth = 0;
  for (const character of text) {
    if (character === "{") depth++;
    if (character === "}" && --depth < 0) return undefined;
    if (character === ";" && depth === 0) items.push("");
    else items[items.length - 1] += character;
  }
  return depth === 0 ? items.map((item) => item.trim()).filter((item) => item !== "") : undefined;
}

function removeBraces(value: string): string {
  const inner = /^\{(.*)\}$/.exec(value)?.[1];
  return inner !== undefined && splitAssignments(inner) ? removeBraces(inner.trim()) : value;
}
