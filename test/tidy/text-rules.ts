// Rules on the text of a file, in any language.

import type { Problem } from "./problem.ts";

const COLUMNS_MAX = 100;

interface LineRule {
  readonly pattern: RegExp;
  readonly message: string;
  /** Matches the paths of files that are exempt from the rule. */
  readonly except?: RegExp;
  /** Matches the paths of the files that the rule is about. Default: all. */
  readonly only?: RegExp;
}

// The patterns are written so that they do not match their own source.
const LINE_RULES: readonly LineRule[] = [
  {
    pattern: /\b(?:FIXM[E]|TOD[O]|XX[X])\b/,
    message: "marker of unfinished work; finish the work, or open an issue",
  },
  {
    pattern: /\t/,
    message: "tab character; indent with two spaces, and write \\t in strings",
    // gofmt indents with tabs.
    except: /\.go$|\/go\.mod$/,
  },
  { pattern: /[ \t\r]+$/, message: "trailing whitespace; remove it" },
  {
    // biome-ignore lint/suspicious/noControlCharactersInRegex: it is what the rule looks for.
    pattern: /[\u0000-\u0008\u000b-\u001f\u007f\u0080-\u009f\u200b-\u200f\u2028-\u202e\ufeff]/,
    message: "control or invisible character; write it as an escape sequence",
  },
  {
    pattern: /(?<![\w.$}])\/(?:work|root|home)\/|\b[A-Z]:\\Users\\/,
    message: "machine-specific path; get it from an argument, RINGBENCH_VECTORS or os.tmpdir()",
  },
  {
    pattern: /https?:\/\/(?:[\w-]+\.)*(?:registry|npm|artifactory|nexus|verdaccio)\.[\w.-]+/i,
    message: "package registry host; set it in npm's configuration, not in the repository",
  },
  {
    pattern: /"resolved": "https?:/,
    message: "URL in the lock file; run npm with omit-lockfile-registry-resolved=true",
  },
  {
    pattern: /(?<!typeof )\btarget\)? [=!]== "|\btargets\.includes\("/,
    message: "comparison with the name of a target; ask a question of bench/targets.ts",
    // Reports and publishing read stored rows, whose target is data.
    except: /^(?!bench\/)|^bench\/addons\/publish\//,
  },
  {
    pattern: /\b(?:earl(?:y|ier)|old(?:er)?|former) releases?\b/i,
    message: "a rule for old results; put it into reports/stored/upgrade.ts",
    only: /^reports\/(?:analysis|files|page|text)\//,
    // No upgrade can make unlike rows comparable, or replace the values behind a stored verdict.
    except: /\/(?:revisions|unlike-rows|stored-means)\.ts$/,
  },
];

/** Applies the line rules, and checks that the file ends with a newline. */
export function checkText(path: string, text: string): Problem[] {
  const problems: Problem[] = [];
  const lines = text.split("\n");
  if (text !== "" && lines.at(-1) !== "") {
    problems.push({ path, line: lines.length, message: "missing newline at end of file; add one" });
  }
  lines.forEach((line, index) => {
    for (const { pattern, message, except, only } of LINE_RULES) {
      if (pattern.test(line) && !except?.test(path) && only?.test(path) !== false)
        problems.push({ path, line: index + 1, message });
    }
  });
  return problems;
}

/** Checks line lengths in characters, not UTF-16 code units. A line with a URL may be longer. */
export function checkLineLength(path: string, text: string): Problem[] {
  const problems: Problem[] = [];
  text.split("\n").forEach((line, index) => {
    const columns = [...line].length;
    if (columns <= COLUMNS_MAX || line.includes("://")) return;
    const message = `line has ${columns} columns, but the limit is ${COLUMNS_MAX}; break it`;
    problems.push({ path, line: index + 1, message });
  });
  return problems;
}

const PROGRESS_DISPLAY = "bench/cli/terminal/progress-display.ts";
/**
 * Matches an escape sequence other than a colour, or a write that begins with a carriage return.
 */
const CURSOR_MOVEMENT = /\\(?:x1b|u001b|u\{1b\})\[(?![\d;]*m)|write\(["`]\\r(?!\\n)/i;

/**
 * Checks that only the progress display moves the cursor, so that two displays can never overwrite
 * each other.
 */
export function checkCursorMovements(path: string, text: string): Problem[] {
  if (path === PROGRESS_DISPLAY || path.startsWith("test/")) return [];
  const advice = `use ${PROGRESS_DISPLAY} to show progress`;
  const message = `cursor movement outside the progress display; ${advice}`;
  return text
    .split("\n")
    .flatMap((line, index) =>
      CURSOR_MOVEMENT.test(line) ? [{ path, line: index + 1, message }] : [],
    );
}
