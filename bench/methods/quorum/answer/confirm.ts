// Writes the command that repeats a simulated answer of `quorum` on real processes.

import os from "node:os";
import { formatCountWithNoun } from "../../../../reports/format.ts";
import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";
import { hashJsonValue } from "../../../../reports/model/digest.ts";
import { replaceSecrets } from "../../../../reports/redaction/secrets.ts";
import { getFlagName, getSpecName, type Spec } from "../../../spec/fields.ts";
import { isPipe } from "../../../system/input/piped-traces.ts";
import { isSimulated } from "../../../targets.ts";
import type { Findings } from "../findings.ts";
import { countNodes } from "../questions.ts";
import { QUORUM_FIELDS } from "../spec.ts";

/** Returns undefined if each node and the load generator have a core of their own. */
export function describeSharedCores(nodes: number): string | undefined {
  const cores = os.availableParallelism();
  if (nodes + 1 <= cores) return undefined;
  const busy = formatCountWithNoun(nodes, "node");
  const available = formatCountWithNoun(cores, "core");
  return `${busy} and the load generator share the ${available} of this machine`;
}

/**
 * Returns the arguments of the command, and what it cannot confirm. Returns undefined if the answer
 * is not simulated, or if its trace came from a pipe, which cannot be read again.
 *
 * @param tied the recommended combinations, which differ only in their engine or policy
 */
export function planConfirmation(tied: readonly Findings[]) {
  const rows = tied.map(({ advice }) => advice!.best!);
  const readLevel = joinLevels(rows, (row) => row.readLevel ?? findLevel(row.r, row));
  const writeLevel = joinLevels(rows, (row) => row.writeLevel ?? findLevel(row.w, row));
  if (tied.every(({ question }) => question.levels?.isTied))
    return planRealComparison(tied, { level: readLevel! });
  // One level flag would make the command compare levels on both sides, and so skip the count.
  if (readLevel !== undefined && writeLevel !== undefined)
    return planRealComparison(tied, { readLevel, writeLevel });
  const planned = planRealComparison(tied);
  const note =
    "No level stands for the recommended count, so the command below compares every R and W.";
  return planned && { ...planned, notes: [note, ...planned.notes] };
}

/** Like `planConfirmation`, for all of these combinations and by default all their settings. */
export function planRealComparison(group: readonly Findings[], levels?: Spec) {
  const questions = group.map(({ question }) => question);
  const { values, run } = questions[0]!;
  if (!isSimulated(run) || (run.workload.trace && isPipe(run.workload.trace))) return undefined;
  const join = (name: "engine" | "nodes" | "conflicts") => {
    return [...new Set(questions.map((each) => each.values[name]))].join() || undefined;
  };
  const flags: Partial<Spec> = {
    ...(values as unknown as Spec),
    ...{ engine: join("engine"), nodes: join("nodes"), conflicts: join("conflicts") },
    ...{ latency: undefined, costs: undefined, target: undefined },
    ...levels,
  };
  const args = QUORUM_FIELDS.all.flatMap((field) => {
    const flag = `--${getFlagName(field)}`;
    const value = flags[getSpecName(field)];
    if (value === undefined || value === field.default) return [];
    return value === true ? [flag] : [value].flat().flatMap((each) => [flag, each]);
  });
  const nodes = Math.max(...questions.map(countNodes));
  const shared = describeSharedCores(nodes);
  const notes = [
    values.latency !== "lan" &&
      `Processes have this machine's network and disk, not the latencies of ${values.latency}.`,
    shared &&
      `On processes, ${shared}, so the command below may miss the limits, and will give no node ` +
        `count. Run it on ${nodes + 1} cores or more.`,
  ].filter((note) => typeof note === "string");
  // Each answer needs a folder of its own.
  const out = `results/confirm-${hashJsonValue(replaceSecrets(args)).slice(0, 6)}`;
  return { args: ["quorum", "--target", "processes", ...args, "--out", out], notes };
}

/** Returns undefined if a row has no level. */
function joinLevels(rows: readonly QuorumRow[], getLevel: (row: QuorumRow) => string | undefined) {
  const levels = new Set(rows.map(getLevel));
  return levels.has(undefined) ? undefined : [...levels].join();
}

/** Returns the level that waits for this many replicas in one data centre, if there is one. */
function findLevel(count: number, { n }: QuorumRow): string | undefined {
  if (count === 1) return "ONE";
  if (count === Math.floor(n / 2) + 1) return "QUORUM";
  return count === n ? "ALL" : ["TWO", "THREE"][count - 2];
}
