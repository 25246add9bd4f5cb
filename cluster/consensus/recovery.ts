// Restores the vote records that this node lost with an earlier disk.
//
// Steps for a key:
//  1. The node sends a peek (a read-only request for ballots and state) to the other voters.
//  2. It waits for enough responses from eligible voters whose roll (the hash of the voters' disk
//     ids) equals its own: every quorum that included the lost disk must contain one of these
//     voters (Electorate.outlasts).
//  3. The highest promise and the newest state among the responses become the record.
// voter-eligibility.ts proves that this is sufficient.

import type { Engine, ScanOptions } from "../../engines/engine.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { keyText } from "../wire/bytes.ts";
import { type Acceptor, VoteRecord } from "./acceptor.ts";
import type { Electorate, Electorates } from "./electorate.ts";
import type { Poll, PollListener, Polls } from "./poll.ts";
import type { Standing, VoterFile } from "./standing.ts";
import type { VoteMessageOf } from "./vote-messages.ts";

/** Limit of concurrent recoveries; further keys are recovered when they are requested again. */
const RECOVERIES_MAX = 256;
/** A recovery gives up after this many rounds of requests to the other voters. */
const ROUNDS_MAX = 30;

interface RecoveriesParts {
  readonly polls: Polls;
  readonly standing: Standing;
  readonly acceptor: Acceptor;
}

export class Recoveries {
  readonly #parts: RecoveriesParts;
  /** The recoveries in progress, indexed by the string form of their key (`keyText`). */
  readonly #open = new Map<string, Recovery>();

  constructor(parts: RecoveriesParts) {
    this.#parts = parts;
  }

  stop(): void {
    for (const recovery of [...this.#open.values()]) recovery.end();
  }

  /** Starts to recover a key, unless its recovery is already in progress. */
  begin(text: string, key: Uint8Array): void {
    if (this.#open.has(text) || this.#open.size >= RECOVERIES_MAX) return;
    const { context } = this.#parts.polls;
    if (context.electorateOf(key).indexOf(context.runtime.nodeId) < 0) return;
    const recovery = new Recovery(this.#parts, text, key, () => this.#open.delete(text));
    this.#open.set(text, recovery);
    recovery.start();
  }
}

class Recovery implements PollListener {
  readonly #parts: RecoveriesParts;
  readonly #text: string;
  readonly #key: Uint8Array;
  readonly #onEnd: () => void;
  readonly #poll: Poll;
  #rounds = 0;

  constructor(parts: RecoveriesParts, text: string, key: Uint8Array, onEnd: () => void) {
    this.#parts = parts;
    this.#text = text;
    this.#key = key;
    this.#onEnd = onEnd;
    const { polls } = parts;
    const electorate = polls.context.electorateOf(key);
    const question = { kind: "peek", key, wantsState: true } as const;
    this.#poll = polls.begin({ electorate, question, skipsSelf: true }, this);
  }

  start(): void {
    this.#poll.start();
  }

  end(): void {
    this.#poll.end();
    this.#onEnd();
  }

  onAnswer(poll: Poll): void {
    const { polls, standing, acceptor } = this.#parts;
    const { electorate } = poll;
    const { nodeId, probes } = polls.context.runtime;
    const agreeing = poll.agreeing(electorate.roll(standing));
    if (!electorate.outlasts(agreeing, electorate.indexOf(nodeId))) return;
    const { accepted, state } = poll.newest(agreeing);
    const record = new VoteRecord(poll.promised(agreeing), accepted, state);
    this.end();
    acceptor.install(this.#text, this.#key, record);
    probes.mark("consensus recovered a key");
  }

  onRound(): void {
    if (++this.#rounds > ROUNDS_MAX) this.end();
  }

  onOtherPlan(): void {
    this.end();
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
/** The pause after a pass over all peers. Passes repeat, because a new plan may add peers. */
const REST_MS = 2000;
/** After this many unanswered requests for a page, the walk moves on to the next peer. */
const ASKS_MAX = 30;
const NUMBER_BOUND = 2 ** 40;

interface WalkParts {
  readonly runtime: Runtime;
  readonly file: VoterFile;
  readonly standing: Standing;
  readonly acceptor: Acceptor;
  readonly electorates: Electorates;
  readonly recover: (text: string, key: Uint8Array) => void;
  readonly tell: (to: NodeId, message: VoteMessageOf<"list">) => void;
  readonly watch: (work: Promise<unknown>) => void;
}

/** The progress of the walk over one peer's keys. */
interface Stage {
  readonly peer: NodeId;
  /** Identifies the page; repeated requests use the same number. */
  number: number;
  asks: number;
  after: Uint8Array | undefined;
  /** Keys of the current page that are missing from this disk. */
  missing: Uint8Array[];
  /** The peer reported complete records with every page so far. */
  wasWhole: boolean;
  /** The page was requested and has not arrived yet. */
  isWaiting: boolean;
  isLooking: boolean;
}

export class Walk {
  readonly #parts: WalkParts;
  #stage: Stage | undefined;
  /** Peers already visited in the current pass, whether or not the visit was successful. */
  readonly #seen = new Set<NodeId>();
  #lastNumber: number;
  #cancelTimer: (() => void) | undefined;

  constructor(parts: WalkParts) {
    this.#parts = parts;
    this.#lastNumber = parts.runtime.random.split("walk").nextBelow(NUMBER_BOUND);
  }

  start(): void {
    this.#step();
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#stage = undefined;
  }

  listed(from: NodeId, { number, keys, next, isWhole }: VoteMessageOf<"listed">): void {
    const stage = this.#stage;
    if (stage === undefined || stage.peer !== from || stage.number !== number) return;
    if (!stage.isWaiting) return;
    stage.isWaiting = false;
    stage.wasWhole &&= isWhole;
    stage.after = next;
    stage.missing = [...keys];
    this.#lookAgain(stage);
  }

  #step(): void {
    const { file, standing, electorates, runtime } = this.#parts;
    const others = electorates.peers!;
    const isKnown = standing.isKnownTo(others);
    if (file.isSuccessor && !standing.isWhole(others)) this.#walk(others);
    const isResting = this.#stage === undefined;
    const delayMs = isResting && isKnown ? REST_MS : STEP_MS;
    this.#cancelTimer = runtime.timers.after(delayMs, () => this.#step());
  }

  #walk(others: readonly NodeId[]): void {
    if (this.#stage !== undefined) {
      this.#goOn(this.#stage);
      return;
    }
    const { file } = this.#parts;
    const open = others.filter((node) => {
      const peer = file.peer(node);
      return peer?.knowsUs === true && !peer.isWalked;
    });
    const peer = open.find((node) => !this.#seen.has(node));
    // All peers have been visited. After a pause, the next pass retries the unfinished peers.
    if (peer === undefined) {
      this.#seen.clear();
      return;
    }
    const flags = { wasWhole: true, isWaiting: true, isLooking: false };
    this.#stage = { peer, number: 0, asks: 0, after: undefined, missing: [], ...flags };
    this.#nextPage(this.#stage);
  }

  #goOn(stage: Stage): void {
    if (!stage.isWaiting) this.#lookAgain(stage);
    else if (stage.asks < ASKS_MAX) this.#askPage(stage);
    else this.#end(stage);
  }

  #nextPage(stage: Stage): void {
    stage.isWaiting = true;
    stage.number = ++this.#lastNumber;
    stage.asks = 0;
    this.#askPage(stage);
  }

  #askPage(stage: Stage): void {
    stage.asks++;
    const { number, after } = stage;
    this.#parts.tell(stage.peer, { kind: "list", number, after });
  }

  #lookAgain(stage: Stage): void {
    if (!stage.isLooking) this.#parts.watch(this.#recoverMissing(stage));
  }

  /** Recovers the page's missing keys, or moves on if none is missing. Each step calls it again. */
  async #recoverMissing(stage: Stage): Promise<void> {
    const { acceptor, electorates, recover, file, runtime } = this.#parts;
    stage.isLooking = true;
    const missing: Uint8Array[] = [];
    for (const key of stage.missing) {
      const text = keyText(key);
      // Skip keys on which this node has no vote. If a later plan makes it a voter, the handover
      // transfers them.
      if (electorates.of(key).indexOf(runtime.nodeId) < 0) continue;
      if (await acceptor.keeps(text, key)) continue;
      missing.push(key);
      recover(text, key);
    }
    stage.isLooking = false;
    stage.missing = missing;
    if (missing.length > 0 || this.#stage !== stage) return;
    if (stage.after !== undefined) {
      this.#nextPage(stage);
      return;
    }
    runtime.probes.mark(stage.wasWhole ? "consensus walked a peer" : "consensus walked a part");
    if (stage.wasWhole) file.learnWalked(stage.peer);
    this.#end(stage);
  }

  #end(stage: Stage): void {
    this.#stage = undefined;
    this.#seen.add(stage.peer);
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
export async function keysAfter(engine: Engine, after: Uint8Array | undefined): Promise<KeyPage> {
  const options: ScanOptions = { keysOnly: true, limit: PAGE_RECORDS };
  const cursor = engine.scan(after === undefined ? options : { ...options, gt: after });
  const keys: Uint8Array[] = [];
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    for (let i = 0; i < chunk.count; i++) keys.push(chunk.key(i).slice());
  }
  await cursor.close();
  return { keys, next: keys.length < PAGE_RECORDS ? undefined : keys.at(-1) };
}

interface KeyListParts {
  readonly engine: Engine;
  readonly electorateOf: (key: Uint8Array) => Electorate;
  /** Whether this disk has recovered every vote record of the node's earlier disks. */
  readonly isWhole: () => boolean;
}

export class KeyList {
  readonly #parts: KeyListParts;

  constructor(parts: KeyListParts) {
    this.#parts = parts;
  }

  /** Returns the next page of keys that node `from` also votes on. Throws EngineError. */
  async page(
    from: NodeId,
    { number, after }: VoteMessageOf<"list">,
  ): Promise<VoteMessageOf<"listed">> {
    const { engine, electorateOf } = this.#parts;
    // Check before reading: if recovery finished during the read, the page could be missing keys.
    const isWhole = this.#parts.isWhole();
    const page = await keysAfter(engine, after);
    const keys = page.keys.filter((key) => electorateOf(key).indexOf(from) >= 0);
    return { kind: "listed", number, keys, next: page.next, isWhole };
  }
}
