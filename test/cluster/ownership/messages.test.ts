import { describe, expect, test } from "vitest";
import {
  decodeLoadMessage,
  encodeLoadMessage,
  type LoadReport,
} from "../../../cluster/ownership/autoscale-decision.ts";
import {
  decodeOwnershipMessage,
  encodeOwnershipMessage,
  type OwnershipMessage,
} from "../../../cluster/ownership/ownership-messages.ts";
import { fuzzMessages } from "../wire/damaged-messages.ts";

/**
 * `founding` is a checksum of the initial ring, which distinguishes clusters with the same name.
 */
const header = { cluster: "c", founding: 300 };

/**
 * Each message with its encoding in hexadecimal, on which nodes of other versions rely. "ask"
 * requests the ownership (the ring and its epoch), and "deliver" returns it. "poll" requests a
 * node's progress in a ring change, and "polled" returns it, with any unfinished work in `whyBusy`.
 */
const MESSAGES: readonly (readonly [OwnershipMessage, string])[] = [
  [{ kind: "ask", ...header, epoch: 0 }, "010163ac0200"],
  [{ kind: "deliver", ...header, text: "é x" }, "020163ac0204c3a92078"],
  [{ kind: "poll", ...header, epoch: 7 }, "030163ac0207"],
  [{ kind: "polled", ...header, epoch: 7, whyBusy: undefined }, "040163ac020700"],
  [{ kind: "polled", ...header, epoch: 7, whyBusy: "busy" }, "040163ac02070462757379"],
  [{ kind: "refused", ...header, reason: "keyspaces", text: "no" }, "050163ac0204026e6f"],
  [{ kind: "greet", ...header, text: "" }, "060163ac0200"],
  [{ kind: "welcome", ...header, text: "w" }, "070163ac020177"],
];

describe("ownership messages", () => {
  test.each(MESSAGES)("%j has a fixed encoding, and decodes to itself", (message, hex) => {
    const bytes = encodeOwnershipMessage(message);
    expect(Buffer.from(bytes).toString("hex")).toBe(hex);
    expect(decodeOwnershipMessage(bytes)).toEqual(message);
  });

  test("are rejected if malformed, and otherwise have exactly one encoding", () => {
    const messages = MESSAGES.map(([message]) => message);
    fuzzMessages(messages, encodeOwnershipMessage, decodeOwnershipMessage);
  });

  test.each([
    ["080163ac0200", "an ownership message of unknown kind 8"],
    ["050163ac0205026e6f", "unknown refusal reason"],
    ["020163ac0201ff", "text that is not valid UTF-8"],
    ["010163ac020000", "unexpected trailing data"],
  ])("the bytes %s are rejected", (hex, message) => {
    expect(() => decodeOwnershipMessage(Buffer.from(hex, "hex"))).toThrow(message);
  });
});

describe("load messages", () => {
  // The autoscaler dismisses a node before it stops the node's machine.
  const load = { requestsPerSecond: 299.6, storedBytes: 2 ** 40 };
  const report: LoadReport = { kind: "report", cluster: "c", ...load, dismissalState: "done" };

  test("have a fixed encoding, which rounds the request rate", () => {
    const bytes = encodeLoadMessage(report);
    expect(Buffer.from(bytes).toString("hex")).toBe("010163ac0280808080802002");
    expect(decodeLoadMessage(bytes)).toEqual({ ...report, requestsPerSecond: 300 });
    const dismissal = encodeLoadMessage({ kind: "dismiss", cluster: "c" });
    expect(Buffer.from(dismissal).toString("hex")).toBe("020163");
    expect(decodeLoadMessage(dismissal)).toEqual({ kind: "dismiss", cluster: "c" });
  });

  test("are rejected if malformed, and otherwise have exactly one encoding", () => {
    const dismissal = { kind: "dismiss", cluster: "c" } as const;
    fuzzMessages([report, dismissal], encodeLoadMessage, decodeLoadMessage);
  });

  test("with an unknown dismissal state are rejected", () => {
    const bytes = encodeLoadMessage(report).slice();
    bytes[bytes.length - 1] = 3;
    expect(() => decodeLoadMessage(bytes)).toThrow("unknown state of a node removal");
  });
});
