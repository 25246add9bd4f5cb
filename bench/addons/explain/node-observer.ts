// What `--explain` learns from the nodes of a cluster during one run.

import type { QuorumWait } from "../../../reports/model/explanation.ts";
import type { ProcessProfile } from "./profiler.ts";
import { type QuorumRecorder, summarizeQuorumWaits } from "./quorum-recorder.ts";

export interface NodeObserver {
  /** Does not wait for the nodes, so that it cannot delay the measured part. */
  beginMeasurement(): void;
  endMeasurement(): void;
  /** Never rejects because of a node: `notes` names the nodes whose data is missing. */
  stop(): Promise<{ profiles: ProcessProfile[]; quorumWaits: QuorumWait[]; notes: string[] }>;
}

/** Observes nodes that run in this process, whose own profile already includes them. */
export function observeLocalNodes(recorder: QuorumRecorder): NodeObserver {
  return {
    beginMeasurement: () => recorder.beginMeasurement(),
    endMeasurement: () => recorder.endMeasurement(),
    stop: async () => ({ profiles: [], ...summarizeQuorumWaits(recorder.stop()) }),
  };
}
