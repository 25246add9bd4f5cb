// The results of the search for the benchmarks of a repository.

import type { Format } from "../../../../reports/addons/tools/formats.ts";
import type { Toolchain } from "../../../cli/commands/new/repository.ts";

export interface FoundBenchmarks {
  /** Completes the sentence "Found ...". */
  readonly description: string;
  readonly toolchain: Toolchain;
  /** Lines of shell that export the variables which the commands use. */
  readonly definitions?: string;
  /** Undefined if the build follows from package.json. */
  readonly build?: string;
  /** Plain invocations, to which the gate can append the tool's filter. */
  readonly command: string;
  readonly format: Format;
  readonly resultFile?: string;
  readonly notes: readonly string[];
}
