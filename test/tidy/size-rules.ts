// Limits on the length of files and functions, which keep each focused on one topic or step.
// Biome's rules on length are weaker: they miss the lines of some comments, of templates and of
// parameters. They also cannot exempt `describe`.

import type { SourceFileInfo } from "./file-info.ts";
import type { Problem } from "./problem.ts";

const FILE_LINES_MAX = 600;
const FUNCTION_LINES_MAX = 70;

export function checkSizes(files: readonly SourceFileInfo[]): Problem[] {
  return files.flatMap(({ path, text, functions }) => {
    const lines = text.split("\n").length - (text.endsWith("\n") ? 1 : 0);
    const problems: Problem[] = [];
    if (lines > FILE_LINES_MAX) {
      const message =
        `file has ${lines} lines, but the limit is ` + `${FILE_LINES_MAX}; split it by topic`;
      problems.push({ path, line: 1, message });
    }
    for (const func of functions) {
      if (func.lines <= FUNCTION_LINES_MAX) continue;
      const message =
        `function "${func.name}" has ${func.lines} lines, but the limit is ` +
        `${FUNCTION_LINES_MAX}; split it`;
      problems.push({ path, line: func.line, message });
    }
    return problems;
  });
}
