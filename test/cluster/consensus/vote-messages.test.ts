import { describe, expect, test } from "vitest";
import { Ballot } from "../../../cluster/consensus/ballot.ts";
import { EMPTY_STATE } from "../../../cluster/consensus/register-state.ts";
import {
  createVoteAnswer,
  decodeVoteMessage as decode,
  encodeVoteMessage as encode,
  type VoteMessage,
} from "../../../cluster/consensus/vote-messages.ts";
import { fuzzMessages } from "../wire/damaged-messages.ts";

const key = new Uint8Array([1, 2, 3]);
const ballot = new Ballot(9, "n1", 2 ** 48, 0);
// `openFrom` is the client's lowest unfinished request number.
const state = EMPTY_STATE.withWrite(key, { id: { client: 1, number: 2 }, openFrom: 1 }).encode();
const poll = { number: 1 };

/**
 * Each message with its encoding in hexadecimal, on which nodes of other versions rely. The
 * messages are defined in cluster/consensus/vote-messages.ts.
 *
 * A "peek" reads a voter's record without making a promise. `plan` is a hash of the voters, and
 * `roll` a hash of their disk ids. The messages from "hello" to "welcome" register a disk with a
 * peer: in a "welcome", `own` is the sender's disk id, and `isSuccessor` means that the registered
 * disk replaces an earlier one.
 */
const MESSAGES: readonly (readonly [VoteMessage, string])[] = [
  [
    { kind: "peek", number: 2 ** 40, plan: 2 ** 52 - 1, key, wantsState: false },
    "01808080808020ffffffffffffff070301020300",
  ],
  [{ kind: "peek", number: 1, plan: 2, key: new Uint8Array(0), wantsState: true }, "0101020001"],
  [{ kind: "prepare", number: 1, plan: 2, key, ballot }, "0201020301020309026e318080808080804000"],
  [
    { kind: "accept", number: 1, plan: 2, key, ballot: ballot.nextStep(), state },
    "0301020301020309026e3180808080808040010a04010203010001010102",
  ],
  [
    createVoteAnswer(poll, "done", { roll: 5, promised: ballot, accepted: ballot, state }),
    "0401010509026e31808080808080400009026e3180808080808040000b04010203010001010102",
  ],
  [createVoteAnswer(poll, "refused", { promised: ballot }), "0401020009026e3180808080808040000000"],
  [createVoteAnswer(poll, "noVote"), "04010300000000"],
  [{ kind: "hello", disk: 4 }, "0504"],
  [{ kind: "challenge", disk: 4, nonce: 0 }, "060400"],
  [{ kind: "join", disk: 2 ** 48, nonce: 5 }, "078080808080804005"],
  [{ kind: "welcome", disk: 4, own: 6, isSuccessor: true }, "08040601"],
  [{ kind: "list", number: 3, after: undefined }, "090300"],
  [{ kind: "list", number: 3, after: key }, "090304010203"],
  [{ kind: "listed", number: 3, keys: [], next: undefined, isComplete: true }, "0a03000001"],
  [
    { kind: "listed", number: 3, keys: [key, key], next: key, isComplete: false },
    "0a030203010203030102030401020300",
  ],
];

describe("messages between voters", () => {
  test.each(MESSAGES)("%j has a fixed encoding, and decodes to itself", (message, hex) => {
    expect(Buffer.from(encode(message)).toString("hex")).toBe(hex);
    expect(decode(encode(message))).toEqual(message);
  });

  test("are rejected if malformed, and otherwise have exactly one encoding", () => {
    const messages = MESSAGES.map(([message]) => message);
    fuzzMessages(messages, encode, decode);
  });

  const request = { number: 1, plan: 1, key, ballot };
  const step = ballot.nextStep();
  test.each([
    ["no bytes", new Uint8Array(0)],
    ["an unknown kind", new Uint8Array([11])],
    ["a prepare whose ballot step is not 0", encode({ kind: "prepare", ...request, ballot: step })],
    ["an accept whose ballot step is 0", encode({ kind: "accept", ...request, state })],
    ["an invalid state", encode({ kind: "accept", ...request, ballot: step, state: key })],
    ["trailing bytes", new Uint8Array([...encode({ kind: "prepare", ...request }), 0])],
  ])("with %s are rejected", (_, bytes) => {
    expect(() => decode(bytes)).toThrow(expect.objectContaining({ code: "CLUSTER_MESSAGE" }));
  });
});
