import assert from "node:assert";
import { describe, expect, test } from "vitest";
import { Random } from "../../../workloads/random.ts";
import type { KeyTable } from "../../../workloads/traces/key-table.ts";
import { parseTrace } from "../../../workloads/traces/parse-trace.ts";
import { OperationKind, type Workload } from "../../../workloads/workload.ts";
import { fuzz } from "../../support/fuzz.ts";
import { decodeLatin1, takeClientOperations } from "../operation.ts";
import { createTestWorkload } from "./patterns.ts";

/**
 * A line is "operation,key,size". The size of a scan is a record count, and a get with size 0 is a
 * cache miss.
 */
const LINES = [
  ...["get,apple,12", "set,pear,0", "add,plum,7", "GET,plum,", "scan,a,50"],
  ...["delete,apple,0", "read,fig,", "update,fig,300", "insert,apple,5"],
];

const createTraceWorkload = (lines: readonly string[], end = "\n", overrides = {}): Workload =>
  createTestWorkload("trace", {
    operations: 0,
    trace: parseTrace(Buffer.from(lines.join(end))),
    ...overrides,
  });

/** Returns a client's next operations, formatted as trace lines. */
function formatNextOperations(
  workload: Workload,
  count: number,
  client = 0,
  clients = 1,
): string[] {
  return takeClientOperations(workload.runClient(client, clients), count).map((operation) => {
    const { kind, key, value, scanLength } = operation;
    const name = ["get", "set", "add", "scan", "", "delete"][kind];
    const size = kind === OperationKind.scan ? scanLength : value.length;
    return `${name},${decodeLatin1(key)},${size}`;
  });
}

const EXPECTED_OPERATIONS = [
  ...["get,apple,0", "set,pear,0", "add,plum,7", "get,plum,0", "scan,a,50"],
  ...["delete,apple,0", "get,fig,0", "set,fig,300", "add,apple,5"],
];

describe("a trace", () => {
  test("is replayed in order, and wraps around at its end", () => {
    expect(formatNextOperations(createTraceWorkload(LINES), 11)).toEqual([
      ...EXPECTED_OPERATIONS,
      "get,apple,0",
      "set,pear,0",
    ]);
    expect(formatNextOperations(createTraceWorkload(LINES, "\r\n"), 9)).toEqual(
      EXPECTED_OPERATIONS,
    );
    expect(formatNextOperations(createTraceWorkload([...LINES, ""]), 9)).toEqual(
      EXPECTED_OPERATIONS,
    );
  });

  test("may have a header with columns in any order, and may use put for set", () => {
    const lines = [
      "time;size;key;operation",
      "1;3.0;apple;get",
      "2;5;pear;PUT",
      "",
      "3;7.0;fig;set",
    ];
    expect(formatNextOperations(createTraceWorkload(lines), 3)).toEqual([
      "get,apple,0",
      "set,pear,5",
      "set,fig,7",
    ]);
  });

  test.each([
    ["method,key,bytes,time", "PUT,pear,5,1"],
    ["timestamp,key,key_size,value_size,client_id,operation,ttl", "0,pear,4,5,1,replace,3600"],
    ["timestamp,anonymized key,key size,value size,client id,operation,TTL", "0,pear,4,5,1,cas,0"],
    ["key,op,size,op_count,key_size", "pear,SET_LEASE,5,1,4"],
    ["time,obj_id,obj_size,type", "1,pear,5,write"],
    ["ts;verb;key;value_length", "1;SET;pear;5"],
    ["action,object_id,object_size,ttl", "put,pear,5,60"],
    ["cmd,key,value_len", "SET,pear,5"],
    ["request,key,bytes", "PUT,pear,5"],
  ])("may have the columns %s", (head, row) => {
    expect(formatNextOperations(createTraceWorkload([head, row]), 1)).toEqual(["set,pear,5"]);
  });

  test("repeats an operation op_count times", () => {
    const lines = ["key,op,size,op_count,key_size", "fig,GET_LEASE,0,2,3", "pear,SET,5,1.0,4"];
    const workload = createTraceWorkload(lines);
    expect(workload.operationCount).toBe(3);
    expect(formatNextOperations(workload, 3)).toEqual(["get,fig,0", "get,fig,0", "set,pear,5"]);
    const none = [lines[0]!, "fig,GET,0,0,3"];
    expect(() => createTraceWorkload(none)).toThrow(
      'line 2: op_count must be a positive integer, got "0"',
    );
    const many = [lines[0]!, "fig,GET,0,20000001,3"];
    expect(() => createTraceWorkload(many)).toThrow(
      "line 2: the trace exceeds the limit of 20000000 operations",
    );
  });

  test("is distributed round-robin among the clients", () => {
    const parts = [0, 1, 2].map((client) =>
      formatNextOperations(createTraceWorkload(LINES), 3, client, 3),
    );
    expect([0, 1, 2].flatMap((index) => parts.map((part) => part[index]))).toEqual(
      EXPECTED_OPERATIONS,
    );
  });

  test("preloads the keys that it expects to exist, with their first known size", () => {
    const workload = createTraceWorkload(LINES, "\n", { valueBytes: 33, clients: 1 });
    const loaded = takeClientOperations(workload.loadClient(0, 1), workload.recordCount);
    // "pear" and "plum" are written before they are read. Key "a" has no known size.
    expect(loaded.map(({ key, value }) => `${decodeLatin1(key)} ${value.length}`)).toEqual([
      ...["apple 12", "a 33", "fig 300"],
    ]);
    expect(workload.recordBytesMax).toBe(300);
    const { read, update, insert, scan } = OperationKind;
    expect(workload.kinds).toEqual([read, update, insert, scan, OperationKind.delete]);
  });

  test("uses its own value sizes, and valueBytes only where a size is unknown", () => {
    const overrides = { valueBytes: 1000 };
    expect(createTraceWorkload(["set,a,10", "get,b,20"], "\n", overrides).recordBytesMax).toBe(20);
    expect(createTraceWorkload(["set,a,10", "get,b,"], "\n", overrides).recordBytesMax).toBe(1000);
    expect(createTraceWorkload(["add,a,10", "get,a,"], "\n", overrides).recordBytesMax).toBe(10);
  });

  test("caps the operation count at its own length", () => {
    expect(createTraceWorkload(LINES).operationCount).toBe(9);
    expect(createTraceWorkload(LINES, "\n", { operations: 4 }).operationCount).toBe(4);
    expect(createTraceWorkload(LINES, "\n", { operations: 1000 }).operationCount).toBe(9);
  });

  test("writes different values even if their size is the same", () => {
    const written = takeClientOperations(
      createTraceWorkload(["set,a,40"]).runClient(0, 1),
      1000,
    ).map(({ value }) => decodeLatin1(value));
    expect(new Set(written).size).toBeGreaterThan(990);
  });
});

/** Loads a Map, replays the trace on it `passes` times, and returns the result of each get. */
function replay(workload: Workload, passes = 1): (number | "miss")[] {
  const store = new Map<string, number>();
  const operations = [
    ...takeClientOperations(workload.loadClient(0, 1), workload.recordCount),
    ...takeClientOperations(workload.runClient(0, 1), passes * workload.operationCount),
  ];
  return operations.flatMap(({ kind, key, value }) => {
    const name = Buffer.from(key).toString("hex");
    if (kind === OperationKind.read) return [store.get(name) ?? "miss"];
    if (kind === OperationKind.delete) store.delete(name);
    else store.set(name, value.length);
    return [];
  });
}

describe("a cache trace", () => {
  test.each([
    ["a key that is never stored", ["get,a,0", "get,a,0.0"], ["miss", "miss"]],
    ["a miss that is filled", ["get,a,0", "set,a,9", "get,a,9"], ["miss", 9]],
    ["an evicted key", ["get,a,7", "get,a,0", "set,a,7", "get,a,0"], [7, "miss", "miss"]],
    ["a cache fill that is missing from the trace", ["get,é,0", "get,é,7"], ["miss", 7]],
    ["an empty value", ["set,a,0", "get,a,0", "delete,a,0", "get,a,0"], [0, "miss"]],
    ["a hit of unknown size", ["get,a,", "get,b,0"], [33, "miss"]],
  ])("reproduces its hits and misses in every pass: %s", (_, lines, results) => {
    const workload = createTraceWorkload(lines, "\n", { valueBytes: 33, clients: 1 });
    expect(replay(workload, 2)).toEqual([...results, ...results]);
  });

  test("reports how many hits become misses because their key was deleted", () => {
    const trace = parseTrace(Buffer.from("set,a,5\ndel,a,\nget,a,5\nget,a,\nset,a,5\nget,a,5"));
    expect(trace.notes).toEqual([
      expect.stringMatching(/deleted and not written again \(1 of them/),
    ]);
  });

  test("does not load keys that are only written, deleted or missed", () => {
    const lines = ["set,a,5", "replace,b,5", "delete,c,0", "del,d,", "get,e,0", "set,e,5"];
    for (const clients of [1, 4])
      expect(createTraceWorkload(lines, "\n", { clients }).recordCount).toBe(0);
    expect(createTraceWorkload(["delete,c,5"]).recordCount).toBe(1);
  });

  test("preloads a key that is set and then read only if clients may reorder the two", () => {
    const lines = ["set,a,5", "get,a,5", "set,b,5", "get,b,0"];
    expect(
      [1, 2].map((clients) => createTraceWorkload(lines, "\n", { clients }).recordCount),
    ).toEqual([0, 1]);
  });

  test("pads keys to key_size, and keeps them distinct", () => {
    const rows = ["1,SET,5,8", "10,SET,6,8", "1,GET,5,", "10,GET,6,8", "long,GET,7,2", "1,GET,0,8"];
    const workload = createTraceWorkload(["key,op,size,key_size", ...rows]);
    const lengths = takeClientOperations(workload.runClient(0, 1), 6).map(({ key }) => key.length);
    expect(lengths).toEqual([8, 8, 8, 8, 4, 8]);
    expect(replay(workload)).toEqual([5, 6, 7, "miss"]);
    expect(() => createTraceWorkload(["key,op,size,key_size", "1,GET,5,x"])).toThrow(
      'line 2: key_size must be a number of bytes, got "x"',
    );
    expect(() => createTraceWorkload(["key,op,size,key_size", "1,GET,5,70000"])).toThrow(
      "got 70000",
    );
  });

  test.each([
    ["a fourth column", ["set,pear,5,3600", "get,pear,5,0"], ["column 4"]],
    ["a fourth column in some rows", ["get,pear,5", "set,pear,5,60"], ["column 4"]],
    ["an empty fourth column", ["set,pear,5,", "get,pear,5,"], []],
    [
      "Meta's header",
      ["op_time,key,key_size,op,op_count,size,cache_hits,ttl", "1,pear,4,GET,1,5,1,0"],
      ["cache_hits"],
    ],
    ["Meta's columns without a header", ["pear,GET,5,1,4"], []],
    ["Twitter's columns", ["0,pear,4,5,17,get,0"], ["client_id"]],
  ])("may have %s, and lists the ignored columns", (_, lines, ignored) => {
    expect(parseTrace(Buffer.from(lines.join("\n"))).ignoredColumns).toEqual(ignored);
    expect(replay(createTraceWorkload(lines))).toEqual([5]);
  });

  test.each(["OK\n", "", "+OK\r\n+"])("may be in Redis MONITOR format: %j", (start) => {
    const line = '1712345678.000042 [3 unix:/run/redis.sock] "get" "a,b"';
    const workload = createTraceWorkload([start + line, ""]);
    expect(formatNextOperations(workload, 1)).toEqual(["get,db3:a,b,0"]);
  });
});

describe("an invalid trace is rejected, with the line number if there is one", () => {
  test.each([
    ["get,a", "line 3: expected 3 columns, got 2 values"],
    ["get,a,b,2", `line 3: expected a size in bytes from 0 to ${2 ** 30}, got "b"`],
    ["gte,a,1", 'line 3: unknown operation "gte"; did you mean "get"?'],
    ["constructor,a,1", "unknown operation"],
    ["incr,a,1", "line 3: cannot replay incr, because the size of the resulting value is missing"],
    ["set,a,", `line 3: expected a size in bytes from 0 to ${2 ** 30}, got ""`],
    ["set,a,-1", `line 3: expected a size in bytes from 0 to ${2 ** 30}, got "-1"`],
    ["scan,a,0", 'line 3: expected a record count of at least 1, got "0"'],
    ["get,,1", "line 3: a key must be 1 to 65534 bytes long, got 0"],
  ])("%s", (line, message) => {
    expect(() => createTraceWorkload(["get,a,1", "get,b,1", line, "get,c,1"])).toThrow(message);
  });

  test("a header without one of the columns", () => {
    const lines = ["time,method,key", "1,get,a"];
    expect(() => createTraceWorkload(lines)).toThrow(
      "line 1: column size is missing from the header",
    );
  });

  test("an empty file, or no file at all", () => {
    expect(() => createTraceWorkload([])).toThrow("trace: the file contains no operations");
    expect(() => createTestWorkload("trace")).toThrow("trace: no trace file was specified");
  });
});

test("fuzzed input is either rejected or yields a replayable trace", () => {
  const table = "time;size;key;operation\n1;0.0;apple;get\n2;5;pear;PUT\n\n3;7;fig;scan\n";
  fuzz({
    samples: [Buffer.from(LINES.join("\n")), Buffer.from(table)],
    rejectionCodes: ["WORKLOAD_VALUE"],
    accepts(input) {
      const trace = parseTrace(input);
      const { kinds, keys, amounts, sizes, firstSizes, loaded, table } = trace;
      // `amounts[i]` is the length of a scan, or for any other operation an index into `sizes`.
      // `firstSizes[key]` is the index into `sizes` of the key's first known value size.
      const isSizeIndex = (index: number | undefined) => sizes[index!] !== undefined;
      kinds.forEach((kind, i) => {
        assert(keys[i]! < table.count, `key ${keys[i]}`);
        assert(
          kind === OperationKind.scan ? amounts[i]! > 0 : isSizeIndex(amounts[i]),
          `line ${i}`,
        );
      });
      assert(loaded.every((key) => isSizeIndex(firstSizes[key])));
      assert(new Set(loaded).size === loaded.length && loaded.length <= table.count);
      return true;
    },
  });
});

const SEED = 5;
// The nightly run uses more keys than a JavaScript Map can hold.
const KEY_COUNT = process.env.RINGBENCH_NIGHTLY === "1" ? 2 ** 24 + 1 : 100_000;

test("the key table numbers keys in order of first use, and returns their bytes", () => {
  const random = new Random(SEED);
  const { table } = parseTrace(Buffer.from("get,first,1\n"));
  const numbers = new Map([["first", 0]]);
  for (let i = 0; i < 50_000; i++) {
    const key = ["é", "k", "", "𝄞"][random.nextBelow(4)]! + random.nextBelow(20_000);
    const number = numbers.get(key) ?? numbers.size;
    numbers.set(key, number);
    expect(intern(table, key), `seed ${SEED}, key ${key}`).toBe(number);
  }
  expect(table.count).toBe(numbers.size);
  const target = Buffer.alloc(16);
  for (const [key, number] of numbers) {
    expect(target.toString("utf8", 0, table.copy(number, target))).toBe(key);
  }
});

test(`the key table holds ${KEY_COUNT} keys`, () => {
  const { table } = parseTrace(Buffer.from("get,key0,1\n"));
  for (let i = 0; i < KEY_COUNT; i++) intern(table, `key${i}`);
  expect(table.count).toBe(KEY_COUNT);
  expect([0, KEY_COUNT >> 1, KEY_COUNT - 1].map((i) => intern(table, `key${i}`))).toEqual([
    ...[0, KEY_COUNT >> 1, KEY_COUNT - 1],
  ]);
});

describe("a sampled pass", () => {
  const lines = Array.from({ length: 25_600 }, (_, i) => `set,${i},1`);
  const takePositions = (count: number, seed = 1) => {
    const workload = createTraceWorkload(lines, "\n", { passOperations: 2560, seed });
    return formatNextOperations(workload, count).map((line) => Number(line.split(",")[1]));
  };

  test("takes a run of operations from each of 256 parts of the trace, in order", () => {
    const positions = takePositions(2560);
    expect(positions.map((position) => Math.floor(position / 100))).toEqual(
      positions.map((_, i) => Math.floor(i / 10)),
    );
    const jumps = positions.filter((position, i) => position !== positions[i - 1]! + 1);
    expect(jumps.length).toBeLessThanOrEqual(512);
  });

  test("differs from the other passes and seeds, so that every operation is reached", () => {
    expect(takePositions(160, 2)).not.toEqual(takePositions(160));
    expect(new Set(takePositions(2560 * 16)).size).toBe(25_600);
  });

  test("ends by writing a loaded record again that the trace deletes for good", () => {
    const trace = ["get,a,1", "delete,a,", "set,b,1", "delete,b,"];
    const operations = formatNextOperations(
      createTraceWorkload(trace, "\n", { passOperations: 5 }),
      5,
    );
    expect(operations).toEqual(["get,a,0", "delete,a,0", "set,b,1", "delete,b,0", "set,a,1"]);
  });

  test("finds the records whose writes it may skip", () => {
    const workload = createTraceWorkload(["set,a,1", "get,a,1"], "\n", { passOperations: 2 });
    expect(workload.recordCount).toBe(1);
  });
});

function intern(table: Pick<KeyTable, "internBytes">, key: string): number {
  const bytes = Buffer.from(key);
  return table.internBytes(bytes, 0, bytes.length);
}
