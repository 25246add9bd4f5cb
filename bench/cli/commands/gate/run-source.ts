// How an add-on gives the gate runs that ringbench has not measured.

import type { Command, OptionValues } from "commander";
import type { AddedSet, StoredMetric } from "../../../methods/gate/history/run-history.ts";
import type { Trend, TrendOptions } from "../../../methods/gate/history/trend.ts";
import type { ToolBenchmark } from "../../../methods/gate/prepare-ab-test.ts";
import type { RunSet } from "../../../methods/gate/run-set.ts";
import type { RunMatcher } from "../../../methods/gate/verdict/evaluation.ts";
import type { CliContext } from "../../context.ts";

/** Its sets have `FORMAT_SETTING` in their configuration. */
export interface RunSource extends RunMatcher {
  /** The formats that it reads, for messages. */
  readonly formats: readonly string[];
  /** Says how a user adds runs to a saved set. */
  readonly moreRunsAdvice: string;
  /** Adds its flags to a subcommand of `gate`. The methods below receive their values. */
  addFlags(command: Command): void;
  /** Returns undefined if the text is to be read as a result of ringbench. */
  read(text: string, file: string, flags: OptionValues): RunSet | undefined;
  /** Returns undefined if `gate ab` is to measure `args`, a command of ringbench. */
  parseBenchmark(flags: OptionValues, args: readonly string[]): ToolBenchmark | undefined;
  /** Prepares sets that were read separately for `mergeRuns`. */
  join(sets: readonly RunSet[]): readonly RunSet[];
  prepareForHistory(set: RunSet, file: string): AddedSet;
  /** Takes the place of `findTrends`, also for the results of ringbench in the history. */
  findTrends(stored: readonly StoredMetric[], options: TrendOptions): Trend[];
  /** Writes the runs of head, whatever has measured them, to the files that the flags name. */
  exportRuns(head: RunSet, flags: OptionValues): void;
}

export interface GateContext extends CliContext {
  readonly source?: RunSource | undefined;
}
