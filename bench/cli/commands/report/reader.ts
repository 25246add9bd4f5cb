// How an add-on gives `ringbench report` files that are not results of ringbench.

import type { Command } from "commander";
import type { ExternalPaths } from "../../../../reports/model/commands/written-files.ts";

export interface ReportInput {
  /** The argument, which may be the folder of `file`. */
  readonly given: string;
  readonly file: string;
  readonly text: string;
}

/** The report on the files that a reader has recognised. */
export interface ReaderReport {
  readonly inputs: readonly ReportInput[];
  /** Writes its files, and returns their paths. */
  write(warn: (line: string) => void): ExternalPaths;
}

export interface ReportReader {
  addFlags(command: Command): void;
  /** Whether the text is meant for this reader, even if it is damaged. */
  readonly recognizes: (text: string) => boolean;
  /**
   * Returns undefined if it recognises no input. Writes nothing, and rejects with UsageError if the
   * report could not be written.
   */
  prepare(inputs: readonly ReportInput[], command: Command): Promise<ReaderReport | undefined>;
}
