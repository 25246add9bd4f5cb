// Limits on the length of files and functions, which keep each focused on one topic or step.

import type { FileFacts } from "./facts.ts";
import type { Problem } from "./problem.ts";

const FILE_LINES_MAX = 600;
const FUNCTION_LINES_MAX = 70;

export function checkSizes(facts: readonly FileFacts[]): Problem[] {
  return facts.flatMap(({ path, text, functions }) => {
    const lines = text.split("\n").length - (text.endsWith("\n") ? 1 : 0);
    const problems: Problem[] = [];
    if (lines > FILE_LINES_MAX) {
      const message =
        `file has ${lines} lines, but the limit is ` + `${FILE_LINES_MAX}; split it by topic`;
      problems.push({ path, line: 1, message });
    }
    for (const long of functions) {
      if (long.lines <= FUNCTION_LINES_MAX) continue;
      const message =
        `function "${long.name}" has ${long.lines} lines, but the limit is ` +
        `${FUNCTION_LINES_MAX}; split it`;
      problems.push({ path, line: long.line, message });
    }
    return problems;
  });
}
