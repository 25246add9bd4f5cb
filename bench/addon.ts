// What an add-on can contribute to the core.
//
// Every process loads the list (addons.ts), including that of each trial. So the `addon.ts` of an
// add-on has only data and dynamic imports, and its code is loaded when a user asks for it.

import type { StoreLoaders } from "./addon-stores.ts";
import type { RunSource } from "./cli/commands/gate/run-source.ts";
import type { GatePlanner } from "./cli/commands/new/gate.ts";
import type { ReportReader } from "./cli/commands/report/reader.ts";
import type { CommandTable } from "./cli/program.ts";
import type { ModelReader } from "./system/input/trace-source.ts";
import type { Target } from "./target.ts";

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
  /** What the commands need of stores that are not ours. */
  readonly stores?: Partial<StoreLoaders>;
}
