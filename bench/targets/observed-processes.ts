// Gives the recorder of a run with faults access to node processes, through their `Admin` service.

import { ClusterError } from "../../cluster/errors.ts";
import { AdminClient } from "../../cluster/transport/grpc/admin-client.ts";
import { wallClockMs } from "../../engines/storage/machine.ts";
import type { NodeReport, ObservedNodes } from "./recovery-recorder.ts";
import type { TemporaryCluster } from "./temporary-cluster.ts";

/** During a ring change, a status takes a second if a member is silent. */
const STATUS_TIMEOUT_MS = 3000;

export class ObservedProcesses implements ObservedNodes {
  readonly check: ObservedNodes["check"];
  readonly #cluster: TemporaryCluster;
  readonly #admins = new Map<string, AdminClient>();

  /** @param keyspace the keyspace whose replicas are compared; undefined if it is linearizable */
  constructor(cluster: TemporaryCluster, keyspace: string | undefined) {
    this.#cluster = cluster;
    if (keyspace === undefined) return;
    this.check = async (node, { signal, ...options }) => {
      const check = (admin: AdminClient) => admin.checkReplicas({ keyspace, ...options }, signal);
      return (await this.#call(node, check)) ?? { keysBehind: 0, isComplete: false };
    };
  }

  listRunning(): string[] {
    return this.#cluster.runningNodes;
  }

  async read(node: string): Promise<NodeReport | undefined> {
    const status = await this.#call(node, (admin) => admin.status(STATUS_TIMEOUT_MS));
    return status?.activity
      ? { activity: status.activity, unreached: status.unreached }
      : undefined;
  }

  /** Connects before the measurement, in whose thread this would take some milliseconds. */
  async connect(): Promise<void> {
    await Promise.all(this.listRunning().map((node) => this.read(node)));
  }

  close(): void {
    for (const admin of this.#admins.values()) admin.close();
    this.#admins.clear();
  }

  async #call<T>(node: string, run: (admin: AdminClient) => Promise<T>): Promise<T | undefined> {
    const admin =
      this.#admins.get(node) ?? new AdminClient(this.#cluster.getAddress(node), wallClockMs);
    this.#admins.set(node, admin);
    try {
      return await run(admin);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      // A channel that has failed to connect waits for a second or more before it tries again
      // (https://github.com/grpc/grpc/blob/master/doc/connection-backoff.md).
      if (this.#admins.get(node) === admin) this.#admins.delete(node);
      admin.close();
      return undefined;
    }
  }
}
