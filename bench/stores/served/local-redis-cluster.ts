// A Redis Cluster on this machine: `redis-1` and the next are its primaries, which share the keys,
// and the others copy them in turn. A replica takes over by itself once most primaries agree that
// its own is lost, and `promote` makes it do so at once.
//
// A new cluster is formed in these steps.
//  1. Each primary gets its share of the slots, and all servers meet the first one.
//  2. The others are told whom to copy, as soon as they know it.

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
/** A primary that is silent for so long is taken for lost. The default of Redis is 15 s. */
const LOST_AFTER_MS = 2000;

interface LocalClusterOptions extends LocalOptions {
  /** Primaries: 3 or more, since most of them must agree that one is lost. */
  readonly nodes: number;
  /** Replicas of each. */
  readonly replicas: number;
  /** What an acknowledged write survives on each server; the default is `os`. */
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

  /** Any server tells clients of the others. */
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
      // Else a primary that has lost its replicas would get one of another.
      ...["--cluster-allow-replica-migration", "no"],
    ];
    // Else it takes no clients from elsewhere without a password, and they are elsewhere.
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
      throw new StoreError("STORE_UNREACHABLE", `${name} is down or paused, and cannot take over`);
    }
    // A primary refuses, which changes nothing.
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

  /** Step 1. What was done before, by a start that was interrupted, is refused and stays. */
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

  /** Whether all know who copies whom, and each replica has what its primary had written. */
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

  /** Step 2. Those that do not know their primary yet refuse, and so do those that have slots. */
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
  /** Empty when the server does not answer. */
  readonly facts: ReadonlyMap<string, string>;
  /** Replicas in the whole cluster that this server takes for healthy. */
  readonly replicasKnown: number;
}
