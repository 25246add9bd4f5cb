import assert from "node:assert";
import { expect, test } from "vitest";
import { decodeIntroduction, encodeIntroduction } from "../../../cluster/ownership/admission.ts";
import {
  beginChange,
  decodeOwnership,
  encodeOwnership,
  foundingOwnership,
  switchOver,
} from "../../../cluster/ownership/ownership.ts";
import { OwnershipFile } from "../../../cluster/ownership/ownership-file.ts";
import { RingError } from "../../../cluster/ring/ring-error.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { fuzz } from "../../support/fuzz.ts";
import { createEvenRing, createRacks } from "../ring/clusters.ts";

const nodes = createRacks([1, 1, 1]);
const ring = createEvenRing(nodes, ["a0-0", "a1-0", "a2-0", "a0-0"]);
const nextRing = createEvenRing(nodes.slice(0, 2), ["a0-0", "a1-0", "a1-0", "a0-0"], 2);
// An ownership is the ring, its voters and epoch, and any change in progress. In a change, `gone`
// lists the nodes that are permanently lost.
const founding = foundingOwnership("test", ring, ["a0-0", "a1-0", "a2-0"]);
const changing = beginChange(founding, { ring: nextRing, voters: ["a1-0"], gone: ["a2-0"] });

test.each([founding, changing, switchOver(changing)])(
  "an ownership survives encoding and decoding in step $step",
  (item) => {
    const text = encodeOwnership(item);
    const decoded = decodeOwnership(text);
    expect(decoded).toEqual(item);
    expect(encodeOwnership(decoded)).toBe(text);
  },
);

test.each([
  ["invalid JSON", () => "{"],
  ["null", () => "null"],
  ["an unsupported format", () => encodeWithOverrides({ format: 2 })],
  ["an empty cluster name", () => encodeWithOverrides({ cluster: "" })],
  ["a cluster name with a slash", () => encodeWithOverrides({ cluster: "a/b" })],
  ["epoch 0", () => encodeWithOverrides({ epoch: 0 })],
  ["a missing first epoch", () => encodeWithOverrides({ firstEpoch: undefined })],
  ["an epoch before the first epoch", () => encodeWithOverrides({ firstEpoch: 9 })],
  ["an unknown step", () => encodeWithOverrides({ step: "soon" })],
  ['the step "stable" with a change in progress', () => encodeWithOverrides({ step: "stable" })],
  ['the step "transfer" without a change in progress', () => encodeWithOverrides({ change: null })],
  ["a ring that is not a string", () => encodeWithOverrides({ ring: 3 })],
  ["an invalid ring", () => encodeWithOverrides({ ring: "{}" })],
  ["an empty list of voters", () => encodeWithOverrides({ voters: [] })],
  ["a duplicate voter", () => encodeWithOverrides({ voters: ["a0-0", "a0-0"] })],
  ["a voter that is not in the ring", () => encodeWithOverrides({ voters: ["a9-9"] })],
  ["a change that is not an object", () => encodeWithOverrides({ change: "x" })],
  [
    "a list of lost nodes (`gone`) that is not an array",
    () => encodeWithOverrides({ change: { ring: "", voters: [], gone: 1 } }),
  ],
])("decoding an ownership rejects %s", (_, text) => {
  expect(() => decodeOwnership(text())).toThrow(RingError);
});

test("arbitrary text is either rejected, or decoded as a valid ownership", () => {
  fuzz({
    samples: [founding, changing].map((item) => Buffer.from(encodeOwnership(item))),
    rejectionCodes: ["RING_TEXT"],
    accepts(input) {
      const text = encodeOwnership(decodeOwnership(Buffer.from(input).toString()));
      assert.strictEqual(encodeOwnership(decodeOwnership(text)), text);
      return true;
    },
  });
});

// An introduction is a node's name and settings, which it sends when it requests admission.
test("arbitrary text is either rejected, or decoded as a valid introduction", () => {
  const keyspaces = { ks: { replicas: "a 3", policy: "dvv" }, other: {} };
  const introduction = encodeIntroduction({ node: "n1", ring: "8 fixed partitions", keyspaces });
  fuzz({
    samples: [Buffer.from(introduction)],
    rejectionCodes: ["CLUSTER_MESSAGE"],
    accepts(input) {
      const {
        node,
        ring: partitioning,
        keyspaces: decodedKeyspaces,
      } = decodeIntroduction(Buffer.from(input).toString());
      const texts = [
        node,
        partitioning,
        ...Object.values(decodedKeyspaces).flatMap((item) => Object.values(item)),
      ];
      return texts.every((text) => typeof text === "string");
    },
  });
});

test("an ownership file is either read intact, or renamed as damaged", () => {
  const introduction = { node: "n1", ring: "", keyspaces: {} };
  const open = (disk: MemoryDisk) => new OwnershipFile(disk.mount(), "/node", introduction);
  const disk = new MemoryDisk();
  open(disk).write(changing);
  const [name, sample] = [...disk.files()].find(([file]) => file.endsWith("/OWNERSHIP"))!;
  fuzz({
    samples: [sample],
    rejectionCodes: [],
    accepts(input) {
      const damaged = new MemoryDisk(new Map([[name, input]]));
      const found = open(damaged).read();
      if (found !== undefined) assert.deepStrictEqual(found, changing);
      else assert.deepStrictEqual([...damaged.files()], [[`${name}.damaged`, input]]);
      return found !== undefined;
    },
  });
});

function encodeWithOverrides(overrides: object): string {
  return JSON.stringify({ ...JSON.parse(encodeOwnership(changing)), ...overrides });
}
