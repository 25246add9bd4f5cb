// Says which longer run would decide the workloads that `start` has left open.

import { decidesNothing, findSecondsToDecide } from "../../analysis/choice/rivals.ts";
import { PRACTICAL_SECONDS_MAX } from "../../analysis/practical-time.ts";
import { formatCommand, joinWithConjunction } from "../../format.ts";
import type { Choice } from "../../model/choice.ts";
import type { Result } from "../../model/result.ts";
import { labelWorkload } from "../names/workload-names.ts";
import { explainImpractical } from "./sentences.ts";

/** Loads and the last round make `start` take about this much longer than `--seconds`. */
const OVERHEAD_FACTOR = 1.2;

const estimateSeconds = (seconds: number, comparisons: number) =>
  OVERHEAD_FACTOR * seconds * comparisons;

/**
 * Plans one longer run for several workloads, which must have the candidates of each. It takes the
 * cheapest workloads first, for as long as the run stays practical.
 */
function planLongerRun(open: readonly (readonly [string, Choice])[], comparisons: number) {
  let plan = { engines: [] as string[], seconds: 0, names: [] as string[] };
  const getSecondsPerEngine = (choice: Choice) => {
    return findSecondsToDecide(choice) / choice.candidates!.length;
  };
  const sorted = open.toSorted(([, a], [, b]) => getSecondsPerEngine(a) - getSecondsPerEngine(b));
  for (const [name, choice] of sorted) {
    const engines = [...new Set([...plan.engines, ...choice.candidates!])];
    const seconds = 10 * Math.ceil((engines.length * getSecondsPerEngine(choice)) / 10);
    if (estimateSeconds(seconds, comparisons) < PRACTICAL_SECONDS_MAX)
      plan = { engines, seconds, names: [...plan.names, name] };
  }
  return plan;
}

/** The default of `--seconds` in `start`. */
export const START_SECONDS = 55;

/** Returns the flags of a result of `start`, by their names; undefined for any other result. */
export function readStartFlags({ experiment }: Pick<Result, "experiment">) {
  return (experiment as { start?: Readonly<Record<string, unknown>> } | undefined)?.start;
}

/** Says what would decide the open workloads of `start`; nothing for any other result. */
export function adviseOnWorkloads(
  result: Pick<Result, "experiment" | "choices" | "rows">,
  program = "ringbench",
): string[] {
  const flags = readStartFlags(result);
  if (flags === undefined) return [];
  const all = Object.entries(result.choices ?? {});
  // With a list such as `--clients 1,16`, each comparison takes `--seconds`.
  const lists = result.rows.filter(({ cluster }) => !cluster).map(({ factors }) => factors);
  const comparisons = Math.max(1, new Set(lists.map((each) => JSON.stringify(each))).size);
  const suggest = (seconds: number, changes = {}) => {
    const changed: Record<string, unknown> = {
      ...flags,
      ...changes,
      seconds,
      "quorum-operations": 0,
    };
    const args = Object.entries(changed).flatMap(([name, value]) => {
      return value === true ? `--${name}` : [`--${name}`, String(value)];
    });
    const minutes = Math.ceil(estimateSeconds(seconds, comparisons) / 60);
    return `\`${program} start ${formatCommand(args)}\` (about ${minutes} min)`;
  };
  const isShort = Number(flags.seconds) < START_SECONDS;
  const isPractical = (seconds: number) =>
    estimateSeconds(seconds, comparisons) < PRACTICAL_SECONDS_MAX;
  // Trials that decide nothing are no basis for an estimate either.
  if (isShort && isPractical(START_SECONDS) && all.some(([, choice]) => decidesNothing(choice)))
    return [`These trials were short; try ${suggest(START_SECONDS)}.`];
  // If no number of trials is known to help, the workload's own line has the reason.
  const open = all
    .filter(([, choice]) => choice.candidates !== undefined && findSecondsToDecide(choice) > 0)
    .map(([title, choice]) => [labelWorkload(title), choice] as const);
  const { engines, seconds, names } = planLongerRun(open, comparisons);
  const groups = Map.groupBy(open, ([name, choice]) => {
    if (names.includes(name)) return `${suggest(seconds, { engines })} would probably decide`;
    return isPractical(findSecondsToDecide(choice))
      ? "a decision needs a run of its own"
      : explainImpractical(choice);
  });
  return [...groups].map(([advice, members]) => {
    return `In ${joinWithConjunction(members.map(([name]) => name))}, ${advice}.`;
  });
}
