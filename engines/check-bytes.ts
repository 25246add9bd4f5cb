// Rejects keys and values that are not bytes. A JavaScript caller may pass a string, because the
// `level` package and Map accept strings, and copying a string into a Uint8Array silently stores
// zeros.

import { types } from "node:util";
import type { Batch, ScanOptions } from "./engine.ts";
import { EngineError } from "./errors.ts";

/** `instanceof` is the fast path; it fails for arrays of another realm, as in Jest's sandbox. */
export function isBytes(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array || types.isUint8Array(value);
}

function describeType(value: unknown): string {
  return typeof value === "object" ? (value?.constructor?.name ?? "null") : typeof value;
}

/** Describes the type that was passed instead of bytes, and how to convert it. */
export function describeNotBytes(name: string, value: unknown): string {
  const type = describeType(value);
  return `the ${name} must be a Uint8Array, not ${type}; convert text with Buffer.from(text)`;
}

/** Throws ENGINE_TYPE unless the value is a Uint8Array, of which Buffer is a subclass. */
export function checkBytes(name: string, value: unknown): void {
  if (!isBytes(value)) throw new EngineError("ENGINE_TYPE", describeNotBytes(name, value));
}

/**
 * Throws ENGINE_TYPE unless the argument is a batch. An array (which the `level` package accepts as
 * a batch) and a Map also have `forEach`, but with different callback arguments: a Map would be
 * stored with keys and values swapped.
 */
export function checkBatch(batch: Batch): void {
  const isCollection = Array.isArray(batch) || batch instanceof Map || batch instanceof Set;
  if (!isCollection && typeof batch?.forEach === "function") return;
  throw new EngineError(
    "ENGINE_TYPE",
    `the batch must be a WriteBatch, not ${describeType(batch)}; ` +
      "build one with new WriteBatch().put(key, value).delete(key)",
  );
}

export function checkBounds({ gt, gte, lt, lte }: ScanOptions): void {
  if (gt !== undefined) checkBytes("bound gt", gt);
  if (gte !== undefined) checkBytes("bound gte", gte);
  if (lt !== undefined) checkBytes("bound lt", lt);
  if (lte !== undefined) checkBytes("bound lte", lte);
}
