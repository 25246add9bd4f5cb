// Measures two versions in alternating slices of some milliseconds, so that both meet the same
// speed of the machine. Unlike on a shared core, a version pauses only between operations, with its
// clock stopped, so its latencies and its rate are those of a run alone.

import type { Result } from "../../../../reports/model/result.ts";
import type { SliceRequest } from "../../../system/gate-link.ts";
import type { Side } from "../round.ts";
import { type MeasuredRunOptions, runVersion } from "../versions.ts";
import { SliceArbiter } from "./slice-arbiter.ts";

export interface InterleavedPair extends Readonly<Record<Side, Result>> {
  /** False if no benchmark could be paused, so that the versions ran one after the other. */
  readonly isInterleaved: boolean;
}

/**
 * Returns undefined if interrupted.
 *
 * @throws GateError GATE_RUN when a run fails, after the other has stopped
 */
export async function runInterleaved(
  sides: Readonly<Record<Side, MeasuredRunOptions>>,
  order: readonly [Side, Side],
): Promise<InterleavedPair | undefined> {
  const arbiter = new SliceArbiter(order);
  const failure = new AbortController();
  const run = (side: Side) => {
    const onSpawn: MeasuredRunOptions["onSpawn"] = (child) => {
      child.on("message", async (request: SliceRequest) => {
        child.send(await arbiter.request(side, request), () => {});
      });
    };
    const signal = AbortSignal.any([sides[side].signal, failure.signal]);
    return runVersion({ ...sides[side], signal, onSpawn })
      .catch((error) => failure.abort(error))
      .finally(() => arbiter.leave(side));
  };
  const [base, head] = await Promise.all([run("base"), run("head")]);
  failure.signal.throwIfAborted();
  return base && head ? { base, head, isInterleaved: arbiter.sharedSlices > 0 } : undefined;
}
