// Writes the answer of `quorum` in prose: the recommended setting, its latency, which properties
// are guaranteed and which were only measured, and which losses (failures of replicas or data
// centres) it survives. The answer has a headline (`text`), details (`about`) and the rejected
// settings (`others`).

import type { ReadMode } from "../../../../cluster/wire/message.ts";
import { getModelError } from "../../../../reports/analysis/metrics/model-error.ts";
import { describeTieMargin } from "../../../../reports/analysis/quorum/latency.ts";
import { describeNodeLoss } from "../../../../reports/analysis/quorum/node-loss.ts";
import {
  formatNanoseconds,
  formatPercent,
  formatRate,
  formatSharePercent,
} from "../../../../reports/format.ts";
import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";
import type { QuorumSpeed } from "../../../../reports/model/commands/quorum-row.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { describeUnmodelledWork } from "../../../../reports/text/quorum/simulated-values.ts";
import { listQuorumWarnings } from "../../../../reports/text/quorum/warnings.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import type { MeasuredCluster } from "../../../stores/cluster/measured-cluster.ts";
import {
  type CheckedQuorum,
  estimateLatencyNs,
  getDurableLosses,
  getRecommendedValues,
  isDurable,
  isUndecided,
  listMissed,
  listShortfalls,
  type QuorumAdvice,
  type QuorumRequirements,
  recommendDurableQuorum,
  recommendQuorum,
  requiresLossTolerance,
} from "../advice.ts";
import { describeConflicts } from "../lost-updates.ts";
import { summarizeRun } from "../summary.ts";
import {
  explainHowToSet,
  formatModeOption,
  isDefaultMode,
  nameChanges,
  nameOmissions,
} from "./read-mode.ts";
import { describeFatalLoss, describeShortfalls, nameDecidingFlag } from "./shortfalls.ts";
import { describeConcession, explainConflict, listTradeoffs } from "./tradeoffs.ts";

const ONE_RUN_NOTE = "Each setting was measured once, so the run-to-run variation is unknown.";

interface Conditions extends Pick<MeasuredCluster, "replicas" | "latency" | "wanPairsMs"> {
  readonly wanMs?: number;
  /** Default: 1. */
  readonly repeats?: number;
  /** The mode of the reads in the survey; undefined if the store has no modes. */
  readonly surveyMode?: ReadMode | undefined;
}

/**
 * @param warnings warnings about the measurement, which are listed first in the details
 * @param leftOut why settings were not measured
 */
export function composeAnswer(
  advice: QuorumAdvice,
  requirements: QuorumRequirements,
  { replicas, latency, wanMs = 0, wanPairsMs, repeats = 1, surveyMode }: Conditions,
  warnings: readonly string[],
  leftOut: readonly string[] = [],
): Result["answer"] {
  const { checked, best, nearest } = advice;
  const setting = best ?? nearest?.row;
  if (setting === undefined) return undefined;
  const row = getRecommendedValues(setting);
  const centres = Object.entries(replicas).map(([dc, count]) => `${dc} ${count}`);
  const where = centres.length === 1 ? "" : ` (${centres.join(", ")})`;
  // Only simulated runs have a latency model.
  const times = `${latency === undefined ? "" : "in virtual time, "}${describeLatencies(row)}.`;
  const rejected = checked.filter(
    (candidate) => candidate.row !== setting && candidate.shortfalls.length > 0,
  );
  const rows = checked.map((candidate) => candidate.row);
  const tradeoffs = listTradeoffs(advice, requirements);
  return {
    text:
      best === undefined
        ? describeFailure(advice, requirements, wanPairsMs ? Object.values(wanPairsMs) : [wanMs])
        : describeBest(advice, requirements),
    about: [
      ...warnings,
      ...(tradeoffs.length > 1
        ? tradeoffs.map((each) => describeTradeoff(each, requirements))
        : []),
      `Required: ${describeRequirements(requirements).join("; ")}.`,
      `A read waits for R=${row.r} and a write for W=${row.w} of N=${row.n} replicas${where}.`,
      times[0]!.toUpperCase() + times.slice(1),
      ...(best === undefined && !row.duringLoss ? [] : describeLossLatencies(row, requirements)),
      ...(surveyMode ? [describeSurveyMode(surveyMode)] : []),
      repeats === 1 ? ONE_RUN_NOTE : `The values cover ${repeats} runs of each setting.`,
      describeFreshness(row, requirements),
      ...describeDurability(row, requirements),
      ...(isDurable(row, requirements) ? [] : [suggestDurable(rows, requirements)]),
    ],
    others: [
      ...rejected.map(
        (candidate) =>
          `rejected ${formatQuorumName(candidate.row)}: ` +
          `${describeShortfalls(candidate, requirements)}`,
      ),
      ...leftOut.map((reason) => `skipped ${reason}`),
    ],
  };
}

function describeSurveyMode(mode: ReadMode): string {
  if (isDefaultMode(mode)) return "The settings are compared with a default client.";
  const how = nameOmissions(mode) || "with another mode";
  return `The settings are compared ${how}: ${formatModeOption(mode)}.`;
}

function describeTradeoff(checked: CheckedQuorum, required: QuorumRequirements): string {
  const concession = describeConcession(checked, required);
  return `If you accept ${concession}, take ${formatQuorumName(checked.row)}.`;
}

export function describeRequirements(requirements: QuorumRequirements): string[] {
  const { staleness = 1, lostUpdates = 1, surviveNodes = 0, surviveCentres = 0 } = requirements;
  const limits = [
    ["p99", requirements.p99Ns],
    ["p99 of reads", requirements.readP99Ns],
    ["p99 of writes", requirements.writeP99Ns],
  ] as const;
  const describeShare = (share: number, name: string) => {
    return share === 0 ? `no ${name}` : `at most ${formatPercent(share)} ${name}`;
  };
  const lost = describeLoss(surviveNodes, surviveCentres);
  return [
    ...limits.flatMap(([name, ns]) => {
      return ns === undefined ? [] : [`${name} at most ${formatNanoseconds(ns)}`];
    }),
    ...(requirements.staleness === undefined ? [] : [describeShare(staleness, "stale reads")]),
    ...(lostUpdates === 1 ? [] : [describeShare(lostUpdates, "lost updates")]),
    ...(lost === "" ? [] : [`requests succeed after the loss of ${lost}`]),
    ...(lost !== "" && requirements.durable === true
      ? ["acknowledged writes survive that loss"]
      : []),
  ];
}

function describeDurability(row: QuorumRow, required: QuorumRequirements): string[] {
  if (!requiresLossTolerance(required)) return [];
  const { surviveNodes = 0, surviveCentres = 0 } = required;
  if (isDurable(row, required)) {
    return [
      `Acknowledged writes survive the loss of ${describeLoss(surviveNodes, surviveCentres)}.`,
    ];
  }
  const where = describeFatalLoss(getDurableLosses(row), required);
  const why = `all copies of a new write may be held by ${where}`;
  return [`Acknowledged writes can be lost, because ${why}.`];
}

/** Describes the cheapest setting that preserves acknowledged writes. */
export function suggestDurable(rows: readonly QuorumRow[], required: QuorumRequirements): string {
  const { best } = recommendDurableQuorum(rows, required);
  if (best === undefined) return "No measured setting preserves them and meets all requirements.";
  return (
    `The cheapest setting that preserves them is ${formatWithClient(best)}: ` +
    `${describeLatencies(getRecommendedValues(best))}. Remove --allow-lost-writes to require it.`
  );
}

function describeLossLatencies(row: QuorumRow, required: QuorumRequirements): string[] {
  if (!requiresLossTolerance(required)) return [];
  if (row.duringLoss === undefined) {
    return [
      "The latency during the loss was not measured, so the limits were checked only with all " +
        "nodes up. ringbench kills nodes only with --target sim or processes.",
    ];
  }
  return row.duringLoss.map((loss) => {
    const latencies = describeLatencies(row, loss);
    return `With ${loss.of.join(", ")} down, once that is detected, ${latencies}.`;
  });
}

function describeLowest({ costProfile }: QuorumRow): string {
  const error = costProfile && getModelError(costProfile).p50;
  return `${describeTieMargin(error)} of the lowest latency`;
}

export const STALE_READS = "Reads may be stale at this level.";

function describeBest(advice: QuorumAdvice, requirements: QuorumRequirements): string {
  const { checked, nearTies } = advice;
  const row = advice.best!;
  const replicaText = row.readLevel === undefined ? ` with N=${row.n}` : "";
  const qualifying = checked.flatMap((each) => (each.shortfalls.length === 0 ? each.row : []));
  const estimate = (each: QuorumRow) => estimateLatencyNs(each, qualifying);
  const [next] = qualifying.filter((it) => it !== row).sort((a, b) => estimate(a) - estimate(b));
  const ratio = next && estimate(row) / estimate(next);
  const lead =
    next === undefined
      ? "No other measured setting was shown to meet all requirements."
      : nearTies.length > 0
        ? `Of the settings that qualify, it is the smallest quorum ${describeLowest(row)}.`
        : `Its median latency is ${Math.round(100 * (1 - ratio!))} % below that of ` +
          `${formatQuorumName(next)}, the next that qualifies.`;
  return [
    `Recommended: ${formatWithClient(row, replicaText)}${describeP99s(getRecommendedValues(row))}.`,
    checked.length === 1 ? "It meets all requirements." : lead,
    describeClientChanges(row, requirements),
    ...listQuorumCaveats(row, requirements),
    requirements.staleness === undefined && row.promisesFresh === false && STALE_READS,
    describeFastest(advice, requirements),
  ]
    .filter(Boolean)
    .join(" ");
}

/** Says what fresh reads cost, if the user has not asked for them. */
export function describeFastest(
  { checked, best }: QuorumAdvice,
  { staleness: _, isStalenessImplied, ...others }: QuorumRequirements,
): string | undefined {
  const rows = checked.map(({ row }) => row);
  const fastest = isStalenessImplied ? recommendQuorum(rows, others).best : undefined;
  if (best === undefined || fastest === undefined || fastest.promisesFresh) return undefined;
  const [fastestNs, bestNs] = [fastest, best].map((row) => estimateLatencyNs(row, [row]));
  if (fastestNs! >= bestNs!) return undefined;
  const stale = fastest.staleReadFraction
    ? `${formatSharePercent(fastest.staleReadFraction)} of its reads were stale`
    : "its reads can be stale";
  const isFragile = !isDurable(fastest, { surviveNodes: 1 });
  const [gain] = (["read", "write"] as const)
    .map((side) => {
      const [ns, insteadNs] = [fastest, getRecommendedValues(best)].map(
        (row) => row[`${side}LatencyNs`].p50,
      );
      return { side: best.hasSteps ? "step" : side, ns: ns!, insteadNs: insteadNs! };
    })
    .sort((a, b) => b.insteadNs - b.ns - (a.insteadNs - a.ns));
  return (
    `The fastest is ${formatQuorumName(fastest)}, whose median ${gain!.side} takes ` +
    `${formatNanoseconds(gain!.ns)} instead of ${formatNanoseconds(gain!.insteadNs)}, ` +
    `but ${stale} (--staleness allows that)` +
    `${isFragile ? ", and a lost node can lose its writes" : ""}.`
  );
}

/** Names a setting, and how its client differs from a default one. */
export function formatWithClient(row: QuorumRow, suffix = ""): string {
  const changes = row.client && nameChanges(row.client.mode);
  return formatQuorumName(row) + suffix + (changes ? `, ${changes}` : "");
}

/** Says what it costs not to change the client, and how to change it. */
export function describeClientChanges(
  row: QuorumRow,
  required: QuorumRequirements,
): string | undefined {
  const { client } = row;
  if (client === undefined || isDefaultMode(client.mode)) return undefined;
  return [...describeRejectedClient(row, required), explainHowToSet(row, client.mode)].join(" ");
}

export function describeRejectedClient({ client }: QuorumRow, required: QuorumRequirements) {
  if (client?.rejected === undefined) return [];
  const shortfalls = listShortfalls(client.rejected, required);
  const name = client.mode.fanOut === client.rejected.fanout ? "digests" : "fan-out all";
  return [`With ${name}, ${describeShortfalls({ shortfalls }, required)}.`];
}

/** A workload may lack reads or writes, whose p99 is then 0. */
export function describeP99s({ hasSteps, readLatencyNs, writeLatencyNs }: QuorumRow): string {
  const sides = hasSteps
    ? { steps: writeLatencyNs }
    : { reads: readLatencyNs, writes: writeLatencyNs };
  const texts = Object.entries(sides).flatMap(([side, { p99 }]) => {
    return p99 > 0 ? `${formatNanoseconds(p99)} for ${side}` : [];
  });
  return texts.length === 0 ? "" : `, at a p99 of ${texts.join(" and ")}`;
}

/** Returns the sentences that go with every recommendation of the row. */
export function listQuorumCaveats(row: QuorumRow, required: QuorumRequirements): string[] {
  const doubts = [describeConflicts(getRecommendedValues(row)), describeNarrowMargin(row)];
  return [...doubts.filter((text) => text !== undefined), describeRowNodeLoss(row, required)];
}

const LARGER_LOSS = " It can lose acknowledged writes in a larger loss.";

export function describeRowNodeLoss(row: QuorumRow, required: QuorumRequirements): string {
  const { n, r, w, readsSurvive, writesSurvive } = row;
  if ((required.surviveCentres ?? 0) > 0 && readsSurvive && writesSurvive) {
    const effect = {
      servesReads: readsSurvive.centres > 0,
      servesWrites: writesSurvive.centres > 0,
      keepsWrites: isDurable(row, { surviveCentres: 1 }),
    };
    const isAtRisk = effect.keepsWrites && !isDurable(row, required);
    const moved = getRecommendedValues(row).duringLoss?.find(({ standby }) => standby);
    const move =
      moved && ` If that is ${moved.of.join(" and ")}, your clients must move to ${moved.standby}.`;
    return describeNodeLoss(effect, "data centre") + (move ?? "") + (isAtRisk ? LARGER_LOSS : "");
  }
  const keepsWrites = isDurable(row, { surviveNodes: 1 });
  const servesReads = (readsSurvive?.nodes ?? n - r) > 0;
  const servesWrites = (writesSurvive?.nodes ?? n - w) > 0;
  const isAtRisk = keepsWrites && !isDurable(row, required);
  const hasCentres = (readsSurvive?.centres ?? 0) > 0;
  const isLocal = keepsWrites && hasCentres && !isDurable(row, { surviveCentres: 1 });
  const risk = isAtRisk ? LARGER_LOSS : isLocal ? " The loss of a data centre can." : "";
  return describeNodeLoss({ servesReads, servesWrites, keepsWrites }) + risk;
}

export function describeNarrowMargin(setting: QuorumRow): string | undefined {
  const row = getRecommendedValues(setting);
  if (row.unmodelledWork === undefined) return describeHeadroom(row);
  const doubt = describeUnmodelledWork(row.unmodelledWork);
  return `Its speed needs confirming with --target processes, because ${doubt}.`;
}

function describeHeadroom({ atHigherRate, costProfile }: QuorumRow): string | undefined {
  if (atHigherRate === undefined) return undefined;
  const percent = Math.round(100 * getModelError(costProfile!).throughput);
  const rate = `${formatRate(atHigherRate.ratePerSec)} ops/s`;
  if (atHigherRate.isOverloadUncertain) {
    const flag = nameDecidingFlag(atHigherRate);
    return `It may not keep up with ${percent} % more, the model's error; increase ${flag} to see.`;
  }
  if (!atHigherRate.overloaded && atHigherRate.failedRequests === undefined)
    return `It also keeps up with ${rate}, which covers the model's error (${percent} %).`;
  return (
    `It is overloaded at ${rate}, so the rate is within the model's error (${percent} %) of its ` +
    "capacity, and needs confirming with --target processes."
  );
}

function describeFailure(
  advice: QuorumAdvice,
  required: QuorumRequirements,
  distancesMs: readonly number[],
): string {
  const nearest = advice.nearest!;
  const settingKind = nearest.row.readLevel === undefined ? "combination of R and W" : "level";
  const name = formatQuorumName(nearest.row);
  const but = [
    `but ${describeShortfalls(nearest, required)}.`,
    ...describeRejectedClient(nearest.row, required),
  ].join(" ");
  if (isUndecided(nearest, required)) return `Undecided: ${name} may meet all requirements, ${but}`;
  const unmet = `No ${settingKind} meets all requirements`;
  const conflict =
    advice.checked.length === 1
      ? ""
      : `: ${explainConflict(advice.checked, required, distancesMs)}`;
  const tradeoffs = listTradeoffs(advice, required);
  const closest = tradeoffs.length === 1 ? [`The closest is ${name}, ${but}`] : [];
  return [`${unmet}${conflict}.`, ...closest, ...listOptOuts(tradeoffs, required)].join(" ");
}

/** Names the flags that give up an implied requirement, or that meet one which no level can. */
export function listOptOuts(tradeoffs: readonly CheckedQuorum[], required: QuorumRequirements) {
  const missed = tradeoffs.flatMap(listMissed);
  const allowsStale = missed.includes("staleness") && required.isStalenessImplied;
  return [
    ...(allowsStale ? ["To allow stale reads, set --staleness."] : []),
    ...(missed.includes("durability") ? ["To allow lost writes, add --allow-lost-writes."] : []),
    ...(missed.includes("lost updates") ? ["--conflicts dvv or linearizable loses none."] : []),
  ];
}

function describeLatencies(row: QuorumRow, speed: QuorumSpeed = row): string {
  const { readLatencyNs, writeLatencyNs } = speed;
  if (speed.isOverloadUncertain) return "the run does not show its latencies at a steady load";
  if (speed.overloaded) return "it is overloaded, so its latencies only reflect its queues";
  if (row.hasSteps) return `steps take ${formatLatency(readLatencyNs)}`;
  return `reads take ${formatLatency(readLatencyNs)}, writes ${formatLatency(writeLatencyNs)}`;
}

function formatLatency({ p50, p99 }: QuorumRow["readLatencyNs"]): string {
  return `${formatNanoseconds(p50)} (p99: ${formatNanoseconds(p99)})`;
}

function describeFreshness(row: QuorumRow, requirements: QuorumRequirements): string {
  const hasLoss = requiresLossTolerance(requirements);
  if (row.promisesFresh === true) {
    const always = hasLoss && isDurable(row, requirements) ? ", even during such a loss" : "";
    const why = "read and write quorums overlap, so reads see every acknowledged write";
    return `Guaranteed: ${why}${always}.`;
  }
  const risk = "Fresh reads are not guaranteed, since read and write quorums may not overlap.";
  // `withLoss` is the staleness measured while the nodes in `withLoss.of` were partitioned away.
  const isUntested = hasLoss && row.withLoss === undefined;
  return isUntested ? `${risk} Staleness during the loss was not measured.` : risk;
}

/**
 * Formats a loss, such as `any 2 replicas, or any data centre`. Returns an empty string for no
 * loss.
 */
function describeLoss(nodes: number, centres: number): string {
  return [
    ...(nodes === 0 ? [] : [nodes === 1 ? "any replica" : `any ${nodes} replicas`]),
    ...(centres === 0 ? [] : [centres === 1 ? "any data centre" : `any ${centres} data centres`]),
  ].join(", or ");
}

export const UNCHECKED_STEPS =
  "Stale reads and lost updates are not checked in the steps of a workload file.";

/** Returns the warnings about the measurement of these runs. */
export function listWarnings(runs: readonly { run: PlannedRun; row: Row }[]): string[] {
  const warnings = listQuorumWarnings(
    runs.map(({ run, row }) => ({ name: formatQuorumName(summarizeRun(row, run)), row })),
  );
  return runs.some(({ row }) => row.staleness === undefined)
    ? [UNCHECKED_STEPS, ...warnings]
    : warnings;
}

export function formatQuorumName(
  setting: Pick<QuorumRow, "r" | "w" | "level" | "readLevel" | "writeLevel">,
): string {
  const { r, w, level, readLevel, writeLevel } = setting;
  if (level !== null) return level;
  return readLevel === undefined
    ? `R=${r} W=${w}`
    : `${readLevel} for reads and ${writeLevel} for writes`;
}
