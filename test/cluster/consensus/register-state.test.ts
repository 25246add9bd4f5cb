import { describe, expect, test } from "vitest";
import { EMPTY_STATE, RegisterState } from "../../../cluster/consensus/register-state.ts";
import { fuzzMessages } from "../wire/damaged-messages.ts";

const value = new TextEncoder().encode("hi");

/** `openFrom` is the client's lowest unfinished request number. */
function createRequest(number: number, openFrom = number, client = 7) {
  return { id: { client, number }, openFrom };
}

function encodeHex(state: RegisterState): string {
  return Buffer.from(state.encode()).toString("hex");
}

/**
 * The outcome is "refused" for a compare-and-set that did not match, "over" for a request that its
 * client has finished, and undefined if none is recorded.
 */
function listOutcomes(state: RegisterState, numbers: readonly number[], client = 7) {
  return numbers.map((number) => state.findOutcome({ client, number }));
}

describe("the state of a register", () => {
  test("is encoded as in the example in register-state.ts", () => {
    const state = EMPTY_STATE.withRefusal(createRequest(11)).withWrite(
      value,
      createRequest(12, 11),
    );
    expect(encodeHex(state)).toBe("0368690100070b020102");
    expect(encodeHex(EMPTY_STATE)).toBe("000000");
  });

  test("records a refused request without changing the value", () => {
    const state = EMPTY_STATE.withWrite(value, createRequest(12)).withRefusal(
      createRequest(13, 12),
    );
    const decoded = RegisterState.decode(state.encode());
    expect(listOutcomes(decoded, [12, 13, 14])).toEqual(["written", "refused", undefined]);
    expect(decoded.value).toEqual(value);
  });

  test("keeps only the outcomes of requests that their client may still retry", () => {
    let state = EMPTY_STATE;
    // The client has a few requests open at a time, and its lowest open number keeps rising.
    for (let i = 0; i < 100; i++)
      state = state.withWrite(value, createRequest(i ^ 1, Math.max(0, (i & ~1) - 2)));
    const decoded = RegisterState.decode(state.encode());
    expect(listOutcomes(decoded, [95, 96, 97, 98, 99, 100])).toEqual([
      "over",
      ...["written", "written", "written", "written"],
      undefined,
    ]);
    expect(state.encode().length).toBeLessThan(20);
    // The outdated `openFrom` of a delayed attempt is ignored.
    expect(listOutcomes(decoded.withWrite(value, createRequest(100, 0)), [95, 96])).toEqual([
      "over",
      "written",
    ]);
  });

  test("treats a client's oldest request as finished if it has over 1024 outcomes", () => {
    let state = EMPTY_STATE;
    for (let i = 0; i < 1025; i++) state = state.withWrite(value, createRequest(i, 0));
    const decoded = RegisterState.decode(state.encode());
    expect(listOutcomes(decoded, [0, 1, 1024])).toEqual(["over", "written", "written"]);
  });

  test("evicts the clients with the oldest last request, and counts the evictions", () => {
    let state = EMPTY_STATE;
    for (let client = 0; client < 256; client++)
      state = state.withWrite(value, createRequest(1, 1, client));
    state = state.withWrite(value, createRequest(2, 2, 0));
    expect(state.evictions).toBe(0);
    state = state
      .withWrite(value, createRequest(1, 1, 300))
      .withWrite(value, createRequest(1, 1, 301));
    const decoded = RegisterState.decode(state.encode());
    expect(decoded.evictions).toBe(2);
    expect([0, 1, 2, 3, 300, 301].map((client) => decoded.hasClient(client))).toEqual([
      ...[true, false, false, true, true, true],
    ]);
    expect(listOutcomes(decoded, [1], 1)).toEqual([undefined]);
  });

  test("distinguishes an empty value from an absent value", () => {
    for (const item of [undefined, new Uint8Array(0), value]) {
      const bytes = EMPTY_STATE.withWrite(item, createRequest(1)).encode();
      expect(RegisterState.decode(bytes).value).toEqual(item);
    }
  });

  test("rejects any bytes that are not a valid encoding", () => {
    let state = EMPTY_STATE;
    for (let i = 0; i < 12; i++) state = state.withWrite(value, createRequest(i, i & ~3, i % 3));
    const states = [
      EMPTY_STATE,
      state,
      EMPTY_STATE.withRefusal(createRequest(11)).withWrite(value, createRequest(12, 11)),
    ];
    fuzzMessages(states, (item) => item.encode(), RegisterState.decode);
  });
});
