// The document of `ringbench sim`: its schema, its creation from a simulation, and its text.

import { z } from "zod";
import type { HistoryEvent } from "../../../../cluster/checking/history.ts";
import type { Measures } from "../../../../cluster/simulation/outcome.ts";
import type { Scenario } from "../../../../cluster/simulation/scenario.ts";
import { type KeptPart, reduce } from "../../../../cluster/simulation/shrink.ts";
import type {
  SimulationResult,
  SimulationViolation,
} from "../../../../cluster/simulation/simulate.ts";
import { describeFault } from "../../../../cluster/simulation/world/faults.ts";
import { formatCount } from "../../../../reports/text/format.ts";
import { formatIndexes } from "../../../spec/numbers.ts";
import type { SimTask } from "./thread.ts";

const violationSchema = z.object({
  checker: z.string(),
  seed: z.int(),
  /** Line numbers refer to the history that --histories writes. */
  message: z.string(),
  /** Command that repeats the whole run of the seed. */
  replay: z.string(),
  /** History of the run, one event per line; only when a part of a plan was requested. */
  history: z.array(z.string()).optional(),
  /** A smaller plan that still fails, and the command that runs it. */
  shrunk: z
    .object({
      faults: z.int(),
      ofFaults: z.int(),
      operations: z.int(),
      ofOperations: z.int(),
      replay: z.string(),
      /** Remaining faults, one per line. */
      schedule: z.array(z.string()),
      /** Whether --shrink ended the search, so that an even smaller plan may fail. */
      stopped: z.boolean(),
      /** Violation in the smaller run; line numbers refer to its own history. */
      message: z.string(),
      history: z.array(z.string()),
    })
    .optional(),
});

const guaranteeSchema = z.object({ checked: z.int(), violated: z.int(), rate: z.number() });

/** Counts and rates that a scenario defines, possibly nested; undefined values are omitted. */
type Figure = number | { readonly [name: string]: Figure } | undefined;
const figureSchema: z.ZodType<Figure> = z.lazy(() =>
  z.union([z.number(), z.record(z.string(), figureSchema)]),
);

const simSchema = z.object({
  schemaVersion: z.literal(1),
  scenario: z.string(),
  /** First seed; the others follow consecutively. */
  firstSeed: z.int(),
  /** Number of seeds that were run. */
  seeds: z.int(),
  /** Virtual minutes with faults per seed. */
  minutes: z.number(),
  /** Name of the planted bug; absent for none. */
  planted: z.string().optional(),
  /** Digest over all events of all seeds, 16 hexadecimal digits. */
  digest: z.string(),
  virtualHours: z.number(),
  events: z.int(),
  operations: z.int(),
  /** How often each kind of fault changed an outcome. */
  faultsByKind: z.record(z.string(), z.int()),
  /** Limits within which the guarantees hold, such as the largest number of faults in a plan. */
  envelope: z.record(z.string(), z.union([z.string(), z.number()])),
  /** Largest use of these limits by the plan of a seed, by the same names. */
  used: z.record(z.string(), z.int()),
  violations: z.array(violationSchema),
  /** Seeds in which no read succeeded during the faults, so that they test no read guarantee. */
  seedsWithoutReads: z.array(z.int()),
  /** Includes the scenario's own figures under other names. */
  figures: z
    .object({
      /** Number of judged operations by checker. */
      checked: z.record(z.string(), z.int()),
      /** How often each marked code path was taken. */
      marks: z.record(z.string(), z.int()),
      /**
       * Per session guarantee, the operations that could have violated it and those that did, in
       * seeds that do not claim it; where it is claimed, these are violations. Absent when not
       * counted.
       */
      guarantees: z.record(z.string(), guaranteeSchema).optional(),
      /**
       * Acknowledged writes that are gone although no later write had seen them. This is no
       * violation with last write wins. Absent when not counted.
       */
      lostUpdates: z.int().optional(),
      /** Events per second of `runSeconds`. */
      eventsPerSec: z.number(),
      realSeconds: z.number(),
      /** Part of `realSeconds` for seeds and their judges, without the search for smaller plans. */
      runSeconds: z.number(),
    })
    .catchall(figureSchema),
  /** Whether seeds are missing because of an interrupt. */
  partial: z.boolean(),
});

export type SimDocument = z.infer<typeof simSchema>;

export function simJsonSchema(): Record<string, unknown> {
  return { title: "What ringbench sim saw", ...z.toJSONSchema(simSchema, { io: "input" }) };
}

interface SimCommand {
  readonly realSeconds: number;
  /** The command of this run without its seed; below, flags that follow the seed. */
  readonly command: string;
  readonly flags: string;
  /** The requested run. */
  readonly task: Pick<SimTask, "firstSeed" | "seeds" | "minutes" | "planted">;
}

export function simDocument(
  scenario: Scenario,
  result: SimulationResult,
  around: SimCommand,
): SimDocument {
  const { realSeconds, task } = around;
  const { firstSeed, minutes, planted } = task;
  const runSeconds = result.runNs / 1e9;
  return {
    schemaVersion: 1,
    scenario: scenario.name,
    firstSeed,
    seeds: result.seeds,
    minutes,
    ...(planted === undefined ? {} : { planted }),
    digest: result.digest,
    virtualHours: result.virtualHours,
    events: result.events,
    operations: result.operations,
    faultsByKind: result.faultsByKind,
    envelope: result.envelope,
    used: { ...result.used },
    violations: result.violations.map((violation) => violationOf(violation, around)),
    seedsWithoutReads: [...result.seedsWithoutReads],
    figures: {
      // Without a complete seed there are no figures.
      ...(result.seeds === 0 ? {} : scenario.figures?.(result.measures.counts ?? {})),
      checked: result.checked,
      marks: result.marks,
      ...measuredOf(result.measures),
      eventsPerSec: runSeconds === 0 ? 0 : Math.round(result.events / runSeconds),
      realSeconds,
      runSeconds,
    },
    partial: result.seeds < task.seeds,
  };
}

function measuredOf({
  guarantees,
  lostUpdates,
}: Measures): Pick<SimDocument["figures"], "guarantees" | "lostUpdates"> {
  const rated = Object.entries(guarantees ?? {}).map(([name, { checked, violated }]) => {
    return [name, { checked, violated, rate: checked === 0 ? 0 : violated / checked }] as const;
  });
  return {
    ...(guarantees === undefined ? {} : { guarantees: Object.fromEntries(rated) }),
    ...(lostUpdates === undefined ? {} : { lostUpdates }),
  };
}

function violationOf(
  { checker, seed, message, plan, kept, isShrinkStopped, shown }: SimulationViolation,
  { command, flags }: SimCommand,
): SimDocument["violations"][number] {
  const replay = `${command} --seed ${seed}${flags}`;
  const violation = { checker, seed, message, replay };
  if (shown === undefined) return violation;
  const history = [...historyLines(shown.history, shown.events)];
  if (kept === undefined) return { ...violation, history };
  return {
    ...violation,
    shrunk: {
      faults: kept.faults.length,
      ofFaults: plan.faults.length,
      operations: kept.operations.length,
      ofOperations: plan.operations.length,
      replay: `${replay}${onlyFlags(kept)}`,
      schedule: reduce(plan, kept).faults.map(describeFault),
      stopped: isShrinkStopped,
      message: shown.message,
      history,
    },
  };
}

/** Flags that run only this part of a plan. */
export function onlyFlags({ faults, operations }: KeptPart): string {
  const list = formatIndexes(operations);
  return ` --only-faults ${formatIndexes(faults)} --only-operations ${list}`;
}

/** Maximum number of history lines to show. */
const SHOWN_MAX = 60;

/**
 * Formats history events with their line numbers. Of a long history, only the events that show the
 * violation are kept.
 *
 * @param events 1-based numbers of the events that show the violation
 */
function historyLines(
  history: readonly HistoryEvent[],
  events: readonly number[],
): readonly string[] {
  const all = [...history.keys()].map((position) => position + 1);
  const numbers = history.length <= SHOWN_MAX ? all : [...events].slice(0, SHOWN_MAX);
  const left = history.length - numbers.length;
  const lines = numbers.map((number) => `line ${number}: ${eventText(history[number - 1]!)}`);
  return left === 0 ? lines : [...lines, `and ${left} more`];
}

function eventText(event: HistoryEvent): string {
  const { time, process, type, f, key, value, siblings, node } = event;
  const values = siblings ?? (Array.isArray(value) ? value : [value]);
  const isSeen = type === (f === "get" ? "ok" : "invoke");
  const shown = values.map((it) => it ?? "nothing").join(", ");
  const what = isSeen ? ` ${shown === "" ? "nothing" : shown}` : "";
  const by = node === undefined || type === "invoke" ? "" : ` by ${node}`;
  return `${Math.round(time / 1e6)} ms, process ${process} ${type} ${f} ${key}${what}${by}`;
}

export function simText(document: SimDocument): string {
  const { scenario, seeds, virtualHours, events, operations, digest, figures } = document;
  const hours = virtualHours.toFixed(virtualHours < 1 ? 3 : 1);
  const rate = formatCount(figures.eventsPerSec);
  const lines = [
    `${scenario}: ${seeds} seed${seeds === 1 ? "" : "s"}, ${hours} virtual hours in ` +
      `${figures.runSeconds.toFixed(1)} s, ` +
      `${formatCount(events)} events (${rate} a second)`,
    `clients     ${formatCount(operations)} operations, including the last reads`,
    `faults      ${counts(document.faultsByKind)}`,
    `envelope    ${envelope(document)}`,
    `checked     ${counts(figures.checked)}`,
    ...untested(document),
    ...measured(figures),
    ...own(figures),
    `digest      ${digest}`,
  ];
  if (document.partial) lines.push("interrupted: seeds are missing");
  for (const violation of document.violations) lines.push("", ...violationLines(violation));
  if (document.violations.length === 0 && operations > 0) lines.push("all guarantees held");
  return `${lines.join("\n")}\n`;
}

/** Maximum number of seeds to name in a line. */
const SEEDS_SHOWN_MAX = 10;

function untested({ seeds, seedsWithoutReads }: SimDocument): string[] {
  const { length } = seedsWithoutReads;
  if (length === 0) return [];
  const shown = seedsWithoutReads.slice(0, SEEDS_SHOWN_MAX).join(", ");
  const list = `seed${length === 1 ? "" : "s"} ${shown}${length > SEEDS_SHOWN_MAX ? ", ..." : ""}`;
  const share = `${formatCount(length)} of ${formatCount(seeds)}`;
  return [`untested    ${share} seeds had no successful read during the faults (${list})`];
}

function violationLines(violation: SimDocument["violations"][number]): string[] {
  const { checker, seed, message, replay, history, shrunk } = violation;
  const lines = [`VIOLATED    ${checker}, seed ${seed}: ${message}`, `again       ${replay}`];
  if (history !== undefined) lines.push("history", ...history.map(indented));
  // The lines of a complete run are not printed.
  else lines.push("            (lines are those of the file that --histories DIR writes)");
  if (shrunk === undefined) return lines;
  const faults = `${shrunk.faults} of ${shrunk.ofFaults} faults`;
  const kept = `${faults} and ${shrunk.operations} of ${shrunk.ofOperations} planned operations`;
  lines.push(`smallest    ${kept} are enough:`);
  if (shrunk.stopped) {
    lines.push("            (stopped after as many runs as --shrink has: less may be enough)");
  }
  lines.push(...shrunk.schedule.map(indented), `            ${shrunk.replay}`);
  const [first = "", ...more] = shrunk.message.split("\n");
  return [...lines, `in it       ${first}`, ...more.map(indented), ...shrunk.history.map(indented)];
}

function indented(line: string): string {
  return `              ${line}`;
}

/** The claimed limits, with the largest use of each: "diskLosses 1 of 2". */
function envelope({ envelope: claimed, used }: SimDocument): string {
  const parts = Object.entries(claimed).map(([name, value]) => {
    return name in used ? `${name} ${used[name]} of ${value}` : `${name} ${value}`;
  });
  return parts.join(", ");
}

/** Figures that were counted without a claim. */
function measured({ guarantees, lostUpdates }: SimDocument["figures"]): string[] {
  const lines: string[] = [];
  if (guarantees !== undefined) {
    const rates = Object.entries(guarantees).map(([name, { checked, violated, rate }]) => {
      const counted = `${formatCount(violated)} of ${formatCount(checked)}`;
      return `${name} ${counted} (${(100 * rate).toFixed(2)} %)`;
    });
    lines.push(`sessions    not claimed under these settings: broken ${rates.join(", ")}`);
  }
  if (lostUpdates !== undefined) {
    const why = lostUpdates === 0 ? "" : ", which last write wins allows";
    lines.push(`lost        ${formatCount(lostUpdates)} updates${why}`);
  }
  return lines;
}

/** The scenario's own figures: one line per name, or per entry of a group. */
function own(figures: SimDocument["figures"]): string[] {
  const { checked, marks, guarantees, lostUpdates, ...rest } = figures;
  const { eventsPerSec, realSeconds, runSeconds, ...ofScenario } = rest;
  return Object.entries(ofScenario).flatMap(([name, value]) => figureLines(name, value));
}

function figureLines(name: string, value: SimDocument["figures"][string]): string[] {
  if (typeof value !== "object") return [`${name.padEnd(11)} ${figureText(value)}`];
  const entries = Object.entries(value);
  const numbers = entries.filter(([, it]) => typeof it !== "object");
  const groups = entries.filter(([, it]) => typeof it === "object");
  const line = numbers.map(([part, it]) => `${part} ${figureText(it)}`).join(", ");
  return [
    ...(numbers.length === 0 ? [] : [`${name.padEnd(11)} ${line}`]),
    ...groups.flatMap(([part, it]) => figureLines(`${name} ${part}`, it)),
  ];
}

function figureText(value: SimDocument["figures"][string]): string {
  if (typeof value !== "number" || Number.isInteger(value)) return formatCount(Number(value));
  return value.toFixed(4);
}

function counts(of: Readonly<Record<string, string | number>>): string {
  const parts = Object.entries(of).map(([name, value]) => {
    return `${name} ${typeof value === "number" ? formatCount(value) : value}`;
  });
  return parts.length === 0 ? "none" : parts.join(", ");
}
