// Prints a plan: the number of runs, the differences between them, and the estimated time.

import {
  formatCommand,
  formatCount,
  formatCountWithNoun,
  formatDuration,
  formatRoughly,
} from "../../reports/format.ts";
import { toSingleLine } from "../../reports/text/layout/plain-text.ts";
import type { RunProgress } from "../measure/progress.ts";
import { splitEngineName } from "../spec/engine-list.ts";
import type { Factors } from "./factors.ts";
import { listMixWarnings } from "./mix-warnings.ts";
import type { ExperimentPlan, ExperimentRun } from "./plan.ts";

const RUNS_SHOWN = 200;
const VALUES_SHOWN = 12;

/** Formats the settings that vary, as in `r 1, w 2`; empty if nothing varies. */
export function formatFactors(factors: Factors): string {
  return Object.entries(factors)
    .map(([name, value]) => `${name} ${value}`)
    .join(", ");
}

/** Settings that the label of a run already includes, in addition to its engine settings. */
const SETTINGS_IN_LABEL = "engine workload store nodes n r w reads writes".split(" ");

/** Adds the settings that vary to each label: `lsm workloada, valueBytes 400`. */
export function withFactors(
  progress: RunProgress,
  { engine, factors = {} }: { readonly engine: string; readonly factors?: Factors },
): RunProgress {
  const prefix = `${splitEngineName(engine).engine}.`;
  const others = Object.entries(factors).filter(([name]) => {
    return !SETTINGS_IN_LABEL.includes(name) && !name.startsWith(prefix);
  });
  if (others.length === 0) return progress;
  const text = formatFactors(Object.fromEntries(others));
  return { ...progress, begin: (label, timed) => progress.begin(`${label}, ${text}`, timed) };
}

/**
 * Summarizes the plan in a few lines. `leftOut` holds the reasons for skipped combinations.
 *
 * @param remaining the runs that have not completed yet
 * @param remainingMs the estimated duration of those runs
 */
export function formatPlanSummary(
  { runs, leftOut }: Pick<ExperimentPlan, "runs" | "leftOut">,
  remaining: readonly ExperimentRun[],
  remainingMs: number,
): string[] {
  const repeats = runs.reduce((max, { repeat }) => Math.max(max, repeat), 0);
  const settings = runs.filter(({ repeat }) => repeat === 1).length;
  const hasEqualRepeats = runs.length === settings * repeats;
  const order = settings > 1 ? ", interleaved" : "";
  const times = `${hasEqualRepeats ? "each" : "up to"} ${formatCount(repeats)} times${order}`;
  const estimate = formatRoughly(remainingMs);
  return [
    `${formatCountWithNoun(runs.length, "run")}: ` +
      `${formatCountWithNoun(settings, "configuration")}, ` +
      (repeats <= 1 ? "each once" : times) +
      (remaining.length === 0 ? "" : `; about ${estimate}`),
    ...describeCompleted(runs.length - remaining.length),
    ...formatFactorLines(runs),
    ...leftOut.map((reason) => `skipped: ${reason}`),
    ...listMixWarnings(runs.map(({ workload }) => workload)),
    ...listHintWarnings(runs),
  ];
}

/** Says how many runs a resumed command finds in its journal, if any. */
export function describeCompleted(count: number, runs = "them"): string[] {
  if (count === 0) return [];
  return [`${formatCount(count)} of ${runs} ${count === 1 ? "is" : "are"} already complete`];
}

/** Numbers the steps of a plan, and only counts those beyond the first `shownMax`. */
export function formatSteps<Step>(
  steps: readonly Step[],
  shownMax: number,
  format: (step: Step) => string,
): string[] {
  const shown = steps.slice(0, shownMax).map((step, i) => {
    return `${String(i + 1).padStart(4)}  ${format(step)}`;
  });
  const more = steps.length - shown.length;
  return more > 0 ? [...shown, `      and ${formatCount(more)} more`] : shown;
}

/** Warns about the settings that need stand-ins, of which there are none without hints. */
function listHintWarnings(runs: readonly ExperimentRun[]): string[] {
  const clusters = runs.flatMap(({ cluster }) => (cluster?.hints === false ? [cluster] : []));
  const effects = [
    clusters.some(({ sloppy }) => sloppy) && "sloppy quorums act as strict ones",
    clusters.some(({ write }) => write.level === "ANY") &&
      "a write at ANY needs a replica, as at ONE",
  ];
  return effects.filter(Boolean).map((effect) => `warning: without hints, ${effect}`);
}

/** Lists the title, and every run in order. */
export function formatPlanDetails(plan: ExperimentPlan, title?: string): string[] {
  const runs = formatSteps(plan.runs, RUNS_SHOWN, ({ factors, repeat }) => {
    return [formatFactors(factors), `run ${repeat}`].filter(Boolean).join(", ");
  });
  const titleLines = title === undefined ? [] : [`title: ${toSingleLine(title)}`];
  const commands = listFaultCommands(plan.runs).map(({ when, args }) => {
    return `  ${when}: ${formatCommand(args)}`;
  });
  const commandSection =
    commands.length === 0 ? [] : ["", "commands (require --allow-commands):", ...commands];
  return [...titleLines, "", ...runs, ...commandSection];
}

interface TimedCommand {
  /** `at 5 s`, or `3 s later` for a command that undoes the previous one. */
  readonly when: string;
  readonly args: readonly string[];
}

/** Lists the commands of the `command` faults. Identical timelines are listed once. */
export function listFaultCommands(runs: readonly ExperimentRun[]): TimedCommand[] {
  const timelines = new Map(runs.map(({ faults }) => [JSON.stringify(faults), faults]));
  return [...timelines.values()].flat().flatMap(({ atMs, forMs, run, undo }) => {
    if (run === undefined) return [];
    const later = forMs === undefined ? "at the end" : `${formatDuration(forMs)} later`;
    return [
      { when: `at ${formatDuration(atMs)}`, args: run },
      ...(undo === undefined ? [] : [{ when: later, args: undo }]),
    ];
  });
}

function formatFactorLines(runs: readonly ExperimentRun[]): string[] {
  const values = new Map<string, Set<string | number>>();
  for (const { factors } of [...runs].sort((a, b) => a.index - b.index)) {
    for (const [name, value] of Object.entries(factors)) {
      values.set(name, (values.get(name) ?? new Set()).add(value));
    }
  }
  return [...values].map(([name, all]) => {
    const shown = [...all].slice(0, VALUES_SHOWN).join(", ");
    return `  ${name}: ${shown}${all.size > VALUES_SHOWN ? ", ..." : ""}`;
  });
}
