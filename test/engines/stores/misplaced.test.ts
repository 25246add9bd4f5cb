// Goal: bytes that are intact but in the wrong location are never returned as data. Method: in an
// in-memory store, swap files, append to them, replace them with files of another store, and copy
// blocks over other blocks. The possible outcomes (tiny-store.ts) are correct data ("right"), a
// corruption error ("refused"), or an earlier state of the store ("prefix").

import path from "node:path";
import { describe, expect, it } from "vitest";
import type { Durability } from "../../../engines/engine.ts";
import type { Files } from "../support/memory-filesystem.ts";
import { createXorshift, OWN_ENGINES } from "../support/stores.ts";
import { buildTinyStore, checkDamagedStore, type TinyStore } from "../support/tiny-store.ts";

const COUNT = 30;
const BLOCK_BYTES = process.env.RINGBENCH_NIGHTLY === "1" ? [512, 64] : [256];
const SEED = 20;
/** The durability level, and whether the store is closed cleanly. */
const MODES: [Durability, boolean][] = [
  ["os", true],
  ["os", false],
  ["group", false],
];

function replaceFile(store: TinyStore, name: string, content: Uint8Array): Files {
  return new Map(store.files).set(name, content);
}

function concat(...parts: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(Buffer.concat(parts));
}

describe.each(OWN_ENGINES)("$name", (module) => {
  it.each(MODES)(
    "at %s, clean close %s: never reads appended bytes as data",
    async (level, clean) => {
      const store = await buildTinyStore(module, level, clean, COUNT);
      const random = createXorshift(SEED);
      for (const [name, content] of store.files) {
        const junk = Uint8Array.from({ length: 700 }, () => random(256));
        const tails: [string, Uint8Array][] = [
          ["one byte", Uint8Array.of(7)],
          ["junk", junk],
          ["zeros", new Uint8Array(4096)],
          ["zeros of unaligned length", new Uint8Array(4097)],
          ["its own last bytes", content.slice(-100)],
          ["its own bytes", content],
        ];
        for (const [tail, bytes] of tails) {
          const what = `${name} with ${tail} appended`;
          const { outcome } = await checkDamagedStore(
            store,
            replaceFile(store, name, concat(content, bytes)),
            what,
          );
          expect(outcome, what).not.toBe("prefix");
          // A crash may leave a partial write or preallocated space after the data. Neither is
          // corruption.
          const isHarmless = name === store.openFile && tail !== "its own bytes";
          if (isHarmless) expect(outcome, what).toBe("right");
        }
      }
    },
  );

  it.each(MODES)(
    "at %s, clean close %s: returns no wrong data if files are swapped",
    async (level, clean) => {
      const store = await buildTinyStore(module, level, clean, COUNT);
      const names = [...store.files.keys()];
      for (const first of names) {
        for (const other of names.slice(names.indexOf(first) + 1)) {
          const what = `${path.basename(first)} and ${path.basename(other)} swapped`;
          const swapped = new Map(store.files)
            .set(first, store.files.get(other)!)
            .set(other, store.files.get(first)!);
          expect((await checkDamagedStore(store, swapped, what)).outcome, what).not.toBe("prefix");
        }
      }
    },
  );

  it.each(MODES)(
    "at %s, clean close %s: never reads a misplaced block as data",
    async (level, clean) => {
      const store = await buildTinyStore(module, level, clean, COUNT);
      for (const [name, content] of store.files) {
        for (const blockBytes of BLOCK_BYTES) {
          for (let from = 0; from + blockBytes <= content.length; from += blockBytes) {
            for (let to = 0; to + blockBytes <= content.length; to += blockBytes) {
              if (from === to) continue;
              const what =
                `${name}, ${blockBytes} bytes from ${from} to ` + `${to} of ${content.length}`;
              const changed = content.slice();
              changed.copyWithin(to, from, from + blockBytes);
              const { outcome } = await checkDamagedStore(
                store,
                replaceFile(store, name, changed),
                what,
              );
              const nearEnd = name === store.openFile && to + 2 * blockBytes > content.length - 128;
              if (!nearEnd) expect(outcome, what).not.toBe("prefix");
            }
          }
        }
      }
    },
  );

  it("after a clean close, rejects a file of different length from another store", async () => {
    const store = await buildTinyStore(module, "os", true, COUNT);
    const other = await buildTinyStore(module, "os", true, COUNT + 2, "other");
    for (const [name, content] of store.files) {
      const foreign = other.files.get(name);
      if (foreign === undefined || foreign.length === content.length) continue;
      const what = `${name} of another store`;
      const { outcome } = await checkDamagedStore(store, replaceFile(store, name, foreign), what);
      expect(outcome, what).toBe("refused at open");
    }
  });
});
