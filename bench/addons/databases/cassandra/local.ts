// Runs a Cassandra cluster on this machine. Every node accepts reads and writes. Each node has its
// own IP address, because Cassandra clients expect all nodes to use the same port.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type { types } from "cassandra-driver";
import type { ServerLinkDeps } from "../../../faults/server-links.ts";
import { readJobMemory } from "../../../system/process/job-memory.ts";
import { StoreError } from "../../../system/store-error.ts";
import { loadDriver } from "../driver.ts";
import {
  type LocalOptions,
  LocalServers,
  type ServerParts,
  startServers,
} from "../servers/local-servers.ts";
import { findCassandraJars } from "./programs.ts";

const POLL_INTERVAL_MS = 200;
const HEAP_MIB_MAX = 1200;
/** Cassandra does not run with a much smaller heap. */
const HEAP_MIB_MIN = 400;

/**
 * Commit log settings by durability level. There is no entry for `os`, because without a sync a
 * killed node loses its most recent writes.
 */
const COMMIT_LOG_SETTINGS: Readonly<Record<"group" | "memory", string>> = {
  memory: "commitlog_sync: periodic\ncommitlog_sync_period: 10000ms",
  // Writes wait for the next sync, which happens one group window after the previous sync.
  group: "commitlog_sync: group\ncommitlog_sync_group_window: 2ms",
};

/** Internal JDK packages that Cassandra uses. */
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

/** Starts the nodes `cassandra-1`, `cassandra-2`, ... Rejects with the errors of `startServers`. */
export async function startLocalCassandra(
  dir: string,
  options: LocalOptions,
  linkDeps: ServerLinkDeps,
): Promise<LocalServers> {
  const archives = await findCassandraJars(options.downloads ?? false, linkDeps.warn);
  const heapMiB = computeHeapMiB(options.nodes);
  return startServers(dir, options, linkDeps, {
    kind: "cassandra",
    hasPeerPorts: true,
    advertisesOneAddress: true,
    create: (parts) => new LocalCassandra(parts, { archives, heapMiB }),
  });
}

/**
 * Returns the heap size of each node. The heaps get half of the free memory, because the nodes use
 * as much again off-heap.
 */
function computeHeapMiB(nodes: number): number {
  const freeMiB = Math.floor(Math.min(os.freemem(), readJobMemory().usableBytes) / 2 ** 20);
  const heapMiB = Math.min(HEAP_MIB_MAX, Math.floor(freeMiB / 2 / nodes));
  if (heapMiB >= HEAP_MIB_MIN) return heapMiB;
  const problem = `${nodes} Cassandra nodes require ${2 * nodes * HEAP_MIB_MIN} MiB of memory`;
  throw new StoreError(
    "STORE_PROGRAM",
    `${problem}, but only ${freeMiB} MiB is free; start fewer nodes`,
  );
}

interface CassandraConfig {
  readonly archives: readonly string[];
  readonly heapMiB: number;
}

class LocalCassandra extends LocalServers {
  readonly #config: CassandraConfig;
  /** The client port, which is the same on all nodes. */
  readonly #port = this.getPort(this.names[0]!);
  readonly #peerPort = this.parts.peerPorts.get(this.names[0]!)!;

  constructor(parts: ServerParts, config: CassandraConfig) {
    super(parts);
    this.#config = config;
  }

  /** The address of any reachable node; clients discover the other nodes from it. */
  get address(): string {
    const name = this.names.find((node) => this.isReachable(node)) ?? this.names[0]!;
    return `cassandra://${this.getHost(name)}:${this.#port}`;
  }

  async restart(name: string): Promise<void> {
    const { processes, folder, network } = this.parts;
    await processes.stop(name);
    const home = path.join(folder.path, name);
    const settings = path.join(home, "cassandra.yaml");
    fs.writeFileSync(settings, this.#renderSettings(name));
    fs.writeFileSync(path.join(home, "logback.xml"), LOGGING);
    const { archives, heapMiB } = this.#config;
    const agent = archives.find((file) => path.basename(file).startsWith("jamm-"));
    const command = [
      ...["java", `-Xms${heapMiB}M`, `-Xmx${heapMiB}M`, "-Xss512k", "-XX:+UseG1GC"],
      ...["-XX:+PerfDisableSharedMem", "-Djdk.attach.allowAttachSelf=true"],
      ...(agent === undefined ? [] : [`-javaagent:${agent}`]),
      ...buildModuleArgs("--add-exports", EXPORTS),
      ...buildModuleArgs("--add-opens", OPENS),
      ...["-Dio.netty.tryReflectionSetAccessible=true", "-Djava.io.tmpdir=."],
      // Without the foreground flag, Cassandra closes its log output after startup.
      ...["-Dcassandra-foreground=yes", "-XX:+ExitOnOutOfMemoryError"],
      ...[`-Dcassandra.config=${pathToFileURL(settings)}`, `-Dcassandra.storagedir=${home}`],
      // Shorten the startup delays: there are no pre-existing nodes to wait for.
      ...["-Dcassandra.skip_wait_for_gossip_to_settle=0", "-Dcassandra.ring_delay_ms=1000"],
      ...["-cp", [".", ...archives].join(path.delimiter)],
      "org.apache.cassandra.service.CassandraDaemon",
    ];
    await processes.start(name, {
      command: network?.wrapCommand(name, command) ?? command,
      // The readiness check, which is polled until it returns true.
      answers: async () => {
        // Check the cluster name, because another server may be listening on the port.
        const rows = await this.#query(name, "SELECT cluster_name FROM system.local", 1);
        if (rows?.[0]?.cluster_name === this.#clusterName) return true;
        await processes.sleep(POLL_INTERVAL_MS);
        return false;
      },
    });
  }

  async promote(): Promise<void> {
    const problem = "Cassandra has no primary, and every node accepts writes";
    throw new StoreError("STORE_UNSUPPORTED", `promote is not supported: ${problem}`);
  }

  /**
   * Resolves when every node can reach all other nodes. Writes that a node missed are delivered
   * later.
   */
  async recover(): Promise<void> {
    await Promise.all(this.names.map((name) => this.recoverServer(name)));
    // This table is replicated to every node.
    const table = "system_distributed.view_build_status";
    const query = `SELECT status FROM ${table} WHERE keyspace_name = '' AND view_name = ''`;
    for (const name of this.names) {
      while (this.isRunning(name) && !(await this.#query(name, query, this.names.length))) {
        await this.parts.processes.sleep(POLL_INTERVAL_MS);
      }
    }
  }

  get #clusterName(): string {
    return `ringbench-${this.#port}`;
  }

  protected override getHost(name: string): string {
    return this.parts.network?.getHost(name) ?? `127.0.0.${this.names.indexOf(name) + 1}`;
  }

  #renderSettings(name: string): string {
    const seeds = this.names.map((node) => `${this.getHost(node)}:${this.#peerPort}`).join();
    return `cluster_name: ${this.#clusterName}
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
endpoint_snitch: SimpleSnitch
num_tokens: 16
auto_bootstrap: false
listen_address: ${this.getHost(name)}
rpc_address: ${this.getHost(name)}
storage_port: ${this.#peerPort}
native_transport_port: ${this.#port}
seed_provider:
  - class_name: org.apache.cassandra.locator.SimpleSeedProvider
    parameters: [{ seeds: "${seeds}" }]
${COMMIT_LOG_SETTINGS[this.parts.options.durability === "memory" ? "memory" : "group"]}
`;
  }

  /**
   * Runs a query on the given node. Returns undefined unless that node and the given number of
   * replicas respond.
   */
  async #query(name: string, query: string, replicas: number): Promise<Rows | undefined> {
    const driver = await loadDriver("cassandra-driver", () => import("cassandra-driver"));
    const { AllowListPolicy, RoundRobinPolicy } = driver.policies.loadBalancing;
    const endpoint = `${this.getHost(name)}:${this.#port}`;
    const client = new driver.Client({
      contactPoints: [endpoint],
      policies: { loadBalancing: new AllowListPolicy(new RoundRobinPolicy(), [endpoint]) },
    });
    try {
      // In the protocol, the consistency levels ONE, TWO and THREE are the numbers 1, 2 and 3.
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

function buildModuleArgs(
  flag: string,
  modules: Readonly<Record<string, readonly string[]>>,
): string[] {
  return Object.entries(modules).flatMap(([module, packages]) => {
    return packages.flatMap((name) => [flag, `${module}/${name}=ALL-UNNAMED`]);
  });
}
