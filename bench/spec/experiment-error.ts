// Mistakes in experiments, with their positions. Plans have them too, and most are made without a
// file, so that they do without the parser.

/** 1-based line and column, as in editors. */
export interface Position {
  readonly line: number;
  readonly column: number;
  /** The path of the value, as `load.clients[1]`; absent for a mistake in the syntax. */
  readonly path?: string;
}

export interface Mistake {
  readonly position: Position;
  readonly message: string;
}

/** The message is one line: `3:7: unknown setting "nods"; the nearest is ...`. */
export class ExperimentError extends Error {
  readonly mistakes: readonly Mistake[];

  constructor(given: readonly Mistake[]) {
    const mistakes = [...given].sort(({ position: a }, { position: b }) => {
      return a.line - b.line || a.column - b.column;
    });
    const lines = mistakes.map(({ position, message }) => {
      return `${position.line}:${position.column}: ${message}`;
    });
    super(lines.join("; "));
    this.name = "ExperimentError";
    this.mistakes = mistakes;
  }

  /** Names the file with lines and columns, or without one the paths of the fields. */
  describe(file: string | undefined): string {
    if (file !== undefined) return `${file}:${this.message}`;
    const lines = this.mistakes.map(({ position: { path }, message }) => {
      return path ? `${path}: ${message}` : message;
    });
    return lines.join("; ");
  }
}

/** Path from the top of the file to a value: names of settings, and indices of lists. */
export type Path = readonly PropertyKey[];
