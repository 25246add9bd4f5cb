import { expect, test } from "vitest";
import { MemoryLimit } from "../../../cluster/replication/memory-limit.ts";
import { MultiGetCollector } from "../../../cluster/replication/multi-get.ts";
import type { ReadRequest } from "../../../cluster/replication/read-request.ts";
import { createPolicy } from "../../../cluster/versioning/policy.ts";

const MIB = 1024 * 1024;

test("a multi-get returns a per-key error for each value that overflows the response", () => {
  const policy = createPolicy("dvv");
  const request = { client: 1, number: 1 };
  const actor = { node: "n1", epoch: 1 };
  const createEncodedSet = (bytes: number): Uint8Array => {
    const written = policy.update(undefined, {
      value: new Uint8Array(bytes),
      request,
      actor,
      nowWallMs: 1,
    });
    if (written.outcome === "refused") throw new Error("the first write must be accepted");
    return policy.encode(written.set);
  };
  const keys = Array.from({ length: 40 }, (_, i) => Uint8Array.of(i));
  let isDone = false;
  const collector = new MultiGetCollector(keys, new MemoryLimit(256 * MIB), () => {
    isDone = true;
  });
  const large = createEncodedSet(8 * MIB - 1);
  const small = createEncodedSet(1);
  // The read of each key carries that key's index in its `attempt` field.
  keys.forEach((key, attempt) => {
    const answeredBy = () => ({ primaries: ["n1"], fallbacks: [], dcs: ["dc1"] });
    const read = { parts: { key, attempt }, answeredBy, local: { policy } };
    collector.readDone(read as unknown as ReadRequest, attempt === 39 ? small : large);
  });
  expect(isDone).toBe(true);
  const { entries, error } = collector.createResponse(1);
  expect(error).toBeUndefined();
  expect(entries.map((entry) => entry.error?.code)).toEqual([
    ...Array(28).fill(undefined),
    ...Array(11).fill("CLUSTER_LIMIT"),
    undefined,
  ]);
});
