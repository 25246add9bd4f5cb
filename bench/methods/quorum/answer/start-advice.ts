// The three lines of `start` on quorums. It has no requirements from the user, and recommends a
// safe setting, because the first number that a newcomer sees is the one that gets copied.

import { computeWeightedLatencyNs } from "../../../../reports/analysis/quorum/latency.ts";
import { formatNanoseconds, formatSharePercent } from "../../../../reports/format.ts";
import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import { loadLatencyModel } from "../../../spec/latency-model.ts";
import { isDurable, recommendQuorum } from "../advice.ts";
import { summarizeRun } from "../summary.ts";
import type { SweepOutcome } from "../sweep.ts";
import { formatQuorumName } from "./answer.ts";

const SAFE = { staleness: 0, surviveNodes: 1, durable: true } as const;

export function describeStartQuorums(
  rows: SweepOutcome["rows"],
  runs: readonly PlannedRun[],
): string[] {
  const settings = runs
    .toSorted((a, b) => a.index - b.index)
    .flatMap((run) => (rows[run.index] ?? []).map((row) => summarizeRun(row, run)));
  if (settings.length === 0) return [];
  const { description } = loadLatencyModel(runs[0]!.cluster!.latency);
  const { n } = settings[0]!;
  const title = `Quorums of N=${n}, simulated once each (latencies of ${description}):`;
  const { best } = recommendQuorum(settings, SAFE);
  if (best === undefined) return [title, "No safe setting was measured."];
  const describe = (row: QuorumRow) => {
    return `${formatQuorumName(row)}, median ${formatNanoseconds(computeWeightedLatencyNs(row))}`;
  };
  // Waiting for fewer replicas is never slower, whatever the noise of one run says.
  const [fastest] = settings.toSorted((a, b) => a.r + a.w - b.r - b.w) as [QuorumRow];
  const risks = [
    fastest.staleReadFraction && `${formatSharePercent(fastest.staleReadFraction)} stale reads`,
    !isDurable(fastest, SAFE) && "a lost node can lose writes",
  ].filter((text) => typeof text === "string");
  const but = risks.length === 0 ? "" : `, but ${risks.join(", and ")}`;
  return [
    title,
    `Recommended: ${describe(best)}; no read is stale, and it survives the loss of a node.`,
    ...(fastest === best ? [] : [`Fastest: ${describe(fastest)}${but}.`]),
  ];
}
