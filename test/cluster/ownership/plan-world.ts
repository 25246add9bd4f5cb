// A simulated cluster whose nodes only agree on the ring ownership (the "plan"), while faults are
// injected and simulated operators request ring changes.

import { ClusterError } from "../../../cluster/errors.ts";
import {
  encodeOwnership,
  foundingOwnership,
  listChangeMembers,
  type Ownership,
} from "../../../cluster/ownership/ownership.ts";
import type { Steward } from "../../../cluster/ownership/steward.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import type { RingStrategy } from "../../../cluster/ring/strategy.ts";
import type { NodeId } from "../../../cluster/runtime.ts";
import { drawFaults } from "../../../cluster/simulation/world/nemesis.ts";
import { drawNodes, loadEngines, openStore } from "../../../cluster/simulation/world/stores.ts";
import { World } from "../../../cluster/simulation/world/world.ts";
import { Random } from "../../../workloads/random.ts";
import { PlanProcess } from "./plan-process.ts";

const FAULT_KINDS = [
  ...(["flaky", "partition", "one-way", "clog", "slow-node"] as const),
  ...(["kill", "power-loss", "blackout", "full-disk"] as const),
];
const QUIET_MS = 30_000;
/** The pause between the end of the faults and the final ring change, which must succeed. */
const RECOVERY_MS = 5000;
const FINAL_CHANGE_ATTEMPTS = 12;
const NODES = 6;
const RULES = { replicas: { dc: 3 } };

export interface PlanChaosResult {
  readonly violations: readonly string[];
  /** The number of ring changes that were committed. */
  readonly changes: number;
  readonly abandoned: number;
  /** The number of rejected requests, by error code. */
  readonly refused: Readonly<Record<string, number>>;
  /** How often each coverage probe was reached, by label. */
  readonly marks: Readonly<Record<string, number>>;
}

/** Checks invariants across all nodes. `adopted` is called whenever a node adopts an ownership. */
class OwnershipChecker {
  readonly violations: string[] = [];
  readonly #encodedByEpoch = new Map<number, string>();
  /** The last ownership that each node adopted on its current disk. */
  readonly #last = new Map<NodeId, Ownership>();
  /** The highest epoch that each node has ever adopted, on any disk. */
  readonly #newest = new Map<NodeId, number>();

  onDiskLost(node: NodeId): void {
    this.#last.delete(node);
  }

  adopted(node: NodeId, ownership: Ownership): void {
    const { epoch, step } = ownership;
    const text = encodeOwnership(ownership);
    const known = this.#encodedByEpoch.get(epoch);
    if (known === undefined) this.#encodedByEpoch.set(epoch, text);
    else if (known !== text) this.violations.push(`epoch ${epoch} has two different values`);
    const before = this.#last.get(node);
    if (before !== undefined && before.epoch > epoch) {
      this.violations.push(`${node} regressed from epoch ${before.epoch} to ${epoch}`);
    }
    this.#last.set(node, ownership);
    this.#newest.set(node, Math.max(epoch, this.#newest.get(node) ?? 0));
    const isEnd = step === "stable" && epoch > 1 && this.#wasSwitch(epoch - 1);
    if (isEnd) this.#checkAllMembersAdopted(epoch - 1);
  }

  #wasSwitch(epoch: number): boolean {
    return this.#encodedByEpoch.get(epoch)?.includes('"step":"switch"') === true;
  }

  /**
   * Checks that every member adopted the `switch` step before it ended. Otherwise a member could
   * still serve reads with an ownership that is two epochs old.
   */
  #checkAllMembersAdopted(epoch: number): void {
    const members = this.#members.get(epoch) ?? [];
    for (const node of members) {
      const known = this.#newest.get(node) ?? 0;
      if (known < epoch)
        this.violations.push(`step ${epoch} ended while ${node} was still at epoch ${known}`);
    }
  }

  readonly #members = new Map<number, readonly NodeId[]>();

  /** Records the members that must adopt this ownership's epoch. */
  proposed(ownership: Ownership): void {
    this.#members.set(ownership.epoch, listChangeMembers(ownership));
  }
}

/**
 * Runs six nodes, of which the first three found the cluster; one node may lose its disk. Operators
 * replace members, and every member is a voter, so one change can replace all voters.
 */
export async function runPlanChaos(
  seed: number,
  chaosMs: number,
  planted?: string,
): Promise<PlanChaosResult> {
  const random = new Random(seed);
  const drawn = drawNodes(random.split("nodes"), NODES);
  const ids = drawn.map(({ id }) => id);
  const modules = await loadEngines(drawn);
  const ringNodes: RingNode[] = ids.map((id) => ({ id, capacity: 1, rack: id, dc: "dc" }));
  const strategy = fixedPartitions(16);
  const founders = ringNodes.slice(0, 3);
  const { ring } = plan(undefined, founders, RULES, strategy, random.split("ring"));
  const founding = foundingOwnership("test", ring, ids.slice(0, 3));
  const faults = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs,
    kinds: FAULT_KINDS,
    deadMax: 2,
    everyMs: 800,
  });
  const loss = drawLoss(random.split("loss"), ids, chaosMs);
  if (loss !== undefined) faults.push(loss);
  const checker = new OwnershipChecker();
  const processes = new Map<NodeId, PlanProcess>();
  const world = new World({
    random,
    nodes: ids,
    faults,
    planted,
    boot: (runtime, watch) => {
      if (runtime.nodeId === loss?.node && world.nowMs >= loss.atMs) checker.onDiskLost(loss.node);
      const isFounder = ids.indexOf(runtime.nodeId) < 3;
      const process = new PlanProcess(runtime, watch, {
        founding: isFounder ? founding : undefined,
        seeds: ids.slice(0, 3),
        openEngine: () => openStore(modules.get(runtime.nodeId)!, runtime, watch),
        adopted: (ownership) => {
          checker.proposed(ownership);
          checker.adopted(runtime.nodeId, ownership);
        },
        isUp: (node) => world.machines.get(node)!.isRunning,
      });
      processes.set(runtime.nodeId, process);
      return process;
    },
  });
  const operators = new Operators({ world, ids, ringNodes, strategy, random, chaosMs }, processes);
  const failures: unknown[] = [];
  const scheduleAt = (atMs: number, work: () => Promise<void>): void => {
    world.scheduler.schedule(atMs * 1000, () => {
      void work().catch((error) => failures.push(error));
    });
  };
  for (const name of ["first", "second"]) scheduleAt(0, () => operators.work(name));
  scheduleAt(chaosMs + RECOVERY_MS, () => operators.requestFinalChange());
  await world.run(chaosMs, QUIET_MS);
  if (failures.length > 0) throw failures[0];
  const violations = [...checker.violations, ...world.errors.map(({ message }) => message)];
  if (!operators.isFinalChangeDone)
    violations.push("no ring change could be started after the faults ended");
  violations.push(...checkConvergence(ids, processes));
  return { violations, ...operators.getCounts(), marks: world.probes.marks() };
}

/** Checks that the last ring change has finished, and that all its members have adopted it. */
function checkConvergence(
  ids: readonly NodeId[],
  processes: ReadonlyMap<NodeId, PlanProcess>,
): string[] {
  const violations: string[] = [];
  const finalOwnerships = ids.map((id) => processes.get(id)!.follower.current);
  const newest = finalOwnerships.reduce((a, b) => ((b?.epoch ?? 0) > (a?.epoch ?? 0) ? b : a))!;
  if (newest.step !== "stable")
    violations.push(`the ring change at epoch ${newest.epoch} never finished`);
  for (const node of newest.ring.nodes) {
    const { epoch = 0 } = processes.get(node.id)!.follower.current ?? {};
    if (epoch !== newest.epoch)
      violations.push(`${node.id} ended at epoch ${epoch}, expected ${newest.epoch}`);
  }
  return violations;
}

/** Returns a disk-loss fault for half of the seeds. */
function drawLoss(random: Random, ids: readonly NodeId[], chaosMs: number) {
  if (random.nextBelow(2) === 0) return undefined;
  const node = ids[random.nextBelow(ids.length)]!;
  const atMs = 1 + random.nextBelow(chaosMs - 500);
  return { kind: "disk-loss", node, atMs, forMs: 300 } as const;
}

interface OperatorOptions {
  readonly world: World;
  readonly ids: readonly NodeId[];
  readonly ringNodes: readonly RingNode[];
  readonly strategy: RingStrategy;
  readonly random: Random;
  readonly chaosMs: number;
}

/**
 * Simulated operators, who request a new set of members from a random node, or abandon a change.
 * They call the node's Steward, the component that drives ring changes.
 */
class Operators {
  readonly #options: OperatorOptions;
  readonly #processes: ReadonlyMap<NodeId, PlanProcess>;
  readonly #refused: Record<string, number> = {};
  #changes = 0;
  #abandoned = 0;
  isFinalChangeDone = false;

  constructor(parts: OperatorOptions, processes: ReadonlyMap<NodeId, PlanProcess>) {
    this.#options = parts;
    this.#processes = processes;
  }

  getCounts(): Omit<PlanChaosResult, "violations" | "marks"> {
    return { changes: this.#changes, abandoned: this.#abandoned, refused: this.#refused };
  }

  async work(name: string): Promise<void> {
    const { world, ids, random, chaosMs } = this.#options;
    const rng = random.split(name);
    for (;;) {
      await sleep(world, 300 + rng.nextBelow(2500));
      if (world.nowMs > chaosMs) return;
      const steward = this.#processes.get(ids[rng.nextBelow(ids.length)]!)?.steward;
      if (steward === undefined) continue;
      // The process may die before it responds, so the operator stops waiting after a timeout.
      await Promise.race([this.#sendRequest(steward, rng), sleep(world, 6000)]);
    }
  }

  /** Requests one more change after all faults have ended. Some node must accept it soon. */
  async requestFinalChange(): Promise<void> {
    const { world, ids, random } = this.#options;
    const rng = random.split("last");
    for (let i = 0; i < FINAL_CHANGE_ATTEMPTS && !this.isFinalChangeDone; i++) {
      const steward = this.#processes.get(ids[i % ids.length]!)?.steward;
      const before = this.#changes;
      if (steward !== undefined) await this.#sendRequest(steward, rng, false);
      this.isFinalChangeDone = this.#changes > before;
      await sleep(world, 1000);
    }
  }

  async #sendRequest(steward: Steward, rng: Random, mayAbandon = true): Promise<void> {
    const { ringNodes, strategy } = this.#options;
    const isAbandon = mayAbandon && rng.nextBelow(4) === 0;
    const memberCount = 3 + rng.nextBelow(3);
    const first = rng.nextBelow(NODES);
    const nodes = Array.from({ length: memberCount }, (_, i) => ringNodes[(first + i) % NODES]!);
    try {
      if (isAbandon) {
        await steward.abandon();
        this.#abandoned++;
        return;
      }
      await steward.begin((current) => {
        const { ring } = plan(current.ring, nodes, RULES, strategy, rng);
        return { ring, voters: ring.nodes.map(({ id }) => id), gone: [] };
      });
      this.#changes++;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.#refused[error.code] = (this.#refused[error.code] ?? 0) + 1;
    }
  }
}

function sleep(world: World, ms: number): Promise<void> {
  return new Promise((resolve) => world.scheduler.schedule(ms * 1000, resolve));
}
