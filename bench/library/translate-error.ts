// Converts any error to a BenchError, whose message names fields and options instead of flags.

import type { Result } from "../../reports/model/result.ts";
import { toFailure } from "../run/failure.ts";
import { BenchError } from "./error.ts";

/** @param names the camel-case names of the call's spec fields and options */
export function translateError(
  error: unknown,
  names: readonly string[] = [],
  result?: Result,
): BenchError {
  if (error instanceof BenchError) return error;
  const { code, exit, line } = toFailure(error);
  // The flags of a suggested command stay as they are.
  const flags = /`ringbench [^`]*`|(?<![\w"/-])--([a-z][\w-]*)/g;
  const message = line.replace(flags, (flag, name = "") => {
    const field = name.replace(/-(\w)/g, (_: string, letter: string) => letter.toUpperCase());
    return names.includes(field) ? `\`${field}\`` : flag;
  });
  // Like the command, use exit code 70 for any error that occurs after measuring has started.
  const exitCode = result === undefined ? exit : 70;
  // The parser's stack trace would only distract from the error in the spec.
  const cause = code === "USAGE" ? undefined : error;
  return new BenchError(message, { code, exitCode, result, cause });
}
