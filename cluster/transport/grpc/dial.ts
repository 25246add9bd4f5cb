// Opens the gRPC streams that carry frames to other nodes.

import {
  type ChannelCredentials,
  Client,
  type ClientDuplexStream,
  type Metadata,
} from "@grpc/grpc-js";
import { ClusterError } from "../../errors.ts";
import { PEER_SERVICE } from "./definition.ts";

export interface DialledStream {
  readonly stream: ClientDuplexStream<Buffer, Buffer>;
  /** Closes the connection of the stream. */
  readonly close: () => void;
}

/**
 * Frames are normally much smaller, but a datagram with all siblings of a key may be this large.
 */
const MESSAGE_BYTES_MAX = 256 * 1024 * 1024;

/**
 * Every node's certificate has this host name, and no client's does. Certificates do not list the
 * addresses at which nodes are reached, so TLS verifies this name instead. The certificate's
 * subject identifies the individual node.
 */
export const NODE_HOST = "node.ringbench";

/** Channel options, the same at both ends. */
export const CHANNEL_OPTIONS = {
  "grpc.ssl_target_name_override": NODE_HOST,
  "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
  "grpc.max_send_message_length": MESSAGE_BYTES_MAX,
  // A peer that disappears without closing its connection is detected within these times.
  "grpc.keepalive_time_ms": 5000,
  "grpc.keepalive_timeout_ms": 3000,
  // With this window, one stream saturates a 1 Gbit/s link with a latency of 100 ms.
  "grpc-node.flow_control_window": 16 * 1024 * 1024,
  "grpc.enable_channelz": 0,
  // By default grpc-js uses the proxy in `http_proxy` and similar variables. Nodes usually share a
  // private network, which such a proxy cannot reach.
  get "grpc.enable_http_proxy"() {
    return process.env.RINGBENCH_USE_PROXY === "1" ? 1 : 0;
  },
} as const;

/** Channels to one address otherwise share a connection, and so its reconnect backoff. */
export const OWN_CONNECTION = { "grpc.use_local_subchannel_pool": 1 } as const;

/** Metadata that identifies the caller when certificates are not used. */
export type Secrets = Readonly<Record<string, string>>;

/**
 * Returns the metadata that carries a token.
 * @throws ClusterError CLUSTER_SETTINGS if gRPC cannot send the token; the message omits the token
 */
export function createTokenSecrets(token: string | undefined): Secrets {
  if (token === undefined) return {};
  // A token from a file or an environment variable may end in a space or a line break.
  const trimmed = token.trim();
  if (/^[!-~]*$/.test(trimmed)) return { authorization: `Bearer ${trimmed}` };
  const problem = "the token contains characters other than visible ASCII";
  const advice = "generate a new token, and add it to the token file";
  throw new ClusterError(
    "CLUSTER_SETTINGS",
    `${problem}, which cannot be sent in a request: ${advice}`,
  );
}

export function createDialler(credentials: ChannelCredentials, secrets: Secrets = {}) {
  return (address: string, greeting: Metadata): DialledStream => {
    for (const [name, secret] of Object.entries(secrets)) greeting.set(name, secret);
    const client = new Client(address, credentials, {
      ...CHANNEL_OPTIONS,
      // The stream gets its own connection, which ends with it.
      ...OWN_CONNECTION,
    });
    const { path, requestSerialize, responseDeserialize } = PEER_SERVICE.Link;
    const stream = client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      greeting,
    );
    return { stream, close: () => client.close() };
  };
}
