// The open-write-close cycles that build a store before a fault case is checked. They run either in
// the checking process, on an in-memory disk, or in a separate process (engine-process.ts).

import type { Engine } from "../../engines/engine.ts";
import { checkPossibleValues, type Verdict } from "./check-store.ts";
import type { StoreFixture } from "./store-fixture.ts";
import { applyWrite, getWriteChanges, KEY_NAMES } from "./writes.ts";

/** Number of writes in each cycle. The last cycle ends with a kill or a clean close. */
export const WRITES_PER_CYCLE = [50, 30, 40];
export const TOTAL_CYCLE_WRITES = WRITES_PER_CYCLE.reduce((sum, writes) => sum + writes, 0);
/**
 * Writes between two flushes. At durability levels below `group`, only flushed writes are
 * guaranteed to survive a power loss.
 */
const WRITES_PER_FLUSH = 13;

interface CycleEvents {
  readonly onIssued?: (write: number) => void;
  readonly onAcknowledged?: (write: number, engine: Engine) => Promise<void> | void;
  readonly onClosed?: () => void;
  /** Called before the last close. */
  readonly onEnd?: () => void;
}

/**
 * Runs all cycles. Each opens the store, writes, compacts halfway through if the engine supports
 * compaction, and closes the store.
 */
export async function runWriteCycles(fixture: StoreFixture, events: CycleEvents): Promise<void> {
  let n = 0;
  for (const [cycle, writes] of WRITES_PER_CYCLE.entries()) {
    const engine = await fixture.open();
    for (let i = 0; i < writes; i++) {
      n++;
      events.onIssued?.(n);
      await applyWrite(engine, n);
      await events.onAcknowledged?.(n, engine);
      if (i === writes / 2 && engine.supports.compact) await engine.compact();
    }
    if (cycle === WRITES_PER_CYCLE.length - 1) events.onEnd?.();
    await engine.close();
    events.onClosed?.();
  }
}

/**
 * The progress of a write: "acknowledged" when the engine has confirmed it, and "sure" once it is
 * also durable, that is, guaranteed to survive a power loss.
 */
export type WriteMark = "acknowledged" | "sure";

/** Runs all cycles, and calls `onMark` whenever a write is acknowledged or becomes durable. */
export async function runMarkedCycles(
  fixture: StoreFixture,
  onMark: (mark: WriteMark, write: number) => void,
  onIssued: (write: number) => void = () => {},
): Promise<void> {
  const { isSynced } = fixture;
  let last = 0;
  await runWriteCycles(fixture, {
    onIssued,
    onAcknowledged: async (n, engine) => {
      last = n;
      onMark("acknowledged", n);
      if (!isSynced && n % WRITES_PER_FLUSH !== 0) return;
      if (!isSynced) await engine.flush();
      onMark("sure", n);
    },
    onClosed: () => onMark("sure", last),
  });
}

/** The result of a cycle in which some writes may have failed. */
export interface FaultyCycleResult {
  /**
   * For each key, the numbers of the writes whose value it may hold (0 means no value). The last
   * acknowledged write comes first, followed by later writes that failed.
   */
  readonly possible: readonly (readonly number[])[];
  /** The verdict on the reads before the close. */
  readonly open: Verdict;
  /** Whether closing the store succeeded. */
  readonly isClosed: boolean;
}

/**
 * Applies all writes, continuing after failures, then checks every key and closes the store.
 * @param injectFault called with 0 before the first write, and with its number after each write
 */
export async function writeUnderFaults(
  engine: Engine,
  injectFault: (write: number) => void,
): Promise<FaultyCycleResult> {
  const possible: (readonly number[])[] = KEY_NAMES.map(() => [0]);
  injectFault(0);
  for (let n = 1; n <= TOTAL_CYCLE_WRITES; n++) {
    const isAcknowledged = await succeeds(async () => applyWrite(engine, n));
    for (const [key, isDelete] of getWriteChanges(n, engine.supports.atomicBatch)) {
      const write = isDelete ? 0 : n;
      possible[key] = isAcknowledged ? [write] : [...possible[key]!, write];
    }
    injectFault(n);
  }
  const open = await checkPossibleValues(engine, possible);
  return { possible, open, isClosed: await succeeds(() => engine.close()) };
}

function succeeds(action: () => Promise<void>): Promise<boolean> {
  return action().then(
    () => true,
    () => false,
  );
}
