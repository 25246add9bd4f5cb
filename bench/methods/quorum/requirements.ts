// Parses the requirements of `quorum`, and adds those that a user has without saying so.

import { formatCountWithNoun } from "../../../reports/format.ts";
import { parseNumber, parseTimeIn } from "../../spec/numbers.ts";
import { isCassandraAddress } from "../../spec/store-addresses.ts";
import {
  type MeasuredCluster,
  quorumsAlwaysOverlap,
  sumCentreCounts,
} from "../../stores/cluster/measured-cluster.ts";
import { UsageError } from "../../system/usage.ts";
import type { QuorumRequirements } from "./advice.ts";
import type { GivenLevels } from "./pairs.ts";
import type { QuorumValues } from "./spec.ts";

interface Choices {
  readonly cluster: MeasuredCluster;
  readonly levels: GivenLevels | undefined;
  /** Whether the user has listed several conflict policies, and so asks which one to take. */
  readonly hasPolicies: boolean;
  /** Whether the workload has both reads and writes. */
  readonly hasBothSides: boolean;
}

/**
 * A recommendation is safe unless the user asks for less, with a flag, or by allowing only weak
 * levels or only `lww`. Returns no requirement if the user asks for no recommendation.
 */
export function parseRequirements(values: QuorumValues, choices: Choices): QuorumRequirements {
  const { staleness, lostUpdates, survive, allowLostWrites } = values;
  const given: QuorumRequirements = {
    ...parseLimits(values),
    ...(staleness !== undefined && { staleness: parseFraction("--staleness", staleness) }),
    ...(lostUpdates !== undefined && { lostUpdates: parseFraction("--lost-updates", lostUpdates) }),
    ...parseLosses(values, choices.cluster),
    ...(survive.length > 0 && !allowLostWrites && { durable: true }),
  };
  if (Object.keys(given).length === 0 && !choices.hasPolicies) return {};
  const isFresh = staleness === undefined && allowsFreshReads(choices);
  const keepsUpdates = lostUpdates === undefined && choices.hasPolicies;
  return {
    ...given,
    ...(given.p99Ns !== undefined && choices.hasBothSides && { hasBothSides: true }),
    ...(isFresh && { staleness: 0, isStalenessImplied: true }),
    ...(keepsUpdates && { lostUpdates: 0, areUpdatesImplied: true }),
  };
}

function allowsFreshReads({ cluster, levels }: Choices): boolean {
  const { reads = ["ALL"], writes = ["ALL"], isTied } = levels ?? {};
  return reads.some((read) => {
    return (isTied ? [read] : writes).some((write) => {
      return quorumsAlwaysOverlap(cluster, { read: { level: read }, write: { level: write } });
    });
  });
}

/** Parses the limits on the p99, in nanoseconds. */
export function parseLimits({ p99, readP99, writeP99 }: QuorumValues): Record<string, number> {
  const limits = [
    ["p99Ns", "--p99", p99],
    ["readP99Ns", "--read-p99", readP99],
    ["writeP99Ns", "--write-p99", writeP99],
  ] as const;
  const given = limits.flatMap(([name, flag, text]) => {
    return text === undefined ? [] : [[name, 1e6 * parseTimeIn("ms", flag, text, { min: 0 })]];
  });
  return Object.fromEntries(given);
}

/** Each `--survive` must hold separately, so the largest loss of each kind decides. */
function parseLosses(values: QuorumValues, cluster: MeasuredCluster): QuorumRequirements {
  const losses = values.survive.map((text) => parseLoss(text, values, cluster));
  const largest = (["surviveNodes", "surviveCentres"] as const).flatMap((kind) => {
    const counts = losses.flatMap((loss) => loss[kind] ?? []);
    return counts.length === 0 ? [] : [[kind, Math.max(...counts)]];
  });
  return Object.fromEntries(largest);
}

/** Parses a fraction, or a percentage such as `0.1%`, which is how shares are printed. */
function parseFraction(flag: string, text: string): number {
  const [, percent] = /^(.*?)\s*%$/.exec(text) ?? [];
  if (percent === undefined) return parseNumber(flag, text, { min: 0, max: 1 });
  return parseNumber(flag, percent, { min: 0, max: 100 }) / 100;
}

function parseLoss(
  survive: string,
  { dc, target }: QuorumValues,
  { replicas }: MeasuredCluster,
): QuorumRequirements {
  if (survive.includes(",")) {
    const separate = survive.split(",").map((loss) => `--survive ${loss.trim()}`);
    throw new UsageError(
      `--survive accepts one loss at a time, got "${survive}"; use ${separate.join(" ")}`,
    );
  }
  const [, kind, digits] = /^(nodes|dc)=(\d+)$/.exec(survive.toLowerCase()) ?? [];
  const count = Number(digits);
  const counts = Object.values(replicas);
  const totalReplicas = sumCentreCounts(replicas);
  if (kind === "nodes" && count < totalReplicas) return { surviveNodes: count };
  if (kind === "dc" && dc !== undefined && count < counts.length) return { surviveCentres: count };
  if (kind !== undefined && isCassandraAddress(target)) {
    const replicaCount = formatCountWithNoun(totalReplicas, "replica");
    const centres = formatCountWithNoun(counts.length, "data centre");
    throw new UsageError(
      `--survive ${survive}: Cassandra keeps only ${replicaCount} of a key, in ${centres}; ` +
        "lower or remove it",
    );
  }
  const fix =
    dc === undefined
      ? "use nodes=K, where K is at least 1 and less than --n, or dc=K together with --dc"
      : `use nodes=1 to nodes=${totalReplicas - 1}, or dc=K, where K is at least 1 and less ` +
        "than the number of data centres in --dc";
  throw new UsageError(`invalid --survive ${survive}; ${fix}`);
}
