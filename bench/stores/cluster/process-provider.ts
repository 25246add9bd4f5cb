// An autoscaler provider that uses local processes as machines. A node sends requests to its parent
// process, which starts and stops nodes in the same folder (serve-provider.ts).

import type { Provider, Wish } from "../../../cluster/ownership/autoscale-settings.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";

/** Starts `start` nodes in the data centre and racks of `placement`, or stops the node `stop`. */
export type ProviderRequest =
  | { readonly id: number; readonly start: number; readonly placement: Wish }
  | { readonly id: number; readonly stop: string };

export interface ProviderReply {
  readonly id: number;
  readonly nodes?: readonly RingNode[];
  readonly error?: string;
}

/** Returns undefined if this process has no IPC channel to its parent. */
export function createParentProvider(): Provider | undefined {
  if (process.send === undefined) return undefined;
  const waiting = new Map<number, PromiseWithResolvers<readonly RingNode[]>>();
  let lastRequestId = 0;
  process.on("message", ({ id, nodes = [], error }: ProviderReply) => {
    if (error === undefined) waiting.get(id)?.resolve(nodes);
    else waiting.get(id)?.reject(new Error(error));
    waiting.delete(id);
  });
  process.on("disconnect", () => {
    for (const pending of waiting.values())
      pending.reject(new Error("the parent process that starts nodes has disconnected"));
  });
  // The channel must not keep the node alive.
  process.channel?.unref();
  const sendRequest = (request: object): Promise<readonly RingNode[]> => {
    const response = Promise.withResolvers<readonly RingNode[]>();
    waiting.set(++lastRequestId, response);
    process.send!({ id: lastRequestId, ...request });
    return response.promise;
  };
  return {
    start: (count, placement) => sendRequest({ start: count, placement }),
    stop: async (node) => void (await sendRequest({ stop: node })),
  };
}
