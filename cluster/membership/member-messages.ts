// The messages between members. A datagram has a header and one or more parts. Each part is
// self-contained, so a member list that spans several datagrams tolerates the loss of some.
//
// Downside: every entry of a member list carries its boot id (the id of the member's process),
// seven bytes that only matter after a restart.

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
  nodeName,
  oneOfKinds,
  oneOfNames,
  record,
} from "../wire/description.ts";
import { MEMBER_STATES, type Member } from "./member.ts";

/** The maximum size of a node's metadata. */
export const META_BYTES_MAX = 128;
/** An upper bound for the size of a datagram's header. */
export const DATAGRAM_HEADER_BYTES_MAX = 1 + 5 + 8 + 7;
/** An exclusive limit for received incarnations, so that a node can always exceed them. */
const INCARNATION_BOUND = 2 ** 48;

const incarnation = checked(
  integer,
  (value) => value < INCARNATION_BOUND,
  "incarnation must be below 2^48",
);
const meta = checked(bytes, ({ length }) => length <= META_BYTES_MAX, "node metadata is too long");
/** The fields that a node publishes about itself; `boot` is the id of its process. */
const selfFields = { incarnation, boot: integer, meta };
const accusation = {
  node: nodeName,
  incarnation,
  /** The accuser. A node that accuses itself is leaving. */
  by: nodeName,
};

const memberPart = oneOfKinds("a membership message", {
  /** Requests an `ack`. */
  ping: [1, { number: integer }],
  /** Asks the receiver to ping `target`. */
  pingRequest: [2, { number: integer, target: nodeName }],
  ack: [3, { number: integer }],
  /** The target of a ping request has not responded yet, but the sender is alive (Lifeguard). */
  nack: [4, { number: integer }],
  /** A node's statement that it is alive. */
  alive: [5, { node: nodeName, ...selfFields }],
  suspect: [6, accusation],
  dead: [7, accusation],
  /** A new process asks to join. `wallMs` is its clock in milliseconds since 1970. */
  join: [
    8,
    {
      cluster: nodeName,
      wallMs: integer,
      detector: oneOfNames({ swim: 1, phi: 2 }, "unknown failure detector"),
    },
  ],
  /**
   * Admits a joining node; repeated in every datagram of the member list sent to it. The node
   * requests the list again while it has fewer than `members` members.
   */
  welcome: [9, { wallMs: integer, members: integer }],
  /** `boot` identifies the refused process; cluster and clock are those of the refusing node. */
  refused: [
    10,
    {
      boot: integer,
      reason: oneOfNames(
        { cluster: 1, clock: 2, duplicate: 3, detector: 4 },
        "unknown refusal reason",
      ),
      cluster: nodeName,
      wallMs: integer,
    },
  ],
  /**
   * Begins each datagram of a member list. `request` also requests the receiver's list; `plain`
   * continues a request or responds to one; `welcome` goes to a joining node, which need not gossip
   * the entries because the other members have them.
   */
  exchange: [
    11,
    { list: oneOfNames({ request: 1, plain: 2, welcome: 3 }, "unknown kind of member list") },
  ],
  /** One entry of a member list. */
  state: [
    12,
    {
      node: nodeName,
      state: oneOfNames(MEMBER_STATES, "unknown member state"),
      ...selfFields,
    },
  ],
  /** The heartbeats known to the sender. With `wantsAnswer`, the receiver returns newer ones. */
  beats: [
    13,
    {
      wantsAnswer: flag,
      beats: list(record({ node: nodeName, incarnation, heartbeat: integer })),
    },
  ],
  /** Requests the state of these members. */
  want: [14, { nodes: list(nodeName) }],
});

export type Part = FieldValue<typeof memberPart>;
export type PartByKind<Kind extends Part["kind"]> = Extract<Part, { readonly kind: Kind }>;
export type Detector = PartByKind<"join">["detector"];
export type Beat = PartByKind<"beats">["beats"][number];

/** Each datagram begins with the version of this format. */
const format = checked(
  integer,
  (version) => version === 1,
  "unsupported membership format version",
);

const headerFields = {
  format,
  /** A hash of the cluster's name. */
  cluster: checked(integer, (hash) => hash < 2 ** 32, "cluster hash exceeds 32 bits"),
  /** The sender's boot id and incarnation, from which a receiver detects missed updates. */
  boot: integer,
  incarnation,
};
const datagramHeader = record(headerFields);

/** At least one part, up to the end of the datagram. */
const parts: Field<readonly Part[]> = {
  write(writer, all) {
    for (const part of all) memberPart.write(writer, part);
  },
  read(reader) {
    const all: Part[] = [];
    do all.push(memberPart.read(reader));
    while (reader.at < reader.bytes.length);
    return all;
  },
};
const datagram = record({ ...headerFields, parts });
export type Datagram = FieldValue<typeof datagram>;

export function encodePart(part: Part): Uint8Array {
  return encodeAs(memberPart, part);
}

/** Encodes a datagram. `encoded` holds at least one part, encoded by `encodePart`. */
export function encodeDatagram(
  from: Omit<FieldValue<typeof datagramHeader>, "format">,
  encoded: readonly Uint8Array[],
): Uint8Array {
  return encodeAs(datagramHeader, { format: 1, ...from }, encoded);
}

/**
 * Decodes a datagram; its byte fields are views into `payload`.
 * @throws ClusterError CLUSTER_MESSAGE for a malformed datagram
 */
export function decodeDatagram(payload: Uint8Array): Datagram {
  return decodeAs(datagram, payload);
}

/** Encodes a member's statement that it is alive, in order to send or relay it. */
export function encodeAlive(member: Omit<PartByKind<"alive">, "kind">): Uint8Array {
  const { node, incarnation, boot, meta } = member;
  return encodePart({ kind: "alive", node, incarnation, boot, meta });
}

/** Encodes that a member is suspect, dead or has left. A different `by` confirms a suspicion. */
export function encodeAccusation(member: Member, by = member.accuser): Uint8Array {
  const { node, incarnation, state } = member;
  return encodePart({ kind: state === "suspect" ? "suspect" : "dead", node, incarnation, by });
}

/** Encodes this node's view of a member's state. */
export function encodeBelief(member: Member): Uint8Array {
  return member.state === "alive" ? encodeAlive(member) : encodeAccusation(member);
}

/** Encodes a member as an entry of a member list. */
export function encodeState({ node, state, incarnation, boot, meta }: Member): Uint8Array {
  return encodePart({ kind: "state", node, state, incarnation, boot, meta });
}
