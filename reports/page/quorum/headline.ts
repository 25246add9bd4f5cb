// The sentence and the tiles with which a comparison of quorum settings begins. They restate the
// recommendation that the result has stored or, without requirements, the ranking of the settings.

import {
  computeLineLatencyNs,
  describeClient,
  type QuorumCandidate,
} from "../../analysis/quorum/candidates.ts";
import { computeWeightedLatencyNs } from "../../analysis/quorum/latency.ts";
import type { FreshLeader } from "../../analysis/quorum/leader.ts";
import { describeNodeLoss, findNodeLossEffect } from "../../analysis/quorum/node-loss.ts";
import {
  formatCount,
  formatCountWithNoun,
  formatDigits,
  formatNanoseconds,
  formatRate,
} from "../../format.ts";
import type { CheckedSetting } from "../../model/quorum-advice.ts";
import { LEADER_CRITERIA } from "../../text/quorum/leader-text.ts";
import type { Tile } from "../html/headline.ts";

export interface QuorumHeadline {
  readonly sentence: string;
  readonly tiles: readonly Tile[];
  /** The ranking that the sentence restates, if there is no stored recommendation. */
  readonly leader?: FreshLeader;
}

const STALENESS_LABEL = "Stale reads";

/** Returns the tiles of the recommended setting; none if the result has stored none. */
export function listAdviceTiles(all: readonly QuorumCandidate[]): Tile[] {
  const select = (...statuses: CheckedSetting["status"][]) => {
    return all.filter(({ checked }) => checked !== undefined && statuses.includes(checked.status));
  };
  const [best] = select("recommended");
  if (best === undefined) return [];
  const [next] = select("near-tie", "qualifies").sort((a, b) => weighMedians(a) - weighMedians(b));
  if (best.checked!.client !== undefined) return listClientTiles(best);
  return listTiles(best, next && describeRunnerUp(next));
}

/** The other settings ran with another client, so these tiles do not compare with them. */
function listClientTiles(best: QuorumCandidate): Tile[] {
  if (best.stale === undefined) return listTiles(best, describeClient(best));
  const { percent, source } = best.stale;
  const isGuaranteed = source === "guaranteed";
  const none = isGuaranteed ? "Never" : "None observed";
  const doubt = source === "partition" ? "in a partition" : "not guaranteed";
  return listTiles(best, describeClient(best), {
    label: STALENESS_LABEL,
    value: percent === 0 ? none : `${formatDigits(percent)} %`,
    note: isGuaranteed ? "the quorums overlap" : doubt,
  });
}

export function summarizeLeader(
  found: FreshLeader,
  all: readonly QuorumCandidate[],
): QuorumHeadline {
  const { line, runnerUp, lead } = found;
  const criterion = LEADER_CRITERIA[found.criterion];
  const [leader, next] = [line, runnerUp].map((each) => all.find((one) => one.line === each));
  const { name } = leader!;
  const sentences = {
    only: `${name} is the only measured setting ${criterion}.`,
    clear: `${name} has the lowest latency of the settings ${criterion}.`,
    unranked: `${name} led among the settings ${criterion}, but this may be due to chance.`,
    tied: `No clear winner among the settings ${criterion}. The values below are of ${name}.`,
  };
  const effect = findNodeLossEffect(line.rows[0]!);
  const sentence = sentences[lead] + (effect === undefined ? "" : ` ${describeNodeLoss(effect)}`);
  return { sentence, tiles: listTiles(leader!, next && describeRunnerUp(next)), leader: found };
}

/** Returns the latency by which settings are ranked. */
export function weighMedians({ checked, line }: QuorumCandidate): number {
  return checked ? computeWeightedLatencyNs(checked) : (computeLineLatencyNs(line) ?? 0);
}

function describeRunnerUp({ name, opsPerSec }: QuorumCandidate): string {
  return `runner-up ${name}: ${formatRate(opsPerSec)} ops/s`;
}

function listTiles(
  candidate: QuorumCandidate,
  throughputNote: string | undefined,
  staleness = createStalenessTile(candidate),
): Tile[] {
  const { line, opsPerSec } = candidate;
  const [first] = line.rows;
  const isVirtual = first!.target === "sim";
  const runs = formatCountWithNoun(line.rows.length, "run");
  const spread = line.rows.length === 1 ? "; variation unknown" : "";
  const throughput = `${formatRate(opsPerSec)} ops/s`;
  return [
    opsPerSec === undefined
      ? createMedianTile(candidate)
      : { label: "Throughput", value: throughput, note: throughputNote },
    createLatencyTile(candidate),
    staleness,
    {
      label: "How sure",
      value: isVirtual ? "Simulated" : "Measured",
      note: `${runs} in ${isVirtual ? "virtual" : "real"} time${spread}`,
    },
  ];
}

function createMedianTile(candidate: QuorumCandidate): Tile {
  const value = formatNanoseconds(weighMedians(candidate));
  return { label: "Median latency", value, note: "reads and writes, weighted by their shares" };
}

/** The slower operation gets the large number. */
function createLatencyTile({ readP99Ns, writeP99Ns, isOverloaded }: QuorumCandidate): Tile {
  if (isOverloaded) return { label: "p99", value: "Overloaded" };
  const reads = { name: "reads", p99: formatNanoseconds(readP99Ns) };
  const writes = { name: "writes", p99: formatNanoseconds(writeP99Ns) };
  const [slower, faster] = (writeP99Ns ?? 0) > (readP99Ns ?? 0) ? [writes, reads] : [reads, writes];
  return {
    label: `p99 of ${slower.name}`,
    value: slower.p99,
    note: `${faster.name}: ${faster.p99}`,
  };
}

function createStalenessTile({ line, stale }: QuorumCandidate): Tile {
  const sum = (field: "reads" | "staleReads") => {
    return line.rows.reduce((total, { staleness }) => total + (staleness?.[field] ?? 0), 0);
  };
  const label = STALENESS_LABEL;
  if (stale === undefined) return { label, value: "Not checked" };
  const counts = `${formatCount(sum("staleReads"))} of ${formatCount(sum("reads"))} reads`;
  const percent = `${formatDigits(stale.percent)} %`;
  switch (stale.source) {
    case "guaranteed":
      return { label, value: "Never", note: `the quorums overlap; observed ${counts}` };
    case "partition":
      return { label, value: percent, note: `in a partition; otherwise ${counts}` };
    case "predicted":
      return { label, value: percent, note: `predicted; observed ${counts}` };
    case "observed": {
      const value = sum("staleReads") === 0 ? "None observed" : percent;
      const bound = `up to ${formatDigits(line.stale!.max)} % at 95 % confidence`;
      return { label, value, note: `not guaranteed: ${counts}, ${bound}` };
    }
  }
}
