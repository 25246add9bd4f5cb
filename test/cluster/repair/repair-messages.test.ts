import { describe, expect, test } from "vitest";
import { Partition } from "../../../cluster/repair/index/key-index.ts";
import {
  decodeRepairMessage as decode,
  encodeRepairMessage as encode,
  type RepairMessage,
} from "../../../cluster/repair/repair-messages.ts";
import { fuzzMessages } from "../wire/damaged-messages.ts";

const key = new Uint8Array([1, 2, 3]);
const empty = new Uint8Array(0);
const header = {
  number: 2 ** 40,
  // The epoch of the ring, and the hash of the replication rule.
  plan: { epoch: 5, rule: 2 ** 32 - 1 },
  partition: new Partition(2 ** 32 - 9, 100),
};
const number = 7;
const maxHash = 2 ** 48 - 1;

/**
 * Each message with its encoding, which must stay compatible with nodes of other versions. The
 * messages are defined in cluster/repair/repair-messages.ts.
 *
 * "sums" requests the sums of hash tree nodes, "list" the hashes in spans of offsets, "look" the
 * keys at offsets, and "fetch" and "page" the versions of keys. "survey" requests confirmation of
 * tombstones, and "drop" their removal. `term` changes when the responder restarts or transfers
 * keys, and "founding" means that it is an empty replica of a new cluster.
 */
const MESSAGES: readonly (readonly [RepairMessage, string])[] = [
  [
    { kind: "sums", ...header, level: 0, nodes: [0] },
    "0180808080802005ffffffff0ff7ffffff0f64000100",
  ],
  [
    { kind: "sums", ...header, level: 20, nodes: [0, 1, 17, 2 ** 20 - 1] },
    "0180808080802005ffffffff0ff7ffffff0f641404000110eeff3f",
  ],
  [
    { kind: "list", ...header, spans: [{ start: 0, end: 4 }] },
    "0280808080802005ffffffff0ff7ffffff0f64010004",
  ],
  [
    {
      kind: "list",
      ...header,
      spans: [
        { start: 3, end: 4 },
        { start: 9, end: 108 },
      ],
    },
    "0280808080802005ffffffff0ff7ffffff0f640203010563",
  ],
  [
    { kind: "look", ...header, offsets: [0, 1, 107] },
    "0380808080802005ffffffff0ff7ffffff0f640300016a",
  ],
  [
    { kind: "fetch", ...header, keys: [key, empty] },
    "0480808080802005ffffffff0ff7ffffff0f64020301020300",
  ],
  [
    {
      kind: "push",
      ...header,
      entries: [
        { key, versions: empty },
        { key: empty, versions: key },
      ],
    },
    "0580808080802005ffffffff0ff7ffffff0f640203010203000003010203",
  ],
  [{ kind: "claim", ...header, leaseMs: 5000 }, "0980808080802005ffffffff0ff7ffffff0f648827"],
  [{ kind: "claimAnswer", number, isGranted: true }, "190701"],
  [
    {
      kind: "offer",
      ...header,
      fetches: true,
      entries: [
        { key, outline: key },
        { key: empty, outline: "absent" },
      ],
    },
    "0a80808080802005ffffffff0ff7ffffff0f64010203010203050102030000",
  ],
  [{ kind: "offerAnswer", number, entries: [{ isWanted: true, found: key }] }, "1a07010105010203"],
  [
    { kind: "scan", ...header, partitions: [new Partition(9, 100)], after: key, keysOnly: true },
    "0b80808080802005ffffffff0ff7ffffff0f640109640401020301",
  ],
  [
    {
      kind: "scanAnswer",
      number,
      keys: 2,
      storeKeys: 3,
      last: undefined,
      entries: [{ key, versions: empty }],
    },
    "1b07020300010301020300",
  ],
  [{ kind: "page", ...header, start: 107 }, "0680808080802005ffffffff0ff7ffffff0f646b"],
  [
    {
      kind: "sumsAnswer",
      number,
      level: 16,
      keys: 2 ** 40,
      completeness: "founding",
      sums: [0, 1, maxHash],
    },
    "1107108080808080200203000000000000000000000001ffffffffffff",
  ],
  [
    {
      kind: "survey",
      ...header,
      isLast: true,
      tombstones: [
        { key, hash: 1 },
        { key: empty, hash: maxHash },
      ],
    },
    "0780808080802005ffffffff0ff7ffffff0f6401020301020300000000000100ffffffffffff",
  ],
  [
    { kind: "survey", ...header, isLast: false, tombstones: [] },
    "0780808080802005ffffffff0ff7ffffff0f640000",
  ],
  [
    { kind: "drop", ...header, tombstones: [{ key, hash: maxHash }] },
    "0880808080802005ffffffff0ff7ffffff0f640103010203ffffffffffff",
  ],
  [
    {
      kind: "listAnswer",
      number,
      end: 2 ** 32,
      entries: [
        { offset: 4, hash: 1 },
        { offset: 4, hash: 2 },
        { offset: 9, hash: maxHash },
      ],
    },
    "1207808080801003040000000000010000000000000205ffffffffffff",
  ],
  [{ kind: "listAnswer", number, end: 0, entries: [] }, "12070000"],
  [
    {
      kind: "lookAnswer",
      number,
      end: 9,
      entries: [
        { key, hash: 1 },
        { key: empty, hash: maxHash },
      ],
    },
    "130709020301020300000000000100ffffffffffff",
  ],
  [
    { kind: "fetchAnswer", number, found: [key, empty, "absent", "unreadable"] },
    "14070405010203020001",
  ],
  [{ kind: "pushAnswer", number, failed: 3 }, "150703"],
  [
    {
      kind: "pageAnswer",
      number,
      end: 9,
      entries: [
        { key, found: "absent" },
        { key: empty, found: key },
      ],
    },
    "1607090203010203000005010203",
  ],
  [
    { kind: "surveyAnswer", number, term: 2 ** 41, unconfirmed: [0, 3, 511] },
    "1707808080808040030003fc03",
  ],
  [{ kind: "dropAnswer", number, failed: 1 }, "180701"],
  [{ kind: "refused", number, reason: "not-ready" }, "200702"],
  [{ kind: "busy", number, waitMs: 250 }, "2107fa01"],
];

describe("anti-entropy messages", () => {
  test.each(MESSAGES)("%j encodes to the expected bytes, and round-trips", (message, hex) => {
    expect(Buffer.from(encode(message)).toString("hex")).toBe(hex);
    expect(decode(encode(message))).toEqual(message);
  });

  test("are rejected if malformed, and have exactly one encoding if accepted", () => {
    const messages = MESSAGES.map(([message]) => message);
    fuzzMessages(messages, encode, decode);
  });

  test.each<[string, number[]]>([
    ["no bytes", []],
    ["an unknown request", [9, 1, 1, 1, 0, 9]],
    ["an unknown response", [34, 1]],
    ["a tree node that is out of range for its level", [1, 7, 5, 9, 9, 100, 1, 1, 2]],
    ["tree nodes that are not strictly ascending", [1, 7, 5, 9, 9, 100, 4, 2, 3, 0]],
    ["an empty span", [2, 7, 5, 9, 9, 100, 1, 0, 0]],
    ["two spans that adjoin", [2, 7, 5, 9, 9, 100, 2, 0, 4, 0, 4]],
    ["a span past the end of the partition", [2, 7, 5, 9, 9, 100, 1, 0, 92]],
    ["an offset past the end", [18, 7, 4, 1, 4, 0, 0, 0, 0, 0, 1]],
    ["the hash that is reserved for absent keys", [18, 7, 4, 1, 3, 0, 0, 0, 0, 0, 0]],
    ["an unknown refusal reason", [32, 7, 4]],
    ["trailing bytes", [33, 7, 4, 0]],
  ])("with %s are rejected", (_, bytes) => {
    const error = expect.objectContaining({ code: "CLUSTER_MESSAGE" });
    expect(() => decode(Uint8Array.from(bytes))).toThrow(error);
  });
});
