// Makes a shell command report the failures inside its pipelines. A pipeline has the status of its
// last command (POSIX, Shell Command Language, 2.9.2), so `cargo bench | tee log` succeeds after a
// panic. The option `pipefail` would change that, but dash lacks it, and it would also fail
// `yes | bench`.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { quoteShellArg } from "../../../../reports/format.ts";

export interface PipelineFailure {
  /** The position of the command among those that are watched. A filter does not change it. */
  readonly index: number;
  /** The command that failed. */
  readonly text: string;
  readonly code: number;
  /** Whether its pipeline decides the status of the command: only `&&` may follow it. */
  readonly isLast: boolean;
}

export interface WatchedCommand {
  readonly command: string;
  /** Returns the failures of the run that has ended. */
  readFailures(): PipelineFailure[];
}

/** A command whose output goes into a pipe. */
interface Stage {
  readonly start: number;
  readonly end: number;
  isLast: boolean;
}

/** The status of a command that wrote to a pipe whose reader had seen enough. */
const SIGPIPE_CODE = 141;
/** These programs measure nothing, and fail when they merely find nothing. */
const UTILITIES = "[efz]?grep|rg|diff|cmp|ls|cat|find|pgrep|pidof|ps|lsof|which|command -v|du|rm";
const UTILITY = new RegExp(`^(?:\\w+=\\S* +)*(?:\\S*/)?(?:${UTILITIES})(?:\\s|$)`);
/** A command before `head` may report the closed pipe as an error of its own, with code 1. */
const EARLY_READER = /^\|\s*head\b/;

/**
 * Leaves a command that it does not understand as it is.
 *
 * @param statusFile a file that does not exist yet, and that the command may create
 */
export function watchPipelines(command: string, statusFile: string): WatchedCommand {
  const stages = findStages(command).filter(
    ({ start, end }) => !UTILITY.test(command.slice(start, end)),
  );
  // The trap also runs after `set -e`, and the inner subshell leaves the stage its own traps.
  const insertions = stages.flatMap(({ start, end }, index) => {
    const record = quoteShellArg(`echo ${index} $? >>${quoteShellArg(statusFile)}`);
    return [
      { at: start, text: ` ( trap ${record} EXIT; ( ` },
      { at: end, text: " ) ) " },
    ];
  });
  const watched = insertions
    .sort((a, b) => b.at - a.at)
    .reduce((text, { at, text: added }) => text.slice(0, at) + added + text.slice(at), command);
  const isValid = stages.length > 0 && spawnSync("sh", ["-nc", watched]).status === 0;
  return {
    command: isValid ? watched : command,
    readFailures() {
      const lines = fs.existsSync(statusFile) ? fs.readFileSync(statusFile, "utf8") : "";
      return [...lines.matchAll(/^(\d+) (\d+)$/gm)].flatMap(([, index, status]) => {
        const { start, end, isLast } = stages[Number(index)]!;
        const text = command.slice(start, end).trim();
        const code = Number(status);
        const isExpected =
          code === SIGPIPE_CODE || (code === 1 && EARLY_READER.test(command.slice(end)));
        return code === 0 || isExpected ? [] : { index: Number(index), text, code, isLast };
      });
    },
  };
}

const QUOTED = /'[^']*'|"(?:[^"\\]|\\[\s\S])*"|`[^`]*`|\\[\s\S]/.source;
/** A word includes redirections. */
const WORD = `(?:${QUOTED}|${/\$\{[^}]*\}|[<>]&|>\||[^\s|&;()'"`]/.source})+`;
/** Matches blanks, a comment, an operator, or a word. */
const TOKEN = new RegExp(`${/(?:[ \t]|\\\n)+|#.*|\(\s*\)|&&|\|\||[|&;\n()]/.source}|${WORD}`, "y");
const SEPARATORS = ["&&", "||", "&", ";", "\n"];
const OPENING_WORDS = ["{", "if", "for", "while", "until"];
const CLOSING_WORDS = ["}", "fi", "done"];
/** A command follows each of these reserved words. */
const LEADING_WORDS = ["then", "else", "elif", "do", "!"];

/** Returns no stages for a command with `case` or a here-document. */
function findStages(command: string): Stage[] {
  const stages: Stage[] = [];
  /** For each open compound command, where the command that contains it began. */
  const outer: { readonly start: number; readonly isSubstitution: boolean }[] = [];
  const isInSubstitution = () => outer.some(({ isSubstitution }) => isSubstitution);
  let start: number | undefined;
  /** Whether the next command continues a pipeline, or a list with `&&`. */
  let isContinued = false;
  for (let at = 0; at < command.length; at = TOKEN.lastIndex) {
    TOKEN.lastIndex = at;
    const token = TOKEN.exec(command)?.[0];
    if (token === undefined || token.includes("<<")) return [];
    const reserved = start === undefined ? token : "";
    if (reserved === "case") return [];
    if (/^(?:[ \t#]|\\\n)/.test(token) || LEADING_WORDS.includes(reserved)) continue;
    // The body of a function follows its empty parentheses.
    if (SEPARATORS.includes(token) || /^\(\s*\)$/.test(token)) {
      start = undefined;
      isContinued ||= token === "&&";
    } else if (token === "|") {
      if (start === undefined) return [];
      // A substitution, as in `bench $(ls | wc -l)`, only computes an argument.
      if (!isInSubstitution()) stages.push({ start, end: at, isLast: true });
      [start, isContinued] = [undefined, true];
    } else if (token === ")" || CLOSING_WORDS.includes(reserved)) {
      start = outer.pop()?.start;
      if (start === undefined) return [];
    } else {
      const beginsList = start === undefined && !isContinued && !isInSubstitution();
      if (beginsList) for (const stage of stages) stage.isLast = false;
      start ??= at;
      isContinued = false;
      if (token !== "(" && !OPENING_WORDS.includes(reserved)) continue;
      outer.push({ start, isSubstitution: command[at - 1] === "$" });
      start = undefined;
    }
  }
  return outer.length === 0 ? stages : [];
}
