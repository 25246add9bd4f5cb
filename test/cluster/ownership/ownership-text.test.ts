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
import { RingError } from "../../../cluster/ring/ring.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk.ts";
import { fuzz } from "../../support/fuzz.ts";
import { racksOf, ringOf } from "../ring/clusters.ts";

const nodes = racksOf([1, 1, 1]);
const ring = ringOf(nodes, ["a0-0", "a1-0", "a2-0", "a0-0"]);
const coming = ringOf(nodes.slice(0, 2), ["a0-0", "a1-0", "a1-0", "a0-0"], 2);
const founding = foundingOwnership("test", ring, ["a0-0", "a1-0", "a2-0"]);
const changing = beginChange(founding, { ring: coming, voters: ["a1-0"], gone: ["a2-0"] });

test.each([founding, changing, switchOver(changing)])(
  "an ownership survives encoding and decoding in step $step",
  (it) => {
    const text = encodeOwnership(it);
    const back = decodeOwnership(text);
    expect(back).toEqual(it);
    expect(encodeOwnership(back)).toBe(text);
  },
);

test.each([
  ["invalid JSON", () => "{"],
  ["null", () => "null"],
  ["an unsupported format", () => changed({ format: 2 })],
  ["an empty cluster name", () => changed({ cluster: "" })],
  ["a cluster name with a slash", () => changed({ cluster: "a/b" })],
  ["epoch 0", () => changed({ epoch: 0 })],
  ["a missing first epoch", () => changed({ firstEpoch: undefined })],
  ["an epoch before the first epoch", () => changed({ firstEpoch: 9 })],
  ["an unknown step", () => changed({ step: "soon" })],
  ["the step stable with a change", () => changed({ step: "stable" })],
  ["the step transfer without a change", () => changed({ change: null })],
  ["a ring that is not a string", () => changed({ ring: 3 })],
  ["an invalid ring", () => changed({ ring: "{}" })],
  ["an empty list of voters", () => changed({ voters: [] })],
  ["a duplicate voter", () => changed({ voters: ["a0-0", "a0-0"] })],
  ["a voter that is not in the ring", () => changed({ voters: ["a9-9"] })],
  ["a change that is not an object", () => changed({ change: "x" })],
  [
    "a list of gone nodes that is not an array",
    () => changed({ change: { ring: "", voters: [], gone: 1 } }),
  ],
])("decoding an ownership rejects %s", (_, text) => {
  expect(() => decodeOwnership(text())).toThrow(RingError);
});

test("arbitrary text is either rejected, or decoded as a valid ownership", () => {
  fuzz({
    samples: [founding, changing].map((it) => Buffer.from(encodeOwnership(it))),
    refusals: ["RING_TEXT"],
    takes(input) {
      const text = encodeOwnership(decodeOwnership(Buffer.from(input).toString()));
      assert.strictEqual(encodeOwnership(decodeOwnership(text)), text);
      return true;
    },
  });
});

test("arbitrary text is either rejected, or decoded as a valid introduction", () => {
  const keyspaces = { ks: { replicas: "a 3", policy: "dvv" }, other: {} };
  const introduction = encodeIntroduction({ node: "n1", ring: "8 fixed partitions", keyspaces });
  fuzz({
    samples: [Buffer.from(introduction)],
    refusals: ["CLUSTER_MESSAGE"],
    takes(input) {
      const {
        node,
        ring: division,
        keyspaces: all,
      } = decodeIntroduction(Buffer.from(input).toString());
      const texts = [node, division, ...Object.values(all).flatMap((it) => Object.values(it))];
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
    refusals: [],
    takes(input) {
      const damaged = new MemoryDisk(new Map([[name, input]]));
      const found = open(damaged).read();
      if (found !== undefined) assert.deepStrictEqual(found, changing);
      else assert.deepStrictEqual([...damaged.files()], [[`${name}.damaged`, input]]);
      return found !== undefined;
    },
  });
});

function changed(parts: object): string {
  return JSON.stringify({ ...JSON.parse(encodeOwnership(changing)), ...parts });
}
