// Controls the CPU meters of nodes that are child processes (cpu-meter.ts), over IPC.

import type { MeterCommand, MeteredStep, MeterReply } from "./cpu-meter.ts";

/** The part of a `ChildProcess` that is used here. */
interface MeterChannel {
  readonly connected: boolean;
  send(command: MeterCommand, onSent: (error: Error | null) => void): unknown;
  on(event: "message" | "disconnect", listener: (reply: Partial<MeterReply>) => void): unknown;
}

interface MeteredNode {
  readonly channel: MeterChannel;
  /** The commands that await their replies, oldest first. */
  readonly waiting: ((steps: readonly MeteredStep[]) => void)[];
}

export class NodeMeters {
  /** The latest process of each node. */
  readonly #nodes = new Map<string, MeteredNode>();
  #getCommand = (_id: string): MeterCommand => ({ slowness: 1, keepsSteps: false });

  /** Registers a process. A node that restarts keeps its slowness. */
  addNode(id: string, channel: MeterChannel): void {
    const node: MeteredNode = { channel, waiting: [] };
    channel.on("message", ({ steps }) => steps && node.waiting.shift()?.(steps));
    channel.on("disconnect", () => {
      for (const resolve of node.waiting.splice(0)) resolve([]);
    });
    this.#nodes.set(id, node);
    void this.#request(id, node);
  }

  /** Sets the slowness of each node, and resolves to the steps of all since the last call. */
  async reset(getSlowness: (id: string) => number, keepsSteps = false): Promise<MeteredStep[]> {
    this.#getCommand = (id) => ({ slowness: getSlowness(id), keepsSteps });
    const replies = Array.from(this.#nodes, ([id, node]) => this.#request(id, node));
    return (await Promise.all(replies)).flat();
  }

  #request(id: string, { channel, waiting }: MeteredNode): Promise<readonly MeteredStep[]> {
    if (!channel.connected) return Promise.resolve([]);
    return new Promise((resolve) => {
      waiting.push(resolve);
      channel.send(this.#getCommand(id), () => {});
    });
  }
}
