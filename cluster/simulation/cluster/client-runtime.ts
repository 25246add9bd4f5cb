// The runtime of a simulated client: virtual time, network and randomness.
//
// It also implements the planted (deliberate) bugs that alter client messages, so that production
// code needs no hooks for them:
//   reads-unanswered       the response to a read is dropped
//   reads-answered-empty   a read returns no values
//   retries-renamed        a client retries with a new request id

import type { ClientRuntime } from "../../client/options.ts";
import type { NodeId, NodeProbes, RandomStream } from "../../runtime.ts";
import { decodeMessage, encodeMessage } from "../../wire/codec.ts";
import { Kind } from "../../wire/message.ts";
import type { World } from "../world/world.ts";

export function createSimulatedClientRuntime(
  world: World,
  id: NodeId,
  random: RandomStream,
): ClientRuntime {
  const { scheduler, network } = world;
  const filter = createBugFilter(world.probes);
  return {
    nodeId: id,
    clock: { nowMs: () => world.nowMs, wallMs: () => world.nowMs },
    timers: {
      after: (delayMs, callback) => {
        const handle = scheduler.schedule(delayMs * 1000, callback);
        return () => scheduler.cancel(handle);
      },
    },
    random: random.split("client"),
    network: {
      send: (to, datagram) => network.send(id, to, filter?.toNode(datagram) ?? datagram),
      onDatagram: (handler) => {
        network.attach(id, (from, datagram) => {
          const received = filter === undefined ? datagram : filter.toClient(datagram);
          if (received !== undefined) handler(from, received);
          return true;
        });
      },
    },
  };
}

/** Each function returns the datagram to deliver, possibly modified; undefined drops it. */
interface MessageFilter {
  readonly toNode: (datagram: Uint8Array) => Uint8Array;
  readonly toClient: (datagram: Uint8Array) => Uint8Array | undefined;
}

/** Higher than any request number that a client uses. */
const RETRY_NUMBER_BASE = 1e9;

/** Creates the filter that implements a planted client bug; undefined if the run has none. */
function createBugFilter(probes: NodeProbes): MessageFilter | undefined {
  const isUnanswered = probes.isPlanted("reads-unanswered");
  const isEmpty = probes.isPlanted("reads-answered-empty");
  const isRenamed = probes.isPlanted("retries-renamed");
  if (!isUnanswered && !isEmpty && !isRenamed) return undefined;
  const reads = new Set<number>();
  return {
    toNode: (datagram) => {
      const message = decodeMessage(datagram);
      if (message.kind === Kind.get) reads.add(message.attempt);
      if (message.kind !== Kind.put || !isRenamed) return datagram;
      // The attempt number goes into the request id, so that each attempt gets a new id.
      const { client } = message.id;
      return encodeMessage({
        ...message,
        id: { client, number: RETRY_NUMBER_BASE + message.attempt },
      });
    },
    toClient: (datagram) => {
      const message = decodeMessage(datagram);
      const isRead = message.kind === Kind.answer && reads.has(message.attempt);
      if (!isRead || message.error !== undefined || isRenamed) return datagram;
      return isEmpty ? encodeMessage({ ...message, values: [], context: undefined }) : undefined;
    },
  };
}
