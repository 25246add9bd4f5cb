// Finds the steps of a shell command, which `&&`, `;` and line feeds separate (POSIX, "Shell
// Command Language", 2.9.3). `true &&` before a step does not change when it runs.

import { spawnSync } from "node:child_process";
import { type Quote, splitShellText } from "../../../methods/gate/checkout/path-search.ts";

/** The position of a step in its command; `end` is exclusive. */
export interface CommandStep {
  readonly start: number;
  readonly end: number;
  /** The quote that is open at the start, if the step is in the argument of `sh -c`. */
  readonly quote: Quote;
}

const LEADING_WORDS = /^(?:\s*(?:then|else|elif|do)\s)*\s*/;
/** No command can stand before these words, which end a compound command. */
const CLOSING_WORD = /^(?:(?:fi|done|esac)\b|[})])/;

/** Includes the steps of `sh -c '...'`. Returns none for a command with a here-document. */
export function listCommandSteps(command: string): CommandStep[] {
  if (command.includes("<<")) return [];
  const tokens = splitShellText(command);
  const steps: CommandStep[] = [];
  let start = 0;
  let wordStart = 0;
  let quote: Quote = "";
  for (let index = 0; index <= tokens.length; index++) {
    const token = tokens[index];
    const at = token?.start ?? command.length;
    const separator = /^(?:&&|[;\n]|$)/.exec(command.slice(at, at + 2))?.[0];
    const isSyntax =
      !token || token.isSeparator || /sh +-\w*c +$/.test(command.slice(0, wordStart));
    if (token?.isSeparator) wordStart = token.end;
    if (separator === undefined || !isSyntax || at < start) continue;
    // Only closing quotes and a comment lie between two tokens.
    const comment = command.indexOf("#", tokens[index - 1]?.end);
    const end = comment >= 0 && comment < at ? comment : at;
    // A line may also continue a pipeline or a list.
    if (separator === "\n" && /\|\s*$/.test(command.slice(start, end))) continue;
    start += LEADING_WORDS.exec(command.slice(start, at + 1))![0].length;
    if (start < end && !CLOSING_WORD.test(command.slice(start, end)))
      steps.push({ start, end, quote });
    [start, quote] = [at + separator.length, token?.quote ?? ""];
  }
  return steps;
}

/**
 * Returns the rest of a command from the step `first` on, up to the end of the loop, branch or
 * subshell that contains it. Returns undefined if that does not include the step `last`.
 *
 * @param onSuccess a command that runs if `last` succeeds
 */
export function extractSteps(
  command: string,
  [first, last]: readonly [CommandStep, CommandStep],
  onSuccess: string,
): string | undefined {
  const before = (first.quote && `eval ${first.quote}`) + command.slice(first.start, last.start);
  const ends = [...command.matchAll(/[;\n)]|$/g)].filter(({ index }) => index > last.start);
  const scripts = ends.reverse().map(({ index: end }) => {
    const step = command.slice(last.start, Math.min(end, last.end)).replace(/^exec /, "");
    return `${before}${step} && ${onSuccess} ${command.slice(last.end, end)}`;
  });
  return scripts.find((script) => spawnSync("sh", ["-nc", script]).status === 0);
}
