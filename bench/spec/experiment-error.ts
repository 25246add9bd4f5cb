// Validation errors in experiments, with their positions. This module is separate from the YAML
// parser because planning reports these errors too, and most plans are built without a file.

import { joinClauses } from "../../workloads/errors.ts";

/** 1-based line and column, as in editors. */
export interface Position {
  readonly line: number;
  readonly column: number;
  /** The path of the value, such as `load.clients[1]`; absent for a syntax error. */
  readonly path?: string;
}

export interface ExperimentDiagnostic {
  readonly position: Position;
  readonly message: string;
}

/** Reports all diagnostics in a one-line message: `3:7: unknown setting "nods"; ...`. */
export class ExperimentError extends Error {
  readonly diagnostics: readonly ExperimentDiagnostic[];

  constructor(unsorted: readonly ExperimentDiagnostic[]) {
    const diagnostics = [...unsorted].sort(({ position: a }, { position: b }) => {
      return a.line - b.line || a.column - b.column;
    });
    const lines = diagnostics.map(({ position, message }) => {
      return `${position.line}:${position.column}: ${message}`;
    });
    super(joinClauses(lines));
    this.name = "ExperimentError";
    this.diagnostics = diagnostics;
  }

  /** Formats the errors with file, line and column, or with field paths if there is no file. */
  describe(file: string | undefined): string {
    if (file !== undefined) return `${file}:${this.message}`;
    const lines = this.diagnostics.map(({ position: { path }, message }) => {
      return path ? `${path}: ${message}` : message;
    });
    return joinClauses(lines);
  }
}

/** Path from the root of the file to a value, as setting names and list indices. */
export type Path = readonly PropertyKey[];
