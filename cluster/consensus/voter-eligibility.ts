// Decides whether this disk may vote. A lost disk loses its promises and accepted states, so its
// replacement must not vote as if they had never existed. Each disk has a random id (`VoterFile`),
// and every vote carries a roll: a hash of the disk ids of all voters, as recorded by this voter.
// All votes of a quorum must have the same roll. (After the crash-consistent quorums of Michael,
// Ports, Sharma and Szekeres, "Recovering Shared Objects Without Stable Storage", DISC 2017.)
//
// Invariants, for a key and its voters:
//  I1. A disk votes only after every other voter has stored its id in place of the node's earlier
//      disk id.
//  I2. A replacement disk votes on a key only if it has a record that covers everything that the
//      lost disks promised and accepted in quorums, or if they cast no such vote.
//  I3. Once a voter file has replaced a disk id, the old id never returns.
//
// I1 is established by a handshake of two round trips with each peer: "hello", "challenge", "join",
// "welcome". A message from an earlier disk may still arrive, but that disk can no longer answer
// the challenge, and the challenge to its successor invalidates the old challenge; so I3 holds. A
// welcome also contains the sender's disk id, so by I1 a voter has the current disk id of every
// other voter.
//
// Why a quorum with one roll is safe. Let a quorum Q with one roll accept state s under ballot b,
// and let a ballot c > b have the promises of a quorum P with one roll. Some voter X is in both. If
// X used the same disk for both votes, it accepted s before it promised c, since it accepts nothing
// below a promise, and so its promise reports s. Otherwise the later disk of X satisfies I2 in one
// of these ways:
//  - Recovery (recovery.ts): enough voters responded with one roll, which includes the later disk
//    of X, that one of them, Y, is also in Q (or P). If Y responded after its vote in that quorum,
//    the record covers the vote: the later disk's promise reports s, or it has promised c and
//    refuses b. If Y responded before its vote, the roll of that vote included the later disk of X,
//    and so differed from the quorum's roll. If Y lost its disk in between, and a later disk of Y
//    responded, that disk covers the vote by I2. If an earlier disk of Y responded, the voting disk
//    was created afterwards and was welcomed by the later disk of X, so its roll included that
//    disk.
//  - No record: no voter had stored an earlier disk of X, so no earlier disk voted (I1); or every
//    other voter has lost its disk too, and no evidence of the vote remains.
//  - Recovery walk (recovery.ts): enough other voters with complete records listed their keys, and
//    this key was not among them.
// Hence c sees s, and by induction so do all later ballots, as in Paxos. By the same argument, if
// all members of a quorum respond to a peek with the same accepted ballot b and no higher promise,
// then a quorum accepted b, and no quorum had accepted a higher ballot when the first member was
// queried. So a get that returns the state of b misses no write that completed before the get
// began.
//
// Downsides: a new disk cannot vote until every other voter has been up once. When a majority of
// the disks is lost, keys that were voted on stay unavailable. If a key has a single voter, the
// loss of its disk looks like a first start, and so does the loss of all disks at once. Disks that
// were replaced at the same time never regard each other as complete: they vote, but a disk that is
// replaced later needs more of the other voters for keys of which it has no record.

import assert from "node:assert";
import path from "node:path";
import { createUnknownFormatError, type EngineError, ioError } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { makeFolder, replaceFile } from "../../engines/storage/folder.ts";
import { checksumBytes } from "../../engines/storage/record.ts";
import type { NodeId, RandomStream, Runtime } from "../runtime.ts";
import { readStateFile } from "../state-file.ts";
import { decodeAs, encodeAs, flag, integer, list, nodeName, record } from "../wire/description.ts";
import type { DiskRegister, Electorate } from "./electorate.ts";
import type { DiskMessage } from "./vote-messages.ts";

const HELLO_INTERVAL_MS = 200;
const NONCE_BOUND = 2 ** 48;

interface Challenge {
  readonly disk: number;
  readonly nonce: number;
}

interface VoterEligibilityDeps {
  readonly runtime: Runtime;
  readonly file: VoterFile;
  readonly send: (to: NodeId, message: DiskMessage) => void;
}

export class VoterEligibility implements DiskRegister {
  readonly #parts: VoterEligibilityDeps;
  readonly #random: RandomStream;
  /** The pending challenge for each node. A hello from a newer disk replaces it. */
  readonly #challenges = new Map<NodeId, Challenge>();
  /** The nodes that have not stored this disk's id yet. */
  readonly #pendingPeers = new Set<NodeId>();
  #cancelTimer: (() => void) | undefined;

  constructor(parts: VoterEligibilityDeps) {
    this.#parts = parts;
    this.#random = parts.runtime.random.split("standing");
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#pendingPeers.clear();
  }

  getDiskId(node: NodeId): number {
    const { file } = this.#parts;
    return node === file.node ? file.disk : (file.getPeer(node)?.disk ?? 0);
  }

  /** Whether all these nodes have stored this disk's id (I1). Starts a handshake with the rest. */
  isKnownTo(nodes: readonly NodeId[]): boolean {
    const { file } = this.#parts;
    let isKnown = file.isSound;
    for (const node of nodes) {
      if (node === file.node || file.getPeer(node)?.hasStoredOurDisk === true) continue;
      isKnown = false;
      this.#startHandshake(node);
    }
    return isKnown;
  }

  /** Counts the peers from which this disk has yet to recover the votes of earlier disks. */
  countUnrecovered(peers: readonly NodeId[]): number {
    const { file } = this.#parts;
    if (!file.isSuccessor) return 0;
    return peers.filter((node) => node !== file.node && !file.getPeer(node)?.isWalked).length;
  }

  /** I2: whether the absence of a record means that this node never voted on the key. */
  canTrustAbsence(electorate: Electorate): boolean {
    const { file, runtime } = this.#parts;
    // The planted bug lets a replacement disk vote as if no records had been lost.
    if (!file.isSuccessor || runtime.probes.isPlanted("consensus-amnesia-votes")) return true;
    let walked = 0;
    for (const [i, node] of electorate.allNodes.entries()) {
      if (file.getPeer(node)?.isWalked === true) walked |= 1 << i;
    }
    return electorate.intersectsQuorumsWith(walked, electorate.indexOf(file.node));
  }

  /**
   * Whether this disk has recovered all vote records of earlier disks for keys shared with `peers`.
   */
  isComplete(peers: readonly NodeId[]): boolean {
    const { file } = this.#parts;
    for (const node of peers) {
      if (node === file.node) continue;
      const peer = file.getPeer(node);
      if (peer?.hasStoredOurDisk !== true || (file.isSuccessor && !peer.isWalked)) return false;
    }
    return file.isSound;
  }

  /** Throws EngineError when the file cannot be written. */
  receive(from: NodeId, message: DiskMessage): void {
    const { file, runtime, send } = this.#parts;
    if (from === file.node || !file.isSound) return;
    const { disk } = message;
    switch (message.kind) {
      case "hello": {
        if (file.getPeer(from)?.disk === disk) {
          this.#sendWelcome(from);
          return;
        }
        // Repeated hellos get the same nonce, since the join may arrive after the next hello.
        const known = this.#challenges.get(from);
        const nonce = known?.disk === disk ? known.nonce : this.#random.nextBelow(NONCE_BOUND);
        this.#challenges.set(from, { disk, nonce });
        send(from, { kind: "challenge", disk, nonce });
        return;
      }
      case "challenge":
        // The challenge is for an earlier disk of this node, which can no longer answer (I3).
        if (disk !== file.disk) {
          runtime.probes.mark("consensus late challenge");
          return;
        }
        send(from, { kind: "join", disk, nonce: message.nonce });
        return;
      case "join": {
        if (file.getPeer(from)?.disk === disk) {
          this.#sendWelcome(from);
          return;
        }
        const challenge = this.#challenges.get(from);
        if (challenge?.disk !== disk || challenge.nonce !== message.nonce) return;
        this.#challenges.delete(from);
        if (file.recordDisk(from, disk)) this.#sendWelcome(from);
        return;
      }
      case "welcome":
        if (disk !== file.disk || file.getPeer(from)?.hasStoredOurDisk === true) return;
        // These labels count replacement disks and first disks. `own` is the sender's disk id.
        runtime.probes.mark(
          message.isSuccessor ? "consensus disk after another" : "consensus disk is the first",
        );
        if (file.recordWelcome(from, message.own, message.isSuccessor))
          this.#pendingPeers.delete(from);
    }
  }

  #sendWelcome(to: NodeId): void {
    const { file, send } = this.#parts;
    const { disk, hadEarlierDisk } = file.getPeer(to)!;
    send(to, { kind: "welcome", disk, own: file.disk, isSuccessor: hadEarlierDisk });
  }

  #startHandshake(node: NodeId): void {
    if (this.#pendingPeers.has(node)) return;
    this.#pendingPeers.add(node);
    this.#sendHello(node);
    if (this.#cancelTimer === undefined) this.#scheduleHellos();
  }

  #sendHello(node: NodeId): void {
    this.#parts.send(node, { kind: "hello", disk: this.#parts.file.disk });
  }

  #scheduleHellos(): void {
    this.#cancelTimer = this.#parts.runtime.timers.after(HELLO_INTERVAL_MS, () => {
      this.#cancelTimer = undefined;
      if (this.#pendingPeers.size === 0) return;
      for (const node of this.#pendingPeers) this.#sendHello(node);
      this.#scheduleHellos();
    });
  }
}

// The voter file stores the id of this disk and the known disk ids of other nodes. It is lost
// together with the vote records, so its absence identifies a new disk.
//
//   file := "rbVD" format checksum body     32-bit little-endian; the checksum covers the body
//   body := `voterFileBody`
//
// Invariants:
//  I4. All data read from the file is durable. A method that returns true has stored its change
//      durably; false means that the disk is full, and nothing changed. After an exception the
//      content is unknown, and this disk no longer votes.
//  I5. A peer's disk id may be replaced by another id, but is never removed.

const VOTER_FILE = "VOTER";
const MAGIC = 0x44566272;
const FORMAT = 1;
const FORMAT_MAX = 0xffff;
const HEADER_BYTES = 12;
const DISK_ID_BOUND = 2 ** 48;
const HAS_STORED_OUR_DISK = 1;
const HAD_EARLIER_DISK = 2;
const IS_WALKED = 4;

const voterFileBody = record({
  node: nodeName,
  /** The disk id, from 1 to 2^48. */
  disk: integer,
  isSuccessor: flag,
  /** `disk` is 0 if unknown; `flags` combines the bit constants above. */
  peers: list(record({ node: nodeName, disk: integer, flags: integer })),
});

interface Peer {
  /** The peer's disk id, or 0 if unknown. */
  readonly disk: number;
  /** The peer has durably stored our disk id in place of any earlier id. */
  readonly hasStoredOurDisk: boolean;
  /** This node had stored an earlier disk id for the peer. */
  readonly hadEarlierDisk: boolean;
  /**
   * The peer has listed every key that it shares with this node, while its records were complete.
   */
  readonly isWalked: boolean;
}

const UNKNOWN_PEER: Peer = {
  disk: 0,
  hasStoredOurDisk: false,
  hadEarlierDisk: false,
  isWalked: false,
};

interface VoterFileOptions {
  readonly files: FileSystem;
  /** The file's folder, created if absent. It must be lost together with the vote records. */
  readonly dir: string;
  readonly node: NodeId;
  readonly random: RandomStream;
  readonly nowWallMs: number;
  /** Whether a new disk is known to replace another, even if no peer remembers that one. */
  readonly isSuccessor?: boolean;
  readonly onSaved?: () => void;
}

export class VoterFile {
  readonly node: NodeId;
  readonly disk: number;
  /** Whether the disk id was just generated, because the file was absent or damaged. */
  readonly isNew: boolean;
  readonly #files: FileSystem;
  readonly #dir: string;
  readonly #onSaved: (() => void) | undefined;
  readonly #peers = new Map<NodeId, Peer>();
  #isSuccessor = false;
  #isSound = true;

  /** Throws EngineError when the file can be neither read nor written. */
  constructor({ files, dir, node, random, nowWallMs, isSuccessor, onSaved }: VoterFileOptions) {
    this.#onSaved = onSaved;
    this.node = node;
    this.#files = files;
    this.#dir = dir;
    const disk = this.#read();
    this.isNew = disk === undefined;
    // Mix in the wall clock, so that identical random streams still yield different ids at
    // different times.
    const wall = (Math.max(0, Math.floor(nowWallMs)) * 65_536) % DISK_ID_BOUND;
    this.disk = disk ?? 1 + ((random.nextBelow(DISK_ID_BOUND) + wall) % DISK_ID_BOUND);
    if (!this.isNew) return;
    this.#isSuccessor = isSuccessor === true;
    this.#save();
  }

  /** Whether a peer had stored an earlier disk of this node, so that records may have been lost. */
  get isSuccessor(): boolean {
    return this.#isSuccessor;
  }

  /** Whether the file is usable; false after a failed write has left its content unknown. */
  get isSound(): boolean {
    return this.#isSound;
  }

  getPeer(node: NodeId): Peer | undefined {
    return this.#peers.get(node);
  }

  /** Records that `node` now has the given disk id. */
  recordDisk(node: NodeId, disk: number): boolean {
    const peer = this.#peers.get(node) ?? UNKNOWN_PEER;
    return this.#updatePeer(node, {
      ...peer,
      disk,
      hadEarlierDisk: peer.hadEarlierDisk || peer.disk !== 0,
    });
  }

  /**
   * Records a welcome from `node`, whose disk id is `disk`. `isSuccessor` means that `node` had
   * stored an earlier disk of this node.
   */
  recordWelcome(node: NodeId, disk: number, isSuccessor: boolean): boolean {
    const peer = this.#peers.get(node) ?? UNKNOWN_PEER;
    // Keep an id that is already stored: it came from a join, which is newer than any welcome.
    const known = peer.disk === 0 ? disk : peer.disk;
    return this.#updatePeer(node, { ...peer, disk: known, hasStoredOurDisk: true }, isSuccessor);
  }

  /** Records that `node` has listed all its keys. */
  recordWalked(node: NodeId): boolean {
    return this.#updatePeer(node, { ...(this.#peers.get(node) ?? UNKNOWN_PEER), isWalked: true });
  }

  #updatePeer(node: NodeId, peer: Peer, isSuccessor = false): boolean {
    assert(node !== this.node, "a node cannot be its own peer");
    const before = { peer: this.#peers.get(node), isSuccessor: this.#isSuccessor };
    assert(peer.disk > 0 || before.peer === undefined, "I5: a peer's disk id must not be removed");
    this.#peers.set(node, peer);
    this.#isSuccessor ||= isSuccessor;
    try {
      this.#save();
    } catch (error) {
      if ((error as EngineError).code !== "ENGINE_NO_SPACE") throw error;
      if (before.peer === undefined) this.#peers.delete(node);
      else this.#peers.set(node, before.peer);
      this.#isSuccessor = before.isSuccessor;
      return false;
    }
    return true;
  }

  #save(): void {
    assert(this.#isSound, "I4: the voter file must not change after a failed write");
    try {
      makeFolder(this.#files, this.#dir);
      replaceFile(this.#files, this.#dir, VOTER_FILE, this.#encode());
      this.#onSaved?.();
    } catch (cause) {
      const error = ioError(cause, "cannot write the voter file", this.#getPath());
      // When the disk is full, the previous file remains valid.
      this.#isSound = error.code === "ENGINE_NO_SPACE";
      throw error;
    }
  }

  #encode(): Uint8Array {
    const peers = [...this.#peers].map(([node, peer]) => {
      const { disk, hasStoredOurDisk, hadEarlierDisk, isWalked } = peer;
      const flags =
        (hasStoredOurDisk ? HAS_STORED_OUR_DISK : 0) |
        (hadEarlierDisk ? HAD_EARLIER_DISK : 0) |
        (isWalked ? IS_WALKED : 0);
      return { node, disk, flags };
    });
    const { node, disk } = this;
    const body = encodeAs(voterFileBody, { node, disk, isSuccessor: this.#isSuccessor, peers });
    const bytes = new Uint8Array(HEADER_BYTES + body.length);
    bytes.set(body, HEADER_BYTES);
    const view = new DataView(bytes.buffer);
    view.setUint32(0, MAGIC, true);
    view.setUint32(4, FORMAT, true);
    view.setUint32(8, checksumBytes(body, FORMAT), true);
    return bytes;
  }

  /** Loads the file and returns its disk id, or undefined if there is no valid file. */
  #read(): number | undefined {
    const file = this.#getPath();
    const bytes = readStateFile(this.#files, file, "the voter file");
    if (bytes === undefined || bytes.length <= HEADER_BYTES) return undefined;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const body = bytes.subarray(HEADER_BYTES);
    if (view.getUint32(0, true) !== MAGIC) return undefined;
    const format = view.getUint32(4, true);
    // The format seeds the checksum, which misses a flip of the seed's top bit together with the
    // top bit of a word in the body. This range check catches that case.
    if (format > FORMAT_MAX) return undefined;
    if (view.getUint32(8, true) !== checksumBytes(body, format)) return undefined;
    if (format !== FORMAT) throw createUnknownFormatError(file, 4, format);
    // The checksum is correct, so these are the bytes that were written.
    const known = decodeAs(voterFileBody, body);
    if (known.node !== this.node) return undefined;
    this.#isSuccessor = known.isSuccessor;
    for (const { node, disk, flags } of known.peers) {
      this.#peers.set(node, {
        disk,
        hasStoredOurDisk: (flags & HAS_STORED_OUR_DISK) !== 0,
        hadEarlierDisk: (flags & HAD_EARLIER_DISK) !== 0,
        isWalked: (flags & IS_WALKED) !== 0,
      });
    }
    return known.disk;
  }

  #getPath(): string {
    return path.join(this.#dir, VOTER_FILE);
  }
}
