// Reads a trace from a table (csv.ts) with these columns:
//
//   operation   one of KINDS
//   key         1 to 65,534 bytes
//   size        bytes of the value; for a scan, the number of records. It may be empty for a get or
//               a delete. A get of size 0 is a miss, as in Meta's and Twitter's traces, unless the
//               trace has written an empty value before.
//   op_count    optional: how often the operation was repeated
//   key_size    optional: bytes of the key before it was anonymized

import { type CsvTable, readCsv } from "../csv.ts";
import { WorkloadError } from "../errors.ts";
import { describeUnknownName, quoteInput } from "../nearest.ts";
import { OperationKind } from "../workload.ts";
import {
  createMalformedError,
  isWrite,
  OperationTrace,
  UNKNOWN,
  VALUE_BYTES_MAX,
} from "./operation-trace.ts";

/**
 * Maps operation names to kinds. It includes the memcached operations in Twitter's traces (gets,
 * replace, cas), and the lease operations in Meta's traces, which CacheLib's own KVReplayGenerator
 * also replays as plain gets and sets.
 */
const KINDS: ReadonlyMap<string, OperationKind> = new Map([
  ["get", OperationKind.read],
  ["read", OperationKind.read],
  ["gets", OperationKind.read],
  ["get_lease", OperationKind.read],
  ["set", OperationKind.update],
  ["put", OperationKind.update],
  ["update", OperationKind.update],
  ["write", OperationKind.update],
  ["replace", OperationKind.update],
  ["cas", OperationKind.update],
  ["set_lease", OperationKind.update],
  ["add", OperationKind.insert],
  ["insert", OperationKind.insert],
  ["delete", OperationKind.delete],
  ["del", OperationKind.delete],
  ["scan", OperationKind.scan],
]);

/**
 * memcached operations that modify a stored value. They cannot be replayed, because traces do not
 * record the resulting size.
 */
const IN_PLACE_UPDATES: ReadonlySet<string> = new Set(["append", "prepend", "incr", "decr"]);

/** The README of twitter/cache-trace describes these columns; its files have no header. */
const TWITTER_HEADER = [
  "timestamp",
  "key",
  "key_size",
  "value_size",
  "client_id",
  "operation",
  "ttl",
];
/** The order that CacheLib's KVReplayGenerator assumes for Meta's traces without a header. */
const META_HEADER = ["key", "op", "size", "op_count", "key_size", "ttl"];

function recognizeHeader(cells: readonly string[]): readonly string[] | undefined {
  const hasColumns = (operation: number, numbers: readonly number[]) => {
    const name = cells[operation]?.toLowerCase() ?? "";
    return (
      (KINDS.has(name) || IN_PLACE_UPDATES.has(name)) &&
      numbers.every((i) => /^\d+$/.test(cells[i] ?? ""))
    );
  };
  if (cells.length === TWITTER_HEADER.length && hasColumns(5, [0, 2, 3])) return TWITTER_HEADER;
  const isMeta = cells.length <= META_HEADER.length && hasColumns(1, [2, 3, 4]);
  return isMeta ? META_HEADER.slice(0, cells.length) : undefined;
}

const TABLE: CsvTable = {
  columns: ["operation", "key", "size"],
  aliases: {
    operation: ["op", "method", "command", "cmd", "verb", "action", "request", "type"],
    key_size: ["key_bytes", "key_length", "key_len"],
    key: ["anonymized key", "obj_id", "object_id"],
    size: [
      "value_size",
      "value_bytes",
      "value_length",
      "value_len",
      "obj_size",
      "object_size",
      "bytes",
    ],
  },
  optional: ["op_count", "key_size"],
  isFirstRow: ([name]) => KINDS.has(name!.toLowerCase()),
  recognizeHeader,
  createError: createMalformedError,
};

/**
 * @param text UTF-8, without a byte-order mark
 * @throws WORKLOAD_VALUE with the number of the first invalid line
 */
export function parseTrace(text: Uint8Array): OperationTrace {
  rejectRedisMonitor(text);
  const trace = new OperationTrace();
  const read = readCsv(text, TABLE, ([name, key, size, opCount, keySize], line) => {
    const count = parseOpCount(opCount, line);
    const kind = parseKind(name!, line);
    const amount = parseAmount(kind, size!, line);
    const keyNumber = trace.addKey(key!, parseKeySize(keySize!, line), line);
    for (let i = 0; i < count; i++) trace.add(kind, keyNumber, amount, line);
  });
  trace.ignoredColumns = read?.ignoredColumns ?? [];
  return trace.finish();
}

/** A line of MONITOR: `1700000000.100001 [0 127.0.0.1:50001] "GET" "user:1"`. */
const MONITOR_LINE = /^\+?\d+\.\d+ \[\d+ \S+\] "/m;
const MONITOR_SEARCH_BYTES = 4096;

function rejectRedisMonitor(text: Uint8Array): void {
  if (!MONITOR_LINE.test(new TextDecoder().decode(text.subarray(0, MONITOR_SEARCH_BYTES)))) return;
  const cause = "this is the output of Redis MONITOR, which cannot be replayed";
  const fix = 'convert its GET, SET and DEL commands to CSV with the columns "operation,key,size"';
  throw new WorkloadError("WORKLOAD_VALUE", `trace: ${cause}; ${fix}`);
}

/** Returns 0 for an empty cell. */
function parseKeySize(text: string, line: number): number {
  if (/^(\d+(\.0)?)?$/.test(text)) return Number(text);
  throw createMalformedError(line, `key_size must be a number of bytes, got ${quoteInput(text)}`);
}

function parseKind(name: string, line: number): OperationKind {
  const kind = KINDS.get(name.toLowerCase());
  if (kind !== undefined) return kind;
  if (IN_PLACE_UPDATES.has(name.toLowerCase())) {
    const reason = `cannot replay ${name}, because the size of the resulting value is missing`;
    throw createMalformedError(
      line,
      `${reason}; replace it with a set of that size, or remove such rows`,
    );
  }
  throw createMalformedError(line, describeUnknownName("operation", name, [...KINDS.keys()]));
}

function parseOpCount(text: string | undefined, line: number): number {
  if (text === undefined || text === "") return 1;
  if (/^[1-9]\d{0,14}(\.0)?$/.test(text)) return Number(text);
  throw createMalformedError(line, `op_count must be a positive integer, got ${quoteInput(text)}`);
}

function parseAmount(kind: OperationKind, text: string, line: number): number {
  const isScan = kind === OperationKind.scan;
  if (!isScan && !isWrite(kind) && text === "") return UNKNOWN;
  // Traces record size 0 for a delete because it carries no value, so 0 does not show whether the
  // key existed.
  if (kind === OperationKind.delete && /^0+(\.0)?$/.test(text)) return UNKNOWN;
  // Many programs treat a column with gaps as floating-point numbers and write 100.0.
  const amount = /^\d+(\.0)?$/.test(text) ? Number(text) : Number.NaN;
  if (amount >= (isScan ? 1 : 0) && amount <= VALUE_BYTES_MAX) return amount;
  const expected = isScan
    ? "a record count of at least 1"
    : `a size in bytes from 0 to ${VALUE_BYTES_MAX}`;
  throw createMalformedError(line, `expected ${expected}, got ${quoteInput(text)}`);
}
