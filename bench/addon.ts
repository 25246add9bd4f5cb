// The commands, targets and hooks that an add-on can contribute to the core.
//
// Every process loads the list (addons.ts), including that of each trial. So the `addon.ts` of an
// add-on has only data and dynamic imports, and its code is loaded when a user asks for it.

import type { ConnectAgent, Databases, Rivals } from "./addon-stores.ts";
import type { RegressionExplainer } from "./cli/commands/gate/ab.ts";
import type { RunSource } from "./cli/commands/gate/run-source.ts";
import type { GatePlanner } from "./cli/commands/new/gate.ts";
import type { ReportReader } from "./cli/commands/report/reader.ts";
import type { ResultRerunner, RunCommandAdapter } from "./cli/commands/run/command.ts";
import type { CommandTable } from "./cli/program.ts";
import type { ClaimsEvaluator, PlanDivider } from "./methods/experiment/hooks.ts";
import type { ExplainOptions } from "./plan/planned-run.ts";
import type { ExtraTrials } from "./run/lifecycle.ts";
import type { ResultReader } from "./run/result-reader.ts";
import type { ModelReader } from "./system/input/trace-source.ts";
import type { Target } from "./target.ts";
import type { InstrumentProvider } from "./targets/instrument.ts";

export interface Addon {
  readonly commands?: CommandTable;
  readonly runSource?: () => Promise<RunSource>;
  readonly reportReader?: () => Promise<ReportReader>;
  readonly gatePlanner?: () => Promise<GatePlanner>;
  /** Loads its code synchronously, because planning is synchronous. */
  readonly traceModels?: () => ModelReader;
  /** Targets by their names in experiment files. */
  readonly targets?: Readonly<Record<string, Target>>;
  /** Modules that a user's code can import by name, such as `ringbench/store`. */
  readonly imports?: Readonly<Record<string, URL>>;
  readonly databases?: () => Promise<Databases>;
  /** Separate from `databases`, because an agent must not load code that can run commands. */
  readonly agentConnector?: () => Promise<ConnectAgent>;
  readonly rivals?: () => Promise<Rivals>;
  /** Evaluates the `claims` of experiment files. */
  readonly claims?: () => Promise<ClaimsEvaluator>;
  /** Implements `run RESULT`. */
  readonly rerunner?: () => Promise<ResultRerunner>;
  readonly resultReader?: () => Promise<ResultReader>;
  readonly planDivider?: () => Promise<PlanDivider>;
  /** Implements `run --shard` and `run --merge`. */
  readonly shardFlags?: () => Promise<RunCommandAdapter>;
  /** Implements `--explain`, with trials that follow the result. */
  readonly extraTrials?: () => Promise<{ createExtraTrials(options: ExplainOptions): ExtraTrials }>;
  /** Observes the trials whose runs have `explain`. */
  readonly instrument?: () => Promise<InstrumentProvider>;
  readonly regressionExplainer?: () => Promise<RegressionExplainer>;
}
