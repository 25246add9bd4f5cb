// Restores the vote records that this node lost with an earlier disk.
//
// Steps for a key:
//  1. The node sends a peek (a read-only request for ballots and state) to the other voters.
//  2. It waits for enough responses from eligible voters whose roll (the hash of the voters' disk
//     ids) equals its own: every quorum that included the lost disk must contain one of these
//     voters (Electorate.intersectsQuorumsWith).
//  3. The highest promise and the newest state among the responses become the record.
// voter-eligibility.ts proves that this is sufficient.

import type { Engine, ScanOptions } from "../../engines/engine.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { copyView, toMapKey } from "../wire/bytes.ts";
import { type Acceptor, VoteRecord } from "./acceptor.ts";
import type { Electorates } from "./electorate.ts";
import type { Poll, PollListener, Polls } from "./poll.ts";
import { VOTE_COUNT_KEY } from "./vote-log.ts";
import type { VoteMessageByKind } from "./vote-messages.ts";
import type { VoterEligibility, VoterFile } from "./voter-eligibility.ts";

/** Limit of concurrent recoveries; further keys are recovered when they are requested again. */
const RECOVERIES_MAX = 256;
/** A recovery gives up after this many rounds of requests to the other voters. */
const ROUNDS_MAX = 30;

interface RecoveriesParts {
  readonly polls: Polls;
  readonly eligibility: VoterEligibility;
  readonly acceptor: Acceptor;
}

export class Recoveries {
  readonly #parts: RecoveriesParts;
  /** The polls of the recoveries in progress, by the string form of their key (`toMapKey`). */
  readonly #inProgress = new Map<string, Poll>();

  constructor(parts: RecoveriesParts) {
    this.#parts = parts;
  }

  stop(): void {
    for (const poll of this.#inProgress.values()) poll.end();
    this.#inProgress.clear();
  }

  /** Starts to recover a key, unless its recovery is already in progress. */
  begin(keyString: string, key: Uint8Array): void {
    if (this.#inProgress.has(keyString) || this.#inProgress.size >= RECOVERIES_MAX) return;
    const { polls, eligibility, acceptor } = this.#parts;
    const { nodeId, probes } = polls.context.runtime;
    const electorate = polls.context.getElectorate(key);
    if (electorate.indexOf(nodeId) < 0) return;
    const end = (): void => {
      poll.end();
      this.#inProgress.delete(keyString);
    };
    let rounds = 0;
    const listener: PollListener = {
      onResponse() {
        const agreeing = poll.findAgreeing(electorate.computeRoll(eligibility));
        if (!electorate.intersectsQuorumsWith(agreeing, electorate.indexOf(nodeId))) return;
        const { accepted, state } = poll.findNewestAccepted(agreeing);
        const record = new VoteRecord(poll.findHighestPromise(agreeing), accepted, state);
        end();
        acceptor.install(keyString, key, record);
        probes.mark("consensus recovered a key");
      },
      onResend() {
        if (++rounds > ROUNDS_MAX) end();
      },
      onPlanChange: end,
    };
    const request = { kind: "peek", key, wantsState: true } as const;
    const poll = polls.begin({ electorate, request, skipsSelf: true }, listener);
    this.#inProgress.set(keyString, poll);
    poll.start();
  }
}

// The recovery walk refills a replacement disk in the background, so that the cluster can survive
// the next disk loss. Keys that are requested in the meantime are recovered first (acceptor.ts).
//
// Steps:
//  1. The disk registers with all peers, that is, the nodes that share a key with this node under
//     the current plan. If no peer recorded an earlier disk, nothing was lost.
//  2. One peer after another lists, page by page, the keys that it shares with this node.
//  3. The missing keys of a page are recovered durably before the next page is requested.
//  4. A peer whose own records were complete from the first page to the last is durably marked as
//     walked. Once enough peers are marked, a key without a local record is known never to have had
//     a vote from this node.
//
// The walk needs the voter lists (`lists` in registers.ts). Without them, keys are recovered only
// on demand, and a disk never counts as complete.

const STEP_MS = 100;
/**
 * The pause after a pass over all peers. Passes repeat, because a new plan (assignment of keys to
 * nodes) may add peers.
 */
const PASS_INTERVAL_MS = 2000;
/** After this many unanswered requests for a page, the walk moves on to the next peer. */
const PAGE_ATTEMPTS_MAX = 30;
const REQUEST_NUMBER_BOUND = 2 ** 40;

interface RecoveryWalkDeps {
  readonly runtime: Runtime;
  readonly file: VoterFile;
  readonly eligibility: VoterEligibility;
  readonly acceptor: Acceptor;
  readonly electorates: Electorates;
  readonly recover: (keyString: string, key: Uint8Array) => void;
  readonly send: (to: NodeId, message: VoteMessageByKind<"list">) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

/** The progress of the walk over one peer's keys. */
interface PeerProgress {
  readonly peer: NodeId;
  /** Identifies the page; repeated requests use the same number. */
  number: number;
  attempts: number;
  after: Uint8Array | undefined;
  /** Keys of the current page that are missing from this disk. */
  missing: Uint8Array[];
  /** The peer reported complete records with every page so far. */
  wasPeerComplete: boolean;
  /** The page was requested and has not arrived yet. */
  isWaiting: boolean;
  isChecking: boolean;
}

export class RecoveryWalk {
  readonly #parts: RecoveryWalkDeps;
  #progress: PeerProgress | undefined;
  /** Peers already visited in the current pass, whether or not the visit was successful. */
  readonly #visitedPeers = new Set<NodeId>();
  #lastNumber: number;
  #cancelTimer: (() => void) | undefined;

  constructor(parts: RecoveryWalkDeps) {
    this.#parts = parts;
    this.#lastNumber = parts.runtime.random.split("walk").nextBelow(REQUEST_NUMBER_BOUND);
  }

  start(): void {
    this.#step();
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#progress = undefined;
  }

  handleKeyPage(
    from: NodeId,
    { number, keys, next, isComplete }: VoteMessageByKind<"listed">,
  ): void {
    const progress = this.#progress;
    if (progress === undefined || progress.peer !== from || progress.number !== number) return;
    if (!progress.isWaiting) return;
    progress.isWaiting = false;
    progress.wasPeerComplete &&= isComplete;
    progress.after = next;
    progress.missing = [...keys];
    this.#checkMissing(progress);
  }

  #step(): void {
    const { file, eligibility, electorates, runtime } = this.#parts;
    const peers = electorates.peers!;
    const isKnown = eligibility.isKnownTo(peers);
    // `isSuccessor` means that this disk replaces an earlier disk of the node.
    if (file.isSuccessor && !eligibility.isComplete(peers)) this.#walk(peers);
    const isIdle = this.#progress === undefined;
    const delayMs = isIdle && isKnown ? PASS_INTERVAL_MS : STEP_MS;
    this.#cancelTimer = runtime.timers.after(delayMs, () => this.#step());
  }

  #walk(peers: readonly NodeId[]): void {
    if (this.#progress !== undefined) {
      this.#resume(this.#progress);
      return;
    }
    const { file } = this.#parts;
    const unfinished = peers.filter((node) => {
      const peer = file.getPeer(node);
      return peer?.hasStoredOurDisk === true && !peer.isWalked;
    });
    const peer = unfinished.find((node) => !this.#visitedPeers.has(node));
    // All peers have been visited. After a pause, the next pass retries the unfinished peers.
    if (peer === undefined) {
      this.#visitedPeers.clear();
      return;
    }
    const flags = { wasPeerComplete: true, isWaiting: true, isChecking: false };
    this.#progress = { peer, number: 0, attempts: 0, after: undefined, missing: [], ...flags };
    this.#startNextPage(this.#progress);
  }

  #resume(progress: PeerProgress): void {
    if (!progress.isWaiting) this.#checkMissing(progress);
    else if (progress.attempts < PAGE_ATTEMPTS_MAX) this.#requestPage(progress);
    else this.#end(progress);
  }

  #startNextPage(progress: PeerProgress): void {
    progress.isWaiting = true;
    progress.number = ++this.#lastNumber;
    progress.attempts = 0;
    this.#requestPage(progress);
  }

  #requestPage(progress: PeerProgress): void {
    progress.attempts++;
    const { number, after } = progress;
    this.#parts.send(progress.peer, { kind: "list", number, after });
  }

  #checkMissing(progress: PeerProgress): void {
    if (!progress.isChecking) this.#parts.watch(this.#recoverMissing(progress));
  }

  /** Recovers the page's missing keys, or moves on if none is missing. Each step calls it again. */
  async #recoverMissing(progress: PeerProgress): Promise<void> {
    const { acceptor, electorates, recover, file, runtime } = this.#parts;
    progress.isChecking = true;
    const missing: Uint8Array[] = [];
    for (const key of progress.missing) {
      const keyString = toMapKey(key);
      // Skip keys on which this node has no vote. If a later plan makes it a voter, the handover
      // transfers them.
      if (electorates.getForKey(key).indexOf(runtime.nodeId) < 0) continue;
      if (await acceptor.hasDurableRecord(keyString, key)) continue;
      missing.push(key);
      recover(keyString, key);
    }
    progress.isChecking = false;
    progress.missing = missing;
    if (missing.length > 0 || this.#progress !== progress) return;
    if (progress.after !== undefined) {
      this.#startNextPage(progress);
      return;
    }
    runtime.probes.mark(
      progress.wasPeerComplete ? "consensus walked a peer" : "consensus walked a part",
    );
    // If the peer's own records were incomplete, only "a part" was walked, which does not count.
    if (progress.wasPeerComplete) file.recordWalked(progress.peer);
    this.#end(progress);
  }

  #end(progress: PeerProgress): void {
    this.#progress = undefined;
    this.#visitedPeers.add(progress.peer);
  }
}

// Lists the keys that have vote records on this node, page by page, in the engine's key order. A
// node with a replacement disk requests the keys that it shares with this node.

/** The number of records read per page; it also keeps the message within its limit of keys. */
const PAGE_RECORDS = 128;

export interface KeyPage {
  readonly keys: readonly Uint8Array[];
  /** The next page begins after this key; undefined at the end. */
  readonly next: Uint8Array | undefined;
}

/** Reads the page of keys after `after`, or the first page if undefined. Throws EngineError. */
export async function readKeyPage(engine: Engine, after: Uint8Array | undefined): Promise<KeyPage> {
  const options: ScanOptions = { keysOnly: true, limit: PAGE_RECORDS };
  const cursor = engine.scan(after === undefined ? options : { ...options, gt: after });
  const keys: Uint8Array[] = [];
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    for (let i = 0; i < chunk.count; i++) keys.push(copyView(chunk.key(i)));
  }
  await cursor.close();
  const next = keys.length < PAGE_RECORDS ? undefined : keys.at(-1);
  return { keys: keys.filter((key) => Buffer.compare(key, VOTE_COUNT_KEY) !== 0), next };
}
