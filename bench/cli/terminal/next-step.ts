// Chooses the one command that a measuring command suggests when it ends. A suggestion must work as
// printed, so it is built from the parsed flags, and writes only to a folder that does not exist.

import path from "node:path";
import type { Command } from "commander";
import {
  buildComparisonSets,
  labelResults,
  listReportSubjects,
} from "../../../reports/analysis/groups.ts";
import { omitComputedRows } from "../../../reports/analysis/metrics/computed.ts";
import { countRepeats } from "../../../reports/analysis/practical-time.ts";
import { findSweeps } from "../../../reports/analysis/sweeps.ts";
import { compareVariants, listDecidableEffects } from "../../../reports/analysis/variants.ts";
import {
  computeSetVerdict,
  countRunsToDecide,
  listDecidableSets,
} from "../../../reports/analysis/verdict.ts";
import type { Result } from "../../../reports/model/result.ts";
import { summarizeMixedStores } from "../../../reports/text/quorum/mixed-stores.ts";
import { findUnusedPath } from "../../system/folders.ts";
import { getFullCommandName } from "../command-name.ts";
import { formatFlagArgs, type GivenFlags, listGivenFlags } from "../flags/given-flags.ts";

export interface NextStep {
  /** Completes the phrase "next, to ...". */
  readonly purpose: string;
  /** The command line, without the program. */
  readonly args: readonly string[];
  /** The flags in which it differs from the finished command, if it removes none. */
  readonly changedFlags?: { readonly args: readonly string[]; readonly areNew: boolean };
}

/** A command that has ended without a failure. */
export interface FinishedCommand {
  readonly command: Command;
  readonly result: Result;
  /** The folder of its report; undefined if it wrote none. */
  readonly out: string | undefined;
  readonly elapsedMs: number;
}

/** New values by flag name. An empty list removes the flag, and a switch takes `["true"]`. */
export type FlagChanges = Readonly<Record<string, readonly string[]>>;

/**
 * Suggests the same command with some flags changed, and with a new folder for its report.
 *
 * @param target the command to run instead; it gets only the flags that it accepts
 */
export function suggestVariant(
  { command, out }: FinishedCommand,
  purpose: string,
  changes: FlagChanges,
  target = command,
): NextStep {
  const name = getFullCommandName(target).split(" ");
  const given = new Map(listGivenFlags(command));
  const changed = Object.entries({
    ...changes,
    save: [],
    out: [findNextFolder(out, name.join("-"))],
  });
  const toArgs = (flags: GivenFlags) => formatFlagArgs(target, flags);
  const added = changed.filter(
    ([flag, values]) => String(given.get(flag) ?? []) !== String(values),
  );
  const isExtension = target === command && added.every(([, values]) => values.length > 0);
  const changedFlags = { args: toArgs(added), areNew: added.every(([flag]) => !given.has(flag)) };
  return {
    purpose: out === undefined ? `${purpose} and get a report` : purpose,
    args: [...name, ...command.args, ...toArgs([...new Map([...given, ...changed])])],
    ...(isExtension && out === undefined && { changedFlags }),
  };
}

/** Suggests the charts of the report, or the command that writes a report if there is none. */
export async function suggestReportStep(
  finished: FinishedCommand,
  changes: FlagChanges = {},
): Promise<NextStep> {
  const { out, result } = finished;
  if (out === undefined) return suggestVariant(finished, "measure again", changes);
  const { reportCharts } = await import("../../../reports/page/report-page.ts");
  // `charts` rejects a result whose only charts are the interactive comparisons.
  if (reportCharts([result]).every(({ kind }) => kind === "compare"))
    return { purpose: "see the other experiments", args: ["run", "--list"] };
  const args = ["charts", out, "--out", findNextFolder(out, "charts", "-charts")];
  return { purpose: "export the charts", args };
}

/** Suggests more repeats if they would decide a comparison in a practical time. */
export function suggestAfterComparison(finished: FinishedCommand): NextStep | Promise<NextStep> {
  const result = omitComputedRows(finished.result);
  const subjects = listReportSubjects([result], labelResults([result]));
  // The result of a sweep is its curve. Lines that cross are inconclusive at some point anyway.
  const isSweep = findSweeps(subjects).some(({ lines }) => lines.some(isCurve));
  if (isSweep) return suggestReportStep(finished);
  const sets = buildComparisonSets([result], subjects);
  const verdicts = summarizeMixedStores(sets)?.workloads ?? sets.map(computeSetVerdict);
  const variants = compareVariants(result, subjects, sets);
  const counts = variants?.isWholeResult
    ? listDecidableEffects(variants).map(({ comparison }) => comparison.runsNeeded!)
    : listDecidableSets(verdicts).map(countRunsToDecide);
  const runs = Math.max(0, ...counts);
  if (runs <= countRepeats(result)) return suggestReportStep(finished);
  return suggestVariant(finished, "compare with more runs", { repeat: [String(runs)] });
}

/** Two points are a comparison rather than a curve. */
function isCurve({ points }: { readonly points: readonly unknown[] }): boolean {
  return points.length > 2;
}

/**
 * Returns an unused folder beside `out`. It is `results/NAME` instead if there is no `out`, or if
 * `out` has no name of its own, such as `.`.
 */
export function findNextFolder(out: string | undefined, name: string, suffix = ""): string {
  const own = path.normalize(out ?? ".").replace(/\/$/, "");
  const hasName = !["", ".", ".."].includes(path.basename(own));
  return findUnusedPath(hasName ? `${own}${suffix}` : path.join("results", name));
}
