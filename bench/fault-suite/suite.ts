// `engines --suite faults`: hurts the stores of several engines in the same ways, and counts what
// becomes of them.
//
// Every engine has a process that tries its cases, and is replaced when it dies or hangs. The time
// is shared evenly over engines and faults, so a slow engine has fewer cases and not more time. The
// start of an engine is a cost of all its faults, and what one fault leaves is for those after it.

import fs from "node:fs";
import path from "node:path";
import { ConformanceFailure } from "../../engines/conformance/expect.ts";
import { EndFailure, HangFailure, launch } from "../../engines/conformance/process.ts";
import type { Durability, EngineModule, EngineOptions } from "../../engines/engine.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { FaultName } from "../../reports/model/fault-kinds.ts";
import type { FaultRow } from "../../reports/model/fault-result.ts";
import { EngineChild, type Limits, NotReady } from "./engine-child.ts";
import type { CaseAnswer, EngineQuestion, EngineTask, FaultScope, NotTried } from "./messages.ts";
import { OutsideCases, PROGRAM } from "./outside.ts";

const INTERRUPTED = "it was interrupted";
const TIME_OVER = "the time was over; give more with --time";
/** Cases that no engine could tell from a sound store, and that are not among those of a fault. */
const NOT_AMONG: Partial<Record<FaultName, string>> = {
  "older file":
    "an open log that was replaced by itself at an earlier moment, or a whole folder of that " +
    "moment, cannot be told from a sound one, and is not counted",
};

export interface TriedEngine {
  /** For the rows; two modules may have the same. */
  readonly name: string;
  readonly specifier: string;
  readonly module: Pick<EngineModule, "version">;
  readonly settings: EngineOptions["settings"];
}

export interface FaultSuiteOptions {
  readonly durability: Durability;
  readonly seed: number;
  readonly faults: readonly FaultName[];
  /** For each fault of an engine, with its part of the start. The last case may end later. */
  readonly secondsEach: number;
  readonly limits: Limits;
  /** For each fault of an engine; the default is no limit. */
  readonly casesMax?: number;
  /** The only case to try; by default all from the first on. */
  readonly only?: number;
  /** An existing folder. */
  readonly dir: string;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The command that shows a case again. */
  readonly commandOf: (engine: string, fault: FaultName, n: number) => string;
  readonly onRow: (row: FaultRow) => void;
}

type Counts = Pick<
  FaultRow,
  | ("cases" | "detected" | "recovered" | "prefix" | "wrongValue" | "missingKey")
  | ("resurrected" | "crash" | "hang")
>;
type Counted = Exclude<keyof Counts, "cases">;

interface Seen extends Omit<CaseAnswer, "outcome"> {
  readonly outcome: Counted;
}

const HARMLESS: ReadonlySet<Counted> = new Set(["detected", "recovered", "prefix"]);

/** Tries all faults on one engine. Rejects when its first store cannot be made in time. */
export async function hurtEngine(
  engine: TriedEngine,
  options: FaultSuiteOptions,
): Promise<FaultRow[]> {
  const patient = new Patient(engine, options);
  const rows: FaultRow[] = [];
  try {
    if (!(await patient.isReady())) throw new Error(`no store was made: ${TIME_OVER}`);
    for (const [i, fault] of options.faults.entries()) {
      if (options.signal.aborted) break;
      const row = await patient.rowOf(fault, options.faults.length - i);
      rows.push(row);
      options.onRow(row);
    }
    return rows;
  } finally {
    await patient.close();
  }
}

/** Counts the outcomes of the cases of one fault. */
class Tally {
  readonly counts: Counts = {
    cases: 0,
    detected: 0,
    recovered: 0,
    prefix: 0,
    wrongValue: 0,
    missingKey: 0,
    resurrected: 0,
    crash: 0,
    hang: 0,
  };
  /** Cases that would change nothing, or that nobody could tell from a sound store. */
  idle = 0;
  example: FaultRow["example"];
  #isInvented = false;

  /** @param isTold whether it is an example even if all is well */
  add({ outcome, what, isInvented = false }: Seen, isTold: boolean, command: () => string): void {
    this.counts.cases++;
    this.counts[outcome]++;
    if (HARMLESS.has(outcome) && !isTold) return;
    // A value that nobody wrote says more than an old one.
    if (this.example !== undefined && (!isInvented || this.#isInvented)) return;
    this.#isInvented = isInvented;
    this.example = { what, command: command() };
  }
}

/** One engine with the process that tries its cases. */
class Patient {
  readonly #engine: TriedEngine;
  readonly #options: FaultSuiteOptions;
  readonly #dir: string;
  readonly #outside: OutsideCases;
  /** When the time of all faults is over. */
  readonly #endNs: number;
  #child: EngineChild | undefined;
  #scopes: Readonly<Record<string, FaultScope>> = {};

  constructor(engine: TriedEngine, options: FaultSuiteOptions) {
    this.#engine = engine;
    this.#options = options;
    this.#endNs = options.clock.now() + options.faults.length * options.secondsEach * 1e9;
    // As the kernel names it, and so strace.
    this.#dir = fs.realpathSync(fs.mkdtempSync(path.join(options.dir, "engine-")));
    this.#outside = new OutsideCases(this.#taskIn(this.#dir), options.dir, options.limits);
  }

  async rowOf(fault: FaultName, faultsLeft: number): Promise<FaultRow> {
    const { clock, durability, only } = this.#options;
    const tally = new Tally();
    let end: string | undefined = TIME_OVER;
    if (await this.isReady()) {
      const now = clock.now();
      end = await this.#tryCases(fault, now + (this.#endNs - now) / faultsLeft, tally);
    }
    const { possible } = this.#scopes[fault]!;
    const idle = only === undefined ? tally.idle : 0;
    const note = this.#noteOf(fault, tally, end);
    return {
      engine: this.#engine.name,
      engineVersion: this.#engine.module.version(),
      durability,
      fault,
      ...tally.counts,
      ...(possible === Number.MAX_SAFE_INTEGER ? {} : { possible: possible - idle }),
      ...(note === "" ? {} : { note }),
      ...(tally.example === undefined ? {} : { example: tally.example }),
    };
  }

  async close(): Promise<void> {
    await this.#end();
    fs.rmSync(this.#dir, { recursive: true, force: true });
  }

  /** Returns why not all cases were tried; undefined if they were. */
  async #tryCases(fault: FaultName, endNs: number, tally: Tally): Promise<string | undefined> {
    const { clock, signal, casesMax, only, limits, commandOf } = this.#options;
    const { specifier } = this.#engine;
    const { counts } = tally;
    const { possible } = this.#scopes[fault]!;
    const first = only ?? 0;
    const last = only === undefined ? possible : Math.min(only + 1, possible);
    for (let n = first; n < last && counts.cases !== casesMax; n++) {
      if (signal.aborted) return INTERRUPTED;
      if (!(await this.isReady()) || (n > first && clock.now() > endNs)) return TIME_OVER;
      const seen = await this.#try(fault, n);
      if (seen === undefined) tally.idle++;
      else if ("notTried" in seen) return seen.notTried;
      else tally.add(seen, only !== undefined, () => commandOf(specifier, fault, n));
      if (counts.crash + counts.hang < limits.failuresMax) continue;
      return `the rest was left out after ${limits.failuresMax} deaths and hangs`;
    }
    return undefined;
  }

  /** @param end why not all cases were tried */
  #noteOf(fault: FaultName, { counts, idle }: Tally, end: string | undefined): string {
    const { how, notTried = end, possible } = this.#scopes[fault]!;
    const notes = [NOT_AMONG[fault]];
    if (counts.cases > 0) notes.unshift(how, end === TIME_OVER ? undefined : end);
    else if (notTried !== undefined) notes.unshift(`not tried: ${notTried}`);
    else if (idle > 0) notes.unshift("no case: each would leave a store like a sound one");
    else if (possible === 0) notes.unshift("no case: the store has no file that is large enough");
    return notes.filter((note) => note !== undefined).join("; ");
  }

  /** Undefined where there is no such case. */
  async #try(fault: FaultName, n: number): Promise<Seen | NotTried | undefined> {
    try {
      const question = this.#scopes[fault]!.isOutside
        ? await this.#outside.play(fault, n)
        : { fault, n };
      if (question === undefined || "notTried" in question) return question;
      return await this.#ask(question);
    } catch (error) {
      if (!(error instanceof ConformanceFailure)) throw error;
      if (error instanceof EndFailure && error.isAsked) return { notTried: INTERRUPTED };
      const outcome = error instanceof HangFailure ? "hang" : "crash";
      return { outcome, what: `case ${n}: ${error.message}` };
    }
  }

  async #ask(question: EngineQuestion): Promise<CaseAnswer | NotTried | undefined> {
    try {
      this.#child!.tell(question);
      return JSON.parse(await this.#child!.nextAnswer()) ?? undefined;
    } catch (error) {
      await this.#end();
      throw error;
    }
  }

  /** Starts the engine if it does not run. False when the time is over, also before it is ready. */
  async isReady(): Promise<boolean> {
    const { clock, dir: tempDir, limits } = this.#options;
    const leftMs = (this.#endNs - clock.now()) / 1e6;
    if (leftMs <= 0) return false;
    if (this.#child !== undefined) return true;
    const dir = path.join(this.#dir, "cases");
    fs.rmSync(dir, { recursive: true, force: true });
    fs.mkdirSync(dir, { recursive: true });
    const task = { ...this.#taskIn(dir), task: "try" };
    this.#child = new EngineChild(launch(task, tempDir, PROGRAM), limits);
    try {
      const scopes = await this.#child.nextAnswer(Math.min(leftMs, limits.startMs));
      this.#scopes = JSON.parse(scopes);
      return true;
    } catch (error) {
      await this.#end();
      if (error instanceof NotReady && leftMs < limits.startMs) return false;
      throw error;
    }
  }

  async #end(): Promise<void> {
    await this.#child?.kill();
    this.#child = undefined;
  }

  #taskIn(dir: string): Omit<EngineTask, "task"> {
    const { durability, seed } = this.#options;
    const { specifier, settings } = this.#engine;
    return { specifier, durability, settings, seed, dir };
  }
}
