// The network links between servers on this machine. Each link passes through its own TCP proxy, so
// that it can be cut without root privileges.

import type { Clock } from "../../engines/storage/machine.ts";
import type { Timer } from "../measure/time/timer.ts";
import { HOST } from "./free-ports.ts";
import { ServerPartitions } from "./server-partitions.ts";
import { TcpProxy } from "./tcp-proxy.ts";

export interface ServerLinkDeps {
  readonly clock: Clock;
  readonly timer: Timer;
  /** Prints a one-line warning for the user. */
  readonly warn?: (line: string) => void;
}

interface Link {
  readonly ends: readonly [from: string, to: string];
  readonly proxy: Promise<TcpProxy>;
}

export class ServerLinks extends ServerPartitions {
  readonly #ports: ReadonlyMap<string, number>;
  readonly #deps: ServerLinkDeps;
  readonly #links = new Map<string, Link>();

  /** @param ports the port on which each server listens, by server name */
  constructor(ports: ReadonlyMap<string, number>, deps: ServerLinkDeps) {
    super();
    this.#ports = ports;
    this.#deps = deps;
  }

  /** Returns the proxy port through which `from` reaches `to`, and opens the proxy on first use. */
  async getLinkPort(from: string, to: string): Promise<number> {
    const key = `${from} ${to}`;
    let link = this.#links.get(key);
    if (link === undefined) {
      const target = { host: HOST, port: this.#ports.get(to)! };
      const proxy = TcpProxy.open({ ...this.#deps, target });
      link = { ends: [from, to], proxy };
      this.#links.set(key, link);
    }
    const proxy = await link.proxy;
    proxy.set({ isCut: this.arePartitioned(from, to) });
    return proxy.port;
  }

  async close(): Promise<void> {
    const proxies = await Promise.all([...this.#links.values()].map(({ proxy }) => proxy));
    await Promise.all(proxies.map((proxy) => proxy.close()));
  }

  protected async applyPartitions(): Promise<void> {
    for (const { ends, proxy } of this.#links.values()) {
      (await proxy).set({ isCut: this.arePartitioned(...ends) });
    }
  }
}
