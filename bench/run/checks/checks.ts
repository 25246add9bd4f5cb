// The list of checks, and the one cache of their findings.

import type { Row } from "../../../reports/model/result.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { RunObserver } from "../run-observer.ts";
import { BATCH_CHECK } from "./batches.ts";
import { CALL_CHECK } from "./calls.ts";
import type { Check, CheckContext, CrashObserver } from "./check.ts";
import { DRIVER_OVERHEAD } from "./driver-overhead.ts";
import { DRIVER_WARNINGS } from "./driver-warnings.ts";
import { DURABILITY_CHECK } from "./durability.ts";
import { GENERATOR_CONTROL } from "./generator-control.ts";
import { HARNESS_MEMORY } from "./harness-memory.ts";
import { SPACE_CHECK } from "./space.ts";

/** If two checks fail a row's durability, it gets the reason of the earlier one. */
const CHECKS: readonly Check[] = [
  GENERATOR_CONTROL,
  SPACE_CHECK,
  BATCH_CHECK,
  DURABILITY_CHECK,
  CALL_CHECK,
  DRIVER_OVERHEAD,
  DRIVER_WARNINGS,
  HARNESS_MEMORY,
];

export interface CheckedTrial extends Omit<CheckContext, "signal" | "notify" | "once"> {
  readonly observer: RunObserver;
}

interface CacheEntry {
  readonly promise: Promise<unknown>;
  value?: unknown;
}

export class Checks {
  readonly #list: readonly Check[];
  readonly #cache = new Map<string, CacheEntry>();
  readonly #shownLines = new Set<string>();

  constructor(list = CHECKS) {
    this.#list = list;
  }

  /** Whether `before` has anything to do. */
  isDue({ trial }: CheckedTrial): boolean {
    return this.#list.some((check) => {
      return trial.runs.some((run) => check.identify?.(run) && !this.#find(check, run));
    });
  }

  /** Call it while nothing is timed. */
  async before(checked: CheckedTrial): Promise<void> {
    const context = this.#createContext(checked);
    for (const run of checked.trial.runs) {
      const examine = async (check: Check) => {
        const key = this.#identify(check, run);
        if (key && !context.signal.aborted)
          await context.once(key, () => check.before!(run, context));
      };
      await Promise.all(this.#list.filter((check) => check.sharesMachine).map(examine));
      for (const check of this.#list) if (!check.sharesMachine) await examine(check);
    }
  }

  /** A store has only one ending, so the first check that asks for one gets it. */
  observe(checked: CheckedTrial): CrashObserver | undefined {
    const context = this.#createContext(checked);
    return this.#list
      .map((check) => check.observe?.((run) => this.#find(check, run), context))
      .find(Boolean);
  }

  async after(measured: Row, run: PlannedRun, checked: CheckedTrial): Promise<Row> {
    const context = { ...this.#createContext(checked), run };
    let row = measured;
    for (const check of this.#list)
      row = await check.after(row, { ...context, finding: this.#find(check, run) });
    return row;
  }

  #identify(check: Check, run: PlannedRun): unknown[] | undefined {
    const key = check.identify?.(run);
    return key && [this.#list.indexOf(check), key];
  }

  #find(check: Check, run: PlannedRun): unknown {
    return this.#cache.get(JSON.stringify(this.#identify(check, run)))?.value;
  }

  #createContext({ observer: { signal, progress }, ...checked }: CheckedTrial): CheckContext {
    const notify = (line: string) => {
      if (signal.aborted || this.#shownLines.has(line)) return;
      this.#shownLines.add(line);
      progress.reportSkipped(line);
    };
    const once: CheckContext["once"] = (key, find) => this.#once(JSON.stringify(key), find, signal);
    return { ...checked, signal, notify, once };
  }

  async #once<T>(key: string, find: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const known = this.#cache.get(key);
    if (known !== undefined) return known.promise as Promise<T>;
    const entry: CacheEntry = { promise: find() };
    this.#cache.set(key, entry);
    try {
      entry.value = await entry.promise;
      return entry.value as T;
    } finally {
      // An interrupted check may have seen too little. A deadline interrupts only one round.
      if (entry.value === undefined || signal.aborted) this.#cache.delete(key);
    }
  }
}
