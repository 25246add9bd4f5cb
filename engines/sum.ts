// The import rules allow no common home, so engines/ and reports/ each have this file.

/** Adds from left to right, on which the rounding depends. Returns 0 for an empty list. */
export function sum(values: readonly number[]): number;
export function sum<T>(items: readonly T[], select: (item: T, index: number) => number): number;
export function sum<T>(items: readonly T[], select = (item: T, _: number) => item as number) {
  return items.reduce((total, item, index) => total + select(item, index), 0);
}

/** Returns NaN for an empty list. */
export function mean(values: readonly number[]): number {
  return sum(values) / values.length;
}
