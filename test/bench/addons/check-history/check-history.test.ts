import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { cli } from "../../cli/run-cli.ts";

let dir = "";
beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-history-"));
});
afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function file(name: string, text: string): string {
  const filePath = path.join(dir, name);
  fs.writeFileSync(filePath, text);
  return filePath;
}

/** Returns an EDN history in which process 0 writes 1, and then process 1 reads `value`. */
const buildReadAfterWrite = (value: string) => `
[{:process 0 :type :invoke :f :write :value 1}
 {:process 0 :type :ok :f :write :value 1}
 {:process 1 :type :invoke :f :read :value nil}
 {:process 1 :type :ok :f :read :value ${value}}]`;
const FLAGS = ["--model", "register", "--format", "edn"];

describe("check-history", () => {
  test("prints JSON for one file, and exits with 0 if it is linearizable, else 1", async () => {
    const good = await cli(
      "check-history",
      file("good.edn", buildReadAfterWrite("1")),
      ...FLAGS,
      "--json",
    );
    expect(good).toMatchObject({ exit: 0, err: "" });
    const document = JSON.parse(good.out);
    expect(document).toMatchObject({ linearizable: true, operations: 2, violations: [] });
    expect(document.milliseconds).toBeGreaterThanOrEqual(0);
    const bad = await cli(
      "check-history",
      file("bad.edn", buildReadAfterWrite("nil")),
      ...FLAGS,
      "--json",
    );
    expect(bad.exit).toBe(1);
    expect(JSON.parse(bad.out)).toMatchObject({
      linearizable: false,
      violations: [{ key: "", events: [2, 3, 4, 5] }],
    });
    expect(bad.err).toBe("ringbench: the history is not linearizable\n");
  });

  test("lists the results of several files in order, and exits with 1 on a violation", async () => {
    const files = [
      file("a.edn", buildReadAfterWrite("1")),
      file("b.edn", buildReadAfterWrite("2")),
    ];
    const { exit, out } = await cli("check-history", ...files, ...FLAGS, "--json");
    expect(exit).toBe(1);
    expect(JSON.parse(out).results).toMatchObject([
      { file: files[0], linearizable: true, operations: 2 },
      { file: files[1], linearizable: false, operations: 2 },
    ]);
  });

  test("still reports the verdicts of the other files when a file is invalid", async () => {
    const good = file("good2.edn", buildReadAfterWrite("1"));
    const files = [good, file("none.edn", "[1]"), path.join(dir, "nowhere"), good];
    const { exit, out, err } = await cli("check-history", ...files, ...FLAGS, "--json");
    expect(exit).toBe(64);
    const { results, refused, partial } = JSON.parse(out);
    expect(results).toHaveLength(2);
    expect(refused.map((entry: { file: string }) => entry.file)).toEqual(files.slice(1, 3));
    expect(partial).toBeUndefined();
    expect(err.trim().split("\n")).toHaveLength(2);
    const text = await cli("check-history", ...files, ...FLAGS);
    expect(text.exit).toBe(64);
    expect(text.out.match(/good2\.edn: linearizable/g)).toHaveLength(2);
  });

  test("infers the format from the file extension", async () => {
    const name = file("named.edn", buildReadAfterWrite("1"));
    expect(await cli("check-history", name, "--model", "register")).toMatchObject({ exit: 0 });
    const event = { process: 0, f: "read", value: null };
    const events = ["invoke", "ok"].map((type) => ({ ...event, type }));
    const array = file("named.JSON", JSON.stringify(events));
    const { exit, err } = await cli("check-history", array, "--model", "register");
    expect({ exit, err }).toEqual({ exit: 0, err: "" });
  });

  test("suggests the right --format when the content looks like another format", async () => {
    const flags = ["--model", "register", "--format"];
    const name = file("other.edn", buildReadAfterWrite("1"));
    expect((await cli("check-history", name, ...flags, "jsonl")).err).toContain("--format edn?");
    const log = file("other.log", "INFO  jepsen.util - 0 :invoke :read nil\n");
    expect((await cli("check-history", log, ...flags, "edn")).err).toContain("jepsen-log?");
    const lines = file("other.jsonl", '{"process": 0}\n');
    expect((await cli("check-history", lines, ...flags, "jepsen-log")).err).toContain("jsonl?");
  });

  test("accepts --independent only for formats without keys", async () => {
    const pair = "{:process 0 :type :invoke :f :write :value [1 2]}";
    const name = file("pair.edn", pair);
    expect((await cli("check-history", name, ...FLAGS)).err).toContain("--independent");
    expect((await cli("check-history", name, ...FLAGS, "--independent")).exit).toBe(0);
    const flags = ["--model", "register", "--format", "jsonl", "--independent"];
    expect((await cli("check-history", name, ...flags)).exit).toBe(64);
  });

  test("--initial sets the initial value of every object, in the syntax of the file", async () => {
    const buildRead = (value: string) =>
      `{:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value ${value}}`;
    const checkWithInitial = async (value: string, ...flags: string[]) =>
      await cli(
        "check-history",
        file("initial.edn", buildRead(value)),
        ...FLAGS,
        "--initial",
        ...flags,
      );
    expect((await checkWithInitial("0", "0")).exit).toBe(0);
    expect((await checkWithInitial("1", "0")).exit).toBe(1);
    expect((await checkWithInitial('"a"', '"a"')).exit).toBe(0);
    expect((await checkWithInitial(":a", ":a")).exit).toBe(0);
    expect((await checkWithInitial("nil", "nil")).exit).toBe(0);
    const quotes = await checkWithInitial('"0"', "0");
    expect(quotes).toMatchObject({ exit: 64, out: "" });
    expect(quotes.err).toContain('number 0 (--initial) never equals the string "0" (line 1)');
    expect((await checkWithInitial("0", '"0"')).err).toContain(
      "number 0 (line 1) never equals the string",
    );
    const line =
      '{"process":0,"type":"invoke","f":"get"}\n{"process":0,"type":"ok","f":"get","value":"0"}';
    const lines = file("initial.jsonl", line);
    const flags = ["--model", "register", "--format", "jsonl", "--initial"];
    expect((await cli("check-history", lines, ...flags, '"0"')).exit).toBe(0);
    expect((await cli("check-history", lines, ...flags, "null")).exit).toBe(1);
    expect((await cli("check-history", lines, ...flags, "0")).exit).toBe(64);
  });

  test('rejects a history that mixes 1 and "1", instead of reporting a violation', async () => {
    const mixed = await cli(
      "check-history",
      file("mixed.edn", buildReadAfterWrite('"1"')),
      ...FLAGS,
    );
    expect(mixed).toMatchObject({ exit: 64, out: "" });
    expect(mixed.err).toContain('the number 1 (line 2) never equals the string "1" (line 5)');
    expect(
      (await cli("check-history", file("two.edn", buildReadAfterWrite("2")), ...FLAGS)).exit,
    ).toBe(1);
  });

  test.each([
    ["register", "edn", "abc", `--initial '"abc"'`],
    ["register", "edn", "1 2", "is not a valid edn value"],
    ["register", "jsonl", "nil", "false, null, or a quoted string"],
    ["register", "jsonl", "9007199254740993", "is not a valid jsonl value"],
    ["kv-append", "edn", "0", "the initial value of a kv-append must be a string, got 0"],
    ["mutex", "edn", '"held"', "a mutex cannot have an initial value; it always starts free"],
  ])("a %s model in %s format rejects --initial %s", async (model, format, initial, message) => {
    const flags = ["--model", model, "--format", format, "--initial", initial];
    const { exit, err } = await cli("check-history", file("none.in", "[]"), ...flags);
    expect(exit).toBe(64);
    expect(err).toContain(message);
  });

  test("a failed cas with an unrecognised error counts as never executed", async () => {
    const lines = (error: string) =>
      `0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :cas [1 2]\n1 :fail :cas [1 2]${error}`;
    const flags = ["--model", "cas-register", "--format", "jepsen-log"];
    const odd = file("odd.txt", lines(" :whatever"));
    const text = await cli("check-history", odd, ...flags);
    expect(text.exit).toBe(0);
    expect(text.out).toContain(
      "1 failed cas operation has an unrecognised error: it counts as never executed",
    );
    const { out } = await cli("check-history", odd, ...flags, "--json");
    expect(JSON.parse(out)).toMatchObject({ linearizable: true, unknownErrors: 1 });
    const known = file("known.txt", lines(" :connection-refused"));
    const quiet = await cli("check-history", known, ...flags);
    expect(quiet).toMatchObject({ exit: 0 });
    expect(quiet.out).not.toContain("unrecognised");
    expect((await cli("check-history", file("plain.txt", lines("")), ...flags)).exit).toBe(1);
  });

  test("the text output shows the violating operation and the operations before it", async () => {
    const { exit, out } = await cli(
      "check-history",
      file("c.edn", buildReadAfterWrite("nil")),
      ...FLAGS,
    );
    expect(exit).toBe(1);
    expect(out).toMatch(/c\.edn: NOT linearizable, 2 operations, \d+\.\d ms\n/);
    expect(out).toContain(
      "no valid order of the operations includes line 4-5: process 1 read nil\n",
    );
    expect(out).toContain("its last operations are:\n    line 2-3: process 0 write 1\n");
  });

  test("exits with 2 and no verdict when --max-states is reached", async () => {
    // When a value is written twice, the checker must search for the write that a read observed.
    const twice = "{:process 2 :type :invoke :f :write :value 1}";
    const name = file("d.edn", `${buildReadAfterWrite("1")}\n${twice}`);
    const { exit, out, err } = await cli(
      "check-history",
      name,
      ...FLAGS,
      "--max-states",
      "1",
      "--json",
    );
    expect(exit).toBe(2);
    expect(JSON.parse(out)).toMatchObject({ linearizable: "unknown", undecided: [""] });
    expect(err).toContain("undecided: raise --max-states above 1");
  });

  test.each([
    [
      "a completion without an invocation",
      "{:process 0 :type :ok :f :read :value 1}",
      FLAGS,
      "bad.in, line 1: process 0 completes a read",
    ],
    [
      "an operation of another model",
      "{:process 0 :type :invoke :f :cas :value [1 2]}",
      FLAGS,
      "HISTORY_MODEL",
    ],
    [
      "an unknown model",
      "[]",
      ["--model", "regster", "--format", "edn"],
      "expected one of register, ",
    ],
    [
      "an unknown format",
      "[]",
      ["--model", "mutex", "--format", "json"],
      "expected one of jepsen-log, ",
    ],
    ["a missing --model", "[]", ["--format", "edn"], "requires --model, one of register"],
    ["a missing --format", "[]", ["--model", "mutex"], "requires --format, one of jepsen-log"],
    ["--max-states 0", "[]", [...FLAGS, "--max-states", "0"], "must be at least 1"],
  ])("rejects %s with a one-line error and exit code 64", async (_, text, flags, message) => {
    const { exit, out, err } = await cli("check-history", file("bad.in", text), ...flags, "--json");
    expect({ exit, out }).toEqual({ exit: 64, out: "" });
    expect(err).toContain(message);
    expect(err.trim().split("\n")).toHaveLength(1);
  });

  test("rejects a missing file argument and a nonexistent file", async () => {
    expect(await cli("check-history", ...FLAGS)).toMatchObject({ exit: 64 });
    const { exit, err } = await cli("check-history", path.join(dir, "nowhere"), ...FLAGS);
    expect(exit).toBe(64);
    expect(err).toContain("no such file");
  });

  test("--help has an example, --schema describes the document", async () => {
    expect((await cli("check-history", "--help")).out).toContain("$ ringbench check-history");
    const { exit, out } = await cli("check-history", "--schema");
    expect(exit).toBe(0);
    expect(out).toContain('"linearizable"');
  });
});
