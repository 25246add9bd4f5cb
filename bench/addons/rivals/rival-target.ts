// Adapts a program with db_bench's flags and output format, so that it can be compared with our
// engines. It runs in separate processes, but with the same benchmarks, keys, values, compression,
// filter, cache and durability. The program is RocksDB's own db_bench, or one that the user passes
// with --rival.
//
// For each planned process (db-bench/plan.ts):
// 1. Sync the files of the previous process. As with our engines, they stay in the page cache.
// 2. Start it on the run's directory, and show its progress. Under a memory limit, all processes
//    of a trial share one cgroup, so every cached page of the store counts towards the limit.
// 3. Convert each benchmark to a result row as soon as it is reported, adding the resource usage
//    that monitor.ts observed.
// 4. On an interrupt, kill the process; the current benchmark gets no row.
// 5. A process that exits without reporting every benchmark has failed, whatever its exit code.
//    So has one that does not confirm a fixed rate (pacing.ts); it is killed.

import { EngineError } from "../../../engines/errors.ts";
import { COSTS_REVISION } from "../../../reports/analysis/metrics/revisions.ts";
import type { Row } from "../../../reports/model/result.ts";
import { addNotes, createNote } from "../../../reports/model/row/row-notes.ts";
import type { RunProgress } from "../../measure/progress.ts";
import { stampMeasuredAt } from "../../measure/result.ts";
import type { BenchmarkProgram, PlannedRun, PlannedTrial } from "../../plan/planned-run.ts";
import { DataDir } from "../../system/data-dir.ts";
import { measureDiskUsage, syncFiles } from "../../system/data-files.ts";
import { MemoryGroup } from "../../system/process/memory-group.ts";
import { createEmptyRow } from "../../targets/empty-row.ts";
import { ProgramMonitor } from "./db-bench/monitor.ts";
import { DbBenchOutput, DbBenchProgress, type NativeReport } from "./db-bench/output.ts";
import { isPaced, toPacedRow } from "./db-bench/pacing.ts";
import { type PlannedBenchmark, type PlannedProcess, planDbBench } from "./db-bench/plan.ts";
import { runProgram } from "./db-bench/program.ts";
import { buildNativeRow } from "./db-bench/row.ts";

/** The settings that all benchmarks of a trial share. */
interface RivalSettings extends Omit<PlannedRun, "index" | "repeat"> {
  readonly benchmarks: readonly string[];
  /** Whether time alone limits the steady benchmarks. The number of operations is for the rest. */
  readonly isTimed?: boolean;
}

interface StoreRun {
  /** 1-based number of the repeat. */
  readonly run: number;
  readonly dataDir: Pick<DataDir, "emptyDir">;
  readonly signal: AbortSignal;
  readonly progress: RunProgress;
}

/** Yields one row for each run: a placeholder if the program has skipped its benchmark. */
export async function* executeRivalTrial(
  { runs }: PlannedTrial,
  observer: Pick<StoreRun, "signal" | "progress">,
  dataParent: string,
): AsyncGenerator<Row, void, undefined> {
  const [first] = runs as [PlannedRun];
  const counts = runs.map(({ workload }) => workload.operations);
  const settings = {
    ...first,
    benchmarks: runs.map(({ workload }) => workload.name),
    workload: { ...first.workload, operations: Math.max(...counts) || first.workload.records },
    isTimed: counts.includes(0),
  };
  // Each client of a rival is a thread of its program.
  const mark = (row: Row): Row => ({ ...row, via: "rival", threads: row.concurrency });
  const skip = (run: PlannedRun) => mark({ ...createEmptyRow(run), skipped: "not supported" });
  using dataDir = new DataDir(dataParent);
  let next = 0;
  for await (const row of runProcesses(settings, { ...observer, run: first.repeat, dataDir })) {
    while (runs[next]!.workload.name !== row.benchmark) yield skip(runs[next++]!);
    next++;
    yield mark({ ...row, target: first.target });
  }
  if (!observer.signal.aborted) yield* runs.slice(next).map(skip);
}

/** A program may start its own timer a little after that of the limit. */
const DURATION_FRACTION_MIN = 0.9;

async function* runProcesses(
  settings: RivalSettings,
  run: StoreRun,
): AsyncGenerator<Row, void, undefined> {
  const { engine: name, rival, memoryBytes, offer } = settings;
  const { program, cacheBytes = settings.cacheBytes } = rival!;
  const dir = run.dataDir.emptyDir(name.replaceAll(/[^\w.-]+/g, "_"));
  const ratePerSec = offer.kind === "open" ? offer.ratePerSec : undefined;
  const requested = { ...settings, ratePerSec, acceptsDuration: program.acceptsDuration };
  const store = { name, program, cacheBytes };
  const group = memoryBytes === undefined ? undefined : new MemoryGroup(memoryBytes);
  try {
    for (const planned of planDbBench(requested, dir, cacheBytes)) {
      if (run.signal.aborted) return;
      // Engines do not start a benchmark with the dirty pages of the previous one either.
      if (planned.usesExisting) syncFiles(dir);
      yield* new Invocation({ store, settings, run, planned, dir, group }).rows();
    }
  } finally {
    group?.close();
  }
}

interface InvocationOptions {
  readonly store: {
    readonly name: string;
    readonly program: BenchmarkProgram;
    readonly cacheBytes: number;
  };
  readonly settings: RivalSettings;
  readonly run: StoreRun;
  readonly planned: PlannedProcess;
  readonly dir: string;
  readonly group: MemoryGroup | undefined;
}

/** One invocation of the program, from start to exit. */
class Invocation {
  readonly #options: InvocationOptions;
  readonly #output: DbBenchOutput;
  readonly #monitor = new ProgramMonitor();
  /**
   * Functions that complete a row. They are called only when the row is consumed, after all the
   * output that arrived with it has been read.
   */
  readonly #rows: (() => Row)[] = [];
  /** Index of the current benchmark. */
  #position = 0;
  #progressParser: DbBenchProgress;
  #wake: () => void = () => {};
  /** Kills the program if one of its reports is refused, with the error as the reason. */
  readonly #refusal = new AbortController();

  constructor(options: InvocationOptions) {
    this.#options = options;
    this.#output = new DbBenchOutput((report) => this.#handleReport(report), {
      onBegin: () => this.#monitor.noteBegin(),
      onTimed: (part) => this.#monitor.noteEnd(part),
      onSkipped: (reason) => this.#handleSkip(reason),
    });
    this.#progressParser = this.#beginBenchmark();
  }

  get warnings(): readonly string[] {
    return this.#output.warnings.map((text) => `${this.#options.store.name} warns: ${text}`);
  }

  async *rows(): AsyncGenerator<Row, void, undefined> {
    let ended = false;
    const { planned, run, store, group, settings } = this.#options;
    const process = runProgram(store.program, {
      flags: planned.flags,
      group,
      signal: AbortSignal.any([run.signal, this.#refusal.signal]),
      onStart: (pid) => this.#monitor.start(pid, settings.offer.kind === "open"),
      onOutput: (line) => this.#output.parseLine(line),
      onErrorOutput: (line) => {
        const progress = this.#progressParser.parseLine(line);
        if (progress !== undefined) run.progress.update(progress);
      },
    }).finally(() => {
      this.#monitor.stop();
      this.#output.end();
      ended = true;
      this.#wake();
    });
    // The error is thrown below, after the completed rows.
    process.catch(() => {});
    for (;;) {
      const completeRow = this.#rows.shift();
      if (completeRow !== undefined) yield completeRow();
      else if (ended) break;
      else await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    await process;
    if (!run.signal.aborted) this.#refusal.signal.throwIfAborted();
    const missing = this.#current;
    if (missing === undefined || run.signal.aborted) return;
    const { nativeName: name } = missing;
    const example = `${name} : 2.5 micros/op 400000 ops/sec 2.5 seconds 1000000 operations;`;
    const advice = `it must print one in db_bench's format: "${example}"`;
    throw new EngineError(
      "ENGINE_IO",
      `${store.name} exited without printing a result line for ${name}; ${advice}`,
    );
  }

  get #current(): PlannedBenchmark | undefined {
    return this.#options.planned.benchmarks[this.#position];
  }

  #beginBenchmark(): DbBenchProgress {
    const current = this.#current;
    if (current === undefined) return new DbBenchProgress(0, 0);
    const { benchmark, threads, durationSeconds } = current;
    const label = benchmark === undefined ? "fill" : benchmark.name;
    this.#options.run.progress.begin(
      `${this.#options.store.name} ${label}`,
      benchmark !== undefined,
    );
    const { operations } = this.#options.settings.workload;
    return new DbBenchProgress(threads, durationSeconds === undefined ? operations : 0);
  }

  #handleReport(report: NativeReport): void {
    if (this.#refusal.signal.aborted) return;
    const benchmark = this.#current?.benchmark;
    let row: Row | undefined;
    try {
      row = benchmark && this.#applyPacing(this.#buildRow(report), report);
    } catch (error) {
      // This runs in a listener of the program's output, where nothing would catch the error.
      this.#refusal.abort(error);
      return;
    }
    // Before these benchmarks the program opens or empties its store, which is not part of the
    // reported time.
    const hasSetup = this.#position === 0 || benchmark?.store === "empty";
    const complete = this.#monitor.finishBenchmark(report.seconds * 1e9, hasSetup);
    this.#advance(row);
    if (row !== undefined) this.#rows.push(() => complete(row));
    this.#wake();
  }

  #handleSkip(reason: string): void {
    const { run, store } = this.#options;
    const name = this.#current?.benchmark?.name ?? "fill";
    run.progress.reportSkipped(`skipping ${store.name} ${name}: ${reason}`);
    this.#advance(undefined);
  }

  #advance(row: Row | undefined): void {
    this.#options.run.progress.end(row);
    this.#position++;
    this.#progressParser = this.#beginBenchmark();
  }

  #buildRow(report: NativeReport): Row {
    const { benchmark, threads, durationSeconds } = this.#current!;
    const { workload, durability, memoryBytes, isTimed } = this.#options.settings;
    // A program that ignores `--duration` runs its count instead.
    const endedByTime = report.seconds >= DURATION_FRACTION_MIN * (durationSeconds ?? Number.NaN);
    const isCutShort = !isTimed && endedByTime;
    const { records, valueBytes, conditions } = workload;
    const { name, program, cacheBytes } = this.#options.store;
    // The pacer's histograms replace db_bench's coarse ones.
    const histograms = report.pacing.response === undefined ? report.histograms : [];
    const row = buildNativeRow(
      { ...report, histograms },
      {
        engine: name,
        version: program.version,
        benchmark: benchmark!,
        run: this.#options.run.run,
        durability: benchmark!.synced ? "sync" : durability,
        records,
        valueBytes,
        cacheBytes,
        threads,
        disk: measureDiskUsage(this.#options.dir),
        intervals: this.#progressParser.finishIntervals(report.operations, report.seconds),
        notes: this.#buildNotes(threads, endedByTime),
      },
    );
    const warnings = this.warnings.map((text) => createNote("rival", text));
    // A row is compared only with rows that have the same conditions.
    return {
      ...addNotes(row, warnings),
      store: { engine: name },
      costsRevision: COSTS_REVISION,
      ...stampMeasuredAt(),
      ...(endedByTime && { endedByTime }),
      ...(isCutShort && { cutShortOf: workload.operations }),
      ...(conditions && { conditions }),
      ...(memoryBytes !== undefined && { memoryBytes }),
    };
  }

  #applyPacing(row: Row, { pacing }: NativeReport): Row {
    const { offer, latency = true } = this.#options.settings;
    if (offer.kind === "closed" || !isPaced(this.#current!.benchmark)) return row;
    return toPacedRow(row, pacing, offer.ratePerSec, latency);
  }

  #buildNotes(threads: number, endedByTime: boolean): string[] {
    const { program } = this.#options.store;
    const { settings } = this.#output;
    const notes = [...program.notes];
    if (settings.length > 0) notes.push(`reported settings: ${settings.join("; ")}`);
    const { seconds } = this.#options.settings.workload;
    if (seconds !== undefined && !endedByTime)
      notes.push("the time limit does not apply to this program");
    else if (endedByTime && !Number.isInteger(seconds))
      notes.push("the time limit was rounded up to whole seconds");
    if (threads > 1) notes.push(`${threads} operating system threads`);
    return notes;
  }
}
