// The reader's side of a sequence lock (Boehm, "Can seqlocks get along with programming language
// memory models?", MSPC 2012).
//
//   writer: Atomics.add(version, 1); plain stores; Atomics.add(version, 1)
//   reader: before = Atomics.load(version), which must be even; plain loads; isUnchanged(before)
//
// In the ECMAScript memory model a plain load may see any store that it does not happen before. An
// atomic load of the version does not order the loads before it, so the reader writes the version
// back. The writer's next `Atomics.add` reads that write, and its stores then happen after the
// reader's loads. A writer must therefore begin with a read-modify-write, not with `Atomics.store`.

/**
 * x86 reorders neither loads with loads nor stores with stores (Intel SDM, volume 3, "Memory
 * Ordering"). So on x86 an atomic load is enough, which lets readers share the version's cache
 * line.
 */
const HAS_TOTAL_STORE_ORDER = process.arch === "x64";

/**
 * Returns whether the version still equals `before`, so that the loads since then are consistent.
 */
export function isUnchanged(versions: Int32Array, at: number, before: number): boolean {
  if (HAS_TOTAL_STORE_ORDER) return Atomics.load(versions, at) === before;
  return Atomics.compareExchange(versions, at, before, before) === before;
}
