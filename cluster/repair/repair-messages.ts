// The anti-entropy messages that two nodes exchange about one partition of one keyspace. One node
// sends requests; the other responds. A request that gets no reply is resent
// with the same number, so every request must be safe to handle twice.
//
// Ascending numbers are delta-encoded, starting from 0. Hashes and sums are six bytes long.
//
// For example, the bytes `02 07 05 63 09 64 02 00 10 04 04` (hexadecimal) are a `list` request with
// number 7, epoch 5 and rule 99, for the positions (9, 100]. It requests the hashes at offsets 0 to
// 15 and 20 to 23. This response has two hashes:
//
//   12                answer to `list`
//   07                number
//   18                covers the offsets below 24
//   02                two hashes
//   03 1122334455aa   at offset 3
//   12 000000000001   18 further on, at offset 21
//
// Trade-off: every request identifies its partition, which costs about ten bytes.

import { KEY_BYTES_MAX } from "../../engines/engine.ts";
import { RING_POSITIONS } from "../ring/position.ts";
import { HASH_BYTES, NO_HASH } from "../versioning/codec.ts";
import { getUint48, putUint48 } from "../wire/bytes.ts";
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
  record,
  reserve,
} from "../wire/description.ts";
import { LEVEL_MAX, Partition, type Span } from "./index/key-index.ts";

/** The maximum number of items of each kind in one message. */
export const NODES_MAX = 4096;
const SPANS_MAX = 512;
const HASHES_MAX = 8192;
export const KEYS_MAX = 512;
export const PARTITIONS_MAX = 1024;

const integerBelow = (bound: number, errorMessage: string): Field<number> =>
  checked(integer, (item) => item < bound, errorMessage);

const level = integerBelow(LEVEL_MAX + 1, "tree level is out of range");
const position = integerBelow(RING_POSITIONS, "ring position is out of range");
/** The response covers the requested offsets up to this one, exclusive. */
const end = integerBelow(RING_POSITIONS + 1, "end offset is past the end of the ring");
const key = checked(bytes, ({ length }) => length <= KEY_BYTES_MAX, "key is too long");
const optionalKey = checked(
  optionalBytes,
  (item) => (item?.length ?? 0) <= KEY_BYTES_MAX,
  "key is too long",
);

const sum: Field<number> = {
  write(writer, value) {
    reserve(writer, HASH_BYTES);
    putUint48(writer.bytes, writer.at, value);
    writer.at += HASH_BYTES;
  },
  read: (reader) => getUint48(reader.bytes, reader.skip(HASH_BYTES)),
};
const hash = checked(
  sum,
  (item) => item !== NO_HASH,
  "hash has the value that is reserved for absent keys",
);

const partition: Field<Partition> = {
  write(writer, { after, to }) {
    integer.write(writer, after);
    integer.write(writer, to);
  },
  read: (reader) => new Partition(position.read(reader), position.read(reader)),
};

/** Ascending numbers without duplicates. */
const ascendingIntegers = (countMax: number): Field<readonly number[]> => ({
  write(writer, numbers) {
    integer.write(writer, numbers.length);
    let last = 0;
    for (const item of numbers) {
      integer.write(writer, item - last);
      last = item;
    }
  },
  read(reader) {
    const deltas = list(integer, countMax).read(reader);
    let last = 0;
    return deltas.map((delta, i) => {
      if (delta === 0 && i > 0) reader.fail("numbers are not strictly ascending");
      last += delta;
      return last;
    });
  },
});

/** Spans in ascending order, with gaps in between. */
const spans: Field<readonly Span[]> = {
  write(writer, all) {
    integer.write(writer, all.length);
    all.forEach(({ start, end }, i) => {
      integer.write(writer, start - (all[i - 1]?.end ?? 0));
      integer.write(writer, end - start);
    });
  },
  read(reader) {
    const parts = list(record({ gap: integer, length: integer }), SPANS_MAX).read(reader);
    let last = 0;
    return parts.map(({ gap, length }, i) => {
      if (length === 0 || (gap === 0 && i > 0))
        reader.fail("span is empty or adjoins the previous span");
      const start = last + gap;
      last = start + length;
      return { start, end: last };
    });
  },
};

/** Hashes in ascending order of offsets. Several keys at one offset have an entry each. */
const hashesByOffset: Field<readonly { readonly offset: number; readonly hash: number }[]> = {
  write(writer, entries) {
    integer.write(writer, entries.length);
    let last = 0;
    for (const { offset, hash: value } of entries) {
      integer.write(writer, offset - last);
      hash.write(writer, value);
      last = offset;
    }
  },
  read(reader) {
    let offset = 0;
    return list(record({ distance: integer, hash }), HASHES_MAX)
      .read(reader)
      .map((item) => {
        offset += item.distance;
        return { offset, hash: item.hash };
      });
  },
};

/** The versions of a key, or the reason why they cannot be sent. */
const found: Field<Uint8Array | "absent" | "unreadable"> = {
  write(writer, value) {
    if (value === "absent") integer.write(writer, 0);
    else if (value === "unreadable") integer.write(writer, 1);
    else {
      integer.write(writer, value.length + 2);
      reserve(writer, value.length);
      writer.copy(value, 0, value.length);
    }
  },
  read(reader) {
    const tag = reader.number();
    if (tag < 2) return tag === 0 ? "absent" : "unreadable";
    const start = reader.skip(tag - 2);
    return reader.bytes.subarray(start, reader.at);
  },
};

/**
 * Whether a replica has all the data that it should have (completeness.ts).
 * - `whole`: it is complete.
 * - `rebuilding`: it lost data, and may still recover some from a corrupt store.
 * - `salvaged`: it lost data, and has recovered all that it can from its own stores.
 * - `founding`: the cluster is new. Neither this node nor any node it has contacted ever had data.
 */
const completenessState = oneOfNames(
  { whole: 0, rebuilding: 1, founding: 2, salvaged: 3 },
  "unknown completeness state",
);

const requestHeader = {
  /** Identifies the request. The response echoes it. */
  number: integer,
  /** Both nodes must agree on the placement of data, or their replicas cannot be compared. */
  plan: record({
    /** The epoch of the ring. */
    epoch: integer,
    /** The hash of the keyspace's replication rule (`hashReplicationRule`). */
    rule: integerBelow(2 ** 32, "replication rule hash is out of range"),
  }),
  partition,
};

const repairMessage = oneOfKinds("an anti-entropy message", {
  /**
   * Requests the sums of these hash tree nodes. An empty list of nodes also signals that the sender
   * is `founding` a new cluster.
   */
  sums: [1, { ...requestHeader, level, nodes: ascendingIntegers(NODES_MAX) }],
  /** Requests the hashes in these spans of offsets. */
  list: [2, { ...requestHeader, spans }],
  /** Requests the keys at these offsets, with their hashes. */
  look: [3, { ...requestHeader, offsets: ascendingIntegers(KEYS_MAX) }],
  /** Requests the versions of these keys. */
  fetch: [4, { ...requestHeader, keys: list(key, KEYS_MAX) }],
  /** Sends versions for the receiver to merge. */
  push: [5, { ...requestHeader, entries: list(record({ key, versions: bytes }), KEYS_MAX) }],
  /** Requests keys and their versions, starting at this offset. */
  page: [6, { ...requestHeader, start: integer }],
  /**
   * Requests confirmation that the receiver has exactly these tombstones or, if it is not a
   * replica, no version of these keys. An empty list requests confirmation that it has no keys in
   * the partition at all. `isLast` marks the second survey, after which confirmed tombstones are
   * removed (reaper.ts).
   */
  survey: [
    7,
    { ...requestHeader, isLast: flag, tombstones: list(record({ key, hash }), KEYS_MAX) },
  ],
  /** Requests the removal of these keys, provided that they still have these tombstones. */
  drop: [8, { ...requestHeader, tombstones: list(record({ key, hash }), KEYS_MAX) }],
  /** Claims the partition for an exchange, or releases it if `leaseMs` is 0 (claims.ts). */
  claim: [9, { ...requestHeader, leaseMs: integer }],
  /**
   * Sends the outlines of the sender's versions (versioning/outline.ts), and asks which keys the
   * receiver wants. With `fetches`, it also requests the versions that the outlines lack.
   */
  offer: [
    10,
    { ...requestHeader, fetches: flag, entries: list(record({ key, outline: found }), KEYS_MAX) },
  ],
  /**
   * Requests the next keys of these partitions in key order, with their versions (bulk-copy.ts).
   * With `keysOnly`, it requests only the last key of that page.
   */
  scan: [
    11,
    {
      ...requestHeader,
      partitions: list(partition, PARTITIONS_MAX),
      after: optionalKey,
      keysOnly: flag,
    },
  ],

  sumsAnswer: [
    17,
    {
      number: integer,
      /** The level of the leaves in the responder's tree. */
      level,
      /** The number of keys in the entire partition. */
      keys: integer,
      completeness: completenessState,
      /** The sums, in the order of the tree nodes in the request. */
      sums: list(sum, NODES_MAX),
    },
  ],
  listAnswer: [18, { number: integer, end, entries: hashesByOffset }],
  lookAnswer: [19, { number: integer, end, entries: list(record({ key, hash }), HASHES_MAX) }],
  /** The versions of a prefix of the requested keys, which includes at least the first key. */
  fetchAnswer: [20, { number: integer, found: list(found, KEYS_MAX) }],
  /** `failed` is the number of keys that could not be stored. */
  pushAnswer: [21, { number: integer, failed: integer }],
  pageAnswer: [22, { number: integer, end, entries: list(record({ key, found }), HASHES_MAX) }],
  surveyAnswer: [
    23,
    {
      number: integer,
      /**
       * Stays the same while the node runs without interruption and transfers no keys (witness.ts).
       */
      term: integer,
      /**
       * The indexes of the tombstones that are not confirmed. For an empty survey, [0] means that
       * the node does have keys in the partition.
       */
      unconfirmed: ascendingIntegers(KEYS_MAX),
    },
  ],
  /** `failed` is the number of keys that could not be removed. */
  dropAnswer: [24, { number: integer, failed: integer }],
  claimAnswer: [25, { number: integer, isGranted: flag }],
  /** Covers a prefix of the keys, like `fetchAnswer`. Versions that are not needed are `absent`. */
  offerAnswer: [
    26,
    { number: integer, entries: list(record({ isWanted: flag, found }), KEYS_MAX) },
  ],
  scanAnswer: [
    27,
    {
      number: integer,
      /** The number of keys in the requested partitions, and in the entire store. */
      keys: integer,
      storeKeys: integer,
      /** The last key that was scanned, in any partition; undefined at the end of the store. */
      last: optionalKey,
      entries: list(record({ key, versions: bytes }), KEYS_MAX),
    },
  ],

  /**
   * The request was refused. The comparison ends with the same reason (events.ts). `other-plan`
   * means that the two nodes have different rings or replication rules.
   */
  refused: [
    32,
    {
      number: integer,
      reason: oneOfNames({ "other-plan": 1, "not-ready": 2, failed: 3 }, "unknown refusal reason"),
    },
  ],
  /** The node has exhausted its budget. The sender should retry after `waitMs`. */
  busy: [33, { number: integer, waitMs: integer }],
});

export type RepairMessage = FieldValue<typeof repairMessage>;
type MessageWithKind<Kind extends RepairMessage["kind"]> = Extract<
  RepairMessage,
  { readonly kind: Kind }
>;

export type RepairRequestKind = Extract<RepairMessage, { readonly partition: Partition }>["kind"];
export type RepairRequest<Kind extends RepairRequestKind = RepairRequestKind> =
  MessageWithKind<Kind>;
/** The response to a request that was not refused. */
export type RepairResponse<Kind extends RepairRequestKind = RepairRequestKind> =
  MessageWithKind<`${Kind}Answer`>;
export type RepairReply = RepairResponse | MessageWithKind<"refused" | "busy">;

export type PlanId = RepairRequest["plan"];
export type CompletenessState = FieldValue<typeof completenessState>;
export type FoundVersions = FieldValue<typeof found>;

export function isRepairRequest(message: RepairMessage): message is RepairRequest {
  return "partition" in message;
}

export function encodeRepairMessage(message: RepairMessage): Uint8Array {
  return encodeAs(repairMessage, message);
}

/**
 * Keys and versions in the result are views into `payload`. Throws ClusterError CLUSTER_MESSAGE for
 * a malformed message.
 */
export function decodeRepairMessage(payload: Uint8Array): RepairMessage {
  return decodeAs(validatedMessage, payload);
}

const validatedMessage = checked(
  repairMessage,
  isInRange,
  "offset or index is out of range for the partition",
);

/**
 * Whether all offsets and tree nodes are in range. Lists are ascending, so the last item decides.
 */
function isInRange(message: RepairMessage): boolean {
  switch (message.kind) {
    case "sums":
      return (message.nodes.at(-1) ?? 0) < 2 ** message.level;
    case "list":
      return (message.spans.at(-1)?.end ?? 0) <= message.partition.size;
    case "look":
      return (message.offsets.at(-1) ?? 0) < message.partition.size;
    case "page":
      return message.start < message.partition.size;
    case "listAnswer":
      return (message.entries.at(-1)?.offset ?? -1) < message.end;
    case "surveyAnswer":
      return (message.unconfirmed.at(-1) ?? 0) < KEYS_MAX;
    default:
      return true;
  }
}
