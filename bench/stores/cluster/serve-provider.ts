// The end of process-provider.ts that runs in `cluster up`.

import type { ChildProcess } from "node:child_process";
import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { addNodes, removeNode } from "./process-cluster.ts";
import type { ProviderReply, ProviderRequest } from "./process-provider.ts";

/**
 * The most recent request from any node. Requests run one at a time, because concurrent requests
 * would choose the same ports.
 */
let lastRequest: Promise<unknown> = Promise.resolve();

/**
 * Starts and stops nodes at the request of a node's autoscaler (process-provider.ts), one request
 * at a time.
 */
export function serveProvider(child: ChildProcess, dir: string): void {
  const serve = async (request: ProviderRequest): Promise<readonly RingNode[]> => {
    if (!("stop" in request)) {
      const onChild = (newChild: ChildProcess) => serveProvider(newChild, dir);
      return addNodes(dir, request.start, request.placement, { onChild });
    }
    await removeNode(dir, request.stop);
    return [];
  };
  child.on("message", (request: ProviderRequest) => {
    const { id } = request;
    // Reports of activity share the channel.
    if (id === undefined) return;
    const done = lastRequest.then(() => serve(request));
    lastRequest = done.catch(() => {});
    done.then(
      (nodes) => child.send({ id, nodes } satisfies ProviderReply),
      (error: Error) => child.send({ id, error: error.message } satisfies ProviderReply),
    );
  });
}
