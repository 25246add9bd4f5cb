// A baseline to compare streams against: each replica request from one node to another is a
// separate unary gRPC call. All other messages use the streams. The setting `replicaCalls` enables
// it; it is always slower.
//
// A request and its response carry the same request number after their kind (wire/codec.ts). The
// kind of a response is the kind of its request plus one.

import {
  type ChannelCredentials,
  Client,
  type ServerUnaryCall,
  type sendUnaryData,
} from "@grpc/grpc-js";
import type { NodeId, NodeNetwork } from "../../runtime.ts";
import { Kind } from "../../wire/message.ts";
import { PEER_SERVICE } from "./definition.ts";
import { CHANNEL_OPTIONS, type Secrets } from "./dial.ts";
import { encodeGreeting, readGreeting } from "./handshake.ts";
import { decodeFrame, encodeFrame, type Greeting } from "./link.ts";

const REQUEST_KINDS: ReadonlySet<number | undefined> = new Set([
  ...[Kind.read, Kind.coordinate, Kind.merge, Kind.scanPart],
]);

type Handler = (from: NodeId, datagram: Uint8Array) => void;
type Done = sendUnaryData<Buffer>;

export interface UnaryNetworkParts {
  readonly self: Greeting;
  readonly streams: NodeNetwork;
  readonly getAddress: (node: NodeId) => string | undefined;
  readonly credentials: ChannelCredentials;
  readonly secrets: Secrets;
}

export class UnaryNetwork implements NodeNetwork {
  readonly #parts: UnaryNetworkParts;
  readonly #clients = new Map<NodeId, Client>();
  /** Open calls, keyed by the calling node, the kind of the request and its number. */
  readonly #calls = new Map<string, Done>();
  #handler: Handler = () => {};

  constructor(parts: UnaryNetworkParts) {
    this.#parts = parts;
  }

  get connections(): NodeNetwork["connections"] {
    return this.#parts.streams.connections;
  }

  onDatagram(handler: Handler): void {
    this.#handler = handler;
    this.#parts.streams.onDatagram(handler);
  }

  send(to: NodeId, datagram: Uint8Array): void {
    const kind = datagram[0]!;
    const number = readRequestNumber(datagram);
    if (REQUEST_KINDS.has(kind) && number !== 0) {
      this.#sendRequest(to, datagram);
      return;
    }
    const call = `${to} ${kind - 1} ${number}`;
    const done = this.#calls.get(call);
    if (done === undefined) {
      this.#parts.streams.send(to, datagram);
      return;
    }
    this.#calls.delete(call);
    done(null, encodeFrame([datagram], datagram.length, 0));
  }

  /** Implements the method `Ask` of the service `Peer`. */
  handleCall(call: ServerUnaryCall<Buffer, Buffer>, done: Done): void {
    const greeting = readGreeting(call.metadata);
    if (typeof greeting === "string") return;
    decodeFrame(call.request, (datagram) => {
      this.#calls.set(`${greeting.node} ${datagram[0]} ${readRequestNumber(datagram)}`, done);
      this.#handler(greeting.node, datagram);
    });
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }

  #sendRequest(to: NodeId, datagram: Uint8Array): void {
    const { self, getAddress, credentials, secrets } = this.#parts;
    const address = getAddress(to);
    if (address === undefined) return;
    const client = this.#clients.get(to) ?? new Client(address, credentials, CHANNEL_OPTIONS);
    this.#clients.set(to, client);
    const metadata = encodeGreeting(self);
    for (const [name, secret] of Object.entries(secrets)) metadata.set(name, secret);
    const { path, requestSerialize, responseDeserialize } = PEER_SERVICE.Ask;
    client.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize,
      encodeFrame([datagram], datagram.length, 0),
      metadata,
      (error, frame) => {
        // An error counts as a lost datagram.
        if (error === null) decodeFrame(frame!, (response) => this.#handler(to, response));
      },
    );
  }
}

/** Reads the request number: the varint after the kind. */
function readRequestNumber(datagram: Uint8Array): number {
  let number = 0;
  let scale = 1;
  for (let at = 1; at < datagram.length; at++) {
    const byte = datagram[at]!;
    number += (byte & 127) * scale;
    if (byte < 128) break;
    scale *= 128;
  }
  return number;
}
