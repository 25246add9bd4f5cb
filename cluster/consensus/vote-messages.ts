// The messages between the voters of a linearizable keyspace: the CASPaxos rounds (peek, prepare,
// accept), the handshake that registers a disk (hello, challenge, join, welcome; see
// voter-eligibility.ts), and the listing of the keys that a node has voted on (list, listed; see
// recovery.ts).
//
// Downside: every accept and promise carries the entire state, even after a small change.

import { KEY_BYTES_MAX } from "../../engines/engine.ts";
import { createMessageError } from "../errors.ts";
import {
  bytes,
  checked,
  decodeAs,
  encodeAs,
  type Field,
  type FieldValue,
  flag,
  integer,
  list,
  oneOfKinds,
  oneOfNames,
  optionalBytes,
} from "../wire/description.ts";
import { ballot, NO_BALLOT } from "./ballot.ts";
import { RegisterState } from "./register-state.ts";

/** The maximum number of keys per page. */
const KEYS_MAX = 128;

const key = checked(bytes, ({ length }) => length <= KEY_BYTES_MAX, "key is too long");
const disk = checked(integer, (it) => it > 0, "disk id must not be 0");

/**
 * Wraps a field that holds an encoded RegisterState. Voters store the bytes unchanged, so they are
 * validated here.
 */
function createStateField<Bytes extends Uint8Array | undefined>(
  bytesField: Field<Bytes>,
): Field<Bytes> {
  return {
    write: (writer, state) => bytesField.write(writer, state),
    read(reader) {
      const state = bytesField.read(reader);
      if (state === undefined) return state;
      const start = reader.at - state.length;
      RegisterState.check(state, (position, problem) =>
        createMessageError(start + position, problem),
      );
      return state;
    },
  };
}

const request = {
  /** The poll's request number, which responses repeat. */
  number: integer,
  /** The hash of the sender's plan, that is, of the epoch and the key's voters (electorate.ts). */
  plan: integer,
  key,
};
const WRONG_BALLOT = "invalid ballot for this kind of message";

const voteMessage = oneOfKinds("a vote message", {
  /** Requests the promised and accepted ballots, and changes nothing. */
  peek: [1, { ...request, wantsState: flag }],
  /** Requests a promise to accept no lower ballot, and the accepted state. */
  prepare: [
    2,
    { ...request, ballot: checked(ballot, (it) => it.counter > 0 && it.step === 0, WRONG_BALLOT) },
  ],
  /** Requests that the voter accept this state under this ballot. */
  accept: [
    3,
    {
      ...request,
      ballot: checked(ballot, (it) => it.counter > 0 && it.step > 0, WRONG_BALLOT),
      state: createStateField(bytes),
    },
  ],
  answer: [
    4,
    {
      number: integer,
      /**
       * `done`: the request succeeded, and its effect is durable. `refused`: a higher ballot was
       * promised. `noVote`: the node may not vote on the key at the moment, or has a different
       * plan.
       */
      outcome: oneOfNames({ done: 1, refused: 2, noVote: 3 }, "unknown outcome"),
      /** The responder's hash of the voters' disk ids (electorate.ts); 0 if it did not vote. */
      roll: integer,
      promised: ballot,
      accepted: ballot,
      /** The accepted state; undefined when there is none, or it was not requested. */
      state: createStateField(optionalBytes),
    },
  ],
  hello: [5, { disk }],
  challenge: [6, { disk, nonce: integer }],
  join: [7, { disk, nonce: integer }],
  /**
   * `disk` is the receiver's disk id and `own` the sender's. `isSuccessor` means that the sender
   * had stored an earlier disk of the receiver.
   */
  welcome: [8, { disk, own: disk, isSuccessor: flag }],
  /** Requests the keys after `after` on which the sender also votes. */
  list: [9, { number: integer, after: optionalBytes }],
  listed: [
    10,
    {
      number: integer,
      keys: list(key, KEYS_MAX),
      /** The next page begins after this key; undefined at the end. */
      next: optionalBytes,
      /** The sender's records are complete, so the list omits no key shared with the receiver. */
      isComplete: flag,
    },
  ],
});

export type VoteMessage = FieldValue<typeof voteMessage>;
export type VoteMessageByKind<Kind extends VoteMessage["kind"]> = Extract<
  VoteMessage,
  { readonly kind: Kind }
>;
export type VoteRequest = VoteMessageByKind<"peek" | "prepare" | "accept">;
export type VoteAnswer = VoteMessageByKind<"answer">;
/** The messages of the handshake that registers a disk with another node. */
export type DiskMessage = VoteMessageByKind<"hello" | "challenge" | "join" | "welcome">;

export function encodeVoteMessage(message: VoteMessage): Uint8Array {
  return encodeAs(voteMessage, message);
}

/**
 * Decodes a message; its byte fields are views into `payload`.
 * @throws ClusterError CLUSTER_MESSAGE for a malformed message
 */
export function decodeVoteMessage(payload: Uint8Array): VoteMessage {
  return decodeAs(voteMessage, payload);
}

/** Creates the response to a request. Fields that are not in `fields` are left empty. */
export function createVoteAnswer(
  { number }: Pick<VoteRequest, "number">,
  outcome: VoteAnswer["outcome"],
  fields: Partial<VoteAnswer> = {},
): VoteAnswer {
  const defaults = { roll: 0, promised: NO_BALLOT, accepted: NO_BALLOT, state: undefined };
  return { kind: "answer", number, outcome, ...defaults, ...fields };
}
