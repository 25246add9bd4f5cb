// Gives the recorder of a run with faults access to simulated nodes. They have no hash trees, so
// their replicas are not compared.

import type { ActivityReport } from "../../cluster/activity.ts";
import type { ClusterNode } from "../../cluster/node.ts";
import type { World } from "../../cluster/simulation/world/world.ts";
import type { NodeCounters } from "../measure/record/node-counters.ts";
import { type ObservedNodes, RecoveryRecorder } from "./recovery-recorder.ts";

export class ObservedSimulation implements ObservedNodes {
  readonly recorder: RecoveryRecorder;
  readonly #world: World;
  /** The latest node of each machine, once it has started. */
  readonly #nodes = new Map<string, ClusterNode>();

  constructor(world: World) {
    this.#world = world;
    const { scheduler } = world;
    const after = (delayNs: number, callback: () => void) => {
      const handle = scheduler.observe(delayNs / 1000, callback);
      return () => scheduler.cancel(handle);
    };
    this.recorder = new RecoveryRecorder(this, { now: () => scheduler.nowUs * 1000 }, { after });
  }

  addNode(id: string, node: ClusterNode, started: Promise<void>): void {
    this.#nodes.delete(id);
    const add = (): void => {
      this.#nodes.set(id, node);
      this.recorder.noteRunningNodes();
    };
    // The simulation reports a failed start.
    started.then(add, () => {});
  }

  listRunning(): string[] {
    return [...this.#nodes.keys()].filter((id) => this.#world.machines.get(id)!.isRunning);
  }

  /** Simulated nodes report no CPU time, since their engines take none in virtual time. */
  readonly readCounters = (): Promise<NodeCounters> => {
    return Promise.all(this.listRunning().map((node) => this.read(node)));
  };

  async read(node: string): Promise<ActivityReport> {
    return { activity: this.#nodes.get(node)!.getActivity()!, unreached: [] };
  }
}
