// Goal: the fault suite detects engines that return wrong data, hang or crash. It stays within its
// time limit, and its findings agree with the capabilities that the engines declare.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, describe, expect, test } from "vitest";
import { FAULT_SUITE_LIMITS } from "../../../bench/fault-suite/engine-child.ts";
import {
  type FaultSuiteEngine,
  type FaultSuiteOptions,
  runFaultSuiteOnEngine,
} from "../../../bench/fault-suite/suite.ts";
import type { Durability } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import {
  countIncorrectOutcomes,
  hasViolations,
} from "../../../reports/model/commands/fault-result.ts";
import type { FaultName } from "../../../reports/model/fault-kinds.ts";
import { testWithEngine } from "../../skips/engine-test.ts";
import { hasProgram } from "../../skips/skips.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-fault-suite-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

const TINY = new URL("../../../docs/examples/tiny-engine.ts", import.meta.url);
/**
 * Writes a copy of the tiny example engine from the docs with `from` replaced by `to`, and returns
 * its path.
 */
function writeModifiedEngine(name: string, from: string, to: string): string {
  const text = fs.readFileSync(TINY, "utf8");
  expect(text).toContain(from);
  const file = path.join(root, `${name}.mts`);
  fs.writeFileSync(file, text.replace(from, to));
  return file;
}

/** Writes an engine that runs `statements` whenever it has opened a store of `sqlite`. */
function writeExtendedSqlite(name: string, statements: string): string {
  const file = path.join(root, `${name}.mjs`);
  const quote = (source: string) => JSON.stringify(path.resolve(source));
  fs.writeFileSync(
    file,
    `import fs from "node:fs";
     import { sqliteModule } from ${quote("engines/native/sqlite.ts")};
     import { loadCLibrary } from ${quote("engines/storage/c-library.ts")};
     const open = async (options) => {
       const engine = await sqliteModule.open(options);
       ${statements}
       return engine;
     };
     export const engine = { ...sqliteModule, name: "${name}", open };`,
  );
  return file;
}

const HANG = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)";

const OPTIONS = {
  durability: "os",
  seed: 1,
  secondsPerFault: 1e6,
  dir: root,
  clock: systemClock,
  // These engines always respond, so the timeouts are long enough for even the slowest machine.
  limits: { ...FAULT_SUITE_LIMITS, startMs: 600_000, hangMs: 600_000 },
  signal: new AbortController().signal,
  formatReproCommand: (_engine, _fault, n) => `${n}`,
  onRow: () => {},
} as const satisfies Partial<FaultSuiteOptions>;

/** Only the child process loads the engine, since it alone can resolve "ringbench". */
function describeEngine(specifier: string): FaultSuiteEngine {
  return { name: specifier, specifier, module: { version: () => "1" }, settings: {} };
}

/** Runs up to `casesMax` cases of one fault. */
function injectFault(
  specifier: string,
  fault: FaultName,
  casesMax: number,
  durability: Durability = "os",
) {
  const options = { ...OPTIONS, durability, faults: [fault], casesMax };
  return runFaultSuiteOnEngine(describeEngine(specifier), options);
}

describe("an engine that hangs or dies when it opens a store that it did not create", () => {
  const OPENING = "  const { dir, durability, fileSystem, settings } = options;";

  /** @param action the statement that the engine executes when it opens such a store */
  function writeFailingEngine(name: string, action: string): string {
    const known = "(globalThis.known ??= new WeakSet())";
    const isUnknownStore = `fileSystem.existsSync(dir) && !${known}.has(fileSystem)`;
    const opening = `${OPENING}\n  if (${isUnknownStore}) ${action};\n  ${known}.add(fileSystem);`;
    return writeModifiedEngine(name, OPENING, opening);
  }

  /** Such an engine fails the control, so no file of its store would be damaged. */
  function injectCrashes(specifier: string, options: Partial<FaultSuiteOptions>) {
    return runFaultSuiteOnEngine(describeEngine(specifier), {
      ...OPTIONS,
      faults: ["power loss", "failing disk"],
      ...options,
    });
  }

  test("a process terminated from outside does not count against its engine", async () => {
    const action = 'process.kill(process.pid, "SIGTERM")';
    const rows = await injectCrashes(
      writeFailingEngine("interrupted", `{ ${action}; ${HANG}; }`),
      {},
    );
    const expectedRow = {
      cases: 0,
      crash: 0,
      note: expect.stringContaining("the run was interrupted"),
    };
    expect(rows).toMatchObject([expectedRow, expectedRow]);
  });

  test("each hang ends its case, and the rest are skipped after several hangs", async () => {
    const limits = { ...OPTIONS.limits, hangMs: 1, failuresMax: 3 };
    const rows = await injectCrashes(writeFailingEngine("hanging", HANG), { limits });
    expect(rows).toHaveLength(2);
    for (const row of rows) {
      expect(row).toMatchObject({ cases: 3, hang: 3, crash: 0, violations: 3 });
      expect(row.note).toContain("the remaining cases were skipped after 3 crashes and hangs");
      expect(row.example!.what).toContain("case 0: no response within 0.001 s");
    }
  });

  test.skipIf(!fs.existsSync("/proc/self/task"))(
    "time in which the machine does not run the engine is no hang (needs /proc)",
    async () => {
      // A stopped process stands for one that waits for a processor or for the disk.
      const pause = '["-c", "kill -STOP $PPID; sleep 3; kill -CONT $PPID"]';
      const action = `process.getBuiltinModule("node:child_process").spawnSync("sh", ${pause})`;
      const limits = { ...OPTIONS.limits, hangMs: FAULT_SUITE_LIMITS.hangMs };
      const options = { limits, faults: ["power loss"], casesMax: 1 } as const;
      const [row] = await injectCrashes(writeFailingEngine("paused", action), options);
      expect(row).toMatchObject({ cases: 1, hang: 0, crash: 0 });
    },
  );

  test("an engine that spins hangs", async () => {
    const limits = { ...OPTIONS.limits, hangMs: 100 };
    const options = { limits, faults: ["power loss"], casesMax: 1 } as const;
    const [row] = await injectCrashes(writeFailingEngine("spinning", "for (;;)"), options);
    expect(row).toMatchObject({ cases: 1, hang: 1 });
  });

  test("the remaining cases are skipped after several crashes", async () => {
    const failuresMax = isNightly ? FAULT_SUITE_LIMITS.failuresMax : 3;
    const [row] = await injectCrashes(writeFailingEngine("dying", "process.exit(7)"), {
      faults: ["power loss"],
      limits: { ...OPTIONS.limits, failuresMax },
    });
    expect(row).toMatchObject({ cases: failuresMax, hang: 0, crash: failuresMax });
    expect(row!.note).toContain(
      `the remaining cases were skipped after ${failuresMax} crashes and hangs`,
    );
    expect(row!.example!.what).toContain("exit code 7");
  });
});

test("undetected damage is a violation only if the engine declares checksums", async () => {
  const boastful = writeModifiedEngine("boastful", "verifiesReads: false", "verifiesReads: true");
  const [row] = await injectFault(boastful, "changed byte", 40);
  expect(row!.violations).toBeGreaterThan(0);
  expect(row!.example!.what).toContain("a value that was never written");
});

test("damage is not blamed for what the kill alone loses", async () => {
  // Each line reaches the file only with the next one, or with the empty line of a close.
  const from = "file.writeSync(line, 0, line.length, sizeBytes);";
  const to = "file.go?.(); file.go = file.writeSync.bind(file, line, 0, line.length, sizeBytes);";
  const rows = await injectFault(writeModifiedEngine("late", from, to), "missing file", 100);
  expect(rows).toMatchObject([
    { fault: "missing file", cases: 2, violations: 0 },
    { fault: "no damage", cases: 2, recovered: 1, violations: 1 },
  ]);
  expect(rows[0]!.note).toBe(
    "the killed store was left out, because it is wrong even without damage",
  );
  expect(rows[1]!.example!.what).toMatch(/^killed after write 120: /);
});

test.each(["os", "sync"] as const)(
  "the example engine keeps its writes at %s",
  async (durability) => {
    const faults = ["no damage", "full disk", "failing disk", "crash point", "power loss"] as const;
    const engine = describeEngine(fileURLToPath(TINY));
    const rows = await runFaultSuiteOnEngine(engine, {
      ...OPTIONS,
      durability,
      faults,
      casesMax: 15,
    });
    expect(rows.filter(hasViolations)).toEqual([]);
  },
);

test("later faults are skipped once the first ones have used up the time limit", async () => {
  let isOver = false;
  const [first, second] = await runFaultSuiteOnEngine(describeEngine("lsm"), {
    ...OPTIONS,
    faults: ["changed byte", "cut file"],
    casesMax: 5,
    clock: { now: () => (isOver ? 1e30 : 0) },
    onRow: () => {
      isOver = true;
    },
  });
  expect(first).toMatchObject({ cases: 5 });
  expect(first).not.toHaveProperty("note");
  const note = "not tried: the time limit was reached; increase --time";
  expect(second).toMatchObject({ cases: 0, note });
});

test("faults get equal shares of the time that remains after the engine has loaded", async () => {
  const mark = path.join(root, "loaded");
  const first = "function apply(";
  const load = `import fs from "node:fs";\nfs.writeFileSync(${JSON.stringify(mark)}, "");\n`;
  const specifier = writeModifiedEngine("loading", first, load + first);
  // Loading the engine takes three quarters of the time, and each clock reading takes one second.
  let seconds = 0;
  const clock = { now: () => (++seconds + (fs.existsSync(mark) ? 3000 : 0)) * 1e9 };
  const rows = await runFaultSuiteOnEngine(describeEngine(specifier), {
    ...OPTIONS,
    faults: ["changed byte", "cut file"],
    clock,
    secondsPerFault: 2000,
  });
  const [firstCases, secondCases] = rows.map(({ cases }) => cases) as [number, number];
  expect(firstCases).toBeGreaterThan(100);
  expect(Math.abs(firstCases - secondCases)).toBeLessThan(5);
});

test("a large sparse file keeps its size, and only its data is damaged", async () => {
  const padded = writeExtendedSqlite(
    "padded",
    `const [log, sizeBytes] = [options.dir + "/log", 2 ** 33];
     if (!fs.existsSync(log)) {
       fs.writeFileSync(log, "data");
       fs.truncateSync(log, sizeBytes);
     }
     if (fs.statSync(log).size !== sizeBytes) throw new Error("the log is cut");`,
  );
  const faults = ["no damage", "cut file"] as const;
  const options = { ...OPTIONS, faults, casesMax: 2 };
  const [control, cut] = await runFaultSuiteOnEngine(describeEngine(padded), options);
  expect(control).toMatchObject({ cases: 2, recovered: 2 });
  // The first cases cut the file with the least data.
  expect(cut).toMatchObject({ cases: 2, detected: 2 });
  expect(cut!.possible).toBeLessThan(2 ** 24);
});

const NATIVE = ["rocksdb", "leveldb", "lmdb", "sqlite"];

for (const name of ["hashlog", "lsm", "memory", ...NATIVE]) {
  const title = `${name} returns corrupted values only if it declares that reads are unverified`;
  testWithEngine(name, title, async () => {
    const module = await loadEngine(name);
    const [row] = await injectFault(name, "changed byte", 40);
    expect(row!.cases).toBe(40);
    const hasUnwrittenValue = row!.example?.what.includes("that was never written") === true;
    expect(hasUnwrittenValue, row!.example?.what).toBe(!module.supports.verifiesReads);
    expect(row!.violations, row!.example?.what).toBe(0);
  });
}

for (const name of ["hashlog", "lsm", "memory", ...(isNightly ? NATIVE : [])]) {
  testWithEngine(name, `${name} survives kills of its process`, async () => {
    const [row] = await injectFault(name, "kill -9", 3);
    expect(row!.cases).toBe(3);
    expect(countIncorrectOutcomes(row!), row!.example?.what).toBe(0);
  });
}

describe.skipIf(!hasProgram(process.env, ["strace"]))(
  "faults injected through recorded system calls (needs strace)",
  () => {
    test("an engine that acknowledges before syncing loses writes on power loss", async () => {
      // This engine uses durability `os`, which never syncs, whatever level was requested.
      const hasty = path.join(root, "hasty.mjs");
      const sqlite = JSON.stringify(path.resolve("engines/native/sqlite.ts"));
      fs.writeFileSync(
        hasty,
        `import { sqliteModule } from ${sqlite};
       const open = (options) => sqliteModule.open({ ...options, durability: "os" });
       export const engine = { ...sqliteModule, name: "hasty", open };`,
      );
      const runFault = async (specifier: string) => {
        const [row] = await injectFault(specifier, "power loss", 30, "group");
        expect(row!.cases, row!.note).toBe(30);
        return countIncorrectOutcomes(row!);
      };
      expect(await runFault("sqlite")).toBe(0);
      expect(await runFault(hasty)).toBeGreaterThan(0);
    });

    test("an engine that acknowledges before writing loses data under each fault", async () => {
      const late = path.join(root, "late.mjs");
      const sqlite = JSON.stringify(path.resolve("engines/native/sqlite.ts"));
      // Each write is deferred until the next call, and its error is swallowed.
      fs.writeFileSync(
        late,
        `import { sqliteModule } from ${sqlite};
       async function open(options) {
         const engine = await sqliteModule.open(options);
         let waiting = () => {};
         const settle = async () => {
           const write = waiting;
           waiting = () => {};
           try { await write(); } catch {}
         };
         const isWrite = (name) => ["put", "delete", "batch"].includes(name);
         return new Proxy(engine, {
           get(_, name) {
             const value = engine[name];
             if (typeof value !== "function") return value;
             if (name === "scan") return (...args) => value.apply(engine, args);
             return async (...args) => {
               await settle();
               if (!isWrite(name)) return value.apply(engine, args);
               waiting = () => value.apply(engine, args);
             };
           },
         });
       }
       export const engine = { ...sqliteModule, name: "late", open };`,
      );
      for (const [fault, casesMax] of [
        ["crash point", 20],
        ["full disk", 2],
        ["failing disk", 2],
      ] as const) {
        const runFault = async (specifier: string) => {
          const [row] = await injectFault(specifier, fault, casesMax);
          expect(row!.cases, row!.note).toBe(casesMax);
          return row!;
        };
        const honest = await runFault("sqlite");
        expect(countIncorrectOutcomes(honest), honest.example?.what).toBe(0);
        expect(honest.note).toContain("strace");
        expect(countIncorrectOutcomes(await runFault(late)), fault).toBeGreaterThan(0);
      }
    });

    test("detects an engine that fails to open, dies or hangs after a crash", async () => {
      const sqlite = JSON.stringify(path.resolve("engines/native/sqlite.ts"));
      for (const [end, outcome, hangMs] of [
        ['throw new Error("not closed")', "missingKey", 600_000],
        ["process.exit(7)", "crash", 600_000],
        [HANG, "hang", 2000],
      ] as const) {
        const fragile = path.join(root, `fragile-${outcome}.mjs`);
        fs.writeFileSync(
          fragile,
          `import fs from "node:fs";
         import { sqliteModule } from ${sqlite};
         const open = async (options) => {
           const mark = options.dir + "/in use";
           if (fs.existsSync(mark)) ${end};
           const engine = await sqliteModule.open(options);
           fs.writeFileSync(mark, "");
           const close = engine.close.bind(engine);
           engine.close = async () => {
             await close();
             fs.rmSync(mark);
           };
           return engine;
         };
         export const engine = { ...sqliteModule, name: "fragile", open };`,
        );
        const limits = { ...OPTIONS.limits, hangMs };
        const options = { ...OPTIONS, limits, faults: ["crash point"], casesMax: 2 } as const;
        const [row] = await runFaultSuiteOnEngine(describeEngine(fragile), options);
        expect(row!.cases, row!.note).toBe(2);
        expect(row![outcome]).toBeGreaterThan(0);
      }
    });

    test("skips a fault whose recording cannot be replayed, and gives the reason", async () => {
      const linking = writeExtendedSqlite(
        "linking",
        `const second = options.dir + "/second name";
         if (!fs.existsSync(second)) fs.linkSync(options.dir + "/ENGINE", second);`,
      );
      const [row] = await injectFault(linking, "crash point", 5);
      expect(row).toMatchObject({ cases: 0, hang: 0, crash: 0 });
      expect(row!.note).toContain("not tried: cannot record system calls: link on store/ENGINE");
    });

    test("gives no result for a full disk if the engine writes through a map", async () => {
      const mapping = writeExtendedSqlite(
        "mapping",
        `const types = ["uint64", "uint64", "int32", "int32", "int32", "int64"];
         const { mmap } = loadCLibrary({ mmap: { return: "pointer", arguments: types } });
         const [readWrite, shared] = [3, 1];
         mmap(0n, 4096n, readWrite, shared, fs.openSync(options.dir + "/log", "a+"), 0n);`,
      );
      const [row] = await injectFault(mapping, "full disk", 1);
      expect(row!.cases).toBe(0);
      expect(row!.note).toContain("not tried: the engine writes log through a memory map");
    });

    test("does not count a case in which no call has failed", async () => {
      // Only the fault-free run makes these calls, so later runs end before the chosen one.
      const mark = JSON.stringify(path.join(root, "was recorded"));
      const varying = writeExtendedSqlite(
        "varying",
        `if (options.dir.endsWith("outside/store") && !fs.existsSync(${mark})) {
           fs.writeFileSync(${mark}, "");
           const close = engine.close.bind(engine);
           engine.close = () => {
             const fd = fs.openSync(options.dir + "/extra", "w");
             for (let i = 0; i < 2000; i++) fs.writeSync(fd, "x");
             return close();
           };
         }`,
      );
      const options = { ...OPTIONS, faults: ["full disk"], only: 0 } as const;
      expect(await runFaultSuiteOnEngine(describeEngine(varying), options)).toMatchObject([
        { cases: 0, note: expect.stringContaining("no cases") },
      ]);
    });
  },
);

test("the row of a built-in engine notes how power loss is simulated", async () => {
  const [row] = await injectFault("lsm", "power loss", 1);
  expect(row).toMatchObject({ cases: 1, note: "the engine's disk is simulated in memory" });
});
