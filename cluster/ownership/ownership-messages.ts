// The messages about ownership between nodes, and between nodes and clients.

import {
  decodeAs,
  encodeAs,
  type Field,
  type FieldValue,
  integer,
  nodeName,
  oneOfKinds,
  oneOfNames,
  utf8,
} from "../wire/description.ts";

const header = {
  cluster: nodeName,
  /** The checksum of the cluster's initial ring (ownership.ts); 0 if the sender has no ring yet. */
  founding: integer,
};

/**
 * A description of a node's remaining work. The empty string encodes undefined: no work is left.
 */
const whyBusy: Field<string | undefined> = {
  write: (writer, reason) => utf8.write(writer, reason ?? ""),
  read: (reader) => utf8.read(reader) || undefined,
};

const ownershipMessage = oneOfKinds("an ownership message", {
  /** Requests an ownership newer than this epoch, which is 0 if the sender has none. */
  ask: [1, { ...header, epoch: integer }],
  /** Delivers an ownership; the text is the output of `encodeOwnership`. */
  deliver: [2, { ...header, text: utf8 }],
  /** Queries whether the receiver has this epoch, and is ready for the next step. */
  poll: [3, { ...header, epoch: integer }],
  /** The response to `poll`: the sender's epoch, and its remaining work in this step. */
  polled: [4, { ...header, epoch: integer, whyBusy }],
  /** Refuses a node that does not belong to the cluster; the text explains why. */
  refused: [
    5,
    {
      ...header,
      reason: oneOfNames(
        { cluster: 1, founding: 2, ring: 3, keyspaces: 4 },
        "unknown refusal reason",
      ),
      text: utf8,
    },
  ],
  /** Introduces a new node; the text is the output of `encodeIntroduction`. */
  greet: [6, { ...header, text: utf8 }],
  /** Admits a new node; the text is the output of `encodeOwnership`. */
  welcome: [7, { ...header, text: utf8 }],
});

export type OwnershipMessage = FieldValue<typeof ownershipMessage>;
/** A message without the header fields, which are added when it is sent. */
export type OwnershipMessageBody = WithoutHeader<OwnershipMessage>;
type WithoutHeader<Message> = Message extends unknown ? Omit<Message, keyof typeof header> : never;

export function encodeOwnershipMessage(message: OwnershipMessage): Uint8Array {
  return encodeAs(ownershipMessage, message);
}

/** @throws ClusterError CLUSTER_MESSAGE for a malformed message */
export function decodeOwnershipMessage(payload: Uint8Array): OwnershipMessage {
  return decodeAs(ownershipMessage, payload);
}
