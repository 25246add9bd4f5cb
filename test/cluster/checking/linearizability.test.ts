import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import {
  checkLinearizability,
  checkRecordedHistory,
} from "../../../cluster/checking/linearizability.ts";
import type { ModelName } from "../../../cluster/checking/models.ts";
import {
  type OperationName,
  type RecordedEvent,
  type RecordedHistory,
  toRecordedOperations,
} from "../../../cluster/checking/operation.ts";
import { type HistoryFormat, parseHistory } from "../../../cluster/checking/parse-history.ts";
import { findRegisterContradiction } from "../../../cluster/checking/zones.ts";
import { Random } from "../../../workloads/random.ts";
import { isLinearizableByBruteForce } from "./brute-force.ts";
import { parseCompactHistory } from "./compact-history.ts";
import { generateLinearizableHistory, type HistoryFault, injectHistoryFault } from "./generate.ts";

const NIGHTLY = process.env.RINGBENCH_NIGHTLY === "1";
const vectorsDir = process.env.RINGBENCH_VECTORS;

/** Checks a history written in the notation that compact-history.ts defines. */
function checkCompactHistory(text: string, model: ModelName = "cas-register") {
  return checkLinearizability(parseCompactHistory(text), { model }).linearizable;
}

describe("small histories", () => {
  test.each([
    ["accepts an empty read before any write", "a?get:x a!", true],
    ["accepts a read of the preceding write", "a?put:x=1 a! a?get:x a!=1", true],
    ["rejects a stale read", "a?put:x=1 a! a?put:x=2 a! a?get:x a!=1", false],
    ["accepts a read that sees a concurrent write", "a?put:x=1 b?get:x b!=1 a!", true],
    ["accepts a read that misses a concurrent write", "a?put:x=1 b?get:x b! a!", true],
    [
      "rejects reads of the new and then the old value during a write",
      "a?put:x=1 b?get:x b!=1 b?get:x b! a!",
      false,
    ],
    // Porcupine's two register examples, which differ only in when the last read begins.
    [
      "accepts overlapping reads of the new and old value",
      "a?put:x=1 b?get:x c?get:x c! b!=1 a!",
      true,
    ],
    [
      "rejects sequential reads of the new and old value",
      "a?put:x=1 b?get:x b!=1 c?get:x c! a!",
      false,
    ],
    ["accepts a write of unknown outcome that is seen", "a?put:x=1 a~ b?get:x b!=1", true],
    ["accepts a write of unknown outcome that is not seen", "a?put:x=1 a~ b?get:x b!", true],
    [
      "accepts a write of unknown outcome that is seen late",
      "a?put:x=1 a~ b?get:x b! b?get:x b!=1",
      true,
    ],
    [
      "rejects a write of unknown outcome that is seen and then vanishes",
      "a?put:x=1 a~ b?get:x b!=1 b?get:x b!",
      false,
    ],
    [
      "treats an unfinished write as having an unknown outcome",
      "a?put:x=1 b?get:x b!=1 b?get:x b!=1",
      true,
    ],
    ["rejects a read of a failed write", "a?put:x=1 a- b?get:x b!=1", false],
    ["accepts an empty read after a delete", "a?put:x=1 a! a?delete:x a! a?get:x a!", true],
    ["rejects a read of a deleted value", "a?put:x=1 a! a?delete:x a! a?get:x a!=1", false],
    ["accepts a cas that matches", "a?put:x=1 a! a?cas:x=1,2 a! a?get:x a!=2", true],
    ["rejects a successful cas that cannot have matched", "a?put:x=1 a! a?cas:x=3,2 a!", false],
    [
      "rejects two successful cas operations on the same value",
      "a?put:x=1 a! a?cas:x=1,2 b?cas:x=1,3 a! b!",
      false,
    ],
    [
      "accepts a read of a cas of unknown outcome",
      "a?put:x=1 a! a?cas:x=1,2 a~ b?get:x b!=2",
      true,
    ],
    [
      "accepts a read that needs a put and a cas of unknown outcome",
      "a?cas:x=1,2 a~ b?put:x=1 b~ c?get:x c!=2",
      true,
    ],
    ["treats each key as a separate register", "a?put:x=1 a! a?get:y a!", true],
  ])("%s", (_, text, expected) => {
    expect(checkCompactHistory(text)).toBe(expected);
  });

  test("accepts an empty history", () => {
    const empty = checkLinearizability([], { model: "register" });
    expect(empty).toMatchObject({ linearizable: true, operations: 0, violations: [] });
  });

  test("a violation names the key, the events and the nearby operations", () => {
    const events = parseCompactHistory(
      "a?put:y=9 a! a?put:x=1 a! a?put:x=2 a! b?get:x c?get:x c! b!=1",
    );
    const { linearizable, violations } = checkLinearizability(events, { model: "register" });
    expect(linearizable).toBe(false);
    expect(violations).toHaveLength(1);
    expect(violations[0]!.key).toBe("x");
    expect(violations[0]!.events).toEqual(expect.arrayContaining([8, 9]));
    expect(violations[0]!.message).toContain(
      'no valid order of the operations of key "x" includes',
    );
    expect(violations[0]!.message).toContain("process 2 read nil");
    expect(violations[0]!.message).toContain('ends with the value "2"');
  });

  test("keys can have an initial value", () => {
    const checkWithInitialValue = (text: string, initial: string | null) =>
      checkLinearizability(parseCompactHistory(text), { model: "cas-register", initial })
        .linearizable;
    expect(checkWithInitialValue("a?get:x a!=7 a?get:y a!=7", "7")).toBe(true);
    expect(checkWithInitialValue("a?get:x a!", "7")).toBe(false);
    expect(checkWithInitialValue("a?cas:x=7,8 a! a?get:x a!=8", "7")).toBe(true);
    expect(checkWithInitialValue("a?get:x a!", null)).toBe(true);
  });

  test("rejects a read with several values, which a register cannot return", () => {
    const events = parseCompactHistory("a?put:x=1 a! a?get:x a!=1,2");
    expect(() => checkLinearizability(events, { model: "register" })).toThrow(
      expect.objectContaining({ code: "HISTORY_MODEL", line: 4 }),
    );
  });
});

/**
 * Returns a history with the given number of concurrent writers, and a read of a value that was
 * never written. One value is written twice, so that a read does not identify its write and the
 * checker must try every order.
 */
function createHardHistory(writers: number): string {
  const names = Array.from({ length: writers }, (_, i) => String.fromCharCode(97 + i));
  const begin = names.map((name, i) => `${name}?put:x=${i % (writers - 1)}`);
  const ends = names.map((name) => `${name}!`);
  return `${begin.join(" ")} z?get:x z!=99 ${ends.join(" ")}`;
}

describe("the limit on search states", () => {
  test("the verdict is unknown if the search exceeds the limit", () => {
    const events = parseCompactHistory(createHardHistory(10));
    const options = { model: "register" as const, statesMax: 500 };
    const result = checkLinearizability(events, options);
    expect(result).toMatchObject({ linearizable: "unknown", undecided: ["x"], violations: [] });
    expect(checkLinearizability(events, { model: "register" }).linearizable).toBe(false);
  });

  test("a violation on one key is found even if another key exceeds the limit", () => {
    const bad = "a?put:y=1 a! a?put:y=2 a! a?get:y a!=1";
    const events = parseCompactHistory(`${createHardHistory(12)} ${bad}`);
    const result = checkLinearizability(events, { model: "register", statesMax: 3000 });
    expect(result).toMatchObject({ linearizable: false });
    expect(result.violations[0]!.key).toBe("y");
  });
});

describe("many concurrent writes of distinct values to one key", () => {
  const rounds = Array.from({ length: 200 }, (_, round) => {
    const names = "abcdefghijklmnopqrstuvw".split("");
    const writes = names.map((name, i) => `${name}?put:x=r${round}w${i}`);
    const ends = names.map((name) => `${name}!`);
    return `${writes.join(" ")} z?get:x z!=r${round}w7 ${ends.join(" ")}`;
  });

  test("are checked without a search", () => {
    const result = checkLinearizability(parseCompactHistory(rounds.join(" ")), {
      model: "register",
    });
    expect(result).toMatchObject({ linearizable: true, states: 0, undecided: [] });
  });

  test("a stale read among them is reported with the operations that contradict it", () => {
    const late = "z?get:x z!=r50w7";
    const events = parseCompactHistory([...rounds, late].join(" "));
    const { linearizable, violations } = checkLinearizability(events, { model: "register" });
    expect(linearizable).toBe(false);
    expect(violations[0]!.message).toMatch(/includes all of these:\n.*read "r50w7"/s);
    expect(violations[0]!.events.at(-1)).toBe(events.length);
  });
});

test("many operations of unknown outcome need only a small search", () => {
  const events: string[] = [];
  const names = "abcdefghijklmnopqrstuvw".split("");
  for (const [i, name] of names.entries()) events.push(`${name}?put:x=${i % 3} ${name}~`);
  for (let i = 0; i < 60; i++) events.push(`z?get:x z!=${i % 3}`);
  // 23 writes can explain at most 23 changes of value, but the reads observe 60.
  const { linearizable, states } = checkLinearizability(parseCompactHistory(events.join(" ")), {
    model: "register",
  });
  expect(linearizable).toBe(false);
  expect(states).toBeLessThan(10_000);
});

test("a long history with hundreds of operations of unknown outcome is decided", () => {
  const sizes = { operations: 6000, processes: 10, keys: 1, withCas: true };
  const events = generateLinearizableHistory(new Random(1), sizes);
  expect(events.filter(({ type }) => type === "info").length).toBeGreaterThan(200);
  const options = { model: "cas-register" as const, statesMax: 300_000 };
  expect(checkLinearizability(events, options).linearizable).toBe(true);
});

const COUNT = NIGHTLY ? 10_000 : 1000;

describe(`${COUNT} generated histories`, () => {
  const getGeneratorOptions = (seed: number) => ({
    operations: 20 + (seed % 60),
    processes: 2 + (seed % 7),
    keys: 1 + (seed % 3),
    withCas: seed % 2 === 0,
  });

  test("are accepted if they are linearizable by construction", () => {
    for (let seed = 1; seed <= COUNT; seed++) {
      const events = generateLinearizableHistory(new Random(seed), getGeneratorOptions(seed));
      const result = checkLinearizability(events, { model: "cas-register" });
      expect(result.linearizable, `seed ${seed}`).toBe(true);
    }
  });

  const faults: readonly HistoryFault[] = ["stale read", "read of the future", "dropped write"];
  test.each(faults)("are rejected if they contain a %s", (fault) => {
    let injectedCount = 0;
    for (let seed = 1; injectedCount < COUNT; seed++) {
      const random = new Random(seed);
      const good = generateLinearizableHistory(random, getGeneratorOptions(seed));
      const events = injectHistoryFault(good, fault, random);
      if (events === undefined) continue;
      injectedCount++;
      const result = checkLinearizability(events, { model: "cas-register" });
      expect(result.linearizable, `${fault}, seed ${seed}`).toBe(false);
    }
  });
});

const OPERATIONS: Readonly<Record<ModelName, readonly OperationName[]>> = {
  register: ["read", "write"],
  "cas-register": ["read", "write", "cas"],
  "kv-append": ["read", "write", "append"],
  mutex: ["acquire", "release"],
  set: ["add", "read"],
};

/**
 * Generates a history of up to six operations on a few values. It may or may not be linearizable.
 *
 * @param areDistinct whether every write has a unique value
 */
function generateRandomHistory(
  random: Random,
  model: ModelName,
  areDistinct = false,
): RecordedHistory {
  const count = 1 + random.nextBelow(6);
  const events: RecordedEvent[] = [];
  const open: RecordedEvent[] = [];
  const value = () => (model === "kv-append" ? "ab"[random.nextBelow(2)]! : random.nextBelow(2));
  for (let begun = 0; begun < count || open.length > 0;) {
    const line = events.length + 1;
    if (begun < count && (open.length === 0 || random.nextBelow(2) === 0)) {
      const f = OPERATIONS[model][random.nextBelow(OPERATIONS[model].length)]!;
      const writtenValue = areDistinct || model === "set" ? begun : value();
      const argument =
        f === "cas" ? ([value(), value()] as const) : f === "read" ? null : writtenValue;
      const event = {
        line,
        process: begun++,
        type: "invoke",
        f,
        key: "",
        value: argument,
      } as const;
      events.push(event);
      open.push(event);
      continue;
    }
    const [event] = open.splice(random.nextBelow(open.length), 1);
    const chance = random.nextBelow(8);
    if (chance === 0) continue;
    const type = chance === 1 ? "info" : chance === 2 ? "fail" : "ok";
    const texts = ["", "a", "b", "ab", "ba", "aab"];
    const added = events.filter(({ f, type }) => f === "add" && type === "invoke");
    const read =
      model === "set"
        ? added.flatMap(({ value }) => (random.nextBelow(4) === 0 ? [] : [value as number]))
        : model === "kv-append"
          ? texts[random.nextBelow(6)]!
          : [null, 0, 1, 2, 3][random.nextBelow(areDistinct ? 5 : 3)]!;
    const failures = [undefined, "mismatch", "absent", "refused", "unknown"] as const;
    const failure = type === "fail" ? failures[random.nextBelow(5)] : undefined;
    const completionValue = event!.f === "read" ? read : event!.value;
    events.push({ ...event!, line, type, value: completionValue, failure });
  }
  return {
    events,
    // Whether a cas that failed without an error is known to have found a different value.
    failedCasRan: random.nextBelow(2) === 0,
    reusesProcesses: true,
    completionsRepeatValue: false,
  };
}

describe("agrees with the brute-force checker", () => {
  const count = NIGHTLY ? 20_000 : 2500;
  test.each(Object.keys(OPERATIONS) as ModelName[])(
    `on ${count} small histories of a %s`,
    (model) => {
      const verdicts = { true: 0, false: 0 };
      for (let seed = 1; seed <= count; seed++) {
        const history = generateRandomHistory(new Random(seed), model);
        // Some histories have an initial value that operations also write and expect.
        const initial =
          seed % 3 > 0 || model === "mutex" || model === "set"
            ? undefined
            : model === "kv-append"
              ? "a"
              : 0;
        const expected = isLinearizableByBruteForce(toRecordedOperations(history), model, initial);
        const { linearizable } = checkRecordedHistory(history, { model, initial });
        if (linearizable !== expected)
          expect(linearizable, `seed ${seed}: ${JSON.stringify(history)}`).toBe(expected);
        verdicts[`${expected}`]++;
      }
      // Both verdicts must be common, or the agreement would mean little.
      expect(Math.min(verdicts.true, verdicts.false)).toBeGreaterThan(count / 10);
    },
  );

  test(`on ${count} small histories of a register whose written values differ`, () => {
    const verdicts = { true: 0, false: 0 };
    for (let seed = 1; seed <= count; seed++) {
      const history = generateRandomHistory(new Random(seed), "register", true);
      const operations = toRecordedOperations(history);
      const expected = isLinearizableByBruteForce(operations, "register");
      const isLinearizable = findRegisterContradiction(operations, null)?.length === 0;
      if (isLinearizable !== expected)
        expect(isLinearizable, `seed ${seed}: ${JSON.stringify(history)}`).toBe(expected);
      verdicts[`${expected}`]++;
    }
    expect(Math.min(verdicts.true, verdicts.false)).toBeGreaterThan(count / 10);
  });

  test("on every history of three successful operations", () => {
    const kinds: [OperationName, RecordedEvent["value"]][] = [
      ["read", null],
      ["read", 0],
      ["read", 1],
      ["write", 0],
      ["write", 1],
      ["cas", [0, 1]],
    ];
    let checkedCount = 0;
    for (const order of generateInterleavings([0, 0, 1, 1, 2, 2])) {
      for (let choice = 0; choice < kinds.length ** 3; choice++) {
        const begun = new Set<number>();
        const events = order.map((process, i): RecordedEvent => {
          const [f, value] = kinds[Math.floor(choice / kinds.length ** process) % kinds.length]!;
          const type = begun.has(process) ? "ok" : "invoke";
          begun.add(process);
          return { line: i + 1, process, type, f, key: "", value };
        });
        const history = {
          events,
          failedCasRan: false,
          reusesProcesses: false,
          completionsRepeatValue: false,
        };
        const expected = isLinearizableByBruteForce(toRecordedOperations(history), "cas-register");
        const { linearizable } = checkRecordedHistory(history, { model: "cas-register" });
        if (linearizable !== expected) expect(linearizable, JSON.stringify(events)).toBe(expected);
        checkedCount++;
      }
    }
    expect(checkedCount).toBe(90 * 216);
  });
});

/** Generates all distinct orderings of a multiset. */
function* generateInterleavings(items: readonly number[]): Generator<number[]> {
  if (items.length === 0) yield [];
  for (const item of new Set(items)) {
    const index = items.indexOf(item);
    for (const rest of generateInterleavings(items.filter((_, i) => i !== index)))
      yield [item, ...rest];
  }
}

describe.skipIf(!vectorsDir)("published histories (skipped without RINGBENCH_VECTORS)", () => {
  test("get the verdicts that their labels specify", () => {
    const dir = path.join(vectorsDir!, "histories");
    const lines = fs.readFileSync(path.join(dir, "labels.tsv"), "utf8").trim().split("\n");
    expect(lines[0]).toBe("file\tmodel\tformat\tlinearizable");
    for (const line of lines.slice(1)) {
      const [file, model, format, label] = line.split("\t");
      const text = fs.readFileSync(path.join(dir, file!), "utf8");
      const history = parseHistory(text, format as HistoryFormat);
      const { linearizable } = checkRecordedHistory(history, { model: model as ModelName });
      expect(String(linearizable), file).toBe(label);
    }
    expect(lines.length).toBeGreaterThan(50);
  });
});
