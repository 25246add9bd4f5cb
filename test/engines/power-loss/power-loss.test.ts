// Goal: durable data stays durable, regardless of later unsynced writes. Method: a process writes
// to a store of each engine while strace records its system calls. From the trace, the test builds
// the folders that a power loss could leave; a seed determines when power is lost and which
// unsynced data is dropped. Each folder must contain everything covered by a flush, close or synced
// write that had returned.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect } from "vitest";
import type { CrashedStore } from "../../../engines/conformance/cases/crash-plan.ts";
import type { Durability, EngineModule, EngineOptions } from "../../../engines/engine.ts";
import {
  computeFilesAfterPowerLoss,
  type DiskEvent,
} from "../../../engines/power-loss/recorded-disk.ts";
import { buildStraceArgs, readTrace } from "../../../engines/power-loss/strace-output.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { Random } from "../../../workloads/random.ts";
import { testWithEngine } from "../../skips/engine-test.ts";
import { hasProgram, isEngineInstalled } from "../../skips/skips.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { getSmallFileSettings, inTempDir, isOwnEngine, OWN_ENGINES } from "../support/stores.ts";
import { checkCrashedStore } from "./check-crashed-store.ts";
import type { CheckerTask } from "./checker.ts";
import type { WriterTask } from "./writer.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const POWER_LOSSES_PER_CASE = isNightly ? 200 : 8;
const TRACE_BYTES_MAX = 1024 * 1024 * 1024;

interface Case {
  readonly engine: string;
  readonly durability: Durability;
  readonly operationsPerCycle: readonly number[];
  readonly settings?: EngineOptions["settings"];
  /** Whether any subset of the unsynced writes may survive, not only a prefix. */
  readonly mayHaveHoles?: boolean;
}

/** Operations per open-close cycle. sqlite needs a thousand writes to wrap around its log. */
const OPERATIONS_PER_CYCLE = [300, 1300];

const BUILT_IN_CASES: readonly Case[] = OWN_ENGINES.flatMap((module) =>
  (["memory", "os"] as const).map((durability) => ({
    engine: module.name,
    durability,
    settings: getSmallFileSettings(module),
    operationsPerCycle: isNightly ? [400, 600] : [200, 300],
  })),
);

const CASES: readonly Case[] = [
  ...BUILT_IN_CASES,
  { engine: "sqlite", durability: "os", operationsPerCycle: OPERATIONS_PER_CYCLE },
  { engine: "sqlite", durability: "group", operationsPerCycle: [100, 100] },
  { engine: "lmdb", durability: "os", operationsPerCycle: isNightly ? [200, 300] : [100, 100] },
  { engine: "lmdb", durability: "group", operationsPerCycle: [100, 100] },
  {
    engine: "leveldb",
    durability: "os",
    operationsPerCycle: OPERATIONS_PER_CYCLE,
    mayHaveHoles: true,
  },
  {
    engine: "rocksdb",
    durability: "os",
    operationsPerCycle: OPERATIONS_PER_CYCLE,
    mayHaveHoles: true,
  },
];

function getProgramPath(name: string): string {
  return path.join(import.meta.dirname, name);
}

function run(command: string, args: readonly string[]): string {
  const { stdout, stderr, status, signal } = spawnSync(command, args, { encoding: "utf8" });
  return status === 0 ? stdout : `${stdout}exited with ${signal ?? status}: ${stderr.slice(-2000)}`;
}

/**
 * Records the disk events of each case in its own folder. One process runs all cases, because
 * startup is slow.
 */
function record(root: string, cases: readonly Case[]): Map<Case, DiskEvent[]> {
  const tasks = cases.map(
    ({ engine, durability, operationsPerCycle, settings = {} }, i): WriterTask => {
      const dir = path.join(root, String(i));
      fs.mkdirSync(dir);
      const options = { durability, cacheBytes: 1024 * 1024, settings };
      return { engine, dir, options, operationsPerCycle, flushEvery: 50 };
    },
  );
  const trace = path.join(root, "trace");
  // strace cannot see writes to mapped memory, so disable them.
  const isMapped = process.allowedNodeEnvironmentFlags.has("--no-experimental-ffi");
  const flags = isMapped ? ["--no-experimental-ffi"] : [];
  const writer = [process.execPath, ...flags, getProgramPath("./writer.ts"), JSON.stringify(tasks)];
  expect(run("strace", [...buildStraceArgs(trace), ...writer])).toBe("");
  expect(fs.statSync(trace).size).toBeLessThan(TRACE_BYTES_MAX);
  const events = readTrace(fs.readFileSync(trace), root);
  return new Map(cases.map((testCase, i) => [testCase, filterEventsByFolder(String(i), events)]));
}

/** Returns the events inside `folder`, with paths relative to it. */
function filterEventsByFolder(folder: string, events: readonly DiskEvent[]): DiskEvent[] {
  const inFolder = (file: string) => path.relative(folder, file);
  return events
    .filter(({ file }) => !inFolder(file).startsWith(".."))
    .map((event) => ({
      ...event,
      file: inFolder(event.file),
      ...(event.kind === "rename" ? { to: inFolder(event.to) } : {}),
    }));
}

/**
 * Drops unsynced writes to MANIFEST files. At any durability level, LevelDB and RocksDB fail to
 * open if their manifest has a torn end or names a file that does not exist yet. This test checks
 * flushes, so it keeps the manifest as of its last sync.
 */
function dropUnsyncedManifestWrites(events: readonly DiskEvent[]): DiskEvent[] {
  return events.filter(({ kind, file }, i) => {
    if (kind !== "write" || !/MANIFEST-\d+$/.test(file)) return true;
    return events.slice(i).some((later) => later.kind === "sync-end" && later.file === file);
  });
}

interface PowerLoss {
  readonly store: CrashedStore;
  /** The contents of the surviving files, by path. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

/**
 * Picks power losses: half right after data became durable, half anywhere after the first such
 * point.
 */
function drawPowerLosses(dir: string, events: readonly DiskEvent[], testCase: Case): PowerLoss[] {
  // The writer appends an operation's number to the file DURABLE once the operation is durable.
  const durablePoints = events.flatMap((event, i) =>
    event.kind === "write" && event.file === "DURABLE"
      ? [{ end: i + 1, operation: Number(new TextDecoder().decode(event.bytes)) }]
      : [],
  );
  const first = durablePoints[0]!.end;
  return Array.from({ length: POWER_LOSSES_PER_CASE }, (_, seed) => {
    const random = new Random(seed);
    const anywhere = first + random.nextBelow(events.length - first + 1);
    const end =
      seed % 2 === 0 ? durablePoints[random.nextBelow(durablePoints.length)]!.end : anywhere;
    const acknowledged = durablePoints.findLast((point) => point.end <= end)!.operation;
    const lossDir = path.join(dir, `loss-${seed}`);
    const files = computeFilesAfterPowerLoss(
      dropUnsyncedManifestWrites(events.slice(0, end)),
      random,
    );
    const store = {
      dir: path.join(lossDir, "store"),
      acknowledged,
      mayLoseAcknowledged: false,
      overrides: { durability: testCase.durability },
      mayHaveHoles: testCase.mayHaveHoles ?? false,
      at: `seed ${seed}, power lost after ${end} of ${events.length} events`,
    };
    return {
      store,
      files: new Map([...files].map(([name, content]) => [path.join(lossDir, name), content])),
    };
  });
}

async function checkInMemory(module: EngineModule, losses: readonly PowerLoss[]): Promise<string> {
  let report = "";
  for (const { store, files } of losses) {
    report +=
      `${store.at}: ` + `${await checkCrashedStore(module, new MemoryFileSystem(files), store)}\n`;
  }
  return report;
}

function checkOnDisk(engine: string, losses: readonly PowerLoss[]): string {
  for (const [file, bytes] of losses.flatMap(({ files }) => [...files])) {
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, bytes);
  }
  const task: CheckerTask = { engine, stores: losses.map(({ store }) => store) };
  return run(process.execPath, [getProgramPath("./checker.ts"), JSON.stringify(task)]);
}

describe.skipIf(!hasProgram(process.env, ["strace"]))("a power loss, simulated from strace", () => {
  let root = "";
  let recorded: ReadonlyMap<Case, DiskEvent[]> = new Map();
  beforeAll(() => {
    root = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-power-")));
    const installed = CASES.filter(({ engine }) => isEngineInstalled(engine));
    recorded = record(root, installed);
  });
  afterAll(() => {
    fs.rmSync(root, { recursive: true, force: true });
  });

  for (const testCase of CASES) {
    const title = `keeps the data that ${testCase.engine} made durable at ${testCase.durability}`;
    testWithEngine(testCase.engine, title, async () => {
      const events = recorded.get(testCase)!;
      const module = await loadEngine(testCase.engine);
      await inTempDir(async (dir) => {
        const losses = drawPowerLosses(dir, events, testCase);
        const report = isOwnEngine(module)
          ? await checkInMemory(module, losses)
          : checkOnDisk(testCase.engine, losses);
        expect(report).toBe(losses.map(({ store }) => `${store.at}: intact\n`).join(""));
      });
    });
  }
});
