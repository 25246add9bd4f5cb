// Hinted handoff: records the keys whose writes an unreachable replica has missed, until that
// replica has received them. A hint contains only the key. The versions are in this node's own
// store for the keyspace, so the newest versions are the ones that get delivered
// (hint-delivery.ts).
//
// Each hint is an entry in a separate engine (hint-entry.ts), and is also held in memory, ordered
// by age.
//
// Invariants:
//  I1. A hint and its versions are durable before `add` resolves. Only then may the write count on
//      behalf of the primary.
//  I2. A hint is removed only after its target has acknowledged versions at least as new as those
//      at the time the hint was last stored. To ensure this, a hint gets a new sequence number each
//      time it is stored, and a removal must match that number.
//  I3. No hint for a new key is stored once the target's limits are reached, unless the ring has
//      changed.

import type { Engine, MaybePromise } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { ClusterError } from "../errors.ts";
import { NODE_DEFAULTS } from "../node-defaults.ts";
import type { NodeClock, NodeId, NodeProbes } from "../runtime.ts";
import { toMapKey } from "../wire/bytes.ts";
import {
  addHintCounters,
  Backlog,
  type HintCounters,
  type HintOutcome,
  type HintsEvent,
  type StoredHint,
  ZERO_HINT_COUNTERS,
} from "./backlog.ts";
import { decodeHint, encodeHint, encodeHintName, fitHintName, type Hint } from "./hint-entry.ts";

export interface HintStoreDeps {
  readonly engine: Engine;
  readonly clock: NodeClock;
  readonly probes: NodeProbes;
  readonly limits: HintLimits;
  readonly observer?: HintObserver | undefined;
}

/** A snapshot of a pending hint, as it was when it was last stored. */
export interface PendingHint extends Hint {
  readonly copyBytes: number;
  readonly sequence: number;
  /** Whether the hint is older than the hint window (`HintLimits.windowMs`). */
  readonly isOverdue: boolean;
}

export class HintStore {
  /** If true, pending hints are still delivered, but new hints are rejected. */
  isClosed = false;
  readonly #deps: HintStoreDeps;
  /** The hints by target. A target's entry remains after its last hint is removed. */
  readonly #backlogs = new Map<NodeId, Backlog>();
  #lastSequence = 0;

  constructor(deps: HintStoreDeps) {
    this.#deps = deps;
  }

  /** Loads the hints from disk. After an EngineError, the hints read so far remain loaded. */
  async load(): Promise<void> {
    const { engine, observer } = this.#deps;
    const cursor = engine.scan({});
    try {
      for (;;) {
        const chunk = await cursor.next();
        if (chunk === undefined) break;
        for (let i = 0; i < chunk.count; i++) {
          const { hint, sinceMs, copyBytes } = decodeHint(chunk.key(i), chunk.value(i));
          this.#getBacklog(hint.target).add(
            formatHintKey(hint),
            sinceMs,
            copyBytes,
            ++this.#lastSequence,
          );
          observer?.found(hint);
        }
      }
    } finally {
      await cursor.close();
      for (const backlog of this.#backlogs.values()) backlog.sort();
    }
  }

  /**
   * Writes all in-memory hints to a new engine, after the previous one was found corrupt. Hints
   * that cannot be written are still delivered, unless the node stops first.
   */
  async restore(): Promise<void> {
    const { probes } = this.#deps;
    try {
      for (const [target, backlog] of this.#backlogs) {
        for (const [text, { sinceMs, copyBytes }] of backlog.entries()) {
          await this.#put({ target, ...parseHintKey(text) }, sinceMs, copyBytes);
        }
      }
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      // Counts the failed attempts to restore the hints to a new engine.
      probes.mark("hints could not be written again");
    }
  }

  /** The nodes with pending hints. */
  get targets(): NodeId[] {
    return [...this.#backlogs].filter(([, { size }]) => size > 0).map(([target]) => target);
  }

  getCounters(target: NodeId): HintCounters {
    return this.#backlogs.get(target)?.counters ?? ZERO_HINT_COUNTERS;
  }

  sumCounters(): HintCounters {
    let sum = ZERO_HINT_COUNTERS;
    for (const { counters } of this.#backlogs.values()) sum = addHintCounters(sum, counters);
    return sum;
  }

  /** Returns one event for each target whose hints have changed since the last call. */
  takeEvents(): HintsEvent[] {
    const atMs = this.#deps.clock.nowMs();
    const events: HintsEvent[] = [];
    for (const [node, backlog] of this.#backlogs) {
      const changes = backlog.takeChanges();
      if (changes !== undefined) events.push({ kind: "hints", atMs, node, ...changes });
    }
    return events;
  }

  /**
   * Returns whether the hint may be stored: this node is staying on the ring, and the target's
   * limits allow it (I3). A refusal due to the limits is counted.
   */
  admits(hint: Hint, copyBytes: number): boolean {
    if (this.isClosed) return false;
    const { limits, probes } = this.#deps;
    const backlog = this.#getBacklog(hint.target);
    const key = formatHintKey(hint);
    if (backlog.get(key) !== undefined || probes.isPlanted("hints-unbounded")) return true;
    const bytes = backlog.bytes + backlog.computeHintBytes(key, copyBytes);
    if (backlog.size < limits.countMax && bytes <= limits.bytesMax) return true;
    backlog.countRefusal();
    probes.mark("a hint was refused");
    return false;
  }

  /**
   * Stores a hint while the `store` callback stores its versions. Resolves when both are durable
   * (I1). Rejects if either fails; a hint that is left behind in that case is harmless.
   *
   * @param copyBytes the size of the versions that this node would not hold without the hint
   */
  async add<T>(hint: Hint, copyBytes: number, store: () => MaybePromise<T>): Promise<T> {
    const { clock, observer } = this.#deps;
    const nowMs = Math.max(0, Math.floor(clock.wallMs()));
    const backlog = this.#getBacklog(hint.target);
    const entry = backlog.add(formatHintKey(hint), nowMs, copyBytes, ++this.#lastSequence);
    entry.writes++;
    const put = async (): Promise<void> => this.#put(hint, entry.sinceMs, copyBytes);
    try {
      const [stored] = await Promise.all([(async () => store())(), put()]);
      observer?.kept(hint);
      return stored;
    } finally {
      entry.writes--;
    }
  }

  /**
   * Iterates over the hints for a node, oldest first. Yields undefined in place of a hint whose
   * versions are still being stored. Hints may be added and removed during the iteration.
   */
  *iteratePending(target: NodeId): Generator<PendingHint | undefined, void, undefined> {
    for (const [text, entry] of this.#getBacklog(target).entries()) {
      const { sequence, copyBytes, writes } = entry;
      const isOverdue = this.#isPastWindow(entry);
      yield writes > 0
        ? undefined
        : { target, ...parseHintKey(text), sequence, copyBytes, isOverdue };
    }
  }

  hasAny(target: NodeId): boolean {
    return this.#getBacklog(target).size > 0;
  }

  /** Whether any hint for the node is older than the hint window. */
  isOverdue(target: NodeId): boolean {
    const { sinceMs } = this.#getBacklog(target);
    return sinceMs !== undefined && this.#isPastWindow({ sinceMs });
  }

  /** Returns the nodes for which the key has a hint. */
  listTargets(hint: Pick<Hint, "keyspace" | "key">): NodeId[] {
    const key = formatHintKey(hint);
    return this.targets.filter((target) => this.#getBacklog(target).get(key) !== undefined).sort();
  }

  /** Whether the key has a hint for any target. */
  hasHintForKey(hint: Pick<Hint, "keyspace" | "key">): boolean {
    const key = formatHintKey(hint);
    for (const backlog of this.#backlogs.values()) if (backlog.get(key) !== undefined) return true;
    return false;
  }

  /**
   * Removes the hint from memory, unless it has been stored again since (I2), and returns whether
   * it was removed. Until `erase` has completed, a restart would load the hint again.
   */
  remove(hint: PendingHint, outcome: HintOutcome): boolean {
    const backlog = this.#getBacklog(hint.target);
    const key = formatHintKey(hint);
    if (backlog.get(key)?.sequence !== hint.sequence) return false;
    backlog.remove(key, outcome);
    this.#deps.observer?.removed(hint, outcome);
    return true;
  }

  /** Deletes a removed hint from disk, unless it has been stored again. Throws EngineError. */
  erase(hint: Hint): MaybePromise<void> {
    if (this.#getBacklog(hint.target).get(formatHintKey(hint)) !== undefined) return undefined;
    const { engine } = this.#deps;
    return engine.delete(fitHintName(encodeHintName(hint), engine.supports.maxKeyBytes));
  }

  #put(hint: Hint, sinceMs: number, copyBytes: number): MaybePromise<void> {
    const { engine } = this.#deps;
    const name = encodeHintName(hint);
    const key = fitHintName(name, engine.supports.maxKeyBytes);
    return engine.put(key, encodeHint(sinceMs, copyBytes, key === name ? undefined : name));
  }

  #isPastWindow({ sinceMs }: Pick<StoredHint, "sinceMs">): boolean {
    const { clock, limits, probes } = this.#deps;
    const fraction = probes.isPlanted("hints-expire-early") ? 0.5 : 1;
    return clock.wallMs() - sinceMs > limits.windowMs * fraction;
  }

  #getBacklog(target: NodeId): Backlog {
    let backlog = this.#backlogs.get(target);
    if (backlog === undefined) {
      backlog = new Backlog(target);
      this.#backlogs.set(target, backlog);
    }
    return backlog;
  }
}

/** The limits on hints, which apply to each target node separately. */
export interface HintLimits {
  /** The maximum number of hinted keys. Each takes about 150 bytes of memory. */
  readonly countMax: number;
  /**
   * The maximum total size of the hints' names (target, keyspace and key) and versions, in bytes.
   */
  readonly bytesMax: number;
  /** The hint window in ms. After it, a hinted write is sent to the key's other owners instead. */
  readonly windowMs: number;
}

const DEFAULTS: HintLimits = {
  countMax: 1_000_000,
  bytesMax: 1024 * 1024 * 1024,
  windowMs: NODE_DEFAULTS.hintWindowMs,
};

/** Validates the limits and fills in the defaults. @throws ClusterError CLUSTER_SETTINGS */
export function resolveHintLimits(settings: Partial<HintLimits> = {}): HintLimits {
  const limits = { ...DEFAULTS, ...settings };
  for (const [name, value] of Object.entries(limits)) {
    if (Number.isInteger(value) && value >= 0) continue;
    const message = `hints: ${name} must be a non-negative integer, got ${value}`;
    throw new ClusterError("CLUSTER_SETTINGS", message);
  }
  return limits;
}

/** Observes each hint, so that simulation checkers can verify the counters. */
export interface HintObserver {
  /** Called for a hint that was loaded from disk at startup. */
  found(hint: Hint): void;
  /** Called when the hint and its versions are durable. */
  kept(hint: Hint): void;
  /** Called when the hint has been removed. */
  removed(hint: Hint, end: HintOutcome): void;
}

/** Formats the keyspace and the key as a map key, without the target. */
function formatHintKey({ keyspace, key }: Pick<Hint, "keyspace" | "key">): string {
  return `${keyspace}/${toMapKey(key)}`;
}

/** The inverse of `formatHintKey`. It relies on keyspace names not containing "/". */
function parseHintKey(text: string): Omit<Hint, "target"> {
  const end = text.indexOf("/");
  return { keyspace: text.slice(0, end), key: Buffer.from(text.slice(end + 1), "latin1") };
}
