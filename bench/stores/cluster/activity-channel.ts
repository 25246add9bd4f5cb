// Lets the parent of a node process read the node's activity over IPC. The parent also generates
// the load, and would spend over a millisecond on each gRPC call, which shows in the latencies.

import type { ActivityReport } from "../../../cluster/activity.ts";
import type { Timer } from "../../measure/time/timer.ts";

const REPLY_TIMEOUT_MS = 3000;

export interface ActivityRequest {
  readonly wantsActivity: true;
}

/** The part of a `ChildProcess` that is used here. Other messages share the channel. */
interface ParentChannel {
  send(request: ActivityRequest, onSent: (error: Error | null) => void): unknown;
  on(event: "message" | "disconnect", listener: (reply?: Partial<ActivityReport>) => void): unknown;
}

/** Runs in the node, and does nothing if it has no channel to its parent. */
export function serveActivity(getReport: () => ActivityReport): void {
  if (process.send === undefined) return;
  process.on("message", ({ wantsActivity }: Partial<ActivityRequest>) => {
    if (wantsActivity) process.send!(getReport(), () => {});
  });
}

export class ActivityReader {
  readonly #channel: ParentChannel;
  readonly #timer: Timer;
  #onReply: ((report: ActivityReport | undefined) => void) | undefined;

  constructor(channel: ParentChannel, timer: Timer) {
    this.#channel = channel;
    this.#timer = timer;
    channel.on("message", (reply) => reply?.activity && this.#onReply?.(reply as ActivityReport));
    channel.on("disconnect", () => this.#onReply?.(undefined));
  }

  /** Resolves to undefined if the node has exited or is frozen. Calls must not overlap. */
  read(): Promise<ActivityReport | undefined> {
    const { promise, resolve } = Promise.withResolvers<ActivityReport | undefined>();
    this.#onReply = resolve;
    const cancel = this.#timer.after(REPLY_TIMEOUT_MS * 1e6, () => resolve(undefined));
    this.#channel.send({ wantsActivity: true }, (error) => error && resolve(undefined));
    return promise.finally(cancel);
  }
}
