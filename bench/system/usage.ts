// Exit codes and usage errors. A usage error is one line that states the problem and suggests valid
// choices.

import { describeUnknownName, normaliseName, quoteInput } from "../../workloads/nearest.ts";

/** Exit codes, shared by all commands. */
export const Exit = {
  ok: 0,
  /** The verdict is negative: a regression, a violation or a conformance failure. */
  bad: 1,
  /** Nothing was measured, or too little to reach a verdict. */
  inconclusive: 2,
  usage: 64,
  failed: 70,
  /** With `--bisect`: this commit cannot be tested. */
  skipCommit: 125,
  /** With `--bisect`: an error that would recur at every commit. */
  abortBisect: 128,
  interrupted: 130,
} as const;
export type Exit = (typeof Exit)[keyof typeof Exit];

/** Receives non-fatal warnings. */
export interface WarningSink {
  warn(line: string): void;
}

/** Receives the output of a worker process or thread, in chunks that may not be complete lines. */
export type OnOutput = (stream: "stdout" | "stderr", text: string) => void;

/** An error in the user's input; the message is one line. */
export class UsageError extends Error {
  constructor(message: string) {
    super(message);
    this.name = "UsageError";
  }
}

/** Ends a command whose user has stopped the build of its drivers. */
export class InterruptedBuildError extends Error {
  constructor() {
    super("interrupted: the build was stopped; repeat the command to build what is still missing");
    this.name = "InterruptedBuildError";
  }
}

/**
 * Up to this many choices are listed in full. For longer lists, only the closest match is
 * suggested.
 */
const LISTED_MAX = 11;

/** Like `parseExactChoice`, but accepts any letter case. Returns the choice as it is listed. */
export function parseChoice<T extends string>(
  label: string,
  given: string,
  choices: readonly T[],
): T {
  return parseExactChoice(label, normaliseName(given, choices), choices);
}

/**
 * Returns `given` if it is a valid choice. Otherwise throws UsageError, listing all choices or
 * suggesting the closest. Use it for names that users define, whose letter case matters.
 */
export function parseExactChoice<T extends string>(
  label: string,
  given: string,
  choices: readonly T[],
): T {
  if ((choices as readonly string[]).includes(given)) return given as T;
  if (choices.length > 0 && choices.length <= LISTED_MAX) {
    const expected = choices.length === 1 ? choices[0] : `one of ${choices.join(", ")}`;
    throw new UsageError(`unknown ${label} ${quoteInput(given)}; expected ${expected}`);
  }
  throw new UsageError(describeUnknownName(label, given, choices));
}

/** Splits a list "a,b,c"; throws UsageError when it is empty. */
export function parseList(flag: string, text: string): string[] {
  const names = text
    .split(",")
    .map((name) => name.trim())
    .filter((name) => name !== "");
  if (names.length === 0) throw new UsageError(`${flag} requires at least one value`);
  return names;
}

/** Returns the flag of a field or a setting: `--fan-out` for `fanOut`. */
export function toFlag(name: string): string {
  return `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}
