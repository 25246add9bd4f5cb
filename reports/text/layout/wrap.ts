// Breaks prose into lines for the terminal. People search the output for phrases and copy its
// commands, so a line ends between sentences or clauses if it can, and never inside backticks or a
// short parenthesis.

import { toSingleLine } from "./plain-text.ts";
import { PLAIN_WIDTH, type TextLine, withStyle } from "./table.ts";

/** The places before which a line may end, best first. */
const BREAKS = [/(?<=\.) /g, /(?<=;) /g, /(?<=:) /g, /(?<=,) /g, / (?![%\d])/g];

/** A better break is not worth a line that is shorter than this share of the width. */
const FILL_MIN = 0.3;

/** @param indent begins every line but the first */
export function wrapText(text: string, width: number, indent = ""): string[] {
  const lines: string[] = [];
  let rest = toSingleLine(text);
  while (rest.length > width) {
    const at = findBreak(rest, width, indent.length);
    if (at === undefined) break;
    lines.push(rest.slice(0, at));
    rest = indent + rest.slice(at + 1);
  }
  return [...lines, rest];
}

function findBreak(text: string, width: number, start: number): number | undefined {
  const masked = text.replace(/`[^`]*`|\([^()]{1,30}\)/g, (part) => "_".repeat(part.length));
  const places = BREAKS.map((pattern) => {
    return [...masked.matchAll(pattern)].map(({ index }) => index).filter((at) => at > start);
  });
  const fitting = places.flatMap((all) => all.findLast((at) => at <= width) ?? []);
  return fitting.find((at) => at >= FILL_MIN * width) ?? fitting.at(-1) ?? places.at(-1)![0];
}

/** Joins the parts with " · ", and breaks lines only between them. */
export function wrapParts(parts: readonly string[], width: number): string[] {
  const lines: string[] = [];
  for (const text of parts.map(toSingleLine)) {
    const fits = lines.length > 0 && `${lines.at(-1)} · ${text}`.length <= width;
    lines.push(fits ? `${lines.pop()} · ${text}` : text);
  }
  return lines;
}

/** Formats a bold title, which its conditions follow on the same line. */
export function formatTitle(title: string, parts: readonly string[], width: number): TextLine[] {
  const [first, ...rest] = wrapParts([title, ...parts], width);
  const { length } = toSingleLine(title);
  return [
    [{ text: first!.slice(0, length), style: "bold" }, { text: first!.slice(length) }],
    ...rest,
  ];
}

/** Formats the sentences of an answer, each on lines of its own, and the first in bold. */
export function formatAnswerLines(sentences: readonly string[], width = PLAIN_WIDTH): TextLine[] {
  return sentences.flatMap((sentence, i) => {
    const lines = wrapText(sentence, width, "  ");
    return i === 0 ? lines.map((line) => withStyle("bold", line)) : lines;
  });
}

/** Splits an answer that is stored as one text. The engine `fjall@.` does not end a sentence. */
export function splitSentences(text: string): string[] {
  return text.split(/(?<=\.)(?<!@\.) /);
}
