// Makes a shell command report the failures inside its pipelines. A pipeline has the status of its
// last command (POSIX, Shell Command Language, 2.9.2), so `cargo bench | tee log` succeeds after a
// panic. The option `pipefail` would change that, but dash lacks it, and it would also fail
// `yes | bench`.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { quoteShellArg } from "../../../reports/text/format.ts";

export interface PipelineFailure {
  /** The command that failed. */
  readonly text: string;
  readonly code: number;
  /** Whether it is in the last pipeline, whose status is that of the entire command. */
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
/** These commands answer a question with the status 1. */
const PREDICATE = /^(?:[efz]?grep|rg|diff|cmp)\s/;
/** A command before `head` may report the closed pipe as an error of its own. */
const EARLY_READER = /^\|\s*head\b/;

/**
 * Leaves a command that it does not understand as it is.
 *
 * @param statusFile a file that does not exist yet, and that the command may create
 */
export function watchPipelines(command: string, statusFile: string): WatchedCommand {
  const stages = findStages(command).filter(({ end }) => !EARLY_READER.test(command.slice(end)));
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
        const [text, code] = [command.slice(start, end).trim(), Number(status)];
        const isExpected = code === SIGPIPE_CODE || (code === 1 && PREDICATE.test(text));
        return code === 0 || isExpected ? [] : { text, code, isLast };
      });
    },
  };
}

const QUOTED = /'[^']*'|"(?:[^"\\]|\\[\s\S])*"|`[^`]*`|\\[\s\S]/.source;
/** A word includes redirections. */
const WORD = `(?:${QUOTED}|${/\$\{[^}]*\}|[<>]&|>\||[^\s|&;()'"`]/.source})+`;
/** Matches blanks, a comment, an operator, or a word. */
const TOKEN = new RegExp(`${/(?:[ \t]|\\\n)+|#.*|&&|\|\||[|&;\n()]/.source}|${WORD}`, "y");
const SEPARATORS = ["&&", "||", "&", ";", "\n"];
const OPENING_WORDS = ["{", "if", "for", "while", "until"];
const CLOSING_WORDS = ["}", "fi", "done"];
/** A command follows each of these reserved words. */
const LEADING_WORDS = ["then", "else", "elif", "do", "!"];

/** Returns no stages for a command with `case`, a function or a here-document. */
function findStages(command: string): Stage[] {
  const stages: Stage[] = [];
  /** For each open compound command, where the command that contains it began. */
  const outer: { readonly start: number; readonly isSubstitution: boolean }[] = [];
  let start: number | undefined;
  let isAfterPipe = false;
  for (let at = 0; at < command.length; at = TOKEN.lastIndex) {
    TOKEN.lastIndex = at;
    const token = TOKEN.exec(command)?.[0];
    if (token === undefined || token.includes("<<")) return [];
    const reserved = start === undefined ? token : "";
    if (reserved === "case") return [];
    if (/^(?:[ \t#]|\\\n)/.test(token) || LEADING_WORDS.includes(reserved)) continue;
    if (SEPARATORS.includes(token)) start = undefined;
    else if (token === "|") {
      if (start === undefined) return [];
      // A substitution, as in `bench $(ls | wc -l)`, only computes an argument.
      if (!outer.some(({ isSubstitution }) => isSubstitution))
        stages.push({ start, end: at, isLast: true });
      [start, isAfterPipe] = [undefined, true];
    } else if (token === ")" || CLOSING_WORDS.includes(reserved)) {
      start = outer.pop()?.start;
      if (start === undefined) return [];
    } else {
      const beginsPipeline = start === undefined && !isAfterPipe && outer.length === 0;
      if (beginsPipeline) for (const stage of stages) stage.isLast = false;
      start ??= at;
      isAfterPipe = false;
      if (token !== "(" && !OPENING_WORDS.includes(reserved)) continue;
      outer.push({ start, isSubstitution: command[at - 1] === "$" });
      start = undefined;
    }
  }
  return outer.length === 0 ? stages : [];
}
