// Decides when an engine gets a newly loaded store. Equally loaded stores differ in speed, so the
// trials on one store vary less than the stores of users would.

import type { Clock } from "../../../engines/storage/machine.ts";
import { sum } from "../../agents/merge-generators.ts";
import type { RunProgress } from "../../measure/progress.ts";
import { type EngineRecord, getRound, hasWritten } from "./engine-record.ts";

/** The assumed standard deviation between stores, where too few were loaded to measure it. */
export const STORE_DEVIATION = 0.05;

/** A new store loses its age. With writes, the last one is kept for this part of the time. */
const AGING_FRACTION = 1 / 2;

export interface RaceTimes {
  /** The time for all rounds. */
  readonly totalMs: number;
  /** How much of it is left beyond the rounds that are required. */
  readonly spareMs: number;
}

/**
 * Returns whether the next round replaces the stores. It replaces all or none, because a young
 * store may be faster than an old one. Kept stores and databases cannot be replaced.
 *
 * @param racing the engines of that round
 * @param trialMs the measured time of a trial
 */
export function isReloadDue(
  racing: readonly EngineRecord[],
  trialMs: number,
  { totalMs, spareMs }: RaceTimes,
): boolean {
  const isFixed = ({ engine, loadMs }: EngineRecord) => {
    return loadMs === undefined || (engine.kept ?? engine.server) !== undefined;
  };
  if (racing.length === 0 || racing.some(isFixed)) return false;
  const loadsMs = sum(racing.map(({ loadMs }) => loadMs!));
  if (loadsMs > spareMs) return false;
  const [{ starts, loadRounds }] = racing as [EngineRecord];
  const since = loadRounds!.at(-1)!;
  // An engine that comes back may have missed a load.
  if (racing.some((record) => record.loadRounds!.at(-1) !== since)) return true;
  if (racing.some(hasWritten) && spareMs < AGING_FRACTION * totalMs) return false;
  const trials = starts.filter((sample) => getRound(sample) >= since).length;
  // The more engines remain, the scarcer trials are, and the larger the differences.
  return trials > 0 && trials * trialMs >= loadsMs / Math.min(2, racing.length);
}

/** Times a load from now. The trial that follows it counts only if it ages the store. */
export function timeLoad(clock: Clock, progress: RunProgress) {
  const startNs = clock.now();
  let loadedNs: number | undefined;
  const begin: RunProgress["begin"] = (label, isMeasured) => {
    if (isMeasured) loadedNs ??= clock.now();
    progress.begin(label, isMeasured);
  };
  const getLoadMs = (isAging: boolean) => {
    return (((isAging ? undefined : loadedNs) ?? clock.now()) - startNs) / 1e6;
  };
  return { progress: { ...progress, begin }, getLoadMs };
}
