// Observes nodes that are child processes, over their IPC channels. The other end of a channel is
// in bench/addons/explain/profiled-node-main.ts.
//
// Invariant: a node that exits or does not respond never fails or hangs the run. It gets a note.

import { fileURLToPath } from "node:url";
import type { Timer } from "../../measure/time/timer.ts";
import { replaceNodeEntry } from "../../stores/cluster/node-command.ts";
import type { NodeProcessHooks } from "../../targets/instrument.ts";
import type { NodeObserver } from "./node-observer.ts";
import type { ProcessProfile } from "./profiler.ts";
import { summarizeQuorumWaits, type WaitBucket } from "./quorum-recorder.ts";

export interface NodeCommand {
  readonly command: "start" | "begin" | "end" | "stop";
  readonly node: string;
}

/** A node replies to `start` and to `stop`. Only the second reply has data. */
export interface NodeReply {
  readonly replyTo: NodeCommand["command"];
  readonly profile?: ProcessProfile | undefined;
  readonly buckets?: readonly WaitBucket[];
  /** Why the node has no profile. */
  readonly error?: string | undefined;
}

/** The part of a `ChildProcess` that is used here. */
interface NodeChannel {
  readonly connected: boolean;
  send(command: NodeCommand, onSent: (error: Error | null) => void): unknown;
  on(event: "message" | "disconnect", listener: (reply: NodeReply) => void): unknown;
}

interface ObservedNode {
  readonly id: string;
  readonly channel: NodeChannel;
  /** Whether the process started after the observation did. */
  readonly isLate: boolean;
  isPaused: boolean;
  wasPaused: boolean;
}

const ENTRY = fileURLToPath(new URL("./profiled-node-main.ts", import.meta.url));
/** Long enough to serialize a large profile on a busy machine. */
const REPLY_TIMEOUT_NS = 20e9;

export class NodeProcessObserver implements NodeObserver, NodeProcessHooks {
  readonly #v8Flags: readonly string[];
  readonly #timer: Pick<Timer, "after">;
  /** The latest process of each node. */
  readonly #nodes = new Map<string, ObservedNode>();
  #phase: "idle" | "started" | "measuring" | "ended" = "idle";

  constructor(timer: Pick<Timer, "after">, v8Flags: readonly string[] = []) {
    this.#timer = timer;
    this.#v8Flags = v8Flags;
  }

  mapCommand(command: readonly string[]): string[] {
    return replaceNodeEntry(command, [...this.#v8Flags, ENTRY]);
  }

  addNode(id: string, channel: NodeChannel): void {
    // A process that starts after the measured part has nothing to report.
    if (this.#phase === "ended") return;
    const node = { id, channel, isLate: this.#phase !== "idle", isPaused: false, wasPaused: false };
    this.#nodes.set(id, node);
    if (node.isLate) sendCommand(node, "start");
    if (this.#phase === "measuring") sendCommand(node, "begin");
  }

  setPaused(id: string, isPaused: boolean): void {
    const node = this.#nodes.get(id);
    if (node === undefined) return;
    node.isPaused = isPaused;
    node.wasPaused ||= isPaused && this.#phase !== "ended";
  }

  /** Resolves when the profilers of the nodes are running. */
  async start(): Promise<NodeObserver> {
    this.#phase = "started";
    await Promise.all([...this.#nodes.values()].map((node) => this.#request(node, "start")));
    return this;
  }

  beginMeasurement(): void {
    this.#phase = "measuring";
    for (const node of this.#nodes.values()) sendCommand(node, "begin");
  }

  endMeasurement(): void {
    this.#phase = "ended";
    for (const node of this.#nodes.values()) sendCommand(node, "end");
  }

  async stop(): ReturnType<NodeObserver["stop"]> {
    this.#phase = "ended";
    const nodes = [...this.#nodes.values()].sort((a, b) =>
      a.id.localeCompare(b.id, "en", { numeric: true }),
    );
    const replies = await Promise.all(nodes.map((node) => this.#request(node, "stop")));
    const waits = summarizeQuorumWaits(replies.flatMap((reply) => reply?.buckets ?? []));
    return {
      profiles: replies.flatMap((reply) => reply?.profile ?? []),
      quorumWaits: waits.quorumWaits,
      notes: [...nodes.flatMap((node, i) => describeGaps(node, replies[i])), ...waits.notes],
    };
  }

  /** Resolves to undefined if the node cannot reply, or does not reply in time. */
  async #request(node: ObservedNode, command: "start" | "stop"): Promise<NodeReply | undefined> {
    sendCommand(node, command);
    if (node.isPaused || !node.channel.connected) return undefined;
    const { promise, resolve } = Promise.withResolvers<NodeReply | undefined>();
    const cancel = this.#timer.after(REPLY_TIMEOUT_NS, () => resolve(undefined));
    node.channel.on("disconnect", () => resolve(undefined));
    node.channel.on("message", (reply) => {
      if (reply.replyTo === command) resolve(reply);
    });
    return promise.finally(cancel);
  }
}

function sendCommand({ id, channel }: ObservedNode, command: NodeCommand["command"]): void {
  // With a callback, a closed channel does not emit an `error` event (Node's documentation of
  // `subprocess.send`).
  channel.send({ command, node: id }, () => {});
}

function describeGaps(node: ObservedNode, reply: NodeReply | undefined): string[] {
  const { id, channel, isLate, isPaused, wasPaused } = node;
  const data = "its profile and the requests that it coordinated";
  if (reply === undefined) {
    const silence = isPaused ? "was still paused after the run" : "did not respond after the run";
    return [`Node ${id} ${channel.connected ? silence : "exited"}, so ${data} are missing.`];
  }
  const notes: string[] = [];
  if (reply.error !== undefined) notes.push(`Node ${id} could not be profiled: ${reply.error}.`);
  if (isLate)
    notes.push(`Node ${id} started during the run, so ${data} cover only the time since.`);
  if (wasPaused)
    notes.push(`Node ${id} was paused, and its profile may charge the pause to a function.`);
  return notes;
}
