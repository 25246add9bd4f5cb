// Cassandra on this machine: nodes that all take reads and writes, each at an address of its own,
// since its clients look for all nodes at the same port.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type { types } from "cassandra-driver";
import type { Durability } from "../../../engines/engine.ts";
import type { LinkWorld } from "../../faults/server-links.ts";
import { StoreError } from "../../system/store-error.ts";
import { cassandraArchives } from "./cassandra-programs.ts";
import { loadDriver } from "./driver.ts";
import {
  type LocalOptions,
  type LocalServers,
  ServerGroup,
  startServers,
} from "./local-servers.ts";

const ASK_EVERY_MS = 200;
const HEAP_MIB_MAX = 1200;
/** Cassandra does not work with much less. */
const HEAP_MIB_MIN = 400;

/** Without a sync, a node that is killed loses what it wrote last. So there is none for `os`. */
const LOGS: Readonly<Record<"group" | "memory", string>> = {
  memory: "commitlog_sync: periodic\ncommitlog_sync_period: 10000ms",
  // Writes wait for the next sync, which comes so long after the last one.
  group: "commitlog_sync: group\ncommitlog_sync_group_window: 2ms",
};

/** Parts of Java that Cassandra uses although they are not meant for others. */
const EXPORTS = {
  "java.base": ["jdk.internal.misc", "jdk.internal.ref", "jdk.internal.util", "sun.nio.ch"],
  "java.management.rmi": ["com.sun.jmx.remote.internal.rmi"],
  "java.rmi": ["sun.rmi.registry", "sun.rmi.server", "sun.rmi.transport.tcp"],
};
const OPENS = {
  "java.base": [
    ...["java.io", "java.lang", "java.lang.module", "java.lang.reflect", "java.math", "java.net"],
    ...["java.nio", "java.util", "java.util.concurrent", "java.util.concurrent.atomic"],
    ...["jdk.internal.loader", "jdk.internal.math", "jdk.internal.module", "jdk.internal.ref"],
    ...["jdk.internal.reflect", "jdk.internal.util.jar", "sun.nio.ch"],
  ],
  "jdk.management": ["com.sun.management.internal"],
};

interface LocalCassandraOptions extends LocalOptions {
  readonly nodes: number;
  readonly durability: Durability;
  readonly downloads?: boolean;
}

/** Starts `cassandra-1` and others. Rejects with the errors of `startServers`. */
export async function startLocalCassandra(
  dir: string,
  { nodes, durability, downloads = false, ...options }: LocalCassandraOptions,
  world: LinkWorld,
): Promise<LocalServers> {
  const archives = await cassandraArchives(downloads, world.warn);
  const heapMiB = heapOf(nodes);
  const names = Array.from({ length: nodes }, (_, i) => `cassandra-${i + 1}`);
  const log = LOGS[durability === "memory" ? "memory" : "group"];
  const shape = { ...options, names, hasPeerPorts: true, hasOneAddress: true };
  return startServers(dir, shape, world, (parts) => {
    return new LocalCassandra(parts, { archives, heapMiB, log });
  });
}

/** Half of what is free is for the heaps: nodes take as much beside them. */
function heapOf(nodes: number): number {
  const freeMiB = Math.floor(os.freemem() / 2 ** 20);
  const heapMiB = Math.min(HEAP_MIB_MAX, Math.floor(freeMiB / 2 / nodes));
  if (heapMiB >= HEAP_MIB_MIN) return heapMiB;
  const what = `${nodes} nodes of Cassandra need ${2 * nodes * HEAP_MIB_MIN} MiB of memory`;
  throw new StoreError("STORE_PROGRAM", `${what}, and ${freeMiB} are free: start fewer`);
}

interface CassandraWays {
  readonly archives: readonly string[];
  readonly heapMiB: number;
  /** The settings of its log. */
  readonly log: string;
}

class LocalCassandra extends ServerGroup {
  readonly #ways: CassandraWays;
  /** The same on all nodes. */
  readonly #port: number;
  readonly #peerPort: number;

  constructor(parts: ConstructorParameters<typeof ServerGroup>[0], ways: CassandraWays) {
    super(parts);
    this.#ways = ways;
    this.#port = parts.ports.get(this.names[0]!)!;
    this.#peerPort = parts.peerPorts.get(this.names[0]!)!;
  }

  /** Clients learn of the others from any node that serves. */
  get address(): string {
    const name = this.names.find((each) => this.isInReach(each)) ?? this.names[0]!;
    return `cassandra://${this.hostOf(name)}:${this.#port}`;
  }

  async restart(name: string): Promise<void> {
    const { processes, folder, network } = this.parts;
    await processes.stop(name);
    const home = path.join(folder.path, name);
    const settings = path.join(home, "cassandra.yaml");
    fs.writeFileSync(settings, this.#settingsOf(name));
    fs.writeFileSync(path.join(home, "logback.xml"), LOGGING);
    const { archives, heapMiB } = this.#ways;
    const agent = archives.find((file) => path.basename(file).startsWith("jamm-"));
    const command = [
      ...["java", `-Xms${heapMiB}M`, `-Xmx${heapMiB}M`, "-Xss512k", "-XX:+UseG1GC"],
      ...["-XX:+PerfDisableSharedMem", "-Djdk.attach.allowAttachSelf=true"],
      ...(agent === undefined ? [] : [`-javaagent:${agent}`]),
      ...wordsFor("--add-exports", EXPORTS),
      ...wordsFor("--add-opens", OPENS),
      ...["-Dio.netty.tryReflectionSetAccessible=true", "-Djava.io.tmpdir=."],
      // Else it closes its log once it has started.
      ...["-Dcassandra-foreground=yes", "-XX:+ExitOnOutOfMemoryError"],
      ...[`-Dcassandra.config=${pathToFileURL(settings)}`, `-Dcassandra.storagedir=${home}`],
      // There are no nodes of earlier times to wait for.
      ...["-Dcassandra.skip_wait_for_gossip_to_settle=0", "-Dcassandra.ring_delay_ms=1000"],
      ...["-cp", [".", ...archives].join(path.delimiter)],
      "org.apache.cassandra.service.CassandraDaemon",
    ];
    await processes.start(name, {
      command: network?.commandFor(name, command) ?? command,
      answers: async () => {
        // Another server may have taken the port.
        const rows = await this.#ask(name, "SELECT cluster_name FROM system.local", 1);
        if (rows?.[0]?.cluster_name === this.#clusterName) return true;
        await processes.sleep(ASK_EVERY_MS);
        return false;
      },
    });
  }

  async promote(): Promise<void> {
    const what = "Cassandra has no primary, and all its nodes take writes";
    throw new StoreError("STORE_UNSUPPORTED", `${what}: leave promote out`);
  }

  /** Resolves when each node reaches all others. What one missed comes to it later. */
  async recover(): Promise<void> {
    await Promise.all(this.names.map((name) => this.bringBack(name)));
    // Each node has a copy of these records.
    const table = "system_distributed.view_build_status";
    const query = `SELECT status FROM ${table} WHERE keyspace_name = '' AND view_name = ''`;
    for (const name of this.names) {
      while (this.isRunning(name) && !(await this.#ask(name, query, this.names.length))) {
        await this.parts.processes.sleep(ASK_EVERY_MS);
      }
    }
  }

  get #clusterName(): string {
    return `ringbench-${this.#port}`;
  }

  protected override hostOf(name: string): string {
    return this.parts.network?.hostOf(name) ?? `127.0.0.${this.names.indexOf(name) + 1}`;
  }

  #settingsOf(name: string): string {
    const seeds = this.names.map((each) => `${this.hostOf(each)}:${this.#peerPort}`).join();
    return `cluster_name: ${this.#clusterName}
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
endpoint_snitch: SimpleSnitch
num_tokens: 16
auto_bootstrap: false
listen_address: ${this.hostOf(name)}
rpc_address: ${this.hostOf(name)}
storage_port: ${this.#peerPort}
native_transport_port: ${this.#port}
seed_provider:
  - class_name: org.apache.cassandra.locator.SimpleSeedProvider
    parameters: [{ seeds: "${seeds}" }]
${this.#ways.log}
`;
  }

  /** Undefined unless this node answers, and as many replicas with it. */
  async #ask(name: string, query: string, replicas: number): Promise<Rows | undefined> {
    const driver = await loadDriver("cassandra-driver", () => import("cassandra-driver"));
    const { AllowListPolicy, RoundRobinPolicy } = driver.policies.loadBalancing;
    const place = `${this.hostOf(name)}:${this.#port}`;
    const client = new driver.Client({
      contactPoints: [place],
      policies: { loadBalancing: new AllowListPolicy(new RoundRobinPolicy(), [place]) },
    });
    try {
      // The protocol has these numbers for the levels ONE, TWO and THREE.
      return (await client.execute(query, [], { consistency: replicas })).rows;
    } catch {
      return undefined;
    } finally {
      await client.shutdown();
    }
  }
}

type Rows = types.ResultSet["rows"];

const LOGGING = `<configuration>
  <appender name="log" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d{HH:mm:ss.SSS} %-5level %msg%n%ex{short}</pattern></encoder>
  </appender>
  <root level="WARN"><appender-ref ref="log"/></root>
</configuration>
`;

function wordsFor(flag: string, modules: Readonly<Record<string, readonly string[]>>): string[] {
  return Object.entries(modules).flatMap(([module, packages]) => {
    return packages.flatMap((name) => [flag, `${module}/${name}=ALL-UNNAMED`]);
  });
}
