// Describes what the slowest requests of a cluster waited for. Some replica completes every quorum,
// so a node is named only if it accounts for far more than an even share of the time.

import { formatCountWithNoun, formatNames, formatNanoseconds } from "../../format.ts";
import { ALL_NODES, COORDINATOR_STEP, type QuorumWait } from "../../model/explanation.ts";
import { formatShare } from "./tail-text.ts";

const OPENING = "In the slowest 1 % of requests";
/** The share of the time from which a node is named. An even share is at most a half. */
const DOMINANT_SHARE = 0.75;
/** The share of a replica's time from which a single coordinator may be the real cause. */
const SINGLE_COORDINATOR_SHARE = 0.9;
/** With fewer waits, one node often has most of the time by chance. */
const WAITS_MIN = 10;
/** A step with a smaller share of a node's time is not mentioned. */
const STEP_SHARE_MIN = 0.1;

export function describeQuorumWaits(waits: readonly QuorumWait[]): string[] {
  const timedOut = waits.filter(({ step }) => step.startsWith("timed-out"));
  const silent = [...new Set(timedOut.map(({ replica }) => replica))].sort();
  const timeouts = `Requests timed out without a response from ${formatNames(silent)}.`;
  return [...describeShares(waits), ...(silent.length > 0 ? [timeouts] : [])];
}

function describeShares(waits: readonly QuorumWait[]): string[] {
  const totalNs = sumNs(waits);
  if (totalNs === 0) return [];
  if (countWaits(waits) < WAITS_MIN) return ["The run had too few requests to compare replicas."];
  const blocked = waits.filter(({ step }) => step === COORDINATOR_STEP);
  if (sumNs(blocked) >= totalNs / 2) {
    const isShared = blocked[0]!.replica === ALL_NODES;
    const subject = isShared ? "the thread that all nodes share" : "the coordinator";
    const time = `${formatShare(sumNs(blocked) / totalNs)} of the time`;
    return [`${OPENING}, ${subject} was busy or not running for ${time}. No replica stands out.`];
  }
  const { name, own, share } = [...Map.groupBy(waits, ({ replica }) => replica)]
    .map(([name, own]) => ({ name, own, share: sumNs(own) / totalNs }))
    .sort((a, b) => b.share - a.share)[0]!;
  if (share < DOMINANT_SHARE) {
    const steps = formatNames(listSteps(waits).map((step) => formatStepShare(step, totalNs)));
    return [
      `${OPENING}, the waits were spread over several nodes, and no replica stands out.`,
      `Most of that time was spent waiting for ${steps}.`,
    ];
  }
  if (countWaits(own) < WAITS_MIN) {
    return [`${OPENING}, a few long waits took most of the time, too few to compare replicas.`];
  }
  const opening = `${OPENING}, ${formatShare(share)} of the time was spent waiting for`;
  const coordinator = findSingleCoordinator(own);
  if (coordinator !== undefined && coordinator !== name) {
    const doubt = "Either node, or the link between them, may be the cause.";
    return [`${opening} responses from ${name} to the coordinator ${coordinator}. ${doubt}`];
  }
  const steps = listSteps(own);
  const count = countWaits(own);
  const mean = formatNanoseconds(sumNs(own) / count);
  const size = `That was ${formatCountWithNoun(count, "wait")} of ${mean} on average.`;
  if (steps.length === 1) {
    const { step, ns } = steps[0]!;
    const time = `${formatShare(ns / totalNs)} of the time`;
    return [`${OPENING}, ${time} was spent waiting for the ${step} on ${name}.`, size];
  }
  const parts = formatNames(steps.map((step) => formatStepShare(step, totalNs)));
  return [`${opening} ${name}, mainly for ${parts}.`, size];
}

interface StepTime {
  readonly step: string;
  readonly ns: number;
}

function sumNs(waits: readonly QuorumWait[]): number {
  return waits.reduce((sum, { totalNs }) => sum + totalNs, 0);
}

function countWaits(waits: readonly QuorumWait[]): number {
  return waits.reduce((sum, { count }) => sum + count, 0);
}

/** Returns the steps that matter, the longest first. */
function listSteps(waits: readonly QuorumWait[]): StepTime[] {
  return [...Map.groupBy(waits, ({ step }) => step)]
    .map(([step, same]) => ({ step, ns: sumNs(same) }))
    .sort((a, b) => b.ns - a.ns)
    .filter(({ ns }, i) => i === 0 || ns >= STEP_SHARE_MIN * sumNs(waits));
}

/** Returns the coordinator that did nearly all of this waiting, if there is one. */
function findSingleCoordinator(waits: readonly QuorumWait[]): string | undefined {
  const names = new Set(waits.flatMap(({ coordinatorNs = {} }) => Object.keys(coordinatorNs)));
  return [...names].find((name) => {
    const ns = waits.reduce((sum, { coordinatorNs }) => sum + (coordinatorNs?.[name] ?? 0), 0);
    return ns >= SINGLE_COORDINATOR_SHARE * sumNs(waits);
  });
}

function formatStepShare({ step, ns }: StepTime, totalNs: number): string {
  const what = step === COORDINATOR_STEP ? "a busy or suspended coordinator" : `the ${step}`;
  return `${what} (${formatShare(ns / totalNs)})`;
}
