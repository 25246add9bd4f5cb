// Builds the JSON document of `ringbench sim` from a simulation result, and formats it as text.

import type { HistoryEvent } from "../../../cluster/checking/history.ts";
import type { Measures } from "../../../cluster/simulation/outcome.ts";
import type { Scenario } from "../../../cluster/simulation/scenario.ts";
import { type PlanSubset, selectPlanSubset } from "../../../cluster/simulation/shrink.ts";
import type {
  SimulationResult,
  SimulationViolation,
} from "../../../cluster/simulation/simulate.ts";
import { describeFault } from "../../../cluster/simulation/world/faults.ts";
import { formatCount } from "../../../reports/format.ts";
import type { SimDocument } from "../../../reports/model/commands/sim.ts";
import type { Result } from "../../../reports/model/result.ts";
import { formatIndexes } from "../../spec/numbers.ts";
import type { SimTask } from "./thread.ts";

interface SimInvocation {
  readonly realSeconds: number;
  /** `command` is the command line of this run up to its seed; `flags` are those after the seed. */
  readonly command: string;
  readonly flags: string;
  /** The requested run. */
  readonly task: Pick<SimTask, "firstSeed" | "seeds" | "minutes" | "planted">;
}

export function buildSimDocument(
  scenario: Scenario,
  result: SimulationResult,
  invocation: SimInvocation,
): SimDocument {
  const { realSeconds, task } = invocation;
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
    // The fault limits within which the guarantees are claimed; `used` is the peak use of each.
    envelope: result.envelope,
    used: { ...result.used },
    violations: result.violations.map((violation) => toViolationEntry(violation, invocation)),
    seedsWithoutReads: [...result.seedsWithoutReads],
    // The metrics of the run. `marks` counts how often each labelled code path was reached.
    figures: {
      // A scenario's metrics require at least one completed seed.
      ...(result.seeds === 0 ? {} : scenario.computeMetrics?.(result.measures.counts ?? {})),
      checked: result.checked,
      marks: result.marks,
      ...summarizeAnomalies(result.measures),
      eventsPerSec: runSeconds === 0 ? 0 : Math.round(result.events / runSeconds),
      realSeconds,
      runSeconds,
    },
    partial: result.seeds < task.seeds,
  };
}

function summarizeAnomalies({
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

function toViolationEntry(
  { checker, seed, message, plan, kept, isShrinkStopped, trace }: SimulationViolation,
  { command, flags }: SimInvocation,
): SimDocument["violations"][number] {
  const replay = `${command} --seed ${seed}${flags}`;
  const violation = { checker, seed, message, replay };
  if (trace === undefined) return violation;
  const history = [...formatHistory(trace.history, trace.events)];
  if (kept === undefined) return { ...violation, history };
  return {
    ...violation,
    shrunk: {
      faults: kept.faults.length,
      ofFaults: plan.faults.length,
      operations: kept.operations.length,
      ofOperations: plan.operations.length,
      replay: `${replay}${formatSubsetFlags(kept)}`,
      schedule: selectPlanSubset(plan, kept).faults.map(describeFault),
      stopped: isShrinkStopped,
      message: trace.message,
      history,
    },
  };
}

/** Formats the flags that run only this subset of a seed's planned faults and operations. */
export function formatSubsetFlags({ faults, operations }: PlanSubset): string {
  const list = formatIndexes(operations);
  return ` --only-faults ${formatIndexes(faults)} --only-operations ${list}`;
}

/** Maximum number of history lines to show. */
const HISTORY_LINES_MAX = 60;

/**
 * Formats history events with their line numbers. For a long history, only the events that show the
 * violation are kept.
 *
 * @param events 1-based numbers of the events that show the violation
 */
function formatHistory(
  history: readonly HistoryEvent[],
  events: readonly number[],
): readonly string[] {
  const all = [...history.keys()].map((position) => position + 1);
  const numbers =
    history.length <= HISTORY_LINES_MAX ? all : [...events].slice(0, HISTORY_LINES_MAX);
  const omitted = history.length - numbers.length;
  const lines = numbers.map((number) => `line ${number}: ${formatEvent(history[number - 1]!)}`);
  return omitted === 0 ? lines : [...lines, `and ${omitted} more`];
}

function formatEvent(event: HistoryEvent): string {
  const { time, process, type, f, key, value, siblings, node } = event;
  const values = siblings ?? (Array.isArray(value) ? value : [value]);
  const hasValue = type === (f === "get" ? "ok" : "invoke");
  const shown = values.map((item) => item ?? "nothing").join(", ");
  const valueText = hasValue ? ` ${shown === "" ? "nothing" : shown}` : "";
  const nodeText = node === undefined || type === "invoke" ? "" : ` by ${node}`;
  return (
    `${Math.round(time / 1e6)} ms, process ${process} ${type} ${f} ` +
    `${key}${valueText}${nodeText}`
  );
}

export function formatSimDocument(document: SimDocument): string {
  const { scenario, seeds, virtualHours, events, operations, digest, figures: metrics } = document;
  const hours = virtualHours.toFixed(virtualHours < 1 ? 3 : 1);
  const rate = formatCount(metrics.eventsPerSec);
  const lines = [
    `${scenario}: ${seeds} seed${seeds === 1 ? "" : "s"}, ${hours} virtual hours in ` +
      `${metrics.runSeconds.toFixed(1)} s, ${formatCount(events)} events (${rate} per second)`,
    `clients     ${formatCount(operations)} operations, including the final reads`,
    `faults      ${formatCounts(document.faultsByKind)}`,
    `envelope    ${formatEnvelope(document)}`,
    `checked     ${formatCounts(metrics.checked)}`,
    ...formatUntestedSeeds(document),
    ...formatAnomalies(metrics),
    ...formatScenarioMetrics(metrics),
    `digest      ${digest}`,
  ];
  if (document.partial) lines.push("interrupted: some seeds were not run");
  for (const violation of document.violations) lines.push("", ...formatViolation(violation));
  if (document.violations.length === 0 && operations > 0) lines.push("all guarantees held");
  return `${lines.join("\n")}\n`;
}

/** Returns the opening of the report. It covers all seeds, also those without a timeline. */
export function buildSimAnswer(document: SimDocument): NonNullable<Result["answer"]> {
  const { planted, violations, faultsByKind, figures: metrics } = document;
  const toSentence = (line: string): string =>
    `${line[0]!.toUpperCase()}${line.slice(1).replace(/ {2,}/, ": ")}.`;
  return {
    text: describeSimVerdict(document),
    about: [
      ...(planted === undefined ? [] : [`The bug ${planted} was planted.`]),
      `Checked: ${formatCounts(metrics.checked)}.`,
      `Faults: ${formatCounts(faultsByKind)}.`,
      ...[...formatUntestedSeeds(document), ...formatAnomalies(metrics)].map(toSentence),
    ],
    others: violations.map(({ checker, seed, message }) => `Seed ${seed}, ${checker}: ${message}`),
  };
}

function describeSimVerdict(document: SimDocument): string {
  const { scenario, seeds, operations, violations, partial } = document;
  const scope = `${formatCount(seeds)} seed${seeds === 1 ? "" : "s"} of ${scenario}`;
  if (violations.length > 0) {
    const failed = new Set(violations.map(({ seed }) => seed)).size;
    return `A guarantee was violated in ${formatCount(failed)} of ${scope}.`;
  }
  if (partial) return `The simulation was interrupted after ${scope}, without a violation.`;
  if (operations === 0) return "Nothing was checked, because no client sent a request.";
  return `All guarantees held in ${scope}, with ${formatCount(operations)} operations.`;
}

/** Maximum number of seeds to name in a line. */
const SEEDS_SHOWN_MAX = 10;

function formatUntestedSeeds({ seeds, seedsWithoutReads }: SimDocument): string[] {
  const { length } = seedsWithoutReads;
  if (length === 0) return [];
  const shown = seedsWithoutReads.slice(0, SEEDS_SHOWN_MAX).join(", ");
  const list = `seed${length === 1 ? "" : "s"} ${shown}${length > SEEDS_SHOWN_MAX ? ", ..." : ""}`;
  const portion = `${formatCount(length)} of ${formatCount(seeds)}`;
  return [`untested    ${portion} seeds had no successful read during the faults (${list})`];
}

function formatViolation(violation: SimDocument["violations"][number]): string[] {
  const { checker, seed, message, replay, history, shrunk } = violation;
  const lines = [`VIOLATED    ${checker}, seed ${seed}: ${message}`, `replay      ${replay}`];
  if (history !== undefined) lines.push("history", ...history.map(indent));
  // The history of an unshrunk run is too long to print.
  else lines.push("            (line numbers refer to the file that --histories DIR writes)");
  if (shrunk === undefined) return lines;
  const faults = `${shrunk.faults} of ${shrunk.ofFaults} faults`;
  const kept = `${faults} and ${shrunk.operations} of ${shrunk.ofOperations} planned operations`;
  lines.push(`shrunk      ${kept} reproduce it:`);
  if (shrunk.stopped) {
    lines.push("            (stopped at the --shrink limit: a smaller subset may also fail)");
  }
  lines.push(...shrunk.schedule.map(indent), `            ${shrunk.replay}`);
  const [first = "", ...more] = shrunk.message.split("\n");
  return [...lines, `violation   ${first}`, ...more.map(indent), ...shrunk.history.map(indent)];
}

function indent(line: string): string {
  return `              ${line}`;
}

/**
 * Formats the fault limits within which the guarantees are claimed, with the peak use of each:
 * "diskLosses 1 of 2".
 */
function formatEnvelope({ envelope: claimed, used }: SimDocument): string {
  const parts = Object.entries(claimed).map(([name, value]) => {
    return name in used ? `${name} ${used[name]} of ${value}` : `${name} ${value}`;
  });
  return parts.join(", ");
}

/** Formats anomalies that were counted although no guarantee rules them out. */
function formatAnomalies({ guarantees, lostUpdates }: SimDocument["figures"]): string[] {
  const lines: string[] = [];
  if (guarantees !== undefined) {
    const rates = Object.entries(guarantees).map(([name, { checked, violated, rate }]) => {
      const counted = `${formatCount(violated)} of ${formatCount(checked)}`;
      return `${name} ${counted} (${(100 * rate).toFixed(2)} %)`;
    });
    lines.push(`sessions    not guaranteed with these settings; violations: ${rates.join(", ")}`);
  }
  if (lostUpdates !== undefined) {
    const reason = lostUpdates === 0 ? "" : ", which last-write-wins permits";
    lines.push(`lost        ${formatCount(lostUpdates)} updates${reason}`);
  }
  return lines;
}

/** Formats the scenario-specific metrics: one line per metric, or per entry of a group. */
function formatScenarioMetrics(metrics: SimDocument["figures"]): string[] {
  const { checked, marks, guarantees, lostUpdates, ...rest } = metrics;
  const { eventsPerSec, realSeconds, runSeconds, ...scenarioMetrics } = rest;
  return Object.entries(scenarioMetrics).flatMap(([name, value]) => formatMetricLines(name, value));
}

function formatMetricLines(name: string, value: SimDocument["figures"][string]): string[] {
  if (typeof value !== "object") return [`${name.padEnd(11)} ${formatMetricValue(value)}`];
  const entries = Object.entries(value);
  const numbers = entries.filter(([, item]) => typeof item !== "object");
  const groups = entries.filter(([, item]) => typeof item === "object");
  const line = numbers.map(([part, item]) => `${part} ${formatMetricValue(item)}`).join(", ");
  return [
    ...(numbers.length === 0 ? [] : [`${name.padEnd(11)} ${line}`]),
    ...groups.flatMap(([part, item]) => formatMetricLines(`${name} ${part}`, item)),
  ];
}

function formatMetricValue(value: SimDocument["figures"][string]): string {
  if (typeof value !== "number" || Number.isInteger(value)) return formatCount(Number(value));
  return value.toFixed(4);
}

function formatCounts(values: Readonly<Record<string, string | number>>): string {
  const parts = Object.entries(values).map(([name, value]) => {
    return `${name} ${typeof value === "number" ? formatCount(value) : value}`;
  });
  return parts.length === 0 ? "none" : parts.join(", ");
}
