// Computes what the nodes of a cluster did during a measurement, from their counters at its ends.

import type { ActivityReport } from "../../../cluster/activity.ts";
import { sum } from "../../../engines/sum.ts";
import type { Row } from "../../../reports/model/result.ts";

/** One entry for each node, always in the same order; empty if the node has not responded. */
export type NodeCounters = readonly Partial<
  Pick<ActivityReport, "activity" | "cpu" | "openRequests">
>[];

type NodeFields = Pick<Row, "costs" | "readRepairs">;

/**
 * A value is left out unless all nodes have reported it twice, without a restart in between.
 *
 * @param costs what this machine has measured, which takes precedence
 */
export function diffNodeCounters(
  before: NodeCounters,
  after: NodeCounters,
  costs: Row["costs"],
): NodeFields {
  const isComplete =
    before.length === after.length &&
    before.every(({ activity }, i) => {
      return activity !== undefined && activity.startedMs === after[i]!.activity?.startedMs;
    });
  if (!isComplete || before.length === 0) return {};
  const diff = (read: (node: NodeCounters[number]) => number | undefined) => {
    const sumNodes = (nodes: NodeCounters) => sum(nodes, (node) => read(node) ?? Number.NaN);
    const difference = Math.round(sumNodes(after) - sumNodes(before));
    return Number.isNaN(difference) ? undefined : Math.max(0, difference);
  };
  const readRepairs = diff(({ activity }) => sum(activity!.members, (each) => each.readRepairs))!;
  const cpuNs = diff(({ cpu }) => cpu?.totalNs);
  const engineCpuNs = diff(({ cpu }) => cpu?.engineNs);
  if (cpuNs === undefined) return { readRepairs };
  return {
    readRepairs,
    costs: { cpuNs, ...costs, ...(engineCpuNs !== undefined && { engineCpuNs }) },
  };
}
