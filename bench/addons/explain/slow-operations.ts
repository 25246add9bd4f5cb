// Collects the slowest operations of a run, and the pauses that may have caused them.
// tail-attribution.ts then divides their latency among the causes.

import { DRIVER_NAMES } from "../../../engines/drivers/catalog.ts";
import type { Clock } from "../../../engines/storage/machine.ts";
import { formatCount, formatNanoseconds } from "../../../reports/format.ts";
import type { Tail } from "../../../reports/model/explanation.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import type { MeasuredStore, WatchedEvent } from "../../measure/store.ts";
import { AwaitedSyncs } from "./awaited-syncs.ts";
import { PauseLog } from "./intervals.ts";
import { type PauseProbes, startPauseProbes } from "./pause-probes.ts";
import { SlowestKept } from "./slowest-kept.ts";
import { attributeTail, OPERATIONS_MIN, type Pauses } from "./tail-attribution.ts";

/** Enough for the slowest 1 % of ten million operations. */
const KEPT_MAX = 100_000;
/** Bounds the memory for an engine that never ends its events. */
const OPEN_EVENTS_MAX = 256;
/**
 * No operation completes while the thread waits for a core, so the scheduler's counter is read
 * after every gap of this length between completions. Shorter waits remain unexplained.
 */
const GAP_NS = 5e4;
/** The counter is also read this often, so that short waits do not add up and fall into a gap. */
const READ_EVERY_NS = 1e6;
const NATIVE_ENGINES = ["leveldb", "rocksdb", "lmdb", "sqlite", ...DRIVER_NAMES];

interface SlowOperationsOptions {
  readonly clock: Clock;
  readonly store: MeasuredStore;
  /** The default observes the real machine. */
  readonly startProbes?: typeof startPauseProbes;
  readonly keptMax?: number;
}

const CONCURRENT_NOTE =
  "Operations ran concurrently, so a pause of the thread may have overlapped another wait. " +
  "Garbage collection and waiting for a core count only beyond their share of the whole run.";

const NATIVE_CLIENTS_NOTE =
  "Syncs, garbage collection and waiting for a core were not measured, because the clients are " +
  "native threads.";

/** The facts that are known only after the run. */
interface RunFacts {
  /** Whether the profile of this thread contains a sync. */
  readonly hasSampledSyncs?: boolean;
  /** Native clients do not wait for this thread, which records their operations late. */
  readonly hasNativeClients?: boolean;
}

export class SlowOperations {
  readonly #clock: Clock;
  readonly #store: MeasuredStore;
  readonly #probes: PauseProbes;
  readonly #memory: Float64Array;
  readonly #collections = new PauseLog();
  readonly #blockingSyncs = new PauseLog();
  readonly #asyncSyncs = new PauseLog();
  readonly #coreWaits = new PauseLog();
  readonly #awaitedSyncs: AwaitedSyncs;
  readonly #events = new Map<string, PauseLog>();
  readonly #openEvents = new Map<number, { readonly log: PauseLog; readonly startNs: number }>();
  readonly #stallsAtStart: number | undefined;
  readonly #createdNs: number;
  #kept: SlowestKept | undefined;
  #isMeasuring = false;
  #hasWrites = false;
  #hasSyncs = false;
  #hasLostEvents = false;
  #startNs = 0;
  #firstIntendedNs = Number.POSITIVE_INFINITY;
  #endNs = 0;
  #lastDoneNs = 0;
  #lastReadNs = 0;
  #coreWaitNs: number | undefined;
  #isConcurrent = false;

  constructor(options: SlowOperationsOptions) {
    const { clock, store, startProbes = startPauseProbes, keptMax = KEPT_MAX } = options;
    this.#clock = clock;
    this.#store = store;
    this.#createdNs = clock.now();
    this.#memory = SlowestKept.allocate(keptMax);
    this.#stallsAtStart = countStalls(store);
    this.#probes = startProbes(clock, {
      onCollection: (startNs, endNs) => this.#collections.add(startNs, endNs),
      onBlockingSync: (startNs, endNs) => {
        this.#hasSyncs = true;
        this.#blockingSyncs.add(startNs, endNs);
      },
      onAsyncSync: () => {
        this.#hasSyncs = true;
        return this.#awaitedSyncs.begin();
      },
    });
    this.#awaitedSyncs = new AwaitedSyncs(clock, this.#probes, this.#asyncSyncs);
  }

  beginMeasurement(): void {
    this.#coreWaitNs = this.#probes.readCoreWaitNs();
    this.#startNs = this.#clock.now();
    this.#lastReadNs = this.#startNs;
    this.#kept = new SlowestKept(this.#startNs, this.#memory);
    this.#isMeasuring = true;
  }

  /**
   * Call for every successful operation; for native clients, at any later time and in any order.
   * Without `kind`, the operation counts as a write.
   */
  onOperation(intendedNs: number, sentNs: number, doneNs: number, kind?: OperationKind): void {
    const isRead = kind === OperationKind.read || kind === OperationKind.scan;
    if (!isRead) this.#awaitedSyncs.onWriteDone(sentNs);
    if (!this.#isMeasuring) return;
    if (!isRead) this.#hasWrites = true;
    if (sentNs < this.#lastDoneNs) this.#isConcurrent = true;
    this.#kept!.add(intendedNs, sentNs, doneNs, isRead);
    if (intendedNs < this.#firstIntendedNs) this.#firstIntendedNs = intendedNs;
    // One reading serves a whole batch of operations that are recorded late.
    const endsUnreadGap = doneNs - this.#lastDoneNs >= GAP_NS && doneNs > this.#lastReadNs;
    if (endsUnreadGap || doneNs - this.#lastReadNs >= READ_EVERY_NS) this.#readCoreWait();
    this.#lastDoneNs = doneNs;
  }

  onEvent({ kind, phase, id }: WatchedEvent): void {
    if (kind === "node-away") return;
    const nowNs = this.#clock.now();
    const log = this.#getEventLog(kind);
    const open = this.#openEvents;
    if (phase === "begin") {
      if (open.size < OPEN_EVENTS_MAX) open.set(id, { log, startNs: nowNs });
      else this.#hasLostEvents = true;
      return;
    }
    // Unless its begin was dropped, an unknown event began before the observation did.
    log.add(open.get(id)?.startNs ?? (this.#hasLostEvents ? nowNs : this.#createdNs), nowNs);
    open.delete(id);
  }

  endMeasurement(): void {
    if (!this.#isMeasuring) return;
    this.#isMeasuring = false;
    this.#endNs = this.#clock.now();
  }

  async stop(facts: RunFacts = {}): Promise<{ tail?: Tail; notes: string[] }> {
    this.endMeasurement();
    await this.#probes.stop();
    const kept = this.#kept;
    if (kept === undefined || kept.count < OPERATIONS_MIN) {
      const note =
        `Slow operations are not explained: that takes ${formatCount(OPERATIONS_MIN)} ` +
        `successful operations, and the run had ${formatCount(kept?.count ?? 0)}.`;
      return { notes: [note] };
    }
    for (const { log, startNs } of this.#openEvents.values()) log.add(startNs, this.#endNs);
    const { pauses, notes } = this.#collectPauses(facts);
    const background = [...this.#events].filter(([kind]) => kind !== "stall");
    // Native clients are past their warm-up before this thread learns of it.
    const firstNs = facts.hasNativeClients ? this.#firstIntendedNs : this.#startNs;
    const tail = attributeTail({
      startNs: Math.min(this.#startNs, firstNs),
      endNs: this.#endNs,
      count: kept.count,
      slowest: kept.listSlowest(),
      timeline: kept.listTimeline(),
      pauses,
      isConcurrent: this.#isConcurrent,
      background: new Map(background.map(([kind, log]) => [kind, log.listIntervals()])),
    });
    const threadPausesNs = (tail.causeNs.gc ?? 0) + (tail.causeNs.core ?? 0);
    if (this.#isConcurrent && threadPausesNs >= tail.totalNs / 10) notes.push(CONCURRENT_NOTE);
    return { tail, notes };
  }

  #getEventLog(kind: string): PauseLog {
    return this.#events.getOrInsertComputed(kind, () => new PauseLog());
  }

  #readCoreWait(): void {
    const beforeNs = this.#coreWaitNs;
    if (beforeNs === undefined) return;
    const fromNs = Math.max(this.#lastDoneNs, this.#lastReadNs);
    const nowNs = this.#clock.now();
    const totalNs = this.#probes.readCoreWaitNs() ?? beforeNs;
    if (nowNs - fromNs >= GAP_NS) this.#coreWaits.add(fromNs, nowNs, totalNs - beforeNs);
    this.#coreWaitNs = totalNs;
    this.#lastReadNs = nowNs;
  }

  #collectPauses(facts: RunFacts): { pauses: Pauses; notes: string[] } {
    const { hasSampledSyncs = false, hasNativeClients = false } = facts;
    const notes: string[] = [];
    const keep = <T>(subject: string, problem: string | undefined, value: T) => {
      if (problem === undefined) return value;
      notes.push(`${subject} not measured, because ${problem}.`);
      return undefined;
    };
    const stallTimes = this.#events.get("stall")?.listIntervals() ?? [];
    const stalls = keep("Write stalls were", this.#findStallProblem(), stallTimes);
    if (hasNativeClients) {
      notes.push(NATIVE_CLIENTS_NOTE, ...describeDroppedPauses([...this.#events.values()]));
      return { pauses: { stalls }, notes };
    }
    const blocking = this.#blockingSyncs.listIntervals();
    const awaited = this.#asyncSyncs.listIntervals();
    const coreProblem =
      this.#coreWaitNs === undefined ? "this system does not report it" : undefined;
    const pauses = {
      stalls,
      syncs: keep("Syncs were", this.#findSyncProblem(hasSampledSyncs), { blocking, awaited }),
      collections: this.#collections.listIntervals(),
      coreWaits: keep("Waiting for a core was", coreProblem, this.#coreWaits.listPauses()),
    };
    if (isElsewhere(this.#store)) {
      notes.push(
        "Garbage collection and waiting for a core are those of the load generator. " +
          "Time in the store's processes counts as unexplained.",
      );
    }
    const logs = [this.#collections, this.#blockingSyncs, this.#asyncSyncs, this.#coreWaits];
    notes.push(...describeDroppedPauses([...logs, ...this.#events.values()]));
    return { pauses, notes };
  }

  #findStallProblem(): string | undefined {
    if (this.#events.has("stall")) return undefined;
    const stalls = countStalls(this.#store);
    if (stalls === undefined) {
      return this.#events.size > 0 ? undefined : "the store does not report them";
    }
    if (isElsewhere(this.#store)) return "they happen in other processes";
    return stalls === this.#stallsAtStart ? undefined : "the store does not report their times";
  }

  #findSyncProblem(hasSampledSyncs: boolean): string | undefined {
    const store = this.#store;
    if (isElsewhere(store)) return "they happen in other processes";
    const isNative = "name" in store && NATIVE_ENGINES.includes(store.name);
    if (isNative) return "they happen in native code";
    if (hasSampledSyncs && !this.#hasSyncs) return "the store keeps its own reference to fsync";
    const mustSync = this.#hasWrites && ["group", "sync"].includes(store.durability);
    return mustSync && !this.#hasSyncs
      ? "the store made none through node:fs on the thread that sends the load"
      : undefined;
  }
}

function describeDroppedPauses(logs: readonly PauseLog[]): string[] {
  const droppedNs = Math.max(0, ...logs.map((log) => log.droppedUpToNs));
  if (droppedNs === 0) return [];
  return [
    "The run had too many pauses to keep, so some of up to " +
      `${formatNanoseconds(droppedNs)} are not attributed to their cause.`,
  ];
}

function isElsewhere(store: MeasuredStore): boolean {
  return "isElsewhere" in store && store.isElsewhere === true;
}

/** Returns undefined if the store does not count stalls, or has failed. */
function countStalls(store: MeasuredStore): number | undefined {
  try {
    return store.stats().stalls;
  } catch {
    return undefined;
  }
}
