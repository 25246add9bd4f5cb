// Gives each process of a simulated cluster a processor (bench/costs/processor.ts).

import type { ClientRuntime } from "../../cluster/client/options.ts";
import type { Runtime } from "../../cluster/runtime.ts";
import { type DelayModel, drawDelayUs } from "../../cluster/simulation/world/network.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import type { CostProfile } from "../../reports/model/cost-profile.ts";
import { type FramePart, VirtualProcessor } from "../costs/processor.ts";
import type { LatencyModel } from "../staleness/latency-model.ts";
import { getNodeSlowness, type MeasuredCluster } from "../stores/cluster/measured-cluster.ts";
import type { MessageLegs } from "./message-legs.ts";

/**
 * The model that predicts staleness has no queues. It applies while the mean wait for a processor
 * is at most this fraction of the median time that a write travels.
 */
const PREDICTABLE_WAIT_FRACTION = 0.15;

export class VirtualProcessors {
  readonly profile: CostProfile;
  readonly #cluster: MeasuredCluster;
  readonly #legs: MessageLegs;
  readonly #nodes: VirtualProcessor[] = [];
  #isMeasuring = false;
  #waits = { count: 0, totalMs: 0 };

  constructor(profile: CostProfile, cluster: MeasuredCluster, legs: MessageLegs) {
    this.profile = profile;
    this.#cluster = cluster;
    this.#legs = legs;
  }

  /** Called after the records were loaded, which nodes do at full speed, as processes do. */
  beginMeasurement(): void {
    this.#isMeasuring = true;
    this.#waits = { count: 0, totalMs: 0 };
    for (const node of this.#nodes) node.demandUs = 0;
  }

  /** Returns the demand of the busiest node since `beginMeasurement`. */
  readonly getDemandNs = (): number => 1000 * Math.max(...this.#nodes.map((each) => each.demandUs));

  /** Whether the model that predicts staleness from these latencies applies to the run. */
  isPredictable({ write }: LatencyModel): boolean {
    const medianMs = write.out.parts[0]!.quantileMs(0.5);
    return this.#waits.totalMs <= PREDICTABLE_WAIT_FRACTION * medianMs * this.#waits.count;
  }

  /** The sender of a frame has drawn its delay. */
  readonly getDelayUs: DelayModel = (_from, _to, datagram) => (datagram as FramePart).delayUs;

  /** The load generator pays only for its sockets, so that it never limits the capacity. */
  attachClient(runtime: ClientRuntime): ClientRuntime {
    const free = { messageUs: 0, requestUs: 0, writeUs: 0, commitUs: 0, kilobyteUs: 0 };
    const profile = { ...this.profile, ...free };
    return { ...runtime, network: this.#create(runtime, profile, () => 1) };
  }

  attachNode(runtime: Runtime): Runtime {
    const slowness = getNodeSlowness(this.#cluster, runtime.nodeId);
    const network = this.#create(runtime, this.profile, () => (this.#isMeasuring ? slowness : 1));
    this.#nodes.push(network);
    const random = runtime.random.split("blocking syncs");
    const block = () => network.block(drawDelayUs(random, this.profile.syncUs));
    return { ...runtime, network, files: observeBlockingSyncs(runtime.files, block) };
  }

  #create(runtime: ClientRuntime, profile: CostProfile, getSlowness: () => number) {
    return new VirtualProcessor({
      ...runtime,
      profile,
      getSlowness,
      onWait: (waitedMs) => {
        this.#waits.count++;
        this.#waits.totalMs += waitedMs;
      },
      random: runtime.random.split("processor"),
      getDelayUs: (to, message, quantile) =>
        this.#legs.getFramedDelayUs(runtime.nodeId, to, message, quantile),
    });
  }
}

/** Changes the file system, which belongs to one process. */
function observeBlockingSyncs(files: FileSystem, onSync: () => void): FileSystem {
  const openSync = files.openSync.bind(files);
  files.openSync = (...args) => {
    const file = openSync(...args);
    const syncSync = file.syncSync.bind(file);
    file.syncSync = () => {
      syncSync();
      onSync();
    };
    return file;
  };
  return files;
}
