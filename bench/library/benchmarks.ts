// The library functions that plan and run benchmarks. Each loads its implementation on the first
// call, so that importing the library is fast and `require` can load it.

import type { Choice } from "../../reports/model/choice.ts";
import type { TuningDocument } from "../../reports/model/commands/choose.ts";
import type { QuorumSizing, QuorumSweep } from "../../reports/model/commands/quorum.ts";
import type { Result } from "../../reports/model/result.ts";
import type { BenchEvent } from "../run/events.ts";
import type { ChooseSpec, QuorumSpec } from "./command-types.ts";
import type { ExperimentSpec } from "./spec-types.ts";

export interface BenchOptions {
  /** Ends the benchmark early. The call then resolves to a result whose `partial` is true. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Receives progress, warnings and rows. If it throws, the call rejects with that error.
   * `choose` and `quorum` also send rows of runs that only prepare or complete their result.
   * The progress of a driver's build arrives as warnings.
   */
  readonly onEvent?: ((event: BenchEvent) => void) | undefined;
  /** A folder for the report. `run` and `quorum` resume an interrupted benchmark found there. */
  readonly out?: string | undefined;
  /** The parent of the temporary folders for data, on the disk to measure. Default: `results`. */
  readonly dir?: string | undefined;
  /**
   * Whether to profile extra runs, as `--explain` does, for `result.explanations`.
   * They follow the measurement, so aborting them leaves the result complete.
   */
  readonly explain?: boolean | undefined;
}

export interface RunOptions extends BenchOptions {
  /** A folder in which loaded stores are kept, so that later benchmarks can skip the load. */
  readonly keep?: string | undefined;
  /** Whether rivals, and faults of the kind `command`, may run. Default: false. */
  readonly allowCommands?: boolean | undefined;
}

type Factors = Readonly<Record<string, string | number>>;

export interface Plan {
  /** The runs, in order of execution. */
  readonly runs: readonly {
    readonly engine: string;
    readonly workload: string;
    readonly target: string;
    /** The 1-based number of the repeat, as in its row. */
    readonly run: number;
    /** The settings in which this run differs from other runs. */
    readonly factors: Factors;
  }[];
  /** The reasons why some combinations of settings were skipped. */
  readonly leftOut: readonly string[];
  /** A rough estimate of the total duration on this machine. */
  readonly estimatedMs: number;
}

/** One answer per combination of the listed values; `factors` holds the values that vary. */
type Answers<Answer> = readonly (Answer & { readonly factors: Factors })[];

export interface ChooseOutput {
  /**
   * The recommended engines, in the format of `choose --json`. Empty if `try` is set, if the call
   * was aborted before a recommendation was possible, or if none of the engines is installed.
   */
  readonly choices: Answers<Choice>;
  /** The recommended settings, if `try` is set. */
  readonly tunings: Answers<TuningDocument>;
  /** The underlying runs, which can be passed to `writeReport`. */
  readonly result: Result;
}

export interface QuorumOutput {
  /** The measured quorums and the recommendation, in the format of `quorum --json`. */
  readonly sweeps: Answers<QuorumSweep>;
  /** With requirements and `rate`, `nodes` or several engines: the answers across those. */
  readonly sizing: readonly QuorumSizing[];
  /** The underlying runs, which can be passed to `writeReport`. */
  readonly result: Result;
}

/**
 * Runs an experiment, as `ringbench run` does. A claim that fails does not throw; its verdict is
 * reported in `result.claims`.
 *
 * Outside of clusters, the rows of an engine file have the name in its module, not its path.
 *
 * @throws BenchError if the spec is invalid (before anything runs), or if a run fails
 */
export async function run(spec: ExperimentSpec, options: RunOptions = {}): Promise<Result> {
  [spec, options] = copyArguments(spec, options);
  const { LibraryCall } = await import("./call.ts");
  const call = new LibraryCall(options, ["keep", "allowCommands"]);
  const { createMethod } = await import("./experiment.ts");
  return (await call.measure(createMethod(spec, options))).result;
}

/**
 * Validates an experiment and lists its runs, as `ringbench run --dry-run` does. To estimate the
 * duration of a long experiment, each engine is run briefly.
 *
 * @throws BenchError if the spec is invalid
 */
export async function plan(spec: ExperimentSpec, options: RunOptions = {}): Promise<Plan> {
  [spec, options] = copyArguments(spec, options);
  const { LibraryCall } = await import("./call.ts");
  const call = new LibraryCall(options, ["keep", "allowCommands"]);
  const { createMethod } = await import("./experiment.ts");
  return call.plan(createMethod(spec, options));
}

/**
 * Finds the best engine for a kind of traffic, as `ringbench choose` does.
 *
 * @throws BenchError if the spec is invalid (before anything runs), or no engine can be measured
 */
export async function choose(
  spec: ChooseSpec,
  options: Omit<RunOptions, "allowCommands"> = {},
): Promise<ChooseOutput> {
  [spec, options] = copyArguments(spec, options);
  const { LibraryCall } = await import("./call.ts");
  const { CHOOSE_FIELDS } = await import("../methods/choose/questions/spec.ts");
  const { prepareChoose } = await import("../methods/choose/method.ts");
  const { hasFailed } = await import("../methods/choose/answers.ts");
  const call = new LibraryCall(options, ["keep"], CHOOSE_FIELDS.all);
  const { dir, keep } = options;
  const { result, redact, details } = await call.measure(
    (session) => prepareChoose(CHOOSE_FIELDS.parse(spec), { dir, keep }, session),
    // A failed engine is only ruled out; the recommendation remains valid for the other engines.
    (outcome) => outcome.details.answers.find(hasFailed)?.choice.answer.text,
  );
  const document = redact(details.document) ?? { answers: [] };
  const answers: Answers<Choice | TuningDocument> =
    "answers" in document ? document.answers : [{ ...document, factors: {} }];
  return {
    choices: answers.filter((each) => "answer" in each),
    tunings: answers.filter((each) => "verdict" in each),
    result,
  };
}

/**
 * Measures the latency and staleness of quorums, and recommends one, as `ringbench quorum` does. A
 * check that fails does not throw; the sweeps of that engine have `failedCheck` and no advice.
 *
 * @throws BenchError if the spec is invalid (before anything runs), or if a run fails
 */
export async function quorum(spec: QuorumSpec, options: BenchOptions = {}): Promise<QuorumOutput> {
  [spec, options] = copyArguments(spec, options);
  const { LibraryCall } = await import("./call.ts");
  const { QUORUM_FIELDS } = await import("../methods/quorum/spec.ts");
  const { prepareQuorum } = await import("../methods/quorum/method.ts");
  const call = new LibraryCall(options, [], QUORUM_FIELDS.all);
  const { result, redact, details } = await call.measure((session) => {
    return prepareQuorum(QUORUM_FIELDS.parse(spec), { dir: options.dir }, session);
  });
  const { sizing = [], ...document } = redact(details.document);
  const sweeps = "answers" in document ? document.answers : [{ ...document, factors: {} }];
  return { sweeps, sizing, result };
}

/** Copies the arguments, because the caller may modify them while the call is still queued. */
function copyArguments<Spec, Options>(spec: Spec, options: Options): [Spec, Options] {
  const copied = typeof options === "object" && options !== null ? { ...options } : options;
  try {
    return [structuredClone(spec), copied];
  } catch {
    // Spec validation will later report the value that cannot be cloned.
    return [spec, copied];
  }
}
