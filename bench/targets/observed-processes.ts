// Gives the recorder of a run with faults access to node processes.

import type { ActivityReport } from "../../cluster/activity.ts";
import { ClusterError } from "../../cluster/errors.ts";
import { AdminClient } from "../../cluster/transport/grpc/admin-client.ts";
import { OWN_CONNECTION } from "../../cluster/transport/grpc/dial.ts";
import { wallClockMs } from "../../engines/storage/machine.ts";
import type { ObservedNodes } from "./recovery-recorder.ts";
import type { TemporaryCluster } from "./temporary-cluster.ts";

export class ObservedProcesses implements ObservedNodes {
  readonly check: ObservedNodes["check"];
  readonly #cluster: TemporaryCluster;

  /** @param keyspace the keyspace whose replicas are compared; undefined if they cannot be */
  constructor(cluster: TemporaryCluster, keyspace: string | undefined) {
    this.#cluster = cluster;
    if (keyspace === undefined) return;
    this.check = async (node, { signal, ...options }) => {
      const address = cluster.getAddress(node);
      const admin = new AdminClient(address, wallClockMs, undefined, undefined, OWN_CONNECTION);
      try {
        return await admin.checkReplicas({ keyspace, ...options }, signal);
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        return { keysBehind: 0, isComplete: false };
      } finally {
        admin.close();
      }
    };
  }

  listRunning(): string[] {
    return this.#cluster.runningNodes;
  }

  read(node: string): Promise<ActivityReport | undefined> {
    return this.#cluster.readActivity(node);
  }
}
