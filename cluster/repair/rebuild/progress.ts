// The progress of a rebuild (rebuild.ts). It is saved in the store's folder so that the rebuild can
// resume after a restart.
//
//   file := json "\n" checksum "\n"     checksum: XXH32 of the JSON text, in decimal
//
// A file that is corrupt or has a different format is ignored, and the rebuild starts over.

import { checksumBytes } from "../../../engines/storage/record.ts";
import type { NodeId } from "../../runtime.ts";
import type { Partition } from "../index/key-index.ts";

const FORMAT = 1;

interface StoredProgress {
  readonly format: number;
  readonly waitedMs: number;
  readonly ringEpoch: number;
  readonly founders: readonly NodeId[];
  readonly pulls: readonly string[];
  readonly hasHistory?: boolean;
}

export class RebuildProgress {
  /**
   * A lower bound on the time from the data loss to the start of this process: the sum of the
   * uptimes of earlier processes. Downtime is excluded, because only the wall clock could measure
   * it, and the wall clock may jump.
   */
  readonly waitedMs: number;
  /**
   * The nodes that have reported being initial members of a new cluster (the state `founding`),
   * since the data loss or since the store was created.
   */
  readonly founders: Set<NodeId>;
  /** Whether another node's response has shown that the cluster is not new. */
  hasHistory: boolean;
  #ringEpoch: number;
  readonly #pulls: Set<string>;

  /** @param file the output of `encode`, or undefined to start with no progress */
  constructor(file?: Uint8Array) {
    const stored = file === undefined ? undefined : decode(file);
    this.waitedMs = stored?.waitedMs ?? 0;
    this.founders = new Set(stored?.founders);
    this.hasHistory = stored?.hasHistory ?? false;
    this.#ringEpoch = stored?.ringEpoch ?? 0;
    this.#pulls = new Set(stored?.pulls);
  }

  /**
   * Discards the pulls recorded under a different ring, whose partitions had different replicas.
   */
  useRing(epoch: number): void {
    if (epoch !== this.#ringEpoch) this.#pulls.clear();
    this.#ringEpoch = epoch;
  }

  /** Records that the partition was pulled from a complete replica and need not be pulled again. */
  addPull(partition: Partition, node: NodeId): void {
    this.#pulls.add(formatPullKey(partition, node));
  }

  hasPull(partition: Partition, node: NodeId): boolean {
    return this.#pulls.has(formatPullKey(partition, node));
  }

  /** @param waitedMs a lower bound on the time since the data loss */
  encode(waitedMs: number): Uint8Array {
    const stored: StoredProgress = {
      format: FORMAT,
      waitedMs: Math.floor(waitedMs),
      ringEpoch: this.#ringEpoch,
      founders: [...this.founders],
      pulls: [...this.#pulls],
      hasHistory: this.hasHistory,
    };
    return new TextEncoder().encode(appendChecksum(JSON.stringify(stored)));
  }
}

function formatPullKey({ after, to }: Partition, node: NodeId): string {
  return `${after} ${to} ${node}`;
}

function appendChecksum(json: string): string {
  return `${json}\n${checksumBytes(new TextEncoder().encode(json), 0)}\n`;
}

function decode(file: Uint8Array): StoredProgress | undefined {
  const text = new TextDecoder().decode(file);
  const [json = ""] = text.split("\n", 1);
  if (!json.startsWith(`{"format":${FORMAT},`) || text !== appendChecksum(json)) return undefined;
  return JSON.parse(json) as StoredProgress;
}
