// The functions of the library that plan and measure. Each loads its method when it is first
// called, so that importing the library is quick and `require` can load it.

import type { Choice } from "../../reports/model/choice.ts";
import type { TuningDocument } from "../../reports/model/choose.ts";
import type { QuorumSweep } from "../../reports/model/quorum.ts";
import type { Result } from "../../reports/model/result.ts";
import type { BenchEvent } from "../run/events.ts";
import type { ChooseSpec, ExperimentSpec, QuorumSpec } from "./spec-types.ts";

export interface BenchOptions {
  /** Ends the benchmark early. The call then resolves to a result whose `partial` is true. */
  readonly signal?: AbortSignal | undefined;
  /** Receives progress, warnings and rows. If it throws, the call ends and rejects with that. */
  readonly onEvent?: ((event: BenchEvent) => void) | undefined;
  /** A folder for the report. `run` and `quorum` continue an interrupted benchmark in it. */
  readonly out?: string | undefined;
  /** The parent of the temporary folders for data, on the disk to measure. Default: `results`. */
  readonly dir?: string | undefined;
}

export interface RunOptions extends BenchOptions {
  /** A folder in which loaded stores stay, so that later benchmarks need not load them again. */
  readonly keep?: string | undefined;
  /** Whether faults of the kind `command` may run. Default: false. */
  readonly allowCommands?: boolean | undefined;
}

type Factors = Readonly<Record<string, string | number>>;

export interface Plan {
  /** In the order of execution. */
  readonly runs: readonly {
    readonly engine: string;
    readonly workload: string;
    readonly target: string;
    /** The 1-based number of the repeat, as in its row. */
    readonly run: number;
    /** The settings in which it differs from other runs. */
    readonly factors: Factors;
  }[];
  /** The reasons why combinations of settings cannot run. */
  readonly leftOut: readonly string[];
  /** A rough estimate for this machine. */
  readonly estimatedMs: number;
}

/** One for each combination of the values that the spec lists, with those that differ. */
type Answers<Answer> = readonly (Answer & { readonly factors: Factors })[];

export interface ChooseOutput {
  /**
   * Which engine to use, as `choose --json` has it. There is none with `try`, if the signal came
   * too early for one, or if none of the engines is installed.
   */
  readonly choices: Answers<Choice>;
  /** With `try`: which settings to use. */
  readonly tunings: Answers<TuningDocument>;
  /** The runs behind the answers, for `writeReport`. */
  readonly result: Result;
}

export interface QuorumOutput {
  /** The measured quorums and the advice, as `quorum --json` has them. */
  readonly sweeps: Answers<QuorumSweep>;
  /** The runs behind the answers, for `writeReport`. */
  readonly result: Result;
}

/**
 * Runs an experiment, as `ringbench run` does. Claims that fail are verdicts in `result.claims`.
 *
 * @throws BenchError for a wrong spec, before anything runs; and for a run that fails
 */
export async function run(spec: ExperimentSpec, options: RunOptions = {}): Promise<Result> {
  [spec, options] = copyArguments(spec, options);
  const { Call } = await import("./call.ts");
  const call = new Call(options, ["keep", "allowCommands"]);
  const { createMethod } = await import("./experiment.ts");
  return (await call.measure(createMethod(spec, options))).result;
}

/**
 * Checks an experiment and lists its runs, as `ringbench run --dry-run` does. For the estimate of a
 * long experiment, each engine runs for a moment.
 *
 * @throws BenchError for a wrong spec
 */
export async function plan(spec: ExperimentSpec, options: RunOptions = {}): Promise<Plan> {
  [spec, options] = copyArguments(spec, options);
  const { Call } = await import("./call.ts");
  const call = new Call(options, ["keep", "allowCommands"]);
  const { createMethod } = await import("./experiment.ts");
  return call.plan(createMethod(spec, options));
}

/**
 * Finds the best engine for a kind of traffic, as `ringbench choose` does.
 *
 * @throws BenchError for a wrong spec, before anything runs; and if no engine can be measured
 */
export async function choose(
  spec: ChooseSpec,
  options: Omit<RunOptions, "allowCommands"> = {},
): Promise<ChooseOutput> {
  [spec, options] = copyArguments(spec, options);
  const { Call } = await import("./call.ts");
  const { CHOOSE_FIELDS } = await import("../methods/choose/spec.ts");
  const { prepareChoose } = await import("../methods/choose/method.ts");
  const { hasFailed } = await import("../methods/choose/answers.ts");
  const call = new Call(options, ["keep"], CHOOSE_FIELDS.all);
  const { dir, keep } = options;
  const { result, details } = await call.measure(
    (session) => prepareChoose(CHOOSE_FIELDS.parse(spec), { dir, keep }, session),
    // An engine that fails is ruled out by the answer, which stands for the others.
    (outcome) => outcome.details.answers.find(hasFailed)?.choice.answer.text,
  );
  const { document = { answers: [] } } = details;
  const answers: Answers<Choice | TuningDocument> =
    "answers" in document ? document.answers : [{ ...document, factors: {} }];
  return {
    choices: answers.filter((each) => "answer" in each),
    tunings: answers.filter((each) => "verdict" in each),
    result,
  };
}

/**
 * Measures the latency and staleness of quorums, and recommends one, as `ringbench quorum` does.
 *
 * @throws BenchError for a wrong spec, before anything runs; and for a run that fails
 */
export async function quorum(spec: QuorumSpec, options: BenchOptions = {}): Promise<QuorumOutput> {
  [spec, options] = copyArguments(spec, options);
  const { Call } = await import("./call.ts");
  const { QUORUM_FIELDS } = await import("../methods/quorum/spec.ts");
  const { prepareQuorum } = await import("../methods/quorum/method.ts");
  const call = new Call(options, [], QUORUM_FIELDS.all);
  const { result, details } = await call.measure((session) => {
    return prepareQuorum(QUORUM_FIELDS.parse(spec), { dir: options.dir }, session);
  });
  const { document } = details;
  const sweeps = "answers" in document ? document.answers : [{ ...document, factors: {} }];
  return { sweeps, result };
}

/** A call may wait long for its turn, while the caller reuses its objects for the next one. */
function copyArguments<Spec, Options>(spec: Spec, options: Options): [Spec, Options] {
  const copied = typeof options === "object" && options !== null ? { ...options } : options;
  try {
    return [structuredClone(spec), copied];
  } catch {
    // The checks of the spec name the value that cannot be copied.
    return [spec, copied];
  }
}
