// Serialises a ring as one JSON document. Equal rings give identical text on every machine, so that
// the texts can be compared and hashed. Owners are indices into the nodes, which are sorted by id.

import { checkNodes, type RingNode } from "./nodes.ts";
import { RING_POSITIONS } from "./position.ts";
import { Ring, type StrategyName } from "./ring.ts";
import { RingError } from "./ring-error.ts";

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
