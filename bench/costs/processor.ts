// Gives a simulated node, or the load generator, one core. It wraps the node's network, and
// imitates the event loop of a process with a `GrpcNetwork`:
//
//  1. Each socket is read once, and delivers all frames that have arrived on it. A read of a key on
//     one socket can therefore overtake a write that arrived earlier on another, and be stale.
//  2. While this queues ever more messages, step 1 is repeated a few times.
//  3. The queued messages are sent, in one frame to each peer.
//
// Each step takes the time that the cost profile gives for its work. Reading a socket, sending a
// frame and committing writes each cost as much as many messages. The cost of a request therefore
// falls as the load rises, and a node that falls behind catches up in cheap, large steps.
//
// The time of a step varies as the measured steps did, which includes garbage collection. A sync
// blocks the node at durability `sync`, and runs beside it at `group`. Where a latency model has
// slower writes than reads, the difference is the time of the disk, so the coordinator's own
// replica pays it too. Each data centre has one load generator, which pays only for its sockets.
//
// Invariants:
//  I1. At most one step is in progress, and `#isBusy` is true exactly while one is.
//  I2. The messages of a step are sent no earlier than its end.

import type { NodeId, NodeNetwork, RandomStream, Runtime } from "../../cluster/runtime.ts";
import { shouldKeepBatching } from "../../cluster/transport/grpc/batching.ts";
import type { CostProfile } from "../../reports/model/cost-profile.ts";
import {
  computeCostUs,
  countMessage,
  countSentBytes,
  countSocketRead,
  createWork,
  type Work,
} from "./work.ts";

type Handler = Parameters<NodeNetwork["onDatagram"]>[0];

/**
 * The messages of a frame that arrive together. The simulated network carries only byte arrays, so
 * this is an empty one.
 */
export class FramePart extends Uint8Array {
  readonly messages: Uint8Array[] = [];
  /** The delay in the network, and in the receiver's disk. */
  readonly delayUs: number;
  /** Only the first part of a frame costs a read of the socket. */
  readonly isFirst: boolean;
  arrivedMs = 0;

  constructor(delayUs: number, isFirst: boolean) {
    super(0);
    this.delayUs = delayUs;
    this.isFirst = isFirst;
  }
}

interface ProcessorOptions extends Pick<Runtime, "clock" | "timers" | "network"> {
  readonly profile: CostProfile;
  readonly random: RandomStream;
  /** Returns the delay of a message to a peer, at the quantile that was drawn for its frame. */
  readonly getDelayUs: (to: NodeId, message: Uint8Array, quantile: number) => number;
  /** Returns the multiplier for all CPU time. */
  readonly getSlowness: () => number;
  /** Called with the time for which a message has waited for the processor. */
  readonly onWait: (waitedMs: number) => void;
}

export class VirtualProcessor implements NodeNetwork {
  /** The time of all work except waking and sending frames, which a busier node does less. */
  demandUs = 0;
  readonly #options: ProcessorOptions;
  #handler: Handler = () => {};
  /** The sockets with unread frames, in the order in which they became readable. */
  readonly #inbox = new Map<NodeId, FramePart[]>();
  /** The sockets that the current poll has yet to read. */
  #polled: NodeId[] = [];
  #outbox = new Map<NodeId, Uint8Array[]>();
  /** The number of messages queued since the last flush: now, and after the previous poll. */
  #queuedCount = 0;
  #previousQueuedCount = 0;
  #batchTicks = 0;
  #blockedUs = 0;
  #isBusy = false;
  #restedAtMs = 0;
  /** The wait before the next read of a socket. */
  #idleMs = 0;

  constructor(options: ProcessorOptions) {
    this.#options = options;
  }

  onDatagram(handler: Handler): void {
    this.#handler = handler;
    this.#options.network.onDatagram((from, datagram) => {
      const part = datagram as FramePart;
      part.arrivedMs = this.#options.clock.nowMs();
      append(this.#inbox, from, part);
      if (this.#isBusy) return;
      this.#isBusy = true;
      this.#idleMs = part.arrivedMs - this.#restedAtMs;
      this.#poll();
    });
  }

  send(to: NodeId, message: Uint8Array): void {
    append(this.#outbox, to, message);
    this.#queuedCount++;
    this.#wake();
  }

  /** Stops the thread for a time, as a synchronous call to the disk does. */
  block(durationUs: number): void {
    this.#blockedUs += durationUs;
    this.demandUs += durationUs;
    this.#wake();
  }

  #wake(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#spend(createWork(), this.#poll);
  }

  readonly #poll = (): void => {
    this.#polled = [...this.#inbox.keys()];
    this.#receive();
  };

  /** Reads the next socket of the poll (step 1). */
  readonly #receive = (): void => {
    const from = this.#polled.shift();
    if (from === undefined) {
      this.#batchOrFlush();
      return;
    }
    const parts = this.#inbox.get(from)!;
    this.#inbox.delete(from);
    const work = createWork();
    for (const { messages, isFirst, arrivedMs } of parts) {
      if (isFirst) countSocketRead(work, this.#idleMs);
      const waitedMs = this.#options.clock.nowMs() - arrivedMs;
      for (const message of messages) {
        countMessage(work, message);
        this.#options.onWait(waitedMs);
        this.#handler(from, message, waitedMs);
      }
    }
    this.#idleMs = 0;
    this.#spend(work, this.#receive);
  };

  /** Performs steps 2 and 3. */
  #batchOrFlush(): void {
    const count = this.#queuedCount;
    if (shouldKeepBatching(count, this.#previousQueuedCount, this.#batchTicks)) {
      this.#previousQueuedCount = count;
      this.#batchTicks++;
      this.#poll();
      return;
    }
    const due = this.#outbox;
    this.#queuedCount = 0;
    this.#previousQueuedCount = 0;
    this.#batchTicks = 0;
    if (due.size === 0) {
      this.#continueOrRest();
      return;
    }
    this.#outbox = new Map();
    const work = createWork();
    work.sentFrames = due.size;
    for (const messages of due.values()) for (const sent of messages) countSentBytes(work, sent);
    this.#spend(work, () => {
      for (const [to, messages] of due) this.#sendFrame(to, messages);
      this.#continueOrRest();
    });
  }

  #continueOrRest(): void {
    this.#isBusy = this.#inbox.size + this.#queuedCount > 0;
    if (this.#isBusy) this.#poll();
    else this.#restedAtMs = this.#options.clock.nowMs();
  }

  /** Messages of different kinds may have different delays, so a frame may arrive in parts. */
  #sendFrame(to: NodeId, messages: readonly Uint8Array[]): void {
    const { getDelayUs, network, random } = this.#options;
    const quantile = random.nextDouble();
    const parts: FramePart[] = [];
    for (const message of messages) {
      const delayUs = getDelayUs(to, message, quantile);
      let part = parts.find((each) => each.delayUs === delayUs);
      if (part === undefined) {
        part = new FramePart(delayUs, parts.length === 0);
        parts.push(part);
      }
      part.messages.push(message);
    }
    for (const part of parts) network.send(to, part);
  }

  /** Calls `next` after the CPU time, and after the syncs that the step has made meanwhile. */
  #spend(work: Work, next: () => void): void {
    const { profile, random, timers, getSlowness } = this.#options;
    const factor = profile.spread[random.nextBelow(profile.spread.length)]! * getSlowness();
    const costUs = computeCostUs(work, profile) * factor;
    const avoidableUs = work.sentFrames * profile.frameUs + work.wakes * profile.wakeUs;
    this.demandUs += costUs - avoidableUs * factor;
    timers.after(costUs / 1000, () => {
      const blockedUs = this.#blockedUs;
      this.#blockedUs = 0;
      if (blockedUs === 0) next();
      else timers.after(blockedUs / 1000, next);
    });
  }
}

function append<T>(lists: Map<NodeId, T[]>, peer: NodeId, item: T): void {
  const list = lists.get(peer);
  if (list === undefined) lists.set(peer, [item]);
  else list.push(item);
}
