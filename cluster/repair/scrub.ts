// The scrub reads the entire store, slowly and repeatedly, to detect corruption before a client
// runs into it. Hash trees cannot detect it, because they are built from versions rather than
// values.
//
// Steps of a round:
//  1. Read the records of the data engine in key order, as fast as the scrub's byte budget allows.
//     Each record must be a valid set of versions, and its hash must match the key index.
//  2. Where the engine reports corruption, read the keys one by one to find the affected ones. If
//     even the keys cannot be listed, the round ends.
//  3. Scan the key index: each of its keys must have a record.
//
// Writes continue during the scrub, so a record that differs from the index is read again before it
// is reported.
//
// `Scrubber` acts on the findings. If the engine itself reports corruption, its store is replaced
// (store-keeper.ts). Any other finding affects only one key: a malformed record is removed, the
// index is corrected, and the store counts as incomplete until it has been compared with the other
// replicas (rebuild.ts).
//
// Limitation: the scrub reads through the engine, so it misses corruption in files whose content
// the engine holds in memory. The engine's `verify` detects that.

import type { Engine } from "../../engines/engine.ts";
import { EngineError, isCorruptionError } from "../../engines/errors.ts";
import type { Replica } from "../replication/replica.ts";
import type { Runtime } from "../runtime.ts";
import { computeRecordHash, NO_HASH } from "../versioning/codec.ts";
import { VersioningError } from "../versioning/errors.ts";
import { copyView } from "../wire/bytes.ts";
import type { ScrubEvent } from "./events.ts";
import type { VersionIndex } from "./index/version-index.ts";
import { ByteBudget, pause, STEP_KEYS, waitForTurn } from "./pacing.ts";
import type { Completeness } from "./rebuild/completeness.ts";

/**
 * - `damaged`: if `to` equals `after`, the engine reports ENGINE_CORRUPTION for that key. Otherwise
 *   `to` is undefined, and no key beyond `after` could be listed.
 * - `malformed`: the key's record is not a valid set of versions.
 * - `other-hash`: the index has a different hash for the key, or no entry.
 * - `lost`: the key is in the index but not in the data engine.
 */
export type Finding =
  | {
      readonly kind: "damaged";
      /** Undefined for the beginning of the store. */
      readonly after: Uint8Array | undefined;
      readonly to: Uint8Array | undefined;
      readonly error: EngineError;
    }
  | { readonly kind: "malformed" | "other-hash" | "lost"; readonly key: Uint8Array };

interface ScrubDeps {
  readonly runtime: Runtime;
  readonly data: Engine;
  readonly index: VersionIndex;
  /** A byte budget that only the scrub uses. */
  readonly budget: Pick<ByteBudget, "take">;
  /** Whether to wait while the index is not ready, instead of leaving those keys unchecked. */
  readonly waitsForIndex?: boolean;
  /** Throws VERSION_STATE for a malformed record, as `versions.read` does. */
  readonly check: (record: Uint8Array) => void;
  readonly onFinding: (finding: Finding) => void;
}

interface ScrubReport {
  readonly records: number;
  readonly bytes: number;
  readonly findings: number;
  /** Whether the round was complete: every record was either read or reported as damaged. */
  readonly isWhole: boolean;
}

const SLICE_RECORDS = STEP_KEYS;
/** How many times a key that keeps changing is compared with the index. */
const COMPARE_ATTEMPTS = 4;
const INDEX_POLL_MS = 1;
const INDEX_POLL_MAX_MS = 500;

export class Scrub {
  readonly #deps: ScrubDeps;
  #after: Uint8Array | undefined;
  #counts = { records: 0, bytes: 0, findings: 0 };
  #isStopped = false;

  /** @param after the `position` of an earlier scrub, from which the first round resumes */
  constructor(deps: ScrubDeps, after?: Uint8Array) {
    this.#deps = deps;
    this.#after = after;
  }

  /** The last key that was read; undefined between two rounds. */
  get position(): Uint8Array | undefined {
    return this.#after;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Runs one round, or the remainder of an interrupted round. ENGINE_CORRUPTION is reported as a
   * finding. Any other EngineError is thrown, and the next round resumes from the same position.
   */
  async round(): Promise<ScrubReport> {
    this.#counts = { records: 0, bytes: 0, findings: 0 };
    let isComplete = true;
    for (let hasMore = true; hasMore && isComplete && !this.#isStopped;) {
      try {
        hasMore = await this.#checkNextSlice();
      } catch (error) {
        if (!isCorruptionError(error)) throw error;
        const found = await this.#checkKeysIndividually();
        hasMore = found === "more";
        isComplete = found !== "unlisted";
      }
    }
    if (isComplete && !this.#isStopped) await this.#findLostKeys();
    if (!this.#isStopped) this.#after = undefined;
    return { ...this.#counts, isWhole: isComplete && !this.#isStopped };
  }

  /** Returns whether the index is ready. Each finding makes it unready for a moment. */
  async #isIndexReady(): Promise<boolean> {
    const { index, runtime, waitsForIndex } = this.#deps;
    for (let pauseMs = INDEX_POLL_MS; waitsForIndex && !index.isReady && !this.#isStopped;) {
      await pause(runtime, pauseMs);
      pauseMs = Math.min(2 * pauseMs, INDEX_POLL_MAX_MS);
    }
    return index.isReady && !this.#isStopped;
  }

  #reportFinding(finding: Finding): void {
    this.#counts.findings++;
    this.#deps.runtime.probes.mark(`the scrub found: ${finding.kind}`);
    this.#deps.onFinding(finding);
  }

  /** Checks the next slice of records (step 1). Returns false at the end of the store. */
  async #checkNextSlice(): Promise<boolean> {
    const { records } = this.#counts;
    let bytes = 0;
    await this.#scan(false, async (key, record) => {
      bytes += key.length + record.length;
      await this.#checkRecord(key, record);
    });
    const count = this.#counts.records - records;
    await this.#throttle(bytes);
    return count === SLICE_RECORDS;
  }

  async #scan(
    keysOnly: boolean,
    visit: (key: Uint8Array, record: Uint8Array) => Promise<void>,
  ): Promise<void> {
    const after = this.#after === undefined ? {} : { gt: this.#after };
    const cursor = this.#deps.data.scan({ ...after, limit: SLICE_RECORDS, keysOnly });
    try {
      for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
        for (let i = 0; i < chunk.count; i++) {
          const key = copyView(chunk.key(i));
          await visit(key, chunk.value(i));
          this.#counts.records++;
          this.#after = key;
        }
      }
    } finally {
      await cursor.close();
    }
  }

  /**
   * Reads the records of the next slice one by one, to find the corrupt ones (step 2). Returns
   * "unlisted" if even the keys cannot be listed.
   */
  async #checkKeysIndividually(): Promise<"more" | "end" | "unlisted"> {
    const { data } = this.#deps;
    const keys: Uint8Array[] = [];
    const before = { after: this.#after, records: this.#counts.records };
    try {
      await this.#scan(true, async (key) => {
        keys.push(key);
      });
    } catch (error) {
      if (!isCorruptionError(error)) throw error;
      this.#reportFinding({ kind: "damaged", after: this.#after, to: undefined, error });
      return "unlisted";
    }
    this.#after = before.after;
    this.#counts.records = before.records;
    for (const key of keys) {
      try {
        const record = await data.get(key);
        if (record !== undefined) await this.#checkRecord(key, record);
        await this.#throttle(key.length + (record?.length ?? 0));
      } catch (error) {
        if (!isCorruptionError(error)) throw error;
        this.#reportFinding({ kind: "damaged", after: key, to: key, error });
      }
      this.#counts.records++;
      this.#after = key;
    }
    return keys.length === SLICE_RECORDS ? "more" : "end";
  }

  async #checkRecord(key: Uint8Array, record: Uint8Array): Promise<void> {
    const { check, index } = this.#deps;
    try {
      check(record);
      const hash = computeRecordHash(key, record);
      if (!index.isReady && !(await this.#isIndexReady())) return;
      if (hash === (await index.hashOf(key))) return;
    } catch (error) {
      if (!(error instanceof VersioningError)) throw error;
      this.#reportFinding({ kind: "malformed", key });
      return;
    }
    if (await this.#differsFromIndex(key)) this.#reportFinding({ kind: "other-hash", key });
  }

  /** Whether the record of a key and the index still differ when both are read again. */
  async #differsFromIndex(key: Uint8Array): Promise<boolean> {
    const { data, index, runtime } = this.#deps;
    for (let attempt = 0; attempt < COMPARE_ATTEMPTS; attempt++) {
      if (!index.isReady && !(await this.#isIndexReady())) return false;
      const before = await index.hashOf(key);
      const writing = index.waitUntilVisible();
      if (writing !== undefined) await writing;
      const record = await data.get(key);
      const after = await index.hashOf(key);
      const hash = record === undefined ? NO_HASH : computeRecordHash(key, record);
      if (hash === before || hash === after) return false;
      if (before === after && index.isReady) return true;
      await pause(runtime);
    }
    return false;
  }

  /** Reports the keys that are in the index but have no record (step 3). */
  async #findLostKeys(): Promise<void> {
    const { index, data } = this.#deps;
    for (const partition of index.partitions) {
      let start = 0;
      while (start < partition.size && (await this.#isIndexReady())) {
        const spans = [{ start, end: partition.size }];
        const { entries, end } = await index.list(partition, spans, { entriesMax: SLICE_RECORDS });
        let bytes = 0;
        for (const { key } of entries) {
          const record = await readOrMarkDamaged(data, key);
          bytes += key.length + (record?.length ?? 0);
          if (record === undefined && (await this.#isLost(key)))
            this.#reportFinding({ kind: "lost", key });
        }
        start = end;
        await this.#throttle(bytes);
      }
    }
  }

  async #isLost(key: Uint8Array): Promise<boolean> {
    const exists = (await readOrMarkDamaged(this.#deps.data, key)) !== undefined;
    return !exists && (await this.#differsFromIndex(key));
  }

  async #throttle(bytes: number): Promise<void> {
    this.#counts.bytes += bytes;
    await this.#deps.budget.take(bytes);
    await waitForTurn(this.#deps.runtime);
  }
}

const DAMAGED = new Uint8Array(0);

/** Returns the placeholder DAMAGED for a corrupt record, which step 1 has already reported. */
async function readOrMarkDamaged(data: Engine, key: Uint8Array): Promise<Uint8Array | undefined> {
  try {
    return await data.get(key);
  } catch (error) {
    if (isCorruptionError(error)) return DAMAGED;
    throw error;
  }
}

const BYTES_PER_SECOND = 1024 * 1024;
const REST_MS = 600_000;
const RETRY_MS = 1000;

/** Limits the rate at which a store is read to detect corruption. */
export interface ScrubSettings {
  /** Default: 1 MiB. */
  readonly bytesPerSecond?: number;
  /** The time from the end of one round to the start of the next. Default: 600,000. */
  readonly restMs?: number;
}

interface ScrubberDeps {
  readonly runtime: Runtime;
  readonly keyspace: string;
  readonly data: Engine;
  readonly index: VersionIndex;
  readonly replica: Pick<Replica, "check" | "discard">;
  readonly settings: ScrubSettings;
  readonly completeness: Pick<Completeness, "markLost">;
  /** Called when a key was lost, after the index was corrected. */
  readonly onLost: () => void;
  readonly onEvent: (event: ScrubEvent) => void;
}

/** Scrubs a store as long as it is open, and repairs what the scrub finds. */
export class Scrubber {
  readonly #deps: ScrubberDeps;
  readonly #scrub: Scrub;
  readonly #repairs: Promise<void>[] = [];
  readonly #requested = new Set<Scrub>();
  #isStopped = false;

  constructor(deps: ScrubberDeps) {
    this.#deps = deps;
    const { bytesPerSecond = BYTES_PER_SECOND } = deps.settings;
    this.#scrub = this.#createScrub({ budget: new ByteBudget(deps.runtime, { bytesPerSecond }) });
  }

  /** Settles after `stop`, or when the store was closed. */
  async run(): Promise<void> {
    const { runtime, settings } = this.#deps;
    const { restMs = REST_MS } = settings;
    while (!this.#isStopped) {
      await pause(runtime, restMs);
      if (this.#isStopped || (await this.#runRound(this.#scrub)) === "closed") return;
    }
  }

  /** Runs one round without a limit on its rate. It still yields to requests. */
  async runNow(): Promise<void> {
    const scrub = this.#createScrub({ budget: { take: () => undefined }, waitsForIndex: true });
    this.#requested.add(scrub);
    while (!this.#isStopped && (await this.#runRound(scrub)) === "failed") {
      await pause(this.#deps.runtime, RETRY_MS);
    }
    this.#requested.delete(scrub);
  }

  stop(): void {
    this.#isStopped = true;
    for (const scrub of [this.#scrub, ...this.#requested]) scrub.stop();
  }

  #createScrub(options: Pick<ScrubDeps, "budget" | "waitsForIndex">): Scrub {
    const { runtime, data, index, replica } = this.#deps;
    return new Scrub({
      ...options,
      runtime,
      data,
      index,
      check: (record) => replica.check(record),
      onFinding: (finding) => this.#repairs.push(this.#repair(finding)),
    });
  }

  async #runRound(scrub: Scrub): Promise<"done" | "failed" | "closed"> {
    const { runtime, keyspace, onEvent } = this.#deps;
    try {
      const { records, bytes, findings } = await scrub.round();
      await Promise.all(this.#repairs.splice(0));
      onEvent({ kind: "scrub", atMs: runtime.clock.nowMs(), keyspace, records, bytes, findings });
      return "done";
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      return error.code === "ENGINE_CLOSED" ? "closed" : "failed";
    }
  }

  async #repair(finding: Finding): Promise<void> {
    if (finding.kind === "damaged") return;
    const { index, replica, completeness, onLost } = this.#deps;
    try {
      // Mark the store as incomplete first, so that other replicas serve reads from now on.
      completeness.markLost();
      if (finding.kind === "malformed") await replica.discard(finding.key);
      // Marks the key as dirty, so that its index entry is recomputed from the store.
      index.doubt(finding.key);
    } finally {
      onLost();
    }
  }
}
