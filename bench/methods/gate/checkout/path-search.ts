// Finds the paths in a shell command or in plain text, without running anything.
//
//  1. The text is split into tokens: single characters, and in a command also variables and `~`
//     (POSIX, "Shell Command Language", 2.2 and 2.6). Quotes only mark the tokens between them.
//  2. A path may begin after any delimiter, also a quoted one, because a word may hold a list, a
//     flag with its value, or the program of another shell.
//  3. It may end before any later delimiter in its word, because a name may contain one.

import os from "node:os";

export type Quote = "" | "'" | '"';

export interface Token {
  /** The position in the text; `end` is exclusive. */
  readonly start: number;
  readonly end: number;
  /** The character; for a variable, its default value. */
  readonly text: string;
  readonly variable?: string;
  readonly quote: Quote;
  /** Whether it ends a word, so that no path continues across it. */
  readonly isSeparator: boolean;
}

const DELIMITER = /^[\s=:,;|&<>(){}[\]"'`#@]$/;
const SHELL_SEPARATOR = /^[\s;|&<>()`]$/;
const VARIABLE = /^\$(?:(\w+)|\{(\w+)(?::?[-=]([^}$]*)|:?\?[^}]*)?\})/;

export function splitPlainText(text: string): Token[] {
  return text.split("").map((char, start) => {
    return { start, end: start + 1, text: char, quote: "", isSeparator: char === "\n" };
  });
}

export function splitShellText(command: string): Token[] {
  const tokens: Token[] = [];
  let quote: Quote = "";
  for (let start = 0, end = 1; start < command.length; start = end++) {
    const char = command[start]!;
    const rest = command.slice(start);
    const isWordStart = quote === "" && /^$|[\s;|&<>(=:]/.test(command[start - 1] ?? "");
    const variable = quote === "'" ? null : VARIABLE.exec(rest);
    const add = (length: number, fields: Partial<Token> & Pick<Token, "text">) => {
      end = start + length;
      tokens.push({ start, end, quote, isSeparator: false, ...fields });
    };
    if (char === quote) quote = "";
    else if (quote === "" && (char === "'" || char === '"')) quote = char;
    else if (variable) {
      add(variable[0].length, { text: variable[3] ?? "", variable: (variable[1] ?? variable[2])! });
    } else if (isWordStart && /^~(?:[/\s;]|$)/.test(rest)) {
      add(1, { text: os.homedir(), variable: "HOME" });
    } else if (char === "#" && quote === "" && /^\s?$/.test(command[start - 1] ?? "")) {
      end = start + rest.split("\n", 1)[0]!.length;
    } else if (rest.startsWith("\\\n") && quote !== "'") end++;
    else if (quote === "" ? char === "\\" : quote === '"' && /^\\["$`\\]/.test(rest)) {
      add(2, { text: rest[1] ?? "" });
    } else add(1, { text: char, isSeparator: quote === "" && SHELL_SEPARATOR.test(char) });
  }
  return tokens;
}

/** Returns the text of tokens. An unknown variable stays, since the command itself may set it. */
export function expandTokens(tokens: readonly Token[], env: NodeJS.ProcessEnv): string {
  return tokens
    .map(({ text, variable }) => (variable ? env[variable] || text || `$${variable}` : text))
    .join("");
}

/** Returns the name and the value if a word of the form NAME=value begins at `first`. */
export function readAssignment(tokens: readonly Token[], first: number, env: NodeJS.ProcessEnv) {
  if (tokens[first - 1]?.isSeparator === false) return undefined;
  let end = first;
  while (tokens[end]?.isSeparator === false) end++;
  const [, name, value] = /^(\w+)=(.*)/s.exec(expandTokens(tokens.slice(first, end), env)) ?? [];
  return name === undefined ? undefined : { name, value };
}

/** Bounds the work for long lists; few names have as many spaces and commas. */
const DELIMITERS_IN_PATH_MAX = 8;

/**
 * Returns the indexes before which a path that begins at `first` may end, in ascending order. The
 * list is empty if no path begins there.
 */
export function listPathEnds(tokens: readonly Token[], first: number): number[] {
  const isDelimiter = (at: number) => {
    const token = tokens[at];
    return token === undefined || (token.variable === undefined && DELIMITER.test(token.text));
  };
  // The value of a short flag may follow it directly, as in -I/usr/include.
  const followsFlag =
    isDelimiter(first - 3) &&
    tokens[first - 2]?.text === "-" &&
    (tokens[first]!.text === "/" || tokens[first]!.variable !== undefined);
  if (isDelimiter(first) || !(isDelimiter(first - 1) || followsFlag)) return [];
  const ends: number[] = [];
  for (let at = first; ends.length <= DELIMITERS_IN_PATH_MAX; at++) {
    if (isDelimiter(at)) ends.push(at);
    if (tokens[at]?.isSeparator ?? true) break;
  }
  return ends;
}

/** Replaces the tokens from `first` to before `end`. */
export interface Replacement {
  readonly first: number;
  readonly end: number;
  /** In a command, this is shell syntax for use outside of quotes. */
  readonly text: string;
}

/** The replacements must be in ascending order. */
export function replaceTokens(
  text: string,
  tokens: readonly Token[],
  replacements: readonly Replacement[],
): string {
  return replacements.reduceRight((result, replacement) => {
    const first = tokens[replacement.first]!;
    const last = tokens[replacement.end - 1]!;
    const inserted = `${first.quote}${replacement.text}${last.quote}`;
    return result.slice(0, first.start) + inserted + result.slice(last.end);
  }, text);
}
