// Runs one comparison of `start`: measures the engines side by side on all workloads, and
// recommends an engine for each workload.

import { sum } from "../../../engines/sum.ts";
import type { Choice } from "../../../reports/model/choice.ts";
import type { Row } from "../../../reports/model/result.ts";
import { createWorkloadByName } from "../../../workloads/catalogue.ts";
import { measureCompression } from "../../../workloads/compression.ts";
import type { ResultInputs } from "../../measure/result.ts";
import type { TrialShape } from "../../plan/protocol.ts";
import { buildCompressionConfig } from "../../run/config.ts";
import { buildChoice } from "../choose/choice/choice.ts";
import { type EngineRecord, listRemaining } from "../choose/engine-record.ts";
import { describeWorkloadConfig, type SharedSettings } from "../choose/questions/config.ts";
import type { TrialSettings } from "../choose/questions/experiment.ts";
import { raceEngines } from "../choose/race/race.ts";
import { FIRST_LOOK } from "../choose/race/spending.ts";
import { listResultRows, SideBySide, type SideBySideOptions } from "../choose/race/trials.ts";
import { getWriteFraction } from "./preset.ts";

export interface Comparison {
  readonly settings: TrialSettings & SharedSettings;
  /** The values that distinguish this comparison from the others; empty if it is the only one. */
  readonly factors: Readonly<Record<string, string>>;
  /** The factors as text. */
  readonly name: string;
}

/** The recommendation for each workload, by workload name; empty if too little was measured. */
type Choices = Readonly<Record<string, Choice>>;

/**
 * The outcome of a comparison. Workload names and failed engines are qualified with the
 * comparison's name.
 */
export interface ComparisonOutcome extends Pick<ResultInputs, "rows" | "config"> {
  readonly choices: Choices;
  readonly failed: ResultInputs["skipped"];
  /** The choices and rows under the plain names of their workloads. */
  readonly answer: { readonly choices: Choices; readonly rows: Row[] };
}

interface CompareOptions extends Pick<SideBySideOptions, "dir" | "session" | "scheduler"> {
  /** The approximate duration of the comparison. */
  readonly seconds: number;
}

/** A slow machine does not make a newcomer wait for a fourth round. */
export const START_ROUNDS_MIN = 3;
/** The first rounds measure for this part of the time. Later ones have fewer engines. */
const ROUND_FRACTION = 0.1;
const WORKLOAD_SECONDS = { min: 0.05, max: 1.5 };
/** The rate of a workload that writes much rises and falls with each flush and compaction. */
const WRITING = { fractionMin: 0.25, factor: 4 };
/** Only the first workload, and those that write much, use all of their warm-up. */
const WARMUP_FACTOR = 2.5;

/** @param seconds the time for all trials of one engine */
export function chooseTrialTiming(
  seconds: number,
  workloads: TrialSettings["workloads"],
): TrialShape {
  const { min, max } = WORKLOAD_SECONDS;
  const names = workloads.map(({ name }) => name);
  const writing = names.filter((name) => getWriteFraction(name) >= WRITING.fractionMin);
  const parts = workloads.length + (WRITING.factor - 1) * writing.length;
  const share = Math.min(max, (ROUND_FRACTION * seconds) / parts);
  return {
    warmupSeconds: share < min ? 0 : WARMUP_FACTOR * share,
    seconds: Math.max(min, share),
    ...(share >= min && {
      factors: Object.fromEntries(writing.map((name) => [name, WRITING.factor])),
    }),
  };
}

export async function compareEngines(
  { settings, factors, name }: Comparison,
  { seconds, ...options }: CompareOptions,
): Promise<ComparisonOutcome> {
  const { records, choices } = await measureEngines({ ...settings, ...options }, seconds);
  const rows = listResultRows(
    records,
    settings.workloads.map((workload) => workload.name).toSorted(),
  );
  // A report distinguishes answers by the names of their workloads.
  const qualify = (subject: string) => (name === "" ? subject : `${subject}, ${name}`);
  return {
    rows: rows.map((row) => {
      if (name === "") return row;
      return { ...row, benchmark: qualify(row.benchmark), plainBenchmark: row.benchmark, factors };
    }),
    answer: { choices, rows },
    config: describeConfig(settings, rows),
    choices: Object.fromEntries(
      Object.entries(choices).map(([workload, choice]) => [qualify(workload), choice]),
    ),
    failed: records.flatMap(({ engine, failure }) => {
      return failure === undefined ? [] : [{ engine: qualify(engine.name), reason: failure }];
    }),
  };
}

async function measureEngines(
  options: SideBySideOptions,
  seconds: number,
): Promise<{ readonly records: readonly EngineRecord[]; readonly choices: Choices }> {
  if (options.engines.length === 0) return { records: [], choices: {} };
  const workloads = options.workloads.map(({ name }) => name).toSorted();
  await using run = new SideBySide(options);
  const { signal, warn } = options.session;
  const asked = workloads.map((workload) => ({ workload }));
  // The beaten engines have only the trials of the first look too.
  const race = { asked, seconds, signal, warn, trialsMin: FIRST_LOOK, roundsMin: START_ROUNDS_MIN };
  const { looks, trialSeconds } = await raceEngines(run, race);
  const { records } = run;
  // `starts` lists an engine's trials; a recommendation requires at least two.
  if (listRemaining(records).some(({ starts }) => starts.length < 2))
    return { records, choices: {} };
  // More `--seconds` also lengthen the trials.
  const parts = sum(workloads, (name) => options.shape.factors?.[name] ?? 1);
  const spareSeconds = parts * (WORKLOAD_SECONDS.max - options.shape.seconds);
  const estimateRoundSeconds = (engines: number) => engines * (trialSeconds + spareSeconds);
  const choices = workloads.map((workload) => {
    return [workload, buildChoice(records, { workload, looks, estimateRoundSeconds })] as const;
  });
  return { records, choices: Object.fromEntries(choices) };
}

/** Describes the settings under the same names that `engines` uses. */
function describeConfig(
  options: Comparison["settings"],
  rows: readonly Row[],
): Record<string, unknown> {
  const { workloads, engines, durability, load, cold, cacheBytes, shape, seed } = options;
  // `offer` is the load model (open or closed loop), and `shape` is the timing of one trial.
  const { offer, ...loadSettings } = load;
  const { name, valueBytes, compressionRatio, records } = workloads[0]!;
  const sample = createWorkloadByName(name, {
    records,
    operations: 1,
    valueBytes,
    compressionRatio,
    seed,
    clients: load.clients,
  });
  return {
    suite: "ycsb",
    engines: engines.map(({ name }) => name),
    repeat: Math.max(0, ...rows.map(({ run }) => run)),
    benchmarks: workloads.map(({ name }) => name).toSorted(),
    runningOrder: workloads.map(({ name }) => name),
    ...describeWorkloadConfig(workloads[0]!),
    durability,
    ...loadSettings,
    cacheBytes,
    latency: true,
    seed,
    ...(cold && { cold }),
    warmupSeconds: shape.warmupSeconds,
    maxSeconds: shape.seconds,
    loop: offer,
    engineSettings: {},
    compression: buildCompressionConfig(measureCompression(sample)),
  };
}
