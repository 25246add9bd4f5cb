// What `--explain` learns from the nodes of a cluster during one run.

import type { QuorumWait } from "../../reports/model/explanation.ts";
import type { ProcessProfile } from "./profiler.ts";

export interface NodeObserver {
  /** Does not wait for the nodes, so that it cannot delay the measured part. */
  beginMeasurement(): void;
  endMeasurement(): void;
  /** Never rejects because of a node: `notes` names the nodes whose data is missing. */
  stop(): Promise<{ profiles: ProcessProfile[]; quorumWaits: QuorumWait[]; notes: string[] }>;
}
