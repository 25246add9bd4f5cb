// Describes in sentences why the slowest operations of a run were slow.

import {
  formatDuration,
  formatNames,
  formatNanoseconds,
  joinWithConjunction,
} from "../../format.ts";
import { CAUSES, type Cause, type Tail } from "../../model/explanation.ts";

export const CAUSE_NAMES: Record<Cause, string> = {
  core: "waiting for a core",
  gc: "garbage collection",
  sync: "syncs",
  stall: "write stalls",
  queue: "waiting in the generator's queue",
  unexplained: "unexplained",
};

/** Smaller shares would be printed as 0 %. */
const SHARE_MIN = 0.005;
/**
 * Slow time is concentrated in background work if its share exceeds that of the run by this much,
 * and if its odds are this many times as high. The first excludes a few chance overlaps with rare
 * work; the second, small differences in work that runs about half of the time.
 */
const EXCESS_SHARE_MIN = 0.1;
const ODDS_RATIO_MIN = 3;

export function formatShare(share: number): string {
  return share > 0 && share < SHARE_MIN ? "under 1 %" : `${Math.round(100 * share)} %`;
}

/** Returns the causes with a visible share, the largest first. */
function rankCauses(causeNs: Tail["causeNs"], totalNs: number) {
  return CAUSES.map((cause) => ({ cause, share: (causeNs[cause] ?? 0) / totalNs }))
    .filter(({ share }) => share >= SHARE_MIN)
    .sort((a, b) => b.share - a.share);
}

function describeLevel(level: Tail["higher"][number]): string[] {
  const ranked = rankCauses(level.causeNs, level.totalNs);
  if (ranked.length === 0) return [];
  const parts = ranked
    .toSorted((a, b) => Number(a.cause === "unexplained") - Number(b.cause === "unexplained"))
    .map(({ cause, share }, i) => {
      return `${formatShare(share)} ${i === 0 ? "was " : ""}${CAUSE_NAMES[cause]}`;
    });
  const list = joinWithConjunction(parts);
  const name = `p${Number(level.percentile.toFixed(6))}`;
  return [`Of the time above ${name} (${formatNanoseconds(level.thresholdNs)}), ${list}.`];
}

function describeSlowest(timeline: Tail["timeline"]): string[] {
  const [slowest] = timeline.toSorted((a, b) => b.durationNs - a.durationNs);
  const [main] = slowest === undefined ? [] : rankCauses(slowest.causeNs, slowest.durationNs);
  if (slowest === undefined || main === undefined) return [];
  const start =
    slowest.startMs < 0 ? "in the warm-up" : `${formatDuration(slowest.startMs)} into the run`;
  return [
    `The slowest operation began ${start} and took ${formatNanoseconds(slowest.durationNs)}, ` +
      `of which ${formatShare(main.share)} was ${CAUSE_NAMES[main.cause]}.`,
  ];
}

function describeBackground({ kind, slowShare, runShare }: Tail["background"][number]): string {
  const isConcentrated =
    slowShare - runShare >= EXCESS_SHARE_MIN &&
    slowShare * (1 - runShare) >= ODDS_RATIO_MIN * runShare * (1 - slowShare);
  const work = kind.endsWith("sh") ? `${kind}es` : `${kind}s`;
  const shares =
    `they overlap ${formatShare(slowShare)} of the slow time ` +
    `and ${formatShare(runShare)} of the run`;
  return `Slow operations are ${isConcentrated ? "" : "not "}concentrated in ${work}: ${shares}.`;
}

export function describeTail(tail: Tail): string[] {
  return [
    ...[tail, ...tail.higher].flatMap(describeLevel),
    ...describeSlowest(tail.timeline),
    ...tail.background.map(describeBackground),
  ];
}

/** Returns a sentence with the causes that were not measured, if there are any. */
export function describeUnmeasuredCauses(tail: Tail): string[] {
  const absent = CAUSES.filter((cause) => tail.causeNs[cause] === undefined);
  const absentNames = formatNames(absent.map((cause) => CAUSE_NAMES[cause]));
  return absent.length === 0 ? [] : [`Not measured: ${absentNames}.`];
}
