// Lets a time slice begin on the core on which the last one ended. Cores differ in speed for
// seconds, as their other hyperthreads come and go, and Linux would keep each version on its own.

import { isLinux64, loadCLibrary } from "../../../../engines/storage/c-library.ts";

const SYMBOLS = {
  sched_getcpu: { return: "int32", arguments: [] },
  sched_getaffinity: { return: "int32", arguments: ["int32", "uint64", "buffer"] },
  sched_setaffinity: { return: "int32", arguments: ["int32", "uint64", "buffer"] },
} as const;
/** The size of glibc's `cpu_set_t` (CPU_SET(3)). */
const MASK_BYTES = 128;
const THIS_THREAD = 0;

const library = isLinux64() ? loadCLibrary(SYMBOLS) : undefined;

/** Returns the core that runs this thread; undefined if the system does not report it. */
export function findCore(): number | undefined {
  const core = library?.sched_getcpu() ?? -1;
  return core < 0 ? undefined : core;
}

/**
 * Moves this thread to the core, if it may run there (sched_setaffinity(2)). It is not pinned,
 * since the threads that an engine starts would inherit that.
 */
export function moveToCore(core: number | undefined): void {
  if (library === undefined || core === undefined || core === findCore()) return;
  const allowed = Buffer.alloc(MASK_BYTES);
  const only = Buffer.alloc(MASK_BYTES);
  if (library.sched_getaffinity(THIS_THREAD, BigInt(MASK_BYTES), allowed) !== 0) return;
  // All supported processors are little-endian. A core that is not allowed leaves the mask empty.
  only[core >> 3] = allowed[core >> 3]! & (1 << (core & 7));
  if (library.sched_setaffinity(THIS_THREAD, BigInt(MASK_BYTES), only) !== 0) return;
  library.sched_setaffinity(THIS_THREAD, BigInt(MASK_BYTES), allowed);
}
