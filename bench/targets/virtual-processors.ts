// Gives each process of a simulated cluster a processor (bench/costs/processor.ts).

import type { ClientRuntime } from "../../cluster/client/options.ts";
import type { Runtime } from "../../cluster/runtime.ts";
import { type DelayModel, drawDelayUs } from "../../cluster/simulation/world/network.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import type { CostProfile } from "../../reports/model/cost-profile.ts";
import { type FramePart, VirtualProcessor } from "../costs/processor.ts";
import { getNodeSlowness, type MeasuredCluster } from "../stores/measured-cluster.ts";
import type { MessageLegs } from "./message-legs.ts";

export class VirtualProcessors {
  readonly profile: CostProfile;
  readonly #cluster: MeasuredCluster;
  readonly #legs: MessageLegs;
  /** Nodes load their records at full speed, as processes do. */
  isSlowed = false;

  constructor(profile: CostProfile, cluster: MeasuredCluster, legs: MessageLegs) {
    this.profile = profile;
    this.#cluster = cluster;
    this.#legs = legs;
  }

  /** The sender of a frame has drawn its delay. */
  readonly getDelayUs: DelayModel = (_from, _to, datagram) => (datagram as FramePart).delayUs;

  /** The load generator batches its requests like a node, and has no engine. */
  attachClient(runtime: ClientRuntime): ClientRuntime {
    const profile = { ...this.profile, writeUs: 0, messageUs: 0, kilobyteUs: 0 };
    return { ...runtime, network: this.#create(runtime, profile, () => 1) };
  }

  attachNode(runtime: Runtime): Runtime {
    const slowness = getNodeSlowness(this.#cluster, runtime.nodeId);
    const network = this.#create(runtime, this.profile, () => (this.isSlowed ? slowness : 1));
    const random = runtime.random.split("blocking syncs");
    const block = () => network.block(drawDelayUs(random, this.profile.syncUs));
    return { ...runtime, network, files: observeBlockingSyncs(runtime.files, block) };
  }

  #create(runtime: ClientRuntime, profile: CostProfile, getSlowness: () => number) {
    return new VirtualProcessor({
      ...runtime,
      profile,
      getSlowness,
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
