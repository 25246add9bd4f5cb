// Goal: durable data stays durable, regardless of later unsynced writes. Method: a process writes
// to a store of each engine while strace records its system calls. From the trace, the test builds
// the folders that a power loss could leave; a seed determines when power is lost and which
// unsynced data is dropped. Each folder must contain everything covered by a flush, close or synced
// write that had returned.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { CrashedStore } from "../../../engines/conformance/crash-plan.ts";
import type { Durability, EngineModule, EngineOptions } from "../../../engines/engine.ts";
import {
  computeFilesAfterPowerLoss,
  type DiskEvent,
} from "../../../engines/power-loss/recorded-disk.ts";
import { buildStraceArgs, readTrace } from "../../../engines/power-loss/strace-output.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { Random } from "../../../workloads/random.ts";
import { hasProgram } from "../../skips/skips.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { inTempDir, isOwn, OWN_ENGINES, smallFiles } from "../support/stores.ts";
import type { JudgeTask } from "./judge.ts";
import { judgeStore } from "./judge-store.ts";
import type { WriterTask } from "./writer.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const LOSSES = isNightly ? 200 : 8;
const TRACE_BYTES_MAX = 1024 * 1024 * 1024;

interface Case {
  readonly engine: string;
  readonly durability: Durability;
  readonly lives: readonly number[];
  readonly settings?: EngineOptions["settings"];
  readonly mayHaveHoles?: boolean;
}

/** Operations per open-close cycle. sqlite needs a thousand writes to wrap around its log. */
const LIVES = [300, 1300];

const OWN: readonly Case[] = OWN_ENGINES.flatMap((module) =>
  (["memory", "os"] as const).map((durability) => ({
    engine: module.name,
    durability,
    settings: smallFiles(module),
    lives: isNightly ? [400, 600] : [200, 300],
  })),
);

const CASES: readonly Case[] = [
  ...OWN,
  { engine: "sqlite", durability: "os", lives: LIVES },
  { engine: "sqlite", durability: "group", lives: [100, 100] },
  { engine: "lmdb", durability: "os", lives: isNightly ? [200, 300] : [100, 100] },
  { engine: "lmdb", durability: "group", lives: [100, 100] },
  { engine: "leveldb", durability: "os", lives: LIVES, mayHaveHoles: true },
  { engine: "rocksdb", durability: "os", lives: LIVES, mayHaveHoles: true },
];

function program(name: string): string {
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
  const tasks = cases.map(({ engine, durability, lives, settings = {} }, i): WriterTask => {
    const dir = path.join(root, String(i));
    fs.mkdirSync(dir);
    const options = { durability, cacheBytes: 1024 * 1024, settings };
    return { engine, dir, options, lives, flushEvery: 50 };
  });
  const trace = path.join(root, "trace");
  // strace cannot see writes to mapped memory, so disable them.
  const isMapped = process.allowedNodeEnvironmentFlags.has("--no-experimental-ffi");
  const flags = isMapped ? ["--no-experimental-ffi"] : [];
  const writer = [process.execPath, ...flags, program("./writer.ts"), JSON.stringify(tasks)];
  expect(run("strace", [...buildStraceArgs(trace), ...writer])).toBe("");
  expect(fs.statSync(trace).size).toBeLessThan(TRACE_BYTES_MAX);
  const events = readTrace(fs.readFileSync(trace), root);
  return new Map(cases.map((one, i) => [one, eventsIn(String(i), events)]));
}

/** Returns the events inside `folder`, with paths relative to it. */
function eventsIn(folder: string, events: readonly DiskEvent[]): DiskEvent[] {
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
function withSyncedLists(events: readonly DiskEvent[]): DiskEvent[] {
  return events.filter(({ kind, file }, i) => {
    if (kind !== "write" || !/MANIFEST-\d+$/.test(file)) return true;
    return events.slice(i).some((later) => later.kind === "sync-end" && later.file === file);
  });
}

interface Loss {
  readonly store: CrashedStore;
  /** The contents of the surviving files, by path. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

/**
 * Picks power losses: half right after data became durable, half anywhere after the first such
 * point.
 */
function drawLosses(dir: string, events: readonly DiskEvent[], one: Case): Loss[] {
  const notes = events.flatMap((event, i) =>
    event.kind === "write" && event.file === "DURABLE"
      ? [{ end: i + 1, operation: Number(new TextDecoder().decode(event.bytes)) }]
      : [],
  );
  const first = notes[0]!.end;
  return Array.from({ length: LOSSES }, (_, seed) => {
    const random = new Random(seed);
    const anywhere = first + random.nextBelow(events.length - first + 1);
    const end = seed % 2 === 0 ? notes[random.nextBelow(notes.length)]!.end : anywhere;
    const acknowledged = notes.findLast((note) => note.end <= end)!.operation;
    const left = path.join(dir, `loss-${seed}`);
    const files = computeFilesAfterPowerLoss(withSyncedLists(events.slice(0, end)), random);
    const store = {
      dir: path.join(left, "store"),
      acknowledged,
      mayLoseAcknowledged: false,
      overrides: { durability: one.durability },
      mayHaveHoles: one.mayHaveHoles ?? false,
      at: `seed ${seed}, power lost after ${end} of ${events.length} events`,
    };
    return { store, files: new Map([...files].map(([name, it]) => [path.join(left, name), it])) };
  });
}

async function judgeInMemory(module: EngineModule, losses: readonly Loss[]): Promise<string> {
  let said = "";
  for (const { store, files } of losses) {
    said += `${store.at}: ${await judgeStore(module, new MemoryFileSystem(files), store)}\n`;
  }
  return said;
}

function judgeOnDisk(engine: string, losses: readonly Loss[]): string {
  for (const [file, bytes] of losses.flatMap(({ files }) => [...files])) {
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, bytes);
  }
  const task: JudgeTask = { engine, stores: losses.map(({ store }) => store) };
  return run(process.execPath, [program("./judge.ts"), JSON.stringify(task)]);
}

describe.skipIf(!hasProgram(process.env, ["strace"]))("a power loss, simulated from strace", () => {
  let root = "";
  let recorded: ReadonlyMap<Case, DiskEvent[]> = new Map();
  beforeAll(async () => {
    root = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-power-")));
    const modules = await Promise.all(CASES.map(({ engine }) => loadEngine(engine)));
    const installed = CASES.filter((_, i) => !modules[i]!.version().endsWith("not installed"));
    recorded = record(root, installed);
  });
  afterAll(() => {
    fs.rmSync(root, { recursive: true, force: true });
  });

  it.each(CASES)(
    "keeps what $engine made durable at $durability, if the engine is installed",
    async (one) => {
      const events = recorded.get(one);
      if (events === undefined) return;
      const module = await loadEngine(one.engine);
      await inTempDir(async (dir) => {
        const losses = drawLosses(dir, events, one);
        const said = isOwn(module)
          ? await judgeInMemory(module, losses)
          : judgeOnDisk(one.engine, losses);
        expect(said).toBe(losses.map(({ store }) => `${store.at}: intact\n`).join(""));
      });
    },
  );
});
