// Fake resource counters of a process, in the format of Linux's /proc, with values that the test
// sets.

import type { ProcessCounters } from "../../../bench/measure/costs/costs.ts";

export class FakeProcessCounters implements ProcessCounters {
  cpu = { user: 0, system: 0 };
  /** In KiB, as in /proc/self/status. */
  memory = { anon: 0, file: 0, shmem: 0 };
  /**
   * Bytes of I/O. `passed` is the number passed to write calls (`wchar`), and defaults to
   * `written`.
   */
  device: { read: number; written: number; cancelled: number; passed?: number } = {
    read: 0,
    written: 0,
    cancelled: 0,
  };
  /** Paths that do not exist on the fake system. */
  readonly absent: string[] = [];

  cpuUsage() {
    return this.cpu;
  }

  readonly files = {
    readFileSync: (path: string): Uint8Array => {
      if (this.absent.includes(path)) throw new Error(`ENOENT: ${path}`);
      return Buffer.from(path === "/proc/self/io" ? this.#formatIo() : this.#formatStatus());
    },
  };

  #formatStatus(): string {
    const { anon, file, shmem } = this.memory;
    const sum = anon + file + shmem;
    return (
      `Name:\tnode\nVmHWM:\t  999999 kB\nVmRSS:\t  ${sum} kB\n` +
      `RssAnon:\t  ${anon} kB\nRssFile:\t  ${file} kB\nRssShmem:\t  ${shmem} kB\nThreads:\t11\n`
    );
  }

  #formatIo(): string {
    const { read, written, cancelled, passed = written } = this.device;
    return (
      `rchar: 1234\nwchar: ${passed}\nsyscr: 9\nsyscw: 9\nread_bytes: ${read}\n` +
      `write_bytes: ${written}\ncancelled_write_bytes: ${cancelled}\n`
    );
  }
}
