// `npm start`: names an engine for each of YCSB's core workloads and the quorums of a cluster in
// under three minutes, and writes a report.
//
//  1. The preset `first-look` names the engines, workloads and quorums.
//  2. The engines are measured side by side (choose/trials.ts), on data larger than their
//     caches. In each start an engine runs all workloads, one after the other.
//  3. Every R and W of a cluster is measured in virtual time.

import assert from "node:assert";
import path from "node:path";
import { Command, Option } from "commander";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import type { Choice } from "../../../../reports/model/choice.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { workloadNamed } from "../../../../workloads/catalogue.ts";
import { measureCompression } from "../../../../workloads/compression.ts";
import { findPreset } from "../../../../workloads/ycsb/presets.ts";
import { captureEnvironment } from "../../../doctor/environment.ts";
import { makeResult, type ResultFacts, timestampName } from "../../../measure/result.ts";
import { choiceOf, isClear } from "../../../methods/choose/choice.ts";
import { choicesText } from "../../../methods/choose/choice-text.ts";
import { workloadConfig } from "../../../methods/choose/config.ts";
import {
  estimateLongestStartSeconds,
  measure,
  STARTS_MIN,
} from "../../../methods/choose/measure.ts";
import {
  type ComparedEngine,
  type EngineRecord,
  resultRows,
  SideBySide,
  type SideBySideOptions,
} from "../../../methods/choose/trials.ts";
import { advise, quorumRows } from "../../../methods/quorum/advice.ts";
import { listWarnings, ONE_RUN_NOTE } from "../../../methods/quorum/answer.ts";
import { combinationsFor, makeRun } from "../../../plan/combinations.ts";
import { type ExperimentRun, planRuns } from "../../../plan/plan.ts";
import { factorsText } from "../../../plan/plan-text.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import { checkCanBeCold } from "../../../run/cold.ts";
import { compressionConfig, inCommon } from "../../../run/config.ts";
import { saveReport } from "../../../run/save-report.ts";
import { combineFlags } from "../../../spec/combine-lists.ts";
import { parseEngines, warnOfCores } from "../../../spec/engine-list.ts";
import type { Experiment, ExperimentPart } from "../../../spec/experiment-file.ts";
import { engineAbilities, presetFile, readExperiment } from "../../../spec/experiment-input.ts";
import { modelOf } from "../../../spec/latency-model.ts";
import { parseCount, parseTimeIn } from "../../../spec/numbers.ts";
import { DataDir } from "../../../system/data-dir.ts";
import { checkFolder, warnOfLeftovers } from "../../../system/folders.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { repeatable, WITH_CODE } from "../../flags/repeatable.ts";
import { saveCommand } from "../../flags/save-command.ts";
import { SettingFlags } from "../../flags/setting-flags.ts";
import { allowLimits } from "../../memory-limits.ts";
import { sayClaims } from "../../terminal/claims-text.ts";
import { exitOf } from "../../terminal/conclude.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import {
  askedOfStarts,
  endProgress,
  installed,
  planOn,
  progressOn,
  SIDE_BY_SIDE,
} from "../choose/side-by-side-run.ts";
import { measureQuorums, QUORUM_HINT, quorumText } from "../quorum/measure.ts";

const FILE = presetFile("first-look");
const UNLIKE = `${FILE}: of its part engines, engines and workloads alone may have several values`;

const LIST = { isList: true } as const;
const SETTINGS = new SettingFlags({
  ...{ ...SIDE_BY_SIDE, workload: LIST, load: LIST, memory: LIST },
  "workload.compressionRatio": { otherwise: "YCSB's random bytes" },
  "load.clients": { otherwise: "as in the preset" },
});

const EXAMPLE = `
Examples:
  $ ringbench start --engines lsm,rocksdb --seconds 60
  $ ringbench start --clients 1,16

Several values, as --clients 1,16, give one comparison for each, and for each combination of them.`;

interface StartFlags {
  readonly engines?: string;
  readonly seconds: string;
  readonly quorumOperations?: string;
  readonly keep?: string;
  readonly out?: string;
}

export function startVerb(context: CliContext, done: (exit: Exit) => void): Command {
  const command = new Command("start")
    .option("--engines <name,...>", "which (default: as the preset first-look says)")
    .option("--seconds <n>", "approximate time for the engines, in each comparison", "115")
    .option("--quorum-operations <n>", "for each R and W; 0: none (default: as in the preset)");
  return SETTINGS.addTo(command)
    .addOption(new Option("--keep <dir>").hideHelp())
    .option("--out <dir>", "folder for the report (default: results/<time>)")
    .option("--save <file>", "save the command as an experiment file")
    .option(...WITH_CODE)
    .addHelpText("after", EXAMPLE)
    .action(async (flags: StartFlags, command: Command) => {
      done(await start(context, flags, command));
    });
}

async function start(context: CliContext, flags: StartFlags, command: Command): Promise<Exit> {
  const experiment = await readExperiment(FILE, {});
  const seconds = parseTimeIn("s", "--seconds", flags.seconds, { min: 1, max: 86_400 });
  const preset = engineComparison(experiment, seconds);
  const names =
    flags.engines === undefined ? preset.engines : parseEngines("--engines", flags.engines);
  const quorumOperations =
    flags.quorumOperations === undefined
      ? undefined
      : parseCount("--quorum-operations", flags.quorumOperations, { min: 0 });
  if (flags.keep !== undefined) throw new UsageError(NOT_KEPT);
  const startedAtMs = wallClockMs();
  const out = flags.out ?? path.join("results", timestampName(startedAtMs));
  checkFolder("--out", out);
  const comparisons = combineFlags(flags, (name) => SETTINGS.isList(name)).map((each) => {
    const run = { ...preset.run, ...askedOf(each.flags, preset.run) };
    return { run, name: factorsText(each.differing), factors: each.differing };
  });
  const runs = comparisons.map(({ run }) => run);
  const ended = await allowLimits(runs);
  if (ended !== undefined) return ended;
  await saveCommand(context, command);
  const dataParent = path.resolve(out);
  if (runs[0]!.cold) checkCanBeCold(dataParent);
  warnOfLeftovers(context, path.dirname(dataParent));
  const sweep = await quorumSweep(experiment, quorumOperations, dataParent);
  const asked = names.map((engine) => ({ name: engine, engine, settings: {} }));
  const cores = runs.map(({ load }) => load.cores ?? 1);
  const run = runs[cores.indexOf(Math.max(...cores))]!;
  const { found, skipped } = await installed(context, asked, { run, dataParent });
  warnOfCores(context, cores);
  const interrupt = new Interrupt(context);
  const environment = captureEnvironment(dataParent);
  context.warn(`about ${seconds * runs.length} s for the engines, then the quorums`);
  const { signal } = interrupt;
  try {
    const engines = await compare(context, comparisons, { found, seconds, dataParent, signal });
    const quorums =
      signal.aborted || sweep.length === 0
        ? { rows: [] }
        : await tellQuorums(context, sweep, signal);
    const rows = [...engines.rows, ...quorums.rows];
    const { failed, choices, config } = engines;
    const result = makeResult({
      ...{ kind: "engines", title: experiment.title!, startedAtMs },
      ...{ seed: experiment.seed, environment, skipped: [...skipped, ...failed], choices },
      ...{ config, rows },
      partial: signal.aborted || quorums.failure !== undefined,
      ...(await repeatable(context, command, {
        ...{ rows, own: presetFlags(names, run, sweep) },
        runs: names.map((engine) => ({ engine, cacheBytes: run.cacheBytes })),
      })),
    });
    sayClaims(context, result, false);
    for (const doubt of environment.warnings) context.warn(doubt);
    context.out(`report: ${await saveReport(out, result)}\n`);
    const isLost = failed.length > 0 && engines.rows.length === 0 && !signal.aborted;
    const failure = isLost ? new Error(`no engine could run: ${failed[0]!.reason}`) : undefined;
    return exitOf(context, result, failure ?? quorums.failure, signal.aborted);
  } finally {
    interrupt.close();
  }
}

const NOT_KEPT =
  "--keep: every start inserts records, so that a kept store would be filled anew: leave it out, " +
  "or compare workloads that insert nothing with `engines --suite ycsb --benchmarks " +
  "workloada,workloadb,workloadc,workloadf --keep DIR`";

/** The flags that say what the preset says, which may change. */
function presetFlags(
  engines: readonly string[],
  { load }: Pick<SideBySideOptions, "load">,
  [quorum]: readonly PlannedRun[],
) {
  const operations = String(quorum?.workload.operations ?? 0);
  return { engines, clients: String(load.clients), "quorum-operations": operations };
}

// The engines

/** What the flags ask of the engines, over what the preset does. Throws UsageError. */
function askedOf(
  flags: StartFlags,
  { workloads, load: { clients } }: EngineComparison["run"],
): Pick<SideBySideOptions, "workloads" | "load" | "cold" | "memoryBytes"> {
  const part = SETTINGS.read(flags, { workload: { name: "ycsb" }, load: { clients } });
  const { workload, ...how } = askedOfStarts(part);
  return {
    ...{ ...how, memoryBytes: part.memory?.[0] },
    workloads: workloads.map((each) => ({ ...workload, ...each })),
  };
}

/** Overhead of a start: a process, opening, and what the engine has left to do; part of loading. */
const START_SECONDS = 2.2;
/** Part of the time of a workload in which its code and caches warm up. */
const WARMUP_PART = 0.25;
const WORKLOAD_SECONDS = { min: 0.05, max: 2 };
/** In less time nothing warms up. */
const SHORT_SECONDS = 0.1;

/** @param seconds that one start of one engine may take */
function shapeOf(seconds: number, workloads: number): SideBySideOptions["shape"] {
  const each = (seconds - START_SECONDS) / workloads;
  const all = Math.min(WORKLOAD_SECONDS.max, Math.max(WORKLOAD_SECONDS.min, each));
  const warmupSeconds = all < SHORT_SECONDS ? 0 : all * WARMUP_PART;
  return { warmupSeconds, seconds: all - warmupSeconds };
}

interface Comparison {
  readonly run: EngineComparison["run"] & ReturnType<typeof askedOf>;
  /** The values in which it differs from the others; empty for one alone. */
  readonly factors: Readonly<Record<string, string>>;
  /** The same for people. */
  readonly name: string;
}

interface ComparedAll extends Pick<ResultFacts, "rows" | "config"> {
  readonly choices: Readonly<Record<string, Choice>>;
  readonly failed: readonly { readonly engine: string; readonly reason: string }[];
}

/** Measures one comparison after the other, and prints the answers of each. */
async function compare(
  context: CliContext,
  comparisons: readonly Comparison[],
  { found, seconds, dataParent, signal }: ComparisonOptions,
): Promise<ComparedAll> {
  const all: ComparedAll[] = [];
  const dataDir = new DataDir(dataParent);
  try {
    for (const { run, factors, name } of comparisons) {
      if (signal.aborted && all.length > 0) break;
      const options: SideBySideOptions = {
        ...{ ...run, engines: found, dir: dataDir.path, signal },
        shape: shapeOf(seconds / STARTS_MIN / Math.max(1, found.length), run.workloads.length),
        onProgress: progressOn(context),
      };
      if (name !== "") context.warn(`measuring ${name}`);
      const { records, choices } = await measureEngines(context, options, seconds);
      const title = name === "" ? "" : `${name}:\n`;
      if (Object.keys(choices).length > 0) context.out(`${title}${choicesText(choices)}\n`);
      const rows = resultRows(records, options.workloads.map(({ name }) => name).toSorted());
      // A report tells answers apart by the names of their workloads.
      const named = (workload: string) => (name === "" ? workload : `${workload}, ${name}`);
      all.push({
        rows: rows.map((row) => {
          return name === "" ? row : { ...row, benchmark: named(row.benchmark), factors };
        }),
        config: configOf(options, rows),
        choices: Object.fromEntries(
          Object.entries(choices).map(([workload, choice]) => [named(workload), choice]),
        ),
        failed: records.flatMap(({ engine, failure }) => {
          return failure === undefined ? [] : [{ engine: named(engine.name), reason: failure }];
        }),
      });
    }
  } finally {
    dataDir.close();
  }
  return {
    rows: all.flatMap(({ rows }) => rows),
    config: inCommon(all.map(({ config }) => config)),
    choices: Object.assign({}, ...all.map(({ choices }) => choices)),
    failed: all.flatMap(({ failed }) => failed),
  };
}

interface ComparisonOptions extends Pick<SideBySideOptions, "signal"> {
  readonly found: readonly ComparedEngine[];
  /** Approximate time for each comparison. */
  readonly seconds: number;
  readonly dataParent: string;
}

interface MeasuredEngines {
  readonly records: readonly EngineRecord[];
  /** The choices by the name of their workload; empty when too little was measured. */
  readonly choices: Readonly<Record<string, Choice>>;
}

async function measureEngines(
  context: CliContext,
  options: SideBySideOptions,
  seconds: number,
): Promise<MeasuredEngines> {
  if (options.engines.length === 0) return { records: [], choices: {} };
  const workloads = options.workloads.map(({ name }) => name).toSorted();
  const run = new SideBySide(options);
  const measured = await measure(run, {
    ...{ seconds, clock: context.clock, signal: options.signal, onPlan: planOn(context) },
    isDecided: (all, errorShare) =>
      workloads.every((workload) => isClear(choiceOf(all, { workload, errorShare }))),
  }).finally(() => run.close());
  endProgress(context);
  const { records, errorShare } = measured;
  const left = records.filter(({ failure }) => failure === undefined);
  if (left.some(({ starts }) => starts.length < 2)) return { records, choices: {} };
  const longest = shapeOf(Number.POSITIVE_INFINITY, workloads.length);
  const startSeconds = estimateLongestStartSeconds(measured, options, longest);
  const choices = workloads.map((workload) => {
    return [workload, choiceOf(records, { workload, errorShare, startSeconds })] as const;
  });
  return { records, choices: Object.fromEntries(choices) };
}

/** The settings by their names, as `engines` gives them. */
function configOf(options: SideBySideOptions, rows: readonly Row[]): Record<string, unknown> {
  const { workloads, engines, durability, load, cold, cacheBytes, shape, seed } = options;
  const { offer, ...asked } = load;
  const { name, valueBytes, compressionRatio, records } = workloads[0]!;
  const sample = workloadNamed(name, {
    ...{ records, operations: 1, valueBytes, compressionRatio, seed, clients: load.clients },
  });
  return {
    ...{ suite: "ycsb", engines: engines.map(({ name }) => name) },
    repeat: Math.max(0, ...rows.map(({ run }) => run)),
    benchmarks: workloads.map(({ name }) => name).toSorted(),
    runningOrder: workloads.map(({ name }) => name),
    ...{ ...workloadConfig(workloads[0]!), durability, ...asked, cacheBytes, latency: true, seed },
    ...(cold && { cold }),
    ...{ warmupSeconds: shape.warmupSeconds, maxSeconds: shape.seconds },
    ...{ loop: offer, engineSettings: {} },
    compression: compressionConfig(measureCompression(sample)),
  };
}

// The quorums

async function tellQuorums(
  context: CliContext,
  runs: readonly PlannedRun[],
  signal: AbortSignal,
): Promise<{ readonly rows: readonly Row[]; readonly failure?: unknown }> {
  const { rows, failure } = await measureQuorums(context, runs, signal);
  const done = rows.filter((row) => row !== undefined);
  const { description } = modelOf(runs[0]!.cluster!.latency);
  const measured = runs.flatMap((run) => {
    const row = rows[run.index];
    return row === undefined ? [] : [{ run, row }];
  });
  const text = quorumText(advise(quorumRows(rows, runs), {}), listWarnings(measured));
  const title = `Every R and W in virtual time, with the latencies of ${description}:`;
  if (done.length > 0) context.out(`${title}\n${text}\n${ONE_RUN_NOTE}\n${QUORUM_HINT}\n\n`);
  return { rows: done, failure };
}

// The contents of the preset

interface EngineComparison {
  readonly engines: readonly string[];
  readonly run: Pick<
    SideBySideOptions,
    "workloads" | "durability" | "load" | "cacheBytes" | "seed"
  >;
}

/** Size of the data, as a multiple of the caches. */
const DATA_PER_CACHE = 2;

/** Records per second of the whole time, so that loading leaves most of a short one. */
const RECORDS_PER_SECOND = 1000;

function engineComparison(experiment: Experiment, seconds: number): EngineComparison {
  const { settings } = partOf(experiment, "engines");
  const runs = combinationsFor({ value: "engine", places: [] }, settings).map(({ value }) => {
    return makeRun(value, undefined);
  });
  const first = runs[0]!;
  for (const run of runs) {
    const workload = { ...first.workload, name: run.workload.name, properties: {} };
    const expected = { ...first, engine: run.engine, engineSettings: {}, workload };
    assert.deepStrictEqual(run, expected, UNLIKE);
  }
  const { durability, clients, offer, cacheBytes } = first;
  const { valueBytes } = first.workload;
  const wanted = Math.ceil((DATA_PER_CACHE * cacheBytes) / valueBytes);
  const records = Math.min(wanted, Math.ceil(seconds * RECORDS_PER_SECOND));
  const names = [...new Set(runs.map(({ workload }) => workload.name))];
  return {
    engines: [...new Set(runs.map(({ engine }) => engine))],
    run: {
      workloads: runningOrder(names).map((name) => ({
        ...{ name, records, valueBytes, properties: {} },
        needsScan: Number(findPreset(name).properties.scanproportion) > 0,
      })),
      ...{ durability, load: { clients, offer }, cacheBytes, seed: experiment.seed },
    },
  };
}

/** Sorts by share of writes, since engines go on with compactions until the end of a turn. */
function runningOrder(workloads: readonly string[]): string[] {
  const writes = (name: string) => {
    const { properties } = findPreset(name);
    const kinds = ["update", "insert", "readmodifywrite"];
    return kinds.reduce((sum, kind) => sum + Number(properties[`${kind}proportion`] ?? 0), 0);
  };
  return workloads.toSorted((a, b) => writes(a) - writes(b));
}

/**
 * Plans a run in virtual time for every R and W.
 *
 * @param operations number per run; 0 for no runs; undefined for that of the preset.
 * @param dataParent folder in which engines are opened once to determine their abilities.
 */
async function quorumSweep(
  experiment: Experiment,
  operations: number | undefined,
  dataParent: string,
): Promise<readonly ExperimentRun[]> {
  if (operations === 0) return [];
  const part = partOf(experiment, "quorums");
  const workload = part.settings.workload.map((each) => {
    return operations === undefined ? each : { ...each, operations: [operations] };
  });
  const sweep = { ...experiment, parts: [{ ...part, settings: { ...part.settings, workload } }] };
  const { abilities } = await engineAbilities(FILE, sweep, dataParent);
  return (await planRuns(sweep, abilities, dataParent)).runs;
}

function partOf({ parts }: Experiment, name: string): ExperimentPart {
  return parts.find((part) => part.name === name)!;
}
