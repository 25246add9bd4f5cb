// Errors for wrong usage: one line with the problem and the nearest valid choice.

import { quoted, unknownName } from "../../workloads/nearest.ts";

/** Exit codes, shared by all verbs. */
export const Exit = {
  ok: 0,
  /** The result is negative: regressed, violated, not conforming. */
  bad: 1,
  /** Nothing was measured, or not enough for a verdict. */
  cannotTell: 2,
  usage: 64,
  failed: 70,
  interrupted: 130,
} as const;
export type Exit = (typeof Exit)[keyof typeof Exit];

/** Receives warnings about things that do not prevent the work. */
export interface WarningSink {
  warn(line: string): void;
}

/** Receives what a worker process or thread writes, in chunks that need not be complete lines. */
export type OnOutput = (stream: "stdout" | "stderr", text: string) => void;

/** An error in the user's input; the message is one line. */
export class UsageError extends Error {
  constructor(message: string) {
    super(message);
    this.name = "UsageError";
  }
}

/** Up to this many choices are listed; of more, only the nearest is named. */
const LISTED_MAX = 9;

/** Returns a valid choice; throws UsageError with all choices, or with the nearest of many. */
export function oneOf<T extends string>(what: string, given: string, choices: readonly T[]): T {
  if ((choices as readonly string[]).includes(given)) return given as T;
  if (choices.length > 0 && choices.length <= LISTED_MAX) {
    const all = choices.length === 1 ? choices[0] : `one of ${choices.join(", ")}`;
    throw new UsageError(`unknown ${what} ${quoted(given)}; it is ${all}`);
  }
  throw new UsageError(unknownName(what, given, choices));
}

/** Splits a list "a,b,c"; throws UsageError when it is empty. */
export function parseList(flag: string, text: string): string[] {
  const names = text
    .split(",")
    .map((name) => name.trim())
    .filter((name) => name !== "");
  if (names.length === 0) throw new UsageError(`${flag} names nothing`);
  return names;
}
