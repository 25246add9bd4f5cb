// The warnings of a result that was merged from shards.

import { compareEnvironments } from "../analysis/provenance.ts";
import { formatCountWithNoun } from "../format.ts";
import type { Result } from "../model/result.ts";

export function listMergeWarnings(result: Result): string[] {
  return [
    ...warnOfDiscardedFailures(result),
    ...warnOfSharedMachines(result),
    ...describeMachines(result),
  ];
}

/** Schedulers retry on their own, which would otherwise hide a store that crashes now and then. */
function warnOfDiscardedFailures({ merge }: Result): string[] {
  const [first, ...others] = merge?.discardedFailures ?? [];
  if (first === undefined) return [];
  const count = formatCountWithNoun(others.length + 1, "failed run");
  return [`The verdicts omit ${count} of blocks that were measured again. The first: ${first}`];
}

/** Returns the machines of the real-time rows. The other rows do not depend on their machine. */
function listMachines({ rows }: Result): string[] {
  const real = rows.filter(({ measuredAt }) => measuredAt !== undefined);
  return [...new Set(real.flatMap(({ machine }) => machine ?? []))];
}

function warnOfSharedMachines(result: Result): string[] {
  const shared = listMachines(result).filter((machine) => {
    // Sessions are in order of their start, so any overlap shows between neighbours.
    const sessions = (result.sessions ?? []).filter((session) => session.machine === machine);
    return sessions.some(({ startedAt }, i) => i > 0 && startedAt < sessions[i - 1]!.finishedAt);
  });
  if (shared.length === 0) return [];
  return [
    `Several shards ran at the same time on ${formatCountWithNoun(shared.length, "machine")}, ` +
      "and competed for it. Run one shard per machine; if different machines have one host name, " +
      "set RINGBENCH_MACHINE.",
  ];
}

function describeMachines(result: Result): string[] {
  const machines = listMachines(result);
  if (machines.length < 2) return [];
  const [first, ...others] = machines.flatMap((id) => result.merge?.machines[id] ?? []);
  const differences = new Set(others.flatMap((other) => compareEnvironments(other, first!)));
  const unlike =
    differences.size === 0 ? "" : ` The machines differ: ${[...differences].join("; ")}.`;
  const isSplit = result.rows.some(({ split }) => split !== undefined);
  const split = isSplit ? " Do not compare values across the split." : "";
  return [
    `The runs come from ${machines.length} machines. Ratios compare runs from the same machine; ` +
      `other values summarise all machines.${split}${unlike}`,
  ];
}
