import assert from "node:assert";
import { describe, expect, test } from "vitest";
import { describeTrace } from "../../../bench/addons/trace/description.ts";
import { fitModel } from "../../../bench/addons/trace/model/fit.ts";
import { generateTrace } from "../../../bench/addons/trace/model/generate.ts";
import { formatModel, parseModel } from "../../../bench/addons/trace/model/model.ts";
import { parseTrace } from "../../../workloads/traces/parse-trace.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { fuzz } from "../../support/fuzz.ts";
import { listOperations } from "./list-operations.ts";

const START_SECONDS = 1_700_000_000;
const parse = (text: string) => parseTrace(Buffer.from(text));

/** Command i is issued at second i. */
function formatCapture(commands: readonly string[]): string {
  const lines = commands.map((command, i) => {
    const quoted = command.split(" ").map((argument) => `"${argument}"`);
    return `${START_SECONDS + i}.000001 [0 127.0.0.1:50001] ${quoted.join(" ")}\n`;
  });
  return `OK\n${lines.join("")}`;
}
const record = (commands: string) => parse(formatCapture(commands.split(", ")));

test.each([
  ["GET a, mget b c", "get a @0, get b @1, get c @1"],
  [
    "MSET a 1 b 22, Del a b, UNLINK c",
    "set a 1 @0, set b 2 @0, delete a @1, delete b @1, delete c @2",
  ],
  ["GETSET a 1, GETDEL a", "get a @0, set a 1 @0, get a @1, delete a @1"],
  ["SETEX a 10 1, PSETEX b 500 22", "set a 1 @0 until 10, set b 2 @1 until 1.5"],
  ["SET a 1 ex 10, SET a 1 PX 500 GET", "set a 1 @0 until 10, get a @1, set a 1 @1 until 1.5"],
  [`SET a 1 EXAT ${START_SECONDS + 9}`, "set a 1 @0 until 8.999999"],
  ["SET a 1 EX 9, SET a 1 KEEPTTL, SET a 1", "set a 1 @0 until 9, set a 1 @1 until 9, set a 1 @2"],
  ["SET a 1 EX 1, SET a 1 KEEPTTL", "set a 1 @0 until 1, set a 1 @1"],
  ["SET a 1 NX EX 2, SETNX a 1, SETNX a 1", "add a 1 @0 until 2, get a @1, add a 1 @2"],
  ["GET a, SETNX a 1, FLUSHALL, SETNX a 1", "miss a @0, add a 1 @1, add a 1 @3"],
  ["SET a 1 XX, DEL a, SET a 1 XX", "set a 1 @0, delete a @1, get a @2"],
  ["SET a 1, EXPIRE a 5, PEXPIRE a 9000", "set a 1 @0, rmw a 1 @1 until 6, rmw a 1 @2 until 11"],
  [`SET a 1, PEXPIREAT a ${START_SECONDS + 5}000`, "set a 1 @0, rmw a 1 @1 until 4.999999"],
  ["SETEX a 1 1, EXPIRE a 5, PERSIST a", "set a 1 @0 until 1, delete a @1, delete a @2"],
  ["SETEX a 5 1, PERSIST a", "set a 1 @0 until 5, rmw a 1 @1"],
  ["SET a 1, EXPIRE a -1", "set a 1 @0, delete a @1"],
  ["SET a 1, EXPIRE a 5 XX, EXPIRE a 5 GT", "set a 1 @0, rmw a 1 @1, rmw a 1 @2"],
  [
    "SET a 1, EXPIRE a 9 NX, EXPIRE a 20 NX, EXPIRE a 20 LT",
    "set a 1 @0, rmw a 1 @1 until 10, rmw a 1 @2 until 10, rmw a 1 @3 until 10",
  ],
  [
    "SETEX a 9 1, EXPIRE a 2 GT, EXPIRE a 20 GT",
    "set a 1 @0 until 9, rmw a 1 @1 until 9, rmw a 1 @2 until 22",
  ],
  ["SET a 1, GETEX a EX 5, GETEX a", "set a 1 @0, rmw a 1 @1 until 6, get a @2"],
  ["SETEX a 5 1, GETEX a PERSIST", "set a 1 @0 until 5, rmw a 1 @1"],
  ["INCR a, EXPIRE a 2, DECRBY a 5", "rmw a 8 @0, rmw a 8 @1 until 3, rmw a 8 @2 until 3"],
  ["SADD a x, EXPIRE a 1, SADD a yy", "rmw a 1 @0, rmw a 1 @1 until 2, rmw a 2 @2"],
  ["PING, SETEX a 5 1, GET a", "set a 1 @0 until 5, get a @1"],
])("%s becomes %s", (commands, operations) => {
  expect(listOperations(record(commands)).join(", ")).toBe(operations);
});

const listUntimed = (commands: string) =>
  listOperations(record(commands)).join(", ").replaceAll(/ @\d+/g, "");

test.each([
  ["SET a xx, APPEND a yyy, STRLEN a, EXISTS a b", "set a 2, rmw a 5, get a, get a, get b"],
  ["HSET a f 1 g 22, HSET a f 333, HGET a f, HDEL a g x", "rmw a 5, rmw a 7, get a, rmw a 4"],
  [
    "HSETNX a f 1, HSETNX a f 22, HINCRBY a n 1, HDEL a f n",
    "rmw a 2, rmw a 2, rmw a 11, delete a",
  ],
  ["SADD a x yy x, SREM a x, SMOVE a b yy", "rmw a 3, rmw a 2, delete a, rmw b 2"],
  ["SADD a x y z, SPOP a 2, SINTER a b", "rmw a 3, rmw a 1, get a, get b"],
  ["RPUSH a x yy, LPUSH a zzzz, RPOP a, LPOP a 5", "rmw a 3, rmw a 7, rmw a 5, delete a"],
  ["LPUSH a x yy zzzz, LTRIM a 0 1, LTRIM a -1 9", "rmw a 7, rmw a 6, rmw a 2"],
  ["RPUSH a x yy x x, LREM a -2 x, LPOP a, LSET a -1 zzz", "rmw a 5, rmw a 3, rmw a 2, rmw a 3"],
  ["RPUSH a x yy, LINSERT a BEFORE x zzzz, LPOP a", "rmw a 3, rmw a 7, rmw a 3"],
  [
    "RPUSH a x yy, RPOPLPUSH a b, LMOVE a b LEFT RIGHT",
    "rmw a 3, rmw a 1, rmw b 2, delete a, rmw b 3",
  ],
  ["RPUSH b x yy, BRPOP a b 0, DEL b, RPUSHX b x", "rmw b 3, rmw b 1, delete b, delete b"],
  ["ZADD a 2 x 1 yy, ZINCRBY a 5 yy, ZPOPMIN a", "rmw a 19, rmw a 19, rmw a 10"],
  ["ZADD a 1 x 2 yy 3 zzz, ZREMRANGEBYSCORE a -inf (2, ZREM a yy", "rmw a 30, rmw a 21, rmw a 11"],
  ["ZADD a 3 x 2 yy 1 zzz, ZREMRANGEBYRANK a 0 -2, ZCARD a", "rmw a 30, rmw a 9, get a"],
  ["ZADD a 1 x 2 yy, ZADD a XX GT CH 0 yy 5 z, ZPOPMAX a", "rmw a 19, rmw a 19, rmw a 9"],
  ["SADD a x, DEL a, SADD a yy, FLUSHALL, SADD a zzz", "rmw a 1, delete a, rmw a 2, rmw a 3"],
])("the size of a record is tracked: %s", (commands, operations) => {
  expect(listUntimed(commands)).toBe(operations);
});

test("a key from before the capture is loaded, and may have members that it does not show", () => {
  const commands = "HGETALL a, HSET a f 1, HDEL a f, LPOP b, EXPIRE c 9, INCR d";
  expect(listUntimed(commands)).toBe("get a, rmw a 2, rmw a 2, rmw b, rmw c until 13, rmw d 8");
  expect(record(commands).loaded).toEqual([0, 1, 2]);
  expect(record(commands).notes.join()).toContain("one record per Redis key");
});

test.each([
  ["GET a, SET a 1, GET a, SET a 1", "miss a, set a 1, get a, set a 1", []],
  ["MGET a b, SETEX b 9 1", "get a, miss b, set b 1 until 10", [0]],
  ["GET a, GET a, SET a 1", "get a, miss a, set a 1", [0]],
  ["GET a, GET a, SET a 1, SET a 1", "miss a, miss a, set a 1, set a 1", []],
  ["SETEX a 1 1, GET a, SET a 1", "set a 1 until 1, miss a, set a 1", []],
  [`GET a, ${"PING, ".repeat(9)}SET a 1`, "get a, set a 1", [0]],
  ["GET a, INCR a, SET a 1, GETSET b 1", "get a, rmw a 8, set a 1, get b, set b 1", [0, 1]],
  // The absent twin of `a` would be the other key.
  ["GET a, SET a 1, SET \\xe1 1", "get a, set a 1, set \xe1 1", []],
])("a GET misses if a SET then fills the cache: %s", (commands, operations, loaded) => {
  expect([listUntimed(commands), record(commands).loaded]).toEqual([operations, loaded]);
});

describe("a key", () => {
  test("is unescaped, and so is the size of a value", () => {
    const trace = record(String.raw`SET \x00\xFf\"\\\n\r\t\a\b] \xc3\xa9\"`);
    expect(listOperations(trace)).toEqual(['set \0\xff"\\\n\r\t\x07\b] 3 @0']);
  });

  test("has no padding, which could equal another binary key", () => {
    const trace = record(String.raw`SET a 1, DEL a, GET a, GET a\x00, GET \xe1`);
    expect([[...trace.keySizes], trace.redirected.includes(1)]).toEqual([[1, 2, 1], false]);
  });

  test("differs from the equal key of another database, for any kind of client", () => {
    const lines = [
      '1.0 [0 [::1]:6379] "get" "a"',
      '1.0 [1 unix:/my run/redis.sock] "get" "a"',
      '1.0 [0 lua] "get" "db1:a"',
      '1.0 [12 ?:0] "get" "a"',
    ];
    const keys = ["a", "db1:a", "db0:db1:a", "db12:a"];
    expect(listOperations(parse(`+OK\r\n${lines.map((line) => `+${line}\r\n`).join("")}`))).toEqual(
      keys.map((key) => `get ${key} @0`),
    );
  });
});

describe("a capture from another source", () => {
  const read = (starts: readonly string[]) =>
    parse(starts.map((start) => `${start} "GET" "a"\n`).join(""));

  test.each([
    ...["[ proxy1 ] ", "redis-1  | ", "monitor.log:", "10.0.0.1 [main] ", "[pod/redis-0/redis] "],
    ...["2025-06-15T15:06:40.500000001Z stdout F ", "Jun 15 15:06:40 host redis-cli[7]: "],
    ...["2026-01-05 10:00:00.123 [INFO] ", "[  12.345] app 1.2 [pool-1 thread-2] [INFO] "],
  ])("may have the prefix %j", (prefix) => {
    const text = formatCapture(["SET a 1", "GET a"]).replace(/^(?=.)/gm, prefix);
    const trace = parse(`${text}${prefix}OK\n`);
    expect(listOperations(trace)).toEqual(["set a 1 @0", "get a @1"]);
    expect(trace.notes).toHaveLength(1);
  });

  test.each([
    ["Kvrocks", "ns", ["5.20000", "5.60000"], 40_000],
    ["Kvrocks", "0", ["5.980000", "6.20000", "6.100000"], 120_000],
    ["Dragonfly", "0", ["5.9800006", "6.76", "6.200006"], 40_000],
    ["Redis", "0", ["5.100006", "5.200006"], 100_000],
    ["a script", "0", ["5.25", "5.5", "5.750001"], 500_001],
    ["Pika", "db0", ["5.020000", "5.120000"], 100_000],
  ])("has the times of %s", (_, database, times, lastUs) => {
    const trace = read(times.map((time) => `${time} [${database} 127.0.0.1:1]`));
    expect(trace.timesUs?.at(-1)).toBe(lastUs);
  });

  test.each([
    ["six digits", "", 100_000, 200],
    ["five digits", "", 10_000, 50],
    ["six digits and a prefix", "10:00:00.012 [INFO] ", 100_000, 200],
  ])("may lack leading zeros after many times with %s", (_, prefix, startUs, stepUs) => {
    const starts = Array.from({ length: 5000 }, (_, i) => {
      const us = startUs + i * stepUs;
      return `${prefix}${START_SECONDS + Math.floor(us / 1e6)}.${us % 1e6} [0 127.0.0.1:1]`;
    });
    expect(read(starts).timesUs?.at(-1)).toBe(4999 * stepUs);
  });

  test("keeps the keys of namespaces apart, and may lack the database", () => {
    const clients = ["__namespace h:1", "x h:1", "y h:1", "x h:2", "db2 h:1", "127.0.0.1:1"];
    const keys = ["a", "db1000:a", "db1001:a", "db1000:a", "db2:a", "a"];
    const trace = read(clients.map((client) => `1.0 [${client}]`));
    expect(listOperations(trace)).toEqual(keys.map((key) => `get ${key} @0`));
  });

  test("may have the further escapes of Kvrocks", () => {
    expect(listOperations(record(String.raw`SET a \v\f`))).toEqual(["set a 2 @0"]);
  });
});

test("a note explains the shares if commands with several keys change them", () => {
  expect(record("MGET a b c, SET a 1").notes.join()).toMatch(
    /shares count keys.*; 50 % of the replayed commands are reads/,
  );
  for (const commands of ["MGET a, SET a 1", "MGET a b c, GET a", "GETSET a 1, GET a"]) {
    expect(record(commands).notes.join()).not.toContain("shares count keys");
  }
});

test("other commands are counted by name, and their arguments are never repeated", () => {
  const trace = record("AUTH secret, MULTI, xadd h * a b, XADD h * a b, GET a, secret=1, EXEC");
  expect([trace.format, trace.recordedCount]).toEqual(["Redis MONITOR", 7]);
  expect(trace.notes).toEqual([
    "trace: 75 % of the data commands are left out (3 of 4): XADD 2, (other) 1",
    expect.stringContaining("neither the sizes of reads nor whether they hit"),
  ]);
});

test.each([
  ...["SET b 1 EX x", "SET b 1 EX", "SET b 1 EX 0", "SET b 1 NX XX", "SET b 1 EX 1 PX 1"],
  ...["SET b 1 IFEQ 2", "SET  1", "SET b", "SETEX b -1 1", "MSET b 1 c", "GETEX b EX", "DEL"],
  ...["HSET b f", "HSET b f 1 g", "ZADD b x m", "ZADD b 1", "LPOP b x", "LTRIM b 0", "INCRBY b x"],
  ...["ZREMRANGEBYSCORE b x 1", "LMOVE b c UP LEFT", "RPOPLPUSH b", "SADD b", "HGET", "BLPOP b"],
  ...["EXPIRE a x", "EXPIRE a 1 NX GT", `MGET b ${"k".repeat(70_000)}`],
])("a command with unusable arguments changes nothing: case %#", (command) => {
  const trace = record(`SET a 1, ${command}`);
  expect([listOperations(trace), trace.table.count]).toEqual([["set a 1 @0"], 1]);
  expect([...trace.leftOut.keys()]).toEqual([`${command.split(" ")[0]} (unusable arguments)`]);
});

describe("bad input", () => {
  test.each([
    ['9.0 [0 lua] "AUTH" "secret', "unterminated argument at position 20"],
    ['9.0 [0 lua] "AUTH" secret', "expected a quoted argument at position 20"],
    ['9.0 [0 lua] "AUTH""secret"', "expected a space at position 19"],
    ['9.0 [0 lua] "AUTH" "\\xzzsecret"', "invalid escape sequence at position 21"],
    ["AUTH secret", "expected MONITOR output such as"],
  ])("%s is named by its line, but not quoted", (line, message) => {
    const read = () => parse(`${formatCapture(["GET a"])}${line}\n`);
    expect(read).toThrow(`line 3: ${message}`);
    expect(read).not.toThrow("secret");
  });

  test("a capture that is cut off anywhere in its last line loses only that line", () => {
    const text = formatCapture(["GET a", "SET b \\xff EX 5"]);
    for (let end = text.lastIndexOf("\n", text.length - 2) + 2; end < text.length; end++) {
      const trace = parse(text.slice(0, end));
      expect(listOperations(trace)).toEqual(["get a @0"]);
      expect(trace.notes[0]).toMatch(/line 3 is left out, because the file is cut off/);
    }
  });

  test.each([
    ["OK\n", "MONITOR recorded no command"],
    ["OK\n1700000000.00", "line 2 is left out"],
    [formatCapture(["XLEN h"]), "100 % of the data commands are left out (1 of 1): XLEN 1"],
    [formatCapture(["PING"]), "no command on data"],
    ['"OK"\n"1.0 [0 lua] \\"AUTH\\" \\"secret\\""\n', "record it again without --csv"],
  ])("%j has no operations", (text, message) => {
    expect(() => parse(text)).toThrow(message);
  });

  test("time that runs backwards is raised if the step is tiny, and is unusable otherwise", () => {
    const read = (time: string) => parse(`5.0 [0 lua] "GET" "a"\n${time} [0 lua] "GET" "b"\n`);
    expect(listOperations(read("4.999"))).toEqual(["get a @0", "get b @0"]);
    expect(read("4.999").notes.at(-1)).toMatch(/backwards by up to 1 ms .* first on line 2/);
    expect(listOperations(read("4.5"))).toEqual(["get a", "get b"]);
    expect(read("4.5").timeProblem).toMatch(/^time runs backwards by 500 ms on line 2; sort/);
  });
});

test("fuzzed input is either rejected or yields a consistent trace", () => {
  const commands = ["EXPIRE b 5", "SET a \\x00 NX PX 9", "MGET a b", "GETEX a EX 3", "DEL b"];
  commands.push("ZADD z 1 m", "ZREMRANGEBYRANK z 0 1", "RPUSH l x y", "LMOVE l m LEFT LEFT");
  fuzz({
    samples: [Buffer.from(formatCapture(commands))],
    rejectionCodes: ["WORKLOAD_VALUE"],
    accepts(input) {
      const { keys, table, timesUs, expiresUs, timeProblem } = parseTrace(input);
      assert(new Set(keys).size === table.count);
      assert((timesUs === undefined) === (timeProblem !== undefined));
      assert(timesUs?.every((us, i) => (i === 0 ? us === 0 : us >= timesUs[i - 1]!)) ?? true);
      assert(expiresUs?.every((us, i) => us === 0 || us >= timesUs![i]!) ?? true);
      return true;
    },
  });
});

test("a model keeps read-modify-writes, and the share that is left out", () => {
  const commands = Array.from({ length: 100 }, (_, i) => `SADD s${i % 7} m${i}, SCARD s${i % 5}`);
  const trace = record(`${commands.join(", ")}${", XLEN x".repeat(50)}, PING`);
  const drawn = generateTrace(parseModel(formatModel(fitModel(trace))), {
    operations: 1000,
    seed: 1,
  });
  const modified = drawn.kinds.filter((kind) => kind === OperationKind.readModifyWrite);
  expect(modified.length / 1000).toBeCloseTo(0.5, 1);
  expect(drawn.leftOutShare).toBe(0.2);
  expect(describeTrace(trace).mix).toMatchObject({ get: 100, set: 0, readModifyWrite: 100 });
});
