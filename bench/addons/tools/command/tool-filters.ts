// Adds flags of its own tool to a benchmark command, mainly to run only some of its benchmarks.

import type { Format } from "../../../../reports/addons/tools/formats.ts";
import { quoteShellArg } from "../../../../reports/format.ts";

export interface FilteredCommand {
  readonly command: string;
  /** A regular expression for scripts that select their benchmarks themselves. */
  readonly pattern: string;
}

interface ToolFilter {
  readonly format: Format;
  /** Matches a simple command that runs the tool, and that accepts more arguments at its end. */
  readonly invocation: RegExp;
  listArgs(names: readonly string[], simpleCommand: string): string[];
}

const JMH_INVOCATION = /(?:^|[\s/])java\s.*\s-rf\s/;

const FILTERS: readonly ToolFilter[] = [
  {
    // Flags may follow the packages, and the last one wins, but not after -args (`go help test`).
    // A call without -bench runs only tests, perhaps with -race, and must stay that way.
    format: "go",
    invocation: /(?:^|[\s/])go\s+test(?=.*\s--?bench[\s=])(?!.*-args\b)/,
    listArgs: (names) => ["-bench", createGoPattern(names)],
  },
  {
    format: "go",
    invocation: /\s-test\.bench\b/,
    listArgs: (names) => ["-test.bench", createGoPattern(names)],
  },
  // Criterion takes a regular expression (its book, "Command-Line Options"), and so does divan.
  ...(["criterion", "divan"] as const).map(
    (format): ToolFilter => ({
      format,
      invocation: /(?:^|[\s/])cargo\s+(?:\+\S+\s+)?(?:bench|criterion)(?:\s|$)/,
      listArgs: (names, command) => [
        ...(/\s--(?:\s|$)/.test(command) ? [] : ["--"]),
        createPattern(names),
      ],
    }),
  ),
  {
    format: "vitest",
    invocation: /(?:^|[\s/])vitest\s+bench(?:\s|$)/,
    listArgs: (names) => ["-t", createPattern(names)],
  },
  {
    // The last flag wins.
    format: "google-benchmark",
    invocation: /\s--benchmark_(?:format|out)=/,
    listArgs: (names) => [`--benchmark_filter=${createPosixPattern(names)}`],
  },
  {
    // A second pattern would add to those of the command, so all other benchmarks are excluded.
    format: "jmh",
    invocation: JMH_INVOCATION,
    listArgs: (names) => ["-e", `^(?!${createPattern(names)})`],
  },
];

/** Linux limits one argument to 128 KiB (MAX_ARG_STRLEN), and the whole command is one. */
const COMMAND_BYTES_MAX = 100_000;

/**
 * Appends the tool's filter wherever the shell command visibly runs that tool. Returns undefined if
 * a command line cannot hold the names.
 *
 * @param names as the tool's filter matches them
 */
export function filterCommand(
  command: string,
  format: Format,
  names: readonly string[],
): FilteredCommand | undefined {
  const filtered = splitCommand(command).map(({ text, unquoted }) => {
    const filter = FILTERS.find((tool) => tool.format === format && tool.invocation.test(unquoted));
    const args = filter?.listArgs(names, unquoted).map(quoteShellArg);
    return args === undefined ? text : `${text} ${args.join(" ")} `;
  });
  const result = { command: filtered.join(""), pattern: createPattern(names) };
  const fits = Object.values(result).every(
    (text) => Buffer.byteLength(text) < COMMAND_BYTES_MAX && !text.includes("\0"),
  );
  return fits ? result : undefined;
}

/**
 * Adds `-foe true`, because JMH otherwise omits a benchmark that throws, and succeeds. A command
 * that has the flag stays as it is, because the user has decided.
 */
export function addFailOnError(command: string): string {
  const parts = splitCommand(command).map(({ text, unquoted }) => {
    const lacksFlag = JMH_INVOCATION.test(unquoted) && !/\s--?foe\b/.test(unquoted);
    return lacksFlag ? `${text} -foe true ` : text;
  });
  return parts.join("");
}

interface CommandPart {
  readonly text: string;
  /** The text with its quoted parts replaced by as many underscores. */
  readonly unquoted: string;
}

/**
 * Splits a shell command into simple commands and the operators between them. A command with
 * comments, substitutions or here-documents is not understood, so no tool is found in it.
 */
function splitCommand(command: string): CommandPart[] {
  const quoted = /'[^']*'|"(?:[^"\\]|\\[\s\S])*"|\\[\s\S]/g;
  const masked = command.replace(quoted, (text) => "_".repeat(text.length));
  if (/[#`()]|<</.test(masked)) return [{ text: command, unquoted: "" }];
  let end = 0;
  return masked.split(/([|;\n]|(?<![<>])&)/).map((unquoted) => {
    end += unquoted.length;
    return { text: command.slice(end - unquoted.length, end), unquoted };
  });
}

/** Only these characters are escaped, so that Go, Rust and JavaScript all accept the result. */
function escapePattern(text: string): string {
  return text.replace(/[\\.+*?()|[\]{}^$]/g, "\\$&");
}

/** Criterion cuts a name after 100 bytes, or before the character there (src/report.rs). */
const SHORTENED_NAME_BYTES_MIN = 97;

function createPattern(names: readonly string[]): string {
  const patterns = names.map((name) => {
    const mayBeShortened = Buffer.byteLength(name) >= SHORTENED_NAME_BYTES_MIN;
    return `${escapePattern(name)}${mayBeShortened ? ".*" : ""}`;
  });
  return `^(?:${patterns.join("|")})$`;
}

/**
 * Google Benchmark takes a POSIX extended expression (src/re.h). All its groups capture, and a
 * closing bracket or brace must not be escaped.
 */
function createPosixPattern(names: readonly string[]): string {
  return createPattern(names)
    .replace("(?:", "(")
    .replace(/\\([\]}])|\\./g, (escaped, bracket?: string) => bracket ?? escaped);
}

/**
 * Go splits a pattern at `|`, and then at `/` into one expression per level of sub-benchmarks
 * (splitRegexp in src/testing/match.go). It prints GOMAXPROCS after a name unless that is 1, so a
 * final number may or may not be part of the name.
 */
function createGoPattern(names: readonly string[]): string {
  const patterns = names.map((name) => {
    const levels = escapePattern(name).replace(/-\d+$/, "($&)?").split("/");
    return levels.map((level) => `^${level}$`).join("/");
  });
  return patterns.join("|");
}
