// Hashes the values in results. Every worker imports this file, so it must not import the schemas:
// loading them would take a third of a worker's startup time.

import { createHash } from "node:crypto";

/** Returns the SHA-256 hash of a value's JSON, independent of the order of its properties. */
export function hashJsonValue(value: unknown): string {
  const text = JSON.stringify(value, (_name, member) => {
    if (!isRecord(member)) return member;
    return Object.fromEntries(Object.entries(member).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
  return createHash("sha256").update(text).digest("hex");
}

/**
 * Rounds non-integers to five significant digits, which is more than any measurement has. Counts
 * and sizes are integers and stay exact.
 */
export function roundMeasurement(value: unknown): unknown {
  return typeof value === "number" && !Number.isInteger(value) ? +value.toPrecision(5) : value;
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
