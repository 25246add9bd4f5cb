// `engines --suite faults`: injects the same faults into the stores of several engines, and counts
// the outcomes.
//
// Each engine runs its cases in a child process, which is replaced if it crashes or hangs. The time
// is divided evenly among engines and faults, so a slow engine runs fewer cases instead of taking
// longer. An engine's startup time is charged to all its faults, and time that one fault does not
// use passes to the following faults.
//
// Before any file is damaged, a control opens the same stores without damage. One that is already
// wrong is not damaged, since its cases would blame the damage for what the kill or close has lost.

import fs from "node:fs";
import path from "node:path";
import { ConformanceFailure } from "../../engines/conformance/expect.ts";
import { HangFailure, launchChild, ProcessExitFailure } from "../../engines/conformance/process.ts";
import type { Durability, EngineModule, EngineOptions } from "../../engines/engine.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { FaultRow } from "../../reports/model/commands/fault-result.ts";
import type { FaultName } from "../../reports/model/fault-kinds.ts";
import { EngineChild, type FaultSuiteLimits, StartTimeoutError } from "./engine-child.ts";
import { ENGINE_PROCESS_PATH, ExternalWriterCases } from "./external-writer.ts";
import {
  type CaseRequest,
  CONTROL,
  CONTROL_STORES,
  type EngineTask,
  type FaultCaseResult,
  type FaultScope,
  type NotTried,
} from "./messages.ts";

const INTERRUPTED = "the run was interrupted";
const TIME_LIMIT_REACHED = "the time limit was reached; increase --time";
/**
 * Notes on the cases that a fault excludes, because no engine could distinguish them from an intact
 * store.
 */
const EXCLUDED_CASE_NOTES: Partial<Record<FaultName, string>> = {
  "older file":
    "rolling back an open log, or the entire directory, to an earlier state is undetectable, " +
    "so these cases are not counted",
};

export interface FaultSuiteEngine {
  /** The name shown in the result rows. Two modules may have the same name. */
  readonly name: string;
  readonly specifier: string;
  readonly module: Pick<EngineModule, "version">;
  readonly settings: EngineOptions["settings"];
}

export interface FaultSuiteOptions {
  readonly durability: Durability;
  readonly seed: number;
  readonly faults: readonly FaultName[];
  /**
   * The time budget per engine and fault, including a share of the engine's startup. The last case
   * may overrun it.
   */
  readonly secondsPerFault: number;
  readonly limits: FaultSuiteLimits;
  /** The maximum number of cases per engine and fault; unlimited by default. */
  readonly casesMax?: number;
  /** The number of a single case to run. By default, all cases run in order. */
  readonly only?: number;
  /** An existing directory. */
  readonly dir: string;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Returns the command that reproduces a case. */
  readonly formatReproCommand: (engine: FaultSuiteEngine, fault: FaultName, n: number) => string;
  readonly onRow: (row: FaultRow) => void;
}

type Counts = Pick<
  FaultRow,
  | ("cases" | "detected" | "recovered" | "prefix" | "wrongValue" | "missingKey")
  | ("resurrected" | "crash" | "hang")
> & { violations: number };
type CountedOutcome = Exclude<keyof Counts, "cases" | "violations">;

interface ObservedCase extends Omit<FaultCaseResult, "outcome"> {
  readonly outcome: CountedOutcome;
}

/**
 * The engine reported the damage (`detected`), kept all data (`recovered`), or lost only its latest
 * writes where that is allowed (`prefix`).
 */
const HARMLESS: ReadonlySet<CountedOutcome> = new Set(["detected", "recovered", "prefix"]);

/** Runs all faults against one engine. Rejects if its initial store cannot be created in time. */
export async function runFaultSuiteOnEngine(
  engine: FaultSuiteEngine,
  options: FaultSuiteOptions,
): Promise<FaultRow[]> {
  const runner = new EngineFaultRunner(engine, options);
  const rows: FaultRow[] = [];
  try {
    if (!(await runner.ensureStarted()))
      throw new Error(`cannot create the initial store: ${TIME_LIMIT_REACHED}`);
    const add = (row: FaultRow) => {
      rows.push(row);
      options.onRow(row);
    };
    const { faults, signal } = options;
    for (const [i, fault] of faults.entries()) {
      if (signal.aborted) break;
      add(await runner.runFault(fault, faults.length - i));
    }
    // A control that has failed gets its row even if it was not selected.
    if (runner.hasFailedControl && !faults.includes(CONTROL))
      add(await runner.runFault(CONTROL, 1));
    return rows;
  } finally {
    await runner.close();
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
    violations: 0,
  };
  /**
   * The number of skipped cases, which would change nothing or be indistinguishable from an intact
   * store.
   */
  skipped = 0;
  example: FaultRow["example"];
  #exampleSeverity = -1;

  /**
   * @param isAlwaysExample whether to keep the case as the example even if its outcome is harmless
   */
  add(
    { outcome, what, hasUnwrittenValue = false, isExcused = false }: ObservedCase,
    isAlwaysExample: boolean,
    command: () => string,
  ): void {
    this.counts.cases++;
    this.counts[outcome]++;
    if (HARMLESS.has(outcome) && !isAlwaysExample) return;
    const isViolation = !HARMLESS.has(outcome) && !isExcused;
    if (isViolation) this.counts.violations++;
    const severity = 2 * Number(isViolation) + Number(hasUnwrittenValue);
    if (severity <= this.#exampleSeverity) return;
    this.#exampleSeverity = severity;
    this.example = { what, command: command() };
  }
}

/** Runs the fault cases of one engine, and manages the child process that executes them. */
class EngineFaultRunner {
  readonly #engine: FaultSuiteEngine;
  readonly #options: FaultSuiteOptions;
  readonly #dir: string;
  readonly #externalWriter: ExternalWriterCases;
  /** The deadline for all faults of this engine. */
  readonly #endNs: number;
  #child: EngineChild | undefined;
  #scopes: Readonly<Record<string, FaultScope>> = {};
  /** The cases of the control that have run, by number. */
  readonly #controls = new Map<number, ObservedCase>();

  constructor(engine: FaultSuiteEngine, options: FaultSuiteOptions) {
    this.#engine = engine;
    this.#options = options;
    this.#endNs = options.clock.now() + options.faults.length * options.secondsPerFault * 1e9;
    // Resolve symbolic links, because strace prints real paths.
    this.#dir = fs.realpathSync(fs.mkdtempSync(path.join(options.dir, "engine-")));
    this.#externalWriter = new ExternalWriterCases(
      this.#createTask(this.#dir),
      options.dir,
      options.limits,
    );
  }

  get hasFailedControl(): boolean {
    return this.#listWrongStores().length > 0;
  }

  async runFault(fault: FaultName, faultsLeft: number): Promise<FaultRow> {
    const { clock, durability, only, faults } = this.#options;
    const tally = new Tally();
    let end: string | undefined = TIME_LIMIT_REACHED;
    if (fault === CONTROL && !faults.includes(CONTROL)) {
      for (const [n, seen] of this.#controls) this.#count(tally, fault, n, seen);
      end = undefined;
    } else if (await this.ensureStarted()) {
      const now = clock.now();
      end = await this.#runCases(fault, now + (this.#endNs - now) / faultsLeft, tally);
    }
    const { possible } = this.#scopes[fault]!;
    const excludedCases = only === undefined ? tally.skipped : 0;
    const note = this.#formatNote(fault, tally, end);
    return {
      engine: this.#engine.name,
      engineVersion: this.#engine.module.version(),
      durability,
      fault,
      ...tally.counts,
      ...(possible === Number.MAX_SAFE_INTEGER ? {} : { possible: possible - excludedCases }),
      ...(note === "" ? {} : { note }),
      ...(tally.example === undefined ? {} : { example: tally.example }),
    };
  }

  async close(): Promise<void> {
    await this.#stopChild();
    fs.rmSync(this.#dir, { recursive: true, force: true });
  }

  /** Returns the reason for stopping early, or undefined if all cases ran. */
  async #runCases(fault: FaultName, endNs: number, tally: Tally): Promise<string | undefined> {
    const { clock, signal, casesMax, only, limits } = this.#options;
    const { counts } = tally;
    const { possible, isDamage } = this.#scopes[fault]!;
    const first = only ?? 0;
    const last = only === undefined ? possible : Math.min(only + 1, possible);
    for (let n = first; n < last && counts.cases !== casesMax; n++) {
      if (signal.aborted) return INTERRUPTED;
      if (!(await this.ensureStarted()) || (n > first && clock.now() > endNs))
        return TIME_LIMIT_REACHED;
      if (isDamage) {
        const control = await this.#runControl(n % CONTROL_STORES.length);
        if ("notTried" in control) return control.notTried;
        if (this.#listWrongStores().length === CONTROL_STORES.length) return undefined;
        if (control.outcome !== "recovered") continue;
      }
      const seen = await (fault === CONTROL ? this.#runControl(n) : this.#runCase(fault, n));
      if (seen === undefined) tally.skipped++;
      else if ("notTried" in seen) return seen.notTried;
      else this.#count(tally, fault, n, seen);
      if (counts.crash + counts.hang < limits.failuresMax) continue;
      return `the remaining cases were skipped after ${limits.failuresMax} crashes and hangs`;
    }
    return undefined;
  }

  #count(tally: Tally, fault: FaultName, n: number, seen: ObservedCase): void {
    const { only, formatReproCommand } = this.#options;
    const counted = this.#scopes[fault]!.isUnguarded ? { ...seen, isExcused: true } : seen;
    tally.add(counted, only !== undefined, () => formatReproCommand(this.#engine, fault, n));
  }

  /** Runs case `n` of the control, unless it has run before. */
  async #runControl(n: number): Promise<ObservedCase | NotTried> {
    const seen = this.#controls.get(n) ?? (await this.#runCase(CONTROL, n))!;
    if (!("notTried" in seen)) this.#controls.set(n, seen);
    return seen;
  }

  #listWrongStores(): string[] {
    return CONTROL_STORES.filter((_, n) => {
      return (this.#controls.get(n)?.outcome ?? "recovered") !== "recovered";
    });
  }

  /** @param end the reason for stopping early, if any */
  #formatNote(fault: FaultName, { counts, skipped }: Tally, end: string | undefined): string {
    const { how, notTried = end, possible, isDamage } = this.#scopes[fault]!;
    const notes = [EXCLUDED_CASE_NOTES[fault]];
    for (const store of isDamage ? this.#listWrongStores() : [])
      notes.push(`the ${store} store was left out, because it is wrong even without damage`);
    if (counts.cases > 0) notes.unshift(how, end === TIME_LIMIT_REACHED ? undefined : end);
    else if (notTried !== undefined) notes.unshift(`not tried: ${notTried}`);
    else if (skipped > 0)
      notes.unshift("no cases: each would be indistinguishable from an intact store");
    else if (possible === 0)
      notes.unshift("no cases: no file of the store is large enough for this fault");
    return notes.filter((note) => note !== undefined).join("; ");
  }

  /** Resolves to undefined if the case does not exist. */
  async #runCase(fault: FaultName, n: number): Promise<ObservedCase | NotTried | undefined> {
    try {
      const request = this.#scopes[fault]!.hasExternalWriter
        ? await this.#externalWriter.runWriter(fault, n)
        : { fault, n };
      if (request === undefined || "notTried" in request) return request;
      return await this.#sendRequest(request);
    } catch (error) {
      if (!(error instanceof ConformanceFailure)) throw error;
      if (error instanceof ProcessExitFailure && error.isInterrupted)
        return { notTried: INTERRUPTED };
      const outcome = error instanceof HangFailure ? "hang" : "crash";
      return { outcome, what: `case ${n}: ${error.message}` };
    }
  }

  async #sendRequest(request: CaseRequest): Promise<FaultCaseResult | NotTried | undefined> {
    try {
      this.#child!.send(request);
      return JSON.parse(await this.#child!.readResponse()) ?? undefined;
    } catch (error) {
      await this.#stopChild();
      throw error;
    }
  }

  /**
   * Starts the engine process unless it is running. Returns false if the deadline has passed, or
   * passes during startup.
   */
  async ensureStarted(): Promise<boolean> {
    const { clock, dir: tempDir, limits } = this.#options;
    const leftMs = (this.#endNs - clock.now()) / 1e6;
    if (leftMs <= 0) return false;
    if (this.#child !== undefined) return true;
    const dir = path.join(this.#dir, "cases");
    fs.rmSync(dir, { recursive: true, force: true });
    fs.mkdirSync(dir, { recursive: true });
    // The task "try" runs one case per request.
    const task = { ...this.#createTask(dir), task: "try" };
    this.#child = new EngineChild(launchChild(task, tempDir, ENGINE_PROCESS_PATH), limits);
    try {
      const scopes = await this.#child.readResponse(Math.min(leftMs, limits.startMs));
      this.#scopes = JSON.parse(scopes);
      return true;
    } catch (error) {
      await this.#stopChild();
      if (error instanceof StartTimeoutError && leftMs < limits.startMs) return false;
      throw error;
    }
  }

  async #stopChild(): Promise<void> {
    await this.#child?.kill();
    this.#child = undefined;
  }

  #createTask(dir: string): Omit<EngineTask, "task"> {
    const { durability, seed } = this.#options;
    const { specifier, settings } = this.#engine;
    return { specifier, durability, settings, seed, dir };
  }
}
