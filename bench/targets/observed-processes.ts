// Gives the recorder of a run with faults access to node processes, through their `Admin` service.

import { ClusterError } from "../../cluster/errors.ts";
import { AdminClient } from "../../cluster/transport/grpc/admin-client.ts";
import { OWN_CONNECTION } from "../../cluster/transport/grpc/dial.ts";
import { wallClockMs } from "../../engines/storage/machine.ts";
import type { NodeReport, ObservedNodes } from "./recovery-recorder.ts";
import type { TemporaryCluster } from "./temporary-cluster.ts";

/** During a ring change, a status takes a second if a member is silent. */
const STATUS_TIMEOUT_MS = 3000;

export class ObservedProcesses implements ObservedNodes {
  readonly check: ObservedNodes["check"];
  readonly #cluster: TemporaryCluster;
  readonly #admins = new Map<string, AdminClient>();

  /** @param keyspace the keyspace whose replicas are compared; undefined if they cannot be */
  constructor(cluster: TemporaryCluster, keyspace: string | undefined) {
    this.#cluster = cluster;
    if (keyspace === undefined) return;
    // A check has its own client, so that a failed poll does not end it.
    this.check = async (node, { signal, ...options }) => {
      const admin = this.#connect(node);
      const check = admin.checkReplicas({ keyspace, ...options }, signal);
      const result = await check.catch(ignoreClusterError).finally(() => admin.close());
      return result ?? { keysBehind: 0, isComplete: false };
    };
  }

  listRunning(): string[] {
    return this.#cluster.runningNodes;
  }

  async read(node: string): Promise<NodeReport | undefined> {
    const admin = this.#admins.get(node) ?? this.#connect(node);
    this.#admins.set(node, admin);
    const status = await admin.status(STATUS_TIMEOUT_MS).catch(ignoreClusterError);
    if (status?.activity) return { activity: status.activity, unreached: status.unreached };
    // A channel that has failed to connect waits for a second or more before it tries again
    // (https://github.com/grpc/grpc/blob/master/doc/connection-backoff.md).
    this.#admins.delete(node);
    admin.close();
    return undefined;
  }

  /** Connects before the measurement, in whose thread this would take some milliseconds. */
  async connect(): Promise<void> {
    await Promise.all(this.listRunning().map((node) => this.read(node)));
  }

  close(): void {
    for (const admin of this.#admins.values()) admin.close();
    this.#admins.clear();
  }

  #connect(node: string): AdminClient {
    const address = this.#cluster.getAddress(node);
    return new AdminClient(address, wallClockMs, undefined, undefined, OWN_CONNECTION);
  }
}

function ignoreClusterError(error: unknown): undefined {
  if (!(error instanceof ClusterError)) throw error;
}
