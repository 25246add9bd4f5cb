// Runs a Redis Cluster on this machine. The first servers (`redis-1`, ...) are primaries, which
// divide the keys among them; the rest are replicas, assigned to the primaries round-robin. A
// replica fails over automatically once a majority of the primaries agree that its primary is down;
// `promote` forces an immediate failover.
//
// A new cluster is formed in two steps:
//  1. Each primary is assigned its range of slots, and the first server meets all the others.
//  2. Each replica is assigned its primary, as soon as it has learned of that primary.

import type { ServerLinkDeps } from "../../../faults/server-links.ts";
import { StoreError } from "../../../system/store-error.ts";
import { type LocalOptions, LocalServers, startServers } from "../servers/local-servers.ts";
import { createRedisStartOptions, REDIS_PERSISTENCE_ARGS, sendRedisCommand } from "./local.ts";
import { parseRedisInfo } from "./log.ts";

const POLL_INTERVAL_MS = 50;
const SLOTS = 16_384;
/** A primary that does not respond for this long is considered down. The Redis default is 15 s. */
const NODE_TIMEOUT_MS = 2000;

/**
 * `options.nodes` is the number of primaries: at least 3, because a majority must agree that a
 * primary is down. Rejects with the errors of `startServers`.
 */
export function startRedisCluster(dir: string, options: LocalOptions, linkDeps: ServerLinkDeps) {
  return startServers(dir, options, linkDeps, {
    kind: "redis",
    hasPeerPorts: true,
    advertisesOneAddress: true,
    layout: `a cluster of ${options.nodes} primaries`,
    create: (parts) => new LocalRedisCluster(parts),
  });
}

class LocalRedisCluster extends LocalServers {
  readonly #primaries = this.parts.options.nodes;

  /** The address of any reachable server; clients discover the other servers from it. */
  get address(): string {
    const name = this.names.find((server) => this.isReachable(server)) ?? this.names[0]!;
    return `redis-cluster://${this.getHost(name)}:${this.getPort(name)}`;
  }

  async restart(name: string): Promise<void> {
    const { processes, peerPorts, network, options } = this.parts;
    await processes.stop(name);
    const cluster = [
      ...["--cluster-enabled", "yes", "--cluster-port", `${peerPorts.get(name)}`],
      ...["--cluster-node-timeout", `${NODE_TIMEOUT_MS}`],
      // Otherwise a primary that has lost its replicas would be given a replica of another primary.
      ...["--cluster-allow-replica-migration", "no"],
    ];
    // Protected mode rejects non-loopback clients without a password, and with a separate network
    // all clients are non-loopback.
    const protectedModeArgs = network === undefined ? [] : ["--protected-mode", "no"];
    const settings = [
      ...REDIS_PERSISTENCE_ARGS[options.durability],
      ...cluster,
      ...protectedModeArgs,
    ];
    const start = createRedisStartOptions(this.getPort(name), settings, this.getHost(name));
    const command = network?.wrapCommand(name, start.command) ?? start.command;
    await processes.start(name, { ...start, command });
  }

  async promote(name: string): Promise<void> {
    if (!this.isReachable(name)) {
      throw new StoreError("STORE_UNREACHABLE", `cannot promote ${name}: it is down or paused`);
    }
    // If the server is already a primary, it rejects the command, which is harmless.
    await this.#send(name, "CLUSTER FAILOVER TAKEOVER");
  }

  async recover(): Promise<void> {
    await Promise.all(this.names.map((name) => this.recoverServer(name)));
    const first = parseRedisInfo(await this.#send(this.names[0]!, "CLUSTER INFO"));
    if (first.get("cluster_slots_assigned") !== `${SLOTS}`) await this.#formCluster();
    while (this.names.every((name) => this.isRunning(name)) && !(await this.#isFullyReplicated())) {
      await this.parts.processes.sleep(POLL_INTERVAL_MS);
    }
  }

  #send(name: string, command: string): Promise<string> {
    return sendRedisCommand(this.getPort(name), command, this.getHost(name));
  }

  /**
   * Step 1. Commands that an interrupted earlier startup already applied are rejected, and their
   * effects remain.
   */
  async #formCluster(): Promise<void> {
    const getFirstSlot = (primary: number) => Math.round((primary * SLOTS) / this.#primaries);
    for (const [i, name] of this.names.entries()) {
      await this.#send(name, `CLUSTER SET-CONFIG-EPOCH ${i + 1}`);
      if (i < this.#primaries) {
        await this.#send(
          name,
          `CLUSTER ADDSLOTSRANGE ${getFirstSlot(i)} ${getFirstSlot(i + 1) - 1}`,
        );
      }
      const ports = `${this.getPort(name)} ${this.parts.peerPorts.get(name)}`;
      if (i > 0) await this.#send(this.names[0]!, `CLUSTER MEET ${this.getHost(name)} ${ports}`);
    }
  }

  /**
   * Returns whether every server knows all the replicas, and each replica has caught up with its
   * primary.
   */
  async #isFullyReplicated(): Promise<boolean> {
    const before = await this.#fetchStates();
    const primaryOffsets = new Map(
      before
        .filter(({ info }) => info.get("role") === "master")
        .map(({ port, info }) => [`${port}`, Number(info.get("master_repl_offset"))]),
    );
    if (primaryOffsets.size !== this.#primaries) {
      await this.#assignReplicas();
      return false;
    }
    const replicas = this.names.length - this.#primaries;
    return (await this.#fetchStates()).every(({ info, replicasKnown }) => {
      if (info.get("cluster_state") !== "ok" || replicasKnown !== replicas) return false;
      if (info.get("role") === "master") return true;
      const isLinked = info.get("master_link_status") === "up";
      const targetOffset = primaryOffsets.get(info.get("master_port")!) ?? Number.POSITIVE_INFINITY;
      return isLinked && Number(info.get("slave_repl_offset")) >= targetOffset;
    });
  }

  /**
   * Step 2. A server rejects the command if it has not yet learned of its primary, or if it owns
   * slots.
   */
  async #assignReplicas(): Promise<void> {
    const ids = await Promise.all(
      this.names.slice(0, this.#primaries).map((name) => this.#send(name, "CLUSTER MYID")),
    );
    for (const [i, name] of this.names.slice(this.#primaries).entries()) {
      const [id] = /[\da-f]{40}/.exec(ids[i % this.#primaries]!) ?? [];
      await this.#send(name, `CLUSTER REPLICATE ${id}`);
    }
  }

  #fetchStates(): Promise<ServerState[]> {
    return Promise.all(
      this.names.map(async (name) => {
        const port = this.getPort(name);
        const reply = await this.#send(name, "INFO\r\nCLUSTER INFO\r\nCLUSTER NODES");
        const known = reply.match(/ (myself,)?slave [\da-f]{40} .* connected$/gm) ?? [];
        return { port, info: parseRedisInfo(reply), replicasKnown: known.length };
      }),
    );
  }
}

interface ServerState {
  readonly port: number;
  /** The INFO and CLUSTER INFO fields; empty if the server does not respond. */
  readonly info: ReadonlyMap<string, string>;
  /** The number of replicas in the cluster that this server considers healthy. */
  readonly replicasKnown: number;
}
