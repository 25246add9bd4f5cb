// Measures two versions in alternating slices of some milliseconds, so that both meet the same
// speed of the machine. Unlike on a shared core, a version pauses only between operations, with its
// clock stopped, so the wait for the other version is no part of its latencies.

import type { Result, Row } from "../../../../reports/model/result.ts";
import type { SliceRequest } from "../../../system/gate-link.ts";
import { isEmbedded } from "../../../targets.ts";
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
  if (!base || !head) return undefined;
  // A command's own probes take turns too, such as that of the harness's memory for `--memory`.
  return { base, head, isInterleaved: arbiter.sharedSlices > 0 && head.rows.some(suitsSlices) };
}

/** Whether a version pauses a run like this one when the gate asks it to. */
export function suitsSlices(row: Row): boolean {
  const { cores, cold, memoryBytes, waitForCompactions, ageing, via } = row;
  const waitsForDevice = cold || waitForCompactions || memoryBytes !== undefined;
  const mayPause = cores === undefined && ageing === undefined && via !== "rival";
  return isBoundByProcessor(row) && mayPause && !waitsForDevice;
}

/** While a version waits for a device, a server or a schedule, the other one gains from it. */
function isBoundByProcessor(row: Row): boolean {
  const { target = "engine", cluster, loop, durability, cores } = row;
  const isBuffered = durability === "memory" || durability === "os";
  const isEngine = isEmbedded(target) && cluster === undefined;
  return isEngine && loop.kind === "closed" && isBuffered && (cores ?? 1) === 1;
}
