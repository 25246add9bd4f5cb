// The links between the nodes of a cluster on this machine, which can be cut to create partitions.
//
// A node has the same address for all its peers, so the address does not identify the connecting
// peer. Each node therefore opens its outgoing connections through its own HTTP proxy
// (faults/peer-proxy.ts). This also works with TLS, which the proxy tunnels. Clients connect
// directly.

import { PeerProxy } from "../../faults/peer-proxy.ts";
import { type ServerLinkDeps, ServerLinks } from "../../faults/server-links.ts";
import { parsePort, readNodeList } from "./process-cluster.ts";

export class NodeLinks extends ServerLinks {
  readonly #dir: string;
  readonly #ports: Map<string, number>;
  readonly #proxies = new Map<string, PeerProxy>();

  /** @param dir the folder of the cluster */
  constructor(dir: string, deps: ServerLinkDeps) {
    const ports = new Map<string, number>();
    super(ports, deps);
    this.#dir = dir;
    this.#ports = ports;
  }

  /** Returns the environment variables that make a node connect through its proxy. */
  async getProxyEnv(id: string): Promise<Record<string, string>> {
    // Refresh the ports, since nodes may have joined.
    for (const node of readNodeList(this.#dir)) this.#ports.set(node.id, parsePort(node.address));
    let proxy = this.#proxies.get(id);
    if (proxy === undefined) {
      proxy = await PeerProxy.open((port) => {
        const peer = [...this.#ports].find(([, peerPort]) => peerPort === port);
        return peer && this.getLinkPort(id, peer[0]);
      });
      this.#proxies.set(id, proxy);
    }
    const noBypass = { no_proxy: "", no_grpc_proxy: "" };
    return { RINGBENCH_USE_PROXY: "1", grpc_proxy: proxy.address, ...noBypass };
  }

  override async close(): Promise<void> {
    await Promise.all([...this.#proxies.values()].map((proxy) => proxy.close()));
    await super.close();
  }
}
