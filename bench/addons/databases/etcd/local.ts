// Runs an etcd cluster on this machine. The members elect a leader and need a majority to serve
// requests.

import { HOST } from "../../../faults/free-ports.ts";
import { PeerProxy } from "../../../faults/peer-proxy.ts";
import type { ServerLinkDeps } from "../../../faults/server-links.ts";
import { StoreError } from "../../../system/store-error.ts";
import {
  type LocalOptions,
  LocalServers,
  type ServerParts,
  startServers,
} from "../servers/local-servers.ts";

const POLL_INTERVAL_MS = 20;

/**
 * The host in peer URLs. Partitions are injected by an HTTP proxy between the members, and Go (in
 * which etcd is written) bypasses proxies for 127.0.0.1, so the peers use this other address of the
 * local machine.
 */
const PEER_HOST = "0.0.0.0";

/**
 * Starts the members `etcd-1` (the initial leader), `etcd-2`, ... Rejects with the errors of
 * `startServers`.
 */
export function startLocalEtcd(dir: string, options: LocalOptions, linkDeps: ServerLinkDeps) {
  const create = (parts: ServerParts) => new LocalEtcd(parts);
  return startServers(dir, options, linkDeps, { kind: "etcd", hasPeerPorts: true, create });
}

class LocalEtcd extends LocalServers {
  readonly #proxies = new Map<string, Promise<PeerProxy>>();
  /** The member that was most recently promoted to leader. */
  #leader = this.names[0]!;

  /** Lists the leader first, so that it receives the writes. */
  get address(): string {
    const names = [this.#leader, ...this.names.filter((name) => name !== this.#leader)];
    return `etcd://${names.map((name) => `${HOST}:${this.getPort(name)}`).join()}`;
  }

  /** Resolves when the member serves requests, which requires a connected majority. */
  async restart(name: string): Promise<void> {
    const { processes, ports, peerPorts } = this.parts;
    await processes.stop(name);
    const clientUrl = `http://${HOST}:${ports.get(name)}`;
    const peerUrl = (member: string) => `http://${PEER_HOST}:${peerPorts.get(member)}`;
    const initialCluster = this.names.map((member) => `${member}=${peerUrl(member)}`).join();
    const proxy = await this.#getProxyAddress(name);
    await processes.start(name, {
      command: [
        ...["etcd", "--name", name, "--data-dir", "data", "--initial-cluster", initialCluster],
        ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
        ...["--listen-peer-urls", `http://${HOST}:${peerPorts.get(name)}`],
        ...["--initial-advertise-peer-urls", peerUrl(name)],
      ],
      // Override the user's web proxy settings, which must not apply to peer traffic.
      env: { HTTP_PROXY: proxy, http_proxy: proxy, NO_PROXY: "", no_proxy: "" },
      // The readiness check.
      answers: async () => (await this.#fetchState(name)) !== undefined,
    });
  }

  /** Resolves when the member has become the leader. */
  async promote(name: string): Promise<void> {
    for (;;) {
      const reachable = this.names.filter((member) => this.isReachable(member));
      if (!reachable.includes(name) || reachable.length <= this.names.length / 2) {
        const reason = "it is not connected to a majority of the members";
        throw new StoreError("STORE_UNREACHABLE", `cannot promote ${name}: ${reason}`);
      }
      const states = await Promise.all(reachable.map((member) => this.#fetchState(member)));
      const candidate = states[reachable.indexOf(name)];
      const leaderIndex = states.findIndex(
        (state) => state !== undefined && state.leader === state.id,
      );
      if (candidate !== undefined && candidate.leader === candidate.id) break;
      if (candidate !== undefined && leaderIndex >= 0) {
        await this.#request(reachable[leaderIndex]!, "maintenance/transfer-leadership", {
          targetID: candidate.id,
        });
      }
      await this.parts.processes.sleep(POLL_INTERVAL_MS);
    }
    this.#leader = name;
  }

  async recover(): Promise<void> {
    await Promise.all(this.names.map((name) => this.recoverServer(name)));
    await this.promote(this.#leader);
    const targetIndex = (await this.#fetchState(this.#leader))?.applied ?? 0;
    for (const name of this.names) {
      while (this.isRunning(name) && !(await this.#hasCaughtUp(name, targetIndex))) {
        await this.parts.processes.sleep(POLL_INTERVAL_MS);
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
  async #getProxyAddress(name: string): Promise<string> {
    const { links, peerPorts } = this.parts;
    if (links === undefined) return "";
    const findLinkPort = (port: number) => {
      const peer = this.names.find((member) => peerPorts.get(member) === port);
      return peer === undefined ? undefined : links.getLinkPort(name, peer);
    };
    const proxy = this.#proxies.getOrInsertComputed(name, () => PeerProxy.open(findLinkPort));
    return (await proxy).address;
  }

  async #hasCaughtUp(name: string, targetIndex: number): Promise<boolean> {
    return ((await this.#fetchState(name))?.applied ?? -1) >= targetIndex;
  }

  /** Returns undefined if the member does not respond. */
  async #fetchState(name: string): Promise<MemberState | undefined> {
    const response = await this.#request(name, "maintenance/status", {});
    if (response?.header === undefined) return undefined;
    const { header, leader = "", raftAppliedIndex, raftIndex } = response;
    return { id: header.member_id, leader, applied: Number(raftAppliedIndex ?? raftIndex) };
  }

  /** Calls the member's JSON API. Returns undefined if the member does not respond. */
  async #request(name: string, call: string, request: object): Promise<StatusResponse | undefined> {
    try {
      const url = `http://${HOST}:${this.getPort(name)}/v3/${call}`;
      const response = await fetch(url, { method: "POST", body: JSON.stringify(request) });
      return (await response.json()) as StatusResponse;
    } catch {
      return undefined;
    }
  }
}

/** etcd encodes 64-bit integers as JSON strings. */
interface StatusResponse {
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
