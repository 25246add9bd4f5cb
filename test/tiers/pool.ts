// Vitest's pool of processes, which replaces a process once its heap is large. Test files share a
// process to save its startup, but Node never unloads a module, and so the data of every earlier
// file slows down each garbage collection and each start of a child process. Vitest has such a
// limit only for its `vm` pools (https://vitest.dev/config/vmmemorylimit).

import { ForksPoolWorker, type PoolRunnerInitializer, type WorkerRequest } from "vitest/node";

const NAME = "bounded-forks";
const HEAP_BYTES_MAX = 256 * 2 ** 20;
/** This file loads a Go runtime, which cannot be unloaded and handles the process's signals. */
const LAST_FILE = "/goroutines.test.ts";
/**
 * Node starts a child process by `fork`, which copies the page tables of the parent. They are small
 * if malloc asks for huge pages (glibc's manual, "Memory Allocation Tunables").
 */
const HUGE_PAGES = "glibc.malloc.hugetlb=1";

class BoundedWorker extends ForksPoolWorker {
  override readonly name = NAME;
  /** Makes the process send the size of its heap after each file. */
  readonly reportMemory = true;
  #heapBytes = 0;
  #hasRunLastFile = false;

  override async start(): Promise<void> {
    await super.start();
    this.on("message", ({ usedMemory }: { usedMemory?: number }) => {
      this.#heapBytes = usedMemory ?? this.#heapBytes;
    });
  }

  override send(request: WorkerRequest): void {
    const files = request.type === "run" ? request.context.files : [];
    if (files.some(({ filepath }) => filepath.endsWith(LAST_FILE))) this.#hasRunLastFile = true;
    super.send(request);
  }

  canReuse(): boolean {
    return this.#heapBytes < HEAP_BYTES_MAX && !this.#hasRunLastFile;
  }
}

export const BOUNDED_POOL: PoolRunnerInitializer = {
  name: NAME,
  createPoolWorker: (options) => {
    return new BoundedWorker({ ...options, env: { ...options.env, GLIBC_TUNABLES: HUGE_PAGES } });
  },
};
