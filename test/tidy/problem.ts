// The problems that tidy rules report, and their formatting.

export interface Problem {
  /** Path of the file, from the root of the checkout. */
  readonly path: string;
  /** The 1-based line number, or 1 if the problem concerns the entire file. */
  readonly line: number;
  /** What is wrong, and what to use instead. */
  readonly message: string;
}

/**
 * Formats one line per problem, sorted and prefixed by file and line, so that editors can link to
 * it.
 */
export function listProblems(problems: readonly Problem[]): string[] {
  const sorted = [...problems].sort((a, b) =>
    a.path === b.path ? a.line - b.line : a.path < b.path ? -1 : 1,
  );
  return sorted.map(({ path, line, message }) => `${path}:${line}: ${message}`);
}
