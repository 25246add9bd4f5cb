// The open-write-close cycles that build a store before a fault case is checked. They run either in
// the checking process, on an in-memory disk, or in a separate process (engine-process.ts).

import type { Engine } from "../../engines/engine.ts";
import { judgePossible, type Verdict } from "./reading.ts";
import { Stage, type StageOptions } from "./stage.ts";
import { applyWrite, changesOf, KEY_NAMES } from "./writes.ts";

/** Number of writes in each cycle. The last cycle ends with a kill or a clean close. */
export const LIVES = [50, 30, 40];
export const WRITES = LIVES.reduce((sum, writes) => sum + writes, 0);
/**
 * Writes between two flushes. At durability levels below `group`, only flushed writes are
 * guaranteed to survive a power loss.
 */
export const FLUSH_EVERY = 13;

interface LifeEvents {
  readonly onAsked?: (write: number) => void;
  readonly onAcknowledged?: (write: number, engine: Engine) => Promise<void> | void;
  readonly onClosed?: () => void;
  /** Called before the last close. */
  readonly onEnd?: () => void;
}

/**
 * Runs all cycles. Each opens the store, writes, compacts halfway through if the engine supports
 * compaction, and closes the store.
 */
export async function live(stage: Stage, events: LifeEvents): Promise<void> {
  let n = 0;
  for (const [life, writes] of LIVES.entries()) {
    const engine = await stage.open();
    for (let i = 0; i < writes; i++) {
      n++;
      events.onAsked?.(n);
      await applyWrite(engine, n);
      await events.onAcknowledged?.(n, engine);
      if (i === writes / 2 && engine.supports.compact) await engine.compact();
    }
    if (life === LIVES.length - 1) events.onEnd?.();
    await engine.close();
    events.onClosed?.();
  }
}

/**
 * The progress of a write: "acknowledged" when the engine has confirmed it, and "sure" once it is
 * also durable, that is, guaranteed to survive a power loss.
 */
export type Mark = "acknowledged" | "sure";

/**
 * Runs all cycles on real files, for recording with strace. Calls `onMark` whenever a write is
 * acknowledged or becomes durable.
 */
export async function liveWatched(
  options: StageOptions,
  onMark: (mark: Mark, write: number) => void,
): Promise<void> {
  const { durability } = options;
  const isSynced = durability === "group" || durability === "sync";
  let last = 0;
  await live(new Stage(options, false), {
    onAcknowledged: async (n, engine) => {
      last = n;
      onMark("acknowledged", n);
      if (!isSynced && n % FLUSH_EVERY !== 0) return;
      if (!isSynced) await engine.flush();
      onMark("sure", n);
    },
    onClosed: () => onMark("sure", last),
  });
}

/** The result of a cycle in which some writes may have failed. */
export interface Need {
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
export async function writeInNeed(
  engine: Engine,
  hurt: (write: number) => void = () => {},
): Promise<Need> {
  const possible: (readonly number[])[] = KEY_NAMES.map(() => [0]);
  hurt(0);
  for (let n = 1; n <= WRITES; n++) {
    const isDone = await succeeds(async () => applyWrite(engine, n));
    for (const [key, isDelete] of changesOf(n, engine.supports.atomicBatch)) {
      const write = isDelete ? 0 : n;
      possible[key] = isDone ? [write] : [...possible[key]!, write];
    }
    hurt(n);
  }
  const open = await judgePossible(engine, possible);
  return { possible, open, isClosed: await succeeds(() => engine.close()) };
}

function succeeds(action: () => Promise<void>): Promise<boolean> {
  return action().then(
    () => true,
    () => false,
  );
}
