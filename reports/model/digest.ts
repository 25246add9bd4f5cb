// Hashes the values of results. Every worker imports this file, so it must not import the schemas:
// loading them would take a third of the time in which a worker starts.

import { createHash } from "node:crypto";

/** The SHA-256 of a value, whatever the order of its fields. */
export function digestOf(value: unknown): string {
  const text = JSON.stringify(value, (_name, each) => {
    if (!isRecord(each)) return each;
    return Object.fromEntries(Object.entries(each).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
  return createHash("sha256").update(text).digest("hex");
}

/** No measurement has more than five digits; counts and sizes stay exact. */
export function rounded(value: unknown): unknown {
  return typeof value === "number" && !Number.isInteger(value) ? +value.toPrecision(5) : value;
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
