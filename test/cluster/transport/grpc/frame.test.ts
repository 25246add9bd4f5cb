import assert from "node:assert";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { decodeFields, encodeFields } from "../../../../cluster/transport/grpc/definition.ts";
import { decodeFrame, encodeFrame } from "../../../../cluster/transport/grpc/link.ts";
import { fuzz } from "../../../support/fuzz.ts";

const datagrams = fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 20 });
const credit = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER });

/** `sinceMs` is the start time of the node's process. */
const ADDRESSES = [{ id: "n1", address: "h:1", sinceMs: 1_790_000_000_000 }];

function sumLengths(parts: readonly { readonly length: number }[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

function readFrame(frame: Uint8Array) {
  const found: Uint8Array[] = [];
  const parts = decodeFrame(frame, (datagram) => found.push(datagram));
  return { ...parts, found: found.map((bytes) => [...bytes]) };
}

/** Returns the datagrams that the protobuf library decodes, and fails if it rejects the frame. */
function decodeWithProtobuf(frame: Uint8Array): number[][] {
  try {
    const { datagrams: found } = decodeFields(frame) as unknown as { datagrams: Buffer[] };
    return found.map((bytes) => [...bytes]);
  } catch (error) {
    return assert.fail(`protobuf rejects a frame that decodeFrame accepted: ${error}`);
  }
}

describe("a frame", () => {
  test("round-trips, and the protobuf library decodes it the same way", async () => {
    await fc.assert(
      fc.property(datagrams, credit, (sent, granted) => {
        const frame = encodeFrame(sent, sumLengths(sent), granted, granted);
        const plain = sent.map((bytes) => [...bytes]);
        expect(readFrame(frame)).toEqual({
          credit: granted,
          datagramBytes: sumLengths(sent),
          hasFields: false,
          found: plain,
        });
        const fields = decodeFields(frame) as unknown as Record<string, unknown>;
        expect((fields.datagrams as Buffer[]).map((bytes) => [...bytes])).toEqual(plain);
        expect(fields.credit).toBe(granted);
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  test("can carry extra fields, which are left to the protobuf library", () => {
    // `welcome` is the description of the cluster that a node first sends to a client.
    const frame = encodeFields({ addresses: ADDRESSES, welcome: "w" });
    expect(readFrame(frame)).toMatchObject({ hasFields: true, found: [] });
    expect(decodeFields(frame)).toMatchObject({ addresses: ADDRESSES, welcome: "w" });
  });

  test("that is truncated or corrupted is rejected, or decoded as protobuf would", () => {
    const frame = encodeFrame([new Uint8Array(40), new Uint8Array(200)], 240, 300);
    for (let end = 1; end < frame.length; end++) {
      const cut = frame.subarray(0, end);
      try {
        expect(readFrame(cut).datagramBytes).toBeLessThanOrEqual(240);
      } catch (error) {
        expect(error).toMatchObject({ code: "CLUSTER_MESSAGE" });
      }
    }
    fuzz({
      samples: [frame, encodeFields({ addresses: ADDRESSES, welcome: "w" })],
      rejectionCodes: ["CLUSTER_MESSAGE"],
      accepts(input) {
        const { datagramBytes, found, hasFields } = readFrame(input);
        assert.strictEqual(datagramBytes, sumLengths(found));
        if (hasFields) decodeFields(input);
        else assert.deepStrictEqual(found, decodeWithProtobuf(input));
        return true;
      },
    });
  });
});
