// Three real nodes that run the loads of a calibration, and record their work and CPU time.

import type { Keyspace } from "../../../cluster/keyspace.ts";
import type { Connection } from "../../../cluster/transport/grpc/connect.ts";
import type { Clock } from "../../../engines/storage/machine.ts";
import type { MeteredStep } from "../../costs/cpu-meter.ts";
import { NodeMeters } from "../../costs/node-meters.ts";
import { sleep, type Timer } from "../../measure/time/timer.ts";
import { ClusterStoreClient } from "../../stores/cluster/cluster-client.ts";
import { connectClients } from "../../stores/cluster/cluster-clients.ts";
import { createMeasuredKeyspace } from "../../stores/cluster/measured-cluster.ts";
import {
  type PlainLoad,
  type PlainLoadOutcome,
  runPlainLoad,
  writeRecords,
} from "../../stores/cluster/plain-load.ts";
import { MemoryGroups } from "../../system/process/memory-group.ts";
import { TemporaryCluster } from "../../targets/temporary-cluster.ts";
import { planClusterRun } from "./cluster-run.ts";

export interface QuorumLoad extends PlainLoad {
  readonly r: number;
  readonly w: number;
  /** The pause before each request, in which the nodes are idle. Default: none. */
  readonly pauseMs?: number;
}

export interface MeteredLoad extends PlainLoadOutcome {
  readonly load: QuorumLoad;
  readonly slowness: number;
  readonly steps: readonly MeteredStep[];
}

export interface MeteredClusterOptions {
  readonly engine: string;
  readonly clock: Clock;
  readonly timer: Timer;
  readonly signal: AbortSignal;
}

/** The run only describes the cluster, so its workload and its time are not used. */
export function planLoad(engine: string, load: QuorumLoad) {
  return planClusterRun({ ...load, engine, workload: "mix" }, 0);
}

interface Parts extends MeteredClusterOptions {
  readonly nodes: TemporaryCluster;
  readonly meters: NodeMeters;
  readonly connection: Connection;
  readonly keyspace: Keyspace;
}

export class MeteredCluster {
  readonly #parts: Parts;
  readonly #recordsByValueBytes = new Map<number, readonly Uint8Array[]>();

  /** Rejects with ClusterError or EngineError. */
  static async start(options: MeteredClusterOptions, dir: string): Promise<MeteredCluster> {
    const { engine, timer } = options;
    const anyLoad = { r: 2, w: 2, valueBytes: 100, readFraction: 0, clients: 1 };
    const { cluster, durability, cacheBytes } = planLoad(engine, anyLoad);
    const keyspace = createMeasuredKeyspace("data", cluster!, durability);
    const layout = { nodes: cluster!.nodes, wanMs: 0, cacheBytes: cacheBytes / 3 };
    const meters = new NodeMeters();
    const nodes = await TemporaryCluster.start(
      dir,
      { ...layout, engine, engineSettings: {}, keyspaces: [keyspace] },
      { timer, meters, groups: new MemoryGroups(undefined) },
    );
    try {
      const [connection] = (await connectClients(options, nodes.addresses)).connections;
      return new MeteredCluster({ ...options, nodes, meters, connection: connection!, keyspace });
    } catch (error) {
      await nodes.close();
      throw error;
    }
  }

  private constructor(parts: Parts) {
    this.#parts = parts;
    // Requests would otherwise wait for the dead nodes until their timeouts.
    parts.nodes.exited.addEventListener("abort", () => parts.connection.client.close());
  }

  /** Rejects with ClusterError, or with STORE_EXITED. */
  run(load: QuorumLoad, slowness: number, durationMs: number): Promise<MeteredLoad> {
    const { exited } = this.#parts.nodes;
    // An unplanned exit spoils the load, and is the cause of any other error.
    return this.#run(load, slowness, durationMs).finally(() => exited.throwIfAborted());
  }

  async #run(load: QuorumLoad, slowness: number, durationMs: number): Promise<MeteredLoad> {
    const { engine, clock, timer, signal, meters, connection, keyspace } = this.#parts;
    const { valueBytes, pauseMs } = load;
    const settings = planLoad(engine, load).cluster!;
    const client = new ClusterStoreClient(connection.client, keyspace, settings);
    const records =
      this.#recordsByValueBytes.get(valueBytes) ?? (await writeRecords(client, valueBytes));
    this.#recordsByValueBytes.set(valueBytes, records);
    const pause = () => sleep(timer, 1e6 * pauseMs!);
    const limits = { signal, durationMsMax: durationMs, operationsMax: Number.POSITIVE_INFINITY };
    await meters.reset(() => slowness, true);
    const loop = { ...load, ...limits, clock, records, ...(pauseMs && { pause }) };
    const outcome = await runPlainLoad(client, loop);
    return { ...outcome, load, slowness, steps: await meters.reset(() => 1) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#parts.connection.close();
    await this.#parts.nodes.close();
  }
}
