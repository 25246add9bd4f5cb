// Opens and accepts streams. Both ends exchange greetings, and refuse a peer of another cluster or
// protocol version.
//
// Steps to open a stream:
//  1. This end dials, and sends its greeting as metadata.
//  2. The other end replies with its greeting, or refuses with a status and the reason.
//  3. The stream is then a link, until either end closes it or it breaks.

import { Metadata, status } from "@grpc/grpc-js";
import { ClusterError } from "../../errors.ts";
import { decodeOwnershipMessage } from "../../ownership/ownership-messages.ts";
import type { NodeId, NodeTimers } from "../../runtime.ts";
import { NODE_NAME } from "../../wire/bytes.ts";
import { decodeMessage } from "../../wire/codec.ts";
import { Kind } from "../../wire/message.ts";
import { CLUSTER_KEY, checkClusterName } from "./access.ts";
import type { Dialler } from "./dial.ts";
import type { AcceptedStream, DialListener } from "./frame-stream.ts";
import { type Greeting, Link, type LinkEvents } from "./link.ts";
import { describeUnreachable } from "./status.ts";
import type { Outbox } from "./unsent-responses.ts";

const CONNECT_TIMEOUT_MS = 3000;

/** These statuses mean that the other end is temporarily unavailable, not that it refused. */
const TEMPORARY_STATUSES: ReadonlySet<number> = new Set([status.UNAVAILABLE, status.CANCELLED]);

const NOT_FOR_CLIENTS = "the client's role does not permit this message";

export interface HandshakeParts extends LinkEvents {
  /** On a node: counts the responses to the client on this connection. */
  readonly openOutbox?: (peer: string) => Outbox;
  readonly self: Greeting;
  readonly timers: NodeTimers;
  readonly dial: Dialler;
  readonly onOpen: (link: Link) => void;
  readonly onLost: (link: Link) => void;
  /** Called when either end has refused the other. */
  readonly onRefused: (address: string, why: string) => void;
}

export class Handshake {
  readonly #parts: HandshakeParts;
  #clientCount = 0;

  constructor(parts: HandshakeParts) {
    this.#parts = parts;
  }

  /**
   * Rejects with ClusterError CLUSTER_REFUSED if either end refuses the other, and with
   * CLUSTER_UNAVAILABLE if the address does not respond.
   * @param wanted the expected node; undefined to accept any node
   */
  open(address: string, wanted: NodeId | undefined): Promise<Link> {
    const { self, dial, timers, onOpen, onLost, onRefused } = this.#parts;
    const opened = Promise.withResolvers<Link>();
    let link: Link | undefined;
    const fail = (code: "CLUSTER_REFUSED" | "CLUSTER_UNAVAILABLE", why: string): void => {
      if (code === "CLUSTER_REFUSED") onRefused(address, why);
      opened.reject(new ClusterError(code, `${address}: ${why}`));
      cancel();
    };
    const stopWaiting = timers.after(CONNECT_TIMEOUT_MS, () => {
      fail(
        "CLUSTER_UNAVAILABLE",
        `no response within ${CONNECT_TIMEOUT_MS} ms: check that a node is running at this address`,
      );
    });
    const onGreeting: DialListener["onGreeting"] = (metadata, certifiedName, stream) => {
      stopWaiting();
      const greeting = readGreeting(metadata);
      if (typeof greeting === "string") return fail("CLUSTER_REFUSED", greeting);
      // The certificate of a node is valid for that node alone.
      if (certifiedName !== undefined && certifiedName !== greeting.node) {
        return fail(
          "CLUSTER_REFUSED",
          `the peer's certificate belongs to another node, ${certifiedName}`,
        );
      }
      if (wanted !== undefined && greeting.node !== wanted) {
        return fail(
          "CLUSTER_REFUSED",
          `expected node ${wanted} at this address, found ${greeting.node}`,
        );
      }
      link = new Link(
        stream,
        { other: greeting, isDialledHere: true, isReadOnly: false },
        this.#parts,
      );
      onOpen(link);
      opened.resolve(link);
    };
    const onEnd: DialListener["onEnd"] = ({ code, details }) => {
      stopWaiting();
      link?.end();
      if (link !== undefined) onLost(link);
      else if (TEMPORARY_STATUSES.has(code))
        fail("CLUSTER_UNAVAILABLE", describeUnreachable(details));
      else fail("CLUSTER_REFUSED", details);
    };
    const onFrame = (frame: Uint8Array): void => link?.receive(frame);
    const cancel = dial(address, encodeGreeting(self), { onGreeting, onFrame, onEnd }, timers);
    return opened.promise;
  }

  /**
   * Accepts a stream that another process opened. A client is given a name that no node can have,
   * and may send only the messages that its role allows.
   */
  accept(stream: AcceptedStream, isReadOnly: boolean): void {
    const { self, onOpen, onLost, onRefused } = this.#parts;
    const greeting = readGreeting(stream.metadata);
    const why = typeof greeting === "string" ? greeting : findMismatch(self, greeting);
    if (typeof greeting === "string" || why !== undefined) {
      onRefused(stream.getPeer(), why!);
      stream.refuse({ code: status.FAILED_PRECONDITION, details: why! });
      return;
    }
    const isClient = greeting.address === "";
    const { onDatagram } = this.#parts;
    const events: LinkEvents = {
      ...this.#parts,
      onDatagram: (from, datagram, waitedMs) => {
        if (!isClient || mayClientSend(datagram, isReadOnly)) onDatagram(from, datagram, waitedMs);
        else stream.refuse({ code: status.PERMISSION_DENIED, details: NOT_FOR_CLIENTS });
      },
    };
    const node = isClient ? `client:${++this.#clientCount}` : greeting.node;
    const other = { ...greeting, node };
    let isLost = false;
    const onEnd = (): void => {
      link.end();
      link.outbox?.close();
      if (!isLost) onLost(link);
      isLost = true;
    };
    const frames = stream.greet(encodeGreeting(self), (frame) => link.receive(frame), onEnd);
    const link: Link = new Link(frames, { other, isDialledHere: false, isReadOnly }, events);
    if (isClient) link.outbox = this.#parts.openOutbox?.(stream.getPeer());
    onOpen(link);
  }
}

/** The protocol version, which must be the same at both ends. */
const PROTOCOL = 1;

export function encodeGreeting(greeting: Greeting): Metadata {
  const metadata = new Metadata();
  metadata.set("ringbench-protocol", String(PROTOCOL));
  metadata.set(CLUSTER_KEY, greeting.cluster);
  metadata.set("ringbench-node", greeting.node);
  metadata.set("ringbench-address", greeting.address);
  metadata.set("ringbench-since", String(greeting.sinceMs));
  metadata.set("ringbench-stamps", "2");
  metadata.set("ringbench-offers", "1");
  metadata.set("ringbench-finished-writes", "1");
  return metadata;
}

/** Returns the greeting, or an error message if it is invalid. */
export function readGreeting(metadata: Metadata): Greeting | string {
  const readField = (name: string): string => String(metadata.get(`ringbench-${name}`)[0] ?? "");
  const protocol = readField("protocol");
  if (protocol !== String(PROTOCOL)) {
    const peerProtocol = protocol === "" ? "none" : protocol;
    return (
      `the peer's protocol version is ${peerProtocol}, expected ${PROTOCOL}: run the same ` +
      "version of ringbench everywhere"
    );
  }
  const node = readField("node");
  const sinceMs = Number(readField("since"));
  if (!NODE_NAME.test(node) || !Number.isSafeInteger(sinceMs))
    return "the peer's greeting has no valid node name or start time";
  if (readField("stamps") !== "2" || readField("offers") === "") {
    return `${node} runs a release before a7e8d31: upgrade all nodes and clients to a7e8d31 first`;
  }
  const greeting = { cluster: readField("cluster"), node, address: readField("address"), sinceMs };
  return {
    ...greeting,
    ...(readField("finished-writes") === "" && { lacksFinishedWrites: true }),
  };
}

/** Returns why two processes must not connect to each other, or undefined if they may. */
function findMismatch(own: Greeting, other: Greeting): string | undefined {
  if (other.address === "") {
    const why = checkClusterName(own.cluster, other.cluster);
    if (why !== undefined) return why;
  } else if (own.cluster !== other.cluster && other.cluster !== "") {
    return (
      `${other.node} belongs to cluster ${other.cluster}, but ` +
      `${own.node} belongs to cluster ${own.cluster}`
    );
  }
  if (own.node === other.node) {
    return `both ends are named ${own.node}: use a unique name for each node`;
  }
  return undefined;
}

const READS: ReadonlySet<number | undefined> = new Set([Kind.get, Kind.getMany, Kind.scan]);
const WRITES: ReadonlySet<number | undefined> = new Set([
  Kind.put,
  Kind.compareAndSet,
  Kind.finishedWrites,
]);

/**
 * Whether a client may send this datagram: the requests that its role allows, and a request for the
 * ring (an ownership message, `Kind.plan`, of the kind "ask"). All other messages are reserved for
 * nodes, because they could change data or membership.
 */
function mayClientSend(datagram: Uint8Array, isReadOnly: boolean): boolean {
  const [kind] = datagram;
  if (READS.has(kind)) return true;
  return WRITES.has(kind) ? !isReadOnly : kind === Kind.plan && isRingRequest(datagram);
}

function isRingRequest(datagram: Uint8Array): boolean {
  try {
    const message = decodeMessage(datagram);
    return message.kind === Kind.plan && decodeOwnershipMessage(message.payload).kind === "ask";
  } catch (error) {
    if (error instanceof ClusterError) return false;
    throw error;
  }
}
