// An autoscaler provider that uses local processes as machines. A node sends requests to its parent
// process, which starts and stops nodes in the same folder (`serveProvider` in process-cluster.ts).

import type { Provider, Wish } from "../../cluster/ownership/autoscale-settings.ts";
import type { RingNode } from "../../cluster/ring/ring.ts";

/** Starts `start` nodes in the data centre and racks of `wish`, or stops the node `stop`. */
export type ProviderRequest =
  | { readonly id: number; readonly start: number; readonly wish: Wish }
  | { readonly id: number; readonly stop: string };

export interface ProviderReply {
  readonly id: number;
  readonly nodes?: readonly RingNode[];
  readonly error?: string;
}

/** Returns undefined if this process has no IPC channel to its parent. */
export function parentProvider(): Provider | undefined {
  if (process.send === undefined) return undefined;
  const waiting = new Map<number, PromiseWithResolvers<readonly RingNode[]>>();
  let asked = 0;
  process.on("message", ({ id, nodes = [], error }: ProviderReply) => {
    if (error === undefined) waiting.get(id)?.resolve(nodes);
    else waiting.get(id)?.reject(new Error(error));
    waiting.delete(id);
  });
  process.on("disconnect", () => {
    for (const each of waiting.values())
      each.reject(new Error("the parent process that starts nodes has disconnected"));
  });
  // The channel must not keep the node alive.
  process.channel?.unref();
  const ask = (request: object): Promise<readonly RingNode[]> => {
    const answer = Promise.withResolvers<readonly RingNode[]>();
    waiting.set(++asked, answer);
    process.send!({ id: asked, ...request });
    return answer.promise;
  };
  return {
    start: (count, wish) => ask({ start: count, wish }),
    stop: async (node) => void (await ask({ stop: node })),
  };
}
