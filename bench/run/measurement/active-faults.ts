// Describes the faults that are in effect during a run, for its progress.

import type { RunFault } from "../../plan/planned-run.ts";

const STATES: Readonly<Record<RunFault["kind"], string>> = {
  kill: "down",
  "dc-loss": "down",
  restart: "down",
  "disk-loss": "down",
  pause: "paused",
  partition: "cut off",
  slow: "slow",
  join: "added",
  leave: "removed",
  promote: "promoted",
  command: "fault command run",
};

/** Without a duration, these nodes return at once. */
const PAST_EVENTS: Partial<typeof STATES> = { restart: "restarted", "disk-loss": "lost its disk" };

/**
 * Returns a text such as `n2 down`, or "" if no fault is in effect. It follows the schedule, so a
 * node may still be starting when its fault has ended.
 *
 * @param elapsedMs the time since the faults were scheduled
 */
export function describeActiveFaults(faults: readonly RunFault[], elapsedMs: number): string {
  const texts = faults
    .filter(({ atMs, forMs = Number.POSITIVE_INFINITY }) => {
      return atMs <= elapsedMs && elapsedMs < atMs + forMs;
    })
    .map(({ kind, of, forMs }) => {
      const state = (forMs === undefined && PAST_EVENTS[kind]) || STATES[kind];
      return [...of, state].join(" ");
    });
  return [...new Set(texts)].join(", ");
}
