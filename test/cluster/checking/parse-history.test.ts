import { describe, expect, test } from "vitest";
import { EdnKeyword, EdnMap, readEdn } from "../../../cluster/checking/edn.ts";
import { fuzz } from "../../support/fuzz.ts";
import {
  catchHistoryError,
  checkIndependentKeys,
  formatJepsenLog,
  isTextLinearizable,
  PARSE_ERROR_CODES,
  parseAndValidateHistory,
} from "./history-text.ts";

const formatEdn = (...events: string[]) => events.map((event) => `{${event}}`).join("\n");
const formatJsonl = (...events: object[]) =>
  events.map((event) => JSON.stringify(event)).join("\n");

describe("edn", () => {
  test("parses numbers, literals, strings, keywords, sets and tagged values", () => {
    const text =
      '(1 -2.5 3N 12345678901234567890) [nil true false] "a\\n\\u0041\\"" :a/b #{1} #x 5';
    const [list, vector, string, keyword, set, tagged] = readEdn(text);
    expect(list).toEqual([1, -2.5, 3, "12345678901234567890"]);
    expect(vector).toEqual([null, true, false]);
    expect(string).toBe('a\nA"');
    expect(keyword).toEqual(new EdnKeyword("a/b"));
    expect([set, tagged]).toEqual([[1], 5]);
  });

  test("maps record their line; comments, commas and discarded forms are skipped", () => {
    const [map] = readEdn("; {:no 1}\n\n{:a 1, :b #_ [2 {}] {:c nil}, 5 6} ; end");
    expect(map).toBeInstanceOf(EdnMap);
    const { line, entries } = map as EdnMap;
    expect(line).toBe(3);
    const [, after] = readEdn('"two\nlines" {:a 1}');
    expect((after as EdnMap).line).toBe(2);
    expect([...entries.keys()]).toEqual(["a", "b"]);
    expect((entries.get("b") as EdnMap).entries.get("c")).toBeNull();
  });

  test.each([
    ["[1 2", 1, "unexpected end of input"],
    ['{:a\n "b', 2, "unexpected end of input"],
    ["[1}", 1, "unexpected character"],
    ["\n]", 2, "unexpected character"],
    ["{:a}", 1, "has no value"],
    ["[1 %%]", 1, "is not a valid edn value"],
    ['"\\q"', 1, "unknown escape"],
    ["#_", 1, "expected a value"],
    ["[".repeat(100_000), 1, "nested more than"],
  ])("rejects %.20j", (text, line, message) => {
    const error = catchHistoryError(text, "edn");
    expect(error).toMatchObject({ code: "HISTORY_SYNTAX", line });
    expect(error.message).toContain(message);
  });

  const write = ":process 0 :type :invoke :f :write :value 1";
  const written = ":process 0 :type :ok :f :write :value 1";
  const read = ":process 1 :type :invoke :f :read :value nil";
  const emptyResult = ":process 1 :type :ok :f :read :value nil";

  test("a history may be a vector, a list or a bare sequence of events", () => {
    const events = formatEdn(write, written, read, emptyResult);
    for (const text of [events, `[${events}]`, `(${events})`, `; a history\n[${events}]`]) {
      expect(isTextLinearizable(text, "edn")).toBe(false);
    }
    expect(isTextLinearizable("[]", "edn")).toBe(true);
  });

  test("extra keys and the nemesis are ignored", () => {
    const nemesis = ':process :nemesis, :type :info, :f :start, :value "cut"';
    const events = formatEdn(
      nemesis,
      `${write} :time 5 :error [:x]`,
      nemesis,
      written,
      read,
      emptyResult,
    );
    expect(isTextLinearizable(events, "edn")).toBe(false);
  });

  test("a failed operation has no effect, and an unfinished one may take effect", () => {
    const failed = ":process 0 :type :fail :f :write :value 1";
    const seen = ":process 1 :type :ok :f :read :value 1";
    expect(isTextLinearizable(formatEdn(write, failed, read, emptyResult), "edn")).toBe(true);
    expect(isTextLinearizable(formatEdn(write, failed, read, seen), "edn")).toBe(false);
    expect(isTextLinearizable(formatEdn(write, read, seen), "edn")).toBe(true);
    expect(isTextLinearizable(formatEdn(write, read, emptyResult, read, seen), "edn")).toBe(true);
    const cas = ":process 0 :type :invoke :f :cas :value [nil 2]";
    const casFailed = ":process 0 :type :fail :f :cas :value [nil 2]";
    expect(isTextLinearizable(formatEdn(cas, casFailed), "edn")).toBe(true);
  });

  test("a number and a string with the same digits are different values", () => {
    const text = ':process 1 :type :ok :f :read :value "1"';
    expect(isTextLinearizable(formatEdn(write, written, read, text), "edn")).toBe(false);
  });

  test("the kv-append model appends to a separate string for each key", () => {
    const append = (key: string, type: string) =>
      `:process 0 :type ${type} :f :append :key "${key}" :value "a"`;
    const get = (type: string, value: string) =>
      `:process 1 :type ${type} :f :get :key "k" :value ${value}`;
    const both = [append("k", ":invoke"), append("k", ":ok")];
    const finishRead = (value: string) =>
      formatEdn(...both, ...both, get(":invoke", "nil"), get(":ok", value));
    expect(isTextLinearizable(finishRead('"aa"'), "edn", "kv-append")).toBe(true);
    expect(isTextLinearizable(finishRead('"a"'), "edn", "kv-append")).toBe(false);
    const other = [append("m", ":invoke"), append("m", ":ok")];
    const oneAppendPerKey = formatEdn(...both, ...other, get(":invoke", "nil"), get(":ok", '"a"'));
    expect(isTextLinearizable(oneAppendPerKey, "edn", "kv-append")).toBe(true);
    expect(
      isTextLinearizable(formatEdn(get(":invoke", "nil"), get(":ok", "nil")), "edn", "kv-append"),
    ).toBe(true);
  });

  test("a mutex is initially unlocked", () => {
    const formatEvent = (process: number, type: string, f: string) =>
      `:process ${process} :type ${type} :f ${f} :value nil`;
    const acquire = (p: number) => [
      formatEvent(p, ":invoke", ":acquire"),
      formatEvent(p, ":ok", ":acquire"),
    ];
    const release = (p: number) => [
      formatEvent(p, ":invoke", ":release"),
      formatEvent(p, ":ok", ":release"),
    ];
    expect(
      isTextLinearizable(formatEdn(...acquire(0), ...release(0), ...acquire(1)), "edn", "mutex"),
    ).toBe(true);
    expect(isTextLinearizable(formatEdn(...acquire(0), ...acquire(1)), "edn", "mutex")).toBe(false);
    expect(isTextLinearizable(formatEdn(...release(0)), "edn", "mutex")).toBe(false);
    const unknown = [formatEvent(0, ":invoke", ":release"), formatEvent(0, ":info", ":release")];
    expect(
      isTextLinearizable(formatEdn(...acquire(0), ...unknown, ...acquire(1)), "edn", "mutex"),
    ).toBe(true);
  });

  test("fields that are not checked may contain anything that Clojure prints", () => {
    const others =
      String.raw`[##NaN \a \newline \( 1/2 0x1b2c sym/bol -> #'a/b #"\d\"" #<Foo bar@1f>] ` +
      '#object[java.lang.Object 0x1b "x"] {:via [{:type clojure.lang.ExceptionInfo}]}';
    const exception = `:exception {:a [${others}]}`;
    const failed = `:process 0 :type :info :f :write :value [:no ${others}] ${exception}`;
    expect(isTextLinearizable(formatEdn(write, failed, read, emptyResult), "edn")).toBe(true);
    const seen = ":process 1 :type :ok :f :read :value 1";
    expect(
      isTextLinearizable(`#jepsen.history.Op{${write}} ${formatEdn(failed, read, seen)}`, "edn"),
    ).toBe(true);
    const symbol = catchHistoryError(
      formatEdn(":process 0 :type :invoke :f :write :value ##NaN"),
      "edn",
    );
    expect(symbol).toMatchObject({ code: "HISTORY_VALUE", line: 1 });
  });

  test("with the independent option, each key of a [key value] pair is a register", () => {
    const createEvent = (type: string, f: string, value: string) =>
      `:process 0 :type ${type} :f ${f} :value ${value}`;
    const createWrite = (key: string) => [
      createEvent(":invoke", ":write", `[${key} 1]`),
      createEvent(":ok", ":write", `[${key} 1]`),
    ];
    const createRead = (key: string, value: string) => [
      createEvent(":invoke", ":read", `[${key} nil]`),
      createEvent(":ok", ":read", `[${key} ${value}]`),
    ];
    const good = checkIndependentKeys(
      formatEdn(...createWrite("3"), ...createRead("4", "nil"), ...createRead("3", "1")),
      "edn",
    );
    expect(good.linearizable).toBe(true);
    const bad = checkIndependentKeys(
      formatEdn(...createWrite("3"), ...createRead('"3"', "nil"), ...createRead("3", "nil")),
      "edn",
    );
    expect(bad).toMatchObject({ linearizable: false, violations: [{ key: "3" }] });
    const cas = [
      createEvent(":invoke", ":cas", "[3 [1 2]]"),
      createEvent(":info", ":cas", ":lost"),
    ];
    const after = checkIndependentKeys(
      formatEdn(...createWrite("3"), ...cas, ...createRead("3", "2")),
      "edn",
    );
    expect(after.linearizable).toBe(true);
    expect(() =>
      checkIndependentKeys(formatEdn(createEvent(":invoke", ":write", "1")), "edn"),
    ).toThrow("[key value]");
    const flat = [createEvent(":invoke", ":cas", "[3 1 2]"), createEvent(":ok", ":cas", "[3 1 2]")];
    const checkFinalRead = (value: string) =>
      checkIndependentKeys(
        formatEdn(...createWrite("3"), ...flat, ...createRead("3", value)),
        "edn",
      );
    expect(checkFinalRead("2").linearizable).toBe(true);
    expect(checkFinalRead("1").linearizable).toBe(false);
    expect(() =>
      checkIndependentKeys(formatEdn(createEvent(":invoke", ":write", "[3 1 2]")), "edn"),
    ).toThrow("[key value]");
  });

  test.each([
    [formatEdn(":process 0 :type :invoke :f :frob"), "HISTORY_OPERATION", 1],
    [formatEdn(write, ":process 0 :type :done :f :write :value 1"), "HISTORY_OPERATION", 2],
    [formatEdn(written), "HISTORY_COMPLETION", 1],
    [formatEdn(write, written, written), "HISTORY_COMPLETION", 3],
    [formatEdn(write, ":process 0 :type :ok :f :read :value 1"), "HISTORY_COMPLETION", 2],
    [formatEdn(write, write), "HISTORY_BUSY", 2],
    [formatEdn(":process 0 :type :invoke :f :write"), "HISTORY_VALUE", 1],
    [formatEdn(read, ":process 1 :type :ok :f :read"), "HISTORY_VALUE", 2],
    [formatEdn(":process 0 :type :invoke :f :cas :value 1"), "HISTORY_VALUE", 1],
    [formatEdn(":process 0 :type :invoke :f :write :value [1 2]"), "HISTORY_VALUE", 1],
    [formatEdn(":process 0 :type :invoke :f :write :value [1 2 3]"), "HISTORY_VALUE", 1],
    [formatEdn(":process 0 :type :invoke :f :write :value {:a 1}"), "HISTORY_VALUE", 1],
    [formatEdn(":type :invoke :f :write :value 1"), "HISTORY_VALUE", 1],
    [formatEdn(":process 0.5 :type :invoke :f :write :value 1"), "HISTORY_VALUE", 1],
    [formatEdn(":process 0 :type :invoke :f :append :value 1"), "HISTORY_MODEL", 1],
    [formatEdn(":process 0 :type :invoke :f :acquire"), "HISTORY_MODEL", 1],
    ["[1]", "HISTORY_SYNTAX", 1],
    ["", "HISTORY_EMPTY", 1],
    ["; nothing", "HISTORY_EMPTY", 1],
  ])("rejects %.80j", (text, code, line) => {
    expect(catchHistoryError(text, "edn")).toMatchObject({ code, line });
  });
});

describe("jsonl", () => {
  const createEvent = (index: number, rest: object) => ({
    index,
    time: index,
    process: 0,
    key: "x",
    ...rest,
  });
  const write = createEvent(0, { type: "invoke", f: "put", value: "1" });
  const written = createEvent(1, { type: "ok", f: "put", value: "1" });
  const read = createEvent(2, { type: "invoke", f: "get" });

  /**
   * Formats an event from `time:value`, keeping all digits of numbers that a double cannot
   * represent.
   */
  const formatLargeNumberEvent = (text: string) => {
    const [time, value] = text.split(":");
    const f = value!.startsWith("[") ? "cas" : "put";
    return `{"time":${time},"process":0,"type":"invoke","f":"${f}","key":"x","value":${value}}`;
  };

  test("a read may return a value, a single sibling, or nothing", () => {
    const finishRead = (rest: object) =>
      formatJsonl(write, written, read, createEvent(3, { type: "ok", f: "get", ...rest }));
    expect(isTextLinearizable(finishRead({ value: "1" }), "jsonl")).toBe(true);
    expect(isTextLinearizable(finishRead({ siblings: ["1"], ctxOut: "c" }), "jsonl")).toBe(true);
    expect(isTextLinearizable(`\ufeff${finishRead({ value: "1" })}\n\n`, "jsonl")).toBe(true);
    expect(isTextLinearizable(finishRead({ value: null }), "jsonl")).toBe(false);
    expect(isTextLinearizable(finishRead({ siblings: [] }), "jsonl")).toBe(false);
    expect(catchHistoryError(finishRead({ siblings: ["1", "2"] }), "jsonl")).toMatchObject({
      code: "HISTORY_MODEL",
    });
    expect(catchHistoryError(finishRead({}), "jsonl")).toMatchObject({
      code: "HISTORY_VALUE",
      line: 4,
    });
  });

  test("the error for an event without a process names the missing field", () => {
    const text = '{"client":1,"op":"set","key":"x","value":1}';
    expect(catchHistoryError(text, "jsonl").message).toContain('the event has no "process"; add');
  });

  test.each([
    [formatJsonl(createEvent(0, { type: "invoke", f: "frob" })), "HISTORY_OPERATION", 1],
    [formatJsonl(createEvent(0, { type: "end", f: "get" })), "HISTORY_OPERATION", 1],
    [formatJsonl(written), "HISTORY_COMPLETION", 1],
    [formatJsonl(write, written, written), "HISTORY_COMPLETION", 3],
    [formatJsonl(write, { ...written, key: "y" }), "HISTORY_COMPLETION", 2],
    [formatJsonl(write, { ...written, value: "2" }), "HISTORY_COMPLETION", 2],
    [formatJsonl(write, read), "HISTORY_BUSY", 2],
    [formatJsonl(write, createEvent(1, { type: "info", f: "put" }), read), "HISTORY_BUSY", 3],
    [formatJsonl(createEvent(5, { type: "invoke", f: "get" }), written), "HISTORY_ORDER", 2],
    [formatJsonl(createEvent(0, { type: "invoke", f: "put" })), "HISTORY_VALUE", 1],
    [
      formatJsonl(createEvent(0, { type: "invoke", f: "put", value: ["a", "b"] })),
      "HISTORY_VALUE",
      1,
    ],
    [formatJsonl(createEvent(0, { type: "invoke", f: "put", value: {} })), "HISTORY_VALUE", 1],
    [formatJsonl(createEvent(0, { type: "invoke", f: "get", process: "a" })), "HISTORY_VALUE", 1],
    [formatJsonl(createEvent(0, { type: "invoke", f: "get", key: [3] })), "HISTORY_VALUE", 1],
    [formatJsonl({ ...write, key: "3" }, { ...written, key: 3 }), "HISTORY_VALUE", 2],
    [formatJsonl(createEvent(0, { type: "invoke", f: "get", siblings: 3 })), "HISTORY_VALUE", 1],
    // JSON.parse rounds such numbers, so distinct values could compare equal.
    [
      `${formatJsonl(write, written)}\n${formatLargeNumberEvent("2:9007199254740993")}`,
      "HISTORY_VALUE",
      3,
    ],
    [formatLargeNumberEvent("0:[1,9007199254740993]"), "HISTORY_VALUE", 1],
    [
      formatJsonl(createEvent(0, { type: "invoke", f: "get", process: 2 ** 53 })),
      "HISTORY_VALUE",
      1,
    ],
    [`${formatJsonl(write, written)}\n{"index":2,"ti`, "HISTORY_SYNTAX", 3],
    ["[]", "HISTORY_EMPTY", 1],
    [`[\n\n${JSON.stringify(write)},\n`, "HISTORY_SYNTAX", 4],
    [`[${JSON.stringify(write)}]\nmore`, "HISTORY_SYNTAX", 1],
    [JSON.stringify([write, createEvent(1, { f: "frob" })], null, 2), "HISTORY_VALUE", 11],
    ["\n\n", "HISTORY_EMPTY", 1],
  ])("rejects %.80j", (text, code, line) => {
    expect(catchHistoryError(text, "jsonl")).toMatchObject({ code, line });
  });

  test("accepts a JSON array in any layout, with numeric keys and nemesis events", () => {
    const key = 3;
    const kill = { process: "nemesis", type: "info", f: "kill", value: ["n1", { a: "]" }] };
    const finishRead = (value: string) => createEvent(3, { key, type: "ok", f: "get", value });
    const events = [{ ...write, key }, kill, { ...written, key }, { ...read, key }];
    for (const space of [0, 2]) {
      expect(
        isTextLinearizable(JSON.stringify([...events, finishRead("1")], null, space), "jsonl"),
      ).toBe(true);
      expect(
        isTextLinearizable(JSON.stringify([...events, finishRead("2")], null, space), "jsonl"),
      ).toBe(false);
    }
  });

  test("arbitrary text is either parsed as a history or rejected", () => {
    const cas = { type: "invoke", f: "cas", value: [null, 2.5] };
    const siblings = { type: "ok", f: "get", siblings: ["1"], ctxOut: "c" };
    fuzz({
      samples: [
        Buffer.from(
          formatJsonl(write, written, read, createEvent(3, siblings), createEvent(4, cas)),
        ),
        Buffer.from(JSON.stringify([write, written, { ...read, key: 5 }], null, 1)),
      ],
      rejectionCodes: PARSE_ERROR_CODES,
      accepts: (input) => parseAndValidateHistory(input, "jsonl"),
    });
  });
});

test("error messages include the line number and advice", () => {
  const errors = [
    catchHistoryError(formatEdn(":process 0 :type :invoke :f :frob"), "edn"),
    catchHistoryError(formatJepsenLog("0 :ok :write 1"), "jepsen-log"),
    catchHistoryError(formatJepsenLog("0 :invoke :acquire nil"), "jepsen-log"),
  ];
  expect(errors.map(({ message }) => message)).toEqual([
    'line 1: unknown operation "frob", expected one of read, get, write, put, delete, cas, ' +
      "append, acquire, release, add; correct it, or remove the event",
    "line 1: process 0 completes a write (ok) that it never invoked; add the invocation",
    "line 1: the cas-register model does not support acquire, only read, write, cas; use " +
      "another --model (mutex)",
  ]);
});
