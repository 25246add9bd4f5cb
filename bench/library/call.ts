// Runs a benchmark on behalf of a library caller; cli/terminal/measuring.ts is the equivalent for
// the terminal. Invariants:
//
//  I1. Benchmarks started from one thread run sequentially, since they would slow each other down.
//  I2. A call rejects if and only if the command would exit with 64 (usage) or 70 (failure).

import { aborted } from "node:util";
import { EngineError } from "../../engines/errors.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import { findNodeVersionProblem } from "../../engines/storage/node-version.ts";
import { findPlatformProblem } from "../../engines/storage/platform.ts";
import { describeUnknownName } from "../../workloads/nearest.ts";
import { requireHook } from "../addon-hooks.ts";
import { systemTimer } from "../measure/time/timer.ts";
import type { ExperimentRun } from "../plan/plan.ts";
import type { Method } from "../run/benchmark.ts";
import type { BenchContext } from "../run/context.ts";
import type { BenchEvent } from "../run/events.ts";
import { type Outcome, planBenchmark, runBenchmark } from "../run/lifecycle.ts";
import { describeFailedRows } from "../run/rows/failed-rows.ts";
import { type Field, getSpecName } from "../spec/fields.ts";
import { checkCanLimitMemory } from "../system/process/memory-group.ts";
import { Exit } from "../system/usage.ts";
import { BenchError, createUsageError } from "./error.ts";
import { checkCodeUnchanged } from "./loaded-code.ts";
import { translateError } from "./translate-error.ts";

const OPTION_TYPES = {
  signal: "object",
  onEvent: "function",
  out: "string",
  dir: "string",
  explain: "boolean",
  keep: "string",
  allowCommands: "boolean",
} as const;

type OptionName = keyof typeof OPTION_TYPES;

interface Options {
  readonly signal?: AbortSignal | undefined;
  readonly onEvent?: ((event: BenchEvent) => void) | undefined;
  readonly out?: string | undefined;
  readonly explain?: boolean | undefined;
}

/** Settles when all calls so far have ended. */
let queue: Promise<unknown> = Promise.resolve();

export class LibraryCall {
  readonly #options: Options;
  /** Option and spec field names, which replace the matching flags in error messages. */
  readonly #names: readonly string[];
  /** Aborted, with the error as its reason, if `onEvent` throws. */
  readonly #listenerFailure = new AbortController();
  #hasEnded = false;

  /**
   * @param extra the options that this function accepts in addition to the common ones
   * @throws BenchError if the options are invalid
   */
  constructor(options: Options, extra: readonly OptionName[], fields: readonly Field[] = []) {
    const known: readonly OptionName[] = ["signal", "onEvent", "out", "dir", "explain", ...extra];
    checkOptions(options, known);
    this.#options = options;
    this.#names = [...known, ...fields.map(getSpecName)];
  }

  /**
   * @param describeFailure returns the reason if the outcome is a failure. By default, any failed
   *        row makes it one.
   */
  async measure<Details>(
    method: Method<Details>,
    describeFailure = ({ result }: Outcome<Details>) => describeFailedRows(result),
  ): Promise<Outcome<Details>> {
    const checked: Method<Details> = async (session) => {
      const benchmark = await method(session);
      checkCodeUnchanged(benchmark.engines);
      return benchmark;
    };
    const outcome = await this.#enqueue(async (context) => {
      const hook = this.#options.explain
        ? await requireHook("extraTrials", "--explain")
        : undefined;
      return runBenchmark(checked, context, hook?.createExtraTrials({ hasInlining: true }));
    });
    const { result, failures, isInterrupted } = outcome;
    if (failures.length > 0) throw translateError(failures[0], this.#names, result);
    const reason = isInterrupted ? undefined : describeFailure(outcome);
    if (reason === undefined) return outcome;
    throw new BenchError(reason, { code: "RUN_FAILED", exitCode: Exit.failed, result });
  }

  /** Lists the runs without measuring. `leftOut` gives the reasons for skipped combinations. */
  plan(method: Method<unknown>) {
    return this.#enqueue((context) => {
      return planBenchmark(method, context, async ({ runs, leftOut }, describe) => ({
        runs: (runs as readonly ExperimentRun[]).map((run) => {
          const { engine, workload, target, repeat, factors } = run;
          return { engine, workload: workload.name, target, run: repeat, factors };
        }),
        leftOut,
        estimatedMs: (await describe()).estimatedMs,
      }));
    });
  }

  async #enqueue<T>(work: (context: BenchContext) => Promise<T>): Promise<T> {
    const { signal: listenerFailure } = this.#listenerFailure;
    const signal = AbortSignal.any([listenerFailure, this.#options.signal ?? []].flat());
    const earlier = queue;
    // An aborted call measures nothing, so it does not need to wait for earlier calls.
    const done = Promise.race([earlier, aborted(signal, this)]).then(() => {
      checkPlatform();
      return work(this.#createContext(signal));
    });
    queue = Promise.allSettled([earlier, done]).then(() => {});
    const value = await done.catch((error: unknown) => {
      listenerFailure.throwIfAborted();
      throw translateError(error, this.#names);
    });
    this.#hasEnded = true;
    listenerFailure.throwIfAborted();
    return value;
  }

  #handleListenerRejection(error: unknown): void {
    if (this.#hasEnded) throw error;
    this.#listenerFailure.abort(error);
  }

  #createContext(signal: AbortSignal): BenchContext {
    const { onEvent, out } = this.#options;
    const failure = this.#listenerFailure;
    return {
      clock: systemClock,
      timer: systemTimer,
      signal,
      out,
      // The result contains its own spec, so this command reproduces it.
      argv: ["run", "result.json"],
      allowMemoryLimits: async () => checkCanLimitMemory(),
      emit: (event) => {
        try {
          const returned: unknown = failure.signal.aborted ? undefined : onEvent?.(event);
          // An async listener is not awaited, but its rejection fails a call that is still running.
          if (returned instanceof Promise)
            returned.catch((error) => this.#handleListenerRejection(error));
        } catch (error) {
          failure.abort(error);
        }
      },
    };
  }
}

function checkOptions(options: unknown, known: readonly OptionName[]): void {
  if (typeof options !== "object" || options === null) {
    throw createUsageError("the options must be an object, such as { signal, onEvent }");
  }
  for (const [name, value] of Object.entries(options)) {
    const option = known.find((each) => each === name);
    if (option === undefined) throw createUsageError(describeUnknownName("option", name, known));
    if (value === undefined) continue;
    if (option === "signal" && !(value instanceof AbortSignal)) {
      throw createUsageError("the option signal must be an AbortSignal, such as controller.signal");
    }
    if (value === "")
      throw createUsageError(`the option ${name} is empty; specify a folder, or omit the option`);
    const type = OPTION_TYPES[option];
    if (typeof value !== type) throw createUsageError(`the option ${name} must be a ${type}`);
  }
}

function checkPlatform(): void {
  const problem =
    findPlatformProblem(process.platform) ?? findNodeVersionProblem(process.versions.node);
  if (problem !== undefined) throw new EngineError("ENGINE_UNAVAILABLE", problem);
}
