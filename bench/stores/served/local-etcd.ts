// Runs an etcd cluster on this machine. The members elect a leader and need a majority to serve
// requests.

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
 * The host in peer URLs. Links are cut in an HTTP proxy, and Go (in which etcd is written) bypasses
 * proxies for 127.0.0.1, so the peers use this other address of the local machine.
 */
const PEER_HOST = "0.0.0.0";

interface LocalEtcdOptions extends LocalOptions {
  readonly members: number;
}

/**
 * Starts the members `etcd-1` (the initial leader), `etcd-2`, ... Rejects with the errors of
 * `startServers`.
 */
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
  /** The member that was most recently promoted to leader. */
  #leader = this.names[0]!;

  /** Lists the leader first, so that it receives the writes. */
  get address(): string {
    const names = [this.#leader, ...this.names.filter((name) => name !== this.#leader)];
    return `etcd://${names.map((name) => `${HOST}:${this.parts.ports.get(name)}`).join()}`;
  }

  /** Resolves when the member serves requests, which requires a connected majority. */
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
      // Override the user's web proxy settings, which must not apply to peer traffic.
      env: { HTTP_PROXY: proxy, http_proxy: proxy, NO_PROXY: "", no_proxy: "" },
      answers: async () => (await this.#stateOf(name)) !== undefined,
    });
  }

  /** Resolves when the member has become the leader. */
  async promote(name: string): Promise<void> {
    for (;;) {
      const reached = this.names.filter((each) => this.isInReach(each));
      if (!reached.includes(name) || reached.length <= this.names.length / 2) {
        const why = "it is not part of a connected majority of members";
        throw new StoreError("STORE_UNREACHABLE", `cannot promote ${name}: ${why}`);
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
    // Close the proxies first, because they use the links.
    const proxies = await Promise.all(this.#proxies.values());
    await Promise.all(proxies.map((proxy) => proxy.close()));
    await super.close();
  }

  /** Returns the address of the member's proxy, or "" if peers connect directly. */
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

  /** Returns undefined if the member does not respond. */
  async #stateOf(name: string): Promise<MemberState | undefined> {
    const answer = await this.#ask(name, "maintenance/status", {});
    if (answer?.header === undefined) return undefined;
    const { header, leader = "", raftAppliedIndex, raftIndex } = answer;
    return { id: header.member_id, leader, applied: Number(raftAppliedIndex ?? raftIndex) };
  }

  /** Calls the member's JSON API. Returns undefined if the member does not respond. */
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

/** etcd encodes 64-bit integers as JSON strings. */
interface Answer {
  readonly header?: { readonly member_id: string };
  readonly leader?: string;
  readonly raftIndex?: string;
  readonly raftAppliedIndex?: string;
}

interface MemberState {
  readonly id: string;
  /** The ID of the leader according to this member; empty if there is no leader. */
  readonly leader: string;
  /** The index of the last Raft log entry that this member has applied. */
  readonly applied: number;
}
