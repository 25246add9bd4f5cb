// Finds the position of an error in a user's module, from the output of Node.
//
// Steps:
//  1. For compile and link errors, Node may print the position before the error:
//     `file:///mine.ts:2`, the source line, possibly with preceding lines, and a caret under the
//     column.
//  2. For thrown errors, the position is the first stack frame outside of Node.

import path from "node:path";
import { fileURLToPath } from "node:url";

/**
 * A stack frame in this folder belongs to ringbench's code that called the module, not to the
 * module.
 */
const OWN_FOLDER = path.dirname(fileURLToPath(import.meta.url)) + path.sep;

/** The timeout for the child process that compiles the module. */
const COMPILE_MS_MAX = 60_000;

/** Returns `file:line:column`, counted from 1; undefined when the error has no position. */
export function findErrorPosition(error: unknown): string | undefined {
  const [first] = listStackPositions(error);
  const inFrames = first?.startsWith(OWN_FOLDER) ? undefined : first;
  return parsePositionHeader(getStack(error)) ?? inFrames;
}

/**
 * Adds the position of a syntax error to its stack. Node does this itself for TypeScript and
 * CommonJS. For other modules it prints the position only when the error ends the process, so this
 * function imports the module in a child process. None of the module's code runs, because
 * compilation fails first.
 */
export async function addSyntaxErrorPosition(error: unknown, url: string): Promise<void> {
  if (!(error instanceof SyntaxError) || findErrorPosition(error) !== undefined) return;
  const { spawnSync } = await import("node:child_process");
  const { stderr } = spawnSync(process.execPath, ["-e", `import(${JSON.stringify(url)})`], {
    encoding: "utf8",
    stdio: ["ignore", "ignore", "pipe"],
    timeout: COMPILE_MS_MAX,
  });
  if (stderr.includes(error.message)) error.stack = stderr;
}

function parsePositionHeader(text: string): string | undefined {
  const start = /^(file:\/\/.+|\/.+|[A-Za-z]:\\.+):(\d+)\n(?:.*\n){1,3}?([ \t]*)\^/;
  const [, file, line, indent] = start.exec(text) ?? [];
  return file === undefined ? undefined : `${toFilePath(file)}:${line}:${indent!.length + 1}`;
}

/** Returns `file:line:column` for each stack frame outside of Node, innermost first. */
export function listStackPositions(error: unknown): string[] {
  const frame = /^\s+at (?:async )?(?:.* \()?(file:\/\/.+|\/.+|[A-Za-z]:\\.+):(\d+):(\d+)\)?$/;
  return getStack(error)
    .split("\n")
    .flatMap((text) => {
      const [, file, line, column] = frame.exec(text) ?? [];
      return file === undefined ? [] : `${toFilePath(file)}:${line}:${column}`;
    });
}

function getStack(error: unknown): string {
  return error instanceof Error ? (error.stack ?? "") : "";
}

function toFilePath(file: string): string {
  return file.startsWith("file:") ? fileURLToPath(file) : file;
}
