// Decides when the final audit of a run (cluster-run.ts) begins. A replica rejects reads until it
// is rebuilt, and the rebuild time depends on its data and bandwidth, so a fixed delay after the
// faults is not enough.

import type { Verdict } from "../../checking/history.ts";
import type { NodeId } from "../../runtime.ts";
import { createVerdict } from "../checkers/claims.ts";
import type { World } from "../world/world.ts";

/** The maximum delay of the audit. A rebuild that takes longer is a violation. */
export const REBUILDS_MAX_MS = 60_000;
const POLL_MS = 100;

export class AuditStart {
  /** The planned start time, which `wait` updates to the actual start time. */
  atMs: number;
  /** The nodes that were still rebuilding after REBUILDS_MAX_MS. */
  overdue: readonly NodeId[] = [];
  readonly #world: World;
  readonly #listRebuilding: () => readonly NodeId[];
  #waiting: Promise<void> | undefined;

  constructor(world: World, plannedMs: number, listRebuilding: () => readonly NodeId[]) {
    this.atMs = plannedMs;
    this.#world = world;
    this.#listRebuilding = listRebuilding;
  }

  /** Resolves when the audit begins. Must not be called before the planned time. */
  wait(): Promise<void> {
    this.#waiting ??= this.#waitForRebuilds();
    return this.#waiting;
  }

  async #waitForRebuilds(): Promise<void> {
    const world = this.#world;
    const limitMs = this.atMs + REBUILDS_MAX_MS;
    while (this.#listRebuilding().length > 0 && world.nowMs < limitMs) {
      await world.sleep(POLL_MS);
      this.atMs = Math.floor(world.nowMs);
    }
    this.overdue = this.#listRebuilding();
  }
}

/** Reports overdue rebuilds. Returns no verdict otherwise, since most scenarios do not rebuild. */
export function checkOverdueRebuilds(overdue: readonly NodeId[]): Verdict[] {
  if (overdue.length === 0) return [];
  const when = `${REBUILDS_MAX_MS / 1000} s after the planned start of the audit`;
  const messages = overdue.map((node) => `${node} is still rebuilding ${when}`);
  return [createVerdict("rebuilds", overdue.length, messages)];
}
