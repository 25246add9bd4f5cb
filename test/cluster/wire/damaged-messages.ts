// Checks the property that every message codec must have: invalid bytes are rejected, and accepted
// bytes are the only encoding of their message.

import assert from "node:assert";
import { fuzz } from "../../support/fuzz.ts";

export function fuzzMessages<M>(
  messages: readonly M[],
  encode: (message: M) => Uint8Array,
  decode: (bytes: Uint8Array) => M,
  rejectionCode = "CLUSTER_MESSAGE",
): void {
  fuzz({
    samples: messages.map((message) => encode(message).slice()),
    rejectionCodes: [rejectionCode],
    accepts(input) {
      const isSame = Buffer.compare(encode(decode(input)), input) === 0;
      assert(isSame, "the accepted input re-encodes to different bytes");
      return true;
    },
  });
}
