// Wraps bar labels. The page generator and the client script share this code, so that they agree on
// the number of lines.

import type { Bar } from "../chart-spec.ts";

/** Wraps a label at spaces. A word is split only if it is longer than a line. */
export function wrapLabel(label: string, charsMax: number): string[] {
  const lines: string[] = [];
  for (const word of label.split(" ")) {
    const line = lines[lines.length - 1];
    if (line !== undefined && line.length + 1 + word.length <= charsMax) {
      lines[lines.length - 1] = `${line} ${word}`;
      continue;
    }
    for (let offset = 0; offset === 0 || offset < word.length; offset += charsMax) {
      lines.push(word.slice(offset, offset + charsMax));
    }
  }
  return lines;
}

/** Returns the label of a bar, followed by the kind of problem if its value is unusable. */
export function formatBarLabel({ label, problem }: Bar): string {
  return problem === undefined ? label : `${label} (${problem.kind})`;
}
