// Performs the actions of the scenario `backups`, one after the other. An action that is not
// possible yet, such as a restore without a snapshot, is skipped, so that any plan can be shrunk.

import type { Keyspace } from "../../keyspace.ts";
import type { RestoreExtent } from "../../repair/store-folder.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { getSnapshotDir, hashRing } from "../../snapshot/manifest.ts";
import type { BackupAction } from "../world/faults.ts";
import {
  type Files,
  findEngineDir,
  NODE_DIR,
  readFolder,
  replaceFolder,
  restoreMachine,
} from "./disks.ts";
import type { Ledger, Values } from "./ledger.ts";
import type { Site } from "./site.ts";

/** The time in which every node hears of a change: one tick, and one repetition of its offer. */
const NOTICE_MS = 2500;
/** Hints are delivered within a second, so this is long enough for that between two nodes. */
const CHECKPOINT_GAP_MAX_MS = 1500;

interface Snapshot {
  readonly name: string;
  readonly ringHash: number;
  readonly values: Values;
  /** The files of each node's part, as on another disk. */
  readonly parts: ReadonlyMap<NodeId, Files>;
}

export class BackupOperator {
  readonly #site: Site;
  readonly #ledger: Ledger;
  readonly #keyspace: Keyspace;
  readonly #random: RandomStream;
  readonly #copies: { readonly node: NodeId; readonly files: Files }[] = [];
  readonly #snapshots: Snapshot[] = [];

  constructor(site: Site, ledger: Ledger, keyspace: Keyspace, random: RandomStream) {
    this.#site = site;
    this.#ledger = ledger;
    this.#keyspace = keyspace;
    this.#random = random;
  }

  /** Throws StuckError. */
  async perform(action: BackupAction): Promise<void> {
    const actions: Record<BackupAction, () => Promise<void>> = {
      copy: () => this.#copyFolders(),
      "put-back-folder": () => this.#putBackFolder(),
      "put-back-engine": () => this.#putBackEngine(),
      "lose-disk": () => this.#loseDisk(),
      "cut-power": () => this.#cutPower(),
      replace: () => this.#site.replace(this.#pickMember(), this.#pick(this.#site.spares)!),
      snapshot: () => this.#takeSnapshot(),
      "restore-one": () => this.#restoreAlone(1),
      "restore-two": () => this.#restoreAlone(2),
      "restore-all": () => this.#restoreAll(undefined),
      "restore-all-but-one": () => this.#restoreAll(this.#pickMember()),
    };
    await actions[action]();
  }

  /** Copies each member while it runs, or after a clean stop, while another one may be down. */
  async #copyFolders(): Promise<void> {
    const site = this.#site;
    const absent = this.#flipCoin() ? [this.#pickMember()] : [];
    await site.stop(absent);
    for (const node of site.members) {
      const stopped = this.#flipCoin() && !absent.includes(node) ? [node] : [];
      await site.stop(stopped);
      this.#copies.push({ node, files: site.getMachine(node).disk.files() });
      await site.start(stopped);
      if (stopped.length === 0) continue;
      await this.#ledger.change("QUORUM");
      this.#copies.push({ node, files: site.getMachine(node).disk.files() });
    }
    await site.start(absent);
  }

  async #putBackFolder(): Promise<void> {
    const copy = this.#pick(this.#copies.filter(({ node }) => this.#site.members.includes(node)));
    if (copy === undefined) return;
    await this.#changeStopped(copy.node, "restore", (machine) => machine.disk.wipe(copy.files));
  }

  /** Puts a checkpoint, or the engine's files of a copy, in place of the present ones. */
  async #putBackEngine(): Promise<void> {
    const node = this.#pickMember();
    const keyspace = this.#keyspace;
    const older = this.#pick([
      ...this.#copies.flatMap(({ node: id, files }) => {
        return id === node ? [readFolder(files, findEngineDir(files, keyspace))] : [];
      }),
      ...this.#snapshots.flatMap(({ parts }) => {
        return parts.has(node) ? [readFolder(parts.get(node)!, keyspace.name)] : [];
      }),
    ]);
    if (older === undefined) return;
    await this.#changeStopped(node, "restore", (machine) => {
      replaceFolder(machine, findEngineDir(machine.disk.files(), keyspace), older);
    });
  }

  #loseDisk(): Promise<void> {
    return this.#changeStopped(this.#pickMember(), "disk-loss", ({ disk }) => disk.wipe());
  }

  async #cutPower(): Promise<void> {
    await this.#site.stop(this.#site.members, "losePower");
    await this.#site.start(this.#site.members);
  }

  /** A member has just returned, and writes its checkpoint before it gets its hints. */
  async #takeSnapshot(): Promise<void> {
    const site = this.#site;
    const late = this.#pickMember();
    await site.stop([late]);
    await this.#ledger.add();
    await site.start([late]);
    const name = `snapshot${this.#snapshots.length}`;
    const nodes = [late, ...site.members.filter((id) => id !== late)];
    const round = { id: this.#snapshots.length + 2, nodes };
    const parts = new Map<NodeId, Files>();
    for (const id of nodes) site.getNode(id).snapshots.prepare(name, round.id);
    for (const id of nodes) {
      await site.getNode(id).snapshot(name, round);
      parts.set(id, readFolder(site.getMachine(id).disk.files(), getSnapshotDir(NODE_DIR, name)));
      await site.world.sleep(this.#random.nextBelow(CHECKPOINT_GAP_MAX_MS));
    }
    const ringHash = hashRing(site.getNode(late).ownership);
    this.#snapshots.push({ name, ringHash, parts, values: this.#ledger.values });
  }

  /** Restores members one after the other, without waiting for their rebuilds. */
  async #restoreAlone(count: number): Promise<void> {
    const snapshot = this.#pickSnapshot();
    const { members } = this.#site;
    const first = this.#random.nextBelow(members.length);
    for (let i = 0; i < count && snapshot !== undefined; i++) {
      const node = members[(first + i) % members.length]!;
      await this.#changeStopped(node, "restore", () => this.#restore(node, snapshot, "alone"));
    }
  }

  /** @param missed a member that is restored only after the others have gone on without it */
  async #restoreAll(missed: NodeId | undefined): Promise<void> {
    const site = this.#site;
    const snapshot = this.#pickSnapshot();
    if (snapshot === undefined) return;
    const restored = site.members.filter((id) => id !== missed);
    const stopped = this.#flipCoin() ? site.members : restored;
    await site.stop(stopped);
    for (const node of restored) this.#restore(node, snapshot, "cluster");
    site.world.counts.add("restore");
    this.#ledger.values = snapshot.values;
    await site.start(stopped);
    this.#ledger.connect(site.ring);
    if (missed === undefined) return;
    await site.waitUntil(`${missed} is reported`, () =>
      restored.every((id) => site.getNode(id).findProblems().unrestored.includes(missed)),
    );
    await this.#ledger.change("QUORUM");
    await site.world.sleep(NOTICE_MS);
    const extent = this.#flipCoin() ? "cluster" : "alone";
    await this.#changeStopped(missed, "restore", () => this.#restore(missed, snapshot, extent));
  }

  #restore(node: NodeId, { name, parts }: Snapshot, extent: RestoreExtent): void {
    const { world } = this.#site;
    const machine = this.#site.getMachine(node);
    replaceFolder(machine, getSnapshotDir(NODE_DIR, name), parts.get(node)!);
    const wallMs = machine.wallClock.readMs(world.scheduler.nowUs);
    restoreMachine(machine, { name, extent, wallMs, keyspace: this.#keyspace });
  }

  /** Stops or kills a node, changes its disk, and starts it again. */
  async #changeStopped(
    node: NodeId,
    kind: "restore" | "disk-loss",
    change: (machine: ReturnType<Site["getMachine"]>) => void,
  ): Promise<void> {
    const site = this.#site;
    await site.stop([node], this.#flipCoin() ? "stop" : "kill");
    change(site.getMachine(node));
    site.world.counts.add(kind);
    await site.start([node]);
  }

  /** A snapshot of an earlier ring is refused. */
  #pickSnapshot(): Snapshot | undefined {
    const ringHash = hashRing(this.#site.getNode(this.#site.members[0]!).ownership);
    return this.#pick(this.#snapshots.filter((snapshot) => snapshot.ringHash === ringHash));
  }

  #pickMember(): NodeId {
    return this.#pick(this.#site.members)!;
  }

  #pick<T>(items: readonly T[]): T | undefined {
    return items.length === 0 ? undefined : items[this.#random.nextBelow(items.length)];
  }

  #flipCoin(): boolean {
    return this.#random.nextBelow(2) === 0;
  }
}
