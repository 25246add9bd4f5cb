// Assertions for the conformance cases. They use no test framework, because the suite also runs
// from the command line.

import type { MaybePromise } from "../engine.ts";
import type { EngineError, EngineErrorCode } from "../errors.ts";

/** The engine violated the contract, as the message describes. */
export class ConformanceFailure extends Error {
  constructor(message: string) {
    super(message);
    this.name = "ConformanceFailure";
  }
}

/**
 * The case is inconclusive, because this engine's behaviour cannot be observed from outside. The
 * message gives the reason.
 */
export class InconclusiveError extends Error {
  constructor(message: string) {
    super(message);
    this.name = "InconclusiveError";
  }
}

/**
 * The code of an EngineError; undefined for anything else. It checks the name, not the class, since
 * a user's engine may use another copy of this package.
 */
export function getEngineErrorCode(error: unknown): string | undefined {
  if (!(error instanceof Error) || error.name !== "EngineError") return undefined;
  const { code } = error as { readonly code?: unknown };
  return typeof code === "string" ? code : undefined;
}

/** Throws when `condition` is false. `message` is only called then. */
export function expect(condition: boolean, message: () => string): asserts condition {
  if (!condition) throw new ConformanceFailure(message());
}

/** Expects equal contents; undefined stands for an absent key. */
export function expectBytes(
  actual: Uint8Array | undefined,
  expected: Uint8Array | undefined,
  label: string,
): void {
  expect(
    sameBytes(actual, expected),
    () => `${label}: expected ${formatBytesPreview(expected)}, got ${formatBytesPreview(actual)}`,
  );
}

/** Expects that the call throws, or rejects with, an EngineError of this code. */
export async function expectCode(
  code: EngineErrorCode,
  call: () => MaybePromise<unknown>,
  label: string,
): Promise<EngineError> {
  let error: unknown;
  try {
    await call();
  } catch (caught) {
    error = caught;
  }
  expect(error !== undefined, () => `${label}: expected ${code}, but nothing was thrown`);
  expect(
    getEngineErrorCode(error) === code,
    () => `${label}: expected ${code}, got ${describeError(error)}`,
  );
  return error as EngineError;
}

export function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof ConformanceFailure) return error.message;
  return `${getEngineErrorCode(error) ?? error.name}: ${error.message}`;
}

export function sameBytes(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.length === b.length && Buffer.compare(a, b) === 0;
}

/** Formats the length and the first 24 bytes, in hexadecimal. */
export function formatBytesPreview(bytes: Uint8Array | undefined): string {
  if (bytes === undefined) return "absent";
  let text = "";
  for (let i = 0; i < Math.min(bytes.length, 24); i++)
    text += bytes[i]!.toString(16).padStart(2, "0");
  return `<${bytes.length} bytes ${text}${bytes.length > 24 ? "..." : ""}>`;
}
