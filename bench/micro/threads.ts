// Measures how much faster two threads are than one: `npm run -s bench:threads [ENGINE...]`.
//
// Two cores rarely double the throughput, because they share caches, memory and a thermal budget.
// For reference, each round therefore runs one thread, two threads and two independent processes,
// and a pure CPU loop is measured in the same way. Each engine reads random keys, all of which fit
// in its cache.
//
//  1. For each subject (an engine or the loop), two processes open and fill their own instance.
//     Each then runs on request.
//  2. Every round runs all three configurations, so that drift in the machine's speed affects all
//     columns equally. The first round is a warm-up.
//  3. The medians over the rounds are printed. CPU time per operation reveals contention between
//     threads even on a busy machine.

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { isMainThread, parentPort, Worker } from "node:worker_threads";
import { completeOptions } from "../../engines/options.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import { Generators } from "../agents/generators.ts";
import { loadInBatches } from "../measure/load.ts";
import { makeWorkload } from "../measure/shared-workload.ts";
import { systemTimer } from "../measure/time/timer.ts";
import { loadMeasuredEngine } from "../stores/measured-engine.ts";

const LOOP = "loop";
const ENGINES = ["null", "hashlog", "memory", "lsm"];
const ROUNDS = 6;
const RECORDS = 500_000;
const OPERATIONS = 2_000_000;
const CLIENTS = 16;
const CACHE_BYTES = 2 ** 30;

interface Speed {
  readonly opsPerSec: number;
  readonly cpuNs: number;
}

/** The code under measurement: an engine or the CPU loop. */
interface Subject {
  /** Runs all operations on the given number of threads. */
  run(threads: number): Promise<unknown>;
  close(): Promise<void>;
}

async function openEngine(name: string, dir: string): Promise<Subject> {
  const module = await loadMeasuredEngine(name);
  const writeGrouping = "tick";
  const engine = await module.open(
    completeOptions({ dir, cacheBytes: CACHE_BYTES, writeGrouping }),
  );
  const sizes = { records: RECORDS, operations: OPERATIONS, seed: 1, valueBytes: 100 };
  const shared = { dbBench: { benchmark: "readrandom", ...sizes } };
  const workload = makeWorkload(shared);
  const signal = new AbortController().signal;
  const runOptions = { engine, workload, clock: systemClock, timer: systemTimer, signal };
  await loadInBatches(runOptions);
  await engine.flush();
  if (engine.supports.compact) await engine.compact();
  const generators = [1, 2].map((threads) => new Generators(threads, name));
  return {
    run: (threads) =>
      generators[threads - 1]!.run(
        {
          ...runOptions,
          phase: "run",
          offer: { kind: "closed" },
          clients: CLIENTS,
          operations: OPERATIONS,
          warmupOperations: 0,
          latency: true,
          notFoundFails: false,
        },
        shared,
      ),
    close: async () => {
      for (const generator of generators) await generator.close();
      await engine.close();
    },
  };
}

/** A pure CPU loop, which uses neither memory nor any other resource that cores share. */
function compute(operations: number): number {
  let x = 1;
  for (let i = 0; i < operations * 100; i++) x = (Math.imul(x, 1_664_525) + 1_013_904_223) | 0;
  return x;
}

function openCpuLoop(): Subject {
  const worker = new Worker(new URL(import.meta.url));
  return {
    run: async (threads) => {
      if (threads === 1) return compute(OPERATIONS);
      worker.postMessage(OPERATIONS / 2);
      const other = once(worker, "message");
      compute(OPERATIONS / 2);
      return other;
    },
    close: async () => void (await worker.terminate()),
  };
}

async function serve(name: string, dir: string): Promise<void> {
  const subject = name === LOOP ? openCpuLoop() : await openEngine(name, dir);
  process.on("message", async (threads: number) => {
    if (threads === 0) {
      await subject.close();
      process.disconnect?.();
      return;
    }
    const startNs = systemClock.now();
    const before = process.cpuUsage();
    await subject.run(threads);
    const { user, system } = process.cpuUsage(before);
    const opsPerSec = (OPERATIONS * 1e9) / (systemClock.now() - startNs);
    process.send?.({ opsPerSec, cpuNs: ((user + system) * 1e3) / OPERATIONS } satisfies Speed);
  });
  process.send?.("open");
}

async function runInChild(child: ChildProcess, threads: number): Promise<Speed> {
  const response = once(child, "message");
  child.send(threads);
  return (await response)[0];
}

function computeMedian(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

/**
 * Returns the CPU time per operation of one thread, two threads and two processes, and the
 * speed-ups of the last two over one thread.
 */
async function measure(name: string, dir: string) {
  const children: ChildProcess[] = [];
  for (const folder of ["a", "b"]) {
    const child = fork(import.meta.filename, ["serve", name, path.join(dir, name, folder)]);
    await once(child, "message");
    children.push(child);
  }
  const [first, second] = children as [ChildProcess, ChildProcess];
  const rounds: (readonly Speed[])[] = [];
  for (let round = 0; round <= ROUNDS; round++) {
    const one = await runInChild(first, 1);
    const two = await runInChild(first, 2);
    const separate = await Promise.all([runInChild(first, 1), runInChild(second, 1)]);
    const opsPerSec = separate[0].opsPerSec + separate[1].opsPerSec;
    const processes = { opsPerSec, cpuNs: (separate[0].cpuNs + separate[1].cpuNs) / 2 };
    if (round > 0) rounds.push([one, two, processes]);
  }
  for (const child of children) {
    child.send(0);
    await once(child, "exit");
  }
  const computeColumn = (select: (round: readonly Speed[]) => number) =>
    computeMedian(rounds.map(select));
  return {
    cpuNs: [0, 1, 2].map((at) => computeColumn((round) => round[at]!.cpuNs)),
    threads: computeColumn(([one, two]) => two!.opsPerSec / one!.opsPerSec),
    processes: computeColumn(([one, , separate]) => separate!.opsPerSec / one!.opsPerSec),
  };
}

async function main(engines: readonly string[]): Promise<void> {
  const dir = mkdtempSync(path.join(tmpdir(), "ringbench-threads-"));
  const formatCells = (texts: readonly unknown[]) =>
    texts.map((text, column) => `${text}`.padStart(column < 4 ? 14 : 21)).join("");
  console.log(
    formatCells([
      "",
      "CPU/op 1 thr.",
      "2 threads",
      "2 processes",
      "2-thread speedup",
      "2-process speedup",
      "engine/loop speedup",
    ]),
  );
  try {
    let loop: number | undefined;
    for (const name of [LOOP, ...engines]) {
      const { cpuNs, threads, processes } = await measure(name, dir);
      loop ??= threads;
      const ratios = [threads, processes, threads / loop].map((ratio) => ratio.toFixed(2));
      console.log(formatCells([name, ...cpuNs.map((ns) => `${ns.toFixed(0)} ns`), ...ratios]));
    }
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

const [first, name, dir] = process.argv.slice(2);
if (!isMainThread) {
  parentPort!.on("message", (operations: number) => parentPort!.postMessage(compute(operations)));
} else if (first === "serve") await serve(name!, dir!);
else {
  const engines = process.argv.slice(2);
  await main(engines.length === 0 ? ENGINES : engines);
}
