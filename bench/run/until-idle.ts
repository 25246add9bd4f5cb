// Waits until an engine has nothing left to do.
//
//  1. An engine that tells what it has yet to compact is waited for until that is 0, however long
//     it takes, as long as the debt falls.
//  2. Writing alone counts as getting on for half an hour: one compaction may take minutes, and
//     lowers the debt only at its end, but some engines write a log of their own all the time.
//  3. Processor time alone counts for two minutes: a compaction that drops deletes reads for long
//     without writing, but so does a thread that waits in a loop.
//  4. Without debt, or for an engine that tells none, it is done when it neither uses the processor
//     nor writes. All engines need one of them for what they do, native ones too.

import type { Engine } from "../../engines/engine.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Timer } from "../measure/timer.ts";

/** An engine is idle when it uses less than this share of a core and writes nothing for a while. */
const IDLE_SHARE = 0.1;
const IDLE_CHECK_NS = 2e7;
const IDLE_CHECKS = 4;
/** How long an engine without debt may use the processor; or one with debt, and do nothing else. */
const BUSY_NS_MAX = 120e9;
/** How long an engine may write without ever having had less debt. */
const WRITING_NS_MAX = 1800e9;
/** An engine with debt that does nothing for so long will not go on by itself. */
const STILL_NS_MAX = 10e9;
/** Less may be messages to the runner, which go through write calls as well. */
const WRITTEN_BYTES_MIN = 4096;
const TELL_NS = 10e9;

/** What the system tells of the process of the engine. */
export interface ProcessSigns {
  readonly clock: Clock;
  readonly timer: Pick<Timer, "after">;
  /** Processor time so far. */
  cpuNs(): number;
  /** Bytes written to files so far; undefined where the system does not tell. */
  writtenBytes(): number | undefined;
}

interface IdleOptions {
  /** Bytes that the engine has yet to compact; undefined if it does not tell. */
  readonly debtBytes: () => number | undefined;
  /** Asked now and then whether to end early. */
  readonly isOver: () => boolean;
  /** Called every 10 seconds with what is left. */
  readonly onDebt: (bytes: number) => void;
}

interface Idle {
  /** Time until the last sign of work. */
  readonly workNs: number;
  /** Debt that is left because the engine does not work it off, or the wait was ended. */
  readonly leftBytes: number;
}

interface Seen {
  readonly ns: number;
  readonly cpuNs: number;
  readonly written: number | undefined;
  readonly debtBytes: number;
}

/** Returns what waiting for compactions would lower; undefined if it would lower nothing. */
export function debtBytesOf(engine: Pick<Engine, "stats" | "supports">): number | undefined {
  return engine.supports.compactsOnWrites ? undefined : engine.stats().compactionDebtBytes;
}

export async function untilIdle(process: ProcessSigns, options: IdleOptions): Promise<Idle> {
  const look = (): Seen => ({
    ns: process.clock.now(),
    cpuNs: process.cpuNs(),
    written: process.writtenBytes(),
    debtBytes: options.debtBytes() ?? 0,
  });
  const start = look();
  let progress = new Progress(start);
  let lowest = start;
  let [busyNs, toldNs, freeNs] = [start.ns, start.ns, start.ns];
  let before = start;
  for (let idle = 0; ; ) {
    await new Promise<void>((resolve) => process.timer.after(IDLE_CHECK_NS, resolve));
    const now = look();
    const isIdle = shareOf(before, now) < IDLE_SHARE && now.written === before.written;
    idle = isIdle ? idle + 1 : 0;
    if (!isIdle) busyNs = now.ns;
    before = now;
    if (now.debtBytes < lowest.debtBytes) lowest = now;
    if (options.isOver()) break;
    if (now.debtBytes === 0) {
      progress = new Progress(now);
      if (idle >= IDLE_CHECKS || now.ns - freeNs > BUSY_NS_MAX) break;
      continue;
    }
    freeNs = now.ns;
    const isEndless = now.ns - lowest.ns >= WRITING_NS_MAX;
    if (isEndless || progress.hasEnded(now)) {
      busyNs = isEndless ? lowest.ns : progress.lastNs;
      break;
    }
    if (now.ns - toldNs < TELL_NS) continue;
    toldNs = now.ns;
    options.onDebt(now.debtBytes);
  }
  return { workNs: busyNs - start.ns, leftBytes: before.debtBytes };
}

function shareOf(from: Seen, to: Seen): number {
  return (to.cpuNs - from.cpuNs) / (to.ns - from.ns);
}

/** Tells whether an engine gets on with its debt. */
class Progress {
  /** When it last got on, and when it last did that or used the processor. */
  #done: Seen;
  #active: Seen;

  constructor(start: Seen) {
    this.#done = start;
    this.#active = start;
  }

  get lastNs(): number {
    return this.#done.ns;
  }

  hasEnded(now: Seen): boolean {
    const written = (now.written ?? 0) - (this.#done.written ?? 0);
    if (now.debtBytes < this.#done.debtBytes || written >= WRITTEN_BYTES_MIN) {
      this.#done = now;
      this.#active = now;
    } else if (now.cpuNs - this.#active.cpuNs >= IDLE_SHARE * STILL_NS_MAX) this.#active = now;
    return now.ns - this.#active.ns >= STILL_NS_MAX || now.ns - this.#done.ns >= BUSY_NS_MAX;
  }
}
