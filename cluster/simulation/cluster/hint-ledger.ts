// Records the hints of one node across restarts, from the events of its hint store, and checks:
//
//  - Every stored hint survives crashes until it is removed.
//  - When a hint is removed, its target has the versions that the node held when it stored the
//    hint. If the hint expired, or a ring change moved the key, the key's other owners have them.
//  - No hints remain at the end of the run.
//
// Invariant:
//  I1. hints stored = hints removed + hints lost + hints pending.

import assert from "node:assert";
import type { Verdict, Violation } from "../../checking/history.ts";
import type { HintCounters, HintOutcome } from "../../replication/backlog.ts";
import type { Hint } from "../../replication/hint-entry.ts";
import type { HintObserver } from "../../replication/hint-store.ts";
import type { NodeId } from "../../runtime.ts";
import { compareSets } from "../../versioning/dvv-set.ts";
import type { ConflictPolicy } from "../../versioning/policy.ts";

/** Returns a node's versions of a hint's key, or undefined if it has none. */
export type VersionReader = (
  node: NodeId,
  hint: Hint,
  isDurable: boolean,
) => Promise<Uint8Array | undefined>;

/** The information about the run that the checker needs. */
export interface HintCheckContext {
  /** Whether the node's disk was never lost or damaged. */
  readonly hasIntactDisk: (node: NodeId) => boolean;
  /** Whether the node's disk was never full. A full disk may undo a write that was visible. */
  readonly wasNeverFull: (node: NodeId) => boolean;
  /** The final owners of the hint's key. */
  readonly findOwners: (hint: Hint) => readonly NodeId[];
}

/**
 * The versions that the node held when it last stored a hint. `set` is their encoding, and is
 * absent if no version was durable.
 */
interface HintedVersions {
  set?: Uint8Array;
}

/** A removed hint. */
export interface EndedHint {
  readonly hint: Hint;
  readonly end: HintOutcome;
  /** The time at which the hint was first stored. */
  readonly sinceMs: number;
  readonly endMs: number;
  /** The versions that the node held when it last stored the hint. */
  readonly known: HintedVersions | undefined;
}

interface PendingHint {
  readonly hint: Hint;
  readonly sinceMs: number;
}

export class HintLedger implements HintObserver {
  readonly node: NodeId;
  readonly violations: Violation[] = [];
  readonly ended: EndedHint[] = [];
  readonly #open = new Map<string, PendingHint>();
  /** Hints from before the last restart that the node has not loaded yet. */
  #missing = new Map<string, PendingHint>();
  /** The versions that the node held for the key of each pending hint. */
  readonly #known = new Map<string, HintedVersions>();
  readonly #readVersions: VersionReader;
  readonly #nowMs: () => number;
  #incarnation = 0;
  #stored = 0;
  #storedAgain = 0;
  #lost = 0;

  constructor(node: NodeId, readVersions: VersionReader, nowMs: () => number) {
    this.node = node;
    this.#readVersions = readVersions;
    this.#nowMs = nowMs;
  }

  /** Called when the node starts. `isNewDisk` is true if the disk was lost since its last start. */
  begin(isNewDisk: boolean): void {
    if (isNewDisk) {
      this.#lost += this.#open.size;
      this.#open.clear();
      this.#known.clear();
    }
    this.#missing = new Map(this.#open);
    this.#incarnation++;
  }

  /** Called when the node has loaded its hints. Each missing hint is a violation. */
  loaded(): void {
    for (const [hintId, { hint }] of this.#missing) {
      this.#open.delete(hintId);
      this.#lost++;
      const key = Buffer.from(hint.key).toString();
      const message = `${this.node} lost its hint of key ${key} for ${hint.target} in a restart`;
      this.violations.push({ message, key, events: [] });
    }
    this.#missing.clear();
  }

  /** Called for each loaded hint. A removed hint reappears if its removal was not durable. */
  found(hint: Hint): void {
    const hintId = formatHintId(hint);
    this.#missing.delete(hintId);
    if (!this.#open.has(hintId)) this.#add(hintId, hint);
  }

  /** Called when the node has stored a hint. */
  kept(hint: Hint): void {
    const hintId = formatHintId(hint);
    if (this.#open.has(hintId)) this.#storedAgain++;
    else this.#add(hintId, hint);
    const incarnation = this.#incarnation;
    // Only durable versions count, since a crash may undo later writes that are already visible.
    const versions: HintedVersions = {};
    this.#known.set(hintId, versions);
    this.#readVersions(this.node, hint, true).then((set) => {
      if (set !== undefined && incarnation === this.#incarnation) versions.set = set;
    });
  }

  /** Called when the node has removed a hint, which may happen before the hint is durable. */
  removed(hint: Hint, end: HintOutcome): void {
    const hintId = formatHintId(hint);
    this.#missing.delete(hintId);
    const open = this.#open.get(hintId);
    if (open === undefined) return;
    this.ended.push({ ...open, end, endMs: this.#nowMs(), known: this.#known.get(hintId) });
    this.#open.delete(hintId);
    this.#known.delete(hintId);
  }

  /** Checks the removed hints. Call this before anything else can repair their targets. */
  async checkTargets(
    policy: ConflictPolicy,
    { hasIntactDisk, wasNeverFull, findOwners }: HintCheckContext,
  ): Promise<void> {
    if (!wasNeverFull(this.node)) return;
    for (const { hint, end, known: versions } of this.ended) {
      const set = versions?.set;
      // A superseded hint is covered by the check of the hint that replaced it.
      if (set === undefined || end === "superseded") continue;
      const { target, key: name } = hint;
      const owners = findOwners(hint);
      const others = owners.filter((node) => node !== target);
      // A new ring may have moved the key to other nodes.
      const holders = end === "delivered" && owners.includes(target) ? [target] : others;
      const orders = holders.filter(hasIntactDisk).map(async (node) => {
        const held = await this.#readVersions(node, hint, false);
        return held && compareSets(policy.decode(set), policy.decode(held));
      });
      const isReplicated = (await Promise.all(orders)).every(
        (order) => order === "before" || order === "equal",
      );
      if (isReplicated) continue;
      const key = Buffer.from(name).toString();
      const message = `${this.node} removed its hint of key ${key} before ${target} had the write`;
      this.violations.push({ message, key, events: [] });
    }
  }

  /** The number of hints stored, excluding repeated stores of a pending hint. */
  get count(): number {
    const ended = this.ended.length + this.#lost;
    assert(this.#stored === ended + this.#open.size, "I1: hints stored = removed + lost + pending");
    return this.#stored;
  }

  /** The totals that the node should report, across restarts. `lost` counts lost hints. */
  get account(): Omit<HintCounters, "refused" | "bytes"> & { readonly lost: number } {
    const countEnded = (wanted: HintOutcome): number =>
      this.ended.filter(({ end }) => end === wanted).length;
    return {
      stored: this.#stored + this.#storedAgain,
      delivered: countEnded("delivered"),
      expired: countEnded("expired"),
      superseded: countEnded("superseded") + this.#storedAgain,
      pending: this.#open.size,
      lost: this.#lost,
    };
  }

  get pending(): readonly Hint[] {
    return Array.from(this.#open.values(), ({ hint }) => hint);
  }

  #add(hintId: string, hint: Hint): void {
    this.#stored++;
    this.#open.set(hintId, { hint, sinceMs: this.#nowMs() });
  }
}

/** Checks the ledgers at the end of a run. The verdict's `operations` is the number of hints. */
export function checkHintLedgers(ledgers: Iterable<HintLedger>): Verdict {
  const violations: Violation[] = [];
  let operations = 0;
  for (const { node, count, pending, violations: recorded } of ledgers) {
    operations += count;
    violations.push(...recorded);
    for (const { target, key: name } of pending) {
      const key = Buffer.from(name).toString();
      const message = `${node} still has a hint of key ${key} for ${target}`;
      violations.push({ message, key, events: [] });
    }
  }
  return { checker: "hints", operations, violations, undecided: [] };
}

function formatHintId({ target, keyspace, key }: Hint): string {
  return `${target}/${keyspace}/${Buffer.from(key).toString("latin1")}`;
}
