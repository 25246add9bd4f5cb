// Goal: after any sequence of operations, a MemoryDisk reads back what was written, and a power
// loss leaves one of the allowed states. Method: random operations on both the disk and a reference
// model (disk-model.ts) that computes the allowed states.

import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { File, FileSystem } from "../../../../engines/storage/filesystem.ts";
import { MemoryDisk } from "../../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../../workloads/random.ts";
import { DiskModel } from "./disk-model.ts";

describe("a MemoryDisk, compared with its model,", () => {
  const NAMES = ["/d/a", "/d/b", "/d/c"];
  const name = fc.constantFrom(...NAMES);
  const position = fc.oneof(fc.nat(12_000), fc.constantFrom(0, 511, 512, 4095, 4096, 4097));
  // A step is an operation, a file name, and two arguments `a` and `b`. For a write they are the
  // position and the length, and for `losePower` the seed and, if `b` is 0, the loss of all
  // unsynced data. `a` is also the size for `truncate`, and the index of the target name or of the
  // pending sync.
  const step = fc.oneof(
    { weight: 6, arbitrary: fc.tuple(fc.constant("write"), name, position, fc.nat(6000)) },
    { weight: 2, arbitrary: fc.tuple(fc.constant("append"), name, fc.nat(2), fc.nat(6000)) },
    { weight: 1, arbitrary: fc.tuple(fc.constant("truncate"), name, position, fc.nat(0)) },
    { weight: 2, arbitrary: fc.tuple(fc.constant("beginSync"), name, fc.nat(0), fc.nat(0)) },
    { weight: 2, arbitrary: fc.tuple(fc.constant("endSync"), name, fc.nat(9), fc.nat(0)) },
    { weight: 1, arbitrary: fc.tuple(fc.constant("syncDir"), name, fc.nat(0), fc.nat(0)) },
    { weight: 1, arbitrary: fc.tuple(fc.constant("rename"), name, fc.nat(2), fc.nat(0)) },
    { weight: 1, arbitrary: fc.tuple(fc.constant("remove"), name, fc.nat(0), fc.nat(0)) },
    { weight: 1, arbitrary: fc.tuple(fc.constant("kill"), name, fc.nat(0), fc.nat(0)) },
    { weight: 2, arbitrary: fc.tuple(fc.constant("losePower"), name, fc.nat(999), fc.nat(3)) },
  );

  it("reads back what was written, and a power loss leaves an allowed state", async () => {
    const runs = process.env.RINGBENCH_NIGHTLY === "1" ? 20_000 : 1500;
    await fc.assert(
      fc.property(fc.array(step, { minLength: 5, maxLength: 40 }), (steps) => {
        const pair = new DiskAndModel();
        for (const [i, [kind, name, a, b]] of steps.entries()) {
          pair.run(kind, name, NAMES[a]!, a, b, i + 1);
          pair.compare(`step ${i}, ${kind} ${name} ${a} ${b}`);
        }
        pair.run("losePower", "", "", 1, 1, 0);
      }),
      { numRuns: runs, seed: 20_261 },
    );
  });
});

/** Applies each operation to both a disk and its model. */
class DiskAndModel {
  readonly #disk = new MemoryDisk();
  readonly #model = new DiskModel();
  /** The functions that complete each pending sync, on the disk and in the model. */
  #pendingSyncs: { readonly disk: () => void; readonly model: () => void }[] = [];
  #fileSystem = this.#mount();

  constructor() {
    this.#fileSystem.makeDirSync("/d");
    this.#fileSystem.syncDirSync("/");
  }

  run(kind: string, name: string, other: string, a: number, b: number, fillByte: number): void {
    const exists = this.#model.names().includes(name);
    if (kind === "kill") this.#kill();
    else if (kind === "losePower") this.#losePower(a, b === 0);
    else if (kind === "endSync") this.#endSync(a);
    else if (kind === "rename" && exists && other !== name) {
      this.#fileSystem.renameSync(name, other);
      this.#model.rename(name, other);
    } else if (kind === "remove" && exists) {
      this.#fileSystem.removeSync(name);
      this.#model.remove(name);
    } else if (kind === "syncDir") {
      this.#fileSystem.syncDirSync("/d");
      this.#model.syncNames();
    } else if (kind !== "rename" && kind !== "remove") {
      if (!exists) this.#model.create(name);
      this.#change(kind, name, this.#fileSystem.openSync(name, "write"), a, b, fillByte);
    }
  }

  compare(what: string): void {
    const files = this.#files();
    expect([...files.keys()].sort(), what).toEqual(this.#model.names());
    for (const [name, content] of files) {
      expect(Buffer.compare(content, this.#model.content(name)), `${what}: ${name}`).toBe(0);
    }
  }

  #change(kind: string, name: string, file: File, a: number, b: number, fillByte: number): void {
    if (kind === "beginSync") {
      const model = this.#model.beginSync(name);
      // The disk passes its completion callback to `settle` (see `#mount`), which fills it in here.
      this.#pendingSyncs.push({ disk: () => {}, model });
      file.sync();
    } else if (kind === "truncate") {
      file.truncateSync(a);
      this.#model.truncate(name, a);
    } else {
      // An append starts at the end of the file, or one or two bytes before it.
      const at = kind === "append" ? Math.max(0, file.sizeSync() - a) : a;
      const content = new Uint8Array(b).fill(fillByte);
      file.writeSync(content, 0, b, at);
      if (b > 0) this.#model.write(name, content, at);
    }
  }

  #endSync(which: number): void {
    const [ended] = this.#pendingSyncs.splice(which % Math.max(1, this.#pendingSyncs.length), 1);
    ended?.disk();
    ended?.model();
  }

  #kill(): void {
    this.#disk.kill();
    this.#fileSystem = this.#mount();
  }

  #losePower(seed: number, losesAllUnsynced: boolean): void {
    this.#disk.losePower(losesAllUnsynced ? undefined : new Random(seed));
    this.#fileSystem = this.#mount();
    const survivors = this.#files();
    const problem = this.#model.checkSurvivors(survivors, losesAllUnsynced);
    if (problem !== undefined) throw new Error(problem);
    this.#model.adopt(survivors);
  }

  /**
   * Reads all files through the file system. `MemoryDisk.files` would force a copy before the next
   * write, which would change the behaviour under test.
   */
  #files(): Map<string, Uint8Array> {
    const names = this.#fileSystem.listSync("/d").map((name) => `/d/${name}`);
    return new Map(names.map((name) => [name, this.#fileSystem.readFileSync(name)]));
  }

  #mount(): FileSystem {
    this.#pendingSyncs = [];
    return this.#disk.mount({
      settle: (_kind, _bytes, done) => {
        const last = this.#pendingSyncs.at(-1)!;
        this.#pendingSyncs[this.#pendingSyncs.length - 1] = { disk: done, model: last.model };
      },
    });
  }
}
