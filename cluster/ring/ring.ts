// The consistent-hash ring assigns positions from 0 to 2^32 - 1 to nodes. A vnode ends at its
// token, inclusive, and starts after the previous token; the first vnode also has the positions
// after the last token. In other words, tokens are points on a circle, and a key belongs to the
// next point clockwise. Equal partitions are evenly spaced tokens.
//
//  I1. Tokens are strictly ascending, so each position belongs to exactly one vnode.
//  I2. Each vnode has one owner, an index into `nodes`, which are sorted by id.
//  I3. A ring is immutable; each epoch has its own.

import assert from "node:assert";
import { hashKey } from "../../engines/storage/record.ts";
import type { NodeId } from "../runtime.ts";

/** The strategy that placed the tokens. */
export type StrategyName = "fixed-partitions" | "random-tokens";

interface RingFields {
  /** The version number of the ring: a positive integer that grows with each change. */
  readonly epoch: number;
  readonly strategy: StrategyName;
  readonly nodes: readonly RingNode[];
  readonly tokens: Uint32Array;
  /** The owner of each vnode, as an index into `nodes` sorted by id. */
  readonly owners: Uint16Array;
}

export class Ring implements RingFields {
  readonly epoch: number;
  readonly strategy: StrategyName;
  readonly nodes: readonly RingNode[];
  readonly tokens: Uint32Array;
  readonly owners: Uint16Array;
  /** A lookup table: for each prefix of leading position bits, the number of tokens before it. */
  readonly #tokensBefore: Uint32Array;
  readonly #bucketShift: number;

  /** @throws RingError `RING_NODES` */
  constructor(fields: RingFields) {
    const { epoch, strategy, nodes, tokens, owners } = fields;
    assert(Number.isSafeInteger(epoch) && epoch >= 1, "the epoch must be a positive integer");
    assert(
      tokens.length > 0 && tokens.length === owners.length,
      "I2: each vnode must have one owner",
    );
    this.epoch = epoch;
    this.strategy = strategy;
    this.nodes = checkNodes(nodes);
    this.tokens = tokens.slice();
    this.owners = owners.slice();
    for (let vnode = 0; vnode < tokens.length; vnode++) {
      assert(vnode === 0 || tokens[vnode]! > tokens[vnode - 1]!, "I1: tokens must be ascending");
      assert(owners[vnode]! < nodes.length, "I2: owner index is out of range");
    }
    const bits = Math.min(20, Math.max(1, Math.ceil(Math.log2(tokens.length))));
    this.#bucketShift = 32 - bits;
    this.#tokensBefore = new Uint32Array(2 ** bits + 1);
    let vnode = 0;
    for (let bucket = 0; bucket <= 2 ** bits; bucket++) {
      while (vnode < tokens.length && tokens[vnode]! < bucket * 2 ** this.#bucketShift) vnode++;
      this.#tokensBefore[bucket] = vnode;
    }
  }

  /** Returns the vnode of a position, from 0 to `tokens.length` - 1. */
  lookup(position: number): number {
    assert(position >>> 0 === position, "a position must be an integer from 0 to 2^32 - 1");
    const { tokens } = this;
    const bucket = position >>> this.#bucketShift;
    let low = this.#tokensBefore[bucket]!;
    let high = this.#tokensBefore[bucket + 1]!;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (tokens[middle]! < position) low = middle + 1;
      else high = middle;
    }
    return low === tokens.length ? 0 : low;
  }

  ownerOf(vnode: number): RingNode {
    return this.nodes[this.owners[vnode]!]!;
  }

  /** Returns the number of positions in a vnode, from 1 to 2^32. */
  sizeOf(vnode: number): number {
    const last = this.tokens.length - 1;
    if (vnode > 0) return this.tokens[vnode]! - this.tokens[vnode - 1]!;
    return this.tokens[0]! - this.tokens[last]! + RING_POSITIONS;
  }
}

// The code below describes the nodes that may hold partitions, and the replication rules.

export interface RingNode {
  readonly id: NodeId;
  /** The node's relative share of the ring: above 0, in any unit. */
  readonly capacity: number;
  /** Nodes in one rack may fail together. Racks of different data centres always differ. */
  readonly rack: string;
  readonly dc: string;
}

/** The number of replicas by data centre. Other data centres have none. */
export type ReplicationRule = Readonly<Record<string, number>>;

export interface PlacementRules {
  readonly replicas: ReplicationRule;
  /**
   * The number of consecutive vnodes that should be in different racks, by data centre. Default:
   * the number of replicas, or of racks if that is lower.
   */
  readonly racksApart?: ReplicationRule;
}

const NODES_MAX = 0xffff;
const REPLICAS_MAX = 32;

/** Returns the nodes sorted by id. @throws RingError `RING_NODES` */
export function checkNodes(nodes: readonly RingNode[]): readonly RingNode[] {
  if (nodes.length === 0 || nodes.length > NODES_MAX) {
    throw createNodesError(`a ring must have 1 to ${NODES_MAX} nodes, got ${nodes.length}`);
  }
  const ids = new Set<NodeId>();
  for (const { id, capacity, rack, dc } of nodes) {
    if (typeof id !== "string" || id === "")
      throw createNodesError("every node must have a non-empty id");
    if (ids.has(id)) throw createNodesError(`duplicate node id ${id}; node ids must be unique`);
    ids.add(id);
    if (typeof capacity !== "number" || !(capacity > 0 && capacity < Number.POSITIVE_INFINITY)) {
      throw createNodesError(
        `the capacity of node ${id} must be a finite number above 0, got ${capacity}`,
      );
    }
    for (const [field, name] of Object.entries({ rack, dc })) {
      if (typeof name !== "string" || name === "")
        throw createNodesError(`node ${id} must have a non-empty ${field}`);
    }
  }
  const plain = nodes.map(({ id, capacity, rack, dc }) => ({ id, capacity, rack, dc }));
  // Compare UTF-16 code units, which, unlike a locale, gives the same order on every machine.
  return plain.sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** Like `checkRule`, but also requires at least one replica. @throws RingError `RING_RULES` */
export function checkReplicas(rule: ReplicationRule): void {
  checkRule(rule);
  if (Object.values(rule).some((replicas) => replicas > 0)) return;
  const message =
    "the replication rule has no replicas; set at least one replica in one data centre";
  throw new RingError("RING_RULES", message);
}

/** @throws RingError `RING_RULES` */
export function checkRule(rule: ReplicationRule): void {
  if (typeof rule !== "object" || rule === null) {
    throw new RingError(
      "RING_RULES",
      "a replication rule must be an object that maps data centres to replica counts",
    );
  }
  for (const [dc, replicas] of Object.entries(rule)) {
    if (Number.isInteger(replicas) && replicas >= 0 && replicas <= REPLICAS_MAX) continue;
    const message =
      `invalid count ${replicas} for data centre ${dc}: use an ` +
      `integer from 0 to ${REPLICAS_MAX}`;
    throw new RingError("RING_RULES", message);
  }
}

function createNodesError(message: string): RingError {
  return new RingError("RING_NODES", message);
}

// The code below maps keys to positions on the ring.

/** The number of positions. They run from 0 to this value minus 1, and wrap around. */
export const RING_POSITIONS = 2 ** 32;

/**
 * Returns the position of a key, from 0 to 2^32 - 1: the engines' hash of the key, mixed once more.
 * Without the mixing, all keys of a partition would share the leading bits of that hash, and so
 * would fall into the same Bloom filter blocks and the same index buckets. The mixer is lowbias32
 * (C. Wellons), which is invertible: two keys share a position only if they share a hash.
 */
export function positionOf(key: Uint8Array): number {
  assert(key instanceof Uint8Array, "a key must be a Uint8Array; encode strings with TextEncoder");
  let bits = hashKey(key);
  bits = Math.imul(bits ^ (bits >>> 16), 0x7feb352d);
  bits = Math.imul(bits ^ (bits >>> 15), 0x846ca68b);
  return (bits ^ (bits >>> 16)) >>> 0;
}

// The code below serialises a ring as one JSON document. Equal rings give identical text on every
// machine, so that the texts can be compared and hashed. Owners are indices into the nodes, which
// are sorted by id.

const FORMAT = 1;
const STRATEGIES: readonly StrategyName[] = ["fixed-partitions", "random-tokens"];

export function encodeRing(ring: Ring): string {
  return JSON.stringify({
    format: FORMAT,
    epoch: ring.epoch,
    strategy: ring.strategy,
    nodes: ring.nodes.map(({ id, capacity, rack, dc }) => ({ id, capacity, rack, dc })),
    tokens: [...ring.tokens],
    owners: [...ring.owners],
  });
}

/** @throws RingError `RING_TEXT` when any part is missing, out of range or out of order */
export function decodeRing(text: string): Ring {
  const fields = parse(text);
  if (fields.format !== FORMAT) {
    throw createDecodeError(
      `unsupported format ${fields.format}, which requires the version that wrote it`,
    );
  }
  const { epoch, strategy } = fields;
  if (!Number.isSafeInteger(epoch) || (epoch as number) < 1)
    throw createDecodeError("the epoch must be a positive integer");
  if (!STRATEGIES.includes(strategy as StrategyName)) throw createDecodeError("unknown strategy");
  const nodes = readNodes(fields.nodes);
  const tokens = readIntegers("tokens", fields.tokens, RING_POSITIONS);
  const owners = readIntegers("owners", fields.owners, nodes.length);
  if (tokens.length === 0) throw createDecodeError("the list of tokens is empty");
  if (owners.length !== tokens.length)
    throw createDecodeError("the numbers of owners and tokens differ");
  tokens.forEach((token, i) => {
    if (i > 0 && token <= tokens[i - 1]!)
      throw createDecodeError(`token ${i} is not greater than the previous token`);
  });
  return new Ring({
    epoch: epoch as number,
    strategy: strategy as StrategyName,
    nodes,
    tokens: Uint32Array.from(tokens),
    owners: Uint16Array.from(owners),
  });
}

function parse(text: string): Readonly<Record<string, unknown>> {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw createDecodeError("the text is not valid JSON");
  }
  if (typeof value !== "object" || value === null)
    throw createDecodeError("the text is not a JSON object");
  return value as Readonly<Record<string, unknown>>;
}

function readNodes(value: unknown): readonly RingNode[] {
  const isObject = (node: unknown) => typeof node === "object" && node !== null;
  if (!Array.isArray(value) || !value.every(isObject))
    throw createDecodeError('"nodes" must be a list of objects');
  const nodes = value as RingNode[];
  let ordered: readonly RingNode[];
  try {
    ordered = checkNodes(nodes);
  } catch (error) {
    if (error instanceof RingError) throw createDecodeError(error.message);
    throw error;
  }
  // In any other order, the owner indices would refer to the wrong nodes.
  if (ordered.some(({ id }, i) => id !== nodes[i]!.id))
    throw createDecodeError("the nodes are not sorted by id");
  return ordered;
}

function readIntegers(field: string, value: unknown, limit: number): number[] {
  if (!Array.isArray(value)) throw createDecodeError(`"${field}" must be a list`);
  for (const [i, item] of value.entries()) {
    if (Number.isInteger(item) && item >= 0 && item < limit) continue;
    throw createDecodeError(`${field}[${i}] is out of range`);
  }
  return value;
}

function createDecodeError(problem: string): RingError {
  const advice = "fetch the ring again from the nodes that hold it";
  return new RingError("RING_TEXT", `cannot decode the ring: ${problem}; ${advice}`);
}

// Errors in user input about rings. Dispatch on `code`, never on the message.

/**
 * - `RING_NODES`: an invalid node description, or two nodes with the same id.
 * - `RING_RULES`: a replication rule that does not map data centres to valid replica counts.
 * - `RING_OPTIONS`: a number of partitions or tokens that is out of range, or a change to an option
 *   that is fixed for the life of a ring.
 * - `RING_TEXT`: text that is not a valid encoded ring.
 */
export type RingErrorCode = "RING_NODES" | "RING_RULES" | "RING_OPTIONS" | "RING_TEXT";

export class RingError extends Error {
  readonly code: RingErrorCode;

  constructor(code: RingErrorCode, message: string) {
    super(message);
    this.name = "RingError";
    this.code = code;
  }
}
