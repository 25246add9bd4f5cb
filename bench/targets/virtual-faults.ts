// The faults of a simulated benchmark. They begin and end as they do on processes, and a process
// that ends breaks its connections.

import type { Ring } from "../../cluster/ring/ring.ts";
import type { SimulatedConnections } from "../../cluster/simulation/world/connections.ts";
import { beginFault, revertFault } from "../../cluster/simulation/world/fault-injector.ts";
import type { SimulatedFault } from "../../cluster/simulation/world/faults.ts";
import type { World } from "../../cluster/simulation/world/world.ts";
import { sleep, type Timer } from "../measure/time/timer.ts";
import type { RunFault } from "../plan/planned-run.ts";
import type { RecoveryRecorder } from "./recovery-recorder.ts";
import { createUnsupportedFaultError } from "./run-target.ts";
import { ScheduledFaults } from "./scheduled-faults.ts";

/** Longer than any load. */
const UNTIL_RECOVERY_MS = 1e8;
/** Restarted nodes open their stores, and the others notice them, well within this time. */
const RECOVERY_MS = 2000;

export interface VirtualCluster {
  readonly world: World;
  readonly ring: Ring;
  readonly connections: SimulatedConnections;
  readonly timer: Timer;
  readonly recorder: RecoveryRecorder;
}

export class VirtualFaults extends ScheduledFaults {
  readonly #cluster: VirtualCluster;
  readonly #active = new Set<SimulatedFault>();
  #hasInjected = false;

  constructor(cluster: VirtualCluster) {
    super(cluster.timer);
    this.#cluster = cluster;
  }

  /** Ends all faults, so that every replica can be checked for lost writes. */
  async recover(): Promise<void> {
    await Promise.all([this.end(), this.#cluster.recorder.end()]);
    if (this.failures.length > 0) throw this.failures[0];
    for (const fault of this.#active) this.#revert(fault);
    if (this.#hasInjected) await sleep(this.#cluster.timer, RECOVERY_MS * 1e6);
  }

  protected async inject(planned: RunFault): Promise<void> {
    const { world, ring, connections, recorder, timer } = this.#cluster;
    const { kind, of, forMs } = planned;
    const named = ring.nodes.filter(({ id, dc }) => of.includes(id) || of.includes(dc));
    const nodes = named.map(({ id }) => id);
    const faults = toSimulatedFaults({ ...planned, atMs: world.nowMs }, nodes);
    this.#hasInjected = true;
    const endOutage = kind === "slow" ? undefined : recorder.beginOutage(kind, nodes);
    for (const fault of faults) {
      this.#active.add(fault);
      beginFault(world, fault);
    }
    for (const node of nodes) {
      const machine = world.machines.get(node)!;
      while (machine.isStopping && world.errors.length === 0) await sleep(timer, 1e6);
      if (!machine.isRunning) connections.breakAll(node);
    }
    const restartsAtOnce = kind === "restart" || kind === "disk-loss";
    if (forMs === undefined && !restartsAtOnce) return;
    this.schedule(forMs ?? 0, async () => {
      // A pause ends by itself. Reverting it would also end other pauses that share its links.
      for (const fault of faults) {
        if (kind === "pause") this.#active.delete(fault);
        else this.#revert(fault);
      }
      endOutage?.();
    });
  }

  #revert(fault: SimulatedFault): void {
    this.#active.delete(fault);
    revertFault(this.#cluster.world, fault);
  }
}

function toSimulatedFaults(fault: RunFault, nodes: readonly string[]): SimulatedFault[] {
  const { kind, atMs, forMs = UNTIL_RECOVERY_MS, factor = 10 } = fault;
  switch (kind) {
    case "kill":
    case "restart":
    case "disk-loss":
      return nodes.map((node) => ({ kind, atMs, forMs, node }));
    case "dc-loss":
      return nodes.map((node) => ({ kind: "kill", atMs, forMs, node }));
    case "pause":
      return nodes.map((node) => ({ kind: "clog-node", atMs, forMs, node }));
    case "slow":
      return nodes.map((node) => ({ kind: "slow-node", atMs, forMs, node, factor }));
    case "partition":
      return [{ kind: "partition", atMs, forMs, group: nodes }];
    default:
      throw createUnsupportedFaultError(fault, "sim");
  }
}
