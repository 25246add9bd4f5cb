// Checks that the key index and the hash trees of each node match its records, after each start and
// at the end of a run. Clients cannot see a wrong index, and later writes or a rebuild may hide it.

import { EngineError } from "../../../engines/errors.ts";
import type { Verdict } from "../../checking/history.ts";
import type { ClusterNode } from "../../node.ts";
import { addHash } from "../../repair/index/hash-trees.ts";
import type { KeyspaceRepair } from "../../repair/keyspace-repair.ts";
import { positionOf } from "../../ring/position.ts";
import type { NodeId } from "../../runtime.ts";
import { computeVersionsHash, NO_HASH } from "../../versioning/codec.ts";
import { listPlannedKeys } from "../cluster/cluster-run.ts";
import type { ClusterExtension } from "../cluster/machines.ts";
import type { ClusterPlan } from "../cluster/plan.ts";
import type { World } from "../world/world.ts";
import { type Claim, checkScenarioClaims } from "./claims.ts";

export class IndexChecker implements ClusterExtension {
  readonly standBy = [];
  readonly parts = {};
  readonly #keys: readonly string[];
  readonly #claims: Claim[] = [];
  readonly #checks: Promise<void>[] = [];
  #world!: World;
  #nodes!: ReadonlyMap<NodeId, ClusterNode>;

  constructor({ operations }: ClusterPlan) {
    this.#keys = listPlannedKeys(operations);
  }

  begin(world: World, nodes: ReadonlyMap<NodeId, ClusterNode>): void {
    this.#world = world;
    this.#nodes = nodes;
  }

  onEvent(): void {}

  /** The check is an event of its own, so that no write comes between its reads. */
  onStarted(id: NodeId): void {
    this.#world.scheduler.schedule(0, () => void this.#checks.push(this.#check(id)));
  }

  /** `operations` counts the checks of an index that was ready, and whose store could be read. */
  async finish(): Promise<Verdict> {
    await Promise.all([...this.#checks, ...[...this.#nodes.keys()].map((id) => this.#check(id))]);
    return checkScenarioClaims("index", this.#claims.length, this.#claims);
  }

  async #check(id: NodeId): Promise<void> {
    const node = this.#nodes.get(id)!;
    const { isRunning, isStopping } = this.#world.machines.get(id)!;
    for (const repair of isRunning && !isStopping ? node.keyspaceRepairs : []) {
      if (!repair.index.isReady || repair.index.waitUntilVisible() !== undefined) continue;
      try {
        const wrong = await listWrongParts(node, repair, this.#keys);
        const message = `at ${this.#world.nowMs} ms, ${wrong[0]} on ${id} does not match the data`;
        this.#claims.push({ holds: wrong.length === 0, message });
      } catch (error) {
        if (!(error instanceof EngineError)) throw error;
      }
    }
  }
}

async function listWrongParts(
  node: ClusterNode,
  { name, index }: KeyspaceRepair,
  keys: Iterable<string>,
): Promise<string[]> {
  const wrong: string[] = [];
  const sums = new Map(index.partitions.map((partition) => [partition, 0]));
  for (const text of keys) {
    const key = Buffer.from(text);
    const versions = await node.held(name, key);
    const hash = versions === undefined ? NO_HASH : computeVersionsHash(key, versions);
    if (hash !== (await index.hashOf(key))) wrong.push(`the index entry of ${text}`);
    const partition = index.partitionOf(positionOf(key));
    sums.set(partition, addHash(sums.get(partition)!, hash));
  }
  for (const [partition, sum] of sums) {
    const tree = index.treeOf(partition);
    if (tree !== undefined && tree.sumOf(0, 0) !== sum) wrong.push(`the tree of ${partition}`);
  }
  return wrong;
}
