// Converts any error to a BenchError, whose message names fields and options instead of flags.

import type { Result } from "../../reports/model/result.ts";
import { failureOf } from "../run/failure.ts";
import { BenchError } from "./error.ts";

/** @param names those of the fields and options of the call, in camel case */
export function translateError(
  error: unknown,
  names: readonly string[] = [],
  result?: Result,
): BenchError {
  if (error instanceof BenchError) return error;
  const { code, exit, line } = failureOf(error);
  const message = line.replace(/(?<![\w"/-])--([a-z][\w-]*)/g, (flag, name: string) => {
    const field = name.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase());
    return names.includes(field) ? `\`${field}\`` : flag;
  });
  // The command also exits with 70 for any error that comes after it has begun to measure.
  const exitCode = result === undefined ? exit : 70;
  // The stack of a parser would only distract from the mistake in a spec.
  const cause = code === "USAGE" ? undefined : error;
  return new BenchError(message, { code, exitCode, result, cause });
}
