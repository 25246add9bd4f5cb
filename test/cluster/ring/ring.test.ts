// Ring lookups compared with a linear search, the distribution of keys, and the text encoding.

import assert from "node:assert";
import { describe, expect, test } from "vitest";
import { decodeRing, encodeRing } from "../../../cluster/ring/encoding.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import { positionOf } from "../../../cluster/ring/position.ts";
import { PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import { randomTokens } from "../../../cluster/ring/random-tokens.ts";
import { Ring } from "../../../cluster/ring/ring.ts";
import { hashKey } from "../../../engines/storage/record.ts";
import { Random } from "../../../workloads/random.ts";
import { fuzz } from "../../support/fuzz.ts";
import { computeChiSquarePValue } from "../../workloads/generators/chi-square.ts";
import { createEvenRing, createRacks, createWeightedNodes } from "./clusters.ts";

function createRingFromTokens(tokens: readonly number[]): Ring {
  return new Ring({
    epoch: 1,
    strategy: "random-tokens",
    nodes: createRacks([1]),
    tokens: Uint32Array.from(tokens),
    owners: new Uint16Array(tokens.length),
  });
}

describe("a ring lookup", () => {
  const random = new Random(1);
  const clustered = Array.from({ length: 200 }, () => 7_000 + random.nextBelow(500));
  const anywhere = Array.from({ length: 300 }, () => random.nextBelow(2 ** 32));
  const sortUnique = (tokens: number[]) => [...new Set(tokens)].sort((a, b) => a - b);

  test.each([
    ["one token", [5]],
    ["one token at the end", [2 ** 32 - 1]],
    ["one token at 0", [0]],
    ["two tokens", [0, 2 ** 32 - 1]],
    ["four evenly spaced tokens", [2 ** 30 - 1, 2 ** 31 - 1, 3 * 2 ** 30 - 1, 2 ** 32 - 1]],
    ["clustered tokens", sortUnique(clustered)],
    ["random tokens", sortUnique(anywhere)],
  ])("finds the first token at or after the position, wrapping around: %s", (_, tokens) => {
    const ring = createRingFromTokens(tokens);
    const positions = [0, 2 ** 31, 2 ** 32 - 1, ...tokens];
    for (const token of tokens) positions.push(Math.max(0, token - 1), (token + 1) % 2 ** 32);
    for (let i = 0; i < 1000; i++) positions.push(random.nextBelow(2 ** 32));
    for (const position of positions) {
      const found = tokens.findIndex((token) => token >= position);
      expect(ring.lookup(position), String(position)).toBe(Math.max(0, found));
    }
  });

  test("covers the entire ring: the vnode sizes add up to 2^32", () => {
    for (const tokens of [[5], sortUnique(anywhere)]) {
      const ring = createRingFromTokens(tokens);
      const sum = tokens.reduce((total, _, vnode) => total + ring.sizeOf(vnode), 0);
      expect(sum).toBe(2 ** 32);
    }
  });
});

describe("invalid input", () => {
  const ring = createRingFromTokens([10, 20]);

  test.each([-1, 2 ** 32, 1.5, Number.NaN])("position %d fails an assertion", (position) => {
    expect(() => ring.lookup(position)).toThrow("an integer from 0 to 2^32 - 1");
  });

  test("a string is rejected as a key", () => {
    expect(() => positionOf("key" as unknown as Uint8Array)).toThrow("a key must be a Uint8Array");
  });

  test.each([{}, { a: 0, b: 0 }, "3", null])("the replication rule %j is rejected", (rule) => {
    const given = rule as unknown as Record<string, number>;
    const rulesError = expect.objectContaining({ code: "RING_RULES" });
    expect(() => new PreferenceLists(ring, given)).toThrow(rulesError);
    const rules = { replicas: given };
    const planRing = () =>
      plan(undefined, createRacks([1]), rules, fixedPartitions(8), new Random(1));
    expect(planRing).toThrow(rulesError);
  });
});

describe("keys spread evenly", () => {
  const createKeys = (count: number) =>
    Array.from({ length: count }, (_, i) => new TextEncoder().encode(`user${i}`));

  // The cases of Voldemort's balance tests: nodes, tokens per node, requests, replicas.
  test.each([
    [2, 10, 1000, 2],
    [6, 100, 1000, 3],
    [10, 200, 10_000, 3],
  ])("%i nodes of %i tokens, %i requests, %i replicas", (count, tokens, requests, replicas) => {
    const nodes = createWeightedNodes(Array(count).fill(1));
    const rules = { replicas: { a: replicas } };
    const { ring } = plan(undefined, nodes, rules, randomTokens(tokens), new Random(2));
    const lists = new PreferenceLists(ring, rules.replicas);
    const index = new Map(ring.nodes.map(({ id }, node) => [id, node]));
    const masters = nodes.map(() => 0);
    const copies = nodes.map(() => 0);
    for (const key of createKeys(requests)) {
      const list = lists.of(positionOf(key)).nodes;
      masters[index.get(list[0]!)!]!++;
      for (const id of list) copies[index.get(id)!]!++;
    }
    const even = nodes.map(() => 1 / count);
    expect(computeChiSquarePValue(masters, even)).toBeGreaterThanOrEqual(0.05);
    expect(computeChiSquarePValue(copies, even)).toBeGreaterThanOrEqual(0.05);
  });

  test("the keys of one partition are also uniform under the engines' hash", () => {
    const first = new Array<number>(64).fill(0);
    const last = new Array<number>(64).fill(0);
    for (const key of createKeys(200_000)) {
      if (positionOf(key) >>> 28 !== 3) continue;
      first[hashKey(key) >>> 26]!++;
      last[hashKey(key) & 63]!++;
    }
    expect(computeChiSquarePValue(first, Array(64).fill(1 / 64))).toBeGreaterThan(0.001);
    expect(computeChiSquarePValue(last, Array(64).fill(1 / 64))).toBeGreaterThan(0.001);
  });
});

describe("the text encoding of a ring", () => {
  const nodes = [...createRacks([2, 1]), ...createRacks([1], "b")];
  const rules = { replicas: { a: 2, b: 1 } };

  test.each([fixedPartitions(16), randomTokens(8)])("round-trips for $name", (strategy) => {
    const { ring } = plan(undefined, nodes, rules, strategy, new Random(1));
    const text = encodeRing(ring);
    const decoded = decodeRing(text);
    expect(decoded).toEqual(ring);
    expect(encodeRing(decoded)).toBe(text);
    for (let i = 0; i < 100; i++) expect(decoded.lookup(i * 4e7)).toBe(ring.lookup(i * 4e7));
  });

  test("is either rejected or decodes to a valid ring when fuzzed", () => {
    const { ring } = plan(undefined, nodes, rules, fixedPartitions(16), new Random(1));
    fuzz({
      samples: [Buffer.from(encodeRing(ring))],
      rejectionCodes: ["RING_TEXT"],
      accepts(input) {
        const decoded = decodeRing(Buffer.from(input).toString());
        const text = encodeRing(decoded);
        assert.strictEqual(encodeRing(decodeRing(text)), text);
        return decoded.lookup(input.length) < decoded.tokens.length;
      },
    });
  });

  const createFields = () =>
    JSON.parse(encodeRing(createEvenRing(createRacks([2]), ["a0-0", "a0-1", "a0-0", "a0-1"])));
  test("is human-readable JSON", () => {
    expect(createFields()).toEqual({
      format: 1,
      epoch: 1,
      strategy: "fixed-partitions",
      nodes: [
        { id: "a0-0", capacity: 1, rack: "rack0", dc: "a" },
        { id: "a0-1", capacity: 1, rack: "rack0", dc: "a" },
      ],
      tokens: [2 ** 30 - 1, 2 ** 31 - 1, 3 * 2 ** 30 - 1, 2 ** 32 - 1],
      owners: [0, 1, 0, 1],
    });
  });

  test.each([
    ["invalid JSON", "{"],
    ["a value that is not an object", "null"],
    ["an unsupported format", { ...createFields(), format: 2 }],
    ["epoch 0", { ...createFields(), epoch: 0 }],
    ["an unknown strategy", { ...createFields(), strategy: "toString" }],
    ["nodes that are not objects", { ...createFields(), nodes: [null, 1] }],
    ["a node without capacity", { ...createFields(), nodes: [{ id: "a", rack: "r", dc: "d" }] }],
    ["nodes out of order", { ...createFields(), nodes: createFields().nodes.reverse() }],
    ["an extra token", { ...createFields(), tokens: [...createFields().tokens, 2 ** 32] }],
    ["a fractional token", { ...createFields(), tokens: [0.5, 1, 2, 3] }],
    ["tokens that are not strictly ascending", { ...createFields(), tokens: [1, 1, 2, 3] }],
    ["no tokens", { ...createFields(), tokens: [], owners: [] }],
    ["fewer owners than tokens", { ...createFields(), owners: [0, 1, 0] }],
    ["an owner index out of range", { ...createFields(), owners: [0, 1, 0, 2] }],
    ["no owners", { ...createFields(), owners: undefined }],
  ])("is rejected if it has %s", (_, text) => {
    const given = typeof text === "string" ? text : JSON.stringify(text);
    expect(() => decodeRing(given)).toThrow(expect.objectContaining({ code: "RING_TEXT" }));
  });
});
