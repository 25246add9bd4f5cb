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
import {
  type LocalOptions,
  type LocalServers,
  ServerGroup,
  startServers,
} from "../servers/local-servers.ts";
import {
  createRedisStartOptions,
  parseRedisInfo,
  REDIS_PERSISTENCE_ARGS,
  sendRedisCommand,
} from "./local.ts";

const POLL_INTERVAL_MS = 50;
const SLOTS = 16_384;
/** A primary that does not respond for this long is considered down. The Redis default is 15 s. */
const NODE_TIMEOUT_MS = 2000;

interface LocalClusterOptions extends LocalOptions {
  /** The number of primaries: at least 3, because a majority must agree that a primary is down. */
  readonly nodes: number;
  /** The number of replicas per primary. */
  readonly replicas: number;
  /** The durability of an acknowledged write on each server. Default: `os`. */
  readonly durability?: keyof typeof REDIS_PERSISTENCE_ARGS;
}

/** Rejects with the errors of `startServers`. */
export function startRedisCluster(
  dir: string,
  { nodes, replicas, durability = "os", ...options }: LocalClusterOptions,
  linkDeps: ServerLinkDeps,
): Promise<LocalServers> {
  const names = Array.from({ length: nodes * (1 + replicas) }, (_, i) => `redis-${i + 1}`);
  const layout = `a cluster of ${nodes} primaries`;
  const groupOptions = {
    ...options,
    names,
    hasPeerPorts: true,
    advertisesOneAddress: true,
    layout,
  };
  return startServers(dir, groupOptions, linkDeps, (deps) => {
    return new LocalRedisCluster(deps, nodes, REDIS_PERSISTENCE_ARGS[durability]);
  });
}

class LocalRedisCluster extends ServerGroup {
  readonly #primaries: number;
  readonly #persistenceArgs: readonly string[];

  constructor(
    deps: ConstructorParameters<typeof ServerGroup>[0],
    primaries: number,
    persistenceArgs: readonly string[],
  ) {
    super(deps);
    this.#primaries = primaries;
    this.#persistenceArgs = persistenceArgs;
  }

  /** The address of any reachable server; clients discover the other servers from it. */
  get address(): string {
    const name = this.names.find((server) => this.isReachable(server)) ?? this.names[0]!;
    return `redis-cluster://${this.getHost(name)}:${this.#getPort(name)}`;
  }

  async restart(name: string): Promise<void> {
    const { processes, peerPorts, network } = this.parts;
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
    const settings = [...this.#persistenceArgs, ...cluster, ...protectedModeArgs];
    const { command, answers: isReady } = createRedisStartOptions(
      this.#getPort(name),
      settings,
      this.getHost(name),
    );
    await processes.start(name, {
      command: network?.wrapCommand(name, command) ?? command,
      answers: isReady,
    });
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

  #getPort(name: string): number {
    return this.parts.ports.get(name)!;
  }

  #send(name: string, command: string): Promise<string> {
    return sendRedisCommand(this.#getPort(name), command, this.getHost(name));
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
      const ports = `${this.#getPort(name)} ${this.parts.peerPorts.get(name)}`;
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
        const port = this.#getPort(name);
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
