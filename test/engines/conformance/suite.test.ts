// Tests the conformance suite itself: a correct engine passes every case, and each variant with a
// planted bug fails at least one.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { RULES } from "../../../engines/conformance/case.ts";
import {
  conformanceCases,
  runConformance,
  runConformanceCase,
} from "../../../engines/conformance/suite.ts";
import { nullModule } from "../../../engines/null/null.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { writeEngineWithBug } from "../../support/planted-engine.ts";
import { BUGS, type Bug } from "./bugs.ts";
import { createModelModule } from "./model-module.ts";

const SPECIFIER = fileURLToPath(new URL("./model-module.ts", import.meta.url));
const isNightly = process.env.RINGBENCH_NIGHTLY === "1";

let root = "";
beforeAll(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-suite-"));
});
afterAll(() => {
  fs.rmSync(root, { recursive: true, force: true });
});

function createOptions(name: string) {
  return {
    fileSystem: nodeFileSystem,
    tempDir: path.join(root, name.replaceAll(/\W+/g, "-")),
    specifier: SPECIFIER,
  };
}

test("each case has a unique name that starts with its topic, and a contract rule", () => {
  const names = conformanceCases().map((testCase) => testCase.name);
  expect(new Set(names).size).toBe(names.length);
  for (const name of names) expect(name).toMatch(/^[a-z]+: /);
  for (const { rule } of conformanceCases()) expect(Object.keys(RULES)).toContain(rule);
});

test("a correct engine passes every case, and every case applies to it", async () => {
  // The slow cases run only nightly here; the regular run covers them with our own engines.
  const shouldRun = ({ name }: { readonly name: string }) =>
    isNightly || !/^(crash|rand)|old store/.test(name);
  for (const testCase of conformanceCases().filter(shouldRun)) {
    const result = await runConformanceCase(
      testCase,
      createModelModule("none"),
      createOptions("none"),
    );
    expect(result).toMatchObject({ name: testCase.name, outcome: "passed" });
  }
});

test("a report lists every case, and counts the cases by outcome", async () => {
  const { results, passed, failed, notApplicable } = await runConformance(
    nullModule,
    createOptions("null"),
  );
  expect(results.map(({ name }) => name)).toEqual(conformanceCases().map(({ name }) => name));
  expect(passed).toBeGreaterThan(0);
  expect(failed + passed + notApplicable).toBe(results.length);
});

test("a case that needs a child process is skipped without a module specifier", async () => {
  const { specifier: _, ...rest } = createOptions("no specifier");
  const testCase = conformanceCases().find(({ name }) => name.startsWith("crash: kill -9 at os"))!;
  const result = await runConformanceCase(testCase, createModelModule("none"), rest);
  expect(result.outcome).toBe("not-applicable");
});

test("a case is not applicable if `supports` omits its durability level or feature", async () => {
  const correct = createModelModule("none");
  const supports = { ...correct.supports, durability: ["os"] as const, snapshot: false };
  const module = { ...correct, supports };
  for (const name of ["crash: kill -9 at sync", "snapshots: several"]) {
    const testCase = conformanceCases().find((other) => other.name.startsWith(name))!;
    const result = await runConformanceCase(testCase, module, createOptions("reduced"));
    expect(result).toMatchObject({ name: testCase.name, outcome: "not-applicable" });
  }
});

test("an engine that skips log checksums is caught, even if values have their own", async () => {
  const specifier = writeEngineWithBug(root, "hashlog", "trusting", {
    file: "storage/log/log-file.ts",
    from: "return verifyRecord(window.buffer, at, length, fileId, offset) ? length : 0;",
    to: "return length;",
  });
  const testCase = conformanceCases().at(-1)!;
  const plantedOptions = { ...createOptions("trusting"), specifier };
  const result = await runConformanceCase(testCase, await loadEngine(specifier), plantedOptions);
  expect(result).toMatchObject({
    name: "damage: corrupted log bytes after a kill are never returned as data",
    outcome: "failed",
    message: expect.stringMatching(/^seed 1, 000001\.log, .*was never put$/),
  });
  const nullResult = await runConformanceCase(
    testCase,
    nullModule,
    createOptions("not persistent"),
  );
  expect(nullResult).toMatchObject({ reason: "supports.persistent is false" });
});

test("an engine passes the damage to its log if it removes a file in the background", async () => {
  const options = createOptions("background removal");
  const correct = createModelModule("none");
  let obsolete: string | undefined;
  const open: typeof correct.open = async (engineOptions) => {
    const engine = await correct.open(engineOptions);
    if (obsolete !== undefined) return engine;
    obsolete = path.join(engineOptions.dir, "obsolete");
    fs.writeFileSync(obsolete, "");
    return engine;
  };
  // The file disappears after the case has listed it.
  const readFileSync = (file: string) => {
    if (file === obsolete) fs.rmSync(file);
    return nodeFileSystem.readFileSync(file);
  };
  const result = await runConformanceCase(
    conformanceCases().at(-1)!,
    { ...correct, open },
    { ...options, fileSystem: { ...nodeFileSystem, readFileSync } },
  );
  expect(result).toMatchObject({ outcome: "passed" });
  expect(fs.existsSync(obsolete!)).toBe(false);
});

const OLD_STORE_AT_GROUP =
  "power: an old store keeps all acknowledged writes through a power loss at group";

/**
 * For each bug, the name prefix of the cases of which at least one must fail. In the names, `os`,
 * `group` and `sync` are durability levels, and `showsWrites` means that writes are visible before
 * they are acknowledged.
 */
const CAUGHT_BY: Readonly<Partial<Record<Bug, string>>> = {
  "an empty value reads as absent": "basics: an empty value",
  "the empty key reads as absent": "basics: the empty key",
  "lte excludes its bound": "scans: bounds, reverse",
  "gt includes its bound": "scans: bounds, reverse",
  "limit is applied before reverse": "scans: bounds, reverse",
  "limit 0 means no limit": "scans: bounds, reverse",
  "keysOnly returns values": "scans: bounds, reverse",
  "a page of deleted keys ends the scan": "scans: from, to and across",
  "bound 0xFF means no bound": "scans: bytewise order",
  "bytes are compared as signed": "scans: bytewise order",
  "keys are stored as UTF-8 strings": "basics: edge-case keys",
  "first write of a batch wins": "batches: the last write",
  "a rejected batch is partly applied": "batches: a batch with one oversized key",
  "cursor sees later writes": "cursors: a cursor sees the state at its creation",
  "cursor takes its view at the first read": "cursors: a cursor sees the state at its creation",
  "snapshot sees later writes": "snapshots: get, getMany",
  "a cursor loses its closed snapshot": "snapshots: a cursor that outlives",
  "the caller's buffers are not copied": "basics: the caller may reuse",
  "the caller's buffers are read late": "basics: the caller may reuse",
  "get returns an internal buffer": "basics: the caller owns the buffer",
  "last write is lost at reopen": "reopen: all data is kept",
  "writes are logged out of order": "crash: kill -9 at os",
  "deletes are lost at reopen": "reopen: deletes",
  "overwrites of the same length are not logged": "reopen: all data is kept",
  "an overwrite of the same length waits for the next write": "crash: kill -9 at os",
  "an overwrite of another length waits for the next write": "crash: kill -9 at os",
  "a delete waits for the next write": "crash: kill -9 at os",
  "an overwrite of the same length is not synced": "power: a power loss at sync",
  "an overwrite of another length is not synced": "power: a power loss at sync",
  "a delete is not synced": "power: a power loss at group",
  "the log is not replayed beyond 4 MiB": "crash: an old store",
  "the log is not synced beyond 4 MiB": OLD_STORE_AT_GROUP,
  "nothing is logged after compact": "crash: an old store",
  "nothing is synced after compact": OLD_STORE_AT_GROUP,
  "batch is torn at reopen": "batches: puts and deletes",
  "writes are acknowledged too early": "crash: kill -9 at os",
  "the folder is not locked": "locking: a second open",
  "lock is not released": "reopen: deletes",
  "any folder is accepted": "locking: the folder of another engine",
  "oversized keys are truncated": "limits: a key of 65,536",
  "unknown settings are ignored": "errors: an unknown setting",
  "calls succeed after close": "errors: every call after close",
  "close throws the second time": "errors: close may be called",
  "errorIfMissing creates a store": "reopen: errorIfMissing",
  "checkpoint loses its log file": "maintenance: a checkpoint",
  "compact drops a key": "maintenance: compact keeps",
  "verify reports false problems": "maintenance: verify",
  "cursors share their position": "cursors: several",
  "only one write per tick is kept": "basics: writes issued in one tick",
  "a write becomes visible late": "basics: with showsWrites",
  "stats has an unknown field": "stats: only known fields",
  "stats reports 0 for an unknown value": "stats: counters grow",
  "a counter decreases": "stats: only known fields",
  "an event never ends": "events: each",
  "an event ends twice": "events: each",
  "nothing is synced": "power: a power loss at group",
  "several writes share one sync": "power: at level sync, each write",
  "the folder is not synced": "power: a power loss at sync",
  "batch is written in pieces": "power: a batch interrupted",
  "corrupted data is returned": "damage: a flipped bit",
  "a reader thread caches its first read": "threads: each thread sees",
  "a reader thread sees old values again": "threads: concurrent reads",
  "a reader thread reads a closed store": "threads: close waits",
  "a reader thread ignores snapshots": "threads: a snapshot",
  "writes to a shared store are not logged": "threads: terminating a reader or writer",
};

describe("a planted bug is caught by the case that targets it", () => {
  for (const bug of BUGS) {
    // An old store takes a second or two to write, so half of its bugs are planted only nightly.
    if (bug === "none" || (!isNightly && bug.endsWith("after compact"))) continue;
    test(bug, async () => {
      const prefix = CAUGHT_BY[bug];
      const cases = conformanceCases().filter(({ name }) => name.startsWith(prefix!));
      expect(cases.length).toBeGreaterThan(0);
      process.env.RINGBENCH_TEST_BUG = bug;
      try {
        const outcomes = [];
        for (const testCase of cases) {
          outcomes.push(
            await runConformanceCase(testCase, createModelModule(bug), createOptions(bug)),
          );
          if (outcomes.at(-1)!.outcome === "failed") break;
        }
        const messages = outcomes.flatMap((result) =>
          result.outcome === "failed" ? result.message : [],
        );
        expect(messages.length).toBeGreaterThan(0);
        // The case must fail because of the planted bug, and not because the variant crashed.
        expect(messages.join()).not.toMatch(/TypeError|ReferenceError|RangeError/);
      } finally {
        delete process.env.RINGBENCH_TEST_BUG;
      }
    });
  }
});
