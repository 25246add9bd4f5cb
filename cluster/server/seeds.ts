// How a node that starts finds the others.
//
//  1. It takes the addresses in its settings, and then those that it had saved in its folder. All
//     nodes that the settings name may have left the ring since.
//  2. A new node waits until one of its seeds responds.
//  3. A member tries its seeds once, and starts in any case. It keeps trying them while it misses
//     other members, whose addresses it may lack.
//
// Invariants:
//  I1. Saved addresses are used only at the address at which they were saved. A copy of a cluster
//      that was moved to other addresses would otherwise connect to the original.

import path from "node:path";
import { z } from "zod";
import { ignoreIoErrors } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { replaceFile } from "../../engines/storage/folder.ts";
import { ClusterError } from "../errors.ts";
import { listChangeMembers, type Ownership } from "../ownership/ownership.ts";
import { decodeOwnershipFile, OWNERSHIP_FILE_NAME } from "../ownership/ownership-file.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import type { GrpcNetwork } from "../transport/grpc/network.ts";
import type { NodeConfig } from "./node-config.ts";

const RETRY_MS = 500;
const MEMBER_RETRY_MS = 2000;
const ADDRESSES_NAME = "ADDRESSES";
const savedAddressesSchema = z.array(z.object({ id: z.string(), address: z.string() }));

interface SeedParts {
  readonly config: NodeConfig;
  readonly runtime: Pick<Runtime, "files" | "timers">;
  readonly network: GrpcNetwork;
  /** The address at which other nodes reach this one. */
  readonly address: string;
  readonly warn: (text: string) => void;
  /** Aborts step 2, which has no timeout. */
  readonly signal?: AbortSignal;
}

export class Seeds {
  readonly #parts: SeedParts;
  /** The addresses of the seeds, except this node's own. */
  readonly #seeds: readonly string[];
  #savedText: string | undefined;
  #isSaving = false;
  #isStopped = false;
  #cancelRetry = (): void => {};

  constructor(parts: SeedParts) {
    this.#parts = parts;
    const { id, seeds, nodes } = parts.config;
    const all = seeds.length > 0 ? seeds : nodes.map(({ address }) => address);
    const isFounder = nodes.some((node) => node.id === id);
    this.#seeds = isFounder ? [] : all.filter((seed) => seed !== parts.address);
  }

  /**
   * Returns the seeds that have responded. Founding nodes need none.
   * @throws ClusterError CLUSTER_REFUSED if no seed accepts a new node, and one refuses it;
   *         CLUSTER_CLOSED if the signal is aborted
   */
  async connect(): Promise<readonly NodeId[]> {
    const { config, runtime, network } = this.#parts;
    const ownership = readStoredOwnership(runtime.files, config.dir);
    const members = ownership === undefined ? [] : listChangeMembers(ownership);
    const saved = this.#readAddresses().filter(({ id }) => members.includes(id));
    // With the time 0, the first address of a node counts until that node announces another.
    const known = [...config.nodes, ...saved];
    network.addAddresses(known.map(({ id, address }) => ({ id, address, sinceMs: 0 })));
    if (this.#seeds.length === 0) return [];
    if (!members.includes(config.id)) return this.#waitForSeed();
    return this.#connectAsMember(members.filter((id) => id !== config.id));
  }

  /** Call this once the node has accepted the folder as its own. */
  startSaving(): void {
    this.#isSaving = true;
    this.saveAddresses();
  }

  /** A write that fails is repeated with the next change; until then only the seeds remain. */
  saveAddresses(): void {
    if (!this.#isSaving || this.#isStopped) return;
    const { config, runtime, network } = this.#parts;
    const entries = network.addresses.map(({ id, address }) => ({ id, address }));
    const text = `${JSON.stringify(entries)}\n`;
    if (text === this.#savedText) return;
    ignoreIoErrors(() => {
      replaceFile(runtime.files, config.dir, ADDRESSES_NAME, new TextEncoder().encode(text));
      this.#savedText = text;
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelRetry();
  }

  #readAddresses(): z.output<typeof savedAddressesSchema> {
    const { config, runtime, address } = this.#parts;
    try {
      const bytes = runtime.files.readFileSync(path.join(config.dir, ADDRESSES_NAME));
      this.#savedText = new TextDecoder().decode(bytes);
      const saved = savedAddressesSchema.parse(JSON.parse(this.#savedText));
      return saved.find(({ id }) => id === config.id)?.address === address ? saved : [];
    } catch {
      // The folder is new or of an earlier release, or the file is damaged.
      return [];
    }
  }

  async #waitForSeed(): Promise<readonly NodeId[]> {
    const { runtime, warn, signal } = this.#parts;
    for (let round = 0; signal?.aborted !== true; round++) {
      const { reached, errors } = await this.#trySeeds();
      if (reached.length > 0) return reached;
      const refusal = errors.find(({ code }) => code === "CLUSTER_REFUSED");
      if (refusal !== undefined) throw refusal;
      if (round === 0) {
        warn(`no seed has responded yet: ${errors.map(({ message }) => message).join("; ")}`);
      }
      await new Promise<void>((resolve) => void runtime.timers.after(RETRY_MS, resolve));
    }
    throw new ClusterError("CLUSTER_CLOSED", "the node was stopped while waiting for a seed");
  }

  async #connectAsMember(others: readonly NodeId[]): Promise<readonly NodeId[]> {
    const { network, warn } = this.#parts;
    const { reached } = await this.#trySeeds();
    if (reached.length > 0) return reached;
    const unknown = others.filter((id) => network.getAddress(id) === undefined);
    if (unknown.length > 0) {
      const advice = "unless they connect to this node, put one of their addresses in `seeds`";
      warn(`no seed responds, and this node has no address of ${unknown.join(", ")}: ${advice}`);
    }
    this.#retryLater(others);
    return [];
  }

  #retryLater(others: readonly NodeId[]): void {
    if (this.#isStopped) return;
    const { runtime, network } = this.#parts;
    this.#cancelRetry = runtime.timers.after(MEMBER_RETRY_MS, () => {
      if (others.every((id) => network.checkConnection(id))) return;
      void this.#trySeeds().then(({ reached }) => {
        if (reached.length === 0) this.#retryLater(others);
      });
    });
  }

  async #trySeeds() {
    const { network } = this.#parts;
    const attempts = await Promise.allSettled(this.#seeds.map((seed) => network.connect(seed)));
    return {
      reached: attempts.flatMap((it) => (it.status === "fulfilled" ? it.value : [])),
      errors: attempts.flatMap((it): ClusterError[] =>
        it.status === "rejected" ? [it.reason] : [],
      ),
    };
  }
}

/** Reads the ring from a node's data folder. Returns undefined if it is missing or damaged. */
export function readStoredOwnership(files: FileSystem, dataDir: string): Ownership | undefined {
  try {
    const file = path.join(dataDir, "plan", "known", OWNERSHIP_FILE_NAME);
    return decodeOwnershipFile(files.readFileSync(file));
  } catch {
    return undefined;
  }
}
