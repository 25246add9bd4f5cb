// Runs a Redis Cluster on this machine. The first servers (`redis-1`, ...) are primaries, which
// divide the keys among them; the rest are replicas, assigned to the primaries round-robin. A
// replica fails over automatically once a majority of the primaries agree that its primary is down;
// `promote` forces an immediate failover.
//
// A new cluster is formed in two steps:
//  1. Each primary is assigned its range of slots, and the first server meets all the others.
//  2. Each replica is assigned its primary, as soon as it has learned of that primary.

import type { LinkWorld } from "../../faults/server-links.ts";
import { StoreError } from "../../system/store-error.ts";
import { askRedis, factsIn, REDIS_LOGS, redisStart } from "./local-redis.ts";
import {
  type LocalOptions,
  type LocalServers,
  ServerGroup,
  startServers,
} from "./local-servers.ts";

const ASK_EVERY_MS = 50;
const SLOTS = 16_384;
/** A primary that does not respond for this long is considered down. The Redis default is 15 s. */
const LOST_AFTER_MS = 2000;

interface LocalClusterOptions extends LocalOptions {
  /** The number of primaries: at least 3, because a majority must agree that a primary is down. */
  readonly nodes: number;
  /** The number of replicas per primary. */
  readonly replicas: number;
  /** The durability of an acknowledged write on each server. Default: `os`. */
  readonly durability?: keyof typeof REDIS_LOGS;
}

/** Rejects with the errors of `startServers`. */
export function startLocalRedisCluster(
  dir: string,
  { nodes, replicas, durability = "os", ...options }: LocalClusterOptions,
  world: LinkWorld,
): Promise<LocalServers> {
  const names = Array.from({ length: nodes * (1 + replicas) }, (_, i) => `redis-${i + 1}`);
  const layout = `a cluster of ${nodes} primaries`;
  const shape = { ...options, names, hasPeerPorts: true, hasOneAddress: true, layout };
  return startServers(dir, shape, world, (parts) => {
    return new LocalRedisCluster(parts, nodes, REDIS_LOGS[durability]);
  });
}

class LocalRedisCluster extends ServerGroup {
  readonly #primaries: number;
  readonly #log: readonly string[];

  constructor(
    parts: ConstructorParameters<typeof ServerGroup>[0],
    primaries: number,
    log: readonly string[],
  ) {
    super(parts);
    this.#primaries = primaries;
    this.#log = log;
  }

  /** The address of any reachable server; clients discover the other servers from it. */
  get address(): string {
    const name = this.names.find((each) => this.isInReach(each)) ?? this.names[0]!;
    return `redis-cluster://${this.hostOf(name)}:${this.#portOf(name)}`;
  }

  async restart(name: string): Promise<void> {
    const { processes, peerPorts, network } = this.parts;
    await processes.stop(name);
    const cluster = [
      ...["--cluster-enabled", "yes", "--cluster-port", `${peerPorts.get(name)}`],
      ...["--cluster-node-timeout", `${LOST_AFTER_MS}`],
      // Otherwise a primary that has lost its replicas would be given a replica of another primary.
      ...["--cluster-allow-replica-migration", "no"],
    ];
    // Protected mode rejects non-loopback clients without a password, and with a separate network
    // all clients are non-loopback.
    const isOpen = network === undefined ? [] : ["--protected-mode", "no"];
    const settings = [...this.#log, ...cluster, ...isOpen];
    const { command, answers } = redisStart(this.#portOf(name), settings, this.hostOf(name));
    await processes.start(name, {
      command: network?.commandFor(name, command) ?? command,
      answers,
    });
  }

  async promote(name: string): Promise<void> {
    if (!this.isInReach(name)) {
      throw new StoreError("STORE_UNREACHABLE", `cannot promote ${name}: it is down or paused`);
    }
    // If the server is already a primary, it rejects the command, which is harmless.
    await this.#ask(name, "CLUSTER FAILOVER TAKEOVER");
  }

  async recover(): Promise<void> {
    await Promise.all(this.names.map((name) => this.bringBack(name)));
    const first = factsIn(await this.#ask(this.names[0]!, "CLUSTER INFO"));
    if (first.get("cluster_slots_assigned") !== `${SLOTS}`) await this.#form();
    while (this.names.every((name) => this.isRunning(name)) && !(await this.#isWhole())) {
      await this.parts.processes.sleep(ASK_EVERY_MS);
    }
  }

  #portOf(name: string): number {
    return this.parts.ports.get(name)!;
  }

  #ask(name: string, command: string): Promise<string> {
    return askRedis(this.#portOf(name), command, this.hostOf(name));
  }

  /**
   * Step 1. Commands that an interrupted earlier startup already applied are rejected, and their
   * effects remain.
   */
  async #form(): Promise<void> {
    const firstOf = (primary: number) => Math.round((primary * SLOTS) / this.#primaries);
    for (const [i, name] of this.names.entries()) {
      await this.#ask(name, `CLUSTER SET-CONFIG-EPOCH ${i + 1}`);
      if (i < this.#primaries) {
        await this.#ask(name, `CLUSTER ADDSLOTSRANGE ${firstOf(i)} ${firstOf(i + 1) - 1}`);
      }
      const ports = `${this.#portOf(name)} ${this.parts.peerPorts.get(name)}`;
      if (i > 0) await this.#ask(this.names[0]!, `CLUSTER MEET ${this.hostOf(name)} ${ports}`);
    }
  }

  /**
   * Returns whether every server knows all the replicas, and each replica has caught up with its
   * primary.
   */
  async #isWhole(): Promise<boolean> {
    const before = await this.#states();
    const written = new Map(
      before
        .filter(({ facts }) => facts.get("role") === "master")
        .map(({ port, facts }) => [`${port}`, Number(facts.get("master_repl_offset"))]),
    );
    if (written.size !== this.#primaries) {
      await this.#tellRoles();
      return false;
    }
    const replicas = this.names.length - this.#primaries;
    return (await this.#states()).every(({ facts, replicasKnown }) => {
      if (facts.get("cluster_state") !== "ok" || replicasKnown !== replicas) return false;
      if (facts.get("role") === "master") return true;
      const isLinked = facts.get("master_link_status") === "up";
      const asked = written.get(facts.get("master_port")!) ?? Number.POSITIVE_INFINITY;
      return isLinked && Number(facts.get("slave_repl_offset")) >= asked;
    });
  }

  /**
   * Step 2. A server rejects the command if it has not yet learned of its primary, or if it owns
   * slots.
   */
  async #tellRoles(): Promise<void> {
    const ids = await Promise.all(
      this.names.slice(0, this.#primaries).map((name) => this.#ask(name, "CLUSTER MYID")),
    );
    for (const [i, name] of this.names.slice(this.#primaries).entries()) {
      const [id] = /[\da-f]{40}/.exec(ids[i % this.#primaries]!) ?? [];
      await this.#ask(name, `CLUSTER REPLICATE ${id}`);
    }
  }

  #states(): Promise<ServerState[]> {
    return Promise.all(
      this.names.map(async (name) => {
        const port = this.#portOf(name);
        const answer = await this.#ask(name, "INFO\r\nCLUSTER INFO\r\nCLUSTER NODES");
        const known = answer.match(/ (myself,)?slave [\da-f]{40} .* connected$/gm) ?? [];
        return { port, facts: factsIn(answer), replicasKnown: known.length };
      }),
    );
  }
}

interface ServerState {
  readonly port: number;
  /** The INFO and CLUSTER INFO fields; empty if the server does not respond. */
  readonly facts: ReadonlyMap<string, string>;
  /** The number of replicas in the cluster that this server considers healthy. */
  readonly replicasKnown: number;
}
