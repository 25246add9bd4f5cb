// Wraps and shortens labels. The page generator and the client script share this code, so that they
// agree on the number of lines.

import type { Bar, ChartSeries } from "../chart-spec.ts";

/** Returns whether a text fits on one line. */
type FitsLine = (text: string) => boolean;

/** Wraps a text at spaces. A word is split only if it is longer than a line. */
export function wrapText(text: string, fits: FitsLine): string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    if (lines.length > 0 && fits(`${lines.at(-1)} ${word}`)) {
      lines.push(`${lines.pop()} ${word}`);
      continue;
    }
    let line = "";
    for (const character of word) {
      if (line !== "" && !fits(line + character)) {
        lines.push(line);
        line = "";
      }
      line += character;
    }
    lines.push(line);
  }
  return lines;
}

export function wrapLabel(label: string, charsMax: number): string[] {
  return wrapText(label, (line) => line.length <= charsMax);
}

/**
 * Replaces the middle of a text with an ellipsis until it fits. The end is kept, because it has the
 * notes in parentheses, such as why a value is unusable.
 */
export function shortenText(text: string, fits: FitsLine): string {
  const characters = [...text];
  let shortened = text;
  for (let kept = characters.length - 1; kept > 1 && !fits(shortened); kept--) {
    const start = characters.slice(0, Math.floor(kept / 2)).join("");
    shortened = `${start}…${characters.slice(-Math.ceil(kept / 2)).join("")}`;
  }
  return shortened;
}

/** Returns the label of a bar, followed by the kind of problem if its value is unusable. */
export function formatBarLabel({ label, problem }: Bar): string {
  return problem === undefined ? label : `${label} (${problem.kind})`;
}

/** Returns a legend label that explains any crosses, since an exported image has no caption. */
export function formatSeriesLabel({ label, problems = {} }: ChartSeries): string {
  const kinds = [...new Set(Object.values(problems).map(({ kind }) => kind))];
  return kinds.length === 0 ? label : `${label} (×: ${kinds.join(", ")})`;
}
