// etcd on this machine: members that elect a leader among themselves, and need a majority to serve.

import { HOST } from "../../faults/free-ports.ts";
import { PeerProxy } from "../../faults/peer-proxy.ts";
import type { LinkWorld } from "../../faults/server-links.ts";
import { StoreError } from "../../system/store-error.ts";
import {
  type LocalOptions,
  type LocalServers,
  ServerGroup,
  startServers,
} from "./local-servers.ts";

const ASK_EVERY_MS = 20;

/**
 * Peers are named by this address of the own machine. Go, in which etcd is written, never asks a
 * proxy for the usual one, and the links could not be cut.
 */
const PEER_HOST = "0.0.0.0";

interface LocalEtcdOptions extends LocalOptions {
  readonly members: number;
}

/** Starts `etcd-1`, the first leader, and others. Rejects with the errors of `startServers`. */
export async function startLocalEtcd(
  dir: string,
  { members, ...options }: LocalEtcdOptions,
  world: LinkWorld,
): Promise<LocalServers> {
  const names = Array.from({ length: members }, (_, i) => `etcd-${i + 1}`);
  const shape = { ...options, names, hasPeerPorts: true };
  return startServers(dir, shape, world, (parts) => new LocalEtcd(parts));
}

class LocalEtcd extends ServerGroup {
  readonly #proxies = new Map<string, Promise<PeerProxy>>();
  /** The member that was made the leader last. */
  #leader = this.names[0]!;

  /** The leader comes first, and takes the writes. */
  get address(): string {
    const names = [this.#leader, ...this.names.filter((name) => name !== this.#leader)];
    return `etcd://${names.map((name) => `${HOST}:${this.parts.ports.get(name)}`).join()}`;
  }

  /** Resolves when the member serves, for which a majority must reach each other. */
  async restart(name: string): Promise<void> {
    const { processes, ports, peerPorts } = this.parts;
    await processes.stop(name);
    const clients = `http://${HOST}:${ports.get(name)}`;
    const peerUrl = (of: string) => `http://${PEER_HOST}:${peerPorts.get(of)}`;
    const all = this.names.map((each) => `${each}=${peerUrl(each)}`).join();
    const proxy = await this.#proxyFor(name);
    await processes.start(name, {
      command: [
        ...["etcd", "--name", name, "--data-dir", "data", "--initial-cluster", all],
        ...["--listen-client-urls", clients, "--advertise-client-urls", clients],
        ...["--listen-peer-urls", `http://${HOST}:${peerPorts.get(name)}`],
        ...["--initial-advertise-peer-urls", peerUrl(name)],
      ],
      // A proxy that the user has for the web is none for peers.
      env: { HTTP_PROXY: proxy, http_proxy: proxy, NO_PROXY: "", no_proxy: "" },
      answers: async () => (await this.#stateOf(name)) !== undefined,
    });
  }

  /** Resolves when the member leads. */
  async promote(name: string): Promise<void> {
    for (;;) {
      const reached = this.names.filter((each) => this.isInReach(each));
      if (!reached.includes(name) || reached.length <= this.names.length / 2) {
        const why = `${name} is not among a majority of members that reach each other`;
        throw new StoreError("STORE_UNREACHABLE", `${why}, and cannot lead`);
      }
      const states = await Promise.all(reached.map((each) => this.#stateOf(each)));
      const own = states[reached.indexOf(name)];
      const at = states.findIndex((state) => state !== undefined && state.leader === state.id);
      if (own !== undefined && own.leader === own.id) break;
      if (own !== undefined && at >= 0) {
        await this.#ask(reached[at]!, "maintenance/transfer-leadership", { targetID: own.id });
      }
      await this.parts.processes.sleep(ASK_EVERY_MS);
    }
    this.#leader = name;
  }

  async recover(): Promise<void> {
    await Promise.all(this.names.map((name) => this.bringBack(name)));
    await this.promote(this.#leader);
    const written = (await this.#stateOf(this.#leader))?.applied ?? 0;
    for (const name of this.names) {
      while (this.isRunning(name) && !(await this.#hasAll(name, written))) {
        await this.parts.processes.sleep(ASK_EVERY_MS);
      }
    }
  }

  override async close(): Promise<void> {
    // First, since they use the links.
    const proxies = await Promise.all(this.#proxies.values());
    await Promise.all(proxies.map((proxy) => proxy.close()));
    await super.close();
  }

  /** Empty when peers reach each other directly. */
  async #proxyFor(name: string): Promise<string> {
    const { links, peerPorts } = this.parts;
    if (links === undefined) return "";
    let proxy = this.#proxies.get(name);
    if (proxy === undefined) {
      proxy = PeerProxy.open((port) => {
        const peer = this.names.find((each) => peerPorts.get(each) === port);
        return peer === undefined ? undefined : links.portFor(name, peer);
      });
      this.#proxies.set(name, proxy);
    }
    return (await proxy).address;
  }

  async #hasAll(name: string, written: number): Promise<boolean> {
    return ((await this.#stateOf(name))?.applied ?? -1) >= written;
  }

  /** Undefined when the member does not answer. */
  async #stateOf(name: string): Promise<MemberState | undefined> {
    const answer = await this.#ask(name, "maintenance/status", {});
    if (answer?.header === undefined) return undefined;
    const { header, leader = "", raftAppliedIndex, raftIndex } = answer;
    return { id: header.member_id, leader, applied: Number(raftAppliedIndex ?? raftIndex) };
  }

  /** Undefined when nothing answers. */
  async #ask(name: string, call: string, request: object): Promise<Answer | undefined> {
    try {
      const url = `http://${HOST}:${this.parts.ports.get(name)}/v3/${call}`;
      const answer = await fetch(url, { method: "POST", body: JSON.stringify(request) });
      return (await answer.json()) as Answer;
    } catch {
      return undefined;
    }
  }
}

/** Numbers of 64 bits come as text. */
interface Answer {
  readonly header?: { readonly member_id: string };
  readonly leader?: string;
  readonly raftIndex?: string;
  readonly raftAppliedIndex?: string;
}

interface MemberState {
  readonly id: string;
  /** The id of the member that this one takes for the leader; empty if there is none. */
  readonly leader: string;
  /** The last entry of the log that it has applied. */
  readonly applied: number;
}
