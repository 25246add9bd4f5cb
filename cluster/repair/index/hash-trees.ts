// Each partition has a hash tree, which two replicas compare first. It works like a Merkle tree,
// with sums instead of hashes of hashes. A leaf covers a range of positions and holds the sum of
// the hashes of its keys, modulo 2^48; a node further up holds the sum of its leaves, and is only
// computed on demand. A million keys have 2^16 leaves, which are summed faster than a message is
// sent.
//
// Every change of the key index changes one leaf. A tree is built from the key index when there is
// none yet, or when it has become too small:
//  1. An empty tree is created in addition to the old one, and a scan of the partition begins in
//     the same event-loop tick.
//  2. The scan adds the keys that existed at that moment, and every later change is applied to both
//     trees. The order does not matter for a sum.
//  3. When there are too many keys for its leaves, the build begins again with sixteen times as
//     many leaves, which adds a fifteenth to the work. Finally the tree is shrunk to the size that
//     suits its key count.
//
// Representing a set by the sum of its hashes is known as incremental hashing (Bellare, Micciancio:
// "A New Paradigm for Collision-Free Hashing", EUROCRYPT 1997). With 48 bits it detects accidental
// differences, but does not resist an attacker.
//
// Invariants:
//  I1. The partitions cover all positions, each once.
//  I2. A tree that is visible to callers matches the key index at every moment.

import assert from "node:assert";
import { EngineError } from "../../../engines/errors.ts";
import { SoleTask } from "../../periodic.ts";
import { RING_POSITIONS } from "../../ring/position.ts";
import type { Runtime } from "../../runtime.ts";
import { NO_HASH } from "../../versioning/codec.ts";
import { pause } from "../pacing.ts";
import { type KeyHashIndex, LEVEL_MAX, type Partition } from "./key-index.ts";

/** Keys per leaf: the target, and the limits beyond which the tree is resized. */
const LEAF_KEYS = 16;
const FULL_LEAF_KEYS = 32;
const SPARSE_LEAF_KEYS = 2;

const GROWTH_LEVELS = 4;
const RETRY_MS = 1000;

export class HashTree {
  readonly partition: Partition;
  /** The tree has 2^level leaves. */
  readonly level: number;
  #keys = 0;
  readonly #sums: Float64Array;

  constructor(partition: Partition, level: number) {
    assert(level >= 0 && level <= LEVEL_MAX, "a hash tree's level must be from 0 to LEVEL_MAX");
    this.partition = partition;
    this.level = level;
    this.#sums = new Float64Array(2 ** level);
  }

  /** Restores a tree that was saved. */
  static restore(partition: Partition, keys: number, sums: Float64Array): HashTree {
    const tree = new HashTree(partition, Math.log2(sums.length));
    tree.#keys = keys;
    tree.#sums.set(sums);
    return tree;
  }

  get keys(): number {
    return this.#keys;
  }

  /** Whether the tree needs more leaves, which only a scan of the keys can fill. */
  get isFull(): boolean {
    return this.level < LEVEL_MAX && this.#keys > FULL_LEAF_KEYS * this.#sums.length;
  }

  get isSparse(): boolean {
    return this.level > 0 && this.#keys < SPARSE_LEAF_KEYS * this.#sums.length;
  }

  /** Replaces the hash of a key; NO_HASH means that the key is absent. */
  change(position: number, before: number, after: number): void {
    const { partition } = this;
    const leaf = partition.nodeOf(partition.offsetOf(position), this.level);
    if (before === NO_HASH) this.#keys++;
    if (after === NO_HASH) this.#keys--;
    this.#sums[leaf] = addHash(subtractHash(this.#sums[leaf]!, before), after);
  }

  /** The sum of a node at a level from 0, the root, to `level`, the leaves. */
  sumOf(level: number, node: number): number {
    assert(level <= this.level && node < 2 ** level, "the hash tree node must exist");
    const width = 2 ** (this.level - level);
    let sum = 0;
    for (let leaf = node * width; leaf < (node + 1) * width; leaf++) {
      sum = addHash(sum, this.#sums[leaf]!);
    }
    return sum;
  }

  leaf(leaf: number): number {
    return this.#sums[leaf]!;
  }

  /** Returns the level at which a leaf has at most about LEAF_KEYS keys. */
  static levelFor(keys: number): number {
    return Math.min(LEVEL_MAX, Math.max(0, Math.ceil(Math.log2(Math.max(1, keys / LEAF_KEYS)))));
  }

  /** Returns this tree, or a copy with fewer leaves if that suits the key count better. */
  fitted(): HashTree {
    const level = HashTree.levelFor(this.#keys);
    if (level >= this.level) return this;
    const smaller = new HashTree(this.partition, level);
    smaller.#keys = this.#keys;
    for (let leaf = 0; leaf < 2 ** level; leaf++) smaller.#sums[leaf] = this.sumOf(level, leaf);
    return smaller;
  }
}

/** A partition with its tree. */
interface Slot {
  readonly partition: Partition;
  /** Undefined until the first tree is built. */
  tree: HashTree | undefined;
  /** The replacement tree, while it is being built. */
  growing: HashTree | undefined;
  /** Whether the slot is queued for a tree build. */
  isWaiting: boolean;
  /** The number of writes to the partition since this ring was adopted. */
  puts: number;
}

export interface PartitionTreesParts {
  readonly runtime: Runtime;
  readonly index: KeyHashIndex;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

export class PartitionTrees {
  readonly #parts: PartitionTreesParts;
  /** Slots in the order of `#ends`. */
  #slots: Slot[] = [];
  #ends = new Uint32Array(0);
  /** Slots that need a tree or a larger one; they are built one after the other. */
  readonly #waiting: Slot[] = [];
  readonly #building: SoleTask;
  #isStopped = false;
  /** Whether the key index is complete. No tree is built until it is. */
  #isOpen = false;

  constructor(parts: PartitionTreesParts, partitions: readonly Partition[]) {
    this.#parts = parts;
    this.#building = new SoleTask(parts.watch);
    this.setPartitions(partitions);
  }

  get partitions(): Partition[] {
    return this.#slots.map(({ partition }) => partition);
  }

  findPartition(position: number): Partition {
    return this.#findSlot(position).partition;
  }

  /** Returns the number of writes to the partition since this ring was adopted. */
  getPutCount({ to }: Partition): number {
    return this.#findSlot(to).puts;
  }

  has(partition: Partition): boolean {
    return this.#findSlot(partition.to).partition.isSame(partition);
  }

  /** Returns undefined if there is no such partition, or its tree is not built yet. */
  getTree(partition: Partition): HashTree | undefined {
    return this.has(partition) ? this.#findSlot(partition.to).tree : undefined;
  }

  /** All trees; undefined when one is not built yet. */
  trees(): HashTree[] | undefined {
    const trees = this.#slots.flatMap(({ tree }) => tree ?? []);
    return trees.length === this.#slots.length ? trees : undefined;
  }

  /** The number of keys in all partitions whose tree is built. */
  get keys(): number {
    return this.#slots.reduce((sum, { tree }) => sum + (tree?.keys ?? 0), 0);
  }

  /** Adopts the partitions of another ring. Trees of partitions that stay the same are kept. */
  setPartitions(partitions: readonly Partition[]): void {
    const old = new Map(this.#slots.map((slot) => [slot.partition.to, slot]));
    for (const slot of this.#slots) slot.growing = undefined;
    this.#waiting.length = 0;
    this.#slots = [...partitions]
      .sort((a, b) => a.to - b.to)
      .map((partition) => {
        const kept = old.get(partition.to);
        const tree = kept?.partition.isSame(partition) === true ? kept.tree : undefined;
        return { partition, tree, growing: undefined, isWaiting: false, puts: 0 };
      });
    let positions = 0;
    this.#slots.forEach(({ partition }, i) => {
      const before = this.#slots.at(i - 1)!.partition;
      assert(partition.after === before.to, `I1: ${before} and ${partition} must be adjacent`);
      positions += partition.size;
    });
    assert(positions === RING_POSITIONS, "I1: the partitions must cover every position once");
    this.#ends = Uint32Array.from(this.#slots, ({ partition }) => partition.to);
    for (const slot of this.#slots) if (slot.tree === undefined) this.#enqueueBuild(slot);
  }

  /** Called once the key index is complete. `saved` are the trees of the last process. */
  open(saved: readonly HashTree[] = []): void {
    for (const tree of saved) {
      const slot = this.#findSlot(tree.partition.to);
      if (!slot.partition.isSame(tree.partition)) continue;
      slot.tree = tree;
      slot.isWaiting = tree.isFull;
    }
    // A saved tree needs no scan of its partition.
    this.#waiting.push(...this.#waiting.splice(0).filter((slot) => slot.isWaiting));
    this.#isOpen = true;
    this.#startBuilding();
  }

  /** Called when the key index is no longer complete, which invalidates all trees. */
  close(): void {
    this.#isOpen = false;
    for (const slot of this.#slots) {
      slot.tree = undefined;
      slot.growing = undefined;
      this.#enqueueBuild(slot);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Must be called in the same tick in which the key index changes. NO_HASH means an absent key.
   */
  change(position: number, before: number, after: number): void {
    const slot = this.#findSlot(position);
    const { tree, growing } = slot;
    if (after !== NO_HASH) slot.puts++;
    // Two bugs planted to test the simulator: a tree that is being built misses the change, and
    // a replaced hash stays in its leaf's sum.
    if (growing !== undefined && !this.#isPlanted("entropy-growth-forgets")) {
      growing.change(position, before, after);
    }
    if (tree === undefined) return;
    const keepsOldHash = after !== NO_HASH && this.#isPlanted("entropy-adds-only");
    tree.change(position, before, keepsOldHash ? addHash(before, after) : after);
    if (tree.isFull) this.#enqueueBuild(slot);
    else if (tree.isSparse) slot.tree = tree.fitted();
  }

  #isPlanted(bug: string): boolean {
    return this.#parts.runtime.probes.isPlanted(bug);
  }

  /** Searches like Ring.lookup: finds the first end at or after the position, wrapping around. */
  #findSlot(position: number): Slot {
    const ends = this.#ends;
    let low = 0;
    let high = ends.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (ends[middle]! < position) low = middle + 1;
      else high = middle;
    }
    return this.#slots[low === ends.length ? 0 : low]!;
  }

  #enqueueBuild(slot: Slot): void {
    if (slot.isWaiting) return;
    slot.isWaiting = true;
    this.#waiting.push(slot);
    this.#startBuilding();
  }

  #startBuilding(): void {
    if (this.#isOpen && this.#waiting.length > 0) this.#building.runIfIdle(() => this.#buildAll());
  }

  async #buildAll(): Promise<void> {
    const { runtime } = this.#parts;
    while (!this.#isStopped && this.#isOpen) {
      const slot = this.#waiting[0];
      if (slot === undefined) return;
      try {
        await this.#build(slot);
      } catch (error) {
        slot.growing = undefined;
        if (!(error instanceof EngineError)) throw error;
        runtime.probes.mark("a tree could not be made");
        await pause(runtime, RETRY_MS);
      }
    }
  }

  async #build(slot: Slot): Promise<void> {
    const { index } = this.#parts;
    let level = HashTree.levelFor(slot.tree?.keys ?? 0);
    for (;;) {
      for (let pending = index.settled(); pending !== undefined; pending = index.settled())
        await pending;
      const tree = new HashTree(slot.partition, level);
      slot.growing = tree;
      let hasCapacity = true;
      await index.visit(slot.partition, [slot.partition.all], ({ position, hash }) => {
        if (this.#isStopped) slot.growing = undefined;
        if (slot.growing !== tree) return false;
        tree.change(position, NO_HASH, hash);
        hasCapacity = !tree.isFull;
        return hasCapacity;
      });
      // Another ring was adopted, or the index is no longer complete.
      if (slot.growing !== tree) return;
      if (hasCapacity) {
        slot.tree = tree.fitted();
        break;
      }
      level = Math.min(LEVEL_MAX, level + GROWTH_LEVELS);
    }
    slot.growing = undefined;
    slot.isWaiting = false;
    assert(this.#waiting.shift() === slot, "hash trees must be built in queue order");
  }
}

/** Hashes and their sums are below this bound, so that a double holds them exactly. */
const HASH_BOUND = 2 ** 48;

/** Returns the sum modulo 2^48. */
export function addHash(sum: number, hash: number): number {
  const total = sum + hash;
  return total < HASH_BOUND ? total : total - HASH_BOUND;
}

/** Returns the difference modulo 2^48. */
export function subtractHash(sum: number, hash: number): number {
  const rest = sum - hash;
  return rest < 0 ? rest + HASH_BOUND : rest;
}
