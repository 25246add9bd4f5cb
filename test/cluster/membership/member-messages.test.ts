import { describe, expect, test } from "vitest";
import {
  type Datagram,
  decodeDatagram,
  encodeDatagram,
  encodePart,
  type Part,
} from "../../../cluster/membership/member-messages.ts";
import { fuzzMessages } from "../wire/damaged-messages.ts";

const meta = new Uint8Array([1, 2, 3]);
const boot = 2 ** 52 - 1;
const HEADER = { cluster: 2 ** 32 - 1, boot, incarnation: 65_537 };

/**
 * Each part (one message in a datagram) with its encoding in hexadecimal, on which nodes of other
 * versions rely. `boot` identifies one process of a node, "beats" carries heartbeats, and "want"
 * requests the state of the listed members.
 */
const PARTS: readonly (readonly [Part, string])[] = [
  [{ kind: "ping", number: 2 ** 40 }, "01808080808020"],
  [{ kind: "pingRequest", number: 7, target: "n2" }, "0207026e32"],
  [{ kind: "ack", number: 0 }, "0300"],
  [{ kind: "nack", number: 3 }, "0403"],
  [
    { kind: "alive", node: "n1", incarnation: 2 ** 48 - 1, boot, meta },
    "05026e31ffffffffffff3fffffffffffffff0703010203",
  ],
  [{ kind: "suspect", node: "n1", incarnation: 1, by: "n2" }, "06026e3101026e32"],
  [{ kind: "dead", node: "n1", incarnation: 0, by: "n1" }, "07026e3100026e31"],
  [{ kind: "join", cluster: "c", wallMs: 1.8e12, detector: "phi" }, "08016380a0f1c2b13402"],
  [{ kind: "welcome", wallMs: 0, members: 1000 }, "0900e807"],
  [
    { kind: "refused", boot, reason: "clock", cluster: "c", wallMs: 5 },
    "0affffffffffffff0702016305",
  ],
  [{ kind: "exchange", list: "welcome" }, "0b03"],
  [
    { kind: "state", node: "n1", state: "left", incarnation: 9, boot, meta },
    "0c026e310309ffffffffffffff0703010203",
  ],
  [
    {
      kind: "beats",
      wantsAnswer: true,
      beats: [
        { node: "n1", incarnation: 1, heartbeat: 2 ** 40 },
        { node: "n2", incarnation: 2, heartbeat: 0 },
      ],
    },
    "0d0102026e3101808080808020026e320200",
  ],
  [{ kind: "beats", wantsAnswer: false, beats: [] }, "0d0000"],
  [{ kind: "want", nodes: ["n1", "n2"] }, "0e02026e31026e32"],
];
const ALL_PARTS = PARTS.map(([part]) => part);

function encode(parts: readonly Part[]): Uint8Array {
  return encodeDatagram(HEADER, parts.map(encodePart));
}

describe("the membership codec", () => {
  test.each(PARTS)("encodes %j to fixed bytes, and decodes it again", (part, hex) => {
    expect(Buffer.from(encodePart(part)).toString("hex")).toBe(hex);
    expect(decodeDatagram(encode([part]))).toMatchObject({ ...HEADER, parts: [part] });
  });

  test("decodes all parts from one datagram", () => {
    expect(decodeDatagram(encode(ALL_PARTS)).parts).toEqual(ALL_PARTS);
  });

  test("writes the header of a datagram, followed by its parts", () => {
    const hex = "01ffffffff0fffffffffffffff07818004018080808080200207026e32";
    expect(Buffer.from(encode(ALL_PARTS.slice(0, 2))).toString("hex")).toBe(hex);
  });

  test("rejects malformed datagrams, and accepts only canonical encodings", () => {
    const encodeComplete = ({ parts, ...header }: Datagram) =>
      encodeDatagram(header, parts.map(encodePart));
    const datagrams = ALL_PARTS.map((part, i) =>
      decodeDatagram(encode([part, ALL_PARTS[ALL_PARTS.length - 1 - i]!])),
    );
    fuzzMessages(datagrams, encodeComplete, decodeDatagram);
  });

  test.each([
    [[], "a truncated varint"],
    [[2, 1, 1, 1, 1], "unsupported membership format version"],
    [[1, 1, 1, 1], "a truncated varint"],
    [[1, 1, 1, 1, 77], "a membership message of unknown kind"],
    [[1, 255, 255, 255, 255, 16, 1, 1, 1], "cluster hash exceeds 32 bits"],
    [[1, 1, 1, 1, 11, 9], "unknown kind of member list"],
    [[1, 1, 1, 1, 13, 2, 0], "a flag must be 0 or 1, got 2"],
    [[1, 1, 1, 1, 13, 1, 1, 127], "a node name that is empty, too long or truncated"],
    [[1, 1, 1, 1, 14, 1, 1, 42], "a node name with invalid characters"],
  ])("rejects the bytes %j", (bytes, message) => {
    expect(() => decodeDatagram(Uint8Array.from(bytes))).toThrow(message);
  });

  test("rejects an incarnation or metadata above its limit", () => {
    const alive = { kind: "alive", node: "n1", incarnation: 1, boot, meta } as const;
    expect(() => decodeDatagram(encode([{ ...alive, incarnation: 2 ** 48 }]))).toThrow(/2\^48/);
    const long = { ...alive, meta: new Uint8Array(129) };
    expect(() => decodeDatagram(encode([long]))).toThrow(/node metadata is too long/);
  });
});
