// Recognises the files to which `--summary` may append. They hold the user's own text, so no header
// identifies them. Settings and source code look like Markdown where they have `#` comments, so
// content counts only if all of it is Markdown or prose, and the name allows that.

import fs from "node:fs";
import path from "node:path";
import type { FileKind } from "./file-kinds.ts";
import { isSameFile } from "./outputs.ts";

const MARKDOWN_NAME = /\.(?:mdx?|markdown|mdown|mkd)$/i;
const TEXT_NAME = /\.(?:txt|log)$/i;
/** A name without an extension, or one from `mktemp`. */
const NEUTRAL_NAME = /^(?:[^.]+|tmp\.\w{6,})$/;
/** The summary of every release begins with the icon of its verdict. */
const OWN_HEADING = /### \p{Extended_Pictographic}/u;
/** A bot finds its own comment on a pull request by such a mark. */
const COMMENT_LINE = /^<!--.*-->$/gm;
const FENCED_CODE = /^```[\s\S]*?^```/gm;
/** A heading, an item of a list, a quotation, or a row of a table. */
const MARKUP_LINE = /^(?:#{1,6}|[-*>]|\d+\.) .*|^\|.*/gm;
const TRACE_LINE = /^(?:get|set|put|del|delete|read|write|insert|update|scan) \S+(?: \S+)?$/i;
const WORD = /^["'(]?\p{L}[\p{L}'’-]*["')]?[.,:;!?]*$/u;

/** @param isBenchmarkOutput whether a text comes from another tool, and only looks like prose */
export function createSummaryKind(isBenchmarkOutput?: (text: string) => boolean): FileKind {
  return {
    name: "Markdown, or prose in a .txt or .log file",
    matches(start, file) {
      const stepSummary = process.env.GITHUB_STEP_SUMMARY;
      if (stepSummary && isSameFile(file, stepSummary)) return true;
      const name = path.basename(fs.realpathSync(file));
      if (start.includes("\0")) return false;
      // The text before our first summary decides, so a file that was accepted once stays accepted.
      const text = start.split(OWN_HEADING, 1)[0]!.replace(COMMENT_LINE, "").trimStart();
      if (text === "" || MARKDOWN_NAME.test(name)) return true;
      const body = text.replace(FENCED_CODE, "").replace(MARKUP_LINE, "");
      if (TEXT_NAME.test(name)) return isProse(body) && !isBenchmarkOutput?.(text);
      return NEUTRAL_NAME.test(name) && /^(?:#{1,6} |\|)/.test(text) && hasOnlySentences(body);
    },
  };
}

function hasOnlySentences(text: string): boolean {
  return splitText(text, /\n\s*\n/).every((part) => isProse(part) && /\S[.!?:]$/.test(part));
}

/** Whether most lines consist mainly of words. */
function isProse(text: string): boolean {
  const lines = splitText(text, /\n/);
  const proseLines = lines.filter((line) => {
    const tokens = line.replace(/\s#\s.*/, "").split(/\s+/);
    const wordCount = tokens.filter((token) => WORD.test(token)).length;
    return wordCount >= Math.max(2, tokens.length / 2) && !TRACE_LINE.test(line);
  });
  return lines.length === 0 || proseLines.length > lines.length / 2;
}

function splitText(text: string, separator: RegExp): string[] {
  return text.split(separator).flatMap((part) => part.trim() || []);
}
